import { copyWords, setI64, viewOf } from '../../common/base/bytes.ts';
import { Writer } from '../../common/base/writer.ts';
import {
  ChangeCode,
  checkOfEntry,
  NO_CHECK,
  PositionErr,
  type StreamPosition,
} from '../../common/protocol/changes.ts';
import { Perm, STAT_BYTES } from '../../common/protocol/constants.ts';
import type { Acl } from '../../core/state/acl.ts';
import type { Effects } from '../../core/state/effects.ts';
import type { State } from '../../core/state/state.ts';
import type { Row } from '../../core/state/tree/layout.ts';
import {
  ACL_BYTES_AT,
  BEFORE_BYTES_AT,
  CHECK_AT,
  CODE_AT,
  FIXED_BYTES,
  NO_EFFECT,
  RecordView,
  STAT_AT,
  STAT_END,
  TIME_AT,
  writeZnode,
  ZXID_AT,
} from './record.ts';
import { TreeWalkBookmarks } from './walk.ts';

/** Records are indexed, and evicted, in this many parts. */
const PARTS = 256;
/** A size of 0 ends a lap of the ring. There is always room for it. */
const LAP_END_BYTES = 4;
/**
 * The ring gets its full size when this much is used. V8 answers a buffer of 32 MiB with a full
 * garbage collection, which would delay every start.
 */
const FIRST_BYTES = 4 * 1024 * 1024;
/**
 * The ring is larger than the CPU's caches. Clearing this much ahead of the records loads it in one
 * sweep, so that their many small stores do not each wait for memory.
 */
const PREFETCH_BYTES = 16_384;

/** The address of the first record after a position. */
export interface Mark extends StreamPosition {
  readonly at: number;
}

/**
 * The recent effects of a state, in a ring buffer of fixed size. A record's address counts the
 * bytes of all laps, so it never repeats, and it is valid while `start <= address < end`.
 */
export class ChangeBuffer implements Effects, StreamPosition {
  readonly state: State;
  readonly capacity: number;
  readonly bookmarks: TreeWalkBookmarks;
  /** The address after the last transaction, and that transaction's position. */
  end = 0;
  zxid: number;
  check: number = NO_CHECK;
  /** No ACL has changed after this address. */
  lastAclChangeAt = -1;
  /** Every znode that was created after this address was readable by everyone. */
  lastProtectedCreateAt = -1;
  /** Called after each transaction. */
  onCommit: (() => void) | null = null;
  private readonly ring: Writer;
  private marks: Mark[];
  private nextMarkAt: number;
  /** The address of the ring's first byte in the current lap. */
  private lapAt = 0;
  /** The current lap may be written up to this offset without evicting anything. */
  private freeTo = 0;
  /** The address up to which the free space has been cleared. */
  private prefetchedTo = 0;
  private entryCheck = NO_CHECK;
  /** The current command has more effects than the ring holds. */
  private hasOverflowed = false;

  /** Starts empty, at the state's zxid. Pass it to `state.observe` to fill it. */
  constructor(state: State, capacityBytes: number) {
    this.state = state;
    this.capacity = capacityBytes & ~3;
    this.ring = new Writer(Math.min(this.capacity, FIRST_BYTES));
    this.bookmarks = new TreeWalkBookmarks(state.tree);
    this.zxid = state.zxid;
    this.marks = [{ at: 0, zxid: this.zxid, check: NO_CHECK }];
    this.nextMarkAt = this.capacity / PARTS;
  }

  get start(): number {
    return (this.marks[0] as Mark).at;
  }

  get usedBytes(): number {
    return this.end - this.start;
  }

  /** Every transaction after this position is kept. */
  get oldest(): StreamPosition {
    return this.marks[0] as Mark;
  }

  /** The oldest position after which the records take at most `bytes`. */
  oldestWithin(bytes: number): Mark {
    const { end, zxid, check } = this;
    return this.marks.find(({ at }) => end - at <= bytes) ?? { at: end, zxid, check };
  }

  /** The addresses that split the records into parts of whole transactions, oldest first. */
  get partStarts(): number[] {
    return this.marks.map(({ at }) => at);
  }

  newView(): RecordView {
    return new RecordView(this.ring.bytes);
  }

  /** Points the view at the record with this address. */
  read(at: number, record: RecordView): RecordView {
    let offset = at - this.lapAt;
    record.bytes = this.ring.bytes;
    record.view = this.ring.view;
    record.at = at;
    if (offset < 0) {
      offset += this.capacity;
      if (record.view.getInt32(offset) === 0) {
        offset = 0;
        record.at = this.lapAt;
      }
    }
    record.offset = offset | 0;
    record.next = record.at + record.view.getInt32(offset);
    return record;
  }

