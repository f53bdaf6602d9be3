/** Outcomes that need more than a stop and a rerun: refusals, lost sources and the passing of time. */
import { execFile, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runWithStdio } from '../../src/cli/stdio.test-helper.ts';
import { Multi } from '../../src/client/multi.ts';
import { escapePath } from '../../src/common/base/platform.test-helper.ts';
import { NodeDisk } from '../../src/common/io/node/disk.ts';
import { deleteSubtree } from '../../src/common/subtree/delete.ts';
import { copySubtree } from '../../src/common/subtree/write.ts';
import { connect } from '../../src/entry/client.ts';
import { newDirectory } from '../kit/running-server.test-helper.ts';
import { intercepted, plain, raise, treeOf } from '../kit/subtree.test-helper.ts';
import { ARCHIVE_ROWS } from './archive-rows.ts';
import { createApp, loseApp, SMALL_BATCHES } from './server-rows.ts';
import { atServerWrite, BIN } from './stops.ts';
import { login, only, SweepTestbed } from './testbed.ts';

const READABLE = [...only('app'), { scheme: 'world', id: 'anyone', perms: 1 }];

function test(name: string, body: (testbed: SweepTestbed) => Promise<void>): void {
  it(name, () => SweepTestbed.with([], body));
}

function quoll({ relay }: SweepTestbed, ...args: string[]) {
  return runWithStdio([...args, '--server', relay.address]);
}

function killed(testbed: SweepTestbed, args: string[], at = 4) {
  return atServerWrite(testbed, [...args, '--server', testbed.relay.address], { at, how: 'kill' });
}

function savedFile(testbed: SweepTestbed): string {
  const [key = ''] = Object.keys(testbed.listing());
  return testbed.file(key.slice('file '.length));
}

for (const [size, maxRequestBytes] of [
  ['one transaction', 100_000],
  ['several', 200],
] as const) {
  test(`a refused delete of ${size} deletes nothing`, async (testbed) => {
    await createApp(testbed);
    await testbed.zk.setACL('/app/config', READABLE);
    const before = await testbed.znodes();
    const zk = await connect(testbed.server, { maxRequestBytes });
    onTestFinished(() => zk.close());
    const refusal = { name: 'NoAuthError', isOutcomeUnknown: false };
    await expect(zk.deleteRecursive('/app')).rejects.toMatchObject(refusal);
    for (const dryRun of [true, false]) {
      const deletion = deleteSubtree(treeOf(zk, maxRequestBytes), '/app', { dryRun });
      await expect(deletion).rejects.toMatchObject({ code: 'noAuth' });
    }
    expect(await testbed.znodes()).toEqual(before);
    await zk.addAuth('digest', login('app').slice('digest:'.length));
    await testbed.zk.setACL('/app/state', READABLE.slice(1));
    await zk.deleteRecursive('/app');
    expect(await zk.exists('/app')).toBeNull();
  });

  test(`a delete of ${size} with a protected znode deletes nothing`, async (testbed) => {
    await createApp(testbed);
    const policy = { tenants: [], paths: { '/app/config': { protect: true } } };
    writeFileSync(testbed.file('policy'), JSON.stringify(policy));
    await testbed.asSuper('tenants', 'apply', testbed.file('policy'));
    const before = await testbed.znodes();
    const zk = await connect(testbed.server, { maxRequestBytes });
    onTestFinished(() => zk.close());
    await expect(zk.deleteRecursive('/app')).rejects.toMatchObject({ name: 'NoAuthError' });
    expect(await testbed.znodes()).toEqual(before);
  });
}

test('a delete that fails halfway says so', async (testbed) => {
  await createApp(testbed);
  await testbed.zk.setACL('/app/state', READABLE);
  const zk = await connect(testbed.server, { maxRequestBytes: 200 });
  onTestFinished(() => zk.close());
  const lock = () => testbed.zk.setACL('/app', READABLE);
  const effect = '/app is partly deleted: 4 of its znodes are gone';
  await expect(deleteSubtree(intercepted(treeOf(zk, 200), lock), '/app')).rejects.toThrow(effect);
  await testbed.zk.deleteRecursive('/app');
  await createApp(testbed);
  await testbed.zk.setACL('/app/state', READABLE);
  // The first multi only checks the permissions.
  const { commit } = Multi.prototype;
  const commits = vi.spyOn(Multi.prototype, 'commit').mockImplementation(async function (options) {
    if (commits.mock.calls.length > 1) await lock();
    return commit.call(this, options);
  });
  onTestFinished(() => commits.mockRestore());
  await expect(zk.deleteRecursive('/app')).rejects.toMatchObject({
    name: 'NoAuthError',
    isOutcomeUnknown: true,
    message: expect.stringContaining(effect),
  });
});

