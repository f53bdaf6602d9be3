import { describe, expect, it } from 'vitest';
import { NO_HASH } from './chain.test-helper.ts';
import {
  ballot,
  callsOf,
  campaigning,
  FIVE,
  following,
  LATEST,
  PATIENT,
  part,
  type Setup,
  Solo,
} from './solo.test-helper.ts';

/** Server 3 in a round above that of the leader, server 2. */
const RIVAL = { ballot: ballot(2, 3) };

function grants(solo: Solo, from = 3, fields: object = { ballot: ballot(5, from) }): boolean {
  const [reply] = solo.receive(from, 'preVote', fields).sent('preVoteReply');
  return reply.type === 'preVoteReply' && reply.granted;
}

function asking(setup: Setup = {}): Solo {
  const solo = new Solo(setup);
  solo.ticksToPreVote();
  return solo;
}

describe('a pre-vote starts', () => {
  it.each([
    ['within two heartbeats of a start', () => new Solo(LATEST), 10],
    ['within 1.5 timeouts of silence', () => following(LATEST), 59],
    [
      'within two ticks of a disconnection',
      () => following(LATEST).step((p) => p.disconnected(2)),
      2,
    ],
  ])('%s', (_, create, ticks) => {
    expect(create().ticksToPreVote()).toBe(ticks);
  });

  it('half a timeout later on a replica that campaigns last', () => {
    const last = (): Solo => new Solo(LATEST).step((paxos) => paxos.campaignLast());
    expect(last().ticksToPreVote()).toBe(10 + 20);
    expect(last().receive(2, 'heartbeat').ticksToPreVote()).toBe(59 + 20);
    const disconnected = last().receive(2, 'heartbeat');
    disconnected.paxos.disconnected(2);
    expect(disconnected.ticksToPreVote()).toBe(2 + 20);
  });

  it('at the usual time once it no longer campaigns last', () => {
    const solo = new Solo(LATEST);
    for (const isLast of [true, true, false]) solo.paxos.campaignLast(isLast);
    expect(solo.ticksToPreVote()).toBe(10);
  });

  it('after a timeout that is drawn once, and not at every tick', () => {
    const draws = [19];
    const solo = following({ random: (below) => (below === 20 ? (draws.pop() ?? 0) : 0) });
    expect(solo.ticksToPreVote()).toBe(59);
  });

  it('in the normal time while a write of the silent leader is in flight', () => {
    const solo = following().stallDisk().receive(2, 'accept', part('', 'a'));
    expect(solo.ticksToPreVote()).toBe(40);
  });

  it('a whole timeout after a local stall', () => {
    const solo = following().tick(30);
    solo.paxos.stalled();
    expect(solo.ticksToPreVote()).toBe(40);
  });

  it('after a raised timeout only while a leader or a candidate is awaited', () => {
    expect(following(PATIENT).raiseTimeout().ticksToPreVote()).toBe(80);
    expect(
      following(PATIENT).tick().receive(3, 'prepare', RIVAL).raiseTimeout().ticksToPreVote(),
    ).toBe(80);
    expect(new Solo(PATIENT).raiseTimeout().ticksToPreVote()).toBe(1);
  });

  it('never on a replica outside the ensemble', () => {
    expect(new Solo({ isOutside: true }).tick(100).output.sends).toEqual([]);
  });

  it.each([
    ['at once', {}, false, [1, 2]],
    ['not while it writes', {}, true, []],
    ['not if it needs no other vote', { electionSize: 1, writeSize: 3 }, false, []],
  ])('on the highest voter when the leader disconnects: %s', (_, sizes, isWriting, asked) => {
    const solo = following({ id: 3, sizes, isBarred: true });
    solo.core.isBarred = false;
    if (isWriting) solo.stallDisk().receive(2, 'accept', part('', 'a'));
    expect(solo.step((paxos) => paxos.disconnected(2)).recipients('preVote')).toEqual(asked);
  });
});

it('a new connection restarts a pre-vote that is about to time out', () => {
  const solo = asking(LATEST).tick(39);
  expect(solo.step((paxos) => paxos.connected(3)).sent('preVote', 3)).toHaveLength(1);
  expect(solo.tick(39).receive(3, 'preVoteReply').sent('prepare', 3)).toHaveLength(1);
});

