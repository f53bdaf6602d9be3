import { describe, expect, it } from 'vitest';
import { Reader } from '../../../common/base/reader.ts';
import { Err, Op, Perm } from '../../../common/protocol/constants.ts';
import { replies, request } from '../server.test-helper.ts';
import {
  create,
  family,
  get,
  list,
  namesOf,
  remove,
  rowOf,
  serverAfter,
  set,
} from './large-replies.test-helper.ts';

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
