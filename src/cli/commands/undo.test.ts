import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { PassThrough } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import {
  build,
  contents,
  exactly,
  raise,
  withholdExactWrites,
} from '../../../test/kit/subtree.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { runWithStdio } from '../stdio.test-helper.ts';
import { Kept } from '../terminal.test-helper.ts';

const SUPER = 'DigestAuthenticationProvider.superDigest=super:xQJmxLMiHGwaqBvst5y6rkB6HQs=';
const archive = `${newDirectory()}/archive`;
mkdirSync(archive);
const run = await TestRun.start([
  SUPER,
  'extendedTypesEnabled=true',
  'enforceQuota=true',
  `quoll.archive.url=${escapePath(archive)}`,
  'quoll.archive.intervalMs=10',
]);
const server = `127.0.0.1:${run.server.port}`;
const dataDir = `${run.directory}/data`;
const zk = await connect(server);
const DATA = { '': 'root', '/a': '1', '/a/x': '2', '/b': '3' };
const READ_ONLY = [{ scheme: 'world', id: 'anyone', perms: 17 }];

afterAll(async () => {
  await zk.close();
  await run.end();
});

async function now() {
  return `0x${(await zk.setData('/', String(Math.random()))).mzxid.toString(16)}`;
}

function undo(path: string, to: string, args: string[] = ['--yes'], streams = {}) {
  const source = ['--from', dataDir, '--to', to, '--server', server];
  return runWithStdio(['undo', path, ...source, ...args], streams);
}

/** Calls `meanwhile` between the plan and the first write. */
async function undoAfter(
  meanwhile: () => Promise<unknown>,
  path: string,
  to: string,
  args: string[],
) {
  const [input, kept] = [new PassThrough(), new Kept()];
  const undone = undo(path, to, args, { input, kept });
  await expect.poll(() => kept.err, { timeout: 30_000 }).toContain('Type "yes"');
  await meanwhile();
  input.write('yes\n');
  return undone;
}

it.each([
  ['/one', []],
  ['/many', ['--max-request-bytes', '200']],
])('restores %s, and keeps the rest of the tree', async (root, limit) => {
  await build(zk, root, DATA);
  await zk.setACL(`${root}/a`, READ_ONLY);
  const to = await now();
  await zk.setACL(`${root}/a`, [{ scheme: 'world', id: 'anyone', perms: 31 }]);
  await zk.deleteRecursive(`${root}/a`);
  await zk.setData(`${root}/b`, 'wrong');
  await build(zk, `${root}/new`, { '': '', '/child': '' });
  await zk.create(`${root}-outside`, 'later');
  const dry = await undo(root, to, ['--dry-run']);
  expect(dry.out).toBe(
    `+ ${root}/a\n+ ${root}/a/x\n~ ${root}/b (data)\n    -wrong\n    +3\n- ${root}/new\n- ${root}/new/child\n`,
  );
  expect(await undo(root, to, [], { input: 'no\n' })).toMatchObject({ code: 1 });
  expect(await zk.exists(`${root}/a`)).toBeNull();
  expect(await undo(root, to, limit, { input: 'yes\n' })).toMatchObject({ code: 0 });
  expect(await contents(zk, root)).toEqual(DATA);
  expect((await zk.getACL(`${root}/a`)).acl).toEqual(READ_ONLY);
  expect((await zk.exists(`${root}/b`))?.version).toBe(2);
  expect(await zk.exists(`${root}-outside`)).not.toBeNull();
  expect(await undo(root, to, [])).toMatchObject({ code: 0, out: '0 znodes changed\n' });
});

it('leaves ephemerals alone, and new znodes on request', async () => {
  await build(zk, '/e', DATA);
  await zk.create('/e/old', '', { ephemeral: true });
  const to = await now();
  for (const path of ['/e/old', '/e/a']) await zk.deleteRecursive(path);
  for (const path of ['/e/parent', '/e/new']) await zk.create(path);
  for (const path of ['/e/a', '/e/parent/lock']) await zk.create(path, 'e', { ephemeral: true });
  const kept = { '': 'root', '/a': 'e', '/b': '3', '/parent': '', '/parent/lock': 'e' };
  await undo('/e', to, ['--yes', '--keep-new']);
  expect(await contents(zk, '/e')).toEqual({ ...kept, '/new': '' });
  expect((await undo('/e', to)).err).toContain('their parents: /e/a, /e/parent/lock');
  expect(await contents(zk, '/e')).toEqual(kept);
});

