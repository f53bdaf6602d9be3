import { describe, expect, it } from 'vitest';
import { Reader } from '../../base/reader.ts';
import { Writer } from '../../base/writer.ts';
import {
  type Ancestor,
  chosen,
  descend,
  mergeAncestors,
  reopened,
  Succession,
} from './ancestor.ts';
import { type LineageNote, putNote, takeNote } from './note.ts';
import { type PeerAnswer, planRecovery } from './recovery-plan.ts';
import { type Encounter, judgeSuccessor } from './verdict.ts';

const { unserved, served, contested, keptNew, keptOld } = Succession;
const id = (byte: number) => new Uint8Array(16).fill(byte);
const at = (slot: number, round = 1) => ({
  configurationId: 1,
  ballot: { round, replica: 1 },
  slot,
});
const ancestor = (byte: number, succession: Succession = served): Ancestor => ({
  clusterId: id(byte),
  end: { slot: 9, hash: new Uint8Array(32).fill(7) },
  decidedSlot: 8,
  position: at(9),
  succession,
});
const NOTE: LineageNote = {
  serverId: 1,
  clusterId: id(1),
  listed: [1, 2, 3],
  ancestors: [],
  hasLeader: false,
  hasHadClients: false,
  isDamaged: false,
  isRecovering: false,
  keepsOld: false,
  keepsNew: false,
  position: at(10),
  details: null,
};

it.each<[Partial<Encounter>, string]>([
  [{}, 'yield'],
  [{ succession: unserved }, 'yield'],
  [{ hasLeader: true }, 'yield'],
  [{ hasHadClients: true }, 'yield'],
  [{ hasLaterWrites: true }, 'wait'],
  [{ hasLaterWrites: true, hasLeader: true }, 'contest'],
  [{ hasLaterWrites: true, succession: contested }, 'contest'],
  [{ isListed: false }, 'wait'],
  [{ hasLeader: true, hasHadClients: true }, 'contest'],
  [{ hasLeader: true, succession: unserved }, 'contest'],
  [{ succession: contested }, 'contest'],
  [{ succession: keptNew, hasLaterWrites: true, isListed: false }, 'yield'],
  [{ succession: keptNew, ranAfterChoice: true, hasLeader: true }, 'yield'],
  [{ succession: keptNew, ranAfterChoice: true, hasLaterWrites: true }, 'wait'],
  [{ succession: keptNew, hasLeader: true, hasHadClients: true }, 'reopen'],
  [{ succession: keptNew, hasLeader: true, hasHadClients: true, sawContest: true }, 'yield'],
  [{ succession: keptOld }, 'stay'],
])('an old member that meets its successor with %j: %s', (change, kind) => {
  const idle = { isListed: true, hasLaterWrites: false, hasLeader: false, hasHadClients: false };
  const fresh = { sawContest: false, ranAfterChoice: false, isProven: true };
  expect(judgeSuccessor({ succession: served, ...idle, ...fresh, ...change }).kind).toBe(kind);
});

describe('ancestors', () => {
  it.each([
    [served, contested, contested],
    [contested, served, contested],
    [contested, keptNew, keptNew],
    [keptNew, keptOld, keptNew],
    [keptOld, keptNew, keptOld],
  ])('merge state %i and %i to %i', (own, other, merged) => {
    expect(mergeAncestors([ancestor(1, own)], [ancestor(1, other), ancestor(2)])).toEqual([
      ancestor(1, merged),
      ancestor(2),
    ]);
  });

  it('are contested again by a reopening, which outranks the choice until the next one', () => {
    const first = chosen(ancestor(1), keptNew, 1_000);
    const open = reopened(first);
    const second = chosen(open, keptNew, 2_000);
    const merge = (own: Ancestor, other: Ancestor) => mergeAncestors([own], [other])[0];
    expect(open.succession).toBe(contested);
    expect([merge(first, open), merge(open, first)]).toEqual([open, open]);
    expect([merge(open, second), merge(first, second)]).toEqual([second, second]);
    expect(merge(second, open)).toEqual(second);
    const writer = new Writer();
    putNote(writer, { ...NOTE, ancestors: [second, ancestor(2)] });
    expect(takeNote(new Reader(writer.written())).ancestors).toEqual([second, ancestor(2)]);
  });

  it('are inherited, except for the choice to give the data up', () => {
    const inherited = descend(ancestor(3), [ancestor(2, keptOld), ancestor(1, keptNew)]);
    expect(inherited.map(({ succession }) => succession)).toEqual([unserved, unserved, keptNew]);
  });

  it('survive the wire', () => {
    const note = { ...NOTE, isDamaged: true, ancestors: [{ ...ancestor(2), position: null }] };
    const writer = new Writer();
    putNote(writer, note);
    expect(takeNote(new Reader(writer.written()))).toEqual(note);
  });
});

describe('recovering server 1', () => {
  const plan = (voters: number, second: Partial<LineageNote> | PeerAnswer['answer']) => {
    const answer = typeof second === 'string' ? second : { ...NOTE, serverId: 2, ...second };
    return planRecovery(NOTE, [{ serverId: 2, answer }], {
      voters: Array.from({ length: voters }, (_, i) => ({ id: i + 1, weight: 1, group: 0 })),
      electionSize: 0,
      writeSize: 0,
      hierarchical: false,
    });
  };

  it.each<[number, Parameters<typeof plan>[1], string | null]>([
    [3, 'silent', null],
    [3, { clusterId: null }, null],
    [3, { isDamaged: true }, null],
    [5, {}, null],
    [5, { position: at(99, 0) }, null],
    [3, {}, 'a quorum is alive'],
    [5, { position: at(11) }, 'server 2 has a more complete log'],
    [5, { position: at(9, 2) }, 'server 2 has a more complete log'],
    [3, { position: at(11), isDamaged: true }, 'server 2 has a more complete log'],
    [5, { hasLeader: true }, 'has a leader'],
    [5, { position: null }, 'still loading'],
    [5, { isRecovering: true }, 'being recovered'],
    [5, { clusterId: id(2), ancestors: [ancestor(1)] }, 'already been recovered'],
    [5, 'refused', 'does not report its position'],
  ])('of %i voters, with server 2 at %j', (voters, second, refusal) => {
    expect(plan(voters, second).refusal).toEqual(refusal && expect.stringContaining(refusal));
  });

  it('may lose writes only if the missing voters are a write quorum', () => {
    expect([plan(3, 'silent'), plan(2, 'silent')].map((one) => one.mayLoseWrites)).toEqual([
      true,
      false,
    ]);
  });
});