test('a create that is denied below its new parent says so', async (testbed) => {
  for (const args of [
    ['create', '-p', '/a/b'],
    ['set', '-c', '/c/d'],
  ]) {
    const { err } = await quoll(testbed, ...args, 'data', '--acl', 'world:anyone:r');
    expect(err).toContain(`parents of ${args[2]} may have been created`);
  }
});

test('a refused recursive ACL change changes nothing', async (testbed) => {
  await createApp(testbed);
  await testbed.zk.setACL('/app/config', READABLE);
  const before = await testbed.znodes();
  const { err } = await quoll(testbed, 'acl', '-r', '/app', '--set', 'world:anyone:ra');
  expect(err).toMatch(/nothing was changed.*credentials of digest:app \(log in with --auth/);
  expect(await testbed.znodes()).toEqual(before);
});

test("the shell's setAcl -R says that it has changed a part", async (testbed) => {
  await createApp(testbed);
  await testbed.zk.setACL('/app/config', READABLE);
  const args = ['shell', '--server', testbed.server, 'setAcl', '-R', '/app', 'world:anyone:ra'];
  expect((await runWithStdio(args)).err).toContain('partly changed: 7 of its znodes');
});

test('an undo finishes from its saved source once the log is gone', async (testbed) => {
  const copy = `${testbed.dataDir}-copy`;
  const args = ['undo', ...(await loseApp(testbed))].with(3, copy);
  cpSync(testbed.dataDir, copy, { recursive: true, filter: (path) => !statSync(path).isSocket() });
  const { text } = await killed(testbed, args);
  const file = savedFile(testbed);
  expect(text).toContain(file);
  if (process.platform !== 'win32') expect(statSync(file).mode & 0o777).toBe(0o600);
  rmSync(copy, { recursive: true });
  mkdirSync(copy);
  expect(await quoll(testbed, ...args)).toMatchObject({
    code: 3,
    err: expect.stringContaining(file),
  });
  const resumed = args.with(3, file);
  for (const wrong of [resumed.with(1, '/other'), resumed.with(5, '0x1')])
    expect((await quoll(testbed, ...wrong)).code).toBe(2);
  const whole = readFileSync(file, 'utf8');
  for (const corrupt of [whole.replace(/.*\n$/, ''), whole.replace('"counter":4', '"counter":3')]) {
    writeFileSync(file, corrupt);
    expect((await quoll(testbed, ...resumed)).code).toBe(3);
  }
  writeFileSync(file, whole);
  expect(await quoll(testbed, ...resumed)).toMatchObject({ code: 0 });
  expect(await testbed.znodes()).toMatchObject({
    'counter /app/queue': 4,
    'version /app/state': 1,
  });
  expect(testbed.listing()).toEqual({});
});

/** As in the chart's pods, where /var/tmp is a volume. The mounts exist only for the command. */
const READ_ONLY_ROOT = `
  mount --bind "$1" /var/tmp; mount -o "remount,bind,$2" /var/tmp; shift 2
  mount --rbind /tmp /tmp; mount -o remount,bind,ro /tmp; mount -o remount,bind,ro /
  cd /; unset TMPDIR; exec "$@"`;
const IN_POD = ['--map-root-user', '--mount', 'sh', '-ec', READ_ONLY_ROOT, 'sh'];
const CAN_MOUNT = spawnSync('unshare', [...IN_POD, '/var/tmp', 'rw', 'true']).status === 0;

it.runIf(CAN_MOUNT && ![BIN, tmpdir()].some((path) => path.startsWith('/var/tmp'))).each([
  ['rw', /finish it with .* --from \/var\/tmp\/quoll-undo-0\//],
  ['ro', /cannot save the earlier state: .*\nIf the undo is interrupted/],
])('an undo works with a read-only root, and /var/tmp mounted %s', (access, text) =>
  SweepTestbed.with([], async (testbed) => {
    const undo = [process.execPath, BIN, 'undo', ...(await loseApp(testbed))];
    const args = [...IN_POD, testbed.files, access, ...undo, '--server', testbed.server];
    expect((await promisify(execFile)('unshare', args)).stderr).toMatch(text);
    expect(await testbed.znodes()).toMatchObject({ 'counter /app/queue': 4 });
    expect(testbed.listing()).toEqual({});
  }),
);

for (const sign of ['guard', 'saved source']) {
  test(`a relative time is refused while an undo has left its ${sign}`, async (testbed) => {
    const args = ['undo', ...(await loseApp(testbed))];
    await killed(testbed, args, sign === 'guard' ? 4 : 1);
    if (sign === 'guard') rmSync(savedFile(testbed));
    const relative = [...args.with(5, '1ms'), '--force'];
    const before = await testbed.znodes();
    expect((await quoll(testbed, ...relative)).err).toMatch(/unfinished.*--until (ZXID|0x)/);
    expect(await testbed.znodes()).toEqual(before);
    await quoll(
      testbed,
      ...(sign === 'guard' ? args : args.with(3, savedFile(testbed))),
      '--release',
    );
    expect(testbed.listing()).toEqual({});
    expect((await quoll(testbed, ...relative)).err).not.toContain('unfinished');
  });
}

it('a relative time is refused after an unguarded undo from an archive', () => {
  const archive = newDirectory();
  onTestFinished(() => rmSync(archive, { recursive: true }));
  const config = [`quoll.archive.url=${escapePath(archive)}`, 'quoll.archive.intervalMs=10'];
  return SweepTestbed.with(config, async (testbed) => {
    const args = ['undo', ...(await loseApp(testbed)), '--only-missing'].with(3, archive);
    // Leaves below existing parents need no guard.
    for (const path of ['/app/config', '/app/queue', '/end'])
      await testbed.zk.createRecursive(path);
    const logged = async () => (await runWithStdio(['log', archive])).out;
    await expect.poll(logged).toContain('/end');
    expect((await killed(testbed, args, 2)).code).toBeNull();
    expect(Object.keys(await testbed.znodes()).join()).not.toContain('guard');
    expect((await quoll(testbed, ...args.with(5, '1ms'))).err).toMatch(/unfinished.*--until 0x/);
    const file = savedFile(testbed);
    expect(readFileSync(file, 'utf8')).not.toContain('/app/config');
    expect((await quoll(testbed, ...args.with(3, file))).code).toBe(3);
    expect(await quoll(testbed, ...args)).toMatchObject({ code: 0 });
    expect(testbed.listing()).toEqual({});
  });
});

test("--release of a guard below an undo's root deletes its saved source", async (testbed) => {
  await killed(testbed, ['undo', ...(await loseApp(testbed)), '--only-missing'].with(1, '/'));
  await quoll(testbed, 'undo', '/other', '--release');
  expect(savedFile(testbed)).toMatch(/\.undo$/);
  expect((await quoll(testbed, 'dump', '/')).err).toContain('undo --release /app');
  await quoll(testbed, 'undo', '--release', '/app');
  expect(testbed.listing()).toEqual({});
});

test('another ensemble at the same address keeps the saved source', async (testbed) => {
  const args = ['undo', ...(await loseApp(testbed))];
  await killed(testbed, args);
  const file = savedFile(testbed);
  await SweepTestbed.with([], async (other) => {
    other.setVariable('TMPDIR', testbed.files);
    testbed.relay.port = other.relay.port;
    const released = await quoll(testbed, 'undo', '/app', '--release');
    expect(existsSync(file)).toBe(true);
    expect(released).toMatchObject({ code: 0, err: expect.stringContaining(file) });
  });
});

test('--release keeps a source that only its directory names', async (testbed) => {
  const args = ['undo', ...(await loseApp(testbed))];
  await killed(testbed, args, 1);
  const file = savedFile(testbed);
  expect((await quoll(testbed, ...args, '--release')).err).toContain(file);
  expect(savedFile(testbed)).toBe(file);
});

test('a finished undo keeps the source of another ensemble with the same zxid', async (testbed) => {
  const args = ['undo', ...(await loseApp(testbed))];
  await killed(testbed, args);
  const file = savedFile(testbed);
  await SweepTestbed.with([], async (other) => {
    const own = ['undo', ...(await loseApp(other))];
    expect(own[5]).toBe(args[5]);
    await killed(other, own);
    other.setVariable('TMPDIR', testbed.files);
    testbed.relay.port = other.relay.port;
    expect((await quoll(testbed, ...own.with(3, savedFile(other)))).code).toBe(0);
  });
  expect(existsSync(file)).toBe(true);
});

test('the file of an undo that another machine has finished can be deleted', async (testbed) => {
  const args = ['undo', ...(await loseApp(testbed))];
  await killed(testbed, args);
  testbed.setVariable('TMPDIR', dirname(testbed.files));
  expect((await quoll(testbed, ...args)).code).toBe(0);
  testbed.setVariable('TMPDIR', testbed.files);
  const before = await testbed.znodes();
  const { err } = await quoll(testbed, ...args.with(5, '1ms'));
  expect(err).toMatch(/may be unfinished.*another machine.*--release --from .*\.undo/);
  const released = await quoll(testbed, 'undo', '/app', '--release', '--from', savedFile(testbed));
  expect(released).toMatchObject({ code: 0, err: '' });
  expect({ ...(await testbed.znodes()), ...testbed.listing() }).toEqual(before);
});

for (const command of ['export', 'recover']) {
  test(`${command} from a running server says that its target is unfinished`, async (testbed) => {
    const { err } = await runWithStdio([command, testbed.dataDir, '--into', testbed.file('new')]);
    expect(err).toMatch(/new is unfinished.*is locked/s);
  });
}

test('archive remove makes its deletions durable, and that of the last object last', async (testbed) => {
  const args = (await ARCHIVE_ROWS[0]?.prepare(testbed)) ?? [];
  const unsynced = new Set<string>();
  let unsyncedAtLast = -1;
  const { remove } = NodeDisk.prototype;
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(NodeDisk.prototype, 'remove').mockImplementation(function (this: NodeDisk, path) {
    if (path.startsWith(testbed.files)) {
      unsyncedAtLast = unsynced.size;
      unsynced.add(dirname(path));
    }
    return remove.call(this, path);
  });
  vi.spyOn(NodeDisk.prototype, 'syncDirectory').mockImplementation(async (path) => {
    unsynced.delete(path);
  });
  await testbed.offline('archive', 'remove', ...args);
  expect([unsyncedAtLast, unsynced.size]).toEqual([0, 0]);
});

test("a rerun recreates nothing under another user's guard", async (testbed) => {
  const args = ['undo', ...(await loseApp(testbed, READABLE))];
  await killed(testbed, [...args, '--auth', login('operator')], 7);
  const before = await testbed.znodes();
  expect(before).toHaveProperty(['znode /app/config/a']);
  expect((await quoll(testbed, ...args)).err).toContain('credentials of digest:app');
  expect(await testbed.znodes()).toEqual(before);
});

test('a half-written subtree does not pass for a whole one', async (testbed) => {
  await createApp(testbed);
  await killed(testbed, ['cp', '/app', '/half', ...SMALL_BATCHES]);
  const backup = testbed.file('b.qsnap');
  await testbed.asSuper('backup', backup);
  const err = expect.stringContaining('/half may be incomplete, because an unfinished cp');
  for (const args of [
    ['dump', '/'],
    ['dump', '/half/config'],
    ['cp', '/half', '/copy'],
  ])
    expect(await quoll(testbed, ...args)).toMatchObject({ code: 0, err });
  expect(await runWithStdio(['restore', backup, '--dry-run'])).toMatchObject({ code: 0, err });
  await quoll(testbed, 'cp', '/app', '/half', '--merge');
  const undo = (...args: string[]) => quoll(testbed, 'undo', '--from', backup, '--yes', ...args);
  expect(await undo('/half')).toMatchObject({ code: 1, err });
  expect(await undo('/half', '--force')).toMatchObject({ code: 0, err });
  expect(await undo('/app')).toMatchObject({ code: 0, err: expect.not.stringContaining('/half') });
});

test('the counters of many parents take one request without exact writes', async (testbed) => {
  const { zk } = testbed;
  for (let i = 0; i < 30; i++) await raise(zk, await zk.createRecursive(`/app/${i}`), 3);
  let requests = 0;
  const tree = intercepted(plain(treeOf(zk)), () => requests++);
  await copySubtree({ tree, path: '/app' }, { tree, path: '/new' });
  expect(requests).toBe(2);
  expect(await testbed.znodes()).toMatchObject({ 'counter /new/0': 3, 'counter /new/29': 3 });
});
