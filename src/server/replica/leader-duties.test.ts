import { describe, expect, it, vi } from 'vitest';
import { viewOf } from '../../common/base/bytes.ts';
import { Reader } from '../../common/base/reader.ts';
import { SimClock } from '../../common/io/memory/clock.ts';
import { activeMsOf, type Timer } from '../../core/liveness/expiry.ts';
import { RESETS_DECIDED, type Touch } from '../../core/liveness/messages.ts';
import { CommandKind } from '../../core/state/command.ts';
import { agesBody, encodeCommand, openingBody } from '../../core/state/commands.test-helper.ts';
import { State } from '../../core/state/state.ts';
import { AGES_MARK, LeaderDuties } from './leader-duties.ts';
import { NO_PEERS } from './peer-port.ts';
import { ProposalQueue } from './pipeline/proposal-queue.ts';

const SELF = 1;
const TICK_MS = 100;
const TIMEOUT_MS = 4_000;
const FIRST_NUMBER = 1_000;

/** A leader whose quorum, log and clock the test controls. */
class Bench {
  readonly clock: SimClock = new SimClock();
  readonly state: State;
  readonly proposals: ProposalQueue = new ProposalQueue(this.clock, 0);
  readonly told: string[] = [];
  readonly paxos = {
    probes: 0,
    confirm: () => 0,
    status: {
      confirmedProbe: 0,
      decidedSlot: 5,
      lastSlot: 0,
      readIndex: 5,
      isAlone: false,
      ballot: { round: 1, replica: SELF },
      decidesWith: () => true,
      endorsedRequest: 0,
      configuration: {
        id: 1,
        quorums: {
          voters: [1, 2, 3].map((id) => ({ id, weight: 1, group: 0 })),
          electionSize: 0,
          writeSize: 0,
          hierarchical: false,
        },
        observers: [],
      },
    },
  };
  readonly leadership: LeaderDuties;

  constructor(isAlone = false, isReachable = !isAlone) {
    this.state = new State({ seed: [1, 2] });
    this.paxos.status.isAlone = isAlone;
    this.paxos.confirm = () => ++this.paxos.probes;
    this.leadership = new LeaderDuties({
      conversionCommand: null,
      state: this.state,
      paxos: this.paxos,
      proposals: this.proposals,
      clock: this.clock,
      hasPeers: isReachable,
      peers: () =>
        isReachable
          ? {
              ...NO_PEERS,
              confirmReport: (to, { number, withheld }) =>
                this.told.push(
                  [`report ${to} ${number}`, ...withheld.map(({ low }) => low)].join(' without '),
                ),
              sendReadIndex: (to, number, slot) => this.told.push(`index ${to} ${number} ${slot}`),
            }
          : NO_PEERS,
      sweepEveryMs: TICK_MS,
      serverId: SELF,
      firstNumber: FIRST_NUMBER,
    });
  }

  /** A session that is there before this replica leads. */
  session(low: number, age = 0): void {
    const body = openingBody(TIMEOUT_MS, new Uint8Array(32));
    this.apply(encodeCommand({ kind: CommandKind.openSession, low, body }));
    if (age > 0) {
      const ages = agesBody([[0, low, 1, age]]);
      this.apply(encodeCommand({ kind: CommandKind.sessionAges, body: ages }));
    }
  }

  lead(): void {
    this.leadership.startSessionTimers();
  }

  touch(low: number, peer = 2, number = 7): void {
    this.report(peer, number, [{ high: 0, low }]);
  }

  /** By default like a report that has taken several frames. */
  report(peer: number, number: number, touches: Touch[], acceptsWithheld = false): void {
    this.leadership.onReport(peer, { number, touches, acceptsWithheld });
  }

  /** A quorum has answered everything it was asked. */
  confirm(): string[] {
    this.paxos.status.confirmedProbe = this.paxos.probes;
    this.leadership.answerConfirmed({
      onReportConfirmed: (number) => this.told.push(`own report ${number}`),
      onReadIndex: (number, slot) => this.told.push(`own index ${number} ${slot}`),
    });
    return this.told.splice(0);
  }

