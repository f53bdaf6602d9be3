import { describe, expect, it } from 'vitest';
import { NO_BALLOT } from './ballot.ts';
import { NO_HASH } from './chain.test-helper.ts';
import { ballot, endOf, FIVE, following, part, Solo } from './solo.test-helper.ts';

/** Server 3 in a round above that of the leader, server 2. */
const RIVAL = { ballot: ballot(2, 3) };

describe('a prepare', () => {
  it('gets no promise from a held replica', () => {
    expect(new Solo({ isBarred: true }).receive(3, 'prepare').output.sends).toEqual([]);
  });

  it.each([
    ['a nack if the candidate lacks released entries', 1, false, { type: 'nack', behind: true }],
    ['the log after the decided slot', 2, false, { type: 'promise', ...part('ab', 'c') }],
    [
      'a void promise from a damaged log',
      1,
      true,
      { type: 'promise', isCorrupt: true, entries: [] },
    ],
  ])('gets %s', (_, decided, isCorrupt, message) => {
    const solo = new Solo({ snapshot: 'ab', log: 'c', isCorrupt });
    solo.receive(3, 'prepare', { ...RIVAL, decided });
    expect(solo.output.sends).toMatchObject([{ to: 3, message }]);
  });

  it('gets a void promise, not a marked one, from a replica rolled back from a later configuration', () => {
    const [promise] = new Solo({ rolledBackIn: 2 }).receive(3, 'prepare').sent('promise');
    expect(promise).toHaveProperty('isCorrupt', true);
    expect(promise).not.toHaveProperty('isRolledBack');
  });

  it('of a later configuration learns that nothing was accepted there', () => {
    const solo = new Solo({ log: 'ab' }).receive(3, 'prepare', { ...RIVAL, configurationId: 2 });
    expect(solo.sent('promise')).toMatchObject([{ accepted: NO_BALLOT, last: 0, entries: [] }]);
  });

  it('gets no entries of a longer log under a lower ballot', () => {
    const solo = new Solo({ log: 'ab' });
    solo.receive(3, 'prepare', { ...RIVAL, accepted: ballot(1, 3), last: 1 });
    expect(solo.sent('promise')).toMatchObject([{ entries: [] }]);
  });

  it.each([
    ['a short log', 'a', {}],
    ['none of a long log', 'L', { accepted: ballot(1, 3) }],
  ])('that is repeated gets a promise with %s again', (_, log, standing) => {
    const solo = new Solo({ log }).receive(3, 'prepare', { ...RIVAL, ...standing });
    expect(solo.receive(3, 'prepare', { ...RIVAL, ...standing }).sent('promise')).toHaveLength(1);
  });

  it('gets a long promise again for a new ballot, but not because another peer has reconnected', () => {
    const solo = new Solo({ log: 'L' }).receive(3, 'prepare', RIVAL);
    solo.paxos.connected(2);
    expect(solo.receive(3, 'prepare', RIVAL).sent('promise')).toHaveLength(0);
    expect(solo.receive(3, 'prepare', { ballot: ballot(3, 3) }).sent('promise')).toHaveLength(1);
  });
});

it('a leader of a replaced configuration gets a nack that tells it to fetch', () => {
  const solo = new Solo({ configurationId: 2 }).receive(2, 'heartbeat', { configurationId: 1 });
  expect(solo.output.sends).toMatchObject([{ message: { type: 'nack', behind: true } }]);
});

it.each([
  ['a candidate that was promised', 'prepare'],
  ['a leader that was not promised', 'heartbeat'],
] as const)('bytes from %s are answered under its ballot', (_, type) => {
  const solo = following().receive(3, type, RIVAL).tick(5).bytes(3);
  expect(solo.sent('heartbeatReply', 3)).toMatchObject([{ ...RIVAL, probe: 0 }]);
});

