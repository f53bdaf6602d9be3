import { describe, expect, it } from 'vitest';
import { NO_BALLOT } from './ballot.ts';
import { testChain } from './chain.test-helper.ts';
import { EntryKind } from './entry.ts';
import { Paxos } from './paxos.ts';
import { singleNodeOptions } from './single-node.test-helper.ts';
import { IDS, running, Trio } from './trio.test-helper.ts';
import { hasGoneBack } from './watermark.ts';

const BODY = new Uint8Array(1);
const ballot = (round: number) => ({ round, replica: 1 });
const watermark = (configurationId: number, round: number, slot: number, promised = round) => ({
  configurationId,
  slot,
  accepted: ballot(round),
  promised: ballot(promised),
});

it.each([
  ['the same state', watermark(2, 5, 10), false],
  ['fewer slots', watermark(2, 5, 9), true],
  ['a shorter log under a higher ballot', watermark(2, 6, 3), false],
  ['a longer log under a lower ballot', watermark(2, 4, 20, 5), true],
  [
    'a later configuration, in which the ballot restarts',
    { ...watermark(3, 5, 10), accepted: NO_BALLOT },
    false,
  ],
  ['an earlier configuration', watermark(1, 9, 20), true],
  ['a lower promise', watermark(3, 4, 20), true],
])('going back in time: %s', (_, now, expected) => {
  expect(hasGoneBack(now, watermark(2, 5, 10))).toBe(expected);
});

describe('a rolled-back voter', () => {
  it('forms no quorum with one other voter, also after a restart, and is repaired by a leader', () => {
    const trio = running();
    const [leader = 0] = trio.leaders;
    const [back = 0] = IDS.filter((id) => id !== leader);
    trio.down.add(leader);
    trio.rollBack(back);
    trio.run();
    trio.start(back, trio.states.get(back));
    trio.run();
    expect([trio.leaders, trio.core(back).status.isRolledBack]).toEqual([[], true]);
    trio.down.clear();
    trio.run();
    expect(trio.leaders).toHaveLength(1);
    expect(trio.states.get(back)?.rolledBackIn).toBeUndefined();
  });

  it('neither decides for nor confirms a deposed leader that thaws', () => {
    const trio = running();
    const [frozen = 0] = trio.leaders;
    const [back = 0, intact = 0] = IDS.filter((id) => id !== frozen);
    const remembered = trio.core(back).status.watermark;
    trio.down.add(frozen);
    trio.run();
    const acknowledged = trio.core(trio.leaders[0] ?? 0).propose(EntryKind.batch, BODY);
    trio.exchange(4);
    const hash = trio.core(intact).status.hashAt(acknowledged);
    expect(trio.core(intact).status.decidedSlot).toBe(acknowledged);
    trio.down.add(intact);
    trio.rollBack(back, remembered);

    trio.down.delete(frozen);
    const { decidedSlot } = trio.core(frozen).status;
    const slot = trio.core(frozen).propose(EntryKind.batch, BODY);
    const probe = trio.core(frozen).confirm();
    trio.run(20);
    expect(trio.core(back).status.lastSlot).toBe(slot);
    expect([frozen, back].map((id) => trio.core(id).status.decidedSlot)).toEqual([
      decidedSlot,
      decidedSlot,
    ]);
    expect(trio.core(frozen).status.confirmedProbe).toBeLessThan(probe);
    trio.run();
    expect([trio.leaders, trio.core(back).status.isRolledBack]).toEqual([[], true]);

    trio.down.clear();
    trio.run();
    expect(trio.core(back).status.isRolledBack).toBe(false);
    expect(trio.core(back).status.hashAt(acknowledged)).toEqual(hash);
  });

  it('is repaired by one new ballot of a leader that has a quorum without it', () => {
    const trio = running();
    const [leader = 0] = trio.leaders;
    const [back = 0] = IDS.filter((id) => id !== leader);
    const { round } = trio.core(leader).status.ballot;
    trio.rollBack(back);
    trio.run();
    expect(trio.core(back).status.ballot).toEqual({ round: round + 1, replica: leader });
    expect(trio.core(back).status.isRolledBack).toBe(false);
  });

  it('is repaired by all voters if the leader has no quorum without the rolled-back ones', () => {
    const trio = running();
    const followers = IDS.filter((id) => !trio.leaders.includes(id));
    for (const id of followers) trio.rollBack(id);
    trio.run();
    expect(trio.leaders).toHaveLength(1);
    expect(IDS.filter((id) => trio.core(id).status.isRolledBack)).toEqual([]);
  });

  it('counts when all voters promise, and the best log wins', () => {
    const trio = running();
    const [leader = 0] = trio.leaders;
    const [intact = 0, back = 0] = IDS.filter((id) => id !== leader);
    const first = trio.core(intact).status.hashAt(1);
    trio.rollBack(leader);
    trio.rollBack(back);
    trio.run();
    expect(trio.leaders).toHaveLength(1);
    expect(trio.core(back).status.hashAt(1)).toEqual(first);
    expect(IDS.filter((id) => trio.core(id).status.isRolledBack)).toEqual([]);
  });

  it('does not lead alone while it lacks a configuration that a peer has', () => {
    const core = new Paxos({ ...singleNodeOptions(testChain), isBarred: true });
    core.recall(watermark(2, 3, 9), 2);
    core.setBarredFromElections(false);
    for (let i = 0; i < 200; i++) core.tick();
    expect(core.drain().writes.map(({ kind }) => kind)).toEqual(['state']);
    expect(core.status.promised).toEqual(ballot(3));
  });
});

