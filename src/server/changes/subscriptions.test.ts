import { describe, expect, it } from 'vitest';
import { Prng } from '../../common/base/prng.ts';
import { Reader } from '../../common/base/reader.ts';
import { sampleOf } from '../../common/base/runs.test-helper.ts';
import { Writer } from '../../common/base/writer.ts';
import { SimClock } from '../../common/io/memory/clock.ts';
import { ChangePageAssembler, type WireBatch } from '../../common/protocol/change-pages.ts';
import { PositionErr, Scope, type StreamPosition } from '../../common/protocol/changes.ts';
import { decodeRecord } from '../../common/protocol/codec.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import type { Acl } from '../../core/state/acl.ts';
import { copyBySnapshot, Harness } from '../../core/state/harness.test-helper.ts';
import { ChangeBuffer } from './change-buffer.ts';
import { recentChanges } from './recent.ts';
import { SubscriptionScope } from './subscription-scope.ts';
import { Subscriptions } from './subscriptions.ts';

const OPEN = [{ perms: 31, scheme: 'world', id: 'anyone' }];
const only = (ip: string) => [
  { perms: 30, scheme: 'world', id: 'anyone' },
  { perms: 1, scheme: 'ip', id: ip },
];
const MINE = only('10.0.0.1');
const THEIRS = only('10.0.0.2');
const text = (data: Uint8Array | null) => (data === null ? '' : ` ${Buffer.from(data)}`);

/** A connection with one subscription, whose address is that of MINE. */
class Tap {
  readonly replies = this;
  readonly batches: WireBatch[] = [];
  pageRoomBytes = Number.POSITIVE_INFINITY;
  readonly askForRoom = (): number => this.pageRoomBytes;
  pages = 0;
  /** All that the server has sent, as text. */
  wire = '';
  error = 0;
  private readonly writer = new Writer();
  private readonly assembler: ChangePageAssembler;

  constructor(listedPath: string | null) {
    this.assembler = new ChangePageAssembler((reader) => decodeRecord(reader, 'Stat'), listedPath);
  }

  get changes() {
    return this.batches.flatMap(({ changes }) => changes);
  }

  get lines() {
    return this.changes.map(({ type, path, data }) => `${type} ${path}${text(data)}`);
  }

  readonly tenant = null;
  readonly identities = { isSuper: false, isLocal: true };
  readonly acceptedZxid = 0;

  aclAllowsRead(acl: Acl) {
    return acl.open || acl.entries.some(({ id }) => id === '10.0.0.1');
  }

  begin() {
    this.writer.clear();
    return this.writer;
  }

  endPage(_id: number, error: number) {
    this.pages++;
    this.error = error;
    this.wire += Buffer.from(this.writer.written()).toString('latin1');
    if (error === 0) this.batches.push(...this.assembler.add(new Reader(this.writer.written())));
  }
}

function setUp(capacity = 1_048_576, harness = new Harness()) {
  const changeBuffer = new ChangeBuffer(harness.state, capacity);
  harness.state.observe(changeBuffer);
  harness.state.beginEntry(Uint8Array.of(1, 2, 3, 4));
  const clock = new SimClock();
  const hub = new Subscriptions(changeBuffer, clock, {
    add: (task) => clock.afterTurn(() => task.flush()),
  });
  const now = (): StreamPosition => ({ zxid: changeBuffer.zxid, check: changeBuffer.check });
  const subscribe = (path: string, from: StreamPosition | null, credit = 1e9, scope = 2) => {
    const tap = new Tap(from === null ? path : null);
    const subscribed = new SubscriptionScope(path, scope);
    hub.subscribe(
      { id: 1, subscriber: tap, scope: subscribed, withData: true, credit, withheldToZxid: -1 },
      from,
    );
    clock.settle();
    return tap;
  };
  return { harness, changeBuffer, clock, hub, now, subscribe, zk: harness.open() };
}

it('delivers each value of a multi, nothing of a failed one, and a session end whole', () => {
  const { zk, now, subscribe, clock } = setUp();
  const tap = subscribe('/a', now());
  const set = (data: string) => ({ opcode: Op.setData, path: '/a', data });
  zk.multi({ opcode: Op.create, path: '/a', data: '0' }, set('1'), set('2'));
  zk.multi(set('lost'), { opcode: Op.delete, path: '/none' });
  zk.create('/a/x', 'x', 1);
  zk.create('/a/y', null, 1);
  zk.close();
  clock.settle();
  expect(tap.lines.join()).toBe(
    'created /a 0,dataChanged /a 1,dataChanged /a 2,created /a/x x,created /a/y,deleted /a/x,deleted /a/y',
  );
  expect(tap.batches.map(({ changes }) => changes.length)).toEqual([0, 3, 1, 1, 2]);
  expect(tap.changes.slice(0, 3).map(({ stat }) => stat?.version)).toEqual([0, 1, 2]);
});

