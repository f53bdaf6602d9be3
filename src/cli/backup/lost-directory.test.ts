import { execSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  closeSync,
  lchownSync,
  lstatSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { resolve } from 'node:path';
import { afterAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { skipOnWindows } from '../../common/base/platform.test-helper.ts';
import { NodeDisk } from '../../common/io/node/disk.ts';
import { recover } from '../../server/storage/storage.test-helper.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

/** A server that still runs would replace its temporary directory, so these are removed last. */
const savedDirectories: string[] = [];
afterAll(() => {
  for (const path of savedDirectories) rmSync(path, { recursive: true, force: true });
});

beforeEach((context) => skipOnWindows(context, 'the removal and renaming of open files'));

it('a failed backup prints the command that saves the data, also without hlth', async () => {
  const run = await TestRun.start(['4lw.commands.whitelist=srvr', "dataDir=$DIR/ann's data"]);
  onTestFinished(() => run.end());
  const { directory } = run;
  const dataDir = `${directory}/ann's data`;
  const server = ['--server', `127.0.0.1:${run.server.port}`];
  const status = async () => (await runWithStdio(['status', ...server])).out;
  await (await run.client()).create('/precious');
  renameSync(dataDir, `${directory}/gone`);
  await expect.poll(status).toMatch(/Do not stop.*unmounted.*"install -d/);

  const local = await runWithStdio(['backup', `${directory}/b`, '--data-dir', dataDir]);
  expect(local.err).toMatch(/do not stop any server.*Mount.*"quoll status --server HOST:PORT"/);
  const { err } = await runWithStdio(['backup', `${directory}/b`, ...server]);
  execSync(/Do not stop.*unmounted.*"(install -d [^"]+)"/.exec(err)?.[1] ?? expect.fail(err));

  await expect.poll(status).toContain('is saved in');
  const [, zxid, file] = /zxid (\w+) is saved in (.+\.qsnap)/.exec(await status()) ?? [];
  const restored = await runWithStdio(['restore', file, '--into', `${directory}/data`, '--json']);
  expect(JSON.parse(restored.out)).toMatchObject({ zxid });
  // A restart beside the saved file must not serve an empty tree.
  await expect(recover(new NodeDisk(), { dataDir })).rejects.toThrow('quoll restore');
  const next = await TestRun.start([], { directory });
  onTestFinished(() => next.end(true));
  const listed = await runWithStdio(['ls', '/', '--server', `127.0.0.1:${next.server.port}`]);
  expect(listed.out).toContain('precious');
});

it("another user's directory or link takes no last snapshot", async ({ skip }) => {
  skip(process.geteuid?.() !== 0, 'only root can change an owner');
  const dataDir = newDirectory();
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const { storage } = await recover(new NodeDisk(), { dataDir });
  onTestFinished(() => storage.close());
  renameSync(`${dataDir}/quoll`, `${dataDir}/gone`);
  mkdirSync(`${dataDir}/quoll/snapshots`, { recursive: true });
  for (const path of [`${dataDir}/quoll`, `${dataDir}/quoll/snapshots`]) {
    chownSync(path, 1_234, 1_234);
    expect(await storage.neededFiles.lastSnapshot.inspect()).toBe('missing');
    chownSync(path, 0, 0);
    expect(await storage.neededFiles.lastSnapshot.inspect()).toBe('new');
  }
  renameSync(`${dataDir}/quoll`, `${dataDir}/elsewhere`);
  symlinkSync('elsewhere', `${dataDir}/quoll`);
  expect(await storage.neededFiles.lastSnapshot.inspect()).toBe('new');
  lchownSync(`${dataDir}/quoll`, 1_234, 1_234);
  expect(await storage.neededFiles.lastSnapshot.inspect()).toBe('missing');
});

it.for(['data', 'data/below'])(
  'the printed command works after root has recreated data (dataDir=%s)',
  async (dataDir, { skip }) => {
    skip(process.geteuid?.() !== 0, 'only root can change its user');
    const asRoot = (command: string) => {
      process.seteuid?.(0);
      execSync(command);
      process.seteuid?.(1_234);
    };
    // Loads the command's modules, which the other user may be unable to read.
    await runWithStdio(['status', '--help']);
    process.seteuid?.(1_234);
    onTestFinished(() => process.seteuid?.(0));
    const run = await TestRun.start([`dataDir=$DIR/${dataDir}`]);
    onTestFinished(() => asRoot(`rm -r ${run.directory}`));
    onTestFinished(() => run.end(true));
    const server = ['--server', `127.0.0.1:${run.server.port}`];
    const status = async () => (await runWithStdio(['status', ...server])).out;
    await (await run.client()).create('/precious');
    asRoot(`cd ${run.directory} && mv data gone && mkdir -m 700 data && rm -r gone`);
    await expect.poll(status).toContain('"install -d');
    asRoot(/"(install -d [^"]+)"/.exec(await status())?.[1] ?? expect.fail());
    await expect.poll(status).toContain('is saved in');
    const file = /is saved in (.+\.qsnap)/.exec(await status())?.[1] ?? expect.fail();
    savedDirectories.push(resolve(file, '../..'));
  },
);

it.for([
  ['data', 'replaced', true],
  ['log', 'replaced', true],
  ['log', 'emptied', true],
  ['data', 'intact', false],
] as const)('an inaccessible %s directory that is %s', async ([name, state, isLost], { skip }) => {
  skip(process.geteuid?.() !== 0, 'only root can change its user');
  process.seteuid?.(1_234);
  const top = newDirectory();
  onTestFinished(() => rmSync(top, { recursive: true }));
  onTestFinished(() => process.seteuid?.(0));
  const directories = { dataDir: `${top}/data`, dataLogDir: `${top}/log` };
  const { storage } = await recover(new NodeDisk(), directories);
  const path = `${top}/${name}`;
  if (state === 'emptied') rmSync(`${path}/quoll`, { recursive: true });
  if (state === 'replaced') renameSync(path, `${top}/gone`);
  mkdirSync(path, { recursive: true });
  chmodSync(path, 0);
  onTestFinished(() => chmodSync(path, 0o700));
  // Runs first, while the directory is still inaccessible.
  onTestFinished(() => storage.close());
  const files = storage.neededFiles;
  if (!isLost) return expect(files.inspect()).rejects.toThrow('EACCES');
  expect(await files.areDirectoriesInPlace()).toBe(false);
  expect(await files.inspect()).toMatchObject({ isDetached: true });
});

// Any other error would stop the server, whose memory has the only copy of the data.
it('a purge takes a directory that root has recreated for a missing one', async ({ skip }) => {
  skip(process.geteuid?.() !== 0, 'only root can change its user');
  process.seteuid?.(1_234);
  const top = newDirectory();
  onTestFinished(() => rmSync(top, { recursive: true }));
  onTestFinished(() => process.seteuid?.(0));
  const dataDir = `${top}/data`;
  const { storage } = await recover(new NodeDisk(), { dataDir });
  onTestFinished(() => storage.close());
  storage.neededFiles.watch(() => {});
  renameSync(dataDir, `${top}/gone`);
  mkdirSync(dataDir, 0);
  const purged = new Promise((resolve) => {
    storage.watchSpace({ onMeasured: () => resolve(null), onFailure: resolve });
  });
  expect(await purged).toMatchObject({ code: 'ENOENT' });
});

it('the printed command works if dataDir is deleted but still mounted', async ({ skip }) => {
  skip(process.platform !== 'linux', 'it needs /proc');
  const onHost = newDirectory();
  const fd = openSync(onHost, 'r');
  onTestFinished(() => closeSync(fd));
  // Like a container's bind mount, this path leads to the directory even after its deletion.
  const run = await TestRun.start([`dataDir=/proc/${process.pid}/fd/${fd}`]);
  onTestFinished(() => run.end());
  const server = ['--server', `127.0.0.1:${run.server.port}`];
  const status = async () => (await runWithStdio(['status', ...server])).out;
  await (await run.client()).create('/precious');
  rmSync(onHost, { recursive: true, maxRetries: 5 });
  await expect.poll(status).toContain('"install -d');
  execSync(/"(install -d [^"]+)"/.exec(await status())?.[1] ?? expect.fail());

  await expect.poll(status).toMatch(/is saved in.*out of the container/s);
  const [, zxid, file] = /zxid (\w+) is saved in (.+\.qsnap)/.exec(await status()) ?? expect.fail();
  savedDirectories.push(resolve(file, '../..'));
  const into = ['--into', `${run.directory}/restored`];
  const restored = await runWithStdio(['restore', file, ...into, '--json']);
  expect(JSON.parse(restored.out)).toMatchObject({ zxid });
});

