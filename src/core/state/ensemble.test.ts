import { describe, expect, it } from 'vitest';
import { Reader } from '../../common/base/reader.ts';
import { Writer } from '../../common/base/writer.ts';
import { Err } from '../../common/protocol/constants.ts';
import { CommandKind } from './command.ts';
import {
  agesBody,
  GENESIS_TEXT,
  genesisBody,
  genesisMembership,
  identityOf,
  openEpochBody,
} from './commands.test-helper.ts';
import { FeatureLevelError, LEVEL_SUPPORTED } from './ensemble.ts';
import { copyBySnapshot, Harness, type Result, stateAt } from './harness.test-helper.ts';
import { StateLoader } from './loader.ts';
import { decodeMembership, encodeMembership, membershipToQuorumSpec } from './membership.ts';
import { ApplyVerdict } from './outcome.ts';

const EPOCH = 2 ** 32;
const CONFIG = '/zookeeper/config';

function found(h: Harness): Result {
  return h.command({ kind: CommandKind.genesis, body: genesisBody() });
}

function openEpoch(h: Harness, opensEpoch = true, level = 0): Result {
  return h.command({ kind: CommandKind.openEpoch, body: openEpochBody(opensEpoch, level) });
}

describe('genesis', () => {
  it('bootstraps the ensemble and writes /zookeeper/config, without a zxid', () => {
    const h = new Harness();
    expect(found(h)).toMatchObject({
      verdict: ApplyVerdict.applied,
      error: 0,
      zxid: 0,
      changes: [`changed ${CONFIG}`],
    });
    expect(h.data(CONFIG)).toBe(`${GENESIS_TEXT}\nversion=0`);
    expect(h.stat(CONFIG)).toMatchObject({ version: -1, mzxid: 0, mtime: 1_000, aversion: -1 });
    expect(h.state.membership).toEqual(genesisMembership());
    expect(h.state.clusterId).toEqual(new Uint8Array(16).fill(0xc1));
  });

  it('is applied only once', () => {
    const h = new Harness();
    found(h);
    openEpoch(h);
    const before = h.digest;
    expect(found(h)).toMatchObject({ verdict: ApplyVerdict.repeat, changes: [] });
    expect(h.digest).toBe(before);
  });

  it('is absent on a standalone server', () => {
    const { state } = new Harness();
    expect([state.membership, state.clusterId]).toEqual([null, null]);
  });

  it('that does not decode changes nothing', () => {
    const h = new Harness();
    const before = h.digest;
    const body = genesisBody().slice(0, -1);
    h.timeMs = 0;
    expect(h.command({ kind: CommandKind.genesis, body })).toMatchObject({
      verdict: ApplyVerdict.refused,
      error: Err.marshallingError,
      changes: [],
    });
    expect(h.digest).toBe(before);
  });
});

it('a disbanded state continues above the zxids of leaders that it never saw', () => {
  const [left, lost] = [new Harness(), new Harness()];
  for (const h of [left, lost]) {
    found(h);
    openEpoch(h);
  }
  for (let leaders = 0; leaders < 500; leaders++) openEpoch(lost);
  left.state.disband();
  expect(left.state.zxid).toBeGreaterThan(lost.open().create('/a').zxid);
});

describe('a leader’s first entry', () => {
  it('opens an epoch if flagged, and the first one versions the configuration', () => {
    const h = new Harness();
    found(h);
    expect(openEpoch(h, false)).toMatchObject({ zxid: 0, changes: [] });
    expect(openEpoch(h)).toMatchObject({ zxid: EPOCH, changes: [`changed ${CONFIG}`] });
    expect(h.data(CONFIG)).toBe(`${GENESIS_TEXT}\nversion=100000000`);
    expect(h.stat(CONFIG)).toMatchObject({ version: -1, mzxid: EPOCH });
    expect(openEpoch(h)).toMatchObject({ zxid: 2 * EPOCH, changes: [] });
    expect(h.state.membership?.version).toBe(EPOCH);
    expect(h.open().create('/a').zxid).toBe(2 * EPOCH + 2);
  });

  it('opens an epoch on a standalone server too, without writing a configuration', () => {
    const h = new Harness();
    expect(openEpoch(h)).toMatchObject({ zxid: EPOCH, changes: [] });
    expect(h.data(CONFIG)).toBe('');
  });

  it('stops a replica that lacks the level, and no other', () => {
    const h = new Harness();
    expect(openEpoch(h, false, LEVEL_SUPPORTED).verdict).toBe(ApplyVerdict.applied);
    expect(openEpoch(h, false, 0).verdict).toBe(ApplyVerdict.applied);
    expect(h.state.level).toBe(LEVEL_SUPPORTED);
    expect(() => openEpoch(h, true, LEVEL_SUPPORTED + 1)).toThrow(FeatureLevelError);
    expect(() => openEpoch(h, true, LEVEL_SUPPORTED + 1)).toThrow('too old');
    expect(h.state.zxid).toBe(0);
  });
});

it('a snapshot with an unsupported level is refused too', () => {
  const head = new Harness().state.beginSnapshot().next(4_096)?.slice();
  const level = 51;
  expect(head?.[level]).toBe(LEVEL_SUPPORTED);
  const newer = head?.with(level, LEVEL_SUPPORTED + 1) as Uint8Array;
  expect(() => new StateLoader({ seed: [1, 2] }).accept(newer)).toThrow(FeatureLevelError);
});

