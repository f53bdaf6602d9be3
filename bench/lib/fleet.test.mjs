import { expect, test } from 'vitest';
import { Fields } from '../../test/lib/wire.mjs';
import { replyScanner } from './fleet.mjs';

const reply = (xid, err, bytes) =>
  new Fields()
    .int(16 + bytes)
    .int(xid)
    .long(0)
    .int(err)
    .raw(Buffer.alloc(bytes, 0xff))
    .done();

test('replies are found for every chunk size', () => {
  const stream = Buffer.concat([reply(1, 0, 50), reply(-1, 0, 1), reply(2, -101, 0)]);
  for (let size = 1; size <= stream.length; size++) {
    const found = [];
    const scan = replyScanner((xid, err) => found.push(`${xid} ${err}`));
    for (let at = 0; at < stream.length; at += size)
      scan(Math.min(size, stream.length - at), stream.subarray(at));
    expect(found).toEqual(['1 0', '-1 0', '2 -101']);
  }
});
