import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/engine.ts';
import { NoNodeError } from '../client/errors.ts';
import type { CreatedNode } from '../client/reply.ts';
import { awaitCleanup } from './deadline.ts';
import { removeEphemeral } from './ephemeral.ts';
import { SessionGuard } from './session-guard.ts';
import { persistently, UNLIMITED } from './waiting.ts';

/** What is yours for a time, and can be lost. */
export interface Holding {
  /** The znode that stands for it. */
  readonly path: string;
  /**
   * Greater than that of everybody who has held it before. Send it with each write to what it
   * protects, and let that refuse a token smaller than the greatest it has seen: then a holder that
   * slept, and woke up when it was another's, does no harm.
   */
  readonly fencingToken: number;
  /**
   * Fires when it may be another's from now on: before any server can have expired the session, and
   * when somebody deletes the znode. The reason is a {@link LockLostError}. Releasing a lock does
   * not fire it; a leader's signal fires whenever it stops leading.
   * With Apache ZooKeeper it may come late: its followers vouch for sessions by themselves.
   */
  readonly signal: AbortSignal;
  /** Whether it is yours for certain, by the clock, at this moment: look before what can't wait. */
  readonly isHeld: boolean;
}

/**
 * What a lock or a semaphore has given you until you release it:
 * `await using lock = await mutex.acquire()`.
 */
export interface Grant extends Holding, AsyncDisposable {
  /**
   * Gives it back. Resolves when others can have it: where the connection is gone, or the server's
   * disk is full, when that is over or the session is. Twice does no harm, and helps if it failed.
   */
  release(options?: CallOptions): Promise<void>;
}

/** A grant that is an ephemeral znode of this client's session. */
export class HeldNode implements Grant {
  readonly path: string;
  /**
   * The transaction that created the znode. The number in its name would not do: it starts at 0
   * again when the parent is removed and made anew, as containers are.
   */
  readonly fencingToken: number;
  protected readonly zk: Client;
  protected readonly created: CreatedNode;
  private readonly guard: SessionGuard;
  private releasing: Promise<void> | null = null;

  constructor(zk: Client, created: CreatedNode) {
    const { path, stat } = created;
    this.zk = zk;
    this.created = created;
    this.path = path;
    this.fencingToken = stat.czxid;
    this.guard = new SessionGuard(zk, path, stat.ephemeralOwner);
    void this.watch();
  }

  get signal(): AbortSignal {
    return this.guard.signal;
  }

  get isHeld(): boolean {
    return this.guard.isSafe;
  }

  /** The session with which it ends. */
  get owner(): bigint {
    return this.created.stat.ephemeralOwner;
  }

  /** Fires the signal, though it is held still: whoever has it has to stop. */
  revoke(why: string): void {
    this.guard.fire(why);
  }

  release(options?: CallOptions): Promise<void> {
    const released = this.releaseBy(() => removeEphemeral(this.zk, this.created));
    return awaitCleanup(this.zk, 'release', this.path, released, options);
  }

  /** As {@link release}, with something else that deletes the znode. */
  releaseBy(remove: () => Promise<void>): Promise<void> {
    this.releasing ??= this.giveBack(remove);
    return this.releasing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  private async giveBack(remove: () => Promise<void>): Promise<void> {
    this.guard.stop();
    try {
      await remove();
    } catch (error) {
      this.releasing = null;
      throw error;
    }
    this.zk.unwatch(this.path, this.noticed);
  }

  /** Ends with the znode, so that a release needs no word about it. */
  private async watch(): Promise<void> {
    try {
      await persistently(() => this.zk.getData(this.path, { watch: this.noticed, ...UNLIMITED }));
    } catch (error) {
      // Of anything else that goes wrong the guard hears by itself.
      if (error instanceof NoNodeError) this.noticed({ type: 'deleted' });
    }
  }

  private readonly noticed = ({ type }: { readonly type: string }): void => {
    if (type === 'deleted') this.guard.fire('its znode was deleted');
    else void this.watch();
  };
}

/** Runs `task` with a grant that is given back afterwards, whatever comes of it. */
export async function runWith<G extends Grant, T>(
  grant: G,
  task: (grant: G) => Promise<T> | T,
): Promise<T> {
  try {
    return await task(grant);
  } finally {
    await grant.release();
  }
}
