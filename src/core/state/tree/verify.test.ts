import { expect, test } from 'vitest';
import { utf8Encode } from '../../../common/base/utf8.ts';
import { TreeLoader } from './loader.ts';
import { rowOf } from './model.test-helper.ts';
import { Tree } from './tree.ts';

test('verification pauses within the children of one parent, and then completes', () => {
  const tree = new Tree({ seed: [1, 2] });
  for (let i = 0; i < 66_000; i++) {
    const name = utf8Encode(`n${i}`);
    tree.insert(tree.root, name, 0, name.length, name, 0, 0, 1, 1, 0, 0, 1);
  }
  tree.settle();
  const image = tree.beginSnapshot();
  const loader = new TreeLoader({ seed: [3, 4] });
  for (let slice = image.next(266_240); slice !== null; slice = image.next(266_240))
    loader.accept(slice);
  expect([loader.verifyMore(), loader.verifyMore()]).toEqual([true, false]);
  expect(rowOf(loader.finish(), '/n0')).toBe(rowOf(tree, '/n0'));
});
