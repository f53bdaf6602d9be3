import { expect, it } from 'vitest';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { LagMeter } from '../../../core/liveness/lag-meter.ts';
import { STANDALONE_CONFIGURATION } from '../../cluster/voters.ts';
import { DEFAULT_TIMEOUTS } from '../../config/timeouts.ts';
import { HEALTHY, serviceState } from '../../health/service-state.ts';
import type { Replica } from '../../replica/replica.ts';
import { DiskFaultPolicy } from '../disk/policy.ts';
import { EnsembleAvailability } from './availability.ts';

const LOGGER = { info: () => {}, warn: () => {}, error: () => {} };

const serviceOf = (role: EnsembleAvailability) => serviceState({ ...HEALTHY, ...role.facts });
const refuses = (role: EnsembleAvailability) => serviceOf(role).clients === 'disconnected';

/** A member whose disk may hang, and the servers that it has asked to lead. */
function roleOf(
  replica: {
    isLeading: boolean;
    heldUpMs: number;
    stalledMs?: number;
    waitedMs?: number;
    hasDiskSpace?: boolean;
    successorWithSpace?: number;
    reachesLeader?: boolean;
    unansweredMs?: number | null;
  },
  leaderId: number | null = 1,
) {
  const clock = new SimClock();
  const asked: number[] = [];
  const dropped: string[] = [];
  const ballot = { round: 2, replica: 1 };
  const paxos = {
    status: {
      role: replica.isLeading ? 'leader' : 'follower',
      leaderId,
      configuration: STANDALONE_CONFIGURATION,
      ballot,
      accepted: ballot,
      promised: ballot,
      unwrittenShare: 0,
      canElectSuccessor: () => true,
    },
  };
  const handOver = () => asked.push(clock.monotonicMs()) > 0;
  const ensemble = { leaderServes: true, readOnlyMode: true, timeouts: DEFAULT_TIMEOUTS };
  const role = new EnsembleAvailability({
    ensemble: ensemble as never,
    tickTimeMs: 2_000,
    clock,
    logger: LOGGER as never,
    disk: new DiskFaultPolicy({
      clock,
      stallMs: 1_000,
      longStallMs: 10_000,
      tickTimeMs: 2_000,
      logger: LOGGER as never,
      replica: replica as unknown as Replica,
      hasDiskSpace: () => replica.hasDiskSpace ?? true,
      leaderHasDiskSpace: () => true,
      slowWriteMs: 400,
      voters: () => ({
        isQuorumFull: false,
        hasHealthyQuorum: true,
        successorWithSpace: replica.successorWithSpace ?? null,
      }),
      isExhausted: () => false,
      isDetached: () => false,
      fullAtMs: () => null,
    }),
    isDynamic: false,
    isContested: () => false,
    peering: {
      get reachesLeader() {
        return replica.reachesLeader ?? true;
      },
      isLeaderOverdue: false,
      startWaitState: null,
      awaitsSnapshot: false,
      leaderDecidedSlot: 0,
    },
    replica: Object.assign(replica, {
      paxos,
      handOver,
      state: { slot: 0 },
      liveness: { lag: new LagMeter(), sampleLag: () => {} },
      writes: {
        isSuspended: false,
        get diskWaitedMs() {
          return replica.stalledMs ?? replica.heldUpMs;
        },
      },
      leases: {
        reports: {
          unansweredMs: () => (replica.unansweredMs === undefined ? 0 : replica.unansweredMs),
        },
      },
      runAhead: {
        get waitedMs() {
          return replica.waitedMs ?? 0;
        },
        get stalledMs() {
          return replica.stalledMs ?? replica.heldUpMs;
        },
      },
      hasLeader: leaderId !== null,
    }) as unknown as Replica,
  });
  role.start(
    (which) => dropped.push(which),
    () => serviceOf(role),
  );
  return { role, clock, asked, dropped, paxos };
}

it("a leader transfers leadership when its disk has lagged its followers' for a second", () => {
  const replica = { isLeading: true, heldUpMs: 900 };
  const { clock, asked, dropped } = roleOf(replica);
  clock.advance(1_000);
  expect(asked).toEqual([]);
  // The process itself may have stalled, or its disk may only be the slowest of several.
  replica.heldUpMs = 1_100;
  clock.advance(900);
  replica.heldUpMs = 0;
  clock.advance(100);
  expect(asked).toEqual([]);
  replica.heldUpMs = 1_100;
  clock.advance(1_000);
  expect(asked).toHaveLength(1);
  expect(dropped).toEqual([]);
});

