// The requests of the mixes. A write is what `encodeWrite` takes, and a read has its type and body.
import { randomBytes } from 'node:crypto';
import { Fields, Flag, OpCode } from '../../test/lib/wire.mjs';

const PERSISTENT_RECURSIVE = 1;
const VALUE_BYTES_MAX = 1_000_000;
/** Random, so that no disk compresses it. */
const NOISE = randomBytes(2 * VALUE_BYTES_MAX);
let values = 0;

/** A value that differs from the ones before it. */
function value(bytes) {
  const from = values++ % VALUE_BYTES_MAX;
  return NOISE.subarray(from, from + bytes);
}

export function create(path, bytes = 0, flags = Flag.persistent) {
  return { kind: 'create', path, data: value(bytes), flags };
}
export const set = (path, bytes) => ({ kind: 'set', path, data: value(bytes), version: -1 });
export const remove = (path) => ({ kind: 'delete', path, version: -1 });
export const check = (path) => ({ kind: 'check', path, version: -1 });
export const multi = (parts) => ({ kind: 'multi', parts });

function readOf(type) {
  return (path, { watch = false } = {}) => {
    return { type, path, body: new Fields().text(path).flag(watch).done() };
  };
}
export const get = readOf(OpCode.getData);
export const exists = readOf(OpCode.exists);
export const list = readOf(OpCode.getChildren);

export function multiRead(reads) {
  const fields = new Fields();
  for (const { type, body } of reads) fields.int(type).flag(false).int(-1).raw(body);
  const body = fields.int(-1).flag(true).int(-1).done();
  return { type: OpCode.multiRead, path: reads[0].path, body };
}

export function watchSubtree(path) {
  const body = new Fields().text(path).int(PERSISTENT_RECURSIVE).done();
  return { type: OpCode.addWatch, path, body };
}

export const times = (count, make = (i) => i) => Array.from({ length: count }, (_, i) => make(i));
/** The name that a sequential create gives its znode. */
export const numbered = (prefix, number) => prefix + String(number).padStart(10, '0');
