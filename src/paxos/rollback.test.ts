import { describe, expect, it } from 'vitest';
import { NO_BALLOT } from './ballot.ts';
import { EntryKind } from './entry.ts';
import { Paxos } from './paxos.ts';
import { testChain } from './testing/chain.ts';
import { loneOptions } from './testing/lone.ts';
import { IDS, running, Trio } from './trio.test-helper.ts';
import { hasGoneBack } from './watermark.ts';

const ballot = (round: number) => ({ round, replica: 1 });
const watermark = (configurationId: number, round: number, slot: number, promised = round) => ({
  ...{ configurationId, slot },
  ...{ accepted: ballot(round), promised: ballot(promised) },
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
    expect([trio.leaders, trio.core(back).isRolledBack]).toEqual([[], true]);
    trio.down.clear();
    trio.run();
    expect(trio.leaders).toHaveLength(1);
    expect(trio.states.get(back)?.rolledBackIn).toBeUndefined();
  });

  it('counts when all voters promise, and the best log wins', () => {
    const trio = running();
    const [leader = 0] = trio.leaders;
    const [intact = 0, back = 0] = IDS.filter((id) => id !== leader);
    const first = trio.core(intact).hashAt(1);
    trio.rollBack(leader);
    trio.rollBack(back);
    trio.run();
    expect(trio.leaders).toHaveLength(1);
    expect(trio.core(back).hashAt(1)).toEqual(first);
    expect(IDS.filter((id) => trio.core(id).isRolledBack)).toEqual([]);
  });

  it('does not lead alone while it lacks a configuration that a peer has', () => {
    const core = new Paxos({ ...loneOptions(testChain), isHeld: true });
    core.recall(watermark(2, 3, 9), 2);
    core.hold(false);
    for (let i = 0; i < 200; i++) core.tick();
    expect(core.drain().writes.map(({ kind }) => kind)).toEqual(['state']);
    expect(core.promised).toEqual(ballot(3));
  });
});

it('a voter that does not count follows the leader, but decides nothing', () => {
  const trio = running();
  const [leader = 0] = trio.leaders;
  const [copy = 0, other = 0] = IDS.filter((id) => id !== leader);
  trio.down.add(other);
  trio.core(leader).count(copy, false);
  const slot = trio.core(leader).propose(EntryKind.batch, new Uint8Array(1));
  trio.run(20);
  expect(trio.core(copy).lastSlot).toBe(slot);
  expect([leader, copy].map((id) => trio.core(id).decidedSlot)).toEqual([slot - 1, slot - 1]);
  trio.run();
  expect(trio.leaders).toEqual([]);
});

it('a held voter promises nothing until it is released', () => {
  const trio = new Trio();
  trio.down.add(3);
  trio.core(2).hold(true);
  trio.run();
  expect([trio.leaders, trio.core(2).promised]).toEqual([[], NO_BALLOT]);
  trio.core(2).hold(false);
  trio.run();
  expect(trio.leaders).toHaveLength(1);
});

it('refuses fetched entries that contradict a slot decided since the fetch began', () => {
  const options = loneOptions(testChain);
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
  expect([learn(1, 2), learn(1, 9, 3), paxos.decidedSlot]).toEqual([true, false, 2]);
  expect([learn(1, 2, 3), paxos.decidedSlot]).toEqual([true, 3]);
});