it.each([
  ['/a', Scope.node, '/a'],
  ['/a', Scope.children, '/a,/a/b'],
  ['/a', Scope.subtree, '/a,/a/b,/a/b/c'],
  ['/', Scope.node, ''],
  ['/', Scope.children, '/a,/ab'],
  ['/', Scope.subtree, '/a,/ab,/a/b,/a/b/c'],
])('selects %s with scope %i, live and in a replay', (path, scope, expected) => {
  const { zk, now, subscribe } = setUp();
  const start = now();
  const live = subscribe(path, start, 1e9, scope);
  for (const one of ['/a', '/ab', '/a/b', '/a/b/c']) zk.create(one);
  for (const tap of [subscribe(path, start, 1e9, scope), live]) {
    expect(tap.changes.map((change) => change.path).join()).toBe(expected);
  }
});

describe('the edge of the history', () => {
  it('every position either replays all that follows it, or is too old', () => {
    for (let seed = 0; seed < sampleOf(20); seed++) {
      const prng = new Prng(seed);
      const { zk, now, subscribe, changeBuffer, hub, harness } = setUp(prng.between(4_096, 5_000));
      zk.create('/a');
      const positions = [now()];
      const lines: (string | null)[] = [];
      for (let step = 0; step < 120; step++) {
        const data = `${step}`.padEnd(prng.magnitude(1, 5_000), '.');
        const set = { opcode: Op.setData, path: '/a', data };
        const fails = prng.chance(0.3);
        zk.multi(set, { opcode: Op.check, path: fails ? '/none' : '/a' });
        lines.push(fails ? null : `dataChanged /a ${data}`);
        positions.push(now());
        const saved = new ChangeBuffer(harness.state, changeBuffer.capacity * 2);
        saved.load(changeBuffer.oldest, Buffer.concat(changeBuffer.save()));
        for (const [index, position] of positions.entries()) {
          const isKept = position.zxid >= changeBuffer.oldest.zxid;
          if (position.zxid < changeBuffer.oldest.zxid - 1) continue;
          const tap = subscribe('/a', position);
          expect(tap.error).toBe(isKept ? 0 : PositionErr.tooOld);
          expect(tap.lines).toEqual(isKept ? lines.slice(index).filter(Boolean) : []);
          expect(saved.locate(position) >= 0).toBe(isKept);
          hub.drop(tap);
        }
      }
      expect(changeBuffer.oldest.zxid).toBeGreaterThan(50);
    }
  });

  it('uses nearly all of its memory for small changes', () => {
    const { zk, changeBuffer } = setUp(65_536);
    for (let i = 0; i < 2_000; i++) zk.setData('/', 'abc');
    expect(changeBuffer.usedBytes).toBeGreaterThan(64_000);
    expect(changeBuffer.usedBytes).toBeLessThanOrEqual(65_536);
  });

  it('ends a slow subscriber without a gap, and keeps a fast and a quiet one', () => {
    const { zk, now, subscribe, clock, hub } = setUp(8_192);
    zk.create('/a');
    const [slow, fast] = [subscribe('/a', now(), 500), subscribe('/a', now())];
    const quiet = subscribe('/b', now(), 1);
    for (let i = 0; i < 500; i++) zk.setData('/a', `${i}`);
    zk.create('/b');
    for (const tap of [slow, quiet]) hub.adjust(tap, 1, 1e6, false);
    clock.settle();
    expect([slow.error, fast.error, quiet.error]).toEqual([PositionErr.tooOld, 0, 0]);
    expect(fast.lines).toHaveLength(500);
    expect(slow.lines).toEqual(fast.lines.slice(0, 4));
    expect(quiet.lines).toEqual(['created /b ']);
  });

  it('ends every subscription after a transaction that is larger than the history', () => {
    const { zk, now, subscribe, clock } = setUp(4_096);
    const tap = subscribe('/', now());
    zk.create('/big', 'x'.repeat(5_000));
    const later = subscribe('/', now());
    zk.delete('/big');
    clock.settle();
    expect([tap.error, tap.lines]).toEqual([PositionErr.tooOld, []]);
    expect([later.error, later.lines]).toEqual([0, ['deleted /big']]);
  });

  it('refuses the positions of a copy, of the future, and from before a snapshot', () => {
    const { zk, now, subscribe, harness } = setUp();
    zk.create('/a');
    const position = now();
    const { zxid } = position;
    expect(subscribe('/', { zxid, check: 7 }).error).toBe(PositionErr.foreign);
    expect(subscribe('/', { zxid: zxid + 1, check: 0 }).error).toBe(PositionErr.foreign);
    const next = setUp(4_096, new Harness(copyBySnapshot(harness.state)));
    expect(next.subscribe('/', { zxid: zxid - 1, check: 0 }).error).toBe(PositionErr.tooOld);
    expect(next.subscribe('/', position).error).toBe(PositionErr.tooOld);
    expect(next.subscribe('/', { zxid, check: 0 }).error).toBe(0);
  });
});