  /** Decides the leader's proposals and returns them. */
  decide(): string[] {
    const batch = this.proposals.take();
    if (batch === null) return [];
    const reader = new Reader(batch.written().slice());
    const list: string[] = [];
    while (reader.remaining > 0) {
      const length = reader.i32();
      const outcome = this.apply(reader.bytes.slice(reader.at, reader.at + length));
      reader.skip(length);
      const { kind, sessionLow, sequence } = outcome;
      const isMark = kind === CommandKind.mark && sessionLow === AGES_MARK;
      if (isMark) this.leadership.passed(sequence);
      if (outcome.closedSession) this.leadership.expiry.stop(0, sessionLow);
      list.push(kind === CommandKind.expireSession ? `expire ${sessionLow}` : `kind ${kind}`);
    }
    return list;
  }

  /** Advances by ticks, sweeping at each, and returns which sessions expired and when. */
  pass(ms: number): string[] {
    const expired: string[] = [];
    const untilMs = this.clock.monotonicMs() + ms;
    while (this.clock.monotonicMs() < untilMs) {
      this.clock.advance(TICK_MS);
      this.leadership.sweep();
      for (const one of this.decide()) {
        if (one.startsWith('expire')) expired.push(`${one} at ${this.clock.monotonicMs()}`);
      }
    }
    return expired;
  }

  age(low: number): number | undefined {
    return this.state.sessions.get(0, low)?.age;
  }

  private apply(bytes: Uint8Array) {
    const reader = new Reader();
    reader.reset(bytes, viewOf(bytes), 0, bytes.length);
    return this.state.apply(reader);
  }
}

describe('a new leader', () => {
  it('gives every session a full timeout, plus a quarter for report delays', () => {
    const bench = new Bench();
    bench.session(1);
    bench.clock.advance(50_000);
    bench.lead();
    expect(bench.pass(5_000)).toEqual([]);
    expect(bench.pass(200)).toEqual(['expire 1 at 55100']);
  });

  it('gives less time to sessions logged as silent, so that they eventually expire', () => {
    const bench = new Bench();
    bench.session(1, 3);
    bench.session(2, 2);
    bench.session(3);
    bench.lead();
    expect(bench.pass(6_000)).toEqual(['expire 1 at 2100', 'expire 2 at 3100', 'expire 3 at 5100']);
  });

  it('ends silent sessions though leaders follow each other faster than sessions time out', () => {
    const bench = new Bench();
    bench.session(1);
    let expired: string[] = [];
    for (let i = 0; i < 10 && expired.length === 0; i++) {
      bench.leadership.stop();
      bench.proposals.clear();
      bench.lead();
      expired = bench.pass(2_200);
    }
    expect(expired).toHaveLength(1);
  });

  it('uses the ages decided before it was elected, not those of its stale state', () => {
    const bench = new Bench();
    bench.paxos.status.decidedSlot = 1;
    bench.session(1, 3);
    expect(bench.leadership.hasBegun).toBe(false);
    bench.leadership.begin();
    expect([bench.leadership.isDue, bench.leadership.hasBegun]).toEqual([false, false]);
    bench.state.applied(1);
    expect(bench.leadership.isDue).toBe(true);
    bench.leadership.startSessionTimers();
    expect([bench.leadership.isDue, bench.leadership.hasBegun]).toEqual([false, true]);
    bench.leadership.stop();
    expect(bench.leadership.hasBegun).toBe(false);
  });

  it('adds no slack on a standalone server, as in ZooKeeper', () => {
    const bench = new Bench(true);
    bench.session(1);
    bench.lead();
    expect(bench.pass(5_000)).toEqual(['expire 1 at 4100']);
  });

  it('adds slack as a sole voter, because observers may report sessions', () => {
    const bench = new Bench(true, true);
    bench.session(1);
    bench.lead();
    expect(bench.pass(5_000)).toEqual([]);
    expect(bench.pass(1_000)).toHaveLength(1);
  });

  it('expires only the silent generation, so that a reattached session survives', () => {
    const bench = new Bench();
    bench.session(1);
    bench.lead();
    bench.clock.advance(6_000);
    bench.leadership.sweep();
    bench.state.sessions.attach(bench.state.sessions.get(0, 1) as never, TIMEOUT_MS);
    bench.decide();
    expect(bench.state.sessions.size).toBe(1);
  });
});