it('the configuration node counts for a quota, as any other', () => {
  const h = new Harness();
  const c = h.open();
  const quota = '/zookeeper/quota/zookeeper';
  for (const path of [quota, `${quota}/zookeeper_limits`]) c.create(path, 'count=9,bytes=-1');
  c.create(`${quota}/zookeeper_stats`, '');
  found(h);
  const before = Number(/bytes=(\d+)/.exec(String(h.data(`${quota}/zookeeper_stats`)))?.[1]);
  openEpoch(h);
  const growth = '100000000'.length - '0'.length;
  expect(h.data(`${quota}/zookeeper_stats`)).toContain(`bytes=${before + growth}`);
});

describe('a chunk marker', () => {
  it("reports which of a server's chunks are applied, and changes nothing", () => {
    const h = new Harness();
    h.open();
    const before = h.digest;
    const mark = { kind: CommandKind.mark, high: 3, sequence: 41 };
    expect(h.command(mark)).toMatchObject({ verdict: ApplyVerdict.applied, zxid: 1, changes: [] });
    expect(h.digest).toBe(before);
  });
});

describe('ages of sessions', () => {
  it('are kept until the session writes or attaches', () => {
    const h = new Harness();
    const [a, b] = [h.open(), h.open()];
    const age = (c: typeof a): number | undefined => h.state.sessions.get(c.high, c.low)?.age;
    const tell = (...quarters: [number, number]): Result =>
      h.command({
        kind: CommandKind.sessionAges,
        body: agesBody([a, b].map((c, i) => [c.high, c.low, c.generation, quarters[i] as number])),
      });
    const { zxid } = h.state;
    expect(tell(3, 2)).toMatchObject({ verdict: ApplyVerdict.applied, zxid });
    expect([age(a), age(b)]).toEqual([3, 2]);
    a.create('/a');
    b.attach();
    expect([age(a), age(b)]).toEqual([0, 0]);
    tell(1, 9);
    expect([age(a), age(b)]).toEqual([1, 3]);
  });

  it('of an older generation or an unknown session are ignored', () => {
    const h = new Harness();
    const c = h.open();
    c.attach();
    const before = h.digest;
    const body = agesBody([
      [c.high, c.low, 1, 3],
      [9, 9, 1, 3],
    ]);
    expect(h.command({ kind: CommandKind.sessionAges, body }).verdict).toBe(ApplyVerdict.applied);
    expect(h.digest).toBe(before);
  });

  it('in a truncated command are all ignored', () => {
    const h = new Harness();
    const c = h.open();
    const body = agesBody([
      [c.high, c.low, 1, 3],
      [c.high, c.low, 1, 2],
    ]).slice(0, -1);
    const kind = CommandKind.sessionAges;
    expect(h.command({ kind, body })).toMatchObject({ verdict: ApplyVerdict.refused });
    expect(h.state.sessions.get(c.high, c.low)?.age).toBe(0);
  });

  it('are part of the digest and of a snapshot', () => {
    const h = new Harness();
    const c = h.open();
    const before = h.digest;
    const body = agesBody([[c.high, c.low, 1, 2]]);
    h.command({ kind: CommandKind.sessionAges, body });
    expect(h.digest).not.toBe(before);
    const copy = copyBySnapshot(h.state);
    expect(copy.sessions.get(c.high, c.low)?.age).toBe(2);
    expect([copy.digestHigh, copy.digestLow]).toEqual([h.state.digestHigh, h.state.digestLow]);
  });
});

describe('a membership', () => {
  it('survives its encoding, and a snapshot of the state', () => {
    const membership = {
      ...genesisMembership(),
      version: 7 * EPOCH,
      writeSize: 1,
      electionSize: 3,
    };
    const writer = new Writer();
    encodeMembership(writer, membership);
    expect(decodeMembership(new Reader(writer.written()))).toEqual(membership);
    const h = new Harness();
    found(h);
    const copy = copyBySnapshot(h.state);
    expect(copy.membership).toEqual(genesisMembership());
    expect(copy.clusterId).toEqual(h.state.clusterId);
    expect([copy.digestHigh, copy.digestLow]).toEqual([h.state.digestHigh, h.state.digestLow]);
  });

  it('is part of the digest, identities included', () => {
    const digestWith = (id: number): string => {
      const h = new Harness();
      const { members, ...rest } = genesisMembership();
      const changed = members.map((m) => (m.id === 2 ? { ...m, identity: identityOf(id) } : m));
      h.command({ kind: CommandKind.genesis, body: genesisBody({ ...rest, members: changed }) });
      return h.digest;
    };
    expect(digestWith(2)).toBe(digestWith(2));
    expect(digestWith(2)).not.toBe(digestWith(9));
  });

  it('has quorums of voters only', () => {
    const spec = membershipToQuorumSpec({ ...genesisMembership(), electionSize: 3, writeSize: 1 });
    expect(spec).toEqual({
      voters: [1, 2, 3].map((id) => ({ id, weight: 1, group: 0 })),
      electionSize: 3,
      writeSize: 1,
      hierarchical: false,
    });
  });
});

it.each([
  [1, 0],
  [2, 1],
])(
  'replays the conversion of a standalone log at level %i with configuration version %i',
  (level, version) => {
    const h = new Harness(stateAt(level));
    const all = genesisMembership();
    h.command({
      kind: CommandKind.genesis,
      body: genesisBody({ ...all, members: all.members.slice(0, 1) }),
    });
    expect([h.state.zxid, h.state.membership?.version]).toEqual([version, version]);
  },
);