describe("a leader's whole log", () => {
  it('that arrives again does not remove what was accepted since', () => {
    const solo = following({ log: 'ab' }).receive(2, 'acceptSync', part('', 'a'));
    expect(solo.paxos.status.lastSlot).toBe(2);
  });

  it('does not repair damage under the same ballot, even after a fetch has changed the log', () => {
    const solo = following({ log: 'a', isCorrupt: true }).learn('', 'x');
    expect(solo.receive(2, 'acceptSync', part('', 'xy')).paxos.status.isCorrupt).toBe(true);
  });

  it.each([
    ['its first chunk was lost', { ...part('ab', 'c'), isFirst: false }],
    ['it is corrupt', { ...part('ab', 'c'), hash: NO_HASH }],
    ['it follows another snapshot', part('ax', 'c')],
    ['it follows an unknown entry', part('abc', 'd')],
  ])('is not adopted if %s', (_, chunk) => {
    const solo = new Solo({ snapshot: 'ab' }).receive(3, 'acceptSync', { ...RIVAL, ...chunk });
    expect(solo.output.writes).toEqual([]);
  });

  it('is adopted if it begins before the snapshot, and agrees with it', () => {
    const solo = new Solo({ snapshot: 'ab' });
    solo.receive(3, 'acceptSync', { ...RIVAL, ...part('a', 'bc') });
    expect(solo.sent('accepted', 3)).toMatchObject([endOf('abc')]);
  });
});

describe('an accept', () => {
  it('that overlaps the log adds only its new entries', () => {
    const solo = following({ log: 'ab' }).receive(2, 'accept', part('a', 'bc'));
    expect(solo.output.writes).toMatchObject([{ entries: part('ab', 'c').entries }]);
  });

  it.each([
    ['is corrupt', 2, { ...part('a', 'b'), hash: NO_HASH }],
    ['follows another entry', 2, part('x', 'b')],
    ['has a ballot whose log was not adopted', 3, { ...RIVAL, ...part('a', 'b') }],
  ])('that %s neither adds nor decides anything', (_, from, fields) => {
    const { paxos } = following({ log: 'a' }).receive(from, 'accept', { ...fields, decided: 1 });
    expect([paxos.status.lastSlot, paxos.status.decidedSlot]).toEqual([1, 0]);
  });

  it('is ignored after a fetch has replaced accepted entries', () => {
    const solo = following({ log: 'a' }).learn('', 'x');
    expect(solo.receive(2, 'accept', part('x', 'y')).paxos.status.lastSlot).toBe(1);
  });

  it.each([
    ['that may not be chosen', 0],
    ["that ends its leader's configuration", 2],
  ])('adds nothing after a stop-sign %s', (_, decided) => {
    const solo = following({ log: 'a' }).receive(2, 'accept', { ...part('a', '2b'), decided });
    expect(solo.paxos.status.lastSlot).toBe(2);
  });

  it('is not acknowledged once its leader has disconnected', () => {
    const solo = following().stallDisk().receive(2, 'accept', part('', 'a'));
    solo.paxos.disconnected(2);
    expect(solo.resumeDisk().sent('accepted')).toEqual([]);
  });

  it('is not acknowledged after a promise to a higher ballot', () => {
    const solo = following().stallDisk().receive(2, 'accept', part('', 'a'));
    expect(solo.receive(3, 'prepare', RIVAL).resumeDisk().sent('accepted')).toEqual([]);
  });
});

it('a decision of a leader whose log was not adopted decides nothing', () => {
  const solo = following({ log: 'a' }).receive(3, 'decide', { ...RIVAL, decided: 1 });
  expect(solo.paxos.status.decidedSlot).toBe(0);
});

it('a follower that is told that it lags fetches only if it still does', () => {
  const solo = following({ snapshot: 'ab' });
  const sourceAt = (decided: number) => solo.receive(2, 'behind', { decided }).output.fetchFrom;
  expect([2, 3].map(sourceAt)).toEqual([null, 2]);
});

