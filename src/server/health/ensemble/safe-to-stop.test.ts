import { expect, it } from 'vitest';
import { conditionIf, HEALTHY, serviceState } from '../service-state.ts';
import { judgeStop } from './safe-to-stop.ts';

/** Server 1 leads. `faults` is by server. The cut `2>3` means that 2 ignores the vote of 3. */
function judge(faults: string[], serverId: number, quorum = {}, cuts: string[] = []) {
  const ids = faults.map((_, i) => i + 1);
  const followers = ids.slice(1).map((id) => ({
    id,
    role: 'voter' as const,
    isConnected: faults[id - 1] !== 'partitioned',
    isSynced: faults[id - 1] !== 'uncounted',
    lagSlots: faults[id - 1] === 'slow' ? 5_000 : 3,
  }));
  const reports = ids
    .filter((id) => faults[id - 1] !== 'hung')
    .map((id) => ({
      id,
      service: serviceState({
        ...HEALTHY,
        phase: faults[id - 1] === 'stopping' ? 'stopping' : 'running',
        lagMs: faults[id - 1] === 'late' ? 4_000 : 300,
        conditions: [
          ...(faults[id - 1].includes('rejected by 1')
            ? [{ code: 'peer-handshake-failed', servers: [1] }]
            : []),
          ...conditionIf(faults[id - 1] === 'unreadable key', 'reload-failed'),
          ...conditionIf(faults[id - 1] === 'full', 'disk-full'),
          ...conditionIf(faults[id - 1].includes('stalled'), 'disk-stalled'),
        ],
      }),
      followers: id === 1 ? followers : null,
      votesWith:
        faults[id - 1] === 'old'
          ? undefined
          : ids.filter((peer) => !cuts.includes(`${id}>${peer}`)),
    }));
  const voters = ids.map((id) => ({ id, weight: 1, group: 0 }));
  const spec = { voters, electionSize: 0, writeSize: 0, hierarchical: false, ...quorum };
  return judgeStop(spec, serverId, reports);
}

it.each([
  ['hung', 'does not answer'],
  ['stopping', 'is not serving'],
  ['full', 'has a full disk'],
  ['stalled', 'has a stalled disk'],
  ['late', 'is not caught up'],
  ['slow', 'is not caught up'],
  ['partitioned', 'is not caught up'],
  ['uncounted', 'is not caught up'],
])('with a %s voter of three, only that one may stop', (fault, reason) => {
  for (const id of [1, 2]) {
    const notReady = [{ id: 3, reason }];
    expect(judge(['', '', fault], id)).toMatchObject({ safe: false, notReady });
  }
  expect(judge(['', '', fault], 3)).toMatchObject({ safe: true, ready: [1, 2] });
});

it.each([
  [['', '', ''], 1, {}, 'quorum-remains'],
  [['', '', ''], 9, {}, 'not-a-voter'],
  [['', ''], 2, {}, 'no-spare-voter'],
  [['hung', '', '', '', ''], 2, {}, 'quorum-at-risk'],
  [['', '', '', '', 'hung'], 2, {}, 'quorum-remains'],
  [['', '', '', '', 'hung'], 2, { electionSize: 4, writeSize: 2 }, 'quorum-at-risk'],
  [['', '', '', '', 'hung'], 2, { electionSize: 2, writeSize: 4 }, 'quorum-at-risk'],
])('voters %j without server %d and with quorums %j: %s', (faults, id, quorum, code) => {
  expect(judge(faults, id, quorum).code).toBe(code);
});

it.each([
  [['', '', ''], 1, ['2>3'], false],
  [['', '', ''], 2, ['2>3'], true],
  [['', '', 'old'], 1, ['2>3'], false],
  [['', 'old', 'old'], 1, ['2>3'], true],
  [['', '', '', '', ''], 1, ['2>3', '3>4', '2>4'], true],
  [['', '', '', '', ''], 1, ['2>3', '3>4', '4>5', '5>2'], false],
  [['', 'late', '', '', ''], 5, ['4>3'], false],
  [['', 'hung', '', '', ''], 5, ['4>3'], false],
  [['', 'hung', '', '', ''], 5, ['4>3', '1>2', '3>2', '4>2', '5>2'], true],
  [['', 'late', '', '', ''], 5, ['4>2'], true],
])('voters %j without server %d and with the cuts %j: %s', (faults, id, cuts, safe) => {
  expect(judge(faults, id, {}, cuts).safe).toBe(safe);
});

it('applies weights', () => {
  const voters = [3, 1, 1].map((weight, i) => ({ id: i + 1, weight, group: 1 }));
  const safe = [1, 2].map((id) => judge(['', '', 'hung'], id, { voters, hierarchical: true }).safe);
  expect(safe).toEqual([false, true]);
});

it('refuses to stop either end of a connection that could not be opened again', () => {
  const verdicts = [1, 2, 3].map((id) => judge(['', '', 'rejected by 1', '', ''], id));
  expect(verdicts.map(({ safe }) => safe)).toEqual([false, true, false]);
  expect(verdicts[0].message).toContain('could not rejoin: new connections with servers 3 fail');
});

it('does not rest the remaining quorum on such a connection', () => {
  expect(judge(['', '', 'rejected by 1'], 2)).toMatchObject({
    safe: false,
    message: expect.stringContaining('between the remaining servers 1 and 3 fail'),
  });
});

it('tells whether a quorum would outlast a restart that corrects the credentials', () => {
  const tells = (second: string) =>
    judge(['', second, 'rejected by 1'], 3).message.includes('the other voters keep a quorum');
  expect(['', 'hung', 'rejected by 1'].map(tells)).toEqual([true, false, false]);
});

it('allows the restart of a rejected server that is already out of service', () => {
  expect(judge(['', '', 'stalled, rejected by 1'], 3).safe).toBe(true);
});

it('warns if the server that is to stop cannot read its key', () => {
  const faults = ['', '', 'unreadable key'];
  const message = expect.stringMatching(/warning: .*may fail to restart/);
  expect(judge(faults, 3)).toMatchObject({ safe: true, message });
  expect(judge(faults, 2).message).not.toContain('warning');
});
