import { expect, it } from 'vitest';
import { conditionIf, HEALTHY, serviceState } from '../service-state.ts';
import { assess } from './assess.ts';

/** Server 1 leads, and server 2 is in the given state. */
function tolerated(size: number, second: string, broken: number[][]) {
  const ids = Array.from({ length: size }, (_, i) => i + 1);
  const voters = ids.map((id) => ({ id, weight: 1, group: 0 }));
  const members = ids.map((id) => {
    const state = id === 2 ? second : 'working';
    const address = { id, address: `zk${id}:2181` };
    if (state === 'down' || state === 'firewalled') return { ...address, error: 'refused' };
    const isBehind = state === 'catching up';
    const isLinked = (peer: number) =>
      (peer !== 2 || second !== 'down') &&
      !broken.some((link) => link.includes(id) && link.includes(peer));
    return {
      ...address,
      mode: isBehind ? undefined : id === 1 ? 'leader' : 'follower',
      service: serviceState({
        ...HEALTHY,
        hasLeadersLog: !isBehind,
        conditions: conditionIf(state === 'stalled', 'disk-stalled'),
      }),
      votesWith: ids.filter(isLinked),
    };
  });
  const quorum = { voters, electionSize: 0, writeSize: 0, hierarchical: false };
  return assess({ members, quorum }).failuresTolerated;
}

it.each([
  [5, 'working', [[3, 4]], 2],
  [5, 'down', [[3, 4]], 1],
  [5, 'firewalled', [[3, 4]], 0],
  [5, 'catching up', [], 1],
  [5, 'catching up', [[3, 4]], 0],
  [5, 'stalled', [[3, 4]], 0],
  [5, 'stalled', [[2, 4]], 1],
  [7, 'catching up', [[3, 4]], 1],
  [7, 'catching up', [1, 4, 5, 6, 7].map((id) => [3, id]), 1],
])('%i voters, one %s, with the broken links %j survive %i failures', (size, second, broken, n) => {
  expect(tolerated(size, second, broken)).toBe(n);
});
