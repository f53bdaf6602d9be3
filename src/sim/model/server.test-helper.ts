import type { Anchor } from '../../common/base/anchor.ts';
import { silentLogger as logger } from '../../common/io/logger.ts';
import { SimClock } from '../../common/io/memory/clock.ts';
import { SimDisk } from '../../common/io/memory/disk.ts';
import { NodeChecksums } from '../../common/io/node/checksums.ts';
import { testChain } from '../../core/paxos/chain.test-helper.ts';
import type { Configuration } from '../../core/paxos/configuration.ts';
import type { PaxosOutput } from '../../core/paxos/output.ts';
import { Paxos } from '../../core/paxos/paxos.ts';
import type { QuorumSpec } from '../../core/paxos/quorum.ts';
import { singleNodeOptions } from '../../core/paxos/single-node.test-helper.ts';
import { StableStorage } from '../../core/paxos/stable-storage.test-helper.ts';
import { initialNotes } from '../../server/cluster/admission/initial-notes.ts';
import { PeerNotesStore } from '../../server/cluster/admission/peer-notes-store.ts';
import { RollbackDetector } from '../../server/cluster/admission/rollbacks.ts';
import { StartupWatermarks } from '../../server/cluster/admission/startup-watermarks.ts';

export function configurationOf(
  id: number,
  ids: readonly number[],
  sizes: Partial<QuorumSpec> = {},
): Configuration {
  const voters = ids.map((voter) => ({ id: voter, weight: 1, group: 0 }));
  const quorums = { voters, electionSize: 0, writeSize: 0, hierarchical: false, ...sizes };
  return { id, quorums, observers: [] };
}

/** A server's Paxos core and rollback detection, on a disk that a test controls. */
export class ModelServer {
  readonly id: number;
  storage: StableStorage;
  peerNotes = emptyMemory();
  /** Writes stay in flight while this is set. */
  isDiskSlow = false;
  paxos!: Paxos;
  startState!: StartupWatermarks;
  rollbacks!: RollbackDetector;
  private writesDurable = 0;

  constructor(id: number, configuration: Configuration) {
    this.id = id;
    this.storage = new StableStorage(configuration);
    this.start();
  }

  /** Starts a process on what the disk has, without the writes that were in flight. */
  start(): void {
    const { id, storage, peerNotes } = this;
    const { state, entries, isCorrupt } = storage;
    storage.queue.length = this.writesDurable = 0;
    this.isDiskSlow = false;
    // Each entry travels in a chunk of its own.
    const sizes = { retainBytes: 1_000_000, chunkBytes: 1 };
    const stored = { state, entries: [...entries], isCorrupt };
    const paxos = new Paxos({ ...singleNodeOptions(testChain), id, ...sizes, ...stored });
    const decided = storage.at(storage.decidedHint) as Anchor;
    paxos.learn(decided, [], decided.hash);
    for (const learner of [3, 4]) paxos.addLearner(learner);
    this.paxos = paxos;
    this.rollbacks = new RollbackDetector({ paxos, peerNotes, logger, forceSync: true });
    this.startState = new StartupWatermarks(peerNotes);
    this.startState.begin(paxos.status.extent);
  }

  /** Copies the volume. The result puts the copy back. */
  copyVolume(): () => void {
    const entries = [...this.storage.entries];
    const copy = Object.assign(Object.create(StableStorage.prototype), this.storage, { entries });
    return () => {
      this.storage = copy;
      this.peerNotes = emptyMemory();
    };
  }

  /** Takes the core's output, and performs its writes, until it has no more. */
  drain(): PaxosOutput[] {
    const { paxos, storage } = this;
    const outputs: PaxosOutput[] = [];
    for (;;) {
      const output = paxos.drain();
      outputs.push(output);
      storage.queue.push(...output.writes);
      storage.decidedHint = paxos.status.storedSlot;
      if (this.isDiskSlow || storage.queue.length === 0) return outputs;
      while (storage.queue.length > 0) {
        storage.complete();
        paxos.written(++this.writesDurable);
      }
    }
  }

  fetch(source: ModelServer): void {
    const after = this.paxos.status.learnFrom;
    const count = Math.max(0, source.paxos.status.storedSlot - after.slot);
    const entries = source.storage.behind(after.slot, count);
    this.startState.saveFor([1, 2, 3, 4].filter((id) => id !== this.id));
    this.paxos.learn(after, entries, (entries.at(-1) ?? after).hash);
  }
}

function emptyMemory(): PeerNotesStore {
  const checksums = new NodeChecksums();
  const notes = initialNotes(null, checksums, {
    clusterId: new Uint8Array(16),
    serverId: 1,
    files: [],
    logged: [],
    isEmpty: true,
    hasSameLines: false,
    wasReconfigured: false,
  });
  const place = { disk: new SimDisk(), checksums, dataDir: '/d' };
  return new PeerNotesStore({ ...place, clock: new SimClock(), logger }, notes);
}
