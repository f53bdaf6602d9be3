import type { CallOptions } from '../client/engine.ts';
import { numberArgument } from './options.ts';
import { WorkQueue } from './work-queue.ts';

/** Items that nobody gets before their time. Curator calls it DistributedDelayQueue. */
export class DelayQueue<T> extends WorkQueue<T> {
  /**
   * Hidden for so long, by the clocks of who puts and who takes: they have to agree as well as you
   * need it. As {@link Queue.put} else.
   */
  async put(data: T, delayMs: number, options?: CallOptions): Promise<void> {
    const waitMs = numberArgument('DelayQueue.put', 'delayMs', delayMs);
    const dueMs = Math.ceil(this.zk.clock.wallMs() + Math.max(waitMs, 0));
    if (!Number.isSafeInteger(dueMs)) throw new RangeError(`delayMs ${delayMs} is too large`);
    return this.putAt(dueMs, data, options);
  }

  protected override delayMs(key: number): number {
    return key - this.zk.clock.wallMs();
  }
}
