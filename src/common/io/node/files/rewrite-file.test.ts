import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { skipOnWindows } from '../../../base/platform.test-helper.ts';
import { rewriteFile } from './rewrite-file.ts';

function scratch() {
  const directory = fs.mkdtempSync(`${tmpdir()}/quoll-rewrite-`);
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  const file = `${directory}/zoo.cfg`;
  fs.writeFileSync(file, 'old', { mode: 0o640 });
  return { directory, file };
}

it('keeps a symbolic link and the mode, and never writes to the old file', async (context) => {
  skipOnWindows(context, 'symbolic links for ordinary users');
  const { directory, file } = scratch();
  const { mode } = fs.statSync(file);
  fs.symlinkSync(file, `${directory}/link`);
  fs.linkSync(file, `${directory}/before`);
  await rewriteFile(`${directory}/link`, () => Buffer.from('new'));
  expect(fs.readlinkSync(`${directory}/link`)).toBe(file);
  expect([fs.readFileSync(file, 'utf8'), fs.statSync(file).mode]).toEqual(['new', mode]);
  expect(fs.readFileSync(`${directory}/before`, 'utf8')).toBe('old');
});

it('leaves one complete version if several servers share the file', async (context) => {
  skipOnWindows(context, 'a rename that replaces an open file');
  const { directory, file } = scratch();
  const versions = ['a', 'bb', 'ccc'].map((text) => text.repeat(1_000));
  await Promise.all(versions.map((text) => rewriteFile(file, () => Buffer.from(text))));
  expect(versions).toContain(fs.readFileSync(file, 'utf8'));
  expect(fs.readdirSync(directory)).toEqual(['zoo.cfg']);
});
