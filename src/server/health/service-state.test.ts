import { expect, it } from 'vitest';
import { HEALTHY, reasonText, type ServiceFacts, serviceState } from './service-state.ts';

const NO_QUORUM = { code: 'no-quorum', servers: [2, 3] } as const;

// The flags are acceptsSessions, acceptsWrites, countsForQuorum and servesReads.
it.each<[Partial<ServiceFacts>, string, string, string]>([
  [{}, 'SWQR', 'served', ''],
  [{ isVoter: false }, 'SW-R', 'served', ''],
  [{ phase: 'recovering', hasLeader: false }, '----', 'waiting', 'recovering'],
  [{ phase: 'stopped', isReadOnly: true }, '----', 'waiting', 'stopping'],
  [{ hasLeader: false }, '----', 'waiting', 'no-leader'],
  [{ hasLeader: false, conditions: [NO_QUORUM] }, '----', 'waiting', 'no-quorum'],
  [{ hasLeadersLog: false }, '----', 'waiting', 'catching-up'],
  [
    { hasLeader: false, isReadOnly: true, conditions: [NO_QUORUM] },
    '---R',
    'read-only',
    'read-only no-quorum',
  ],
  [{ reachesLeader: false }, '----', 'disconnected', 'leader-unreachable'],
  [{ leavesClientsToFollowers: true }, '-WQ-', 'disconnected', 'leader-serves-no'],
  [{ isTreeFull: true }, 'S-QR', 'served', 'tree-full'],
  [{ isDiskFull: true }, 'S--R', 'served', 'disk-full'],
  [
    { isDiskFull: true, isDiskExhausted: true },
    '---R',
    'existing-only',
    'disk-exhausted disk-full',
  ],
  [
    { isDiskExhausted: true, hasLeader: false },
    '----',
    'existing-only',
    'disk-exhausted no-leader',
  ],
  [{ isDiskExhausted: true, isReadOnly: true }, '---R', 'read-only', 'read-only disk-exhausted'],
  [{ isDiskStalled: true }, 'SW-R', 'served', 'disk-stalled'],
  [{ isDiskStalled: true, canApply: false }, '----', 'disconnected', 'cannot-apply disk-stalled'],
])('with %j, the flags are %s and clients are %s', (facts, flags, clients, codes) => {
  const state = serviceState({ ...HEALTHY, ...facts });
  const values = [
    state.acceptsSessions,
    state.acceptsWrites,
    state.countsForQuorum,
    state.servesReads,
  ];
  expect(values.map((isSet, i) => (isSet ? 'SWQR'[i] : '-')).join('')).toBe(flags);
  expect(state.clients).toBe(clients);
  expect(state.reasons.map(({ code }) => code).join(' ')).toBe(codes);
});

it('adds the values to the constant message', () => {
  const { reasons } = serviceState({ ...HEALTHY, conditions: [{ ...NO_QUORUM, detail: '12 s' }] });
  expect(reasons.map(reasonText)).toEqual(['no quorum of the current voters (12 s; servers 2, 3)']);
});

it.each<[Partial<ServiceFacts>, string[]]>([
  [{ volume: { totalBytes: 3e9, freeBytes: 3e8 } }, []],
  [{ volume: { totalBytes: 1e9, freeBytes: 9e7 } }, ['low-disk']],
  [{ volume: { totalBytes: 1e12, freeBytes: 2e9 } }, []],
  [{ volume: { totalBytes: 1e12, freeBytes: 2e9 }, usedBytes: 1e9 }, ['low-disk']],
  [{ volume: { totalBytes: 1e9, freeBytes: 9e8 }, hasSnapshotFailed: true }, ['snapshot-failed']],
  [{ sequenceCounter: 0.75 * 2 ** 31 - 1 }, []],
  [{ sequenceCounter: 0.75 * 2 ** 31 }, ['sequence-near-end']],
  [{ hasMembershipMismatch: true }, ['membership-mismatch']],
  [{ archive: { lagMs: 0, isBehind: false, error: null } }, []],
  [
    { archive: { lagMs: 1e5, isBehind: true, error: '503' } },
    ['archive-failing', 'archive-behind'],
  ],
  [{ archive: { lagMs: 0, isBehind: false, error: '404', isMissing: true } }, ['archive-missing']],
])('with %j, warns of %j and stays in service', (facts, codes) => {
  expect(serviceState({ ...HEALTHY, ...facts })).toMatchObject({
    acceptsSessions: true,
    acceptsWrites: true,
    countsForQuorum: true,
    reasons: codes.map((code) => ({ code, severity: 'warning' })),
  });
});

it('a blocked take-over reports its obstacle in place of a slow start', () => {
  const conditions = [{ code: 'bootstrap-blocked' as const }];
  const starting = serviceState({ ...HEALTHY, phase: 'starting' });
  expect(serviceState({ ...HEALTHY, phase: 'starting', conditions })).toMatchObject({
    ...starting,
    reasons: conditions,
  });
});
