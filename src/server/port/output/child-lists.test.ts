import { expect, it } from 'vitest';
import { CHILD_LISTS_MAX } from '../../../common/base/limits.ts';
import { Writer } from '../../../common/base/writer.ts';
import { Err, Op } from '../../../common/protocol/constants.ts';
import { ListFilter } from '../../../common/protocol/keeper.ts';
import { CommandFlag } from '../../../core/state/command.ts';
import { Identities } from '../../../core/state/identities.ts';
import { KeeperListings } from '../../../core/state/listings.ts';
import { Session } from '../keeper/keeper.test-helper.ts';
import { ChildListCache } from './child-lists.ts';
import {
  create,
  family,
  list,
  namesOf,
  remove,
  rowOf,
  serverAfter,
  times,
} from './large-replies.test-helper.ts';
import { LISTINGS, recordEncodedNames } from './listings.test-helper.ts';

const nameOf = (index: number, length: number) => `${index}`.padStart(length, 'x');

it.each(LISTINGS)('%s encodes only the names that are new', (_, listing) => {
  const server = serverAfter(...family('/p', 100, 3));
  const zk = new Session(server);
  const names = listing(zk, '/p');
  expect(names).toEqual(times(100, (i) => nameOf(i, 3)));
  const gone = [names[0], names[50], names[99]];
  for (const name of gone) zk.call(Op.delete, { path: `/p/${name}`, version: -1 });
  zk.create('/p/new');
  const encoded = recordEncodedNames();
  expect(listing(zk, '/p')).toEqual([...names.filter((name) => !gone.includes(name)), 'new']);
  expect(encoded).toEqual([1]);
});

it('a multiRead evicts a list only for a long one', () => {
  const parents = times(CHILD_LISTS_MAX + 1, (i) => `/p${i}`);
  const server = serverAfter(
    ...parents.flatMap((path) => family(path, 1, 1)),
    ...family('/long', 257, 3),
  );
  const cache = new ChildListCache(server.state, undefined, 1);
  const isCached = (path: string): boolean => {
    const before = cache.encodedBytes;
    cache.writeChildren(rowOf(server, path), new Writer());
    return cache.encodedBytes > before;
  };
  expect(parents.filter((path) => !isCached(path))).toEqual(parents.slice(-1));
  expect(isCached('/long')).toBe(true);
});

it('a multiRead makes no further copies of a list that is long for the cache', () => {
  const server = serverAfter(...family('/p', 100, 100));
  const parent = rowOf(server, '/p');
  const walked = new Writer();
  server.state.tree.writeChildren(parent, walked);
  const cache = new ChildListCache(server.state, 2 * walked.at);
  const encoded = recordEncodedNames();
  const out = new Writer();
  cache.writeChildren(parent, out);
  expect(out.bytes.subarray(0, out.at)).toEqual(walked.bytes.subarray(0, walked.at));
  expect(encoded).toEqual([]);
  expect(cache.bytes).toBe(0);
});

it('ten children are not cached', () => {
  const server = serverAfter(...family('/p', 10, 3));
  expect(namesOf(server.exchange(server.client(), list('/p'))[0])).toHaveLength(10);
  expect(server.context.childLists.bytes).toBe(0);
});

it('a slow client gets the version of a long list that it read', () => {
  const server = serverAfter(...family('/p', 40, 1_000));
  const [slow, fast] = [server.client(), server.client()];
  // As a socket does, the stream keeps the views that it gets.
  slow.stream.writev = (parts) => parts.map(slow.stream.write).every(Boolean);
  slow.reading = false;
  for (let i = 0; i < 4; i++) {
    slow.send(list('/p'));
    const changes = [remove(`/p/${nameOf(i, 1_000)}`), create(`/p/${nameOf(40 + i, 1_000)}`)];
    server.exchange(fast, ...changes, list('/p'));
  }
  slow.resumeReading();
  expect(server.exchange(slow, list('/p')).map(namesOf)).toEqual(
    times(5, (first) => times(40, (i) => nameOf(first + i, 1_000))),
  );
});