it('the directory in /var/tmp is private before its name is known', async ({ skip }) => {
  skip(process.platform !== 'linux', 'it needs /proc');
  const onHost = newDirectory();
  const fd = openSync(onHost, 'r');
  onTestFinished(() => closeSync(fd));
  const { storage } = await recover(new NodeDisk(), { dataDir: `/proc/${process.pid}/fd/${fd}` });
  onTestFinished(() => storage.close());
  rmSync(onHost, { recursive: true, maxRetries: 5 });
  const { lastSnapshot } = storage.neededFiles;
  const fallback = async () => {
    expect(await lastSnapshot.inspect()).toBe('missing');
    const own = lastSnapshot.fallback?.own ?? expect.fail();
    onTestFinished(() => rmSync(own, { recursive: true, force: true }));
    expect(lstatSync(own).mode & 0o777).toBe(0o700);
    return own;
  };
  const first = await fallback();
  expect(await fallback()).toBe(first);

  // After a cleaner has removed it, anyone can use the name.
  const elsewhere = newDirectory();
  onTestFinished(() => rmSync(elsewhere, { recursive: true }));
  mkdirSync(`${elsewhere}/snapshots`);
  rmSync(first, { recursive: true });
  symlinkSync(elsewhere, first);
  expect(await fallback()).not.toBe(first);
});
