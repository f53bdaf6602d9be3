import { expect, it } from 'vitest';
import { assessReadiness, quorumObstacle } from './readiness.ts';

function spec(count: number, more = {}) {
  const voters = Array.from({ length: count }, (_, i) => ({ id: i + 1, weight: 1, group: 1 }));
  return { voters, electionSize: 0, writeSize: 0, hierarchical: false, ...more };
}

const check = {
  obstacles: [],
  installs: true,
  dataDir: '/data',
  configurationId: 1,
  connected: [],
  dynamicObservers: [],
};

function assess(changes = {}, third = {}) {
  return assessReadiness({
    configurationId: 1,
    quorums: spec(3),
    members: [1, 2, 3].map((serverId) => ({ serverId, host: '' })),
    checks: new Map([
      [1, check],
      [2, check],
      [3, { ...check, ...third }],
    ]),
    down: [],
    dropPolicy: false,
    hasPolicy: false,
    ...changes,
  });
}

it.each([
  ['a majority', spec(3), [1, 2], null],
  ['a voter and an observer', spec(3), [1, 4], /too few to elect/],
  [
    'a majority below the election size',
    spec(5, { electionSize: 4, writeSize: 2 }),
    [1, 2, 3],
    /too few to elect/,
  ],
  [
    'an election quorum below a majority',
    spec(5, { electionSize: 2, writeSize: 4 }),
    [1, 2],
    /no quorum for ZooKeeper/,
  ],
])('judges %s as participants', (_, quorums, participants, obstacle) => {
  expect(quorumObstacle(quorums, participants)).toEqual(
    obstacle && expect.stringMatching(obstacle),
  );
});

it('is not ready with a tenant policy, unless it is to be dropped', () => {
  expect(assess({ hasPolicy: true }).obstacles).toEqual([expect.stringMatching(/--drop-policy/)]);
  expect(assess({ hasPolicy: true, dropPolicy: true }).isReady).toBe(true);
});

it('is not ready while a member has another configuration', () => {
  const { isReady, machines } = assess({}, { configurationId: 2 });
  expect([isReady, ...machines.map(({ obstacles }) => obstacles.length)]).toEqual([false, 0, 0, 1]);
});

it('is not ready if the member that has the command is named as down', () => {
  expect(assess({ down: [1] }).machines[0].obstacles).toEqual([
    expect.stringMatching(/is running/),
  ]);
});
