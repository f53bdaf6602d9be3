import { describe, expect, it } from 'vitest';
import { LeaseGrantPlanner } from './grants.ts';
import { leaseOf } from './lease.test-helper.ts';
import type { SessionLease } from './lease.ts';

/** The slack and the shortest window are 200 ms. */
const grantsOf = (): LeaseGrantPlanner => new LeaseGrantPlanner(400, 10);

function windowAt(nowMs: number, fields: Partial<SessionLease>, isWaiting = false): number | null {
  return grantsOf().next(leaseOf(fields), isWaiting, 1, nowMs)?.windowMs ?? null;
}

it('the slack is half a tick, but at most a quarter of the timeout', () => {
  expect([1_200, 400].map((timeoutMs) => grantsOf().slackOf(timeoutMs))).toEqual([200, 100]);
});

it('a window covers four round trips, and shrinks gradually after a slow one', () => {
  const grants = grantsOf();
  const windowAfter = (tookMs: number) => {
    grants.noteRoundTrip(tookMs);
    return grants.next(leaseOf(), true, 1, 1_000)?.windowMs;
  };
  expect([70, 0, 0].map(windowAfter)).toEqual([280, 210, 200]);
});

describe('the grant of a session in use', () => {
  const inUse = { usedMs: 1_000, reportedMs: 1_000, grantedMs: 1_200 };

  it('is renewed half-way', () => {
    expect([1_099, 1_100].map((nowMs) => windowAt(nowMs, inUse))).toEqual([null, 200]);
  });

  it('is renewed at once if its report may be lost', () => {
    expect(windowAt(1_010, { ...inUse, reportedMs: Number.NEGATIVE_INFINITY })).toBe(200);
  });

  it('is repeated for a waiting client, and is neither shortened nor revoked by that', () => {
    const one = leaseOf({ reportedMs: 1_000, grantedMs: 1_290 });
    expect([grantsOf().next(one, true, 7, 1_000)?.windowMs, one.revokedBelow]).toEqual([290, 0]);
  });
});

describe('the grant of an idle session', () => {
  it('is sent only after new activity, within a third of the timeout', () => {
    const windowSince = (reportedMs: number, nowMs: number) =>
      windowAt(nowMs, { reportedMs, grantedMs: 1_200 });
    expect([windowSince(1_000, 1_100), windowSince(999, 1_400), windowSince(999, 1_401)]).toEqual([
      null,
      -200,
      null,
    ]);
  });

  it('is shortened to its slack, which also shortens the confirmed window', () => {
    const one = leaseOf({
      reportedMs: 1_000,
      confirmedUntilMs: 1_300,
      grantedMs: 1_300,
    });
    grantsOf().next(one, false, 7, 1_100);
    expect(one).toMatchObject({ grantedMs: 1_200, confirmedUntilMs: 1_200, revokedBelow: 7 });
  });

  it('ends no earlier than a third of the timeout ago, for the output that was sent until now', () => {
    const unconfirmed = { reportedMs: 1_000, grantedMs: 2_000, confirmedUntilMs: 1_250 };
    expect([1_700, 9_000].map((nowMs) => windowAt(nowMs, unconfirmed))).toEqual([-400, null]);
    expect(windowAt(1_700, { confirmedUntilMs: 1_250 })).toBe(-450);
  });

  it('fits 32 bits however long ago it has ended', () => {
    expect(windowAt(2 ** 32, { grantedMs: 1_200, isWithheld: true })).toBe(-(2 ** 31));
  });

  it('is repeated, and not extended, for as long as the leader withholds it', () => {
    expect(windowAt(1_900, { grantedMs: 1_200, isWithheld: true })).toBe(-700);
  });
});

describe('the grant for a ping that is expected at 1,400', () => {
  const expecting = { pingAfterMs: 400, reportedMs: 1_000, grantedMs: 1_200 };

  it('is examined at its start, and from then on at its end', () => {
    const grants = grantsOf();
    const dueAt = (nowMs: number) =>
      (grants.pingDeadlineOf(leaseOf(expecting), nowMs) ?? 0) - grants.leadMs;
    expect([1_299, 1_300].map(dueAt)).toEqual([1_300, 1_500]);
  });

  it('is repeated only if its report may be lost', () => {
    const windowSince = (reportedMs: number) =>
      windowAt(1_350, { ...expecting, reportedMs, grantedMs: 1_500 });
    expect([1_300, Number.NEGATIVE_INFINITY].map(windowSince)).toEqual([null, 150]);
  });

  it('is not requested for a withheld session', () => {
    const windowIf = (isWithheld: boolean) => windowAt(1_300, { ...expecting, isWithheld });
    expect([false, true].map(windowIf)).toEqual([200, -100]);
  });

  it('needs a slack of at least four heartbeats', () => {
    const windowWith = (heartbeatMs: number) =>
      new LeaseGrantPlanner(400, heartbeatMs).next(leaseOf(expecting), false, 1, 1_300)?.windowMs;
    expect([50, 51].map(windowWith)).toEqual([200, undefined]);
  });
});