it('restores missing ancestors, and continues sequence numbers', async () => {
  await build(zk, '/s', { '': 'ancestor', '/queue': '', '/sibling': '' });
  const add = () => zk.create('/s/queue/item-', '', { sequential: true });
  for (let i = 0; i < 3; i++) await add();
  await zk.delete('/s/queue/item-0000000002');
  const to = await now();
  await zk.deleteRecursive('/s');
  await undo('/s/queue', to);
  expect(await contents(zk, '/s')).toMatchObject({ '': 'ancestor' });
  expect(await zk.getChildren('/s')).toEqual(['queue']);
  expect(await add()).toBe('/s/queue/item-0000000003');
});

it.each([
  ['/kinds', []],
  ['/kinds-by-level', ['--max-request-bytes', '200']],
])('restores the containers and TTL znodes of %s as such', async (root, limit) => {
  const ttlMs = 2 ** 33;
  await zk.create(root, '', { mode: 'container' });
  await zk.create(`${root}/box`, '', { mode: 'container' });
  await zk.create(`${root}/box/lease`, 'x', { ttlMs });
  await zk.create(`${root}/box/plain`);
  const to = await now();
  await zk.deleteRecursive(root);
  const difference = `+ ${root} (container)\n+ ${root}/box (container)\n+ ${root}/box/lease (TTL ${ttlMs} ms)\n+ ${root}/box/plain\n`;
  expect((await undo(`${root}/box`, to, ['--dry-run'])).out).toBe(difference);
  expect(await zk.exists(root)).toBeNull();
  expect(await undo(`${root}/box`, to, ['--yes', ...limit])).toMatchObject({ code: 0 });
  // Only the log shows the kinds, so a second undo reads what the first has written.
  const restored = await now();
  await zk.deleteRecursive(root);
  expect((await undo(`${root}/box`, restored, ['--dry-run'])).out).toBe(difference);
});

it('says that a TTL znode returns as a persistent one if the server has no TTLs', async () => {
  const other = await TestRun.start([]);
  const address = `127.0.0.1:${other.server.port}`;
  await zk.create('/lease', 'x', { ttlMs: 3_600_000 });
  const { code, out, err } = await undo('/lease', await now(), ['--yes', '--server', address]);
  expect([code, out]).toEqual([0, '+ /lease\n1 znode changed\n']);
  expect(err).toContain('1 znode will become persistent: /lease');
  const client = await connect(address);
  expect(await contents(client, '/lease')).toEqual({ '': 'x' });
  await client.close();
  await other.end();
});

it('keeps what another client changes while it asks', async () => {
  await build(zk, '/race', DATA);
  const to = await now();
  await zk.create('/race/new');
  await zk.setData('/race/b', 'wrong');
  const [input, kept] = [new PassThrough(), new Kept()];
  const undone = undo('/race', to, [], { input, kept });
  await expect.poll(() => kept.err, { timeout: 30_000 }).toContain('Type "yes"');
  await zk.delete('/race/new');
  await zk.create('/race/new', 'important');
  input.write('yes\n');
  expect(await undone).toMatchObject({ code: 1, err: expect.stringContaining('nothing was') });
  expect(await contents(zk, '/race')).toMatchObject({ '/new': 'important', '/b': 'wrong' });
});

it.each([
  ['/busy', []],
  ['/busy-in-batches', ['--max-request-bytes', '300']],
])('only recreates the missing znodes of %s, while a client changes it', async (root, limit) => {
  await build(zk, root, { ...DATA, '/c': '4', '/done': '', '/gone/child': '' });
  const to = await now();
  for (const path of ['/a', '/c', '/gone/child']) await zk.deleteRecursive(root + path);
  await zk.setData(`${root}/b`, 'later');
  await zk.create(`${root}/new`);
  const work = async () => {
    await zk.setData(`${root}/b`, 'latest');
    await zk.create(`${root}/c`, 'theirs');
    for (const path of ['/done', '/gone']) await zk.delete(root + path);
  };
  const { code, out, err } = await undoAfter(work, root, to, ['--only-missing', ...limit]);
  const shown = ['/a', '/a/x', '/c', '/gone/child'].map((path) => `+ ${root}${path}\n`).join('');
  expect([code, out], err).toEqual([0, `${shown}2 znodes changed\n`]);
  expect(err).not.toContain('guarded');
  expect(await contents(zk, root)).toEqual({ ...DATA, '/b': 'latest', '/c': 'theirs', '/new': '' });
  expect((await zk.exists(`${root}/b`))?.version).toBe(2);
  await zk.create(`${root}/a/unguarded`);
});

