import { describe, expect, it } from 'vitest';
import { SLOTS_RETAINED_MAX } from '../../common/base/limits.ts';
import { NO_HASH } from './chain.test-helper.ts';
import { EntryKind } from './entry.ts';
import { ballot, campaigning, FIVE, leading, PATIENT, Solo } from './solo.test-helper.ts';

describe('a new leader', () => {
  it('is not open before its opening is decided', () => {
    const solo = campaigning().receive(2, 'promise');
    solo.step((paxos) => paxos.propose(EntryKind.opening, new Uint8Array(1)));
    expect([solo.paxos.status.isOpen, solo.acknowledge(2).paxos.status.isOpen]).toEqual([
      false,
      true,
    ]);
  });

  it('counts its own log only once its ballot is durable', () => {
    const solo = campaigning({ log: 'a' }).stallDisk().receive(2, 'promise');
    expect(solo.acknowledge(2).paxos.status.decidedSlot).toBe(0);
    expect(solo.resumeDisk().paxos.status.decidedSlot).toBe(1);
  });
});

describe('an entry is decided', () => {
  it('by two followers while the disk of the leader is stalled', () => {
    expect(
      leading().stallDisk().propose().acknowledge(2).acknowledge(3).paxos.status.decidedSlot,
    ).toBe(2);
  });

  it('by a sole voter once it is durable', () => {
    const solo = new Solo({ voters: [1] });
    solo.step((paxos) => paxos.propose(EntryKind.opening, new Uint8Array(1)));
    solo.stallDisk().propose().propose();
    solo.paxos.written(4);
    expect(solo.paxos.status.decidedSlot).toBe(2);
  });

  it.each([
    ['of a non-member', 9, 2, {}, null],
    ['under another ballot', 2, 2, { ballot: ballot(2, 1) }, null],
    ['in another configuration', 2, 2, { configurationId: 2 }, null],
    ['of another entry, which the leader then fetches', 2, 2, { hash: NO_HASH }, 2],
    ['beyond the log, which the leader then fetches', 2, 3, {}, 2],
  ])('by no acknowledgement %s', (_, from, slot, fields, fetchFrom) => {
    const solo = leading().propose().acknowledge(from, slot, fields);
    expect([solo.paxos.status.decidedSlot, solo.output.fetchFrom]).toEqual([1, fetchFrom]);
  });

  it('even if an older acknowledgement follows a newer one, and nothing is fetched', () => {
    const solo = leading({ voters: FIVE }).propose(2).acknowledge(2, 3).acknowledge(2, 2);
    expect([solo.acknowledge(3).paxos.status.decidedSlot, solo.output.fetchFrom]).toEqual([
      3,
      null,
    ]);
  });
});

describe('a decision is sent', () => {
  it("only to a slow follower, if the others learn it from the leader's vote", () => {
    const decideAfter = (ticks: number) =>
      leading().propose().tick(ticks).acknowledge(2).sent('decide', 3).length;
    expect([2, 3].map(decideAfter)).toEqual([0, 1]);
  });

  it('to slow followers that have the entry, if the leader has not voted', () => {
    const solo = leading().stallDisk().propose().tick(3).acknowledge(2).acknowledge(3);
    expect(solo.recipients('decide')).toEqual([2, 3]);
  });
});

describe('the read index', () => {
  it('covers an entry that a follower may have decided with the vote of the leader', () => {
    const { paxos } = leading().propose();
    expect([paxos.status.decidedSlot, paxos.status.readIndex]).toEqual([1, 2]);
  });

  it('is the decided slot if the leader sends no vote', () => {
    expect(leading({ voters: FIVE }).propose().paxos.status.readIndex).toBe(1);
  });
});

describe('a probe', () => {
  it.each([
    ['one follower of two', 2, {}, true],
    ['a non-member', 9, {}, false],
    ['a reply to another ballot', 2, { ballot: ballot(2, 1) }, false],
    ['a rolled-back follower', 2, { isRolledBack: true }, false],
  ])('is confirmed only by a write quorum: %s', (_, from, fields, isConfirmed) => {
    const solo = leading().tick(5).reply(from, fields);
    expect(solo.paxos.status.confirmedProbe === solo.probe).toBe(isConfirmed);
  });

  it('is confirmed even if an older reply follows a newer one', () => {
    const solo = leading({ voters: FIVE }).tick(5).reply(2).reply(2, { probe: 1 }).reply(3);
    expect(solo.paxos.status.confirmedProbe).toBe(solo.probe);
  });

  it('stays confirmed when the follower restarts', () => {
    const solo = leading().tick(5).reply(2);
    const { probe } = solo;
    expect(solo.step((paxos) => paxos.setCounted(2, true)).paxos.status.confirmedProbe).toBe(probe);
  });
});

