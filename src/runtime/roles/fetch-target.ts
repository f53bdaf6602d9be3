import type { FetchTarget, SnapshotSink } from '../../cluster/catch-up/fetcher.ts';
import type { Anchor, Unchained } from '../../paxos/entry.ts';
import type { Replica } from '../../replica/replica.ts';
import { GENESIS_HASH } from '../../storage/record.ts';
import type { Storage } from '../../storage/storage.ts';
import type { PeeringOptions } from './peering.ts';

/** Where what a peer sends in bulk goes: entries to the replica, a snapshot to the disk. */
export class ReplicaTarget implements FetchTarget {
  replica: Replica | null = null;
  private readonly options: PeeringOptions;

  constructor(options: PeeringOptions) {
    this.options = options;
  }

  get learnFrom(): Anchor {
    return this.replica?.paxos.learnFrom ?? { slot: 0, hash: GENESIS_HASH };
  }

  get hasDiskBacklog(): boolean {
    return this.replica?.hasDiskBacklog ?? false;
  }

  learn(after: Anchor, entries: readonly Unchained[], hash: Uint8Array): boolean {
    return this.replica?.learn(after, entries, hash) ?? false;
  }

  async beginInstall(
    announced: Parameters<Storage['beginInstall']>[0],
  ): Promise<SnapshotSink | null> {
    const { storage, restartFromSnapshot, mayRestart } = this.options;
    if (!mayRestart()) return null;
    const { slot, hash } = announced;
    if (slot <= (this.replica?.paxos.decidedSlot ?? 0)) return null;
    // Where the log here agrees, what stands behind it may have been acknowledged: it stays.
    if (this.replica?.learn({ slot, hash }, [], hash) === true) return null;
    const install = await storage.beginInstall(announced);
    return {
      write: (bytes) => install.write(bytes),
      finish: async () => {
        try {
          // First: a damaged one is no reason to end this instance, and others may have a good one.
          await install.verify();
          await restartFromSnapshot(() => install.finish());
        } catch (error) {
          // Else no other could ever begin.
          await install.abort();
          throw error;
        }
      },
      abort: () => install.abort(),
    };
  }
}
