import { utf8Encode } from '../../../common/base/utf8.ts';
import { CHUNK_BYTES, SLAB_MAX_BYTES } from './arena.ts';
import { NAME_IS_LONG, ROWS_PER_CHUNK } from './layout.ts';
import { TreeLoader } from './loader.ts';
import {
  copyModel,
  type Model,
  type ModelNode,
  newModel,
  newNode,
  parentPath,
  rowOf,
} from './model.test-helper.ts';
import { Shrinker } from './shrinker.ts';
import type { TreeSnapshot } from './snapshot.ts';
import { Tree, type TreeOptions } from './tree.ts';

export const LISTS = 3;
const NO_BYTES = new Uint8Array(0);
const DATA_LENGTHS = [-1, 0, 1, 8, 90, 100, 104, 105, 120, 3000, 33_000, 270_000];
/** With their digit suffix, the last two are the longest name length in a row, and one more. */
const NAMES = [
  ...['a', 'b', 'zookeeper', 'x'.repeat(9), 'ä€😀', 'n'.repeat(130)],
  ...['l'.repeat(NAME_IS_LONG - 2), 'm'.repeat(NAME_IS_LONG - 1)],
];
const LAST = 0x7fffffff;
/** Enough sparse chunks for a snapshot to compact them. */
const SPARSE_CHUNKS = 170;
const BLOBS_PER_CHUNK: number = CHUNK_BYTES / SLAB_MAX_BYTES;

/** One step: what to do, and two numbers from which it draws. */
export type Step = readonly [kind: number, a: number, b: number];

/**
 * Takes the same steps on a tree and on a model. A step whose numbers name something impossible
 * (removing the root, say) does nothing, so that every list of steps is a test.
 */
export class TreeModelTester {
  readonly tree: Tree;
  model: Model = newModel();
  private before: Model | null = null;
  private zxid = 0;
  private readonly options: TreeOptions;
  private shrinker: Shrinker | null = null;
  private snapshot: TreeSnapshot | null = null;
  private loader: TreeLoader | null = null;
  private modelAtSnapshot: Model | null = null;
  private imagedDigest: readonly number[] = [];
  /** Trees loaded from snapshots, each with its expected content. */
  readonly loaded: { tree: Tree; model: Model; digest: readonly number[] }[] = [];

  constructor(options: TreeOptions) {
    this.options = options;
    this.tree = new Tree(options);
    for (let list = 1; list <= LISTS; list++) {
      this.tree.newList();
      this.model.lists.push([]);
    }
  }

  take([kind, a, b]: Step): void {
    if (kind < 6) this.insert(a, b);
    else if (kind < 9) this.remove(a);
    else if (kind < 12) this.setData(a, b);
    else if (kind === 12) this.setStat(a, b);
    else if (kind === 13) this.changeList(a, b);
    else if (kind === 14) this.transaction(b);
    else if (this.before === null) this.stepSnapshot(a, b);
    if (this.before !== null) return;
    this.tree.settle();
    for (let i = b % 4; i > 0; i--) this.shrinker?.step();
  }

  /** From now on, the tree shrinks a little after most steps. */
  shrink(stepWork: number): void {
    this.shrinker = new Shrinker(this.tree, () => {}, { stepWork, isEager: true });
  }

  /** Adds families above `free` free rows. Each parent has a higher row than its children. */
  leaveFreeRows(free: number = ROWS_PER_CHUNK): void {
    const families = 3;
    const children = 6;
    const fill = (prefix: string, count: number): void => {
      for (let i = 0; i < count; i++) this.add('', `${prefix}${i}`, null, i);
    };
    const clear = (prefix: string, count: number): void => {
      for (let i = count - 1; i >= 0; i--) this.removePath(`/${prefix}${i}`);
    };
    fill('low', free);
    fill('middle', families * children);
    fill('family', families);
    clear('middle', families * children);
    for (let i = 0; i < families * children; i++) {
      this.add(`/family${i % families}`, `child${i}`, Uint8Array.of(i), i);
    }
    clear('low', free);
    this.tree.settle();
  }

  private path(a: number): string {
    const paths = [...this.model.nodes.keys()];
    return paths[a % paths.length] as string;
  }

  private node(path: string): ModelNode {
    const node = this.model.nodes.get(path);
    if (node === undefined) throw new Error(`the model lacks ${path}`);
    return node;
  }

  insert(a: number, b: number): void {
    const parent = this.path(a);
    const name = `${NAMES[b % NAMES.length]}${b % 5}`.replace('zookeeper0', 'zookeeper');
    const path = `${parent}/${name}`;
    const row = rowOf(this.tree, path);
    if (this.model.nodes.has(path) !== (row !== 0))
      throw new Error(`find disagrees with the model for ${path}`);
    if (row !== 0) return;
    const length = DATA_LENGTHS[(b >>> 4) % DATA_LENGTHS.length] as number;
    this.add(parent, name, length < 0 ? null : new Uint8Array(length).fill(b), b);
  }

  private add(parent: string, name: string, data: Uint8Array | null, b: number): void {
    const bytes = utf8Encode(`<${name}>`);
    const zxid = ++this.zxid;
    const parentRow = rowOf(this.tree, parent);
    const owner = b % 4 === 0 ? -1 - b : 0;
    this.tree.insert(
      parentRow,
      bytes,
      1,
      bytes.length - 1,
      data ?? NO_BYTES,
      0,
      data?.length ?? -1,
      zxid,
      zxid,
      owner,
      owner >> 1,
      b,
    );
    const owners = { ownerHigh: owner, ownerLow: owner >> 1 };
    this.model.nodes.set(`${parent}/${name}`, { ...newNode(data, zxid, b), ...owners });
    this.node(parent).children.unshift(name);
  }