it('a queue is listed without new memory once the earlier replies are sent', () => {
  const server = serverAfter(...family('/p', 40, 1_000));
  const client = server.client();
  const buffers = times(50, (i) => {
    const changes = [remove(`/p/${nameOf(i, 1_000)}`), create(`/p/${nameOf(40 + i, 1_000)}`)];
    server.exchange(client, ...changes, list('/p'));
    return server.context.childLists.namesOf(rowOf(server, '/p'))?.bytes.buffer;
  });
  expect(new Set(buffers).size).toBe(1);
});

it('a list takes no memory for changes that nobody reads, and releases it when it shrinks', () => {
  const server = serverAfter(...family('/p', 100, 4));
  const { childLists } = server.context;
  const client = server.client();
  server.exchange(client, list('/p'));
  const { bytes } = childLists;
  server.exchange(client, ...times(900, (i) => create(`/p/${nameOf(100 + i, 4)}`)));
  server.exchange(client, ...times(960, (i) => remove(`/p/${nameOf(i, 4)}`)));
  expect(childLists.bytes).toBe(bytes);
  expect(namesOf(server.exchange(client, list('/p')).at(-1))).toHaveLength(40);
  expect(childLists.bytes).toBeLessThan(bytes / 2);
});

it.each([
  ['short', 4],
  ['long', 200],
])('a list that grew in steps is right after a large delete, beside %s names', (_, length) => {
  const server = serverAfter(...family('/other', 32, length), ...family('/p', 30, 10));
  const client = server.client();
  const path = (index: number) => `/p/${nameOf(index, 10)}`;
  const listed = (...changes) => namesOf(server.exchange(client, ...changes, list('/p')).at(-1));
  server.exchange(client, list('/other'));
  for (let count = 30; count < 300; count += 10)
    listed(...times(10, (i) => create(path(count + i))));
  const rest = times(100, (i) => nameOf(200 + i, 10));
  expect(listed(...times(200, (i) => remove(path(i))))).toEqual(rest);
  expect(listed(remove(path(210)))).toEqual(rest.toSpliced(10, 1));
});

it('the cache forgets a row that another znode has moved into', () => {
  // /b gets the highest row, and /b/y the one that /gap leaves.
  const before = ['/a', '/a/x', '/gap', '/b'].map((path) => create(path));
  const server = serverAfter(...before, remove('/gap'), create('/b/y'));
  const lists = new ChildListCache(server.state, 1_000, 1);
  const row = rowOf(server, '/a');
  lists.namesOf(row);
  server.exchange(server.client(), remove('/a/x'), remove('/a'));
  server.state.createShrinker().step();
  expect(rowOf(server, '/b')).toBe(row);
  expect(lists.namesOf(row)?.bytes).toEqual(Uint8Array.of(0, 0, 0, 1, 'y'.charCodeAt(0)));
});

it('the cache stays within its size, and keeps the lists in use', () => {
  const paths = ['/a', '/b', '/c', '/huge'];
  const server = serverAfter(
    ...paths.flatMap((path) => family(path, 10, path === '/huge' ? 500 : 96)),
  );
  const lists = new ChildListCache(server.state, 2_500, 1);
  const isCached = (path: string) => {
    const { encodedBytes } = lists;
    lists.namesOf(rowOf(server, path));
    expect(lists.bytes).toBeLessThanOrEqual(2_500);
    return lists.encodedBytes === encodedBytes;
  };
  for (const path of paths) expect([isCached(path), isCached('/a')]).toEqual([false, true]);
  expect(['/huge', '/c', '/b'].map(isCached)).toEqual([false, true, false]);
});

it.each([
  [40 * (16 + 3), Err.ok],
  [40 * (16 + 3) - 1, Err.marshallingError],
  [40 * 16 - 1, Err.marshallingError],
])("a cached list counts towards a limit of %i bytes on Keeper's reads", (bytesMax, code) => {
  const { state, context } = serverAfter(...family('/p', 40, 3));
  const identities = Identities.none;
  const caller = { identities, tenant: null, flags: CommandFlag.skipACL, refused() {} };
  const listings = new KeeperListings(state, caller, context.childLists, bytesMax);
  const out = new Writer();
  expect(listings.filtered(Buffer.from('/p'), ListFilter.all, out)).toBe(code);
  expect([listings.isOverLimit, out.at === 0]).toEqual([code !== Err.ok, code !== Err.ok]);
});
