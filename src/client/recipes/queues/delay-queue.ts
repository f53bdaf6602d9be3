import type { Frozen } from '../../data.ts';
import type { CallOptions } from '../../session-driver.ts';
import { numberArgument } from '../common/options.ts';
import { WorkQueue } from './work-queue.ts';

/** A queue whose items become available after a delay: Curator's DistributedDelayQueue. */
export class DelayQueue<T> extends WorkQueue<T> {
  /**
   * Like {@link Queue.put}, but hides the item for `delayMs`. The delay is only as accurate as the
   * wall clocks of producer and consumer agree.
   */
  async put(data: T | Frozen<T>, delayMs: number, options?: CallOptions): Promise<void> {
    const waitMs = numberArgument('DelayQueue.put', 'delayMs', delayMs);
    const dueMs = Math.ceil(this.zk.clock.wallMs() + Math.max(waitMs, 0));
    if (!Number.isSafeInteger(dueMs)) throw new RangeError(`delayMs ${delayMs} is too large`);
    return this.putAt(dueMs, data, options);
  }

  protected override delayMs(key: number): number {
    return key - this.zk.clock.wallMs();
  }

  protected override keyOfRetry(key: number): number {
    return Math.max(key, Math.ceil(this.zk.clock.wallMs()));
  }
}