describe('a leader steps down', () => {
  function ticksInOffice(solo: Solo, atEachTick: () => void = () => {}): number {
    let ticks = 0;
    for (; ticks < 150 && solo.paxos.status.role === 'leader'; ticks++) {
      atEachTick();
      solo.tick();
    }
    return ticks;
  }

  it('once its quorum has been silent for more than a timeout', () => {
    expect(ticksInOffice(leading())).toBe(41);
  });

  it('after a raised timeout, and is overdue and sends no probes after the configured one', () => {
    const solo = leading(PATIENT).raiseTimeout().tick(40);
    expect([solo.paxos.status.isOverdue, solo.probe > 0]).toEqual([false, true]);
    expect([solo.tick(5).paxos.status.isOverdue, solo.probe]).toEqual([true, 0]);
    expect(ticksInOffice(solo)).toBe(81 - 45);
  });

  it('if only bytes have arrived for `syncLimit` after a heartbeat', () => {
    let stuck = 0;
    const solo = leading({ ...PATIENT, onStuck: () => stuck++ });
    expect([ticksInOffice(solo, () => solo.bytes(2)), stuck]).toEqual([6 + 100, 1]);
  });

  it.each([
    [
      'heartbeats return late',
      (solo: Solo) => solo.reply(2, { probe: Math.max(1, solo.probe - 2) }),
    ],
    ['entries are decided', (solo: Solo) => solo.propose().acknowledge(2)],
  ])('not while %s', (_, progress) => {
    const solo = leading(PATIENT);
    expect(ticksInOffice(solo, () => progress(solo))).toBe(150);
  });
});

describe('a damaged follower gets a new ballot', () => {
  const isRenewed = (solo: Solo): boolean => solo.tick().sent('prepare').length > 0;

  it('only if the other follower has been heard within a timeout', () => {
    const isRenewedAfter = (ticks: number) =>
      isRenewed(leading().tick(ticks).reply(2, { isCorrupt: true }));
    expect([38, 39].map(isRenewedAfter)).toEqual([true, false]);
  });

  it('only if it still reports damage after it was sent the log', () => {
    const unsynced = { isCorrupt: true, synced: false };
    const solo = leading().tick(5).reply(2, { synced: false });
    expect(isRenewed(solo.reply(2, unsynced))).toBe(false);
    expect(isRenewed(solo.tick(4).reply(2, unsynced))).toBe(true);
  });
});

describe('a rolled-back voter', () => {
  const FOUR = { voters: [1, 2, 3, 4], sizes: { electionSize: 2, writeSize: 3 } };
  const AWAITS = { synced: false, awaitsRepair: true };
  const getsLog = (solo: Solo, id: number): boolean => solo.sent('acceptSync', id).length > 0;
  /** Elected by server 2 alone, which has not answered a heartbeat yet. */
  const elected = (): Solo => campaigning(FOUR).receive(2, 'promise');

  it('does not delay the log for an intact voter', () => {
    expect(getsLog(elected(), 2)).toBe(true);
  });

  it('gets the log at once if election quorums overlap', () => {
    const solo = campaigning().receive(2, 'promise');
    expect(getsLog(solo.reply(3, AWAITS), 3)).toBe(true);
  });

  it.each([
    ['at once if election quorums overlap', { voters: [1, 2] }, [2], true],
    ['not yet otherwise', FOUR, [2, 3, 4], false],
  ])('that took part in the election gets the log %s', (_, setup, marked, isSent) => {
    const solo = campaigning(setup);
    for (const id of marked) solo.receive(id, 'promise', { isRolledBack: true });
    for (const id of marked) {
      if (solo.paxos.status.role !== 'leader')
        solo.receive(id, 'preVoteReply', { promised: ballot(1, 1) });
    }
    expect([solo.paxos.status.role, getsLog(solo, 2)]).toEqual(['leader', isSent]);
  });

  it('gets the log once too few voters to elect anyone have not confirmed the ballot', () => {
    const solo = elected().reply(2);
    const unasked = { ...AWAITS, probe: 0 };
    expect(getsLog(solo.reply(4, unasked), 4)).toBe(false);
    expect(getsLog(solo.reply(3, { synced: false }), 3)).toBe(true);
    expect(getsLog(solo.reply(4, unasked), 4)).toBe(true);
  });

  it('gets the log once all voters have answered a probe', () => {
    const solo = elected().reply(2).reply(3, AWAITS);
    const unasked = { ...AWAITS, probe: 0 };
    expect(getsLog(solo.reply(4, unasked).reply(3, unasked), 3)).toBe(false);
    expect(getsLog(solo.reply(4, AWAITS).reply(3, unasked), 3)).toBe(true);
  });

  it('is not heard by its bytes while it waits for the log', () => {
    const solo = elected().reply(4, AWAITS).tick(3).bytes(4);
    expect(solo.progressOf(4).silentTicks).toBe(3);
  });
});

it('a learner is tracked until it is removed, and the leader is never its own learner', () => {
  const { paxos } = leading();
  const tracked = (): number[] => [...paxos.status.progress].map(({ id }) => id);
  for (const id of [1, 9]) paxos.addLearner(id);
  expect(tracked()).toEqual([2, 3, 9]);
  paxos.removeLearner(9);
  expect(tracked()).toEqual([2, 3]);
});