it('sends nothing to a full connection, and goes on when its output has left', () => {
  const { zk, now, subscribe, clock, hub } = setUp();
  const tap = subscribe('/', now());
  tap.pageRoomBytes = 0;
  zk.create('/a');
  clock.advance(10_000);
  expect(tap.pages).toBe(1);
  tap.pageRoomBytes = 1;
  hub.resume(tap);
  clock.settle();
  expect(tap.lines).toEqual(['created /a ']);
});

it('marks progress on a quiet path when asked and by itself, and not while nothing happens', () => {
  const { zk, now, subscribe, clock, hub } = setUp();
  const tap = subscribe('/quiet', now());
  const first = zk.create('/a').zxid;
  hub.adjust(tap, 1, 0, true);
  clock.settle();
  const second = zk.create('/b').zxid;
  clock.advance(60_000);
  expect(tap.batches.map(({ zxid }) => zxid)).toEqual([first - 1, first, second]);
  hub.drop(tap);
  expect([hub.count, hub.heapBytes]).toEqual([0, 0]);
});

it('answers a request for progress once it has credit again', () => {
  const { zk, now, subscribe, clock, hub } = setUp();
  const tap = subscribe('/quiet', now(), 1);
  const { zxid } = zk.create('/a');
  hub.adjust(tap, 1, 0, true);
  clock.settle();
  hub.adjust(tap, 1, 100, false);
  clock.settle();
  expect(tap.batches.at(-1)?.zxid).toBe(zxid);
});

