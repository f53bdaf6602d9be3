import { chownSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { beforeEach, expect, it } from 'vitest';
import { newDirectory } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const SERVICE = 1_234;
const OTHER = 4_321;

beforeEach(({ skip }) => skip(process.getuid?.() !== 0, 'only root can change an owner'));

/** The backup `empty` is corrupt, so its restore leaves the target unfinished. */
async function restore(backup: 'empty' | 'missing', into: string) {
  const data = newDirectory();
  chownSync(data, SERVICE, SERVICE);
  writeFileSync(`${data}/zoo.cfg`, `dataDir=${escapePath(data)}`);
  writeFileSync(`${data}/empty`, '');
  const config = ['--config', `${data}/zoo.cfg`];
  await runWithStdio(['restore', `${data}/${backup}`, '--into', into, ...config]);
}

function ownersIn(directory: string) {
  const names = readdirSync(directory, { recursive: true });
  return [...new Set(names.map((name) => statSync(`${directory}/${name}`).uid))];
}

it("gives a new directory to the server's user, not to the owner of its parent", async () => {
  const parent = newDirectory();
  chownSync(parent, OTHER, OTHER);
  await restore('missing', `${parent}/new/data`);
  expect(readdirSync(parent)).toEqual([]);
  await restore('empty', `${parent}/new/data`);
  expect(ownersIn(parent)).toEqual([SERVICE]);
});

it('hands over what a killed command has left in a directory of root', async () => {
  const into = newDirectory();
  mkdirSync(`${into}/quoll`);
  writeFileSync(`${into}/quoll/unfinished`, 'restore');
  await restore('empty', into);
  expect(ownersIn(into)).toEqual([SERVICE]);
});
