import { expect, it } from 'vitest';
import { type DiagnosisFacts, diagnose } from './diagnosis.ts';

const voters = [1, 2, 3].map((id) => ({ id, weight: 1, group: 0 }));
const quorums = { voters, electionSize: 0, writeSize: 0, hierarchical: false };
const ALONE: DiagnosisFacts = {
  serverId: 1,
  quorums,
  reached: [],
  unreachedBy: [],
  unresolved: [],
  isCorrupt: false,
  admission: { conflicts: [], unlisted: [], unlistedBy: [], awaited: [], isRolledBack: false },
};

it.each<[Partial<DiagnosisFacts>, string, number[]]>([
  [{}, 'no-quorum', [2, 3]],
  [{ reached: [4] }, 'no-quorum', [2, 3]],
  [{ serverId: 4, reached: [1] }, 'no-quorum', [2, 3]],
  [{ unresolved: [2, 3] }, 'unresolved-names', [2, 3]],
  [{ unresolved: [3] }, 'unresolved-names', [3]],
  [{ reached: [2, 3], isCorrupt: true }, 'corrupt-log', [1]],
  [{ reached: [2], admission: { conflicts: [2] } }, 'conflicting-history', [2]],
  [{ reached: [2], admission: { unlisted: [2] } }, 'unlisted-address', [2]],
  [{ reached: [2], admission: { unlistedBy: [2] } }, 'unlisted-address', [1]],
  [{ reached: [2], admission: { awaited: [4, 5] } }, 'awaiting-listed-voters', [4, 5]],
  [{ reached: [2], admission: { isRolledBack: true } }, 'rolled-back', [1]],
  [{ reached: [2, 3], unreachedBy: [3] }, 'unreached-address', [3]],
  [{ reached: [2, 3, 4], unreachedBy: [4] }, 'no-election', [1, 2, 3]],
  [{ reached: [2, 3] }, 'no-election', [1, 2, 3]],
])('%j is diagnosed as %s', (facts, cause, servers) => {
  const admission = { ...ALONE.admission, ...facts.admission };
  expect(diagnose({ ...ALONE, ...facts, admission })).toMatchObject({ cause, servers });
});

it('does not advise a recovery for a DNS failure', () => {
  expect(diagnose({ ...ALONE, unresolved: [2, 3] }).advice).not.toMatch(/rescue|recover/);
});