describe('ACLs', () => {
  it('an old value needs READ both then and now', async () => {
    const { zk, now, subscribe, hub } = setUp();
    const start = now();
    zk.create('/opened', 'secret', 0, THEIRS);
    zk.setData('/opened', 'public');
    zk.setACL('/opened', MINE);
    zk.create('/closed', 'old', 0, OPEN);
    zk.setACL('/closed', THEIRS);
    zk.setData('/closed', 'new');
    const tap = subscribe('/', start);
    expect(tap.lines).toEqual(['aclChanged /opened public', 'revoked /closed']);
    const limits = { limit: 10, bytesMax: 1_000, pause: async () => {} };
    expect((await recentChanges(hub, '/closed', tap, limits)).changes).toEqual([]);
    expect((await recentChanges(hub, '/opened', tap, limits)).changes).toHaveLength(1);
  });

  it('the last ACL of a deleted znode counts, and so does that of a new one at its path', () => {
    const { zk, now, subscribe } = setUp();
    const start = now();
    for (const [path, last] of [
      ['/a', THEIRS],
      ['/b', MINE],
    ] as const) {
      zk.create(path, 'first', 0, OPEN);
      zk.setACL(path, last);
      zk.delete(path);
      zk.create(path, 'second', 0, last === MINE ? THEIRS : OPEN);
    }
    zk.setACL('/', OPEN);
    expect(subscribe('/a', start).lines).toEqual(['revoked /a', 'created /a second']);
    expect(subscribe('/b', start).lines).toEqual(['revoked /b', 'deleted /b']);
  });

  it.each([
    ['created protected', [THEIRS], ['deleted /a']],
    ['protected later', [OPEN, THEIRS], ['deleted /a', 'revoked /a']],
    ['readable', [MINE], ['created /a old', 'deleted /a', 'created /a new']],
  ])('an old value at the path of a znode that is %s', (_, [first, later], expected) => {
    const { zk, now, subscribe, changeBuffer } = setUp();
    const start = now();
    zk.create('/a', 'old');
    zk.delete('/a');
    zk.create('/a', 'new', 0, first);
    if (later) zk.setACL('/a', later);
    expect(subscribe('/a', start).lines).toEqual(expected);
    const saved = Buffer.concat(changeBuffer.save());
    changeBuffer.load(changeBuffer.oldest, saved);
    expect(subscribe('/a', start).lines).toEqual(expected);
  });

  it('a setACL neither reveals a hidden znode nor hides a deleted one', () => {
    const { zk, now, subscribe } = setUp();
    const start = now();
    zk.create('/hidden', '', 0, THEIRS);
    zk.create('/a', 'one');
    zk.delete('/a');
    zk.setACL('/hidden', THEIRS);
    expect(subscribe('/', start).lines).toEqual(['created /a one', 'deleted /a']);
  });

  it("hidden changes that fill the history do not hide a deleted znode's changes", () => {
    const { zk, now, subscribe } = setUp(8_192);
    zk.create('/hidden', '', 0, THEIRS);
    for (let i = 0; i < 100; i++) zk.setData('/hidden', 'secret');
    const start = now();
    zk.create('/a', 'one');
    zk.delete('/a');
    zk.setACL('/hidden', THEIRS);
    expect(subscribe('/', start).lines).toEqual(['created /a one', 'deleted /a']);
  });

  it('only a bounded number of them stay decoded', () => {
    const { zk, now, subscribe, hub } = setUp();
    const start = now();
    for (let i = 0; i < 50; i++)
      zk.create(`/${i}`, '', 0, [{ perms: 1, scheme: 'digest', id: `u${i}:x` }]);
    expect(subscribe('/', start).lines).toEqual([]);
    expect(hub.aclFilter).toHaveProperty('decoded.length', 32);
  });

  it('a live subscriber gets no page for a hidden change', () => {
    const { zk, now, subscribe, clock } = setUp();
    const tap = subscribe('/', now());
    zk.create('/a', 'secret', 0, THEIRS);
    zk.delete('/a');
    clock.settle();
    expect([tap.pages, tap.lines]).toEqual([1, []]);
  });

  it('a listing omits a hidden znode with the names below it', () => {
    const { zk, subscribe } = setUp();
    for (const path of ['/a', '/a/b', '/a/b/c', '/a/d'])
      zk.create(path, '', 0, path === '/a/b' ? THEIRS : MINE);
    expect(subscribe('/a', null).lines).toEqual(['existing /a ', 'existing /a/d ']);
    expect(subscribe('/a/b', null).error).toBe(Err.noAuth);
    expect(subscribe('/none', null).batches).toMatchObject([{ type: 'listing', changes: [] }]);
  });
});

