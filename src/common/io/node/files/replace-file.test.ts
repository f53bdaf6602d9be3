import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { skipOnWindows } from '../../../base/platform.test-helper.ts';
import { replaceFile } from './replace-file.ts';

const SECRET = { mode: 0o600 };
const textOf = (path: string) => fs.readFileSync(path, 'utf8');
const modeOf = (path: string) => fs.statSync(path).mode & 0o777;

function scratch() {
  const directory = fs.mkdtempSync(`${tmpdir()}/quoll-replace-`);
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  const file = `${directory}/file`;
  fs.writeFileSync(file, 'old');
  fs.chmodSync(file, 0o644);
  return { directory, file };
}

it('leaves the old file and nothing else after a failure', async () => {
  const { directory, file } = scratch();
  function* failing() {
    yield 'half';
    throw new Error('disk full');
  }
  await expect(replaceFile(file, failing(), SECRET)).rejects.toThrow('disk full');
  await expect(replaceFile(`${directory}/missing/`, 'new', SECRET)).rejects.toThrow('ENOENT');
  expect([textOf(file), fs.readdirSync(directory)]).toEqual(['old', ['file']]);
});

it('sets the mode that the caller chooses, before the first byte', async (context) => {
  skipOnWindows(context, 'file modes');
  const { file } = scratch();
  const modes: number[] = [];
  const key = { ...SECRET, keptBits: 0o640 };
  for (const options of [key, SECRET, key]) {
    await replaceFile(file, async (_, path) => void modes.push(modeOf(path)), options);
  }
  expect(modes).toEqual([0o640, 0o600, 0o600]);
});

it('keeps the owner as root, unless anyone could have created the file', async (context) => {
  context.skip(process.geteuid?.() !== 0, 'only root can give a file to another user');
  const { directory, file } = scratch();
  fs.chownSync(file, 4_321, 4_322);
  await replaceFile(file, 'new', SECRET);
  expect(fs.statSync(file)).toMatchObject({ uid: 4_321, gid: 4_322 });
  fs.chmodSync(directory, 0o1777);
  await replaceFile(file, 'new', SECRET);
  expect(fs.statSync(file).uid).toBe(0);
});

it('follows a link to a missing file, except in a data directory', async (context) => {
  skipOnWindows(context, 'symbolic links for ordinary users');
  const { directory } = scratch();
  fs.symlinkSync('later', `${directory}/link`);
  await replaceFile(`${directory}/link`, 'first', SECRET);
  await replaceFile(`${directory}/link`, 'second', { ...SECRET, isLocked: true });
  expect([`${directory}/later`, `${directory}/link`].map(textOf)).toEqual(['first', 'second']);
});

it('writes to a pipe and to an open descriptor in place', async (context) => {
  skipOnWindows(context, 'named pipes in the file system');
  const { directory, file } = scratch();
  execFileSync('mkfifo', [`${directory}/pipe`]);
  const read = fs.promises.readFile(`${directory}/pipe`, 'utf8');
  await replaceFile(`${directory}/pipe`, ['a', 'b'], SECRET);
  expect(await read).toBe('ab');
  const fd = fs.openSync(file, 'a');
  await replaceFile(`/dev/fd/${fd}`, ' new', SECRET).finally(() => fs.closeSync(fd));
  expect(textOf(file)).toBe('old new');
});

it('removes the temporary files of dead processes, and keeps those of running ones', async () => {
  const { directory, file } = scratch();
  let running = '';
  const noteName = async (_: unknown, path: string) => {
    running = basename(path);
  };
  await replaceFile(file, noteName, SECRET);
  const { pid } = spawnSync(process.execPath, ['--version']);
  const dead = running.replace(`-${process.pid}-`, `-${pid}-`);
  const remote = `.quoll-1-${pid}-a.tmp`;
  const remoteAndOld = `.quoll-1-${pid}-b.tmp`;
  for (const name of [running, dead, remote, remoteAndOld])
    fs.writeFileSync(`${directory}/${name}`, '');
  fs.utimesSync(`${directory}/${remoteAndOld}`, 1, 1);
  await replaceFile(file, 'new', SECRET);
  expect(fs.readdirSync(directory).sort()).toEqual([running, remote, 'file'].sort());
});
