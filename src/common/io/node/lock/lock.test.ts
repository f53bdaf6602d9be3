import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { skipOnWindows } from '../../../base/platform.test-helper.ts';
import { DiskError } from '../../disk.ts';
import { NodeDisk } from '../disk.ts';
import { lockDirectory } from './lock.ts';

const made: string[] = [];

afterEach(() => {
  vi.restoreAllMocks();
  for (const directory of made.splice(0)) rmSync(directory, { recursive: true });
});

function newDirectory(name = 'quoll-lock-'): string {
  const directory = mkdtempSync(join(tmpdir(), name));
  made.push(directory);
  return directory;
}

/** A process that claims the directory with a socket, as another server would. */
async function otherServer(directory: string): Promise<{ pid: number; kill: () => Promise<void> }> {
  const code =
    'const s = require("node:net").createServer();' +
    's.listen(process.argv[1] + "/lock-" + process.pid + "-5-" + process.argv[2], () => console.log("up"));';
  // Only Linux has a boot id. Elsewhere, a claim with one would come from another host.
  const boot = process.platform === 'linux' ? 'abc' : '';
  const child = spawn(process.execPath, ['-e', code, directory, boot]);
  await new Promise((resolve) => child.stdout.once('data', resolve));
  const kill = (): Promise<void> =>
    new Promise((resolve) => {
      child.once('exit', () => resolve());
      child.kill('SIGKILL');
    });
  return { pid: child.pid ?? 0, kill };
}

test('a full disk is reported as such only if no server holds the directory', async (context) => {
  skipOnWindows(context, 'Unix sockets in Node.js');
  const directory = newDirectory();
  const other = await otherServer(directory);
  vi.spyOn(Server.prototype, 'listen').mockImplementation(() => {
    throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  });
  await expect(lockDirectory(directory)).rejects.toMatchObject({ code: 'ELOCKED' });
  await other.kill();
  await expect(lockDirectory(directory)).rejects.toMatchObject({ code: 'ENOSPC' });
});

test('a live server keeps others out by name, and a killed one does not', async (context) => {
  skipOnWindows(context, 'Unix sockets in Node.js');
  const directory = newDirectory();
  const other = await otherServer(directory);
  const refusal = await lockDirectory(directory).catch((error: unknown) => error);
  expect(refusal).toBeInstanceOf(DiskError);
  expect((refusal as DiskError).code).toBe('ELOCKED');
  expect((refusal as DiskError).message).toContain(`process ${other.pid}`);
  await other.kill();
  const lock = await lockDirectory(directory);
  // Other systems do not report whether the file system is shared, so they add a lease.
  const claims = readdirSync(directory).map((name) => Number(name.split('-')[1]));
  expect(claims).toEqual(process.platform === 'linux' ? [process.pid] : [process.pid, process.pid]);
  await lock.release();
  expect(readdirSync(directory)).toHaveLength(0);
});

test('any user with access to the directory can check whether a claim is alive', async (context) => {
  skipOnWindows(context, 'Unix sockets in Node.js');
  const directory = newDirectory();
  const lock = await lockDirectory(directory);
  // A service could not tell the claim of a dead "sudo quoll check" from that of a living one.
  const [claim = ''] = readdirSync(directory);
  expect(statSync(`${directory}/${claim}`).mode & 0o222).toBe(0o222);
  await lock.release();
});

test('of many that start at once at most one gets the directory', async () => {
  const directory = newDirectory();
  const results = await Promise.allSettled(
    Array.from({ length: 5 }, () => lockDirectory(directory)),
  );
  const held = results.filter((result) => result.status === 'fulfilled');
  expect(held.length).toBeLessThanOrEqual(1);
  for (const result of held) await result.value.release();
  await (await lockDirectory(directory)).release();
});

test('a path longer than a socket address can be locked', async () => {
  const directory = newDirectory(`quoll-${'x'.repeat(150)}-`);
  const lock = await lockDirectory(directory);
  await expect(lockDirectory(directory)).rejects.toThrow(/locked by process/);
  await lock.release();
});