it('a server that cannot apply drops its clients until its disk responds', () => {
  const replica = { isLeading: false, heldUpMs: 1_100 };
  const { role, clock, dropped } = roleOf(replica);
  clock.advance(3_900);
  expect([dropped, refuses(role)]).toEqual([[], false]);
  clock.advance(1_000);
  expect([dropped, refuses(role)]).toEqual([['all'], true]);
  replica.heldUpMs = 0;
  clock.advance(100);
  expect(refuses(role)).toBe(false);
});

it('a server that runs ahead of its disk keeps its clients, and drops them soon after the limit', () => {
  const replica = { isLeading: false, heldUpMs: 0, stalledMs: 59_000 };
  const { clock, dropped } = roleOf(replica);
  clock.advance(50_000);
  expect(dropped).toEqual([]);
  replica.heldUpMs = 60_000;
  clock.advance(500);
  expect(dropped).toEqual(['all']);
});

it('a stalled leader transfers at once when half of its memory for running ahead is used', () => {
  const { clock, asked, paxos } = roleOf({ isLeading: true, heldUpMs: 0, stalledMs: 300 });
  paxos.status.unwrittenShare = 0.5;
  clock.advance(100);
  expect(asked).toHaveLength(1);
});

it('a stalled leader keeps leading if the election would need its promise', () => {
  const { clock, asked, paxos } = roleOf({ isLeading: true, heldUpMs: 0, stalledMs: 5_000 });
  paxos.status.canElectSuccessor = () => false;
  clock.advance(5_000);
  expect(asked).toEqual([]);
});

it('a server that hears the leader but cannot reach it rejects new clients', () => {
  const replica = { isLeading: false, heldUpMs: 0, reachesLeader: false };
  const { role, clock, dropped } = roleOf(replica);
  // Long enough to detect that one of the leader's addresses is dead, and try the next.
  clock.advance(2_500);
  expect([role.isolation?.isLeaderUnreachable, refuses(role)]).toEqual([false, false]);
  clock.advance(1_000);
  expect([role.isolation?.isLeaderUnreachable, refuses(role)]).toEqual([true, true]);
  expect(new Set(dropped)).toEqual(new Set(['leaderless']));
  replica.reachesLeader = true;
  clock.advance(100);
  expect([role.isolation, refuses(role)]).toEqual([null, false]);
});

it('the waits for an unreachable and for a silent leader count as one', () => {
  const replica = { isLeading: false, heldUpMs: 0, reachesLeader: false, hasLeader: true };
  const { role, clock } = roleOf(replica);
  clock.advance(2_000);
  Object.assign(replica, { reachesLeader: true, hasLeader: false });
  clock.advance(1_000);
  const isolation = { leaderlessMs: 1_000, isLeaderUnreachable: true, isolatedMs: 3_000 };
  expect(role.isolation).toMatchObject(isolation);
});

it('a loss of contact counts from the first unconfirmed report, until a confirmation', () => {
  const replica = { isLeading: false, heldUpMs: 0, unansweredMs: 2_500 };
  const { role, clock } = roleOf(replica);
  const pass = (ms: number, hasLeader: boolean, unansweredMs: number | null): number | null => {
    Object.assign(replica, { hasLeader, unansweredMs });
    clock.advance(ms);
    return role.isolation?.isolatedMs ?? null;
  };
  expect(pass(100, true, 2_500)).toBeNull();
  expect(pass(1_000, false, null)).toBe(3_500);
  // The leader is heard again, but confirms nothing.
  expect(pass(500, true, null)).toBeNull();
  expect(pass(1_000, false, null)).toBe(5_000);
  expect(pass(100, true, 0)).toBeNull();
  expect(pass(1_000, false, null)).toBe(1_000);
});

it.each([0, 100, 200, 300, 400])('a rest hides no part of a loss of contact (%i ms)', (phaseMs) => {
  const replica = { isLeading: false, heldUpMs: 0, unansweredMs: 0, reachesLeader: true };
  const { role, clock } = roleOf(replica);
  clock.advance(10_000 + phaseMs);
  const lastContactAtMs = clock.monotonicMs();
  // The leader is still heard, so nothing ends a rest.
  for (let ms = 100; ms <= 3_000; ms += 100) {
    Object.assign(replica, { unansweredMs: ms, reachesLeader: ms < 2_000 });
    clock.advance(100);
  }
  expect(role.isolation).toMatchObject({ isolatedMs: 3_000, lastContactAtMs });
});

