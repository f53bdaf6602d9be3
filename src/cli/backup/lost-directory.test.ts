import { execSync } from 'node:child_process';
import { chownSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { skipOnWindows } from '../../base/testing/platform.test-helper.ts';
import { NodeDisk } from '../../io/node/disk.ts';
import { recover } from '../../storage/storage.test-helper.ts';
import { newDirectory, TestRun } from '../../test-kit/running-server.test-helper.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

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

it("another user's directory takes no last snapshot", async ({ skip }) => {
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
});
