import { assert } from '../../../common/base/assert.ts';
import { copyBytes, copyWords, sharedViewOf } from '../../../common/base/bytes.ts';
import { Arena } from './arena.ts';
import { type NativeCrc32, TreeDigest } from './digest.ts';
import {
  ACL_ID,
  AVERSION,
  BLOB,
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
  FLAG_FRESH,
  FLAG_SNAPSHOT,
  FLAG_SYSTEM,
  FLAG_TOUCHED,
  FLAG_UNDO,
  LIST,
  LIST_NEXT,
  LONG_NAME,
  MTIME,
  MZXID,
  NAME_IS_LONG,
  NAME_SHIFT,
  NEXT_SIBLING,
  OFFSET_MASK,
  OWNER_HIGH,
  OWNER_LOW,
  PARENT,
  PATH_HASH,
  PREVIOUS_SIBLING,
  PZXID,
  ROOT_HASH,
  ROW_FLOATS,
  ROW_IN_CHUNK,
  ROW_WORDS,
  ROWS_PER_CHUNK_LOG2,
  type Row,
} from './layout.ts';
import { LinkedRowLists } from './lists.ts';
import { NameAndDataReader } from './names.ts';
import type { TreeParts, TreeTotals } from './parts.ts';
import { PathHasher } from './path-hasher.ts';
import { PathIndex } from './path-index.ts';
import { RemovedRows } from './removed-rows.ts';
import { ZnodeRows } from './rows.ts';
import { TreeSnapshot } from './snapshot.ts';
import { isSystemParent } from './system.ts';
import { UndoJournal } from './undo.ts';
import { ZnodeReader } from './znodes.ts';

const SLASH = 0x2f;
const NO_BYTES = new Uint8Array(0);

export interface TreeOptions {
  /** Key of the path hash: random, so that no client can choose paths that collide. */
  readonly seed: readonly [number, number];
  /** The memory use at which `isFull` becomes true. */
  readonly maxBytes?: number;
  /**
   * If false, the loader checks a snapshot's structure but trusts its times, name characters and
   * digests, which saves a third of the time. For snapshots whose checksums are already verified.
   */
  readonly verifyContent?: boolean;
  /** The caller does not reuse the memory of a snapshot's slices, so the tree may keep it. */
  readonly keepsSlices?: boolean;
  /** The size from which a tree leaves slabs in those slices, so that tests need no large one. */
  readonly borrowingBytesMin?: number;
  /** The lowest row and chunk numbers, so that tests can reach large ones. */
  readonly firstRow?: Row;
  readonly firstChunk?: number;
}

/** The znodes. `README.md` describes their layout in memory. */
export class Tree extends ZnodeReader implements TreeParts {
  readonly root: Row;
  /** Znodes, the root included. */
  count = 0;
  /** Bytes of all full paths and data. */
  dataBytes = 0;
  readonly maxBytes: number;
  /** This server's secret key for hashing paths. */
  readonly seed: readonly [number, number];
  /** Scans that keep rows while they pause. No znode moves to another row while there are any. */
  pausedScans = 0;
  /** Counts the calls of `abortScans`. A scan must fail if this changes during its pause. */
  scanAborts = 0;
  /** Called by `abortScans`, for scans that cannot fail: they must read their remaining rows. */
  readonly beforeScanAbort: Set<() => void> = new Set();
  /** Counts the cursors given to clients that name a row. A move of any znode ends them all. */
  rowCursors = 0;
  /** Counts the moves of znodes to other rows. */
  rowMoves = 0;
  /** While there are any, no znode may move and no snapshot may begin. */
  readonly removed: RemovedRows;
  /** For this folder only. */
  readonly index: PathIndex;
  readonly lists: LinkedRowLists;
  readonly digest: TreeDigest;
  private readonly undo: UndoJournal;
  private readonly hasher: PathHasher;
  private snapshot: TreeSnapshot | null = null;
  private countBefore = 0;
  private dataBytesBefore = 0;

