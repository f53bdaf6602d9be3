import { describe, expect, it } from 'vitest';
import { Reader } from '../../base/reader.ts';
import { Err, Op, Perm } from '../../protocol/constants.ts';
import { replies, request } from '../server.test-helper.ts';
import type { TestServer } from '../test-server.test-helper.ts';
import { ChildListCache } from './child-lists.ts';
import {
  create,
  family,
  get,
  list,
  namesOf,
  serverAfter,
  set,
} from './large-replies.test-helper.ts';

const remove = (path: string) =>
  request(5, Op.delete, (writer) => {
    writer.ustring(path);
    writer.i32(-1);
  });
const rowOf = ({ state }: TestServer, path: string) =>
  state.find(Buffer.from(path), 0, path.length);

it('a slow client gets the version of a large value that it read', () => {
  const [a, b, c, d] = [...'abcd'].map((letter) => letter.repeat(300_000));
  const server = serverAfter(create('/a', a));
  const [slow, writer] = [server.client(), server.client()];
  slow.reading = false;
  for (const writes of [
    [set('/a', b)],
    [remove('/a'), create('/a', c)],
    [set('/a', d), set('/a', d)],
  ]) {
    slow.send(get('/a'));
    writer.send(Buffer.concat(writes));
    server.clock.settle();
  }
  slow.resumeReading();
  const values = server.exchange(slow, get('/a')).map(({ body }) => new Reader(body).ustring());
  expect(values.map((value) => [a, b, c, d].indexOf(value ?? ''))).toEqual([0, 1, 2, 3]);
});

describe.each([10, 1_000])('a cached list of names of %i characters', (nameLength) => {
  it('follows creates and deletes', () => {
    const server = serverAfter(...family('/p', 40, nameLength));
    const requests = [
      create('/p/a'),
      list('/p'),
      remove('/p/a'),
      create('/p/b'),
      list('/p'),
      remove('/p/b'),
      list('/p'),
    ];
    const lists = server.exchange(server.client(), ...requests).filter(({ xid }) => xid === 4);
    expect(lists.map((reply) => namesOf(reply).filter((name) => name?.length === 1))).toEqual([
      ['a'],
      ['b'],
      [],
    ]);
  });

  it('follows creates after cversion has reached its maximum', () => {
    const server = serverAfter(...family('/p', 40, nameLength));
    server.state.tree.setCversion(rowOf(server, '/p'), 2 ** 31 - 1);
    const [before, , after] = server.exchange(
      server.client(),
      list('/p'),
      create('/p/a'),
      list('/p'),
    );
    expect([namesOf(before).length, namesOf(after).length]).toEqual([40, 41]);
  });

  it('comes with the current stat, and only if the current ACL allows it', () => {
    const server = serverAfter(...family('/p', 40, nameLength));
    const restrict = request(6, Op.setACL, (writer) => {
      writer.ustring('/p');
      writer.i32(1);
      writer.i32(Perm.read);
      writer.ustring('digest');
      writer.ustring('user:hash');
      writer.i32(-1);
    });
    const peer = server.client();
    server.exchange(peer, list('/p'), set('/p', 'new'), list('/p'), restrict, list('/p'));
    const [, written, listed, , refused] = replies(peer);
    expect(listed?.body.slice(-68)).toEqual(written?.body);
    expect([refused?.err, refused?.body.length]).toEqual([Err.noAuth, 0]);
  });
});

it('the list cache forgets a row that another znode has moved into', () => {
  // /b gets the highest row, and /b/y the one that /gap leaves.
  const before = ['/a', '/a/x', '/gap', '/b'].map((path) => create(path));
  const server = serverAfter(...before, remove('/gap'), create('/b/y'));
  const { tree } = server.state;
  const lists = new ChildListCache(tree);
  const row = rowOf(server, '/a');
  // As if one multi had created both children.
  tree.setPzxid(row, tree.pzxid(rowOf(server, '/b')));
  lists.encode(row);
  server.exchange(server.client(), remove('/a/x'), remove('/a'));
  server.state.createShrinker().step();
  expect(rowOf(server, '/b')).toBe(row);
  expect(lists.find(row)).toBeNull();
});

it('the list cache stays within its size, and keeps the lists in use', () => {
  const paths = ['/a', '/b', '/c', '/huge'];
  const server = serverAfter(
    ...paths.flatMap((path) => family(path, 10, path === '/huge' ? 500 : 96)),
  );
  const rows = paths.map((path) => rowOf(server, path));
  const lists = new ChildListCache(server.state.tree, 2_500);
  for (const row of rows) {
    lists.encode(row);
    lists.find(rowOf(server, '/a'));
  }
  expect(rows.map((row) => lists.find(row) !== null)).toEqual([true, false, true, false]);
  expect(lists.bytes).toBe(2 * 1_004);
});
