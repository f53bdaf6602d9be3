import type { Anchor } from '../../../common/base/anchor.ts';
import type { BallotRange } from '../../../core/paxos/ballot-ranges.ts';
import type { Unchained } from '../../../core/paxos/entry.ts';
import type { Replica } from '../../replica/replica.ts';
import { GENESIS_HASH } from '../../storage/log/record.ts';
import type { Storage } from '../../storage/storage.ts';
import type { PeerNotesStore } from '../admission/peer-notes-store.ts';
import type { StartOver } from '../start-over.ts';
import type { FetchTarget, SnapshotSink } from './incoming-transfer.ts';

export interface ReceiverOptions {
  readonly storage: Storage;
  readonly startOver: StartOver;
  readonly mayRestart: () => boolean;
}

/** Receives a peer's bulk transfer: entries go to the replica, and a snapshot to the disk. */
export class CatchUpReceiver implements FetchTarget {
  /** The slot of the snapshot that is being received; 0 if there is none. */
  private incomingSlot = 0;
  private readonly options: ReceiverOptions;
  private readonly peering: { readonly replica: Replica | null };
  /** Null on a dynamic observer. */
  private readonly peerNotes: PeerNotesStore | null;

  constructor(
    options: ReceiverOptions,
    peering: { readonly replica: Replica | null },
    peerNotes: PeerNotesStore | null,
  ) {
    this.peering = peering;
    this.options = options;
    this.peerNotes = peerNotes;
  }

  get learnFrom(): Anchor {
    return this.peering.replica?.paxos.status.learnFrom ?? { slot: 0, hash: GENESIS_HASH };
  }

  /** An empty server has none. It receives slot 1 when it joins. */
  get keepsUndoHistory(): boolean {
    return this.options.storage.keepsUndoHistory && this.learnFrom.slot > 1;
  }

  get awaitsSnapshot(): boolean {
    return this.incomingSlot > (this.peering.replica?.paxos.status.decidedSlot ?? 0);
  }

  get hasBacklog(): boolean {
    const { replica } = this.peering;
    return replica !== null && (replica.hasDiskBacklog || replica.hasMemoryBacklog);
  }

  learn(after: Anchor, entries: readonly Unchained[], hash: Uint8Array): boolean {
    return this.peering.replica?.learn(after, entries, hash) ?? false;
  }

  async beginInstall(
    announced: Parameters<Storage['beginInstall']>[0],
    ballots: readonly BallotRange[],
  ): Promise<SnapshotSink | null> {
    const { storage, startOver, mayRestart } = this.options;
    if (!mayRestart()) return null;
    const { slot, hash } = announced;
    if (slot <= (this.peering.replica?.paxos.status.decidedSlot ?? 0)) return null;
    // If the local log matches, keep it: entries after this slot may have been acknowledged.
    if (this.peering.replica?.learn({ slot, hash }, [], hash) === true) return null;
    const install = await storage.beginInstall(announced);
    this.incomingSlot = slot;
    const abort = (): Promise<void> => {
      this.incomingSlot = 0;
      return install.abort();
    };
    return {
      write: (bytes) => install.write(bytes),
      finish: async () => {
        try {
          // Verify first: a corrupt snapshot must not end this instance, and another peer may have
          // a good one.
          await install.verify();
          await startOver({
            install: async () => {
              await this.peerNotes?.adoptBallots(ballots, slot);
              await install.finish();
            },
          });
        } catch (error) {
          // Otherwise no later install could begin.
          await abort();
          throw error;
        }
      },
      abort,
    };
  }
}