  constructor(options: TreeOptions, loaded?: TreeParts & TreeTotals) {
    const rows = loaded?.rows ?? new ZnodeRows(options.firstRow ?? 1);
    const arena = loaded?.arena ?? new Arena(options.firstChunk);
    super(loaded?.names ?? new NameAndDataReader(rows, arena));
    this.seed = options.seed;
    this.hasher = new PathHasher(options.seed);
    this.maxBytes = options.maxBytes ?? Number.POSITIVE_INFINITY;
    this.index = loaded?.index ?? new PathIndex(this.rows, this.arena);
    this.lists = loaded?.lists ?? new LinkedRowLists(this.rows);
    this.digest = loaded?.digest ?? new TreeDigest(this.rows, this.names);
    this.undo = new UndoJournal(this);
    this.removed = new RemovedRows(this.rows);
    this.root = loaded?.root ?? this.addRoot();
    if (loaded !== undefined) {
      this.count = loaded.count;
      this.dataBytes = loaded.dataBytes;
    }
  }

  private addRoot(): Row {
    const row = this.place(0, ROOT_HASH, NO_BYTES, 0, 0, NO_BYTES, 0, 0);
    this.count = 1;
    this.dataBytes = 1;
    this.digest.settle();
    return row;
  }

  get bytesUsed(): number {
    const { rows, arena, index, lists } = this;
    return rows.bytesUsed + arena.bytesUsed + index.bytesUsed + lists.bytesUsed;
  }

  get isFull(): boolean {
    return this.bytesUsed >= this.maxBytes;
  }

  /** Speeds up the digest of large values, with the same result. */
  useNativeCrc32(native: NativeCrc32 | undefined): void {
    this.digest.native = native;
  }

  get digestHigh(): number {
    this.digest.settle();
    return this.digest.high;
  }

  get digestLow(): number {
    this.digest.settle();
    return this.digest.low;
  }

  /** The row of the absolute path `bytes[from, to)`; 0 if it is missing or malformed. */
  find(bytes: Uint8Array, from: number, to: number): Row {
    if (to - from === 1 && bytes[from] === SLASH) return this.root;
    const view = sharedViewOf(bytes);
    return this.index.find(this.hasher.ofPath(bytes, view, from, to), view, from, to);
  }

  /** The row of a valid path, or else of its nearest ancestor that exists. */
  findNearest(bytes: Uint8Array, from: number, to: number): Row {
    let row = this.root;
    for (let at = from; at + 1 < to; ) {
      let end = at + 1;
      while (end < to && bytes[end] !== SLASH) end++;
      const child = this.findChild(row, bytes, from, at, end);
      if (child === 0) break;
      row = child;
      at = end;
    }
    return row;
  }

  /** Like `find`, given the path's last slash and the row of its parent. */
  findChild(parent: Row, bytes: Uint8Array, from: number, slash: number, to: number): Row {
    // The root, and malformed paths with an empty name: "/", "//a", "/a/".
    if (slash + 1 === to || slash === from + 1) return this.find(bytes, from, to);
    const parentHash = this.rows.int(parent, PATH_HASH);
    const hash = this.hasher.ofChild(parentHash, bytes, slash + 1, to);
    return this.index.findChild(hash, parent, bytes, slash + 1, to);
  }

  /** Adds a child, which must not exist. The caller updates the parent's cversion and pzxid. */
  insert(
    parent: Row,
    name: Uint8Array,
    nameFrom: number,
    nameTo: number,
    data: Uint8Array,
    dataFrom: number,
    dataLength: number,
    zxid: number,
    timeMs: number,
    ownerHigh: number,
    ownerLow: number,
    acl: number,
  ): Row {
    const rows = this.rows;
    assert(nameTo > nameFrom, 'znode without a name');
    for (let i = nameFrom; i < nameTo; i++) assert(name[i] !== SLASH, 'slash in a name');
    const parentHash = rows.int(parent, PATH_HASH);
    const hash = this.hasher.ofChild(parentHash, name, nameFrom, nameTo);
    const row = this.place(parent, hash, name, nameFrom, nameTo, data, dataFrom, dataLength);
    const floats = rows.floats[row >>> ROWS_PER_CHUNK_LOG2] as Float64Array;
    const at = (row & ROW_IN_CHUNK) * ROW_FLOATS;
    floats[at + CZXID] = zxid;
    floats[at + MZXID] = zxid;
    floats[at + PZXID] = zxid;
    floats[at + CTIME] = timeMs;
    floats[at + MTIME] = timeMs;
    rows.extras.set(row, OWNER_HIGH, ownerHigh);
    rows.extras.set(row, OWNER_LOW, ownerLow);
    rows.setInt(row, ACL_ID, acl);
    this.link(parent, row);
    this.count += 1;
    const size = Math.max(dataLength, 0);
    const nameLength = nameTo - nameFrom;
    this.dataBytes += this.climb(parent, 1, size, nameLength) + nameLength + 1 + size;
    return row;
  }

