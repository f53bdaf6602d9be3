import { expect, test } from 'vitest';
import { Prng } from '../../../common/base/prng.ts';
import { utf8Encode } from '../../../common/base/utf8.ts';
import { BLOB_CHUNK } from './layout.ts';
import { TreeLoader } from './loader.ts';
import { rowOf } from './model.test-helper.ts';
import { Tree } from './tree.ts';
import { digestOf } from './walker.test-helper.ts';

const SEED = [3, 4] as const;
const LARGE_BYTES = 33_000;
/** Versions up to 0.7.0 have no more numbers. */
const RELEASED_CHUNKS_MAX = 2_097_152;

function put(tree: Tree, name: string, length: number, fill: number): void {
  const data = new Uint8Array(length).fill(fill);
  const bytes = utf8Encode(name);
  const row = rowOf(tree, `/${name}`);
  if (row !== 0) tree.setData(row, data, 0, length);
  else tree.insert(tree.root, bytes, 0, bytes.length, data, 0, length, 5, 6, 0, 0, 1);
}

/** Loading checks each znode's name and data against its digest. */
function reload(tree: Tree): Tree {
  const image = tree.beginSnapshot();
  const loader = new TreeLoader({ seed: SEED });
  for (let slice = image.next(262_144); slice !== null; slice = image.next(262_144)) {
    loader.accept(slice);
  }
  return loader.finish();
}

test.each([1, 2, 3])('snapshots are exact while chunk numbers are reused (seed %i)', (seed) => {
  const random = new Prng(seed);
  const tree = new Tree({ seed: SEED });
  const names = 24;
  const change = (): void => {
    const name = `n${random.below(names)}`;
    const row = rowOf(tree, `/${name}`);
    if (row !== 0 && random.chance(0.4)) tree.remove(row);
    else put(tree, name, random.pick([10, 3_000, LARGE_BYTES]), random.below(256));
  };
  for (let round = 0; round < 20; round++) {
    const digest = digestOf(tree);
    const image = tree.beginSnapshot();
    const loader = new TreeLoader({ seed: SEED });
    const slicesMax = round % 3 === 1 ? random.below(12) : Number.POSITIVE_INFINITY;
    for (let slices = 0; slices < slicesMax && !image.isOver; slices++) {
      change();
      tree.begin();
      for (let i = 0; i < 3; i++) change();
      if (random.chance(0.5)) tree.commit();
      else tree.rollback();
      loader.accept(image.next(20_000) as Uint8Array);
    }
    if (image.isOver) expect(digestOf(loader.finish())).toEqual(digest);
    image.end();
  }
  expect(digestOf(reload(tree))).toEqual(digestOf(tree));
  expect(tree.arena.chunks.length).toBeLessThan(2 * names);
});

test('a snapshot that has used up its numbers loads, although its slabs need compacting', () => {
  const slabs = 170;
  const tree = new Tree({ seed: SEED, maxBytes: 1, firstChunk: RELEASED_CHUNKS_MAX - slabs - 5 });
  for (let i = 0; i < slabs * 8; i++) put(tree, `n${i}`, 32_000, i);
  for (let i = 0; i < slabs * 8; i++) if (i % 8 !== 3) tree.remove(rowOf(tree, `/n${i}`));
  const loaded = reload(tree);
  expect(digestOf(loaded)).toEqual(digestOf(tree));
  expect(loaded.arena.chunks.length).toBeLessThan(1.2 * slabs);
  expect(digestOf(reload(loaded))).toEqual(digestOf(tree));
});

test('a load leaves no gap between chunk numbers', () => {
  const tree = new Tree({ seed: SEED });
  for (let i = 1; i <= 5; i++) {
    tree.arena.skipNumbers(i * i);
    put(tree, `n${i}`, i % 2 === 0 ? 100 * i : LARGE_BYTES, i);
  }
  const loaded = reload(tree);
  const chunkOf = (i: number): number => loaded.rows.int(rowOf(loaded, `/n${i}`), BLOB_CHUNK);
  expect([1, 2, 3, 4, 5].map(chunkOf)).toEqual([1, 2, 3, 4, 5]);
  expect(loaded.arena.chunks).toHaveLength(6);
  expect(digestOf(loaded)).toEqual(digestOf(tree));
});

test.each([1, 4, 6, -1])('a row that names the missing chunk %i is refused', (missing) => {
  const tree = new Tree({ seed: SEED, firstChunk: 5 });
  put(tree, 'n', 100, 1);
  tree.digest.settle();
  tree.rows.setInt(rowOf(tree, '/n'), BLOB_CHUNK, missing);
  expect(() => reload(tree)).toThrow('blob refers to a missing chunk');
});