  /** The address of the first record after a position, or a `PositionErr`. */
  locate({ zxid, check }: StreamPosition): number {
    const mark = this.marks.findLast((one) => one.zxid <= zxid);
    if (mark === undefined) return PositionErr.tooOld;
    let { at, zxid: foundZxid, check: foundCheck } = mark;
    const record = this.newView();
    while (at < this.end && this.read(at, record).zxid <= zxid) {
      ({ next: at, zxid: foundZxid, check: foundCheck } = record);
    }
    if (foundZxid !== zxid) return PositionErr.foreign;
    if (check === NO_CHECK || check === foundCheck) return at;
    // A snapshot does not say which entry its last transaction was in.
    return foundCheck === NO_CHECK ? PositionErr.tooOld : PositionErr.foreign;
  }

  beginEntry(hash: Uint8Array): void {
    this.entryCheck = checkOfEntry(hash);
  }

  created(row: Row, path: Uint8Array, from: number, to: number, acl: Acl): void {
    this.add(ChangeCode.created, row, path, from, to, acl, null);
    if (storedBytes(acl) > 0) this.lastProtectedCreateAt = this.lapAt + this.ring.at;
  }

  dataChanged(row: Row, path: Uint8Array, from: number, to: number, acl: Acl): void {
    this.add(ChangeCode.dataChanged, row, path, from, to, acl, null);
  }

  dataSet(request: DataView, from: number, to: number, reply: Writer, acl: Acl): void {
    const aclBytes = storedBytes(acl);
    const size = padded(STAT_END + to - from + aclBytes);
    if (!this.makeRoom(size)) return;
    const { ring } = this;
    const { at, bytes, view } = ring;
    this.writeHeader(size, ChangeCode.dataChanged, aclBytes, 0);
    setI64(view, at + TIME_AT, this.state.timeMs);
    copyWords(reply.view, reply.at - STAT_BYTES, reply.at, bytes, view, at + STAT_AT);
    copyWords(request, from, to, bytes, view, at + STAT_END);
    if (aclBytes > 0) bytes.set(acl.encoded, at + STAT_END + to - from);
    ring.at = at + size;
  }

  aclChanged(row: Row, path: Uint8Array, from: number, to: number, acl: Acl, before: Acl): void {
    this.add(ChangeCode.aclChanged, row, path, from, to, acl, before);
    this.lastAclChangeAt = this.lapAt + this.ring.at;
  }

  deleting(row: Row, path: Uint8Array, from: number, to: number, acl: Acl): void {
    this.bookmarks.deleting(row);
    this.add(ChangeCode.deleted, row, path, from, to, acl, null);
  }

  moved(from: Row, to: Row): void {
    this.bookmarks.moved(from, to);
  }

  rollback(): void {
    this.bookmarks.rollback();
    while (this.lapAt > this.end) this.lapAt -= this.capacity;
    this.ring.at = this.end - this.lapAt;
    this.freeTo = 0;
    this.hasOverflowed = false;
  }

  commit(): void {
    const { zxid } = this.state;
    const hasEffects = this.hasOverflowed || this.lapAt + this.ring.at !== this.end;
    if (zxid === this.zxid && !hasEffects) return;
    if (!hasEffects && this.makeRoom(TIME_AT)) this.writeHeader(TIME_AT, NO_EFFECT, 0, 0);
    this.bookmarks.commit();
    // Only an ensemble's first command changes a znode without a new zxid.
    if (zxid === this.zxid) this.restart(zxid, NO_CHECK);
    else if (this.hasOverflowed) this.restart(zxid, this.entryCheck);
    else this.endTransaction(zxid, this.entryCheck);
    this.onCommit?.();
  }

  /** The records without the gap between laps, as views of the ring. `load` takes them back. */
  save(start: number = this.start): Uint8Array[] {
    const { bytes, at } = this.ring;
    const from = start - this.lapAt;
    if (from >= 0) return [bytes.subarray(from, at)];
    let to = from + this.capacity;
    for (let size = 1; size > 0; to += size) size = this.ring.view.getInt32(to);
    return [bytes.subarray(from + this.capacity, to), bytes.subarray(0, at)];
  }

  /** Replaces the content with the records that follow `oldest`, or the newest that fit. */
  load(oldest: StreamPosition, records: Uint8Array): void {
    const view = viewOf(records);
    const record = new RecordView(records);
    this.restart(oldest.zxid, oldest.check);
    for (let from = 0; from < records.length; ) {
      record.offset = from;
      const { zxid, check } = record;
      for (; record.offset < records.length && record.zxid === zxid; record.offset = from) {
        const size = view.getInt32(from);
        if (this.makeRoom(size)) this.ring.copy(view, from, from + size);
        if (record.code === ChangeCode.aclChanged) this.lastAclChangeAt = this.lapAt + this.ring.at;
        if (record.code === ChangeCode.created && record.aclBytes > 0)
          this.lastProtectedCreateAt = this.lapAt + this.ring.at;
        from += size;
      }
      if (this.hasOverflowed) this.restart(zxid, check);
      else this.endTransaction(zxid, check);
    }
  }

