// The encoded names of one znode's children, and how they catch up with the tree.
//
// Writes tell a list nothing, so it costs them nothing and cannot grow while nobody reads it. It
// finds the changes itself, from two facts:
//
// - A znode whose czxid is above the list's zxid was created after the list was made. All other
//   znodes existed then, in the same rows unless `tree.rowMoves` has changed.
// - A new child becomes the first in the tree and the last in the list, and the others keep their
//   order.
//
// So the new children are the first ones in the tree, and a listed child is gone if its row is free
// or holds a new znode. A failed multi restores the rows, and so leaves nothing to find.
import { partOf, viewOf } from '../../../common/base/bytes.ts';
import { SharedValue } from '../../../core/state/tree/large-blobs.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import type { Tree } from '../../../core/state/tree/tree.ts';
import { LENGTH_BYTES, type WalkedChildren } from '../../../core/state/tree/walked-children.ts';

/** Cutting one name out of a list takes about as long as encoding this many. */
const NAMES_PER_REMOVAL = 8;
const BEFORE_ALL_ZXIDS = -1;
const NO_NAMES = new Uint8Array(0);
const NO_ROWS = new Int32Array(0);
const NO_VALUE = new SharedValue(NO_NAMES);

export class ChildList {
  /** The names as jute strings, oldest first. They stay unchanged while they have readers. */
  value: SharedValue = NO_VALUE;
  /** Read again since the eviction last looked at it. */
  isUsed = false;
  /** The first `size` bytes are names, and the first `count` rows are theirs. */
  private names: Uint8Array = NO_NAMES;
  private rows: Int32Array = NO_ROWS;
  private size = 0;
  private count = 0;
  private zxid: number = BEFORE_ALL_ZXIDS;
  private rowMoves = 0;

  get memoryBytes(): number {
    return this.names.length + this.rows.byteLength;
  }

  /** True if no child is new and none is gone. `parent` must have children. */
  isCurrent(tree: Tree, parent: Row): boolean {
    return (
      this.count === tree.childCount(parent) &&
      tree.czxid(tree.firstChild(parent)) <= this.zxid &&
      this.rowMoves === tree.rowMoves
    );
  }

  /** `zxid` is the state's. */
  update(tree: Tree, parent: Row, zxid: number, added: WalkedChildren): void {
    added.clear(tree.childCount(parent) - this.count);
    const newestKept = added.addNewer(tree, tree.firstChild(parent), this.zxid);
    if (!this.keepOnly(tree, tree.childCount(parent) - added.count)) {
      this.count = this.size = 0;
      added.addNewer(tree, newestKept, BEFORE_ALL_ZXIDS);
    }
    const count = this.count + added.count;
    const size = this.size + added.size;
    if (this.isBeingSent || !fits(count, this.rows.length) || !fits(size, this.names.length))
      this.reallocate(count, size);
    added.copyTo(this.names, this.size, this.rows, this.count);
    this.count = count;
    this.size = size;
    this.value = new SharedValue(partOf(this.names, 0, size));
    this.zxid = zxid;
    this.rowMoves = tree.rowMoves;
  }

  private get isBeingSent(): boolean {
    return this.value.readers > 0;
  }

  /**
   * Cuts out the children that are gone, which leaves `kept` names. False if the list must be
   * encoded again, because that is faster or its rows cannot be trusted. The search begins at the
   * oldest child, which is the one that a queue or a lock deletes.
   */
  private keepOnly(tree: Tree, kept: number): boolean {
    let gone = this.count - kept;
    if (this.rowMoves !== tree.rowMoves || gone > Math.ceil(kept / NAMES_PER_REMOVAL)) return false;
    if (gone === 0) return true;
    if (this.isBeingSent) this.reallocate(this.count, this.size);
    const { rows, names, count, zxid } = this;
    const view = viewOf(names);
    let index = 0;
    let toIndex = 0;
    let at = 0;
    // The names before `runAt` have been moved together, and end at `toAt`.
    let runAt = 0;
    let toAt = 0;
    for (; gone > 0 && index < count; index++) {
      const row = rows[index] as Row;
      const end = at + LENGTH_BYTES + view.getInt32(at);
      if (tree.isLive(row) && tree.czxid(row) <= zxid) rows[toIndex++] = row;
      else {
        if (runAt < at) names.copyWithin(toAt, runAt, at);
        toAt += at - runAt;
        runAt = end;
        gone--;
      }
      at = end;
    }
    rows.copyWithin(toIndex, index, count);
    names.copyWithin(toAt, runAt, this.size);
    this.size -= runAt - toAt;
    this.count = kept;
    return gone === 0;
  }

  /** Copies the list to memory that no reply refers to, with room for `count` names of `size`. */
  private reallocate(count: number, size: number): void {
    const rowsMax = capacityFor(count);
    const namesAt = rowsMax * Int32Array.BYTES_PER_ELEMENT;
    const buffer = new ArrayBuffer(namesAt + capacityFor(size));
    const rows = new Int32Array(buffer, 0, rowsMax);
    const names = new Uint8Array(buffer, namesAt);
    if (this.count > 0) {
      rows.set(this.rows.subarray(0, this.count));
      names.set(partOf(this.names, 0, this.size));
    }
    this.rows = rows;
    this.names = names;
    if (this.isBeingSent) this.value.orphan();
    this.value = NO_VALUE;
  }
}

/** The spare room lets most new children be added without a copy of the list. */
function capacityFor(size: number): number {
  return size + (size >>> 4);
}

/** A list that has shrunk to a half releases its memory. */
function fits(size: number, capacity: number): boolean {
  return size <= capacity && capacity <= 2 * size;
}