it('deletes first if a full quota has no room otherwise', async () => {
  await build(zk, '/full', DATA);
  const to = await now();
  await zk.deleteRecursive('/full/a');
  await build(zk, '/full', { '/c': '', '/d': '' });
  await zk.setQuota('/full', { hardCount: 4 });
  expect(await undo('/full', to)).toMatchObject({ code: 0 });
  expect(await contents(zk, '/full')).toEqual(DATA);
});

it('reads a backup, the archive and a time, also below a chroot', async () => {
  await build(zk, '/sources', DATA);
  const file = `${run.directory}/b.qsnap`;
  const to = await now();
  const time = new Date(Number((await zk.exists('/'))?.mtime)).toISOString();
  await runWithStdio(['backup', file, '--data-dir', dataDir]);
  await expect
    .poll(async () => (await runWithStdio(['log', archive])).out, { timeout: 30_000 })
    .toContain(`${to} `);
  for (const source of [[file], [archive, '--until', to], [dataDir, '--to', time]]) {
    await zk.deleteRecursive('/sources/a');
    const args = ['undo', '/', '--server', `${server}/sources`, '--yes', '--from', ...source];
    expect(await runWithStdio(args)).toMatchObject({ code: 0 });
    expect(await contents(zk, '/sources')).toEqual(DATA);
  }
  const early = ['undo', '/sources', '--server', server, '--from', file, '--to', '0x1'];
  expect((await runWithStdio(early)).err).toContain('after --until');
});

it("refuses another ensemble's data, and a znode that did not exist", async () => {
  const other = await TestRun.start([]);
  const address = `127.0.0.1:${other.server.port}`;
  const client = await connect(address);
  await build(client, '/same-name', { '': 'theirs', '/own': '' });
  await build(zk, '/same-name', DATA);
  const to = await now();
  const refused = await undo('/same-name', to, ['--yes', '--server', address]);
  expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('another ensemble') });
  await undo('/same-name', to, ['--yes', '--server', address, '--force']);
  expect(await contents(client, '/same-name')).toEqual(DATA);
  await client.close();
  await other.end();
  expect((await undo('/never', to)).err).toContain('did not exist');
  expect((await undo('/zookeeper/quota', to)).err).toContain('reserved');
});

it('restores versions, times and counters, and issues no later number again', async () => {
  await build(zk, '/x', { ...DATA, '/queue': '' });
  await raise(zk, '/x/queue', 500_000);
  for (const path of ['/x/a', '/x/a', '/x/b']) await zk.setData(path, 'good');
  const to = await now();
  const before = await exactly(zk, '/x');
  const add = () => zk.create('/x/queue/n-', '', { sequential: true });
  await add();
  for (const text of ['bad', 'worse']) await zk.setData('/x/b', text);
  await zk.deleteRecursive('/x');
  for (const _ of ['first', 'repeated']) {
    expect(await undo('/x', to)).toMatchObject({ code: 0 });
    expect(await exactly(zk, '/x')).toEqual({
      ...before,
      '/b': { ...(before['/b'] as object), version: 4 },
      '/queue': { ...(before['/queue'] as object), counter: 500_001 },
    });
  }
  expect(await add()).toBe('/x/queue/n-0000500001');
});

it('keeps a half-restored subtree guarded until a second run or --release', async () => {
  await build(zk, '/half', { ...DATA, '/c': '', '/d': '' });
  const to = await now();
  const interrupt = async () => {
    await zk.deleteRecursive('/half');
    const limit = () => zk.setQuota('/half', { hardCount: 3 });
    const { err } = await undoAfter(limit, '/half', to, ['--max-request-bytes', '300']);
    expect(err).toContain('/half stays guarded');
    await zk.removeQuota('/half');
  };
  await interrupt();
  for (const request of [zk.create('/half/new'), zk.getChildren('/half')])
    await expect(request).rejects.toMatchObject({ code: -7, isOutcomeUnknown: false });
  for (const command of ['dump', 'get', 'create'])
    expect((await runWithStdio([command, '/half', '--server', server])).err).toContain(
      'unfinished undo',
    );
  const status = await runWithStdio(['status', '--server', server]);
  expect(status).toMatchObject({
    code: 4,
    out: expect.stringMatching(/guard: \/half, .* by undo/),
  });
  expect(await undo('/half', to)).toMatchObject({ code: 0 });
  expect(await contents(zk, '/half')).toEqual({ ...DATA, '/c': '', '/d': '' });
  await interrupt();
  const released = await runWithStdio(['undo', '/half', '--release', '--server', server]);
  expect(released.out).toContain('released /half');
  expect(await zk.create('/half/new')).toBe('/half/new');
});