describe("the leader's vote", () => {
  it.each([
    ['its slot', 'ab', 'a'],
    ['no stop-sign', 'a2', 'a2'],
  ])('decides %s', (_, log, voted) => {
    const solo = following({ log }).receive(2, 'accepted', endOf(voted));
    expect(solo.paxos.status.decidedSlot).toBe(1);
  });

  it.each([
    ['from another server', {}, 3, { ballot: ballot(1, 2) }],
    ['under another ballot', {}, 2, { ballot: ballot(2, 2) }],
    ['in another configuration', {}, 2, { configurationId: 2 }],
    ['for another entry', {}, 2, endOf('x')],
    ['among five voters', { voters: FIVE }, 2, {}],
  ])('%s decides nothing', (_, setup, from, fields) => {
    const solo = following({ ...setup, log: 'a' });
    expect(
      solo.receive(from, 'accepted', { ...endOf('a'), ...fields }).paxos.status.decidedSlot,
    ).toBe(0);
  });

  it("decides nothing until the leader's ballot is accepted and durable here", () => {
    const solo = following({ log: 'a' }).receive(3, 'heartbeat', RIVAL).stallDisk();
    const vote = { ...RIVAL, ...endOf('a') };
    expect(solo.receive(3, 'accepted', vote).paxos.status.decidedSlot).toBe(0);
    solo.receive(3, 'acceptSync', { ...RIVAL, ...part('', 'a') });
    expect(solo.receive(3, 'accepted', vote).paxos.status.decidedSlot).toBe(0);
    expect(solo.resumeDisk().paxos.status.decidedSlot).toBe(1);
  });

  it('is kept until the entries are durable, whatever arrives meanwhile', () => {
    const solo = following().stallDisk().receive(2, 'accept', part('', 'ab'));
    solo.receive(2, 'accepted', endOf('ab')).receive(2, 'accepted', endOf('a'));
    expect(solo.receive(2, 'heartbeat').resumeDisk().paxos.status.decidedSlot).toBe(2);
  });
});

describe('a rolled-back replica', () => {
  function marksOf(solo: Solo): string[] {
    const [reply] = solo.sent('heartbeatReply');
    return Object.keys(reply).filter((key) => key === 'isRolledBack' || key === 'awaitsRepair');
  }

  it('marks its replies to a leader that may be deposed, and reports damage', () => {
    const solo = following({ rolledBackIn: 1 });
    expect(solo.sent('heartbeatReply')).toMatchObject([{ isRolledBack: true, isCorrupt: true }]);
  });

  it('awaits repair under a fresh ballot until it has the log, and an intact one never does', () => {
    const solo = new Solo({ rolledBackIn: 2 }).receive(2, 'preVote').receive(2, 'heartbeat');
    expect(solo.sent('heartbeatReply')).toMatchObject([{ awaitsRepair: true, isCorrupt: false }]);
    expect(marksOf(solo.receive(2, 'acceptSync').receive(2, 'heartbeat'))).toEqual([]);
    expect(marksOf(new Solo().receive(2, 'heartbeat'))).toEqual([]);
  });

  it('acknowledges only entries that are decided and durable, and each once', () => {
    const solo = following({ rolledBackIn: 1 }).stallDisk();
    solo.receive(2, 'accept', { ...part('', 'ab'), decided: 1 });
    expect(solo.receive(2, 'heartbeat').sent('accepted')).toMatchObject([{ slot: 0 }]);
    expect(solo.resumeDisk().sent('accepted')).toMatchObject([{ slot: 1 }]);
    expect(solo.receive(2, 'accept', part('ab', 'c')).sent('accepted')).toEqual([]);
  });

  it('answers the leader of a later configuration, whose quorums it does not know', () => {
    const solo = new Solo({ voters: [1, 2], rolledBackIn: 2 });
    solo.receive(2, 'heartbeat', { configurationId: 2 });
    expect(solo.sent('heartbeatReply')).toHaveLength(1);
  });
});

it('a follower endorses its leader only if it was not rolled back', () => {
  const endorses = (rolledBackIn: number) =>
    following({ rolledBackIn }).paxos.status.endorses(ballot(1, 2));
  expect([0, 1].map(endorses)).toEqual([true, false]);
});
