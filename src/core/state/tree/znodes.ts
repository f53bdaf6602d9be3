import { setI64 } from '../../../common/base/bytes.ts';
import { utf8Decode } from '../../../common/base/utf8.ts';
import { Writer } from '../../../common/base/writer.ts';
import { STAT_BYTES } from '../../../common/protocol/constants.ts';
import { type Arena, SLAB_MAX_BYTES } from './arena.ts';
import type { SharedValue } from './large-blobs.ts';
import {
  ACL_ID,
  AVERSION,
  BLOB_CHUNK,
  CHILD_COUNT,
  CTIME,
  CVERSION,
  CZXID,
  DATA_LENGTH,
  DATA_VERSION,
  DESCENDANT_BYTES,
  DESCENDANT_COUNT,
  DESCENDANT_NAME_BYTES,
  FIRST_CHILD,
  MTIME,
  MZXID,
  NEXT_SIBLING,
  OWNER_HIGH,
  OWNER_LOW,
  PATH_HASH,
  PZXID,
  ROW_FLOATS,
  ROW_IN_CHUNK,
  ROW_WORDS,
  ROWS_PER_CHUNK_LOG2,
  type Row,
} from './layout.ts';
import type { NameAndDataReader } from './names.ts';
import type { ZnodeRows } from './rows.ts';

const SLASH = 0x2f;
const CONTAINER_OWNER_HIGH: number = 0x80000000 | 0;
const TTL_TOP_BYTE = 0xff;

/** What can be read of a znode, given its row. */
export abstract class ZnodeReader {
  /** A new buffer for each path would cost more than the path. */
  private readonly pathWriter = new Writer();
  abstract readonly root: Row;
  /** These three are for this folder only. */
  readonly rows: ZnodeRows;
  readonly arena: Arena;
  readonly names: NameAndDataReader;

  constructor(names: NameAndDataReader) {
    this.rows = names.rows;
    this.arena = names.arena;
    this.names = names;
  }

  /** Every znode has a row in [firstRow, endRow). The parent of a free row is negative. */
  get firstRow(): Row {
    return this.rows.first;
  }

  get endRow(): Row {
    return this.rows.end;
  }

  /** True if the row holds a znode. It may be any number. */
  isLive(row: Row): boolean {
    return this.rows.isLive(row);
  }

  parent(row: Row): Row {
    return this.rows.parent(row);
  }

  firstChild(row: Row): Row {
    return this.rows.families.get(row, FIRST_CHILD);
  }

  nextSibling(row: Row): Row {
    return this.rows.int(row, NEXT_SIBLING);
  }

  childCount(row: Row): number {
    return this.rows.families.get(row, CHILD_COUNT);
  }

  descendantCount(row: Row): number {
    return this.rows.families.get(row, DESCENDANT_COUNT);
  }

  /** Data of all descendants together. */
  descendantBytes(row: Row): number {
    return this.rows.sizes.getLong(row, DESCENDANT_BYTES);
  }

  descendantNameBytes(row: Row): number {
    return this.rows.sizes.getLong(row, DESCENDANT_NAME_BYTES);
  }

  /** Its key is random, so it differs between servers. */
  pathHash(row: Row): number {
    return this.rows.int(row, PATH_HASH);
  }

  czxid(row: Row): number {
    return this.rows.float(row, CZXID);
  }

  mzxid(row: Row): number {
    return this.rows.float(row, MZXID);
  }

  pzxid(row: Row): number {
    return this.rows.float(row, PZXID);
  }

  ctime(row: Row): number {
    return this.rows.float(row, CTIME);
  }

  mtime(row: Row): number {
    return this.rows.float(row, MTIME);
  }

  version(row: Row): number {
    return this.rows.int(row, DATA_VERSION);
  }

  /** Children ever created, as ZooKeeper persists it. */
  cversion(row: Row): number {
    return this.rows.families.get(row, CVERSION);
  }

  aversion(row: Row): number {
    return this.rows.extras.get(row, AVERSION);
  }

  ownerHigh(row: Row): number {
    return this.rows.extras.get(row, OWNER_HIGH);
  }

  ownerLow(row: Row): number {
    return this.rows.extras.get(row, OWNER_LOW);
  }