describe('a new connection after an unanswered pre-vote starts no other', () => {
  const unanswered = (): Solo => asking(LATEST).tick(40);
  const asks = (solo: Solo) => solo.step((paxos) => paxos.connected(3)).sent('preVote').length > 0;

  it('for one timeout after a promise', () => {
    const solo = unanswered().receive(2, 'prepare');
    expect([asks(solo.tick(39)), asks(solo.tick())]).toEqual([false, true]);
  });

  it('while a write is in flight', () => {
    expect(asks(unanswered().stallDisk().learn('', 'a'))).toBe(false);
  });

  it('once bytes have brought the leader back', () => {
    expect(asks(following().tick(80).bytes(2))).toBe(false);
  });
});

describe('when a silent leader asks for votes, its follower', () => {
  const silent = (): Solo => following(LATEST).tick(40);
  const asksToo = (solo: Solo) => grants(solo, 2) && solo.sent('preVote').length > 0;

  it('asks too', () => {
    expect(asksToo(silent())).toBe(true);
  });

  it.each([
    ['is asking already', () => silent().tick(19)],
    ['campaigns last', () => silent().step((paxos) => paxos.campaignLast())],
    ['is writing', () => silent().stallDisk().learn('', 'a')],
    ['never promised that ballot', () => new Solo(LATEST).receive(2, 'heartbeat').tick(40)],
  ])('does not if it %s', (_, create) => {
    expect(asksToo(create())).toBe(false);
  });
});

describe('a replica that stands back', () => {
  it('asks everyone again when that ends during a pre-vote, and no earlier', () => {
    const solo = new Solo(LATEST);
    solo.election.delayCampaign();
    solo.tick(110).receive(2, 'preVoteReply');
    expect([solo.paxos.status.role, solo.tick(9).sent('preVote', 2)]).toEqual(['candidate', []]);
    expect(solo.tick().sent('preVote', 2)).toHaveLength(1);
  });

  it('does not ask when that ends between two pre-votes', () => {
    const solo = following(LATEST);
    solo.election.delayCampaign();
    expect(solo.tick(119).tick().sent('preVote')).toEqual([]);
  });
});

describe('bytes', () => {
  it('of a long message are answered once in each heartbeat interval', () => {
    const solo = following().tick(20).receive(2, 'heartbeat');
    const answeredAt = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].filter(
      () => solo.tick().bytes(2).sent('heartbeatReply').length > 0,
    );
    expect(answeredAt).toEqual([5, 10]);
  });

  it('from the promised candidate extend the wait for it', () => {
    expect(grants(new Solo().receive(2, 'prepare').tick(30).bytes(2).tick(30))).toBe(false);
  });

  it('from a leader delay no election after it has disconnected', () => {
    const solo = following().bytes(2);
    solo.paxos.disconnected(2);
    expect(grants(solo)).toBe(true);
  });
});

describe('the timeouts learn', () => {
  it('of a leader that has been silent for the configured timeout, and of no other silence', () => {
    const solo = following(LATEST);
    const silences = callsOf(solo.core.adaptiveTimeouts, 'noteSilence');
    solo.tick(39);
    expect(silences).toEqual([]);
    solo.tick();
    expect(silences).toEqual([[1]]);
    solo.receive(3, 'prepare', RIVAL).tick(50);
    expect(silences).toEqual([[1]]);
  });

  const adopted = (decided: number) => (solo: Solo) =>
    solo.receive(2, 'acceptSync', { ...part('', 'a'), decided });

  it.each([
    [
      'one failure from a promise without a leader',
      {},
      (solo: Solo) => solo.receive(2, 'prepare'),
      1,
    ],
    ['one failure from a leader that decided nothing', {}, adopted(0), 1],
    ['no failure from a leader that decided something', {}, adopted(1), 0],
    [
      'no failure from a round before the start',
      { promised: ballot(2, 3) },
      (solo: Solo) => solo.learn('', 'a'),
      0,
    ],
  ])('%s', (_, setup, event, count) => {
    const solo = new Solo(setup);
    const failures = callsOf(solo.core.adaptiveTimeouts, 'electionFailed');
    event(solo).tick(200);
    expect(failures).toHaveLength(count);
  });

  it.each([
    ['no failure from a grant in time', 39, 0],
    ['one failure from a grant after the pre-vote has timed out', 40, 1],
  ])('%s', (_, ticks, count) => {
    const solo = asking();
    const failures = callsOf(solo.core.adaptiveTimeouts, 'electionFailed');
    solo.tick(ticks).receive(2, 'preVoteReply');
    expect(failures).toHaveLength(count);
  });
});

