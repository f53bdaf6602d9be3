import { expect, test } from 'vitest';
import { utf8Encode } from '../../../common/base/utf8.ts';
import { ROWS_PER_CHUNK, type Row } from './layout.ts';
import { TreeLoader } from './loader.ts';
import { readTree, rowOf } from './model.test-helper.ts';
import { Shrinker } from './shrinker.ts';
import { Tree } from './tree.ts';
import { digestOf } from './walker.test-helper.ts';

const SEED = [3, 4] as const;
const DATA = new Uint8Array(40).fill(7);
const MIB = 2 ** 20;

function add(tree: Tree, parent: Row, name: string): Row {
  const bytes = utf8Encode(name);
  const row = tree.insert(parent, bytes, 0, bytes.length, DATA, 0, DATA.length, 5, 6, 0, 0, 1);
  tree.settle();
  return row;
}

function addMany(tree: Tree, parent: Row, count: number, prefix = 'n'): Row[] {
  return Array.from({ length: count }, (_, i) => add(tree, parent, `${prefix}${1e6 + i}`));
}

/** A tree that had `count` znodes, of which those that `stays` names are left. */
function thinned(count: number, stays: (i: number) => boolean, maxBytes?: number): Tree {
  const tree = new Tree({ seed: SEED, ...(maxBytes === undefined ? {} : { maxBytes }) });
  for (const [i, row] of addMany(tree, tree.root, count).entries()) if (!stays(i)) tree.remove(row);
  return tree;
}

function shrink(tree: Tree): void {
  const shrinker = new Shrinker(tree, () => {});
  for (let steps = 0; shrinker.isDue; steps++) {
    expect(steps).toBeLessThan(1_000);
    shrinker.step();
  }
}

/** The slices are parts of one buffer, as in a large snapshot file. */
function snapshotOf(tree: Tree): Uint8Array[] {
  const image = tree.beginSnapshot();
  const buffer = new Uint8Array(2 * tree.bytesUsed);
  const slices: Uint8Array[] = [];
  // Aligns the rows, which follow the header item and the head of their own item.
  let at = 12;
  for (let slice = image.next(300_000); slice !== null; slice = image.next(300_000)) {
    buffer.set(slice, at);
    slices.push(buffer.subarray(at, at + slice.length));
    at += (slice.length + 15) & ~15;
  }
  return slices;
}

function load(slices: Uint8Array[]): Tree {
  const loader = new TreeLoader({ seed: SEED, keepsSlices: true });
  for (const slice of slices) loader.accept(slice);
  return loader.finish();
}

test('scattered survivors of a mass deletion end up in a tree as small as a new one', () => {
  const tree = thinned(40_000, (i) => i % 500 === 499);
  const [before, digest] = [readTree(tree, 0), digestOf(tree)];
  expect(tree.bytesUsed).toBeGreaterThan(5 * MIB);
  shrink(tree);
  expect(tree.bytesUsed).toBeLessThan(1.1 * thinned(80, () => true).bytesUsed);
  expect(tree.endRow).toBe(tree.count + 1);
  expect(readTree(tree, 0)).toEqual(before);
  for (const path of before.nodes.keys()) expect(rowOf(tree, path)).not.toBe(0);
  const slices = snapshotOf(tree);
  expect(slices.reduce((sum, { length }) => sum + length, 0)).toBeLessThan(32_768);
  expect(digestOf(load(slices))).toEqual(digest);
  // The merged index splits again.
  const rows = addMany(tree, tree.root, 5_000, 'again');
  expect(rows.map((row) => rowOf(tree, tree.pathString(row)))).toEqual(rows);
});

test('a full tree makes room after a small deletion, which a tree with room ignores', () => {
  const stays = (i: number): boolean => i % 8 !== 0;
  const roomy = thinned(60_000, stays);
  expect(new Shrinker(roomy, () => {}).isDue).toBe(false);
  const full = thinned(60_000, stays, roomy.bytesUsed);
  expect(full.isFull).toBe(true);
  shrink(full);
  expect(full.isFull).toBe(false);
});

