import { describe, expect, it } from 'vitest';
import { EXPIRY_SLACK } from '../../liveness/expiry.ts';
import { Outcome } from '../../state/outcome.ts';
import { TestClient } from '../group.test-helper.ts';
import { Attachment } from './attachment.ts';
import { Freshness, type TouchReport } from './freshness.ts';

const TIMEOUT_MS = 1_200;
/** A client gives up this long after its last reply. */
const CLIENT_PATIENCE_MS = (TIMEOUT_MS * 2) / 3;

function attachmentOf(low: number, heardMs: number): { client: TestClient; one: Attachment } {
  const client = new TestClient();
  const outcome = new Outcome();
  outcome.sessionLow = low;
  outcome.timeoutMs = TIMEOUT_MS;
  const lease = { high: 0, low, timeoutMs: TIMEOUT_MS, heardMs, bucket: 0 };
  return { client, one: new Attachment(outcome, client, lease) };
}

function reported(freshness: Freshness, nowMs: number, ...attachments: Attachment[]): number[] {
  return (freshness.report(attachments, nowMs)?.sessions ?? []).map(({ low }) => low);
}

/** A report that is due. */
function report(freshness: Freshness, attachments: Attachment[], nowMs: number): TouchReport {
  const due = freshness.report(attachments, nowMs);
  if (due === null) throw new Error('no report was due');
  return due;
}

describe('a write of an unconfirmed session', () => {
  /** The confirmed grant ended at 300, and the one of report `early` ends at 500. */
  function lapsed() {
    const freshness = new Freshness();
    const { one } = attachmentOf(1, 0);
    freshness.confirmed(report(freshness, [one], 0).number, 0);
    one.lease.heardMs = 200;
    const early = report(freshness, [one], 200);
    expect(freshness.mayAnswer(one, 550)).toBe(false);
    return { freshness, one, other: attachmentOf(2, 550).one, early };
  }

  it('holds the output until a confirmed grant covers the write', () => {
    const { freshness, one, other, early } = lapsed();
    expect(freshness.submitUnconfirmed(one, 550)).toBe(true);
    freshness.confirmed(early.number, 560);
    // Without the write, this full report would allow output.
    freshness.confirmed(report(freshness, [other], 560).number, 570);
    expect([freshness.maySend(other, 570), freshness.maySend(one, 570)]).toEqual([true, false]);
    freshness.confirmed(report(freshness, [one], 570).number, 580);
    expect(freshness.maySend(one, 580)).toBe(true);
  });

  it('needs no second confirmation if its outcome comes after the grant has ended', () => {
    const { freshness, one, other } = lapsed();
    freshness.submitUnconfirmed(one, 550);
    freshness.confirmed(report(freshness, [one], 550).number, 560);
    freshness.confirmed(report(freshness, [other], 900).number, 910);
    expect(freshness.maySend(one, 910)).toBe(true);
  });

  it('is not submitted a session timeout after the last confirmed report', () => {
    const { freshness, one } = lapsed();
    expect(freshness.submitUnconfirmed(one, TIMEOUT_MS)).toBe(false);
  });
});

