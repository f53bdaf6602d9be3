import { expect, test } from 'vitest';
import { utf8Encode } from '../../../common/base/utf8.ts';
import { CHUNK_BYTES } from './arena.ts';
import { TreeLoader } from './loader.ts';
import { readTree, rowOf } from './model.test-helper.ts';
import { Tree } from './tree.ts';
import { digestOf } from './walker.test-helper.ts';

const SEED = [3, 4] as const;
const DATA = new Uint8Array(32_000);
const BLOBS_PER_CHUNK = 8;
const CHUNKS = 200;

function add(tree: Tree, name: string, length = DATA.length): void {
  const bytes = utf8Encode(name);
  DATA.fill(tree.count, 0, length);
  tree.insert(tree.root, bytes, 0, bytes.length, DATA, 0, length, 5, 6, 0, 0, 1);
}

function loadedAgain(tree: Tree): Tree {
  const image = tree.beginSnapshot();
  const loader = new TreeLoader({ seed: SEED });
  for (let slice = image.next(262_144); slice !== null; slice = image.next(262_144)) {
    loader.accept(slice);
  }
  return loader.finish();
}

test('a load frees the memory of sparse chunks', () => {
  const tree = new Tree({ seed: SEED });
  const count = CHUNKS * BLOBS_PER_CHUNK;
  for (let i = 0; i < count; i++) add(tree, `n${i}`);
  for (let i = 0; i < count; i++) {
    if (i % BLOBS_PER_CHUNK !== 3) tree.remove(rowOf(tree, `/n${i}`));
  }
  tree.settle();
  expect(tree.arena.bytesUsed).toBe(CHUNKS * CHUNK_BYTES);
  const loaded = loadedAgain(tree);
  expect(loaded.arena.bytesUsed).toBe((CHUNKS / BLOBS_PER_CHUNK) * CHUNK_BYTES);
  expect(digestOf(loaded)).toEqual(digestOf(tree));
  const [before, after] = [readTree(tree, 0), readTree(loaded, 0)];
  expect([...after.nodes.keys()]).toEqual([...before.nodes.keys()]);
  for (const [path, { data }] of before.nodes) {
    expect(Buffer.compare(after.nodes.get(path)?.data as Uint8Array, data as Uint8Array)).toBe(0);
  }
  for (let i = 0; i < BLOBS_PER_CHUNK; i++) add(loaded, `later${i}`);
  expect(digestOf(loadedAgain(loaded))).toEqual(digestOf(loaded));
});

test('a snapshot frees it too, so that a tree does not grow with each one', () => {
  const tree = new Tree({ seed: SEED });
  const count = CHUNKS * 64;
  for (let i = 0; i < count; i++) add(tree, `n${i}`, 4_000);
  for (let i = 0; i < count; i++) if (i % 64 !== 3) tree.remove(rowOf(tree, `/n${i}`));
  tree.settle();
  expect(tree.arena.bytesUsed).toBe(CHUNKS * CHUNK_BYTES);
  const before = digestOf(tree);
  const loaded = loadedAgain(tree);
  expect(tree.arena.bytesUsed).toBeLessThan(6 * CHUNK_BYTES);
  expect(digestOf(loaded)).toEqual(before);
  // Reload, to check the moved bytes and not the cached digests.
  expect(digestOf(loadedAgain(tree))).toEqual(before);
});

test('compaction during a snapshot does not make the tree full', () => {
  const count = CHUNKS * BLOBS_PER_CHUNK;
  const tree = new Tree({ seed: SEED, maxBytes: 1.2 * CHUNKS * CHUNK_BYTES });
  for (let i = 0; i < count; i++) add(tree, `n${i}`);
  for (let i = 0; i < count; i++) if (i % 8 > 2) tree.remove(rowOf(tree, `/n${i}`));
  tree.settle();
  const before = tree.arena.bytesUsed;
  const image = tree.beginSnapshot();
  while (image.next(4_096) !== null) expect(tree.isFull).toBe(false);
  expect(tree.arena.bytesUsed).toBeLessThan(0.9 * before);
});