  acl(row: Row): number {
    return this.rows.int(row, ACL_ID);
  }

  /** -1 for null. */
  dataLength(row: Row): number {
    return this.rows.int(row, DATA_LENGTH);
  }

  nameLength(row: Row): number {
    return this.rows.nameLength(row);
  }

  /** Orders names by length, then by their bytes. */
  compareNames(a: Row, b: Row): number {
    const { names } = this;
    const length = this.nameLength(a);
    const bytesA = names.bytes(a);
    const bytesB = names.bytes(b);
    const fromA = names.offset(a);
    const fromB = names.offset(b);
    let difference = length - this.nameLength(b);
    for (let i = 0; difference === 0 && i < length; i++)
      difference = (bytesA[fromA + i] as number) - (bytesB[fromB + i] as number);
    return difference;
  }

  writeName(row: Row, writer: Writer): void {
    this.names.writeName(row, writer);
  }

  writePath(row: Row, writer: Writer): void {
    if (row === this.root) writer.u8(SLASH);
    else this.names.writePath(row, writer);
  }

  writeData(row: Row, writer: Writer): void {
    this.names.writeData(row, writer);
  }

  /** The data without a copy, for one more reader. Null unless it is large. */
  sharedData(row: Row): SharedValue | null {
    const length = this.dataLength(row);
    if (length <= SLAB_MAX_BYTES) return null;
    const from = this.nameLength(row);
    return this.arena.share(this.rows.int(row, BLOB_CHUNK), from, from + length);
  }

  /** The children's names, oldest first, as a jute vector of strings. */
  writeChildren(row: Row, writer: Writer): void {
    writer.i32(this.childCount(row));
    this.names.writeSiblingsReversed(this.firstChild(row), writer);
  }

  pathString(row: Row): string {
    const writer = this.pathWriter;
    writer.clear();
    this.writePath(row, writer);
    return utf8Decode(writer.bytes, 0, writer.at);
  }

  /** The 68 bytes of the client's Stat. */
  writeStat(row: Row, writer: Writer): void {
    const { families, extras } = this.rows;
    const ints = this.rows.ints[row >>> ROWS_PER_CHUNK_LOG2] as Int32Array;
    const at = (row & ROW_IN_CHUNK) * ROW_WORDS;
    const length = ints[at + DATA_LENGTH] as number;
    const children = families.get(row, CHILD_COUNT);
    const ownerHigh = extras.get(row, OWNER_HIGH);
    const ownerLow = extras.get(row, OWNER_LOW);
    const isContainer = ownerHigh === CONTAINER_OWNER_HIGH && ownerLow === 0;
    const isSession = !isContainer && ownerHigh >>> 24 !== TTL_TOP_BYTE;
    // All loads come first: after a store through a view, V8 checks every array again.
    const version = ints[at + DATA_VERSION] as number;
    // Creates plus deletes, in 32 bits that wrap.
    const cversion = (families.get(row, CVERSION) * 2 - children) | 0;
    const aversion = extras.get(row, AVERSION);
    const floats = this.rows.floats[row >>> ROWS_PER_CHUNK_LOG2] as Float64Array;
    const float = (row & ROW_IN_CHUNK) * ROW_FLOATS;
    const czxid = floats[float + CZXID] as number;
    const mzxid = floats[float + MZXID] as number;
    const ctime = floats[float + CTIME] as number;
    const mtime = floats[float + MTIME] as number;
    const pzxid = floats[float + PZXID] as number;
    writer.reserve(STAT_BYTES);
    const { view, at: to } = writer;
    setI64(view, to, czxid);
    setI64(view, to + 8, mzxid);
    setI64(view, to + 16, ctime);
    setI64(view, to + 24, mtime);
    view.setInt32(to + 32, version);
    view.setInt32(to + 36, cversion);
    view.setInt32(to + 40, aversion);
    view.setInt32(to + 44, isSession ? ownerHigh : 0);
    view.setInt32(to + 48, isSession ? ownerLow : 0);
    view.setInt32(to + 52, Math.max(length, 0));
    view.setInt32(to + 56, children);
    setI64(view, to + 60, pzxid);
    writer.at = to + STAT_BYTES;
  }
}