describe('a session is answered', () => {
  it('only while a confirmed report is younger than a quarter of its timeout', () => {
    const freshness = new Freshness();
    const { one } = attachmentOf(1, 1_000);
    expect(freshness.mayAnswer(one, 1_000)).toBe(false);
    const { number } = report(freshness, [one], 1_000);
    freshness.confirmed(number, 1_000);
    for (const nowMs of [1_000, 1_299]) expect(freshness.mayAnswer(one, nowMs)).toBe(true);
    one.lease.heardMs = 1_299;
    expect(freshness.mayAnswer(one, 1_300)).toBe(false);
  });

  it('after a requested report, which names only attached sessions that have had to wait', () => {
    const freshness = new Freshness();
    const [{ one }, { one: quiet }, { one: moved }] = [1, 2, 3].map((id) =>
      attachmentOf(id, 1_000),
    );
    const requested = () => freshness.reportAwaited((other) => other !== moved, 1_000);
    expect(requested()).toBe(null);
    for (const held of [one, moved]) expect(freshness.mayAnswer(held, 1_000)).toBe(false);
    const { number, sessions } = requested() as TouchReport;
    expect(sessions.map(({ low }) => low)).toEqual([1]);
    freshness.confirmed(number, 1_000);
    expect([freshness.mayAnswer(one, 1_000), requested()]).toEqual([true, null]);
    expect([freshness.maySend(quiet, 1_000), freshness.needsFullReport]).toEqual([false, true]);
    expect(report(freshness, [one, quiet], 1_000).sessions.map(({ low }) => low)).toEqual([2]);
  });

  it('after a report that is requested as soon as the first client waits', () => {
    const freshness = new Freshness();
    let asked = 0;
    freshness.onAwaited = () => asked++;
    const [{ client, one }, { one: other }] = [attachmentOf(1, 0), attachmentOf(2, 0)];
    for (const attachment of [one, other, one]) freshness.mayAnswer(attachment, 0);
    expect(asked).toBe(1);
    freshness.confirmed(report(freshness, [one, other], 0).number, 0);
    expect(client.told).toEqual(['fresh']);
    freshness.mayAnswer(one, 900);
    expect(asked).toBe(2);
  });

  it('no earlier than the next heartbeat if the requested report omitted it', () => {
    const freshness = new Freshness();
    let asked = 0;
    freshness.onAwaited = () => asked++;
    const [{ one }, { one: unknown }] = [attachmentOf(1, 0), attachmentOf(2, 0)];
    freshness.mayAnswer(one, 0);
    const first = report(freshness, [one], 0);
    // This session missed that report, so it requests the next one immediately.
    freshness.mayAnswer(unknown, 1);
    freshness.confirmed(first.number, 1);
    expect(freshness.mayAnswer(unknown, 2)).toBe(false);
    expect(asked).toBe(2);
    freshness.confirmed(report(freshness, [one], 200).number, 200);
    expect(freshness.mayAnswer(unknown, 201)).toBe(false);
    expect(asked).toBe(2);
  });

  it('based on when the report was sent, not when it was confirmed', () => {
    // The report was sent at 0 and confirmed at 1,000. The leader expires the session at 1,500. If
    // it were answered until 1,300, its client would trust it until 2,500.
    const freshness = new Freshness();
    const { one } = attachmentOf(1, 0);
    const { number } = report(freshness, [one], 0);
    one.lease.heardMs = 1_000;
    freshness.confirmed(number, 1_000);
    expect(freshness.mayAnswer(one, 1_000)).toBe(false);
  });

  it('never so late that its client trusts it longer than the leader keeps it', () => {
    // Partition the replica at many times, for several request intervals. A second session appears
    // in separate reports.
    for (const everyMs of [10, 90, 399]) {
      for (let cutMs = 600; cutMs < 1_100; cutMs += 13) {
        const freshness = new Freshness();
        const [{ one }, { one: other }] = [attachmentOf(1, 0), attachmentOf(2, 0)];
        let leaderHeardMs = 0;
        let answeredMs = 0;
        let toldMs = 0;
        for (let nowMs = 0; nowMs < 4_000; nowMs++) {
          if (nowMs % 50 === 0) {
            other.lease.heardMs = nowMs;
            const due = freshness.report(nowMs % 100 === 0 ? [one] : [other], nowMs);
            if (due !== null && nowMs < cutMs) {
              if (due.sessions.some(({ attachment }) => attachment === one)) leaderHeardMs = nowMs;
              freshness.confirmed(due.number, nowMs);
            }
          }
          if (freshness.maySend(one, nowMs)) toldMs = nowMs;
          if (nowMs % everyMs !== 0) continue;
          if (freshness.mayAnswer(one, nowMs)) answeredMs = nowMs;
          one.lease.heardMs = nowMs;
        }
        const expiredMs = leaderHeardMs + TIMEOUT_MS * (1 + EXPIRY_SLACK);
        expect(answeredMs + TIMEOUT_MS).toBeLessThan(expiredMs);
        expect(toldMs + CLIENT_PATIENCE_MS).toBeLessThan(expiredMs);
      }
    }
  });

  it('only after a report that includes it, if it has been idle for long', () => {
    // The session has been idle since 0, while reports of other sessions were confirmed. The leader
    // is about to expire it, despite the confirmation at 1,100.
    const freshness = new Freshness();
    const { client, one } = attachmentOf(1, 0);
    const { one: other } = attachmentOf(2, 1_100);
    const early = report(freshness, [one, other], 1_100);
    expect(early.sessions).toMatchObject([{ attachment: other }]);
    freshness.confirmed(early.number, 1_100);
    expect(freshness.mayAnswer(one, 1_150)).toBe(false);
    expect(freshness.mayAnswer(other, 1_150)).toBe(true);
    const own = report(freshness, [one], 1_200);
    expect(own.sessions).toMatchObject([{ attachment: one }]);
    freshness.confirmed(own.number, 1_200);
    expect([client.told, freshness.mayAnswer(one, 1_201)]).toEqual([['fresh'], true]);
  });

  it('no longer if it may have expired before the leader received its report', () => {
    // Reported at 0, the session expires at 1,500. A confirmation does not say how long ago the
    // leader received the next report.
    for (const [confirmedMs, doubted] of [
      [1_499, []],
      [1_500, [1]],
    ] as const) {
      const freshness = new Freshness();
      const inDoubt: number[] = [];
      freshness.onDoubt = ({ low }) => inDoubt.push(low);
      const { one } = attachmentOf(1, 0);
      one.confirmedMs = 0;
      one.lease.heardMs = 1_400;
      freshness.confirmed(report(freshness, [one], 1_400).number, confirmedMs);
      expect(inDoubt).toEqual(doubted);
    }
  });

  it('always without peers, and only after confirmation once there are peers', () => {
    const freshness = new Freshness();
    const { one } = attachmentOf(1, 0);
    freshness.always();
    expect(freshness.mayAnswer(one, 1e9)).toBe(true);
    one.lease.heardMs = 1e9;
    freshness.notAlways([one], 1e9);
    expect(freshness.mayAnswer(one, 1e9 + 299)).toBe(true);
    one.lease.heardMs = 1e9 + 299;
    expect(freshness.mayAnswer(one, 1e9 + 300)).toBe(false);
  });

  it('not on the basis of an ignored report, even if a later one is confirmed', () => {
    const freshness = new Freshness();
    const [{ one }, { one: other }] = [attachmentOf(1, 0), attachmentOf(2, 0)];
    report(freshness, [one], 0);
    freshness.confirmed(report(freshness, [other], 10).number, 10);
    expect(freshness.mayAnswer(one, 20)).toBe(false);
    freshness.confirmed(report(freshness, [one], 20).number, 20);
    expect(freshness.mayAnswer(one, 30)).toBe(true);
  });
});

