// The limits on the reads whose reply can be far larger than the znodes that they name.
import {
  EPHEMERALS_REPLY_BYTES_MIN,
  KEEPER_ATOMIC_READ_BYTES_MAX,
  KEEPER_READ_BYTES_MAX,
  MULTI_READ_CONFIGURED_BYTES_MIN,
  MULTI_READ_REPLY_BYTES_MIN,
  MULTI_READ_RESULT_BYTES_DEFAULT,
  OUTPUT_HIGH_WATER_BYTES,
} from '../../../common/base/limits.ts';
import type { Reader } from '../../../common/base/reader.ts';
import { Err, Op } from '../../../common/protocol/constants.ts';
import type { SessionId } from '../../replica/sessions/session-ids.ts';
import type { Caller } from '../caller.ts';
import { leadingPath } from '../monitoring/request-summary.ts';

/** Runs ZooKeeper's form of multiRead, and logs a refusal. */
export function multiReadWithinLimits(caller: Caller, reader: Reader): number {
  const { state, limits, refusalLog, childLists } = caller.context;
  const { query } = state;
  const { opsMax, resultBytesMax } = limits.multiRead;
  const bytesMin =
    resultBytesMax === null ? MULTI_READ_REPLY_BYTES_MIN : MULTI_READ_CONFIGURED_BYTES_MIN;
  const bounds = {
    ops: opsMax,
    resultBytes: resultBytesMax ?? MULTI_READ_RESULT_BYTES_DEFAULT,
    replyBytes: Math.max(bytesMin, caller.context.replyMemory.replyBytesMax),
  };
  const code = query.multiRead(reader, caller, caller.replies.writer, bounds, childLists);
  const exceeded = query.exceededBound;
  if (exceeded === null) return code;
  const path = leadingPath(Op.multiRead, reader.bytes.subarray(query.largestReadAt, reader.end));
  const fields = { operation: 'multiRead', path, limit: bounds[exceeded] };
  const from = caller.remoteAddress;
  if (exceeded === 'ops') refusalLog.note('too-many-reads', from, fields);
  else if (exceeded === 'resultBytes') refusalLog.note('results-too-large', from, fields);
  else refusalLog.note('reply-memory', from, fields);
  return code;
}

/** Runs getEphemerals, and logs a refusal. */
export function ephemeralsWithinLimits(
  caller: Caller,
  { high, low }: SessionId,
  prefix: Uint8Array,
): number {
  const { state, refusalLog } = caller.context;
  const { writer } = caller.replies;
  const limit = Math.max(EPHEMERALS_REPLY_BYTES_MIN, caller.context.replyMemory.replyBytesMax);
  const code = state.query.getEphemerals(
    high,
    low,
    prefix,
    0,
    prefix.length,
    caller,
    writer,
    limit,
  );
  if (code === Err.marshallingError)
    refusalLog.note('reply-memory', caller.remoteAddress, { operation: 'getEphemerals', limit });
  return code;
}

/** The limit of a read of Keeper's that a write follows, so that it cannot run in slices. */
export function passedKeeperReadBytesMax({ context: { replyMemory } }: Caller): number {
  const { spareBytes, replyBytesMax } = replyMemory;
  // A larger reply would only be built to close a connection.
  if (spareBytes < 0) return OUTPUT_HIGH_WATER_BYTES;
  const bytes = Math.min(Math.floor(spareBytes), replyBytesMax, KEEPER_ATOMIC_READ_BYTES_MAX);
  return Math.max(KEEPER_READ_BYTES_MAX, bytes);
}