it('a server whose disk hangs drops all clients, also if the leader is unreachable', () => {
  const { clock, dropped } = roleOf({ isLeading: false, heldUpMs: 1_100, reachesLeader: false });
  clock.advance(5_000);
  expect(dropped).toContain('all');
});

it('a server that turns read-only drops the clients that wait for a session', () => {
  const { role, clock, dropped } = roleOf({ isLeading: false, heldUpMs: 0 }, null);
  clock.advance(1_900);
  expect([role.facts.isReadOnly, role.isolation?.leaderlessMs]).toEqual([false, 1_900]);
  clock.advance(1_000);
  expect([role.facts.isReadOnly, dropped.at(-1)]).toEqual([true, 'leaderless']);
});

it('clients that connected under a leader that came and went between two checks fail over', () => {
  const replica = { isLeading: false, heldUpMs: 0, hasLeader: false };
  const { role, clock, dropped } = roleOf(replica, null);
  clock.advance(5_000);
  replica.hasLeader = true;
  expect(role.isolation).toBeNull();
  replica.hasLeader = false;
  dropped.length = 0;
  clock.advance(100);
  expect(dropped).toEqual(['leaderless']);
});

it('a leader with a full disk asks a voter with space once per tick, and no other', () => {
  const replica = { isLeading: true, heldUpMs: 0, hasDiskSpace: false };
  const { clock, asked } = roleOf(replica);
  clock.advance(6_000);
  expect(asked).toEqual([]);
  Object.assign(replica, { successorWithSpace: 2 });
  clock.advance(6_000);
  expect(asked).toHaveLength(3);
});

it('a server with a full disk keeps its clients as long as it can apply', () => {
  const { role, clock, dropped } = roleOf({ isLeading: false, heldUpMs: 0, hasDiskSpace: false });
  clock.advance(60_000);
  expect([dropped, refuses(role)]).toEqual([[], false]);
});

it('a server that cannot apply on a full disk drops its clients before their reads go stale', () => {
  const replica = { isLeading: false, heldUpMs: 1_100, hasDiskSpace: false };
  const { role, clock, dropped } = roleOf(replica);
  clock.advance(5_000);
  expect([dropped, refuses(role)]).toEqual([['all'], true]);
  replica.heldUpMs = 0;
  clock.advance(100);
  expect(refuses(role)).toBe(false);
});

it('a server with a full disk serves read-only clients while there is no leader', () => {
  const full = { isLeading: false, heldUpMs: 60_000, hasDiskSpace: false };
  const { role, clock } = roleOf(full, null);
  clock.advance(60_000);
  expect([role.facts.isReadOnly, refuses(role)]).toEqual([true, false]);
});

it("a follower that hears a leader does not serve until it has accepted that leader's log", () => {
  const { role, paxos } = roleOf({ isLeading: false, heldUpMs: 0 });
  expect(serviceOf(role).servesReads).toBe(true);
  paxos.status.accepted = { round: 1, replica: 3 };
  expect(serviceOf(role).servesReads).toBe(false);
});

it('a follower has no leader while a stalled disk holds its promise of a later ballot', () => {
  const replica = { isLeading: false, heldUpMs: 0, waitedMs: 0 };
  const { role, paxos } = roleOf(replica);
  paxos.status.promised = { round: 3, replica: 1 };
  // A transfer of leadership looks like this for a moment.
  expect(serviceOf(role).acceptsSessions).toBe(true);
  replica.waitedMs = 5_000;
  expect(serviceOf(role).acceptsSessions).toBe(false);
  paxos.status.promised = paxos.status.ballot;
  expect(serviceOf(role).acceptsSessions).toBe(true);
});

it('after a long election, a server is not ready until it can send to the new leader', () => {
  const replica = { isLeading: false, heldUpMs: 0, reachesLeader: true };
  const { role, clock, paxos } = roleOf(replica, null);
  clock.advance(DEFAULT_TIMEOUTS.leaderUnreachableMs);
  paxos.status.leaderId = 3;
  Object.assign(replica, { hasLeader: true, reachesLeader: false });
  clock.advance(100);
  expect(role.isolation?.isLeaderUnreachable).toBe(true);
  expect(serviceOf(role).acceptsSessions).toBe(false);
  replica.reachesLeader = true;
  expect(role.isolation).toBeNull();
  expect(serviceOf(role).acceptsSessions).toBe(true);
});