describe('a leader that stalled', () => {
  it('does not count the stall as silence of sessions, unless they have been active since', () => {
    const bench = new Bench();
    for (const [low, age] of [
      [1, 3],
      [2, 3],
      [3, 0],
    ] as const)
      bench.session(low, age);
    bench.lead();
    bench.clock.advance(10 * TIMEOUT_MS);
    bench.touch(1);
    bench.leadership.sweep(10 * TIMEOUT_MS);
    const nowMs = bench.clock.monotonicMs();
    const silentMs = [1, 2, 3].map(
      (low) => nowMs - activeMsOf(bench.leadership.expiry.get(0, low) as Timer),
    );
    expect(silentMs).toEqual([0, (3 * TIMEOUT_MS) / 4, 0]);
    expect(bench.decide()).not.toContain('expire 2');
  });

  it('keeps an age that it proposed before the stall and that is decided afterwards', () => {
    const bench = new Bench();
    bench.session(1);
    bench.lead();
    bench.pass(TIMEOUT_MS / 2 - TICK_MS);
    bench.clock.advance(TICK_MS);
    bench.leadership.sweep();
    bench.clock.advance(10 * TIMEOUT_MS);
    bench.leadership.sweep(10 * TIMEOUT_MS);
    bench.decide();
    bench.touch(2);
    bench.decide();
    expect(bench.age(1)).toBe(2);
  });
});

describe('a log that does not advance', () => {
  it('stops the timers, apart from an eighth of the timeout', () => {
    const bench = new Bench(true);
    bench.session(1);
    bench.lead();
    bench.paxos.status.lastSlot = bench.state.slot + 1;
    expect(bench.pass(10 * TIMEOUT_MS)).toEqual([]);
    bench.paxos.status.lastSlot = 0;
    expect(bench.pass(TIMEOUT_MS)).toEqual(['expire 1 at 43500']);
  });
});