it('a rolled-back voter does not answer a leader that can decide nothing without it', () => {
  const pair = new Trio([1, 2]);
  pair.run();
  const [leader = 0] = pair.leaders;
  const back = 3 - leader;
  const { round } = pair.core(leader).status.ballot;
  const answered = new Set<number>();
  pair.passes = (_, { message }) => {
    if (message.type === 'heartbeatReply') answered.add(message.ballot.round);
    return true;
  };
  pair.exchange(4);
  pair.rollBack(back);
  answered.clear();
  pair.run();
  expect(answered).not.toContain(round);
  expect([pair.leaders.length, pair.core(back).status.isRolledBack]).toEqual([1, false]);
});

it('a candidate of five voters does not win with a promise that a rollback has undone', () => {
  const five = new Trio([1, 2, 3, 4, 5]);
  five.run();
  const [leader = 0] = five.leaders;
  const [candidate = 0, back = 0, late = 0] = [1, 2, 3, 4, 5].filter((id) => id !== leader);
  const remembered = five.core(back).status.watermark;
  const connect = (...ids: number[]): void => {
    five.passes = (from, { to }) => ids.includes(from) && ids.includes(to);
  };
  // The candidate's ballot is higher than the one that will repair the voter.
  const high = { round: 50, replica: leader };
  const base = { ballot: five.core(leader).status.ballot, configurationId: 1 };
  five.core(candidate).receive(back, { type: 'nack', ...base, promised: high, behind: false });
  five.core(candidate).receive(leader, { type: 'handOver', ...base });
  connect(candidate, back);
  five.exchange(4);
  expect(five.core(back).status.promised).toEqual({ round: 51, replica: candidate });

  // The candidate is frozen, and so does not notice the restart.
  five.down.add(candidate);
  five.start(back).recall(remembered as Watermark, 1);
  five.core(leader).setCounted(back, true);
  five.passes = () => true;
  five.run();
  expect([five.leaders, five.core(back).status.isRolledBack]).toEqual([[leader], false]);
  five.down.add(late);
  const slot = five.core(leader).propose(EntryKind.batch, BODY);
  five.exchange(4);
  expect(five.core(leader).status.decidedSlot).toBe(slot);
  const hash = five.core(leader).status.hashAt(slot);

  five.down.clear();
  connect(candidate, late);
  five.run(8);
  expect(five.core(late).status.promised).toEqual({ round: 51, replica: candidate });
  expect(five.core(candidate).status.role).toBe('candidate');
  five.passes = () => true;
  five.run();
  expect(five.leaders).toHaveLength(1);
  expect(five.core(late).status.hashAt(slot)).toEqual(hash);
});