  /** Allocates and indexes a row with this name and data, and zeros in the other fields. */
  private place(
    parent: Row,
    hash: number,
    name: Uint8Array,
    nameFrom: number,
    nameTo: number,
    data: Uint8Array,
    dataFrom: number,
    dataLength: number,
  ): Row {
    const { rows, arena } = this;
    const row = rows.take();
    const nameLength = nameTo - nameFrom;
    arena.allocate(nameLength + Math.max(dataLength, 0));
    const chunk = arena.chunks[arena.chunk] as Uint8Array;
    copyBytes(name, nameFrom, nameTo, chunk, arena.offset);
    if (dataLength > 0) {
      this.putData(data, dataFrom, dataLength, arena.chunk, arena.offset + nameLength);
    }
    const ints = rows.ints[row >>> ROWS_PER_CHUNK_LOG2] as Int32Array;
    const at = (row & ROW_IN_CHUNK) * ROW_WORDS;
    let flags = (ints[at + BLOB] as number) & (FLAG_TOUCHED | FLAG_UNDO | FLAG_SNAPSHOT);
    if (rows.undoing) flags |= FLAG_FRESH;
    if (isSystemParent(this.names, parent)) flags |= FLAG_SYSTEM;
    for (let i = 0; i < ROW_WORDS; i++) ints[at + i] = 0;
    ints[at + PARENT] = parent;
    ints[at + PATH_HASH] = hash;
    ints[at + BLOB_CHUNK] = arena.chunk;
    ints[at + BLOB] = arena.offset | flags | (Math.min(nameLength, NAME_IS_LONG) << NAME_SHIFT);
    if (nameLength >= NAME_IS_LONG) rows.extras.set(row, LONG_NAME, nameLength);
    ints[at + DATA_LENGTH] = dataLength;
    this.digest.touchContent(row, dataLength);
    assert(this.index.insert(hash, row), 'znode already exists');
    return row;
  }

  private link(parent: Row, row: Row): void {
    const rows = this.rows;
    rows.save(parent);
    const { families } = rows;
    const first = families.get(parent, FIRST_CHILD);
    if (first !== 0) {
      rows.save(first);
      rows.setInt(first, PREVIOUS_SIBLING, row);
    }
    rows.setInt(row, NEXT_SIBLING, first);
    families.set(parent, FIRST_CHILD, row);
    families.set(parent, CHILD_COUNT, families.get(parent, CHILD_COUNT) + 1);
  }

  /**
   * Adjusts the descendant count and sizes of `from` and its ancestors. Returns the length of
   * its path.
   */
  private climb(from: Row, count: number, bytes: number, nameBytes: number): number {
    const rows = this.rows;
    const { families, sizes } = rows;
    let length = 0;
    for (let row = from; row !== 0; row = rows.parent(row)) {
      rows.save(row);
      if (count !== 0) {
        families.set(row, DESCENDANT_COUNT, families.get(row, DESCENDANT_COUNT) + count);
        sizes.addLong(row, DESCENDANT_NAME_BYTES, nameBytes);
      }
      sizes.addLong(row, DESCENDANT_BYTES, bytes);
      if (row !== this.root) length += rows.nameLength(row) + 1;
    }
    return length;
  }

  /**
   * Removes a leaf that is on no list. The caller updates the parent's pzxid. With `keepsRow`, the
   * row stays in `removed` until `freeOneRemoved`.
   */
  remove(row: Row, keepsRow = false): void {
    const rows = this.rows;
    assert(row !== this.root && rows.isLive(row), 'removed the root or a missing znode');
    assert(rows.families.get(row, FIRST_CHILD) === 0, 'removed a znode that has children');
    assert(rows.extras.get(row, LIST) === 0, 'removed a row that is on a list');
    const parent = rows.parent(row);
    rows.save(row);
    this.unlink(parent, row);
    this.count -= 1;
    const size = Math.max(rows.int(row, DATA_LENGTH), 0);
    const nameLength = rows.nameLength(row);
    this.dataBytes -= this.climb(parent, -1, -size, -nameLength) + nameLength + 1 + size;
    this.index.remove(row);
    this.digest.leave(row);
    if (keepsRow) this.removed.add(row, parent);
    else this.free(row);
  }

