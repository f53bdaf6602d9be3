import type { Writer } from '../../common/base/writer.ts';
import type { Acl, AclTable } from './acl.ts';
import type { Row } from './tree/layout.ts';
import type { Tree } from './tree/tree.ts';

const SLASH = 0x2f;
/** Even with paths of 1 MiB, so many steps take much less than an election timeout. */
const STEPS_PER_REPORT = 64;

/**
 * The ephemerals that the end of a session deletes, read from their removed rows. One session may
 * own the whole tree, and a long parent path is stored only once, so a list of copies could take
 * many times the tree's memory. A parent is not ephemeral, so it exists until the next command.
 */
export class DeletedEphemerals {
  count = 0;
  private readonly tree: Tree;
  private readonly aclTable: AclTable;
  /** By id. The table forgets an ACL with its last znode. */
  private readonly acls = new Map<number, Acl>();
  private readonly scratch: Writer;
  private readonly onLongWork: (() => void) | null;
  private stepsToReport = STEPS_PER_REPORT;
  /** The current ephemeral. */
  private index = Number.POSITIVE_INFINITY;
  private row: Row = 0;
  private parent: Row = 0;
  /** The length of the parent's path, which is 0 for the root. */
  parentBytes = 0;
  /** `scratch` begins with the parent's path. */
  private hasParentPath = false;

  /** Nothing else may write to `scratch` until `release`. */
  constructor(tree: Tree, acls: AclTable, scratch: Writer, onLongWork: (() => void) | null) {
    this.tree = tree;
    this.aclTable = acls;
    this.scratch = scratch;
    this.onLongWork = onLongWork;
  }

  /** Makes a znode the current one. The caller then removes it, and has the tree keep its row. */
  add(row: Row): void {
    const id = this.tree.acl(row);
    this.acls.set(id, this.aclTable.get(id));
    this.select(row, this.tree.parent(row));
    this.count++;
  }

  /**
   * Makes the ephemeral with this index the current one; false if it already is. Going back starts
   * from the first.
   */
  seek(index: number): boolean {
    if (index === this.index) return false;
    const { removed } = this.tree;
    let row = index < this.index ? removed.first : this.row;
    for (let at = index < this.index ? 0 : this.index; at < index; at++) row = removed.next(row);
    this.index = index;
    this.select(row, removed.parent(row));
    return true;
  }

  get acl(): Acl {
    return this.acls.get(this.tree.acl(this.row)) as Acl;
  }

  get parentAcl(): Acl {
    return this.aclTable.get(this.tree.acl(this.parent));
  }

  get pathBytes(): number {
    return this.parentBytes + 1 + this.tree.nameLength(this.row);
  }

  /** The result is valid until another ephemeral's path is built. */
  buildPath(): Writer {
    const { tree, scratch } = this;
    if (!this.hasParentPath) {
      scratch.clear();
      tree.names.writePath(this.parent, scratch);
      this.hasParentPath = true;
    }
    scratch.at = this.parentBytes;
    scratch.u8(SLASH);
    tree.writeName(this.row, scratch);
    return scratch;
  }

  release(): void {
    while (this.tree.freeOneRemoved()) this.countStep();
  }

  /** Every loop over the ephemerals passes here: their deletion, each reader, and the release. */
  private countStep(): void {
    if (--this.stepsToReport > 0) return;
    this.stepsToReport = STEPS_PER_REPORT;
    this.onLongWork?.();
  }

  private select(row: Row, parent: Row): void {
    this.countStep();
    this.row = row;
    if (parent === this.parent) return;
    this.parent = parent;
    this.parentBytes = this.tree.names.pathLength(parent);
    this.hasParentPath = false;
  }
}
