import { KEEPER_READ_BYTES_MAX } from '../../../common/base/limits.ts';
import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import { Err, Op } from '../../../common/protocol/constants.ts';
import { writeMultiEnd } from '../../../core/state/multi.ts';
import type { State } from '../../../core/state/state.ts';
import type { Caller } from '../caller.ts';
import { passedKeeperReadBytesMax } from '../limits/reply-limits.ts';
import { sampleKeeperRead } from '../monitoring/read-sampling.ts';
import { expectedNamesBytes } from '../output/child-lists.ts';
import { LOOKUP_COST_BYTES, ReadBatchExecutor } from './read-batch-executor.ts';
import { decodeReads, type Read } from './read-request.ts';
import { KeeperSlicedRead } from './sliced-read.ts';

/**
 * Keeper's listings and its form of multiRead, which takes more kinds of reads than ZooKeeper's and
 * sets watches. If the whole request fails, it sets no watch.
 */
export function keeperRead(caller: Caller, reader: Reader, xid: number, opcode: number): void {
  const { largeReads, state } = caller.context;
  let body = largeReads.bodyOf(caller);
  if (body === undefined) {
    const from = reader.at;
    // A later write that is already in flight cannot wait for the slices.
    const isPassed = caller.pending.hasWrite;
    const limit = isPassed ? passedKeeperReadBytesMax(caller) : KEEPER_READ_BYTES_MAX;
    const batch = new ReadBatchExecutor(caller, caller, caller.replies.begin(), limit);
    const code = runAtOnce(caller, batch, reader, opcode);
    if (code !== 'tooLarge' || isPassed) {
      if (code === 'tooLarge')
        caller.context.refusalLog.note('read-before-write', caller.remoteAddress, { limit });
      caller.replies.end(xid, state.zxid, code === 'tooLarge' ? Err.marshallingError : code);
      sampleKeeperRead(caller, batch.largest?.path ?? null, reader.end - from);
      return;
    }
    caller.replies.abandon();
    caller.replies.output.trim();
    body = Uint8Array.prototype.slice.call(reader.bytes, from, reader.end);
  }
  caller.pending.pushRunning();
  largeReads.run(caller, new KeeperSlicedRead(caller, xid, opcode, body));
}

/** Writes the body of the reply, which has begun. */
function runAtOnce(
  caller: Caller,
  batch: ReadBatchExecutor,
  reader: Reader,
  opcode: number,
): number | 'tooLarge' {
  const { replies } = caller;
  const out = replies.writer;
  const from = out.at;
  let code: number = Err.ok;
  try {
    for (const read of decodeReads(reader, opcode)) {
      code = batch.add(read, opcode);
      if (code !== Err.ok) break;
    }
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    code = Err.marshallingError;
  }
  if (code === Err.ok) code = batch.setWatches();
  if (code !== Err.ok) out.cut(from);
  else if (opcode === Op.multiRead) writeMultiEnd(out);
  // Work that left no bytes in the reply also counts towards the connection's share of the turn.
  replies.encodedBytes += Math.max(batch.listings.spentBytes - (out.at - from), 0);
  return batch.listings.isOverLimit ? 'tooLarge' : code;
}

/** Estimates the work of a read or multiRead in bytes, without moving the reader. */
export function keeperReadCost(caller: Caller, reader: Reader, opcode: number): number {
  const { state, largeReads } = caller.context;
  if (largeReads.bodyOf(caller) !== undefined) return Number.POSITIVE_INFINITY;
  const from = reader.at;
  try {
    let cost = 0;
    for (const read of decodeReads(reader, opcode)) cost += costOf(state, read);
    return cost;
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return 0;
  } finally {
    reader.at = from;
  }
}

function costOf({ tree }: State, { opcode, path, withData, limit }: Read): number {
  const row = tree.find(path, 0, path.length);
  if (row === 0 || opcode === Op.exists) return LOOKUP_COST_BYTES;
  if (opcode === Op.getData) return LOOKUP_COST_BYTES + tree.dataLength(row);
  const znodes = limit > 0 ? tree.descendantCount(row) : tree.childCount(row);
  const listBytes = Math.max(znodes * LOOKUP_COST_BYTES, expectedNamesBytes(tree, row, 0));
  return LOOKUP_COST_BYTES + listBytes + (withData ? tree.descendantBytes(row) : 0);
}
