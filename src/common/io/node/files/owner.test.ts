import { chmodSync, chownSync, mkdtempSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { NodeDisk } from '../disk.ts';

test('what root makes in the directory of a service belongs to the service', async (context) => {
  context.skip(process.geteuid?.() !== 0, 'only root can give a file to another user');
  const directory = mkdtempSync(join(tmpdir(), 'quoll-owner-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  chownSync(directory, 4_321, 4_322);
  const file = await new NodeDisk().open(`${directory}/a`, 'create');
  await file.close();
  for (const name of ['b', 'b/c', 'new/c'])
    await new NodeDisk().makeDirectory(`${directory}/${name}`);
  expect(statSync(`${directory}/new/c`).uid).toBe(0);
  for (const name of ['a', 'b', 'b/c']) {
    expect(statSync(`${directory}/${name}`)).toMatchObject({ uid: 4_321, gid: 4_322 });
  }
});

test("what root makes in root's directory can get the group that writes there", async (context) => {
  context.skip(process.geteuid?.() !== 0, 'only root can give a file to any group');
  const directory = mkdtempSync(join(tmpdir(), 'quoll-owner-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  chownSync(directory, 0, 4_322);
  chmodSync(directory, 0o775);
  const disk = new NodeDisk();
  await disk.makeDirectory(`${directory}/a`);
  await disk.inheritAccess(`${directory}/a`);
  expect(statSync(`${directory}/a`)).toMatchObject({ gid: 4_322, mode: 0o40770 });
  symlinkSync(`${directory}/a`, `${directory}/link`);
  await expect(disk.inheritAccess(`${directory}/link`)).rejects.toThrow('set the permissions');
});
