import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { skipOnWindows, skipUnlessLinux } from '../../base/platform.test-helper.ts';
import { NodeDisk } from './disk.ts';
import { fs } from './files/file-calls.ts';
import { newDirectory, removeDirectory } from './files/temporary.ts';

const disk = new NodeDisk();
let directory = '';

beforeEach(async () => {
  directory = await newDirectory('quoll-disk-');
});

afterEach(async () => {
  vi.restoreAllMocks();
  await removeDirectory(directory);
});

function fail(
  name: 'write' | 'chmod' | 'fsync' | 'access' | 'open' | 'unlink',
  fields: object,
): void {
  vi.spyOn(fs, name).mockImplementation((...args: unknown[]) => {
    (args.at(-1) as (error: Error) => void)(Object.assign(new Error('injected'), fields));
  });
}

async function writeDurably(): Promise<Error | null> {
  await (await disk.open(`${directory}/log`, 'create')).close();
  const file = await disk.open(`${directory}/log`, 'writeDurable');
  const error = await new Promise<Error | null>((done) => file.write([Buffer.from('a')], 0, done));
  await file.close();
  return error;
}

test.each([
  ['linux', 0],
  ['darwin', 1],
  ['win32', 1],
] as const)('a durable write on %s takes %i fdatasync calls', async (platform, calls) => {
  vi.spyOn(process, 'platform', 'get').mockReturnValue(platform);
  const sync = vi.spyOn(fs, 'fdatasync');
  expect(await writeDurably()).toBeNull();
  expect(sync).toHaveBeenCalledTimes(calls);
  expect(readFileSync(`${directory}/log`, 'utf8')).toBe('a');
});

test('preallocation takes space that reads as zeros', async (context) => {
  skipUnlessLinux(context, 'fallocate');
  const path = `${directory}/log`;
  const file = await disk.open(path, 'create');
  await new Promise((done) => file.write([Buffer.from('a')], 0, done));
  expect(await file.preallocate(1_048_576)).toBe(true);
  expect(await file.preallocate(-1)).toBe(false);
  await file.close();
  expect(readFileSync(path).equals(Buffer.concat([Buffer.from('a')], 1_048_576))).toBe(true);
  expect(statSync(path).blocks * 512).toBeGreaterThanOrEqual(1_048_576);
});

test('a full quota is a full disk', async (context) => {
  skipOnWindows(context, 'EDQUOT');
  vi.spyOn(process, 'platform', 'get').mockReturnValue('linux');
  fail('write', { code: 'Unknown system error', errno: -constants.errno.EDQUOT });
  expect(await writeDurably()).toMatchObject({ code: 'ENOSPC' });
});

test.for([
  ['chmod', 'EPERM', () => disk.makeDirectory(directory)],
  ['fsync', 'EINVAL', () => disk.syncDirectory(directory)],
] as const)(
  '%s of a directory may fail with %s, but not with EIO',
  async ([name, code, run], context) => {
    skipOnWindows(context, 'chmod and fsync for directories');
    chmodSync(directory, 0o770);
    fail(name, { code });
    await expect(run()).resolves.toBeUndefined();
    fail(name, { code: 'EIO' });
    await expect(run()).rejects.toMatchObject({ code: 'EIO' });
  },
);

test('a path is unwritable only if permissions or the file system forbid writing', async () => {
  expect(await disk.isWritable(directory)).toBe(true);
  expect(await disk.isWritable(`${directory}/missing`)).toBe(true);
  // Injected, because permissions do not bind root.
  for (const code of ['EACCES', 'EPERM', 'EROFS']) {
    fail('access', { code });
    fail('unlink', { code });
    expect(await disk.isWritable(directory)).toBe(false);
  }
  fail('open', { code: 'EACCES' });
  expect(await disk.isWritable(`${directory}/file`)).toBe(false);
});

test('a path is writable if only access(2) denies it, as with CAP_DAC_OVERRIDE', async () => {
  writeFileSync(`${directory}/file`, 'kept');
  fail('access', { code: 'EACCES' });
  expect(await disk.isWritable(directory)).toBe(true);
  expect(await disk.isWritable(`${directory}/file`)).toBe(true);
  expect(readdirSync(directory)).toEqual(['file']);
  expect(readFileSync(`${directory}/file`, 'utf8')).toBe('kept');
});

test('recognizes a tmpfs', async (context) => {
  skipUnlessLinux(context, '/dev/shm');
  expect((await disk.space('/dev/shm')).isInMemory).toBe(true);
  expect((await disk.space('/proc')).isInMemory).not.toBe(true);
});

test.each([
  ['frsize', { bsize: 2 ** 20, frsize: 4_096 }],
  ['bsize, where Node.js reports no frsize', { bsize: 4_096 }],
])('counts the blocks of a volume in units of %s', async (_, units) => {
  vi.spyOn(fs, 'statfs').mockImplementation((_path, done) =>
    done(null, { ...units, type: 0, blocks: 100, bavail: 10 }),
  );
  expect(await disk.space(directory)).toMatchObject({ totalBytes: 409_600, freeBytes: 40_960 });
});
