import type { Anchor } from '../../../common/base/anchor.ts';
import type { BallotRange } from '../../../core/paxos/ballot-ranges.ts';
import type { Unchained } from '../../../core/paxos/entry.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Storage } from '../../storage/storage.ts';
import type { PeerNotesStore } from '../admission/peer-notes-store.ts';
import type { StartOver } from '../start-over.ts';
import type { FetchTarget, SnapshotSink } from './incoming-transfer.ts';

export interface ReceiverOptions {
  readonly storage: Storage;
  readonly replica: Replica;
  readonly startOver: StartOver;
  readonly mayRestart: () => boolean;
}

/** Receives a peer's bulk transfer: entries go to the replica, and a snapshot to the disk. */
export class CatchUpReceiver implements FetchTarget {
  /** The slot of the snapshot that is being received; 0 if there is none. */
  private incomingSlot = 0;
  private readonly options: ReceiverOptions;
  private readonly replica: Replica;
  /** Null on a dynamic observer. */
  private readonly peerNotes: PeerNotesStore | null;

  constructor(options: ReceiverOptions, peerNotes: PeerNotesStore | null) {
    this.replica = options.replica;
    this.options = options;
    this.peerNotes = peerNotes;
  }

  get learnFrom(): Anchor {
    return this.replica.paxos.status.learnFrom;
  }

  /** An empty server has none. It receives slot 1 when it joins. */
  get keepsUndoHistory(): boolean {
    return this.options.storage.keepsUndoHistory && this.learnFrom.slot > 1;
  }

  get awaitsSnapshot(): boolean {
    return this.incomingSlot > this.replica.paxos.status.decidedSlot;
  }

  get hasBacklog(): boolean {
    return this.replica.hasDiskBacklog || this.replica.hasMemoryBacklog;
  }

  learn(after: Anchor, entries: readonly Unchained[], hash: Uint8Array): boolean {
    return this.replica.learn(after, entries, hash);
  }

  async beginInstall(
    announced: Parameters<Storage['beginInstall']>[0],
    ballots: readonly BallotRange[],
  ): Promise<SnapshotSink | null> {
    const { storage, startOver, mayRestart } = this.options;
    if (!mayRestart()) return null;
    const { slot, hash } = announced;
    if (slot <= this.replica.paxos.status.decidedSlot) return null;
    // If the local log matches, keep it: entries after this slot may have been acknowledged.
    if (this.replica.learn({ slot, hash }, [], hash)) return null;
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
