import {
  CLIENT_OUTPUT_BYTES_MIN,
  CONNECTION_BYTES_PER_TURN,
  OUTPUT_HIGH_WATER_BYTES,
  REQUESTS_DEFERRED_MAX,
} from '../../../common/base/limits.ts';
import type { Reader } from '../../../common/base/reader.ts';
import { Op, STAT_BYTES } from '../../../common/protocol/constants.ts';
import { SLAB_MAX_BYTES } from '../../../core/state/tree/arena.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import { LENGTH_BYTES } from '../../../core/state/tree/walked-children.ts';
import type { Caller } from '../caller.ts';
import { keeperReadCost } from '../keeper/reads.ts';
import { expectedNamesBytes } from '../output/child-lists.ts';
import { SHARED_BYTES_MIN } from '../output/reply-writer.ts';

export interface ReadCost {
  /** The expected size of the reply. */
  readonly replyBytes: number;
  /** The size of its data, or more if that is uncertain. It limits how many reads are deferred. */
  readonly riskBytes: number;
  /** The read takes about a connection's share of a turn. */
  readonly isCostly: boolean;
}

/** Encoding a list of this many children takes about a connection's share of a turn. */
const WIDE_CHILDREN_MIN = 4_096;
const CHILD_NAME_BYTES_MIN = 32;
/** The header with a wide xid, a length and a stat. */
const OVERHEAD_BYTES = 28 + STAT_BYTES;
/** A reply of unknown size counts so much that only REQUESTS_DEFERRED_MAX of them are deferred. */
const UNKNOWN_BYTES = OUTPUT_HIGH_WATER_BYTES / REQUESTS_DEFERRED_MAX;

/** Estimates a request from the current tree. The reader stays at the request's body. */
export function costOfRead(caller: Caller, reader: Reader, opcode: number): ReadCost {
  const { tree } = caller.context.state;
  switch (opcode) {
    case Op.ping:
    case Op.exists:
      return knownCost(0);
    case Op.sync:
      return knownCost(reader.remaining);
    case Op.getData: {
      const row = rowOf(caller, reader);
      // A server that lags may be about to create the znode, with data of any size.
      if (row === 0) return roughCost(0, false);
      // Any of the connection's pending writes may replace the data.
      const writtenBytes = Math.min(caller.pending.largestWriteBytes, UNKNOWN_BYTES);
      return knownCost(Math.max(tree.dataLength(row), writtenBytes));
    }
    case Op.getChildren:
    case Op.getChildren2:
    case Op.getExact: {
      const row = rowOf(caller, reader);
      const children = row === 0 ? 0 : tree.childCount(row);
      const dataBytes = row !== 0 && opcode === Op.getExact ? tree.dataLength(row) : 0;
      const namesBytes = row === 0 ? 0 : expectedNamesBytes(tree, row, CHILD_NAME_BYTES_MIN);
      return roughCost(dataBytes + namesBytes, children >= WIDE_CHILDREN_MIN);
    }
    case Op.getACL: {
      const row = rowOf(caller, reader);
      const { acls } = caller.context.state;
      return roughCost(row === 0 ? 0 : acls.get(tree.acl(row)).encoded.length, false);
    }
    case Op.getEphemerals:
      return roughCost(ephemeralsBytes(caller), false);
    case Op.multiRead:
    case Op.filteredList:
    case Op.listWithData:
    case Op.listRecursive: {
      const bytes = keeperReadCost(caller, reader, opcode);
      const isKeepers = opcode !== Op.multiRead || caller.hasReadKeeperFlags;
      return roughCost(bytes, isKeepers && bytes >= CONNECTION_BYTES_PER_TURN);
    }
    default:
      return roughCost(0, false);
  }
}

/** What the reply is expected to add to the server's memory: its size, less what it shares. */
export function addedBytesOfRead(caller: Caller, reader: Reader, opcode: number): number {
  let bytes = costOfRead(caller, reader, opcode).replyBytes;
  const hasData = opcode === Op.getData || opcode === Op.getExact;
  const hasNames =
    opcode === Op.getChildren || opcode === Op.getChildren2 || opcode === Op.getExact;
  const row = bytes > SHARED_BYTES_MIN && (hasData || hasNames) ? rowOf(caller, reader) : 0;
  if (row === 0) return bytes;
  const { tenant, context } = caller;
  const { tree } = context.state;
  if (hasData && tree.dataLength(row) > SLAB_MAX_BYTES && !context.replyMemory.hasOrphanOf(row))
    bytes -= tree.dataLength(row);
  if (hasNames && context.childLists.cachedBytesOf(row) >= SHARED_BYTES_MIN) {
    const hides = tenant?.policy.trie.ofRow(tree, row)?.hidesChildren(tenant) === true;
    if (!hides) bytes -= expectedNamesBytes(tree, row, CHILD_NAME_BYTES_MIN);
  }
  return Math.max(bytes, OVERHEAD_BYTES);
}

function knownCost(bytes: number): ReadCost {
  return { replyBytes: OVERHEAD_BYTES + bytes, riskBytes: bytes, isCostly: false };
}

function roughCost(estimate: number, isCostly: boolean): ReadCost {
  const bytes = Math.min(estimate, CLIENT_OUTPUT_BYTES_MIN);
  const riskBytes = Math.max(bytes, UNKNOWN_BYTES);
  return { replyBytes: OVERHEAD_BYTES + bytes, riskBytes, isCostly };
}

/** A session's ephemeral znodes usually have paths of similar length. */
function ephemeralsBytes({ attachment, context }: Caller): number {
  const { sessions, tree } = context.state;
  const session = attachment === null ? undefined : sessions.get(attachment.high, attachment.low);
  const count = session === undefined ? 0 : tree.listSize(session.list);
  if (session === undefined || count === 0) return 0;
  return count * (LENGTH_BYTES + tree.names.pathLength(tree.listFirst(session.list)));
}

/** The znode whose path begins the request; 0 if it does not exist or the path is malformed. */
function rowOf({ context }: Caller, reader: Reader): Row | 0 {
  const length = reader.remaining >= 4 ? reader.view.getInt32(reader.at) : 0;
  if (length <= 0 || length > reader.remaining - 4) return 0;
  return context.state.find(reader.bytes, reader.at + 4, reader.at + 4 + length);
}
