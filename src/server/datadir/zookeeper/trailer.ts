import { sameBytes } from '../../../common/base/bytes.ts';
import { DecodeError, Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import type { Secrets } from '../../../common/io/secrets.ts';
import { ApplyContext } from '../../../core/state/context.ts';
import { EnsembleState } from '../../../core/state/ensemble.ts';
import { findPath } from '../../../core/state/policy/subtrees.ts';
import type { State, StateOptions } from '../../../core/state/state.ts';
import { nextInPreorder } from '../../../core/state/tree/preorder.ts';
import { genesisEntry } from '../../cluster/bootstrap/genesis.ts';
import { replay } from '../../replica/replay.ts';
import { GENESIS_HASH } from '../../storage/log/record.ts';
import { convert } from './conversion.ts';
import { Transaction } from './transaction.ts';
import { TreeBuilder } from './tree-builder.ts';

/**
 * A preloading server writes its first snapshot before ZooKeeper stops, and appends the rest:
 * ```
 * snapshot := state-slice* "QTRAILER" trailer       (the marker is a slice of its own)
 * trailer  := version:i32 containers:i32 ttls:i32 owners:i32 owner* (transaction:buffer)* end
 * owner    := high:i32 low:i32 list:i32 isOpen:bool timeoutMs:i32
 * end      := -1:i32 lastZxid:f64 firstZxid:f64 genesis:buffer fingerprint:buffer
 * ```
 * Loading repeats `TreeBuilder.apply`, `convert` and genesis, and compares the state digest, so
 * their results are part of this format.
 */
export const TRAILER_MARKER: Uint8Array = Uint8Array.from('QTRAILER', (one) => one.charCodeAt(0));
const VERSION = 1;
const START_BYTES = 16;
const OWNER_BYTES = 17;

/** What turns ZooKeeper's last state into Quoll's first. */
export interface TrailerCompletion {
  readonly lastZxid: number;
  readonly firstZxid: number;
  /** The body of the genesis entry; null for a standalone server. */
  readonly genesis: Uint8Array | null;
}

export interface Completed {
  readonly state: State;
  readonly warnings: readonly string[];
  /** The end of the trailer. */
  readonly end: Uint8Array;
}

/** No slice of a state is this short. */
export function isTrailerMarker(slice: Uint8Array): boolean {
  return sameBytes(slice, TRAILER_MARKER);
}

export function encodeTrailerStart({ context, owners }: TreeBuilder): Uint8Array {
  const writer = new Writer();
  for (const value of [VERSION, context.lists.containers, context.lists.ttls, owners.size])
    writer.i32(value);
  for (const { high, low, list, timeoutMs } of owners.values()) {
    for (const value of [high, low, list]) writer.i32(value);
    writer.bool(timeoutMs !== null);
    writer.i32(timeoutMs ?? 0);
  }
  return writer.written();
}

export function encodeTransaction(writer: Writer, { bytes, from, to }: Transaction): void {
  writer.i32(to - from);
  writer.raw(bytes, from, to);
}

/** Takes time in proportion to the sessions and quotas. The builder is unusable afterwards. */
export function complete(
  builder: TreeBuilder,
  { lastZxid, firstZxid, genesis }: TrailerCompletion,
  secrets: Secrets,
): Completed {
  const { state, warnings } = convert(builder, lastZxid, secrets, false);
  state.zxid = firstZxid;
  // The entry is in no log, so its checksums and proposer do not matter.
  const sums = { crc: () => 0, chain: () => GENESIS_HASH };
  if (genesis !== null) replay(state, [genesisEntry(sums, 0, genesis)]);
  const end = new Writer();
  end.i32(-1);
  end.f64(lastZxid);
  end.f64(firstZxid);
  end.buffer(genesis);
  end.buffer(fingerprintOf(state, secrets));
  return { state, warnings, end: end.written() };
}

/** Applies transactions and an end. Throws DecodeError unless that gives the writer's state. */
export function completeFrom(
  reader: Reader,
  builder: TreeBuilder,
  apply: (transaction: Transaction) => void,
  secrets: Secrets,
): Completed {
  applyBuffered(reader, apply);
  if (reader.i32() >= 0) throw new DecodeError('truncated transaction');
  const expected = reader.bytes.subarray(reader.at - 4, reader.end);
  const completion = { lastZxid: reader.f64(), firstZxid: reader.f64(), genesis: reader.buffer() };
  const completed = complete(builder, completion, secrets);
  if (!sameBytes(completed.end, expected)) throw new DecodeError('state fingerprint mismatch');
  return completed;
}

/** Stops before the end, or before a transaction that is incomplete. */
function applyBuffered(reader: Reader, apply: (transaction: Transaction) => void): void {
  const transaction = new Transaction();
  const body = new Reader();
  while (reader.remaining >= 4) {
    const length = reader.view.getInt32(reader.at);
    if (length < 0 || length > reader.remaining - 4) return;
    const from = reader.span();
    body.reset(reader.bytes, reader.view, from, reader.at);
    transaction.decode(body);
    apply(transaction);
  }
}

/** Applies a trailer slice by slice, because it may hold millions of transactions. */
export class SnapshotTrailerLoader {
  private readonly base: State;
  private readonly options: StateOptions;
  private readonly secrets: Secrets;
  private readonly unread = new Writer();
  private builder: TreeBuilder | null = null;

  /** `base` is the state that precedes the marker. */
  constructor(base: State, options: StateOptions, secrets: Secrets) {
    this.base = base;
    this.options = options;
    this.secrets = secrets;
  }

  accept(slice: Uint8Array): void {
    const { unread } = this;
    unread.raw(slice);
    const reader = new Reader(unread.written());
    this.builder ??= decodeTrailerStart(reader, this.base, this.options);
    const { builder } = this;
    if (builder === null) return;
    applyBuffered(reader, (one) => builder.apply(one));
    unread.bytes.copyWithin(0, reader.at, reader.end);
    unread.at = reader.remaining;
  }

  finish(): State {
    const { builder, unread, secrets } = this;
    if (builder === null) throw new DecodeError('snapshot trailer is truncated');
    const reader = new Reader(unread.written());
    return completeFrom(reader, builder, (one) => builder.apply(one), secrets).state;
  }
}

/** Null if more bytes are needed. */
function decodeTrailerStart(
  reader: Reader,
  { tree, acls, sessions }: State,
  options: StateOptions,
): TreeBuilder | null {
  if (reader.remaining < START_BYTES) return null;
  const version = reader.i32();
  if (version !== VERSION) throw new DecodeError(`unsupported snapshot trailer format ${version}`);
  const lists = { containers: reader.i32(), ttls: reader.i32() };
  const owners = reader.i32();
  if (reader.remaining < owners * OWNER_BYTES) return null;
  const context = new ApplyContext(tree, lists, acls, sessions, new EnsembleState());
  const builder = new TreeBuilder(options, context);
  builder.isSorted = true;
  for (let count = owners; count > 0; count--) {
    const owner = { high: reader.i32(), low: reader.i32(), list: reader.i32() };
    const isOpen = reader.bool();
    const timeoutMs = reader.i32();
    builder.owners.set(owner.high, owner.low, { ...owner, timeoutMs: isOpen ? timeoutMs : null });
  }
  return builder;
}

/** The state digest, and the znodes below /zookeeper, which it omits. */
function fingerprintOf({ tree, acls, digestHigh, digestLow }: State, secrets: Secrets): Uint8Array {
  const writer = new Writer();
  for (const value of [digestHigh, digestLow, tree.count, tree.dataBytes]) writer.f64(value);
  const top = findPath(tree, '/zookeeper');
  for (let row = top; row !== 0; row = nextInPreorder(tree, row, top)) {
    tree.writePath(row, writer);
    tree.writeStat(row, writer);
    tree.writeData(row, writer);
    writer.raw(acls.get(tree.acl(row)).encoded);
  }
  return secrets.sha256(writer.written());
}
