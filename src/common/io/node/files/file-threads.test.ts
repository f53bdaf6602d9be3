import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { closeSync, openSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import { skipOnWindows } from '../../../base/platform.test-helper.ts';
import { NodeDisk } from '../disk.ts';
import { fs } from './file-calls.ts';
import { useFileThreads } from './file-threads.ts';
import { newDirectory, removeDirectory } from './temporary.ts';

test("the disk works while libuv's pool is occupied", async (context) => {
  skipOnWindows(context, 'mkfifo');
  const directory = await newDirectory('quoll-threads-');
  const [fifo, path] = [`${directory}/fifo`, `${directory}/d/log`];
  execFileSync('mkfifo', [fifo]);
  const blocked = Array.from({ length: 4 }, () => open(fifo, 'r'));
  const usual = { ...fs };
  useFileThreads();
  const disk = new NodeDisk();
  // One slow call of the server's own must not delay the others either.
  const slow = disk.open(fifo, 'read');
  onTestFinished(async () => {
    Object.assign(fs, usual);
    const writer = openSync(fifo, 'r+');
    for (const file of await Promise.all([...blocked, slow])) await file.close();
    closeSync(writer);
    await removeDirectory(directory);
  });
  await disk.makeDirectory(`${directory}/d`);
  const file = await disk.open(path, 'create');
  const bytes = Uint8Array.of(1, 2, 3, 4);
  await new Promise((done) => file.write([bytes.subarray(2), bytes.subarray(0, 1)], 0, done));
  await new Promise((done) => file.write([bytes.subarray(1, 2)], 3, done));
  await file.sync();
  const target = new Uint8Array(6);
  expect(await file.read(target.subarray(1), 0)).toBe(4);
  expect([...target]).toEqual([0, 3, 4, 1, 2, 0]);
  expect(await file.size()).toBe(4);
  const posts = vi.spyOn(Worker.prototype, 'postMessage');
  onTestFinished(() => posts.mockRestore());
  const [long, copy] = [randomBytes(5_000_001), Buffer.alloc(5_000_001)];
  for (let at = 0; at < long.length; ) {
    const parts = [long.subarray(at, at + 3), long.subarray(at + 3), new Uint8Array(0)];
    at += await new Promise<number>((done) => file.write(parts, at, (_, count) => done(count)));
  }
  await file.read(copy, 0);
  expect(copy.equals(long)).toBe(true);
  expect(posts.mock.calls.flatMap(([, transferred]) => transferred ?? [])).toEqual([]);
  const count = await new Promise<number>((done) => file.write([long], 104, (_, n) => done(n)));
  expect((104 + count) % 4096, 'a short write ends at a sector boundary').toBe(0);
  await file.close();
  await disk.rename(path, `${path}.1`);
  expect(await disk.list(`${directory}/d`)).toEqual(['log.1']);
  expect((await disk.space(directory)).totalBytes).toBeLessThan(Number.POSITIVE_INFINITY);
  await expect(disk.remove(path)).rejects.toMatchObject({ code: 'ENOENT' });
}, 60_000);
