import { CHECKS } from '../../../common/base/check.ts';
import { CHILD_LISTS_BYTES_MAX, CHILD_LISTS_MAX } from '../../../common/base/limits.ts';
import type { Writer } from '../../../common/base/writer.ts';
import type { State } from '../../../core/state/state.ts';
import type { BodyWriter } from '../../../core/state/state-reader.ts';
import type { SharedValue } from '../../../core/state/tree/large-blobs.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import type { Tree } from '../../../core/state/tree/tree.ts';
import { LENGTH_BYTES, WalkedChildren } from '../../../core/state/tree/walked-children.ts';
import { ChildList } from './child-list.ts';
import { checkNames } from './child-lists.checks.ts';

/** Fewer children are encoded faster than a cache entry is allocated. */
const CACHED_CHILDREN_MIN = 32;
/** Up to this many, evicting another list costs much more than encoding the names. */
const SHORT_LIST_CHILDREN_MAX = 256;

/**
 * Exact if the children are leaves, because the tree sums the names of all descendants. Otherwise
 * each name counts as the mean of those, or as the newest child's if that is longer.
 */
export function expectedNamesBytes(tree: Tree, parent: Row, nameBytesMin: number): number {
  const count = tree.childCount(parent);
  if (count === 0) return 0;
  const allBytes = tree.descendantNameBytes(parent);
  const meanBytes = Math.ceil(allBytes / tree.descendantCount(parent));
  const nameBytes = Math.max(meanBytes, tree.nameLength(tree.firstChild(parent)));
  const bytes = Math.min(count * nameBytes, allBytes);
  return Math.max(count * LENGTH_BYTES + bytes, count * nameBytesMin);
}

/**
 * A bounded cache of the lists of all children, with second-chance eviction. It holds no stat and
 * no ACL decision. As a `BodyWriter` it copies, for replies that may be taken back.
 */
export class ChildListCache implements BodyWriter {
  /** The memory of the cached lists. */
  bytes = 0;
  /** The total size of the lists that were encoded or updated, as a measure of that work. */
  encodedBytes = 0;
  private readonly state: State;
  private readonly bytesMax: number;
  private readonly childrenMin: number;
  private readonly lists = new Map<Row, ChildList>();
  private scratch = new WalkedChildren();

  constructor(
    state: State,
    bytesMax: number = CHILD_LISTS_BYTES_MAX,
    childrenMin: number = CACHED_CHILDREN_MIN,
  ) {
    this.state = state;
    this.bytesMax = bytesMax;
    this.childrenMin = childrenMin;
  }

  /**
   * The names of the children as jute strings, without their number. Null if there are too few to
   * cache. The next call may overwrite the bytes, unless the caller counts itself in `readers`.
   */
  namesOf(parent: Row): SharedValue | null {
    const { tree } = this.state;
    if (tree.childCount(parent) < this.childrenMin) return null;
    let list = this.lists.get(parent);
    if (list === undefined) list = new ChildList();
    else list.isUsed = true;
    if (!list.isCurrent(tree, parent)) this.update(parent, list);
    if (CHECKS) checkNames(tree, parent, list.value.bytes);
    return list.value;
  }

  /** The size of the names if the cache has them as they are now; otherwise 0. */
  cachedBytesOf(parent: Row): number {
    const { tree } = this.state;
    const list = tree.childCount(parent) < this.childrenMin ? undefined : this.lists.get(parent);
    return list?.isCurrent(tree, parent) === true ? list.value.bytes.length : 0;
  }

  writeChildren(parent: Row, out: Writer): void {
    const { tree } = this.state;
    const names =
      this.lists.has(parent) || this.isWorthAdding(parent) ? this.namesOf(parent) : null;
    if (names === null) {
      tree.writeChildren(parent, out);
      return;
    }
    out.i32(tree.childCount(parent));
    out.raw(names.bytes);
  }

  writeData(row: Row, out: Writer): void {
    this.state.tree.writeData(row, out);
  }

  /** For a reply that copies the names, and so can have them written straight from the tree. */
  private isWorthAdding(parent: Row): boolean {
    const { tree } = this.state;
    const count = tree.childCount(parent);
    if (count < this.childrenMin) return false;
    // A multiRead that scans a tree would otherwise replace the whole cache with lists read once.
    if (this.lists.size >= CHILD_LISTS_MAX && count <= SHORT_LIST_CHILDREN_MAX) return false;
    // Building a list takes several times its size.
    return expectedNamesBytes(tree, parent, 0) <= this.longBytes;
  }

  /** The most scratch space that is kept, and the longest list that a copying reply adds. */
  private get longBytes(): number {
    return this.bytesMax / 4;
  }

  private update(parent: Row, list: ChildList): void {
    const { tree, zxid } = this.state;
    const bytesBefore = list.memoryBytes;
    list.update(tree, parent, zxid, this.scratch);
    if (this.scratch.memoryBytes > this.longBytes) this.scratch = new WalkedChildren();
    this.encodedBytes += list.value.bytes.length;
    if (list.memoryBytes === bytesBefore) return;
    this.lists.delete(parent);
    this.bytes -= bytesBefore;
    if (list.memoryBytes > this.bytesMax) {
      list.value.orphan();
      return;
    }
    this.makeRoom(list.memoryBytes);
    this.lists.set(parent, list);
    this.bytes += list.memoryBytes;
  }

  private makeRoom(bytes: number): void {
    const { lists } = this;
    for (const [parent, list] of lists) {
      if (lists.size < CHILD_LISTS_MAX && this.bytes + bytes <= this.bytesMax) return;
      lists.delete(parent);
      if (list.isUsed) lists.set(parent, list);
      else {
        this.bytes -= list.memoryBytes;
        list.value.orphan();
      }
      list.isUsed = false;
    }
  }
}