describe('a listing in many pages', () => {
  /** Sends one item at a time, until the server has sent this text. */
  function listUntil(path: string, scope: number, sent: string, given: ReturnType<typeof setUp>) {
    const tap = given.subscribe(path, null, 1, scope);
    const grant = (credit: number) => {
      given.hub.adjust(tap, 1, credit, false);
      given.clock.settle();
    };
    while (!tap.wire.includes(sent)) grant(1);
    expect(tap.batches).toEqual([]);
    return { tap, grant };
  }

  it.each(['/t', ''])("has a child's last stat when its own children change, in %s/", (top) => {
    const given = setUp();
    const { zk, harness } = given;
    for (const path of ['/t', `${top}/last`, `${top}/p`, `${top}/p/old`]) zk.create(path);
    const { tap, grant } = listUntil(top || '/', Scope.children, `${top}/p`, given);
    zk.delete(`${top}/p/old`);
    zk.create(`${top}/p/1`);
    zk.create(`${top}/hidden`, '', 0, THEIRS);
    const { zxid } = zk.create(`${top}/p/2`, '', 0, THEIRS);
    grant(1e6);
    const stats = new Map(tap.changes.map(({ path, stat }) => [path, stat]));
    expect(stats.get(`${top}/p`)).toMatchObject({ cversion: 4, numChildren: 2, pzxid: zxid });
    for (const [path, stat] of stats) expect(stat).toEqual(harness.stat(path));
  });

  it("sends a parent's data once, and no name from below a hidden znode", () => {
    const given = setUp();
    const { zk } = given;
    zk.create('/t', 'large');
    zk.create('/t/closed', '', 0, THEIRS);
    zk.create('/t/closed/secret');
    const { tap, grant } = listUntil('/t', Scope.subtree, 'large', given);
    zk.create('/t/closed/secret/child', '', 0, THEIRS);
    zk.create('/t/new');
    grant(1e6);
    expect(tap.lines).toEqual(['existing /t large', 'existing /t/new ']);
    expect(tap.wire.match(/large|closed|secret/g)).toEqual(['large']);
  });

  it('ends with NoAuth when its top znode is hidden meanwhile', () => {
    const given = setUp();
    for (const path of ['/t', '/t/a']) given.zk.create(path);
    const { tap, grant } = listUntil('/t', Scope.subtree, '/t', given);
    given.zk.setACL('/t', THEIRS);
    grant(1e6);
    expect([tap.error, tap.batches, given.hub.count]).toEqual([Err.noAuth, [], 0]);
    expect(given.changeBuffer.bookmarks.size).toBe(0);
  });

  it.each([
    [Scope.children, 1],
    [Scope.subtree, 3],
  ])('with scope %i is the readable tree at its zxid, whatever is written', (scope, depth) => {
    for (let seed = 0; seed < sampleOf(400); seed++) {
      const prng = new Prng(seed);
      const { zk, subscribe, clock, hub, harness, changeBuffer } = setUp();
      const anyPath = () =>
        `/t${Array.from({ length: prng.below(4) }, () => `/${prng.below(3)}`).join('')}`;
      const anyWrite = () => {
        const opcode = prng.pick([Op.create, Op.delete, Op.delete, Op.setData]);
        return { opcode, path: anyPath(), data: `${prng.u32()}` };
      };
      const anyAcl = (path: string) => (path !== '/t' && prng.chance(0.3) ? THEIRS : MINE);
      for (const path of Array.from({ length: 80 }, anyPath)) zk.create(path, '', 0, anyAcl(path));
      const tap = subscribe('/t', null, 1, scope);
      while (tap.batches.length === 0) {
        for (const path of Array.from({ length: prng.below(6) }, anyPath)) {
          if (prng.chance(0.2)) zk.setACL(path, anyAcl(path));
          else zk.multi(...Array.from({ length: prng.between(1, 2) }, anyWrite));
        }
        hub.adjust(tap, 1, prng.between(1, 900), false);
        clock.settle();
      }
      const { tree, acls } = harness.state;
      const below = (path: string, levels: number): string[] => {
        const row = new SubscriptionScope(path, Scope.node).topIn(tree);
        if (row === 0 || levels < 0 || !tap.aclAllowsRead(acls.get(tree.acl(row)))) return [];
        const names = harness.children(path);
        return [path, ...names.flatMap((name) => below(`${path}/${name}`, levels - 1))];
      };
      const paths = below('/t', depth).sort();
      expect([tap.batches[0]?.zxid, changeBuffer.bookmarks.size]).toEqual([harness.state.zxid, 0]);
      expect(tap.changes.map(({ path, data, stat }) => [path, text(data), stat])).toEqual(
        paths.map((path) => [path, ` ${harness.data(path)}`, harness.stat(path)]),
      );
    }
  });
});

it("reads a znode's recent changes, newest first and within limits", async () => {
  const { zk, hub } = setUp(8_192);
  zk.create('/a');
  for (let i = 100; i < 200; i++) for (const path of ['/a', '/']) zk.setData(path, `${i}`);
  const read = async (limit: number, bytesMax: number, pause = async () => {}) => {
    const { changes, isTruncated } = await recentChanges(hub, '/a', new Tap(null), {
      limit,
      bytesMax,
      pause,
    });
    return { values: changes.map(({ data }) => Number(text(data))), isTruncated };
  };
  expect(await read(3, 100)).toEqual({ values: [199, 198, 197], isTruncated: true });
  expect(await read(3, 7)).toEqual({ values: [199, 198], isTruncated: true });
  const { values, isTruncated } = await read(1_000, 1_000);
  expect([isTruncated, values.length > 30]).toEqual([false, true]);
  expect(values).toEqual(values.map((_, i) => 199 - i));
  const overtaken = await read(1_000, 1_000, async () => {
    for (let i = 0; i < 3; i++) zk.setData('/a', '999');
  });
  expect(overtaken.values.length).toBeGreaterThan(0);
  expect(overtaken.values.length).toBeLessThan(values.length);
  expect(overtaken.values).toEqual(values.slice(0, overtaken.values.length));
});