describe('a follower is sent', () => {
  const restarted = (solo: Solo): Solo => solo.step((paxos) => paxos.setCounted(2, true));

  it('the whole log if it has not been sent, or if a later probe shows that it was lost', () => {
    const solo = restarted(leading());
    const syncs = (probe: number) =>
      solo.reply(2, { synced: false, probe }).sent('acceptSync').length;
    expect([syncs(0), syncs(solo.probe), syncs(solo.tick(5).probe)]).toEqual([1, 0, 1]);
  });

  it('only the entries that it lacks, if it has restarted with the log', () => {
    const solo = restarted(leading().propose(2)).reply(2, { last: 2 });
    expect(solo.sent('accept', 2)).toMatchObject([{ entries: [{ slot: 3 }] }]);
  });

  it('entries again only if it lacks them in its reply to a later probe', () => {
    const solo = leading().propose().tick(5);
    expect(solo.reply(2, { last: 1, probe: solo.probe - 1 }).sent('accept')).toHaveLength(0);
    expect(solo.reply(2, { last: 1 }).sent('accept')).toHaveLength(1);
  });

  it('no entries again that it acknowledges on a new connection', () => {
    const solo = leading().propose(2);
    solo.paxos.connected(2);
    expect(solo.acknowledge(2).sent('accept')).toEqual([]);
  });
});

describe('the send window', () => {
  /** The window has 10 bytes, and a follower may hold 80 that it has not written. */
  const SMALL = { retainBytes: 40, chunkBytes: 1 };
  const FAR = { applied: { slot: 1_000_000, hash: NO_HASH } };
  const lastSent = (solo: Solo): number => solo.progressOf(2).next - 1;
  /** The reply answers no probe, so it does not suggest that entries were lost. */
  const holding = (solo: Solo, last: number, fields = {}) =>
    lastSent(solo.reply(2, { last, probe: 0, ...fields }));

  it.each([
    ['a quarter of the retained bytes', SMALL, 20, 11],
    ['four chunks', { retainBytes: 0, chunkBytes: 2 }, 20, 10],
    [
      'a quarter of the retained entries',
      { chunkBytes: 1 },
      SLOTS_RETAINED_MAX / 4 + 3,
      SLOTS_RETAINED_MAX / 4 + 1,
    ],
  ])('closes with the message that exceeds %s', (_, setup, proposed, sent) => {
    expect(lastSent(leading(setup).propose(proposed))).toBe(1 + sent);
  });

  it('moves with an acknowledgement', () => {
    expect(lastSent(leading(SMALL).propose(30).acknowledge(2, 6))).toBe(6 + 11);
  });

  it('begins after a whole log that was sent', () => {
    const solo = leading(SMALL).propose(20).tick(5).reply(2, { synced: false });
    expect(lastSent(solo.propose())).toBe(22);
  });

  it('begins after the released entries for a follower that has acknowledged nothing', () => {
    const solo = leading({ retainBytes: 0 }).propose(SLOTS_RETAINED_MAX / 4 + 1);
    expect(solo.acknowledge(3).propose().sent('accept', 2)).toHaveLength(1);
  });

  it("holds back the leader's vote for an entry that it has held back", () => {
    expect(leading(SMALL).propose(12).sent('accepted')).toEqual([]);
  });

  it('moves past what the follower holds in memory, if that was sent under this ballot', () => {
    const solo = leading(SMALL).propose(30);
    expect([holding(solo, 13), holding(solo, 5, { synced: false })]).toEqual([12, 12]);
    expect([holding(solo, 5), holding(solo, 3), solo.progressOf(2).received]).toEqual([16, 16, 5]);
  });

  it('moves so up to a limit, and further only after a new acknowledgement', () => {
    const solo = leading(SMALL).propose(120);
    for (let last = 11; last <= 91; last += 10) holding(solo, last);
    expect([lastSent(solo), holding(solo.acknowledge(2, 1), 91)]).toEqual([81 + 11, 81 + 11]);
    expect(holding(solo.acknowledge(2, 2), 91)).toBe(91 + 11);
  });

  it('counts only unacknowledged entries toward that limit', () => {
    const { slot } = FAR.applied;
    const solo = leading({ ...SMALL, ...FAR })
      .propose(30)
      .acknowledge(2, slot + 5);
    holding(solo, slot + 8);
    expect(solo.progressOf(2).unwrittenBytes).toBe(3);
  });
});

it('a leader forms a write quorum with one follower among three voters, but not among five', () => {
  const solos = [leading(), leading({ voters: FIVE })];
  expect(solos.map(({ paxos }) => paxos.status.decidesWith(2))).toEqual([true, false]);
});

it('a request stays endorsed by a write quorum of members, in whatever order they answer', () => {
  const { paxos } = leading({ voters: FIVE });
  const endorsedAfter = ([from, request]: number[]): number => {
    paxos.receiveEndorsement(from, paxos.status.ballot, request);
    return paxos.status.endorsedRequest;
  };
  const answers = [
    [2, 5],
    [9, 5],
    [2, 4],
    [3, 5],
    [4, 3],
  ];
  expect(answers.map(endorsedAfter)).toEqual([0, 0, 0, 5, 5]);
});