describe('ages of sessions', () => {
  it('are logged from half the timeout on, when they change, and reset after activity', () => {
    const bench = new Bench();
    bench.session(1);
    bench.lead();
    bench.pass(1_900);
    expect(bench.age(1)).toBe(0);
    bench.pass(200);
    expect(bench.age(1)).toBe(2);
    bench.leadership.sweep();
    expect(bench.decide()).toEqual([]);
    bench.pass(1_000);
    expect(bench.age(1)).toBe(3);
    bench.touch(1);
    bench.decide();
    expect(bench.age(1)).toBe(0);
  });

  it('are not logged repeatedly while nothing is decided', () => {
    const bench = new Bench();
    for (let low = 1; low <= 1_000; low++) bench.session(low);
    bench.lead();
    bench.pass(TIMEOUT_MS / 2 - TICK_MS);
    bench.clock.advance(TICK_MS);
    for (let i = 0; i < 100; i++) bench.leadership.sweep();
    expect(bench.proposals.pendingBytes).toBeGreaterThan(10_000);
    expect(bench.proposals.pendingBytes).toBeLessThan(300_000);
  });

  it('are not logged by a standalone server', () => {
    const bench = new Bench(true);
    bench.session(1);
    bench.lead();
    bench.pass(3_900);
    expect(bench.age(1)).toBe(0);
  });

  it('are reset in the log before a report of the session is confirmed', () => {
    // If the report were confirmed at once and this leader died before the reset is decided, its
    // successor would give the session half its timeout (a quarter plus the slack). The client,
    // served on the basis of the report, would trust the session for the whole timeout.
    const bench = new Bench();
    bench.session(1, 3);
    bench.session(2);
    bench.lead();
    bench.touch(1, 2, 7);
    expect(bench.confirm()).toEqual([]);
    // Later reports, from any peer, wait too: confirming one would be like confirming this one.
    bench.touch(2, 2, 8);
    bench.report(SELF, 4, []);
    expect(bench.confirm()).toEqual([]);
    bench.decide();
    expect([bench.age(1), bench.confirm()]).toEqual([
      0,
      ['report 2 7', 'report 2 8', 'own report 4'],
    ]);
  });

  it('are reset even if the entry that logged them is not decided yet', () => {
    const bench = new Bench();
    bench.session(1);
    bench.lead();
    bench.pass(TIMEOUT_MS / 2 - TICK_MS);
    bench.clock.advance(TICK_MS);
    bench.leadership.sweep();
    bench.touch(1);
    expect(bench.confirm()).toEqual([]);
    bench.decide();
    expect([bench.age(1), bench.confirm()]).toEqual([0, ['report 2 7']]);
  });

  it('are reset by an own report too', () => {
    const bench = new Bench();
    bench.session(1, 3);
    bench.lead();
    bench.report(SELF, 1, []);
    bench.touch(1, SELF, 2);
    expect(bench.confirm()).toEqual(['own report 1']);
    bench.decide();
    expect([bench.age(1), bench.confirm()]).toEqual([0, ['own report 2']]);
  });

  it('hold only their own sessions for a peer that accepts that, which then hears of the reset', () => {
    const bench = new Bench();
    bench.session(1, 3);
    bench.session(2);
    bench.lead();
    const both = [1, 2].map((low) => ({ high: 0, low }));
    for (const number of [7, 8]) bench.report(2, number, both, true);
    bench.touch(2, 3, 5);
    expect(bench.confirm()).toEqual(['report 2 7 without 1', 'report 2 8 without 1']);
    bench.report(2, 9, both, true);
    expect(bench.decide()).toHaveLength(2);
    expect(bench.confirm()).toEqual([`report 2 ${RESETS_DECIDED}`, 'report 3 5', 'report 2 9']);
  });

  it('are logged again after a reset', () => {
    const bench = new Bench();
    bench.session(1, 3);
    bench.lead();
    bench.touch(1);
    bench.pass(TIMEOUT_MS / 2);
    expect(bench.age(1)).toBe(2);
  });

  it('do not delay reports of sessions that have no logged age', () => {
    const bench = new Bench();
    bench.session(1, 3);
    bench.session(2);
    bench.lead();
    bench.touch(2);
    expect(bench.confirm()).toEqual(['report 2 7']);
    expect(bench.decide()).toEqual([]);
  });

  it('do not delay reports of a session that has been attached again', () => {
    const bench = new Bench();
    bench.session(1, 3);
    bench.lead();
    bench.report(2, 6, []);
    bench.state.sessions.attach(bench.state.sessions.get(0, 1) as never, TIMEOUT_MS);
    bench.leadership.expiry.start(0, 1, TIMEOUT_MS, bench.clock.monotonicMs());
    bench.touch(1);
    expect(bench.confirm()).toEqual(['report 2 6', 'report 2 7']);
  });

  it('do not delay the report of an attachment that a follower has applied first', () => {
    const bench = new Bench();
    bench.session(1, 3);
    bench.session(2, 3);
    bench.lead();
    const report = (low: number, generation: number): string[] => {
      const grant = { generation, serial: 1, windowMs: TICK_MS };
      bench.report(2, low, [{ high: 0, low, grant }]);
      bench.report(SELF, low, []);
      return bench.confirm();
    };
    expect(report(1, 2)).toEqual(['report 2 1', 'own report 1']);
    expect(report(2, 1)).toEqual([]);
  });

  it('do not delay reports in a later term of the same leader', () => {
    const bench = new Bench();
    bench.session(1, 3);
    bench.lead();
    bench.touch(1);
    bench.leadership.stop();
    bench.proposals.clear();
    bench.lead();
    expect(bench.confirm()).toEqual([]);
    bench.report(2, 9, []);
    expect(bench.confirm()).toEqual(['report 2 9']);
  });
});

