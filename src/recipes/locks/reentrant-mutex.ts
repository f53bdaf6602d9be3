import type { Client } from '../../client/client.ts';
import { inspectAsJson } from '../../client/inspect.ts';
import type { CallOptions } from '../../client/session-driver.ts';
import { unlessAborted } from '../../client/within.ts';
import { tooLate, withinLimits } from '../common/deadline.ts';
import type { Grant } from './held-node.ts';
import { type LockOptions, Mutex } from './mutex.ts';
import { runWith } from './run.ts';

/**
 * A mutex whose holder may acquire it again. JavaScript has no threads to identify a holder, so the
 * holder is this object: all its callers share the lock until the last one releases it. Create one
 * per recursive task.
 */
export class ReentrantMutex {
  readonly path: string;
  private readonly zk: Client;
  private readonly mutex: Mutex;
  private holding: Shared | null = null;
  private acquiring: Promise<unknown> | null = null;

  constructor(zk: Client, path: string, options?: LockOptions) {
    this.zk = zk;
    this.path = path;
    this.mutex = new Mutex(zk, path, options);
  }

  /**
   * Resolves at once if this object holds the lock, and otherwise waits like {@link Mutex}. Throws
   * LockLostError while shares of a lost lock remain, because their work must stop first.
   */
  acquire(options: CallOptions = {}): Promise<Grant> {
    const late = (): Error => tooLate(this.zk, 'acquire', this.path, 'it is held by another owner');
    return withinLimits(this.zk, options, late, async (signal) => {
      const holding = await this.share(signal);
      return new ReentrantGrant(holding, (limits) => this.giveBack(holding, limits));
    });
  }

  /** Like a {@link Mutex}'s `run`. */
  run<T>(task: (grant: Grant) => Promise<T> | T, options?: CallOptions): Promise<T> {
    return runWith(this.zk, this, task, options);
  }

  /**
   * Counts the share synchronously: the last other one may be released before the caller resumes.
   */
  private async share(signal: AbortSignal): Promise<Shared> {
    for (;;) {
      const { holding } = this;
      if (holding?.grant.isHeld === true) {
        holding.count += 1;
        return holding;
      }
      if (holding !== null && holding.count > 0) throw holding.grant.signal.reason;
      // The grant was already lost when it arrived, and has no share that would release it.
      if (holding !== null) await unlessAborted(this.giveBack(holding), signal);
      else if (this.acquiring === null) await this.hold(signal);
      // Another caller is acquiring the lock for both of us. If it gives up, we take over.
      else await unlessAborted(this.acquiring, signal);
    }
  }

  private async hold(signal: AbortSignal): Promise<void> {
    const acquired = this.mutex.acquire({ signal });
    this.acquiring = acquired.catch(() => {});
    try {
      this.holding = { grant: await acquired, count: 0 };
    } finally {
      this.acquiring = null;
    }
  }

  private async giveBack(holding: Shared, options?: CallOptions): Promise<void> {
    if (holding.count > 0) return;
    if (this.holding === holding) this.holding = null;
    await holding.grant.release(options);
  }
}

interface Shared {
  readonly grant: Grant;
  /** The number of unreleased shares. */
  count: number;
}

/** One of several grants for the same lock. */
class ReentrantGrant implements Grant {
  private readonly grant: Grant;
  private readonly shared: Shared;
  private readonly giveBack: (options?: CallOptions) => Promise<void>;
  private isReleased = false;

  constructor(shared: Shared, giveBack: (options?: CallOptions) => Promise<void>) {
    this.grant = shared.grant;
    this.shared = shared;
    this.giveBack = giveBack;
  }

  get path(): string {
    return this.grant.path;
  }

  get fencingToken(): number {
    return this.grant.fencingToken;
  }

  get signal(): AbortSignal {
    return this.grant.signal;
  }

  get isHeld(): boolean {
    return !this.isReleased && this.grant.isHeld;
  }

  release(options?: CallOptions): Promise<void> {
    if (!this.isReleased) this.shared.count -= 1;
    this.isReleased = true;
    return this.giveBack(options);
  }

  toJSON(): object {
    const { path, fencingToken, isHeld } = this;
    return { path, fencingToken, isHeld };
  }

  static {
    inspectAsJson(ReentrantGrant);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
