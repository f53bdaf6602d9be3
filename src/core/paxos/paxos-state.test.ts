import { describe, expect, it } from 'vitest';
import { SLOTS_RETAINED_MAX } from '../../common/base/limits.ts';
import { NO_BALLOT } from './ballot.ts';
import type { Message } from './messages.ts';
import { PaxosState } from './paxos-state.ts';
import {
  ballot,
  configuration,
  endOf,
  logOf,
  optionsOf,
  part,
  type Setup,
} from './solo.test-helper.ts';

const coreOf = (setup: Setup = {}): PaxosState => new PaxosState(optionsOf(setup), () => {});
const OWN = ballot(2, 1);

/** Server 3 sends its whole log in round 2. */
function enter(core: PaxosState, letters: string, chosen: number, configurationId = 1): boolean {
  return core.enter({ ballot: ballot(2, 3), configurationId }, endOf(''), logOf(letters), chosen);
}

it('a replica is alone exactly while its configuration has no other member', () => {
  const core = coreOf({ voters: [1] });
  expect([core.isAlone, coreOf().isAlone]).toEqual([true, false]);
  core.restart(endOf('a'), configuration(2));
  expect(core.isAlone).toBe(false);
  core.written(1);
  core.restart(endOf('ab'), configuration(3, [1]));
  expect(core.isAlone).toBe(true);
});

it('reports a corrupt entry among those that a new leader replaces', () => {
  const entries = logOf('abc');
  const core = coreOf({ log: 'abc', entries });
  entries[2]?.body.fill(0);
  expect(enter(core, 'ax', 0)).toBe(true);
  expect(core.output.corruptSlot).toBe(3);
});

describe('while writes are in flight', () => {
  it('running ahead delivers chosen entries up to its limit, and stores none of them', () => {
    const core = coreOf({ log: 'a', retainBytes: 1 });
    core.append(part('a', 'b').entries);
    core.noteChosen(2);
    expect(core.delivered).toBe(1);
    core.runAhead(true);
    expect([core.delivered, core.stored]).toEqual([2, 1]);
    core.append(part('ab', 'c').entries);
    core.noteChosen(3);
    expect(core.delivered).toBe(2);
  });

  it('only unwritten entries count toward that limit', () => {
    const core = coreOf({ log: 'ab' });
    core.append(part('ab', 'c').entries);
    expect(core.unwrittenShare).toBe(1 / SLOTS_RETAINED_MAX / 2);
  });

  it('there is no watermark until a promise is durable, but an append does not hide it', () => {
    const core = coreOf();
    core.promise(OWN);
    expect([core.watermark, core.isPromiseDurable]).toEqual([null, false]);
    core.written(1);
    core.append(logOf('a'));
    expect(core.watermark).toMatchObject({ promised: OWN, slot: 0 });
  });

  it('an append that a later log has replaced makes only the common part durable', () => {
    const core = coreOf({ log: 'a' });
    core.append(part('a', 'b').entries);
    core.append(part('ab', 'cd').entries);
    enter(core, 'abcx', 0);
    expect(core.durable).toBe(1);
    for (const write of [1, 2, 3]) {
      core.written(write);
      expect(core.durable).toBe(write + 1);
    }
  });

  it('a chosen stop-sign is delivered only after its configuration is durable', () => {
    const core = coreOf({ log: 'a2' });
    core.promise(OWN);
    core.noteChosen(2);
    core.written(1);
    expect(core.delivered).toBe(1);
    core.written(2);
    expect(core.delivered).toBe(2);
  });
});

describe('a write', () => {
  it('is not made for no entries', () => {
    const core = coreOf();
    core.append([]);
    expect(core.output.writes).toEqual([]);
  });

  it.each([
    ['stops at the end of the log', 'b', 2],
    ['excludes a stop-sign that is not in force', '2', 1],
  ])('records a decided slot that %s', (_, added, decided) => {
    const core = coreOf({ log: 'a' });
    core.append(part('a', added).entries, 9);
    expect(core.output.writes[0]).toMatchObject({ decided });
  });

  it.each([
    ['the same log', 'ab', false, { kind: 'state' }],
    ['the same log after a loss', 'ab', true, { kind: 'adopt', clearsCorruption: true }],
    ['a shorter log', 'a', false, { kind: 'adopt', fromSlot: 2, entries: [] }],
  ])('that adopts %s changes what it must', (_, letters, isCorrupt, write) => {
    const core = coreOf({ log: 'ab', isCorrupt });
    enter(core, letters, 0);
    expect(core.output.writes).toMatchObject([write]);
  });
});

describe("a leader's log", () => {
  it.each([
    ['a new stop-sign', 'a'],
    ['a stop-sign that is here', 'a2'],
  ])('may continue after %s only if that is chosen', (_, log) => {
    expect(enter(coreOf({ log }), 'a2b', 1, 2)).toBe(false);
    expect(enter(coreOf({ log }), 'a2b', 2, 2)).toBe(true);
  });

  it('replaces a stop-sign that it does not have', () => {
    const core = coreOf({ log: 'a2' });
    expect([enter(core, 'abc', 0), core.openStopSign]).toEqual([true, null]);
  });

  it.each([
    ['the new configuration is accepted there', 2, ballot(2, 3)],
    ['the old configuration is not', 1, NO_BALLOT],
  ])('that ends with a chosen stop-sign: the ballot of a leader of %s', (_, id, accepted) => {
    const core = coreOf();
    enter(core, 'a2', 2, id);
    expect([core.configurationId, core.accepted, core.decided]).toEqual([2, accepted, 2]);
  });

  it('may begin before the entries that are still in memory', () => {
    const core = coreOf({ snapshot: 'ab' });
    expect([enter(core, 'abc', 0), core.log.lastSlot]).toEqual([true, 3]);
  });
});

