import { expect, it, vi } from 'vitest';
import { BULK_BYTES_PER_TURN } from '../../common/base/limits.ts';
import { Prng } from '../../common/base/prng.ts';
import { sampleOf } from '../../common/base/runs.test-helper.ts';
import { utf8Decode, utf8Encode } from '../../common/base/utf8.ts';
import { Writer } from '../../common/base/writer.ts';
import { SimClock } from '../../common/io/memory/clock.ts';
import { Scope } from '../../common/protocol/changes.ts';
import { Op } from '../../common/protocol/constants.ts';
import type { Acl } from '../../core/state/acl.ts';
import { Harness } from '../../core/state/harness.test-helper.ts';
import { ChangeBuffer } from './change-buffer.ts';
import { SubscriptionScope } from './subscription-scope.ts';
import { Subscriptions } from './subscriptions.ts';
import { ResumableTreeWalk } from './walk.ts';

function start() {
  const harness = new Harness();
  const { tree } = harness.state;
  const changeBuffer = new ChangeBuffer(harness.state, 65_536);
  harness.state.observe(changeBuffer);
  const pausedAt = (path: string) => {
    const walk = new ResumableTreeWalk(
      tree,
      changeBuffer.bookmarks,
      tree.find(utf8Encode(path), 0, path.length),
    );
    walk.pause();
    return walk;
  };
  /** Visits one znode and pauses again. Null at the end. */
  const step = (walk: ResumableTreeWalk) => {
    walk.resume();
    if (walk.next === 0) return null;
    const path = new Writer();
    tree.writePath(walk.next, path);
    walk.advance(true);
    walk.pause();
    return utf8Decode(path.bytes, 0, path.at);
  };
  return { harness, tree, changeBuffer, pausedAt, step, zk: harness.open() };
}

it('walks that share bookmarks each visit what stays in their own subtree, once', () => {
  for (let seed = 0; seed < sampleOf(50); seed++) {
    const prng = new Prng(seed);
    const { harness, changeBuffer, pausedAt, step, zk } = start();
    const anyPath = (depth: number) =>
      `/t${Array.from({ length: prng.below(depth) }, () => `/${prng.below(3)}`).join('')}`;
    const below = (path: string): string[] =>
      harness.stat(path) === null
        ? []
        : [path, ...harness.children(path).flatMap((name) => below(`${path}/${name}`))];
    for (let i = 0; i < 100; i++) zk.create(anyPath(4));
    const startZxid = harness.state.zxid;
    const shrinker = harness.state.createShrinker({ stepWork: 64, isEager: true });
    const tops = Array.from({ length: 8 }, () => anyPath(3));
    const open = new Set(tops.map((top) => ({ top, walk: pausedAt(top), seen: [] as string[] })));
    while (open.size > 0) {
      for (const one of [...open].filter(() => prng.chance(0.7))) {
        const path = step(one.walk);
        if (path !== null) {
          expect(below(one.top)).toContain(path);
          one.seen.push(path);
          if (prng.chance(0.98)) continue;
        }
        const kept = below(one.top).filter((at) => (harness.stat(at)?.czxid ?? 0) <= startZxid);
        const seen = one.seen.filter((at) => kept.includes(at));
        if (path === null) expect(seen.sort()).toEqual(kept.sort());
        one.walk.abandon();
        open.delete(one);
      }
      const doomed = below(anyPath(4)).reverse();
      zk.multi(
        ...doomed.map((path) => ({ opcode: Op.delete, path })),
        { opcode: Op.create, path: anyPath(4) },
        { opcode: Op.check, path: prng.chance(0.3) ? '/none' : '/' },
      );
      for (let steps = prng.below(4); steps > 0; steps--) shrinker.step();
    }
    expect(changeBuffer.bookmarks.size).toBe(0);
  }
});

it('a paused walk follows its znodes to other rows', () => {
  const { harness, tree, pausedAt, step, zk } = start();
  const fillers = ['/x', '/y', '/z', '/w'];
  for (const path of [...fillers, '/other', '/t', '/t/a', '/t/b']) zk.create(path);
  const walk = pausedAt('/t');
  expect(step(walk)).toBe('/t');
  zk.multi(...fillers.map((path) => ({ opcode: Op.delete, path })));
  harness.state.createShrinker().step();
  expect(tree.rowMoves).toBe(4);
  expect([step(walk), step(walk), step(walk)]).toEqual(['/t/b', '/t/a', null]);
});

it('a delete does no work for each paused walk', () => {
  const { tree, pausedAt, step, zk } = start();
  const paths = Array.from({ length: 100 }, (_, i) => `/t/${i}`);
  for (const path of ['/t', ...paths]) zk.create(path);
  const walks = paths.map(() => pausedAt('/t'));
  for (const walk of walks) step(walk);
  const lookups = vi.spyOn(tree, 'nextSibling');
  zk.multi(...paths.reverse().map((path) => ({ opcode: Op.delete, path })));
  expect(lookups.mock.calls.length).toBeLessThan(500);
  expect(walks.map(step)).toEqual(walks.map(() => null));
});

it("checking long ACLs counts towards a turn's budget", () => {
  const { changeBuffer, zk } = start();
  const acl = [{ perms: 1, scheme: 'digest', id: `${'x'.repeat(100_000)}:hash` }];
  for (let i = 0; i < 50; i++) zk.create(`/${i}`, '', 0, acl);
  const hub = new Subscriptions(changeBuffer, new SimClock(), { add: () => {} });
  let checkedBytes = 0;
  const subscriber = {
    replies: { askForRoom: () => 1e9, begin: () => new Writer(), endPage: () => {} },
    tenant: null,
    aclAllowsRead: ({ encoded, open }: Acl) => {
      checkedBytes += encoded.length;
      return open;
    },
  };
  const scope = new SubscriptionScope('/', Scope.children);
  hub.subscribe(
    { id: 1, subscriber, scope, withData: true, credit: 1e9, withheldToZxid: -1 },
    null,
  );
  hub.flush();
  expect(checkedBytes).toBeGreaterThan(BULK_BYTES_PER_TURN / 2);
  expect(checkedBytes).toBeLessThan(2 * BULK_BYTES_PER_TURN);
});
