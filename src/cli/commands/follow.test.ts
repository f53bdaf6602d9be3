import { PassThrough, Readable } from 'node:stream';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { build, contents, exactly, raise } from '../../../test/kit/subtree.test-helper.ts';
import { RawSession } from '../../client/raw.ts';
import { Prng } from '../../common/base/prng.ts';
import { connect } from '../../entry/client.ts';
import { startServer } from '../../entry/testing.ts';
import { runWithStdio } from '../stdio.test-helper.ts';
import { Kept } from '../terminal.test-helper.ts';

const config = { extendedTypesEnabled: true };
const streaming = await startServer({ config });
// Without change streams, the command uses the recursive watches that it has for ZooKeeper.
const watching = await startServer({ config: { ...config, 'quoll.historyBytes': 0 } });
const target = await startServer({ config: { ...config, enforceQuota: true } });
const there = await connect(target.connectString);

afterAll(async () => {
  await there.close();
  await Promise.all([streaming.close(), watching.close(), target.close()]);
});

async function follow(server: typeof target, from: string, to: string, ...flags: string[]) {
  const kept = new Kept();
  const others = process.listeners('SIGTERM');
  const args = ['cp', server.connectString + from, target.connectString + to, '--follow', ...flags];
  const ended = runWithStdio(args, { kept });
  await expect.poll(() => kept.out + kept.err).toMatch(/following|error: |dry run/);
  const stop = (signal: NodeJS.Signals = 'SIGTERM') => {
    for (const listener of process.listeners('SIGTERM'))
      if (!others.includes(listener)) listener(signal);
    return ended;
  };
  return { kept, ended, stop };
}

it('replaces a destination only with --overwrite, and warns of lower zxids', async () => {
  const zk = await connect(streaming.connectString);
  await build(zk, '/again', { '/a/x': 'new' });
  await build(there, '/again', { '/a/x': 'old', '/extra/child': '' });
  while (zk.lastZxid <= there.lastZxid + 50) await zk.setData('/again', '');
  const refused = await (await follow(streaming, '/again', '/again')).ended;
  expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('is not empty') });
  const result = await (await follow(streaming, '/again', '/again', '--overwrite')).stop();
  expect(result).toMatchObject({ code: 0, err: expect.stringContaining('fencing tokens') });
  expect(await exactly(there, '/again/a')).toEqual(await exactly(zk, '/again/a'));
  expect(await there.getChildren('/again')).toEqual(['a']);
  expect(result.out).toContain('deleted /again/extra (2 znodes)');
  await zk.close();
});

it('shows what --overwrite deletes in a dry run, and asks on a terminal', async () => {
  const zk = await connect(streaming.connectString);
  await build(zk, '/shop', { '/config': '1' });
  await zk.close();
  await build(there, '/tenants', { '/billing/invoices': 'precious' });
  const before = await contents(there, '/tenants');
  const dry = await (await follow(streaming, '/shop', '/tenants', '--overwrite', '-n')).ended;
  expect([dry.code, dry.out]).toEqual([
    0,
    'create /tenants/config\ndelete /tenants/billing\ndelete /tenants/billing/invoices\n' +
      'dry run: 1 znode created, 1 unchanged, 2 deleted from the destination\n',
  ]);
  const sides = [`${streaming.connectString}/shop`, `${target.connectString}/tenants`];
  const input = Object.assign(Readable.from(['no\n']), { isTTY: true });
  const asked = await runWithStdio(['cp', ...sides, '--follow', '--overwrite'], { input });
  expect(asked.code).toBe(1);
  expect(asked.err).toContain('  /tenants/billing (2 znodes)\nDelete 2 znodes?');
  const line = [
    'shell',
    '--server',
    target.connectString,
    'cp',
    ...sides,
    '--follow',
    '--overwrite',
  ];
  expect((await runWithStdio(line, { isTTY: true })).err).toContain('add --yes');
  const [kept, others] = [new Kept(), process.listeners('SIGINT')];
  const silent = Object.assign(new PassThrough(), { isTTY: true });
  const waiting = runWithStdio(['cp', ...sides, '--follow', '--overwrite'], {
    input: silent,
    kept,
  });
  await expect.poll(() => kept.err).toContain('Type "yes"');
  for (const one of process.listeners('SIGINT')) if (!others.includes(one)) one('SIGINT');
  expect(await waiting).toMatchObject({ code: 1, err: expect.stringContaining('interrupted') });
  expect(await contents(there, '/tenants')).toEqual(before);
});

it.each([
  ['a change stream', streaming, '/held'],
  ['watches', watching, '/held-watched'],
])('keeps following by %s until the ephemeral znodes are gone', async (_, server, to) => {
  const zk = await connect(server.connectString);
  await build(zk, '/held', { '/orders': '1' });
  await zk.create('/held/member', '', { ephemeral: true });
  const impatient = await follow(server, '/held', to, '--finish-timeout', '0');
  expect(await impatient.stop()).toMatchObject({
    code: 1,
    err: expect.stringContaining('ephemeral znodes /held/member'),
    out: expect.not.stringContaining('equals'),
  });
  const { stop, kept } = await follow(server, '/held', to, '--overwrite');
  const ended = stop();
  await expect.poll(() => kept.err).toContain('still following');
  await zk.setData('/held/orders', '2');
  await zk.close();
  expect(await ended).toMatchObject({ code: 0 });
  expect(await contents(there, to)).toEqual({ '': '', '/orders': '2' });
});

