// Fills a server with a large tree.
import assert from 'node:assert/strict';
import { Connection } from '../../test/lib/wire.mjs';

const CHILDREN = 1000;
export const DATA = 'x'.repeat(100);
/** Half of the default `jute.maxbuffer`, which leaves room for the paths. */
const MULTI_DATA_BYTES = 500_000;

/** The znode that `fill` creates as number `index`, from 0. */
export function pathOf(index) {
  const [parent, child] = [Math.floor(index / CHILDREN), index % CHILDREN];
  return child === 0 ? `/parent-${parent}` : `/parent-${parent}/child-${child}`;
}

/** Creates /parent-N with 999 children each, until there are at least `znodes`. */
export async function fill(port, znodes, data = DATA) {
  assert(znodes >= 1, '--znodes must be a positive number');
  const connection = await Connection.open(port);
  const total = Math.ceil(znodes / CHILDREN) * CHILDREN;
  const perMulti = Math.min(CHILDREN, Math.ceil(MULTI_DATA_BYTES / data.length));
  for (let first = 0; first < total; first += perMulti) {
    const parts = Array.from({ length: Math.min(perMulti, total - first) }, (_, i) => {
      return { kind: 'create', path: pathOf(first + i), data, flags: 0 };
    });
    assert.equal((await connection.write({ kind: 'multi', parts })).err, 0);
  }
  await connection.closeSession();
}