it('a chosen entry replaces a different last entry', () => {
  const core = coreOf({ log: 'ab' });
  const { after, entries } = part('a', 'x');
  expect(core.hasEntries(after, entries)).toBe(false);
  core.takeChosen(after, entries);
  expect([core.hasEntries(after, entries), core.inSync]).toEqual([true, false]);
});

describe('a stop-sign', () => {
  it('that is in force is decided after a restart, even if the decided slot was lost', () => {
    const core = coreOf({ log: 'a2b', configurationId: 2 });
    expect([core.decided, core.openStopSign]).toEqual([2, null]);
  });

  it('does not lower a decided slot that lies beyond it', () => {
    const core = coreOf({ configurationId: 2 });
    core.noteChosen(3);
    core.append(logOf('a2b'));
    expect(core.decided).toBe(3);
  });

  it.each([
    [2, true],
    [3, false],
  ])('of configuration %i, in the log or a snapshot: that of 3 is lacking: %s', (id, lacks) => {
    const appending = coreOf({ configurationId: 3, lacksStopSign: true });
    appending.append(logOf(`${id}`));
    const installing = coreOf({ configurationId: 3, lacksStopSign: true });
    installing.restart(endOf('ab'), configuration(id));
    expect([appending.lacksStopSign, installing.lacksStopSign]).toEqual([lacks, lacks]);
  });
});

it.each([
  ['this configuration keeps', 1, { accepted: ballot(1, 2), isCorrupt: true }],
  ['a later configuration resets', 2, { accepted: NO_BALLOT, isCorrupt: false }],
])('a snapshot of %s the accepted ballot and the damage', (_, id, expected) => {
  const core = coreOf({ log: 'a', isCorrupt: true });
  core.restart(endOf('abc'), configuration(id));
  const { accepted, isCorrupt, decided, configurationId } = core;
  expect([{ accepted, isCorrupt }, decided, configurationId]).toEqual([expected, 3, id]);
});

describe('memory', () => {
  it('keeps undecided entries, even if no peer needs them', () => {
    const core = coreOf({ log: 'ab' });
    core.noteChosen(1);
    core.retain(Number.POSITIVE_INFINITY);
    expect(core.log.baseSlot).toBe(1);
  });

  it.each([
    ['bytes', 4, 4],
    ['entries', 1_000_000, SLOTS_RETAINED_MAX],
  ])('is released down to half its limit of %s once it exceeds that', (_, retainBytes, limit) => {
    const core = coreOf({ retainBytes });
    const [entry] = logOf('a');
    const retainedUpTo = (last: number): number => {
      for (let slot = core.log.lastSlot + 1; slot <= last; slot++)
        core.log.append({ ...entry, slot });
      core.durable = core.delivered = last;
      core.retain(0);
      return last - core.log.baseSlot;
    };
    expect([retainedUpTo(limit), retainedUpTo(limit + 1)]).toEqual([limit, limit / 2]);
  });
});

describe('the mark of a rollback', () => {
  const more = { configurationId: 9, accepted: NO_BALLOT, slot: 0, promised: NO_BALLOT };

  it('is not set by a loss that storage has reported, or by a slot that is here', () => {
    const remembered = { ...coreOf({ log: 'ab' }).extent, slot: 2 };
    const isMarked = (setup: Setup): boolean => {
      const core = coreOf(setup);
      return core.recall(remembered, 1, core.extent);
    };
    const setups = [{ log: 'ab' }, { log: 'a', isCorrupt: true }, { log: 'a' }];
    expect(setups.map(isMarked)).toEqual([false, false, true]);
  });

  it('names the latest configuration that the replica or any peer has reached', () => {
    const core = coreOf({ configurationId: 2 });
    const markAfter = (latest: number): number => {
      core.recall(more, latest, core.extent);
      return core.rolledBackIn;
    };
    expect([1, 4, 3].map(markAfter)).toEqual([2, 4, 4]);
  });

  it.each([
    ['a second report of one rollback keeps', 1, false],
    ['a new rollback discards', 0, true],
  ])('%s the fresh ballots', (_, rolledBackIn, distrusts) => {
    const core = coreOf({ rolledBackIn });
    core.freshBallots.note(2, { type: 'preVote', ballot: ballot(1, 2) } as Message, NO_BALLOT);
    core.recall(more, 1, core.extent);
    expect(core.distrusts(ballot(1, 2))).toBe(distrusts);
  });

  it.each([
    ['is cleared by a log of its configuration', 2, '', 'a2b', 0],
    ['outlasts a log of an earlier configuration', 3, '', 'a2b', 3],
    ['outlasts a log that brings the next stop-sign', 2, '', 'a23', 2],
    ['outlasts a log that keeps the next stop-sign', 2, 'a23', '', 2],
  ])('%s', (_, rolledBackIn, log, added, mark) => {
    const core = coreOf({ configurationId: 2, rolledBackIn, log });
    core.adopt(OWN, log.length + 1, part(log, added).entries, 0);
    expect(core.rolledBackIn).toBe(mark);
  });

  it.each([
    [1, 2],
    [3, 3],
  ])('in configuration %i is %i once configuration 2 is in force', (rolledBackIn, mark) => {
    const core = coreOf({ log: 'a2', rolledBackIn });
    core.noteChosen(2);
    expect(core.hardState().rolledBackIn).toBe(mark);
  });
});