it('lists only the source at the end, unless the destination hides a new znode', async () => {
  await using zk = await connect(streaming.connectString);
  await build(zk, '/listed', { '/a': '1' });
  const first = await follow(streaming, '/listed', '/listed');
  await zk.create('/listed/b');
  const list = vi.spyOn(RawSession.prototype, 'list');
  onTestFinished(() => list.mockRestore());
  expect(await first.stop()).toMatchObject({ code: 0 });
  expect(list.mock.calls.filter(([path]) => path === '/listed')).toHaveLength(1);
  const second = await follow(streaming, '/listed', '/hiding');
  await there.create('/hiding/a/x', '', { acl: [{ scheme: 'ip', id: '10.0.0.1', perms: 31 }] });
  expect(await second.stop()).toMatchObject({ code: 1, out: expect.not.stringMatching('equals') });
});

it('fails if another client changes a copy and then hides it', async () => {
  await using zk = await connect(streaming.connectString);
  await build(zk, '/hidden', { '/a': '1' });
  const { stop } = await follow(streaming, '/hidden', '/hidden');
  await there.setACL('/hidden/a', [{ scheme: 'ip', id: '10.0.0.1', perms: 31 }]);
  expect(await stop()).toMatchObject({ code: 1, out: expect.not.stringMatching('equals') });
});

it('fails when its terminal hangs up', async () => {
  const zk = await connect(streaming.connectString);
  await zk.create('/hangup');
  await zk.close();
  expect(await (await follow(streaming, '/hangup', '/hangup')).stop('SIGHUP')).toMatchObject({
    code: 1,
    err: expect.stringContaining('the copy is not current'),
    out: expect.not.stringContaining('equals'),
  });
});

it.each([
  ['a change stream', streaming, '/streamed'],
  ['watches', watching, '/watched'],
])('follows random writes by %s, across disconnections', async (_, server, to) => {
  const zk = await connect(server.connectString);
  await build(zk, '/app', { '/a/b': '1', '/queue': '' });
  await raise(zk, '/app/queue', 300_000);
  await zk.setQuota('/app', { count: 500 });
  const { stop } = await follow(server, '/app', to, '--leave-ephemerals');
  const prng = new Prng(7);
  const paths = ['/app/a', '/app/a/b', '/app/a/b/c', '/app/d', '/app/d/e'];
  for (let i = 0; i < 400; i++) {
    const path = prng.pick(paths);
    const write = prng.pick<() => Promise<unknown>>([
      () => zk.createRecursive(path, `${i}`),
      () => zk.create(path, '', { ttlMs: 3_600_000 }),
      () => zk.setData(path, `${i % 3}`),
      () => zk.deleteRecursive(path),
      () =>
        zk.setACL(path, [
          { scheme: 'world', id: 'anyone', perms: 31 },
          { scheme: 'ip', id: `10.0.0.${i % 2}`, perms: 1 },
        ]),
      () => zk.create('/app/queue/n-', '', { sequential: true, ephemeral: i % 2 === 0 }),
    ]);
    await write().catch(() => {});
    if (i % 100 === 50) await (i % 200 === 50 ? server : target).restart();
  }
  await zk.create('/app/last');
  await expect.poll(() => there.exists(`${to}/last`)).not.toBeNull();
  const { code, out, err } = await stop();
  expect([code, out], err).toEqual([0, expect.stringContaining('equals the source')]);
  expect(err).toContain('still have ephemeral znodes');
  expect(await exactly(there, to, false)).toEqual(await exactly(zk, '/app', false));
  expect((await there.getQuota(to))?.limits).toEqual({ count: 500 });
  await zk.close();
});

it('follows a queue that fills the hard quota of its destination', async () => {
  const zk = await connect(streaming.connectString);
  await build(zk, '/full', { '/1': '', '/2': '' });
  await there.create('/full');
  await there.setQuota('/full', { hardCount: 3 });
  const { stop } = await follow(streaming, '/full', '/full');
  await zk.multi().delete('/full/1').delete('/full/2').create('/full/3').create('/full/4').commit();
  const { code, err } = await stop();
  expect([code, await contents(there, '/full')], err).toEqual([0, await contents(zk, '/full')]);
  await zk.close();
});

it('reads the source again after its session has expired', async () => {
  const zk = await connect(watching.connectString);
  await build(zk, '/expiring', { '/a': '1' });
  const { stop } = await follow(watching, '/expiring', '/expiring');
  // A session id ends with the zxid that opened it, and the command's was the last transaction.
  await zk.sync();
  await watching.expire(((zk.sessionId >> 56n) << 56n) | BigInt(zk.lastZxid));
  for (const path of ['/expiring/first', '/expiring/second']) {
    await zk.create(path);
    await expect.poll(() => there.exists(path)).not.toBeNull();
  }
  expect(await stop()).toMatchObject({ code: 0 });
  await zk.close();
});

it.each([
  ['sets', (root: string) => there.setData(`${root}/a`, 'theirs')],
  ['creates', (root: string) => there.create(`${root}/a/new`)],
  ['deletes', (root: string) => there.delete(`${root}/a`)],
])('stops when another client %s a znode of the destination', async (name, write) => {
  const zk = await connect(streaming.connectString);
  await build(zk, `/${name}`, { '/a': '1' });
  await zk.close();
  const { ended } = await follow(streaming, `/${name}`, `/${name}`);
  await write(`/${name}`);
  expect(await ended).toMatchObject({
    code: 1,
    err: expect.stringContaining('another client wrote'),
  });
});
