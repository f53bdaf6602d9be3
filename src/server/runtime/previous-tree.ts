import { sleep } from '../../common/io/clock.ts';
import type { Tree } from '../../core/state/tree/tree.ts';
import type { Platform } from './io.ts';

/** A smaller tree is not worth a full garbage collection, which also pauses a host program. */
const COLLECTED_BYTES_MIN = 8_388_608;
/** Before each attempt. Closing sockets and last timers may refer to the state for a moment. */
const WAITS_MS = [1, 50, 250, 1_000, 2_000];

/** The memory may not suffice for two trees, so one is freed before the next is loaded. */
export class PreviousTree {
  private tree: WeakRef<Tree> | null = null;
  private bytes = 0;

  /** Call when the tree no longer changes. */
  note(tree: Tree): void {
    this.bytes = tree.bytesUsed;
    this.tree = new WeakRef(tree);
  }

  /** Waits a few seconds at most until the memory of the tree is free. */
  async release(io: Pick<Platform, 'clock' | 'logger' | 'releaseMemory'>): Promise<void> {
    const { clock, logger, releaseMemory } = io;
    const { tree, bytes } = this;
    this.bytes = 0;
    if (releaseMemory === undefined || bytes < COLLECTED_BYTES_MIN) return;
    for (const waitMs of WAITS_MS) {
      await sleep(clock, waitMs);
      await releaseMemory();
      if (tree?.deref() === undefined) return;
    }
    logger.warn({ bytes }, 'the previous tree is still in memory while the snapshot is loaded');
  }
}