describe('a pre-vote is refused', () => {
  it('to others for one timeout after a promise has become durable', () => {
    const solo = new Solo().stallDisk().receive(2, 'prepare').tick(50).resumeDisk();
    expect([grants(solo.tick(39)), grants(solo, 2)]).toEqual([false, true]);
    expect(grants(solo.tick())).toBe(true);
  });

  it('for as long as a raised timeout keeps the leader', () => {
    const solo = following({ ...PATIENT, ...LATEST }).raiseTimeout();
    expect([grants(solo.tick(79)), grants(solo.tick())]).toEqual([false, true]);
  });

  it('for a leader only until a higher ballot is promised', () => {
    expect(grants(following().receive(3, 'prepare', RIVAL))).toBe(true);
  });

  it.each([
    ['for the promised ballot', { promised: RIVAL.ballot }, {}],
    ['by a barred replica', { isBarred: true }, {}],
    ['to a replaced configuration', { configurationId: 2 }, { configurationId: 1 }],
  ])('%s', (_, setup, fields) => {
    expect(grants(new Solo(setup), 3, { ...RIVAL, ...fields })).toBe(false);
  });
});

it.each([
  ['preVote', { configurationId: 2 }],
  ['preVoteReply', { granted: false, behind: true }],
  ['nack', { behind: true }],
] as const)('a replica fetches from the sender of a %s that shows that it lags', (type, fields) => {
  expect(asking().receive(3, type, fields).output.fetchFrom).toBe(3);
});

describe('grants', () => {
  it.each([
    ['is no voter', () => asking({ id: 9 })],
    ['lacks the stop-sign of its configuration', () => asking({ lacksStopSign: true })],
    ['has been replaced', () => new Solo().step((paxos) => paxos.setReplaced(true)).tick(40)],
  ])('start no campaign on a replica that %s', (_, create) => {
    const solo = create().receive(2, 'preVoteReply').receive(3, 'preVoteReply');
    expect(solo.paxos.status.promised.round).toBe(0);
  });

  it('of another ballot start no campaign', () => {
    const solo = asking().receive(2, 'preVoteReply', { ballot: ballot(7, 1) });
    expect(solo.sent('prepare')).toEqual([]);
  });

  it('are kept while the other voters are asked again', () => {
    const solo = asking({ voters: FIVE }).receive(2, 'preVoteReply');
    expect(solo.tick(5).recipients('preVote')).toEqual([3, 4, 5]);
  });
});