it('refuses to revert the writes between the end of its source and --to', async () => {
  await build(zk, '/short', DATA);
  const file = `${run.directory}/short.qsnap`;
  await runWithStdio(['backup', file, '--data-dir', dataDir]);
  const harmless = await now();
  const good = await zk.setData('/short/b', 'good');
  await zk.deleteRecursive('/short');
  const from = (to: string) =>
    runWithStdio(['undo', '/short', '--server', server, '--yes', '--from', file, '--to', to]);
  for (const to of [new Date(good.mtime).toISOString(), String(good.mzxid)]) {
    const refusal = expect.stringContaining('the write to /short/b in between would be lost');
    expect(await from(to)).toMatchObject({ code: 1, err: refusal });
  }
  expect(await from(harmless)).toMatchObject({ code: 0 });
  const restored = await runWithStdio(['restore', dataDir, '--until', '2999-01-01', '--dry-run']);
  expect(restored.err).toMatch(/the source ends at zxid 0x\w+ \(.*\), \d+ s before --until/);
});

it('finds those writes after a copy of the archive or the dataDir, without local access', async () => {
  await build(zk, '/copied', DATA);
  const last = await now();
  await expect
    .poll(async () => (await runWithStdio(['log', archive])).out, { timeout: 30_000 })
    .toContain(`${last} `);
  const copies = [archive, dataDir].map((source) => {
    const copy = newDirectory();
    cpSync(source, copy, {
      recursive: true,
      filter: (path) => !/^lock|\.tmp$/.test(basename(path)),
    });
    return copy;
  });
  const good = await zk.setData('/copied/b', 'good');
  // No stat proves the write after this.
  await zk.deleteRecursive('/copied');
  const until = new Date(good.mtime + 1).toISOString();
  for (const copy of copies) {
    const line = ['undo', '/copied', '--server', server, '--yes', '--from', copy, '--to', until];
    const refusal = expect.stringContaining('the write to /copied/b in between would be lost');
    expect(await runWithStdio(line)).toMatchObject({ code: 1, err: refusal });
  }
});

it('refuses a counter that stays too low, unless it is forced', async () => {
  const older = await TestRun.start([]);
  const args = ['--yes', '--server', `127.0.0.1:${older.server.port}`];
  await zk.create('/low');
  await raise(zk, '/low', 200_000);
  const to = await now();
  onTestFinished(withholdExactWrites());
  const refused = await undo('/low', to, args);
  expect(refused.code).toBe(1);
  expect(refused.err).toMatch(/ZooKeeper.*cannot be raised.*nothing was written/s);
  expect(await undo('/low', to, [...args, '--force'])).toMatchObject({ code: 0 });
  await older.end();
});

it.each([
  ['a.gz', gzipSync('x'), 'is compressed'],
  ['a.json', '{"format": "quoll-subtree", "version": 1}', 'is a dump'],
  ['snapshot.1', 'ZKSN\0\0\0\x02', 'snapshot of ZooKeeper'],
  ['a.bin', Buffer.of(1, 0, 0, 0, 9), 'is not a backup'],
  ['0.qlog.lost', Buffer.of(1, 0, 0, 0, 9), 'was cut off a corrupt log'],
  ['1.qlog.lost-2', '\0\0\0\0QLOG', 'was cut off a corrupt log'],
  ['notes.txt', 'hello', 'zoo.cfg that sets dataDir'],
])('says what %s is, in each command that reads history', async (name, content, text) => {
  const file = `${run.directory}/${name}`;
  writeFileSync(file, content);
  const undoing = ['undo', '/a', '--to', '1', '--server', server, '--from'];
  for (const command of [undoing, ['restore', '--dry-run'], ['log']]) {
    const result = await runWithStdio([...command, file]);
    expect(result).toMatchObject({ code: 2, err: expect.stringContaining(text) });
  }
});

it('returns to the state just before a transaction, and prints its commands with --until', async () => {
  await build(zk, '/before', DATA);
  await zk.setData('/before/b', 'good');
  const { mzxid } = await zk.setData('/before/b', 'bad');
  await zk.deleteRecursive('/before/a');
  const line = ['undo', '/before', '--from', dataDir, '--before', `${mzxid}`, '--server', server];
  expect((await runWithStdio([...line, '--until', '1m'])).code).toBe(2);
  const { code, err } = await runWithStdio([...line, '--yes', '--max-request-bytes', '200']);
  expect([code, await contents(zk, '/before')]).toEqual([0, { ...DATA, '/b': 'good' }]);
  expect(err).toContain(`--until 0x${(mzxid - 1).toString(16)}`);
  expect(err).not.toContain('--before');
});