test('a step does bounded work, also to move a parent of many children', () => {
  const tree = new Tree({ seed: SEED });
  const fillers = addMany(tree, tree.root, 6_000);
  const parent = add(tree, tree.root, 'wide');
  for (const row of fillers) tree.remove(row);
  addMany(tree, parent, 3_000);
  tree.digest.settle();
  const rawRows = (): Int32Array[] => tree.rows.ints.map((ints) => ints.slice());
  const shrinker = new Shrinker(tree, () => {}, { stepWork: 2_048, isEager: true });
  while (shrinker.isDue) {
    const before = rawRows();
    shrinker.step();
    let changed = 0;
    for (const [chunk, ints] of tree.rows.ints.entries()) {
      changed += ints.filter((word, i) => word !== before[chunk]?.[i]).length;
    }
    expect(changed).toBeLessThanOrEqual(2_048);
    expect(tree.pathString(rowOf(tree, '/wide/n1000000'))).toBe('/wide/n1000000');
  }
  expect(rowOf(tree, '/wide')).not.toBe(parent);
  expect(tree.endRow).toBe(tree.count + 1);
});

test('no znode moves during a snapshot or a paused scan', () => {
  const tree = thinned(100, (i) => i === 99);
  const moves: Row[][] = [];
  const shrinker = new Shrinker(tree, (from, to) => moves.push([from, to]));
  const image = tree.beginSnapshot();
  shrinker.step();
  image.end();
  tree.pausedScans++;
  shrinker.step();
  expect(moves).toEqual([]);
  tree.pausedScans--;
  shrinker.step();
  expect([moves, tree.rowMoves]).toEqual([[[101, 2]], 1]);
});

test('znodes that come and go reuse rows while a pass has to wait', () => {
  const tree = thinned(1_000, (i) => i % 2 === 1);
  const shrinker = new Shrinker(tree, () => {}, { stepWork: 1, isEager: true });
  shrinker.step();
  tree.pausedScans++;
  const { endRow } = tree;
  for (let i = 0; i < 3_000; i++) {
    tree.begin();
    add(tree, tree.root, 'undone');
    tree.rollback();
    tree.remove(add(tree, tree.root, 'lock'));
  }
  addMany(tree, tree.root, 500, 'again');
  expect(tree.endRow).toBe(endRow);
});

test('the old row of a parent is reused only after its children have the new one', () => {
  const tree = new Tree({ seed: SEED });
  const [first, second] = addMany(tree, tree.root, 2) as [Row, Row];
  const parent = add(tree, tree.root, 'parent');
  tree.remove(first);
  add(tree, parent, 'child');
  tree.remove(second);
  const shrinker = new Shrinker(tree, () => {}, { stepWork: 1, isEager: true });
  while (tree.rowMoves === 0) shrinker.step();
  const other = add(tree, tree.root, 'other');
  expect(tree.pathString(add(tree, other, 'child'))).toBe('/other/child');
  while (shrinker.step());
  add(tree, tree.root, 'last');
  expect(tree.endRow).toBe(tree.count + 1);
  expect(tree.pathString(rowOf(tree, '/parent/child'))).toBe('/parent/child');
});

test('the copies of moved blobs do not fill a nearly full tree', () => {
  const large = new Uint8Array(4_000);
  const fragmented = (maxBytes: number): Tree => {
    const tree = new Tree({ seed: SEED, maxBytes });
    const rows = addMany(tree, tree.root, 16_384);
    // Each slab gets blobs of rows that are far apart, so it empties only late in a pass.
    const spread = rows.map((_, i) => rows[(i % 64) * 256 + (i >> 6)] as Row);
    for (const row of spread) tree.setData(row, large, 0, large.length);
    // So few slabs are sparse that a pass could drain them all, into new ones.
    for (let i = 0; i < 22 * 64; i++) if (i % 3 !== 0) tree.setData(spread[i] as Row, DATA, 0, 0);
    return tree;
  };
  const tree = fragmented(fragmented(Number.POSITIVE_INFINITY).bytesUsed + 1.25 * MIB);
  const shrinker = new Shrinker(tree, () => {}, { stepWork: 2_048, isEager: false });
  while (shrinker.isDue) {
    shrinker.step();
    expect(tree.isFull).toBe(false);
  }
  expect(tree.bytesUsed).toBeLessThan(tree.maxBytes - 4 * MIB);
});

test('a loaded tree lets go of the buffer that its rows were read into', () => {
  const slices = snapshotOf(thinned(10 * ROWS_PER_CHUNK, (i) => i % 4 === 0));
  const tree = load(slices);
  const isBorrowed = ({ buffer }: Int32Array): boolean => buffer === slices[0]?.buffer;
  expect(tree.rows.ints.slice(0, 3).some(isBorrowed)).toBe(true);
  const before = digestOf(tree);
  shrink(tree);
  expect(tree.rows.ints.map(isBorrowed)).toEqual([false, false, false]);
  expect(digestOf(load(snapshotOf(tree)))).toEqual(before);
});
