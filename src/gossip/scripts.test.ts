import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { testScripts } from '../base/testing/script-files.test-helper.ts';
import { runScript } from './testing/script.ts';

const SCRIPTS = new URL('./testdata/', import.meta.url);

testScripts(SCRIPTS, runScript);

it('the example of docs/internals/gossip.md tells what its script prints', () => {
  const script = readFileSync(new URL('four-servers.txt', SCRIPTS), 'utf8').split('\n');
  const page = readFileSync(new URL('../../docs/internals/gossip.md', import.meta.url), 'utf8');
  const told = page.split('\n').filter((line) => /^[A-D] (->|learns) /.test(line));
  expect(told.length).toBeGreaterThan(10);
  expect(told.filter((line) => !script.includes(line))).toEqual([]);
});