describe('many sessions', () => {
  const COUNT = 1_200;
  function crowd(age = 0): Bench {
    const bench = new Bench();
    for (let low = 1; low <= COUNT; low++) bench.session(low, age);
    bench.lead();
    return bench;
  }

  it('have their ages logged in several commands', () => {
    const bench = crowd();
    bench.clock.advance(TIMEOUT_MS / 2);
    bench.leadership.sweep();
    expect(bench.decide()).toHaveLength(3);
    expect([...bench.state.sessions.values()].filter(({ age }) => age === 2)).toHaveLength(COUNT);
  });

  it('are not all checked for each report or sweep', () => {
    const bench = crowd(2);
    bench.touch(1);
    const { expiry } = bench.leadership;
    const scans = [vi.spyOn(bench.state.sessions, 'values'), vi.spyOn(expiry, 'values')];
    for (let low = 2; low <= 10; low++) {
      bench.touch(low);
      bench.leadership.sweep();
      bench.decide();
    }
    for (const scan of scans) expect(scan).not.toHaveBeenCalled();
    expect([bench.age(10), bench.age(11)]).toEqual([0, 2]);
  });

  it('expire in slices, except those that are reported or attached meanwhile', () => {
    const bench = crowd();
    bench.clock.advance(2 * TIMEOUT_MS);
    bench.leadership.sweep();
    bench.clock.runTurn();
    bench.decide();
    expect(bench.state.sessions.size).toBeGreaterThan(COUNT - 200);
    bench.touch(COUNT);
    bench.leadership.expiry.start(0, COUNT - 1, TIMEOUT_MS, bench.clock.monotonicMs());
    bench.clock.settle();
    bench.decide();
    expect(bench.state.sessions.size).toBe(2);
    expect(bench.pass(2 * TIMEOUT_MS)).toEqual([
      `expire ${COUNT - 1} at 12100`,
      `expire ${COUNT} at 13100`,
    ]);
    expect(bench.leadership.expiry.size).toBe(0);
  });

  it('stop expiring when the leadership ends', () => {
    const bench = crowd();
    bench.clock.advance(2 * TIMEOUT_MS);
    bench.leadership.sweep();
    bench.leadership.stop();
    bench.proposals.clear();
    bench.clock.settle();
    expect(bench.decide()).toEqual([]);
  });
});

describe('an answer from the leader', () => {
  it('waits for a quorum that was probed after the request arrived', () => {
    const bench = new Bench();
    bench.leadership.onReadIndexRequest(2, 11);
    bench.paxos.status.confirmedProbe = bench.paxos.probes - 1;
    bench.paxos.probes--;
    expect(bench.confirm()).toEqual([]);
    bench.paxos.probes++;
    expect(bench.confirm()).toEqual(['index 2 11 5']);
  });

  it('needs no probe only if a peer that completes a write quorum endorses the request', () => {
    const bench = new Bench();
    bench.paxos.status.decidesWith = (peer?: number) => peer === 2;
    bench.leadership.onReadIndexRequest(3, 10, true);
    bench.leadership.onReadIndexRequest(2, 11, false);
    bench.leadership.onReadIndexRequest(2, 12, true);
    expect(bench.told.splice(0)).toEqual(['index 2 12 5']);
    expect(bench.confirm()).toEqual(['index 3 10 5', 'index 2 11 5']);
  });

  it('is the read index at the time when each request arrived', () => {
    const bench = new Bench();
    bench.leadership.onReadIndexRequest(2, 11);
    bench.paxos.status.readIndex = 6;
    bench.leadership.onReadIndexRequest(SELF, 3);
    expect(bench.confirm()).toEqual(['index 2 11 5', 'own index 3 6']);
    expect(bench.confirm()).toEqual([]);
  });

  it('is not sent after leadership is lost', () => {
    const bench = new Bench();
    bench.leadership.onReadIndexRequest(2, 11);
    bench.report(3, 4, []);
    bench.leadership.stop();
    expect(bench.confirm()).toEqual([]);
  });
});
