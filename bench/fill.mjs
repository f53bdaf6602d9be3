// Fills a server with a large tree.
import assert from 'node:assert/strict';
import { Connection } from '../test/lib/wire.mjs';

const CHILDREN = 1000;
export const DATA = 'x'.repeat(100);

/** Creates /parent-N with 999 children each, until there are at least `znodes`. */
export async function fill(port, znodes) {
  assert(znodes >= 1, '--znodes must be a positive number');
  const connection = await Connection.open(port);
  for (let parent = 0; parent * CHILDREN < znodes; parent++) {
    const parts = Array.from({ length: CHILDREN }, (_, i) => {
      const path = i === 0 ? `/parent-${parent}` : `/parent-${parent}/child-${i}`;
      return { kind: 'create', path, data: DATA, flags: 0 };
    });
    assert.equal((await connection.write({ kind: 'multi', parts })).err, 0);
  }
  await connection.closeSession();
}
