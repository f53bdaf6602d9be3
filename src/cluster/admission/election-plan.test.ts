import { expect, it } from 'vitest';
import { DEFAULT_TIMING, deriveTimeouts } from '../../config/timeouts.ts';
import { planElection } from './election-plan.ts';

it.each([
  [800, 500],
  [15_000, 15_000],
])('with an election timeout of %i ms, a silent voter holds a start for %i ms', (ms, graceMs) => {
  const voters = [{ id: 2, group: 0, weight: 1 }];
  const quorums = { voters, electionSize: 0, writeSize: 0, hierarchical: false };
  const no = () => false;
  const facts = {
    serverId: 1,
    configuration: { id: 1, quorums },
    listed: quorums,
    knownVoters: [],
    hasLeader: false,
    hasTried: no,
    isRefusedBy: no,
    counts: no,
    isForeign: no,
    clusterId: new Uint8Array(16),
    timeouts: deriveTimeouts({ ...DEFAULT_TIMING, electionTimeoutMs: ms }),
  };
  const unheardAfter = (waitedMs: number) => planElection({ ...facts, waitedMs }, [], null).unheard;
  expect([unheardAfter(graceMs - 1), unheardAfter(graceMs)]).toEqual([[2], []]);
});