describe('a candidate', () => {
  const LONGER = { accepted: ballot(1, 3), last: 2 };
  const START = { ...LONGER, ...part('', 'a'), isLast: false };
  const REST = { ...LONGER, ...part('a', 'b') };
  const candidate = (setup: Setup = {}): Solo => campaigning({ promised: ballot(1, 3), ...setup });

  it('keeps its ballot after a timeout', () => {
    expect(candidate().tick(45).tick(5).recipients('prepare')).toEqual([2, 3]);
  });

  it.each([
    ['a higher promise', { promised: ballot(3, 3) }, 'follower'],
    ['its own ballot', { promised: ballot(2, 1) }, 'candidate'],
    ['an earlier campaign', { promised: ballot(3, 3), ballot: ballot(1, 1) }, 'candidate'],
  ])('gives up only for a nack of this campaign with a higher promise: %s', (_, nack, role) => {
    expect(candidate().receive(2, 'nack', nack).paxos.status.role).toBe(role);
  });

  it('repeats its prepare only to voters whose promise is neither here nor arriving', () => {
    const solo = candidate({ voters: FIVE });
    solo.receive(2, 'promise').receive(3, 'promise', START).bytes(4);
    expect(solo.tick(5).recipients('prepare')).toEqual([5]);
    expect(solo.tick(5).recipients('prepare')).toEqual([3, 4, 5]);
  });

  it.each([
    ['is for another ballot', [{ ballot: ballot(1, 1) }]],
    ['comes from a damaged log', [{ isCorrupt: true }]],
    ['lacks its first chunk', [REST]],
    ['is corrupt', [START, { ...REST, hash: NO_HASH }]],
    ['mixes logs of two lengths', [START, { ...REST, last: 3 }]],
    ['mixes logs of two ballots', [START, { ...REST, accepted: ballot(1, 2) }]],
  ])('does not win with a promise that %s', (_, chunks) => {
    const solo = candidate();
    for (const chunk of chunks) solo.receive(2, 'promise', chunk);
    expect(solo.paxos.status.role).toBe('candidate');
  });

  it.each([
    [0, null],
    [1, 2],
  ])('fetches after a corrupt promise only if that has decided entries (%i)', (decided, from) => {
    const solo = candidate().receive(2, 'promise', { ...START, hash: NO_HASH, decided });
    expect(solo.output.fetchFrom).toBe(from);
  });

  it('reports a promise as corrupt only if it follows the same history', () => {
    const reportAfter = (after: typeof START.after) =>
      candidate().receive(2, 'promise', { ...START, after, hash: NO_HASH }).output.corruptFrom;
    expect(reportAfter(START.after)).toBe(2);
    expect(reportAfter({ ...START.after, hash: START.hash })).toBeNull();
  });

  it('takes a promise that starts again in place of an incomplete one', () => {
    const solo = candidate().receive(2, 'promise', START);
    const { paxos } = solo.receive(2, 'promise', { ...LONGER, ...part('', 'abc'), last: 3 });
    expect([paxos.status.role, paxos.status.lastSlot]).toEqual(['leader', 3]);
  });

  it('keeps a complete promise when its first chunk arrives again', () => {
    const solo = candidate({ voters: [1, 2, 3, 4] });
    for (const chunk of [START, REST, START]) solo.receive(2, 'promise', chunk);
    expect(solo.receive(3, 'promise').paxos.status.role).toBe('leader');
  });

  it('counts the promise of a voter that lacks the decided entries', () => {
    const solo = candidate({ snapshot: 'ab' });
    solo.receive(2, 'promise', { after: { slot: 2, hash: NO_HASH } });
    expect(solo.paxos.status.role).toBe('leader');
  });

  it('adopts no longer log of a lower ballot', () => {
    const solo = candidate({ log: 'x', accepted: ballot(1, 3) });
    solo.receive(2, 'promise', { ...part('', 'ab'), accepted: ballot(1, 2), last: 2 });
    expect([solo.paxos.status.role, solo.paxos.status.lastSlot]).toEqual(['leader', 1]);
  });

  it('campaigns again if the adopted log brings a configuration into force', () => {
    const solo = candidate().receive(2, 'promise', { ...LONGER, ...part('', 'a2'), decided: 2 });
    expect(solo.paxos.status.role).toBe('candidate');
    expect(solo.sent('prepare', 2)).toMatchObject([{ ballot: ballot(3, 1), configurationId: 2 }]);
  });

  it.each([
    ['wins if the promises still hold', ballot(2, 1), 'leader'],
    ['does not win if a promise has been lost', ballot(1, 3), 'candidate'],
  ])('of five voters %s', (_, promised, role) => {
    const solo = candidate({ voters: FIVE }).receive(2, 'promise').receive(3, 'promise');
    solo.receive(2, 'preVoteReply', { promised: ballot(2, 1) });
    expect(solo.receive(3, 'preVoteReply', { promised }).paxos.status.role).toBe(role);
  });
});

it('a leader that has lost its quorum stands back only within four timeouts of a late message', () => {
  const standsBackAfter = (ticks: number): boolean => {
    const { core, election } = following().tick(30).receive(2, 'heartbeat');
    const calls = callsOf(election, 'delayCampaign');
    for (let i = 0; i < ticks; i++) core.adaptiveTimeouts.tick();
    election.lostQuorum();
    return calls.length > 0;
  };
  expect([159, 160].map(standsBackAfter)).toEqual([true, false]);
});