test('a foreign file or socket of another name is left alone', async (context) => {
  skipOnWindows(context, 'Unix sockets in Node.js');
  const directory = newDirectory();
  const server = createServer().listen(`${directory}/other`);
  await new Promise((resolve) => server.once('listening', resolve));
  await (await lockDirectory(directory)).release();
  expect(readdirSync(directory)).toEqual(['other']);
  await new Promise((resolve) => server.close(resolve));
});

const NFS = { mayBeShared: true, renewMs: 20 };
/** A socket of another host cannot be connected to, so only its lease shows that it is alive. */
const OTHER_HOST = { ...NFS, boot: 'b2', pidScope: 'b2', hasSockets: false };

test('a holder on another host keeps the directory and its claim', async () => {
  const directory = newDirectory();
  const lock = await lockDirectory(directory, OTHER_HOST);
  const claims = readdirSync(directory);
  await expect(lockDirectory(directory, { ...NFS, renewMs: 500 })).rejects.toThrow(
    /locked by process \d+ of another host/,
  );
  expect(readdirSync(directory)).toEqual(claims);
  await lock.release();
  expect(readdirSync(directory)).toEqual([]);
});

test('a stalled holder on another host is replaced and can no longer write', async () => {
  const directory = newDirectory();
  const stalled = await lockDirectory(directory, { ...OTHER_HOST, renewMs: 3_600_000 });
  const disk = new NodeDisk();
  const file = await disk.open(`${directory}/log`, 'create');
  const write = (at: number) => new Promise((done) => file.write([new Uint8Array(1)], at, done));
  expect(await write(0)).toBeNull();
  await (await lockDirectory(directory, NFS)).release();
  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 86_400_000);
  expect(await write(1)).toMatchObject({ code: 'ELOCKED' });
  await expect(file.sync()).rejects.toThrow('lost the lock');
  await expect(disk.remove(file.path)).rejects.toThrow('lost the lock');
  expect(await file.size()).toBe(1);
  await file.close();
  await stalled.release();
});

test('a reused pid does not block a restart on Windows', async () => {
  const directory = newDirectory();
  const windows = { ...NFS, boot: '', pidScope: 'a1', hasSockets: false };
  const crashed = await lockDirectory(directory, windows);
  const claims = readdirSync(directory);
  await crashed.release();
  for (const name of claims) writeFileSync(`${directory}/${name}`, '');
  await (await lockDirectory(directory, windows)).release();
  expect(readdirSync(directory)).toEqual([]);
});

test('the plain file that version 0.10.0 adds to a lease is removed with it', async () => {
  const directory = newDirectory();
  for (const name of ['lock-7-8-b2.b2', 'lock-7-9-b2']) writeFileSync(`${directory}/${name}`, '');
  await (await lockDirectory(directory, NFS)).release();
  expect(readdirSync(directory)).toEqual([]);
});

test('a claim of another host without a lease is left to the operator', async () => {
  const directory = newDirectory();
  writeFileSync(`${directory}/lock-7-7-b2`, '');
  await expect(lockDirectory(directory, NFS)).rejects.toThrow(`remove ${directory}/lock-7-7-b2`);
  expect(readdirSync(directory)).toEqual(['lock-7-7-b2']);
});

test('a long path can be locked on macOS', async (context) => {
  skipOnWindows(context, 'Unix sockets in Node.js');
  vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin');
  const directory = newDirectory('x'.repeat(150));
  writeFileSync(`${directory}/data`, '');
  const lock = await lockDirectory(directory);
  expect(
    readdirSync(directory, { withFileTypes: true }).filter((one) => one.isSocket()),
  ).toHaveLength(1);
  await expect(lockDirectory(directory)).rejects.toThrow(/locked by process/);
  await lock.release();
  expect(readdirSync(directory)).toEqual(['data']);
});
