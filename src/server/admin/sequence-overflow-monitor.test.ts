import { expect, it } from 'vitest';
import { utf8Encode } from '../../common/base/utf8.ts';
import { silentLogger } from '../../common/io/logger.ts';
import { Shrinker } from '../../core/state/tree/shrinker.ts';
import { Tree } from '../../core/state/tree/tree.ts';
import { SequenceOverflowMonitor } from './sequence-overflow-monitor.ts';

function watched() {
  const tree = new Tree({ seed: [1, 2] });
  const paths: unknown[] = [];
  const warn = (fields: object) => void paths.push(Object(fields).path);
  const add = (text: string, counter: number) => {
    const name = utf8Encode(text);
    const row = tree.insert(tree.root, name, 0, name.length, name, 0, 0, 1, 1, 0, 0, 0);
    if (counter > 0) tree.setCversion(row, counter);
    return row;
  };
  return {
    tree,
    add,
    paths,
    counters: new SequenceOverflowMonitor(tree, { ...silentLogger, warn }),
  };
}

it('follows the highest counter, and logs each parent near the end once', () => {
  const { tree, add, paths, counters } = watched();
  const [jobs, locks] = [add('jobs', 1_000), add('locks', 7)];
  counters.step(1);
  expect([counters.highest, paths]).toEqual([1_000, []]);
  tree.setCversion(jobs, 1_700_000_000);
  expect(counters.highest).toBe(1_700_000_000);
  tree.setCversion(locks, 2 ** 31 - 1);
  counters.step(2);
  counters.step(3);
  expect([counters.highest, paths]).toEqual([2 ** 31 - 1, ['/jobs', '/locks']]);
  tree.remove(locks);
  add('locks', 0);
  counters.step(4);
  expect(counters.highest).toBe(1_700_000_000);
});

it('follows a znode that shrinking moves to another row, and does not log it again', () => {
  const { tree, add, paths, counters } = watched();
  const gap = add('gap', 0);
  add('jobs', 2 ** 31 - 1);
  counters.step(5);
  tree.remove(gap);
  const shrinker = new Shrinker(tree, () => {});
  while (shrinker.step());
  expect([tree.rowMoves, counters.highest]).toEqual([1, 2 ** 31 - 1]);
  counters.step(6);
  expect(paths).toEqual(['/jobs']);
});

it('scans a large tree in several steps', () => {
  const { add, counters } = watched();
  for (let i = 0; i < 140_000; i++) add(`n${i}`, 0);
  add('last', 5);
  counters.step(7);
  expect(counters.highest).toBe(0);
  counters.step(8);
  expect(counters.highest).toBe(5);
});

it.each([
  [0.75 * 2 ** 31 - 1, []],
  [0.75 * 2 ** 31, ['sequence-near-end']],
])('with a counter of %i, reports %j', (counter, codes) => {
  const { add, counters } = watched();
  add('jobs', counter);
  counters.step(1);
  expect(counters.conditions.map(({ code }) => code)).toEqual(codes);
});
