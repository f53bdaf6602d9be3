import { DecodeError, type Reader } from '../../base/reader.ts';
import { utf8Decode } from '../../base/utf8.ts';
import { Err, Op } from '../../protocol/constants.ts';
import { ListFilter } from '../../protocol/keeper.ts';
import { WatchMode } from '../../replica/watches.ts';
import { Listings, type ListOptions } from '../../state/listings.ts';
import { writeMultiEnd, writeMultiHeader } from '../../state/multi.ts';
import type { State } from '../../state/state.ts';
import type { Caller } from '../caller.ts';
import { exceedsWatchLimit } from '../watch-requests.ts';

/** Listing one child takes about as long as encoding this many bytes. */
const CHILD_COST_BYTES = 128;
const READS: ReadonlySet<number> = new Set([
  Op.exists,
  Op.getData,
  Op.getChildren,
  Op.getChildren2,
  Op.filteredList,
  Op.listWithData,
  Op.listRecursive,
]);

/** One read, alone or in a multiRead. */
interface Read extends ListOptions {
  readonly opcode: number;
  readonly path: Uint8Array;
  readonly watch: boolean;
  readonly limit: number;
}

/** filteredList, listWithData and listRecursive. */
export function keeperList(caller: Caller, reader: Reader, opcode: number): number {
  const read = decodeRead(reader, opcode);
  if (read.watch && exceedsWatchLimit(caller, 1)) return Err.throttledOp;
  const listings = new Listings(caller.context.state, caller);
  const from = caller.replies.writer.at;
  const code = run(caller, listings, read);
  chargeTurn(caller, listings, from);
  if (setsWatch(read, code)) addWatch(caller, read);
  return code;
}

/**
 * Keeper's form of multiRead. It takes more kinds of reads than ZooKeeper's and sets watches, and a
 * part that fails keeps its type and has no body. If the whole request fails, it sets no watch.
 */
export function keeperMultiRead(caller: Caller, reader: Reader): number {
  const reads = decodeMultiRead(reader);
  const watches = reads.filter(({ watch }) => watch).length;
  if (watches > 0 && exceedsWatchLimit(caller, watches, reader.end - reader.at)) {
    return Err.throttledOp;
  }
  const listings = new Listings(caller.context.state, caller);
  const out = caller.replies.writer;
  const from = out.at;
  const watched: Read[] = [];
  for (const read of reads) {
    const type = read.opcode === Op.filteredList ? Op.getChildren2 : read.opcode;
    writeMultiHeader(out, type, Err.ok);
    const bodyAt = out.at;
    const code = run(caller, listings, read);
    out.patchI32(bodyAt - 4, code);
    if (setsWatch(read, code)) watched.push(read);
    if (listings.isOverLimit) break;
  }
  writeMultiEnd(out);
  if (listings.isOverLimit) out.cut(from);
  chargeTurn(caller, listings, from);
  if (listings.isOverLimit) return Err.marshallingError;
  for (const read of watched) addWatch(caller, read);
  return Err.ok;
}

/** Estimates the work of a read or multiRead in bytes, without moving the reader. */
export function keeperReadCost(state: State, reader: Reader, opcode: number): number {
  const from = reader.at;
  try {
    const reads = opcode === Op.multiRead ? decodeMultiRead(reader) : [decodeRead(reader, opcode)];
    return reads.reduce((sum, read) => sum + costOf(state, read), 0);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return 0;
  } finally {
    reader.at = from;
  }
}

function costOf({ tree }: State, { opcode, path, withData, limit }: Read): number {
  const row = tree.find(path, 0, path.length);
  if (row === 0 || opcode === Op.exists) return CHILD_COST_BYTES;
  if (opcode === Op.getData) return CHILD_COST_BYTES + tree.dataLength(row);
  const znodes = limit > 0 ? tree.descendantCount(row) : tree.childCount(row);
  return (znodes + 1) * CHILD_COST_BYTES + (withData ? tree.descendantBytes(row) : 0);
}

function run(caller: Caller, listings: Listings, read: Read): number {
  const { query } = caller.context.state;
  const { opcode, path } = read;
  const out = caller.replies.writer;
  if (opcode === Op.listRecursive) return listings.recursive(path, read.limit, out);
  if (opcode === Op.listWithData) return listings.withData(path, read, out);
  if (opcode === Op.filteredList) return listings.filtered(path, read.filter, out);
  const from = out.at;
  const code = query[PLAIN_READS[opcode] as PlainRead](path, 0, path.length, caller, out);
  listings.spentBytes += out.at - from;
  return code;
}

type PlainRead = 'exists' | 'getData' | 'getChildren' | 'getChildren2';
const PLAIN_READS: Readonly<Record<number, PlainRead>> = {
  [Op.exists]: 'exists',
  [Op.getData]: 'getData',
  [Op.getChildren]: 'getChildren',
  [Op.getChildren2]: 'getChildren2',
};

/** Work that left no bytes in the reply also counts towards the connection's share of the turn. */
function chargeTurn({ replies }: Caller, listings: Listings, bodyAt: number): void {
  replies.encodedBytes += Math.max(listings.spentBytes - (replies.writer.at - bodyAt), 0);
}

function setsWatch({ watch, opcode }: Read, code: number): boolean {
  return watch && (code === Err.ok || (opcode === Op.exists && code === Err.noNode));
}

function addWatch(caller: Caller, { opcode, path }: Read): void {
  const mode = opcode === Op.exists || opcode === Op.getData ? WatchMode.data : WatchMode.child;
  caller.context.replica.watches.add(caller, utf8Decode(path, 0, path.length), mode);
}

function decodeMultiRead(reader: Reader): Read[] {
  const start = reader.at;
  const reads: Read[] = [];
  for (;;) {
    const type = reader.i32();
    const isDone = reader.bool();
    reader.i32();
    if (isDone) break;
    if (!READS.has(type)) throw new DecodeError(`operation ${type} inside a multiRead`);
    reads.push(decodeRead(reader, type));
  }
  reader.at = start;
  return reads;
}

function decodeRead(reader: Reader, opcode: number): Read {
  const from = reader.span();
  if (reader.length < 0) throw new DecodeError('null path');
  const path = reader.bytes.subarray(from, from + reader.length);
  const isRecursive = opcode === Op.listRecursive;
  const hasData = opcode === Op.listWithData;
  return {
    opcode,
    path,
    limit: isRecursive ? reader.i32() >>> 0 : 0,
    watch: !isRecursive && reader.bool(),
    filter: hasData || opcode === Op.filteredList ? reader.u8() : ListFilter.all,
    withStat: hasData && reader.bool(),
    withData: hasData && reader.bool(),
  };
}