describe('with election quorums that need not overlap', () => {
  function flexible(count: number, electionSize: number, writeSize: number) {
    const ids = Array.from({ length: count }, (_, i) => i + 1);
    const all = new Trio(ids, { electionSize, writeSize });
    all.run();
    const [leader = 0] = all.leaders;
    const marked = () => ids.filter((id) => all.core(id).status.isRolledBack);
    return { all, ids, leader, followers: ids.filter((id) => id !== leader), marked };
  }

  it.each([
    ['takes part in the repairing election', true],
    ['misses the repairing election', false],
  ])('no write is lost to a leader elected by a rolled-back voter that %s', (_, promises) => {
    const { all, ids, leader, followers, marked } = flexible(4, 2, 3);
    const [rival = 0, back = 0] = followers;
    const remembered = all.core(back).status.watermark;
    const before = all.core(leader).status.decidedSlot;
    // The rival's ballot is higher than those that try to repair the voter.
    const high = { round: 50, replica: leader };
    const base = { ballot: all.core(leader).status.ballot, configurationId: 1 };
    all.core(rival).receive(back, { type: 'nack', ...base, promised: high, behind: false });
    all.core(rival).receive(leader, { type: 'handOver', ...base });
    all.passes = (from, { to }) => [from, to].every((id) => id === rival || id === back);
    all.exchange(4);
    expect(all.core(rival).status.role).toBe('leader');

    all.down.add(rival);
    all.core(leader).propose(EntryKind.batch, BODY);
    all.rollBack(back, remembered);
    // A leader may acknowledge the write, but is cut off before the others hear of the decision.
    all.passes = (_, { to, message }) => {
      if (message.type === 'prepare' && to === back) return promises;
      return !('decided' in message) || message.decided <= before;
    };
    const decider = () => ids.find((id) => all.core(id).status.decidedSlot > before);
    for (let i = 0; i < 400 && decider() === undefined; i++) all.run(1);
    const cutOff = decider() ?? leader;
    const acknowledged = [...(all.decided.get(cutOff) ?? [])];

    all.down.add(cutOff).delete(rival);
    all.passes = () => true;
    all.run();
    all.down.clear();
    all.run();
    expect(all.decided.get(rival)?.slice(0, acknowledged.length)).toEqual(acknowledged);
    expect([all.leaders.length, marked()]).toEqual([1, []]);
  });

  it.each([
    [2, 1, 2],
    [3, 1, 3],
    [4, 2, 3],
    [4, 2, 4],
    [5, 2, 4],
    [6, 3, 4],
  ])('%i voters with sizes %i and %i repair any number of them', (count, election, write) => {
    for (let lost = 1; lost < count; lost++) {
      for (const includesLeader of [false, true]) {
        const { all, leader, followers, marked } = flexible(count, election, write);
        const order = includesLeader ? [leader, ...followers] : followers;
        for (const id of order.slice(0, lost)) all.rollBack(id);
        all.run();
        expect([all.leaders.length, marked()]).toEqual([1, []]);
      }
    }
  });

  it.each([
    [5, 2, 4],
    [6, 3, 4],
    [6, 3, 5],
  ])('%i voters with sizes %i and %i, one of them down, repair only if safe', (...sizes) => {
    const { all, followers, marked } = flexible(...sizes);
    const [absent = 0, back = 0] = followers;
    all.down.add(absent);
    all.rollBack(back);
    all.run();
    // Those two alone could have elected a leader.
    expect([all.leaders.length, marked()]).toEqual(sizes[1] === 2 ? [0, [back]] : [1, []]);
    all.down.clear();
    all.run();
    expect([all.leaders.length, marked()]).toEqual([1, []]);
  });
});

it('a voter that does not count follows the leader, but decides nothing', () => {
  const trio = running();
  const [leader = 0] = trio.leaders;
  const [copy = 0, other = 0] = IDS.filter((id) => id !== leader);
  trio.down.add(other);
  trio.core(leader).setCounted(copy, false);
  const slot = trio.core(leader).propose(EntryKind.batch, new Uint8Array(1));
  trio.run(20);
  expect(trio.core(copy).status.lastSlot).toBe(slot);
  expect([leader, copy].map((id) => trio.core(id).status.decidedSlot)).toEqual([
    slot - 1,
    slot - 1,
  ]);
  trio.run();
  expect(trio.leaders).toEqual([]);
});

it('an abstaining voter follows no leader, and answers the last heartbeat when it stops', () => {
  const trio = new Trio();
  trio.core(3).setBarredFromElections(true);
  trio.core(3).setIgnoresLeaders(true);
  trio.run();
  expect(trio.leaders).toHaveLength(1);
  expect([trio.core(3).status.leaderId, trio.core(3).status.lastSlot]).toEqual([null, 0]);
  trio.core(3).setIgnoresLeaders(false);
  trio.exchange(6);
  expect([trio.core(3).status.leaderId, trio.core(3).status.decidedSlot]).toEqual([
    trio.leaders[0],
    1,
  ]);
});

it('a held voter promises nothing until it is released', () => {
  const trio = new Trio();
  trio.down.add(3);
  trio.core(2).setBarredFromElections(true);
  trio.run();
  expect([trio.leaders, trio.core(2).status.promised]).toEqual([[], NO_BALLOT]);
  trio.core(2).setBarredFromElections(false);
  trio.run();
  expect(trio.leaders).toHaveLength(1);
});

it('refuses fetched entries that contradict a slot decided since the fetch began', () => {
  const options = singleNodeOptions(testChain);
  const paxos = new Paxos(options);
  const learn = (...values: number[]): boolean => {
    const entries = values.map((value, i) => {
      const body = Uint8Array.of(value);
      return { slot: i + 1, round: 1, replica: 1, kind: EntryKind.opening, body };
    });
    const hash = entries.reduce(
      (before, { slot, kind, body }) => testChain(before, slot, 1, kind, 1, body),
      options.applied.hash,
    );
    return paxos.learn(options.applied, entries, hash);
  };
  expect([learn(1, 2), learn(1, 9, 3), paxos.status.decidedSlot]).toEqual([true, false, 2]);
  expect([learn(1, 2, 3), paxos.status.decidedSlot]).toEqual([true, 3]);
});
