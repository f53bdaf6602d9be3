import { parentPath } from '../../../common/base/path.ts';
import type { Client } from '../../client.ts';
import { NoNodeError } from '../../errors.ts';
import { inspectAsJson } from '../../inspect.ts';
import { Multi } from '../../multi.ts';
import type { CreatedNode } from '../../reply.ts';
import type { CallOptions } from '../../session-driver.ts';
import { warnOfRetry } from '../../warnings.ts';
import { cleanUp } from '../common/cleanup.ts';
import { awaitCleanup } from '../common/deadline.ts';
import { removeEphemeral } from '../common/ephemeral.ts';
import { retryOnConnectionLoss, UNLIMITED } from '../common/waiting.ts';
import { LockLostError, SessionGuard } from './session-guard.ts';

/** How often a holder without a watch checks its znode. */
const POLL_MS = 250;

/** A lock, lease or leadership that is held and can be lost. */
export interface Holding {
  /** The znode that represents it. */
  readonly path: string;
  /**
   * Greater than the token of every earlier holder. Send it with each write, and have the protected
   * resource reject a token lower than the highest it has seen. A holder that was paused and lost
   * the lock then does no harm.
   */
  readonly fencingToken: number;
  /**
   * Fires when another client may become the holder: before any server can expire the session, and
   * when the znode is deleted or unreadable. The reason is a {@link LockLostError}. Releasing a
   * lock does not fire it; a leader's signal fires whenever it stops leading. With Apache ZooKeeper
   * it may fire late, because followers answer heartbeats without the leader.
   */
  readonly signal: AbortSignal;
  /** Whether it is certainly held now. Checks the clock, so it can turn false before `signal`. */
  readonly isHeld: boolean;
  /**
   * Resolves when the signal fires or it is released, and never rejects. Unlike a listener on the
   * signal, it also works after the event.
   */
  readonly ended: Promise<void>;
  /**
   * Starts a transaction that the server applies only while the znode at `path` exists, so a former
   * holder cannot write. Its `commit` then throws {@link LockLostError}.
   */
  readonly multi: () => Multi;
}

/** A lock or lease that is held until released: `await using lock = await mutex.acquire()`. */
export interface Grant extends Holding, AsyncDisposable {
  /**
   * Resolves when other clients can acquire it. While disconnected, or while the server's disk is
   * full, that takes until the fault or the session ends. Safe to call again, which retries a
   * failed release.
   */
  release(options?: CallOptions): Promise<void>;
}

/**
 * A grant that is an ephemeral znode of this client's session. Its internal fields are hidden, so
 * that `{ ...grant }` is valid as the options of a call.
 */
export class HeldNode implements Grant {
  readonly path: string;
  /**
   * The znode's czxid. Its sequence number would not do, because that restarts at 0 when the parent
   * is recreated, as containers are.
   */
  readonly fencingToken: number;
  readonly signal: AbortSignal;
  readonly ended: Promise<void>;
  readonly #zk: Client;
  readonly #created: CreatedNode;
  readonly #guard: SessionGuard;
  #releasing: Promise<void> | null = null;
  #stopTimer = (): void => {};

  /** A grant that is released within `watchAfterMs` saves the request for its watch. */
  constructor(zk: Client, created: CreatedNode, watchAfterMs = 0) {
    const { path, stat } = created;
    this.#zk = zk;
    this.#created = created;
    this.path = path;
    this.fencingToken = stat.czxid;
    this.#guard = new SessionGuard(zk, path, stat.ephemeralOwner);
    this.signal = this.#guard.signal;
    this.ended = this.#guard.ended;
    if (watchAfterMs === 0) void this.watch();
    else this.#stopTimer = zk.clock.after(watchAfterMs, () => void this.watch());
  }

  get isHeld(): boolean {
    return this.#guard.isSafe;
  }

  /** Why it was lost or revoked. Null if it was released, or is held, also by a closing client. */
  get loss(): string | null {
    return this.#guard.loss;
  }

  /** The znode's name has a unique id, so no later holder's znode can pass the check. */
  readonly multi = (): Multi => {
    const { path } = this;
    const zk = this.#zk;
    const missing = (cause: Error): Error =>
      new LockLostError(path, 'its znode is gone, so the transaction was refused', { cause });
    return Multi.requiring(zk.multi(), { path, missing });
  };

  /** The session that owns the znode. */
  get owner(): bigint {
    return this.#created.stat.ephemeralOwner;
  }

  /** Fires the signal while the znode still exists, to make the holder stop. */
  revoke(why: string): void {
    this.#guard.fire(why);
  }

  release(options?: CallOptions): Promise<void> {
    const released = this.releaseBy(() => removeEphemeral(this.#zk, this.#created));
    return awaitCleanup(this.#zk, 'release', this.path, released, options);
  }

  /** Like {@link release}, with another way to delete the znode. */
  releaseBy(remove: () => Promise<void>): Promise<void> {
    this.#releasing ??= this.giveBack(remove);
    return this.#releasing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  toJSON(): object {
    const { path, fencingToken, isHeld } = this;
    return { path, fencingToken, isHeld };
  }

  static {
    inspectAsJson(HeldNode);
  }

  private async giveBack(remove: () => Promise<void>): Promise<void> {
    this.#guard.stop();
    this.#stopTimer();
    try {
      await remove();
    } catch (error) {
      this.#releasing = null;
      throw error;
    }
    this.#zk.unwatch(this.path, this.#noticed);
  }

  /** Deleting the znode consumes this watch, so a release needs no request to remove it. */
  private async watch(): Promise<void> {
    try {
      await retryOnConnectionLoss(() =>
        this.#zk.getData(this.path, { watch: this.#noticed, ...UNLIMITED }),
      );
    } catch (error) {
      if (error instanceof NoNodeError) this.#noticed({ type: 'deleted' });
      // The guard detects session and client failures by itself.
      else if (this.isHeld) await this.poll(error);
    }
  }

  /**
   * Stands in for a refused watch. Giving up the lock at once would let a client that leaks watches
   * end every other client's locks.
   */
  private async poll(refusal: unknown): Promise<void> {
    const { path } = this;
    const zk = this.#zk;
    warnOfRetry(zk, parentPath(path), refusal);
    try {
      const stat = await retryOnConnectionLoss(() => zk.exists(path, UNLIMITED));
      if (stat === null) this.#noticed({ type: 'deleted' });
    } catch (error) {
      this.#guard.fire(`its znode can be neither watched nor read (${error})`);
    }
    if (this.isHeld) this.#stopTimer = zk.clock.after(POLL_MS, () => void this.watch());
  }

  readonly #noticed = ({ type }: { readonly type: string }): void => {
    // The end of the session deletes the znode too, and is the better reason.
    if (type === 'deleted') this.#guard.fire(this.loss ?? 'its znode was deleted');
    else void this.watch();
  };
}

/**
 * Whether a new grant is already lost, as when the process was paused before it read the reply. If
 * so, this releases it in the background, because its session may have survived.
 */
export function discardIfLost(zk: Client, grant: Grant): boolean {
  if (grant.isHeld) return false;
  void cleanUp(zk, grant.path, () => grant.release());
  return true;
}

/** Repeats `obtain` until it returns a grant that is still held, or null. */
export async function untilHeld<G extends Grant | null>(
  zk: Client,
  obtain: () => Promise<G>,
): Promise<G> {
  for (;;) {
    const grant = await obtain();
    if (grant === null || !discardIfLost(zk, grant)) return grant;
  }
}
