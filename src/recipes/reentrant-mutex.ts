import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/engine.ts';
import { unlessAborted } from '../client/within.ts';
import { tooLate, withinLimits } from './deadline.ts';
import { type Grant, runWith } from './grant.ts';
import { type LockOptions, Mutex } from './mutex.ts';

/**
 * A mutex whose holder may acquire it again. JavaScript has no threads by which to tell holders
 * apart, so the holder is this object: whoever has it shares the lock, and all others are kept out
 * until the last share is released. Make one for each piece of work that calls itself.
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
   * At once if this object holds it, and as {@link Mutex} does if not. Throws LockLostError as long
   * as shares of a lock are held that has been lost: their work has to stop first.
   */
  acquire(options: CallOptions = {}): Promise<Grant> {
    const late = (): Error => tooLate(this.zk, 'acquire', this.path, 'it is held by another owner');
    return withinLimits(this.zk, options, late, async (signal) => {
      const holding = await this.share(signal);
      return new Share(holding, (limits) => this.giveBack(holding, limits));
    });
  }

  async run<T>(task: (grant: Grant) => Promise<T> | T, options?: CallOptions): Promise<T> {
    return runWith(await this.acquire(options), task);
  }

  /** Counts it at once: the last of the others may be released before the caller goes on. */
  private async share(signal: AbortSignal): Promise<Shared> {
    for (;;) {
      const { holding } = this;
      if (holding?.grant.isHeld === true) {
        holding.count += 1;
        return holding;
      }
      if (holding !== null && holding.count > 0) throw holding.grant.signal.reason;
      // It came so late that it could not be trusted any more, and nobody has a share to release.
      if (holding !== null) await unlessAborted(this.giveBack(holding), signal);
      else if (this.acquiring === null) await this.hold(signal);
      // Somebody else here stands in the line for both, unless it gives up.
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
  /** How many shares of it are out. */
  count: number;
}

/** One of several grants that are the same lock. */
class Share implements Grant {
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

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