  /** False if no removed row is left. */
  freeOneRemoved(): boolean {
    if (this.removed.isEmpty) return false;
    this.free(this.removed.shift());
    return true;
  }

  private free(row: Row): void {
    const rows = this.rows;
    this.undo.release(row);
    const kept = FLAG_TOUCHED | FLAG_UNDO | FLAG_SNAPSHOT;
    rows.setInt(row, BLOB, rows.int(row, BLOB) & kept);
    rows.setInt(row, BLOB_CHUNK, 0);
    rows.give(row);
  }

  /**
   * Lists the znode among its siblings as if it had been created last. Not for a tree that is
   * served, because cached child lists rely on the order.
   */
  moveToFront(row: Row): void {
    const parent = this.parent(row);
    this.rows.save(row);
    this.unlink(parent, row);
    this.rows.setInt(row, PREVIOUS_SIBLING, 0);
    // It leaves the children that are yet to be told of a move of their parent.
    this.rows.setInt(row, PARENT, parent);
    this.link(parent, row);
  }

  private unlink(parent: Row, row: Row): void {
    const rows = this.rows;
    const { families } = rows;
    const next = rows.int(row, NEXT_SIBLING);
    const previous = rows.int(row, PREVIOUS_SIBLING);
    rows.save(parent);
    if (row === rows.staleChild) rows.staleChild = next;
    if (next !== 0) {
      rows.save(next);
      rows.setInt(next, PREVIOUS_SIBLING, previous);
    }
    if (previous !== 0) {
      rows.save(previous);
      rows.setInt(previous, NEXT_SIBLING, next);
    } else families.set(parent, FIRST_CHILD, next);
    families.set(parent, CHILD_COUNT, families.get(parent, CHILD_COUNT) - 1);
  }

  /** `length` -1 is null. */
  setData(row: Row, bytes: Uint8Array, from: number, length: number): void {
    const { rows, arena } = this;
    rows.save(row);
    this.digest.touchContent(row, length);
    const ints = rows.ints[row >>> ROWS_PER_CHUNK_LOG2] as Int32Array;
    const at = (row & ROW_IN_CHUNK) * ROW_WORDS;
    const size = Math.max(length, 0);
    const nameLength = rows.nameLength(row);
    const isOwn = !rows.undoing || ((ints[at + BLOB] as number) & FLAG_FRESH) !== 0;
    if (!isOwn || !arena.fits(ints[at + BLOB_CHUNK] as number, nameLength + size)) {
      this.moveName(row, nameLength, size);
    }
    const target = ((ints[at + BLOB] as number) & OFFSET_MASK) + nameLength;
    this.putData(bytes, from, size, ints[at + BLOB_CHUNK] as number, target);
    const growth = size - Math.max(ints[at + DATA_LENGTH] as number, 0);
    if (growth !== 0) this.climb(rows.parent(row), 0, growth, 0);
    this.dataBytes += growth;
    ints[at + DATA_LENGTH] = length;
  }

  private putData(
    bytes: Uint8Array,
    from: number,
    length: number,
    chunk: number,
    at: number,
  ): void {
    const { chunks, views } = this.arena;
    const target = chunks[chunk] as Uint8Array;
    copyWords(sharedViewOf(bytes), from, from + length, target, views[chunk] as DataView, at);
  }

  /** Moves the row's name to a new blob, with space for `size` bytes of data after it. */
  private moveName(row: Row, nameLength: number, size: number): void {
    const { rows, arena } = this;
    const ints = rows.ints[row >>> ROWS_PER_CHUNK_LOG2] as Int32Array;
    const at = (row & ROW_IN_CHUNK) * ROW_WORDS;
    const old = arena.chunks[ints[at + BLOB_CHUNK] as number] as Uint8Array;
    const word = ints[at + BLOB] as number;
    const from = word & OFFSET_MASK;
    arena.allocate(nameLength + size);
    const { chunk, offset } = arena;
    copyBytes(old, from, from + nameLength, arena.chunks[chunk] as Uint8Array, offset);
    this.undo.release(row);
    const fresh = rows.undoing ? FLAG_FRESH : 0;
    ints[at + BLOB_CHUNK] = chunk;
    ints[at + BLOB] = (word & ~OFFSET_MASK) | offset | fresh;
  }

