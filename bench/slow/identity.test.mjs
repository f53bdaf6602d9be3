import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildWorkingTree } from '../../test/lib/builds.mjs';
import { digestOfBundles } from './identity.mjs';

test('stored runs count for another build of the same code only', () => {
  const [first, second] = [buildWorkingTree().root, buildWorkingTree().root];
  onTestFinished(() => {
    for (const root of [first, second]) rmSync(root, { recursive: true });
  });
  expect(digestOfBundles(second)).toBe(digestOfBundles(first));
  appendFileSync(join(second, 'dist/program.cjs'), 'changed();');
  expect(digestOfBundles(second)).not.toBe(digestOfBundles(first));
});
