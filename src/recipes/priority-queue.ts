import type { CallOptions } from '../client/engine.ts';
import { WorkQueue } from './work-queue.ts';

/** What is most urgent comes first. Curator calls it DistributedPriorityQueue. */
export class PriorityQueue<T> extends WorkQueue<T> {
  /** The smaller the priority, a whole number from 0, the sooner; as {@link Queue.put} else. */
  put(data: T, priority: number, options?: CallOptions): Promise<void> {
    if (!Number.isSafeInteger(priority) || priority < 0) {
      return Promise.reject(
        new RangeError(
          `priority must be a non-negative integer, got the ${typeof priority} ${priority}`,
        ),
      );
    }
    return this.putAt(priority, data, options);
  }
}
