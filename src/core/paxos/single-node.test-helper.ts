import { NO_BALLOT } from './ballot.ts';
import { testCrc } from './chain.test-helper.ts';
import type { ChainHash } from './entry.ts';
import type { PaxosOptions } from './paxos-state.ts';

/** An empty replica that is the only voter. */
export function singleNodeOptions(chain: ChainHash): PaxosOptions {
  const voters = [{ id: 1, weight: 1, group: 0 }];
  const quorums = { voters, electionSize: 0, writeSize: 0, hierarchical: false };
  return {
    id: 1,
    chain,
    crc: testCrc,
    random: () => 0,
    heartbeatTicks: 5,
    electionTicks: 40,
    retainBytes: 0,
    chunkBytes: 1_048_576,
    state: {
      promised: NO_BALLOT,
      accepted: NO_BALLOT,
      configuration: { id: 1, quorums, observers: [] },
    },
    applied: { slot: 0, hash: new Uint8Array(32) },
    entries: [],
    isCorrupt: false,
    lacksStopSign: false,
    onStuck: () => {},
  };
}
