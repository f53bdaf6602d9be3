import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectRoot } from '../lib/builds.mjs';

/** Git on Windows fails above 259 characters, which include the path of the clone. */
const PATH_LENGTH_MAX = 150;

test('no tracked path is too long for a clone on Windows', ({ skip }) => {
  skip(!existsSync(join(projectRoot, '.git')), 'this copy is not a git checkout');
  const listing = execFileSync('git', ['ls-files', '-z'], { cwd: projectRoot, encoding: 'utf8' });
  const paths = listing.split('\0');
  expect(paths).toContain('package.json');
  expect(paths.filter((path) => path.length > PATH_LENGTH_MAX)).toEqual([]);
});
