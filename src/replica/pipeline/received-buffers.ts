import { writeBuffers } from '../../base/buffer-pool.ts';
import type { Writer } from '../../base/writer.ts';
import { EntryKind, type Unchained } from '../../paxos/entry.ts';

/** On a follower, returns the frames that hold entries to the pool once nothing refers to them. */
export class ReceivedBuffers {
  /** The buffers that are still in use, oldest first, each with its last slot. */
  private held: { readonly slot: number; readonly buffer: Writer }[] = [];

  hold(entries: readonly Unchained[], buffer: Writer): void {
    const last = entries.at(-1);
    // Only batches are known to leave no reference to their bodies.
    if (last === undefined || !entries.every(isBatch)) return;
    this.held.push({ slot: last.slot, buffer });
  }

  /** Entries up to `slot` are applied, and Paxos has dropped them. */
  release(slot: number): void {
    const { held } = this;
    while (held[0] !== undefined && held[0].slot <= slot) {
      writeBuffers.release(held[0].buffer);
      held.shift();
    }
  }

  /** During an election, promises may refer to entries that Paxos has dropped from its log. */
  forget(): void {
    this.held = [];
  }
}

function isBatch({ kind }: Unchained): boolean {
  return kind === EntryKind.batch || kind === EntryKind.taggedBatch;
}
