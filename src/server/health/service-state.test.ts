import { expect, it } from 'vitest';
import type { ReasonCode } from './reasons.ts';
import { HEALTHY, reasonText, type ServiceFacts, serviceState } from './service-state.ts';

const NO_QUORUM = { code: 'no-quorum', servers: [2, 3] } as const;

const having = (...codes: ReasonCode[]) => ({ conditions: codes.map((code) => ({ code })) });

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
  [having('tree-full'), 'S-QR', 'served', 'tree-full'],
  [having('disk-full'), 'S--R', 'served', 'disk-full'],
  [having('disk-full', 'disk-exhausted'), '---R', 'existing-only', 'disk-exhausted disk-full'],
  [
    { ...having('disk-exhausted'), hasLeader: false },
    '----',
    'existing-only',
    'disk-exhausted no-leader',
  ],
  [
    { ...having('disk-exhausted'), isReadOnly: true },
    '---R',
    'read-only',
    'read-only disk-exhausted',
  ],
  [having('disk-stalled'), 'SW-R', 'served', 'disk-stalled'],
  [
    { ...having('disk-stalled'), canApply: false },
    '----',
    'disconnected',
    'cannot-apply disk-stalled',
  ],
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

it.each<ReasonCode>([
  'low-disk',
  'snapshot-failed',
  'sequence-near-end',
  'membership-mismatch',
  'archive-failing',
  'archive-behind',
  'archive-missing',
])('warns of %s and stays in service', (code) => {
  expect(serviceState({ ...HEALTHY, ...having(code) })).toMatchObject({
    acceptsSessions: true,
    acceptsWrites: true,
    countsForQuorum: true,
    reasons: [{ code, severity: 'warning' }],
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