  setModified(row: Row, version: number, zxid: number, timeMs: number): void {
    this.setVersion(row, version);
    const floats = this.rows.floats[row >>> ROWS_PER_CHUNK_LOG2] as Float64Array;
    const at = (row & ROW_IN_CHUNK) * ROW_FLOATS;
    floats[at + MZXID] = zxid;
    floats[at + MTIME] = timeMs;
  }

  setMzxid(row: Row, zxid: number): void {
    this.setFloat(row, MZXID, zxid);
  }

  setPzxid(row: Row, zxid: number): void {
    this.setFloat(row, PZXID, zxid);
  }

  setCtime(row: Row, timeMs: number): void {
    this.setFloat(row, CTIME, timeMs);
  }

  setMtime(row: Row, timeMs: number): void {
    this.setFloat(row, MTIME, timeMs);
  }

  setVersion(row: Row, version: number): void {
    this.rows.save(row);
    this.digest.touchStat(row);
    this.rows.setInt(row, DATA_VERSION, version);
  }

  setCversion(row: Row, version: number): void {
    this.rows.save(row);
    this.digest.touchStat(row);
    this.rows.families.set(row, CVERSION, version);
  }

  setAversion(row: Row, version: number): void {
    this.rows.save(row);
    this.digest.touchStat(row);
    this.rows.extras.set(row, AVERSION, version);
  }

  setOwner(row: Row, high: number, low: number): void {
    this.rows.save(row);
    this.digest.touchStat(row);
    this.rows.extras.set(row, OWNER_HIGH, high);
    this.rows.extras.set(row, OWNER_LOW, low);
  }

  setAcl(row: Row, acl: number): void {
    this.rows.save(row);
    this.rows.setInt(row, ACL_ID, acl);
  }

  private setFloat(row: Row, field: number, value: number): void {
    this.rows.save(row);
    this.digest.touchStat(row);
    this.rows.setFloat(row, field, value);
  }

  newList(): number {
    return this.lists.make();
  }

  /** The list must be empty. */
  dropList(list: number): void {
    this.lists.drop(list);
  }

  listAdd(list: number, row: Row): void {
    this.lists.add(list, row);
  }

  listRemove(list: number, row: Row): void {
    this.lists.remove(list, row);
  }

  listFirst(list: number): Row {
    return this.lists.first(list);
  }

  listNext(row: Row): Row {
    return this.rows.extras.get(row, LIST_NEXT);
  }

  listSize(list: number): number {
    return this.lists.size(list);
  }

  /** Lets znodes move although scans are paused. */
  abortScans(): void {
    for (const read of this.beforeScanAbort) read();
    this.beforeScanAbort.clear();
    this.pausedScans = 0;
    this.scanAborts++;
  }

  begin(): void {
    this.undo.begin();
    this.countBefore = this.count;
    this.dataBytesBefore = this.dataBytes;
  }

  commit(): void {
    this.undo.commit();
  }

  rollback(): void {
    this.undo.rollback();
    this.count = this.countBefore;
    this.dataBytes = this.dataBytesBefore;
  }

  /** To be called after each command. */
  settle(): void {
    this.digest.settleMany();
  }

  /** Starts a snapshot of the tree as it is now. Only one may be in progress. */
  beginSnapshot(): TreeSnapshot {
    assert(!this.isImaging, 'a snapshot is already in progress');
    assert(this.removed.isEmpty, 'snapshot started before removed rows were freed');
    this.digest.settle();
    this.snapshot = new TreeSnapshot(this, this, this.movableBytes);
    return this.snapshot;
  }

  get isImaging(): boolean {
    return this.snapshot !== null && !this.snapshot.isOver;
  }

  /**
   * Compaction temporarily doubles the memory of the blobs that it moves, which must not fill the
   * tree. A nearly full tree still moves a little, or it would never shrink.
   */
  get movableBytes(): number {
    const { bytesUsed } = this;
    return Math.max((this.maxBytes - bytesUsed) / 2, bytesUsed / 32);
  }
}
