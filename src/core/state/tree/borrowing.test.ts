import { expect, test } from 'vitest';
import { utf8Encode } from '../../../common/base/utf8.ts';
import { CHUNK_BYTES } from './arena.ts';
import { TreeLoader } from './loader.ts';
import { rowOf } from './model.test-helper.ts';
import { Tree, type TreeOptions } from './tree.ts';
import { digestOf } from './walker.test-helper.ts';

const SEED = [3, 4] as const;
const LARGE_TREE: TreeOptions = { seed: SEED, borrowingBytesMin: 1_000_000 };
const SLICE_BYTES = 266_240;
/** Nine fit into a slab, and leave a remainder. */
const DATA_BYTES = 28_000;
const COUNT = 9 * 8 + 1;

function add(tree: Tree, name: string, length = DATA_BYTES): void {
  const bytes = utf8Encode(name);
  const data = new Uint8Array(length).fill(tree.count);
  tree.insert(tree.root, bytes, 0, bytes.length, data, 0, length, 5, 6, 0, 0, 1);
}

function filled(tree = new Tree({ seed: SEED })): Tree {
  for (let i = 0; i < COUNT; i++) add(tree, `n${i}`);
  return tree;
}

/** Overwrites every slice that the loader has released. Loading verifies each znode's digest. */
function reload(original: Tree, sliceBytes = SLICE_BYTES, options: TreeOptions = LARGE_TREE) {
  original.settle();
  const image = original.beginSnapshot();
  const loader = new TreeLoader({ ...options, keepsSlices: true });
  const buffers = new Set<ArrayBufferLike>();
  for (let next = image.next(sliceBytes); next !== null; next = image.next(sliceBytes)) {
    const [slice, isKept] = [next.slice(), loader.keepsSlices];
    loader.accept(slice);
    buffers.add(slice.buffer);
    if (!isKept) slice.fill(0xff);
  }
  const tree = loader.finish();
  expect(digestOf(tree)).toEqual(digestOf(original));
  const borrowed = () => tree.arena.chunks.filter(({ buffer }) => buffers.has(buffer)).length;
  return { tree, borrowed };
}

test('only a large tree leaves its full, unsplit slabs in the slices', () => {
  expect(reload(filled()).borrowed()).toBe(8);
  expect(reload(filled(), 100_000).borrowed()).toBe(0);
  expect(reload(filled(), SLICE_BYTES, { seed: SEED }).borrowed()).toBe(0);
});

test('high chunk numbers neither cause nor prevent borrowing', () => {
  const aged = filled(new Tree({ seed: SEED, firstChunk: 5_000 }));
  expect(reload(aged, SLICE_BYTES, { seed: SEED }).borrowed()).toBe(0);
  expect(reload(aged).borrowed()).toBe(8);
});

test('borrowing ends when the slices consist mostly of chunks that are copied', () => {
  const tree = new Tree({ seed: SEED });
  for (let i = 0; i < 17; i++) add(tree, `large${i}`, 1_000_000);
  expect(reload(filled(tree)).borrowed()).toBe(0);
});

test('slots of a borrowed slab are reused, but a dropped one does not join the pool', () => {
  const { tree, borrowed } = reload(filled());
  for (let i = 0; i < 10; i++) tree.remove(rowOf(tree, `/n${i}`));
  for (let i = 0; i < 12; i++) add(tree, `larger${i}`, 32_000);
  for (let i = 0; i < 12; i++) add(tree, `same${i}`);
  reload(tree);
  expect(borrowed()).toBe(7);
});

test('a snapshot releases the slices once more than an eighth of the slabs are dropped', () => {
  const { tree, borrowed } = reload(filled());
  for (let i = 0; i < 18; i++) tree.remove(rowOf(tree, `/n${i}`));
  reload(tree);
  expect([borrowed(), tree.arena.bytesUsed]).toEqual([0, 7 * CHUNK_BYTES]);
  reload(tree);
});