it('a confirmation is awaited from the oldest report, or from the last confirmation', () => {
  const freshness = new Freshness();
  const { one } = attachmentOf(1, 1_000);
  expect(freshness.unansweredMs(1_000)).toBe(0);
  const first = report(freshness, [one], 1_000);
  report(freshness, [one], 1_200);
  expect(freshness.unansweredMs(1_500)).toBe(500);
  freshness.confirmed(first.number, 1_600);
  expect(freshness.unansweredMs(1_700)).toBe(100);
});

it('reports are repeated at every heartbeat until a new leader has confirmed one', () => {
  const freshness = new Freshness();
  const { one } = attachmentOf(1, 1_000);
  freshness.forget([one]);
  report(freshness, [one], 1_000);
  const { number } = report(freshness, [one], 1_010);
  expect(freshness.unansweredMs(1_010)).toBeNull();
  freshness.confirmed(number, 1_015);
  expect([freshness.unansweredMs(1_020), freshness.report([one], 1_020)]).toEqual([0, null]);
});

describe('reports to the leader', () => {
  it('include recently active sessions, each no more often than needed', () => {
    const freshness = new Freshness();
    const { one } = attachmentOf(1, 1_000);
    const { one: silent } = attachmentOf(2, 500);
    expect(reported(freshness, 1_000, one, silent)).toEqual([1]);
    one.lease.heardMs = 1_100;
    expect(reported(freshness, 1_100, one, silent)).toEqual([]);
    expect(reported(freshness, 1_150, one, silent)).toEqual([1]);
  });

  it('omit a session without new activity, so that a dead client expires', () => {
    const freshness = new Freshness();
    const { one } = attachmentOf(1, 1_000);
    expect(reported(freshness, 1_000, one)).toEqual([1]);
    for (const nowMs of [1_150, 1_300, 1_450]) expect(reported(freshness, nowMs, one)).toEqual([]);
  });

  it("are repeated for a new leader, and the old leader's confirmations are ignored", () => {
    const freshness = new Freshness();
    const { one } = attachmentOf(1, 1_000);
    const { number } = report(freshness, [one], 1_000);
    freshness.forget([one]);
    freshness.confirmed(number, 1_000);
    expect(one.confirmedMs).toBe(Number.NEGATIVE_INFINITY);
    expect(reported(freshness, 1_010, one)).toEqual([1]);
  });

  it('never undo a confirmation, in whatever order confirmations arrive', () => {
    const freshness = new Freshness();
    const { one } = attachmentOf(1, 100);
    const first = report(freshness, [one], 100);
    one.lease.heardMs = 300;
    const second = report(freshness, [one], 300);
    freshness.confirmed(second.number, 300);
    freshness.confirmed(first.number, 300);
    freshness.confirmed(99, 300);
    expect(one.confirmedMs).toBe(300);
  });

  it('are skipped when no session needs them', () => {
    const freshness = new Freshness();
    const { one } = attachmentOf(1, 0);
    const sentMs: number[] = [];
    for (let nowMs = 0; nowMs < 2_000; nowMs += 100) {
      if (freshness.report([], nowMs) !== null) throw new Error('a report for nobody');
      if (freshness.report([one], nowMs) !== null) sentMs.push(nowMs);
    }
    expect(sentMs).toEqual([0, 200, 400, 600, 800, 1_000, 1_200, 1_400, 1_600, 1_800]);
    freshness.mayAnswer(one, 1_810);
    expect(freshness.report([one], 1_820)).not.toBeNull();
  });

  it('release waiting clients once, and only after confirmation', () => {
    const freshness = new Freshness();
    const { client, one } = attachmentOf(1, 1_000);
    freshness.mayAnswer(one, 1_000);
    freshness.mayAnswer(one, 1_001);
    expect(client.told).toEqual([]);
    freshness.confirmed(report(freshness, [one], 1_002).number, 1_002);
    freshness.confirmed(report(freshness, [one], 1_202).number, 1_202);
    expect(client.told).toEqual(['fresh']);
  });
});