  /** Adds znodes and removes all but one per chunk, so that the next snapshot compacts. */
  leaveHoles(chunks: number = SPARSE_CHUNKS): void {
    for (let i = 0; i < chunks * BLOBS_PER_CHUNK; i++) {
      this.add('', `hole${i}`, new Uint8Array(SLAB_MAX_BYTES - 100).fill(i), i);
    }
    for (let i = 0; i < chunks * BLOBS_PER_CHUNK; i++) {
      if (i % BLOBS_PER_CHUNK !== 3) this.removePath(`/hole${i}`);
    }
    this.tree.settle();
  }

  private remove(a: number): void {
    this.removePath(this.path(a));
  }

  private removePath(path: string): void {
    const node = this.node(path);
    if (path === '' || node.children.length > 0) return;
    if (node.list !== 0) this.leaveList(path, node);
    this.tree.remove(rowOf(this.tree, path));
    this.model.nodes.delete(path);
    const siblings = this.node(parentPath(path)).children;
    siblings.splice(siblings.indexOf(nameOf(path)), 1);
  }

  private setData(a: number, b: number): void {
    const path = this.path(a);
    const length = DATA_LENGTHS[b % DATA_LENGTHS.length] as number;
    const data = length < 0 ? null : new Uint8Array(length).fill(b >>> 3);
    this.tree.setData(rowOf(this.tree, path), data ?? NO_BYTES, 0, length);
    this.node(path).data = data;
  }

  private setStat(a: number, b: number): void {
    const path = this.path(a);
    const row = rowOf(this.tree, path);
    const { tree } = this;
    const node = this.node(path);
    node.mzxid = ++this.zxid * 4_294_967_296 + b;
    node.pzxid = node.mzxid;
    node.mtime = 1_700_000_000_000 + b;
    node.version = (LAST + (b & 1)) | 0;
    node.cversion = (LAST - (b & 3)) | 0;
    node.aversion = -b | 0;
    node.acl = b;
    tree.setMzxid(row, node.mzxid);
    tree.setPzxid(row, node.pzxid);
    tree.setMtime(row, node.mtime);
    tree.setVersion(row, node.version);
    tree.setCversion(row, node.cversion);
    tree.setAversion(row, node.aversion);
    tree.setAcl(row, node.acl);
    if (path === '' || b % 3 !== 0) return;
    const siblings = this.node(parentPath(path)).children;
    siblings.unshift(...siblings.splice(siblings.indexOf(nameOf(path)), 1));
    tree.moveToFront(row);
  }

  private changeList(a: number, b: number): void {
    const path = this.path(a);
    const node = this.node(path);
    if (path === '') return;
    if (node.list !== 0) {
      this.leaveList(path, node);
      return;
    }
    node.list = 1 + (b % LISTS);
    this.model.lists[node.list]?.push(path);
    this.tree.listAdd(node.list, rowOf(this.tree, path));
  }

  private leaveList(path: string, node: ModelNode): void {
    const list = this.model.lists[node.list] as string[];
    list.splice(list.indexOf(path), 1);
    this.tree.listRemove(node.list, rowOf(this.tree, path));
    node.list = 0;
  }

  private transaction(b: number): void {
    if (this.before === null) {
      this.before = copyModel(this.model);
      this.tree.begin();
    } else this.finishTransaction(b % 3 !== 0);
  }

  finishTransaction(isUndone: boolean): void {
    if (this.before === null) return;
    if (isUndone) {
      this.model = this.before;
      this.tree.rollback();
    } else this.tree.commit();
    this.before = null;
    this.tree.settle();
  }

  private stepSnapshot(a: number, b: number): void {
    if (this.snapshot === null) this.startSnapshot();
    else if (b % 50 === 0) this.abandonSnapshot();
    else this.writeSnapshot(4096 + (a % 3) * 30_000);
  }

  private startSnapshot(): void {
    this.modelAtSnapshot = copyModel(this.model);
    this.imagedDigest = digestOf(this.tree);
    this.snapshot = this.tree.beginSnapshot();
    this.loader = new TreeLoader(this.options);
  }

  private abandonSnapshot(): void {
    this.snapshot?.end();
    this.snapshot = null;
  }

  /** The next slice; false at the end. */
  writeSnapshot(maxBytes: number): boolean {
    const slice = this.snapshot?.next(maxBytes) ?? null;
    if (slice !== null) {
      // Split the slice anywhere, because the loader must not depend on its boundaries.
      const cut = slice.length % 97;
      this.loader?.accept(slice.subarray(0, cut));
      this.loader?.accept(slice.subarray(cut));
      return true;
    }
    if (this.snapshot === null || this.loader === null || this.modelAtSnapshot === null)
      return false;
    const tree = this.loader.finish();
    this.loaded.push({ tree, model: this.modelAtSnapshot, digest: this.imagedDigest });
    this.snapshot.end();
    this.snapshot = null;
    return false;
  }

  finish(): void {
    this.finishTransaction(true);
    while (this.writeSnapshot(65_536));
    while (this.shrinker?.isDue) this.shrinker.step();
  }
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

export function digestOf(tree: Tree): readonly number[] {
  return [tree.digestHigh, tree.digestLow, tree.count, tree.dataBytes];
}