  private add(
    code: number,
    row: Row,
    path: Uint8Array,
    from: number,
    to: number,
    acl: Acl,
    before: Acl | null,
  ): void {
    const { ring, state } = this;
    const withData = code !== ChangeCode.deleted;
    const dataBytes = withData ? Math.max(state.tree.dataLength(row), 0) : 0;
    const aclBytes = storedBytes(acl);
    const beforeBytes = before === null ? 0 : storedBytes(before);
    const size = padded(FIXED_BYTES + to - from + dataBytes + aclBytes + beforeBytes);
    if (!this.makeRoom(size)) return;
    const { at, view } = ring;
    this.writeHeader(size, code, aclBytes, beforeBytes);
    setI64(view, at + TIME_AT, state.timeMs);
    ring.at = at + STAT_AT;
    writeZnode(ring, state.tree, row, path, from, to, withData);
    if (aclBytes > 0) ring.raw(acl.encoded);
    if (beforeBytes > 0) ring.raw((before as Acl).encoded);
    ring.at = at + size;
  }

  private writeHeader(size: number, code: number, aclBytes: number, beforeBytes: number): void {
    const { at, view } = this.ring;
    view.setInt32(at, size);
    view.setInt32(at + ACL_BYTES_AT, aclBytes);
    view.setInt32(at + BEFORE_BYTES_AT, beforeBytes);
    view.setInt32(at + CODE_AT, code);
    setI64(view, at + ZXID_AT, this.state.zxid);
    view.setInt32(at + CHECK_AT, this.entryCheck);
    this.ring.at = at + TIME_AT;
  }

  /** False if the current transaction does not fit even in an empty ring. */
  private makeRoom(size: number): boolean {
    const needed = size + LAP_END_BYTES;
    return this.ring.at + needed <= this.freeTo || this.evictFor(needed);
  }

  private evictFor(needed: number): boolean {
    const { ring, capacity } = this;
    const wraps = ring.at + needed > capacity;
    const to = this.lapAt + (wraps ? capacity : ring.at) + needed;
    this.freeTo = 0;
    this.hasOverflowed ||= needed > capacity || to - this.end > capacity;
    if (this.hasOverflowed) return false;
    if (ring.at + needed > ring.bytes.length) this.growRing();
    while (to - this.start > capacity) {
      if (this.marks.length === 1) this.addMark();
      this.marks.shift();
    }
    if (wraps) {
      ring.view.setInt32(ring.at, 0);
      ring.at = 0;
      this.lapAt += capacity;
    }
    const end = ring.at + needed;
    const free = Math.min(this.start + capacity - this.lapAt, ring.bytes.length);
    this.freeTo = Math.min(free, end + PREFETCH_BYTES);
    ring.bytes.fill(0, Math.max(end, this.prefetchedTo - this.lapAt), this.freeTo);
    this.prefetchedTo = this.lapAt + this.freeTo;
    return true;
  }

  /** Happens before the first lap ends, so all records lie before `ring.at`. */
  private growRing(): void {
    const { ring, capacity } = this;
    if (ring.bytes.length === capacity) return;
    const bytes = new Uint8Array(capacity);
    bytes.set(ring.written());
    ring.bytes = bytes;
    ring.view = viewOf(bytes);
  }

  private endTransaction(zxid: number, check: number): void {
    this.end = this.lapAt + this.ring.at;
    this.zxid = zxid;
    this.check = check;
    if (this.end >= this.nextMarkAt) this.addMark();
  }

  private addMark(): void {
    this.marks.push({ at: this.end, zxid: this.zxid, check: this.check });
    this.nextMarkAt = this.end + this.capacity / PARTS;
  }

  /** Forgets every record. All earlier addresses become too old, including the last `end`. */
  private restart(zxid: number, check: number): void {
    this.lapAt += this.capacity;
    this.ring.at = this.freeTo = 0;
    this.hasOverflowed = false;
    this.marks = [];
    this.nextMarkAt = 0;
    this.endTransaction(zxid, check);
  }
}

function padded(bytes: number): number {
  return (bytes + 3) & ~3;
}

function storedBytes(acl: Acl): number {
  return (acl.anyonePerms & Perm.read) !== 0 ? 0 : acl.encoded.length;
}
