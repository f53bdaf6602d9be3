/** Copies, moves and undos under a tenant policy. */
import { writeFileSync } from 'node:fs';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { build, contents, treeOf } from '../../../test/kit/subtree.test-helper.ts';
import { memberOf, RawSession } from '../../../test/kit/tenants.test-helper.ts';
import { errorOf } from '../../client/errors.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import { GuardAction } from '../../common/protocol/exact.ts';
import { rulesOf } from '../../common/subtree/policy.ts';
import { connect } from '../../entry/client.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const SUPER = 'DigestAuthenticationProvider.superDigest=super:xQJmxLMiHGwaqBvst5y6rkB6HQs=';
const AS_SUPER = ['--auth', 'digest:super:admin'];
const AS_SHOP = ['--auth', 'digest:shop:pw'];
const IN_BATCHES = ['--max-request-bytes', '300'];
const DATA = { '': '', '/a': '1', '/b': '2', '/secret': '3' };
const ALL = { shop: 'cdrwa' };

const run = await TestRun.start([SUPER]);
const server = `127.0.0.1:${run.server.port}`;
const dataDir = `${run.directory}/data`;
const zk = await connect(server, { auth: [{ scheme: 'digest', auth: 'super:admin' }] });
const quoll = (...args: string[]) => runWithStdio([...args, '--server', server]);
const paths = {
  '/': { access: {} },
  '/source': { access: ALL },
  '/undo': { access: ALL, znodes: 6 },
  '/small': { access: ALL, znodes: 4 },
  '/bytes': { access: ALL, bytes: 20 },
  '/nested': { access: ALL },
  '/nested/app/secret': { access: {} },
  '/nested/large/kept': { access: { shop: 'r' } },
  '/moving': { access: ALL, znodes: 7 },
  '/kept': { access: ALL, protect: true },
  '/shared': { access: {}, znodes: 50 },
  '/shared/reads': { access: { shop: 'r' }, znodes: 20 },
  '/shared/writes': { access: ALL },
  '/others': { access: {}, znodes: 50 },
  '/others/reads': { access: { shop: 'r' } },
  '/slow': { access: ALL, znodes: 200, slowFrom: 0.1 },
  '/hundreds': { access: ALL },
  '/gentle': { access: ALL, znodes: 1_000, slowFrom: 0.01 },
  '/rated': { access: { writer: 'cdrwa', reader: 'cdrwa' } },
  '/old': { access: { old: 'cdrwa' }, znodes: 12 },
};
const policy = `${run.directory}/policy.json`;
const tenants = [
  { name: 'shop', members: [memberOf('shop')] },
  { name: 'writer', members: [memberOf('writer')], writesPerSecond: 10 },
  { name: 'reader', members: [memberOf('reader')], readsPerSecond: 100 },
  { name: 'old', members: [memberOf('old')], oldClients: true },
];
const applyPolicy = (changed = {}) => {
  writeFileSync(policy, JSON.stringify({ tenants, paths: { ...paths, ...changed } }));
  return runWithStdio(['tenants', 'apply', policy, '--data-dir', dataDir, '--yes']);
};
await applyPolicy();
await build(zk, '/source', DATA);
await zk.delete('/nested/app');

afterAll(async () => {
  await zk.close();
  await run.end();
});

it.each([
  ['one multi', []],
  ['batches', IN_BATCHES],
])('undoes in %s by deleting first, if only that fits the limit', async (_, flags) => {
  await build(zk, '/undo/v1', DATA);
  const until = String(zk.lastZxid);
  await zk.deleteRecursive('/undo/v1');
  await build(zk, '/undo/v2', DATA);
  const source = ['--from', dataDir, '--until', until, '-y'];
  const { code, err } = await quoll('undo', '/undo', ...source, ...AS_SHOP, ...flags);
  expect([code, await zk.getChildren('/undo')], err).toEqual([0, ['v1']]);
  expect(err).not.toContain('policy');
  await zk.deleteRecursive('/undo');
});

it.each([
  ['/small', '/small would reach 5 znodes, but its tenant limit is 4 (0 are in use)'],
  ['/bytes', '/bytes would reach 21 bytes, but its tenant limit is 20'],
  ['/nested', 'cannot create /nested/app/secret: the tenant policy denies it'],
])('refuses a copy, a load and a follow into %s before they write', async (root, why) => {
  const to = root === '/bytes' ? `${root}/apple` : `${root}/app`;
  const dump = `${run.directory}/dump.json`;
  await quoll('dump', '/source', dump, ...AS_SHOP);
  const before = await contents(zk, root);
  for (const command of [
    ['cp', '/source'],
    ['load', dump],
    ['cp', '--follow', '/source'],
  ]) {
    const result = await quoll(...command, to, '--overwrite', ...AS_SHOP, ...IN_BATCHES);
    expect(result).toMatchObject({ code: 1, err: expect.stringContaining(why) });
    expect(await contents(zk, root)).toEqual(before);
  }
});

it('refuses a move whose peak exceeds the limit, and warns the super user of the result', async () => {
  await build(zk, '/moving/old', DATA);
  const refused = await quoll('mv', '/moving/old', '/moving/new', ...AS_SHOP);
  expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('would reach 10 znodes') });
  expect(await zk.getChildren('/moving')).toEqual(['old']);
  const moved = await quoll('mv', '/moving/old', '/moving/new', ...AS_SUPER);
  expect(moved).toMatchObject({ code: 0, err: '' });
  expect(await quoll('cp', '/source', '/moving/more', ...AS_SUPER)).toMatchObject({
    code: 0,
    err: expect.stringContaining('/moving ends with 9 znodes, and its tenant limit is 7'),
  });
});

function children(count: number, data = ''): Record<string, string> {
  return Object.fromEntries(Array.from({ length: count }, (_, i) => [`/n${i}`, data]));
}

/** The arguments of an undo to the present state. */
function undoOf(path: string): string[] {
  return ['undo', path, '--from', dataDir, '--until', String(zk.lastZxid), '-y', '--brief'];
}

it('refuses an undo, copy or move that slowFrom would hold, and leaves no guard', async () => {
  await build(zk, '/slow/app', children(60));
  const undo = undoOf('/slow/app');
  const expectRefusal = async (...args: string[]) => {
    const { code, err } = await quoll(...args, ...AS_SHOP);
    expect([code, err]).toEqual([1, expect.stringMatching(/slowFrom.*gives up.*the super user/)]);
  };
  await expectRefusal('mv', '/slow/app', '/nested/out');
  await zk.deleteRecursive('/slow/app');
  // The room that the deletion has freed stays available for seconds, unless the limit changes.
  await applyPolicy({ '/slow': { ...paths['/slow'], znodes: 201 } });
  for (const flags of [[], ['--max-request-bytes', '4000'], ['--dry-run']])
    await expectRefusal(...undo, ...flags);
  expect(await zk.getChildren('/slow')).toEqual([]);
  expect((await treeOf(zk).announcement())?.guards).toEqual([]);
  expect((await quoll(...undo, ...AS_SUPER)).code).toBe(0);
  await expectRefusal('cp', '/slow/app', '/slow/copy');
  await zk.deleteRecursive('/slow/app');
  await build(zk, '/slow/app', children(19));
  // Beyond the threshold, but within the burst.
  expect(await quoll('cp', '/source', '/slow/few', ...AS_SHOP)).toMatchObject({ code: 0, err: '' });
});

it('only warns of delays that the command outlasts, however long they take together', async () => {
  await build(zk, '/hundreds', children(200));
  const copy = (bytes: number, ...flags: string[]) =>
    quoll(
      'cp',
      '/hundreds',
      '/gentle',
      '--dry-run',
      `--max-request-bytes=${bytes}`,
      ...flags,
      ...AS_SHOP,
    );
  const slow = { code: 0, err: expect.stringMatching(/slowFrom.*will delay.* by about 1\d min/) };
  const refused = (seconds: number) => ({
    code: 1,
    err: expect.stringContaining(`gives up after ${seconds} s`),
  });
  // One znode is allowed every 4.5 s. The batches have about 3, 15 and 55 znodes.
  expect(await copy(800)).toMatchObject(slow);
  expect(await copy(4_000)).toMatchObject(slow);
  expect(await copy(14_000)).toMatchObject(refused(100));
  // Each of these batches is a whole subtree, which needs no guard, and so gets one attempt.
  await zk.create('/gentle');
  expect(await copy(800, '--merge')).toMatchObject(slow);
  expect(await copy(4_000, '--merge')).toMatchObject(refused(20));
});

it('refuses an undo whose requests would time out waiting for a rate', async () => {
  await build(zk, '/rated/many', children(600));
  const asWriter = [...undoOf('/rated/many'), '--auth', 'digest:writer:pw'];
  // Few writes, but the guard of the existing subtree counts for each of its znodes.
  for (let i = 0; i < 10; i++) await zk.delete(`/rated/many/n${i}`);
  expect(await quoll(...asWriter, ...IN_BATCHES, '--dry-run')).toMatchObject({
    code: 1,
    err: expect.stringContaining('writesPerSecond of 10 would delay a request'),
  });
  await zk.deleteRecursive('/rated/many');
  expect(await quoll(...asWriter, '--max-request-bytes', '66000')).toMatchObject({
    code: 1,
    err: expect.stringMatching(/writesPerSecond of 10 would delay a request.*nothing was written/),
  });
  expect(await quoll(...asWriter, ...IN_BATCHES, '--dry-run')).toMatchObject({
    code: 0,
    err: expect.stringContaining('will delay the command by about 6'),
  });
  // No request follows a single multi.
  expect((await quoll(...asWriter)).code).toBe(0);

  await zk.create('/rated/large');
  const large = undoOf('/rated/large');
  await build(zk, '/rated/large', children(12, 'x'.repeat(1e6)));
  expect(await quoll(...large, '--auth', 'digest:reader:pw')).toMatchObject({
    code: 1,
    err: expect.stringContaining('readsPerSecond of 100 would delay a request'),
  });
});

it('moves with one marker at a time near a limit, also for a tenant with oldClients', async () => {
  await build(zk, '/old/from', children(4));
  const moved = await quoll(
    'mv',
    '/old/from',
    '/old/to',
    '--auth',
    'digest:old:pw',
    '--max-request-bytes',
    '600',
  );
  expect([moved.code, await zk.getChildren('/old')], moved.err).toEqual([0, ['to']]);
});

it('refuses a follow that must delete protected znodes, and warns of later deletions', async () => {
  await build(zk, '/kept/app', { '/extra': '' });
  const refused = await quoll('cp', '/source', '/kept/app', '--follow', '--overwrite', ...AS_SUPER);
  expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('protects /kept') });
  expect(await contents(zk, '/kept/app')).toEqual({ '': '', '/extra': '' });
  const fresh = await quoll('cp', '/source', '/kept/new', '--follow', '--dry-run', ...AS_SHOP);
  expect(fresh).toMatchObject({ code: 0, err: expect.stringContaining('set protect after') });
});

it('leads from status to a hidden guard, and says whether its command runs', async () => {
  const holder = await connect(server, { auth: [{ scheme: 'digest', auth: 'shop:pw' }] });
  await treeOf(holder).guard('/source', GuardAction.blockWrites, 'cp');
  expect((await quoll('status', ...AS_SHOP)).out).toMatch(/guard: \/source.*\n {2}Running/);
  const asLocal = async () => (await runWithStdio(['status', '--data-dir', dataDir])).out;
  expect(await asLocal()).toMatch(/Running: its session 0x\w+ is connected/);
  await holder.close();
  const hidden = await quoll('status');
  expect(hidden.out).toMatch(/hides its path.*\n.*--data-dir/);
  expect(hidden.out).not.toContain('/source');
  const local = await asLocal();
  expect(local).toMatch(/Abandoned.*undo --release \/source/);
  expect(local).not.toContain('hides');
  await quoll('undo', '/source', '--release', ...AS_SHOP);
});

it('reports the guard of a killed command before its session expires', async () => {
  const killed = await RawSession.open(run, 'shop');
  await killed.write({ opcode: Op.guard, path: '/source', label: 'cp', action: 0 });
  killed.client.destroy();
  const status = async () => (await quoll('status', ...AS_SUPER)).out;
  await expect.poll(() => status(), { timeout: 30_000 }).toContain('Abandoned, unless');
  await quoll('undo', '/source', '--release', ...AS_SHOP);
});

it('names the running clients whose ephemeral znodes an undo cannot bring back', async () => {
  const open = () => connect(server, { auth: [{ scheme: 'digest', auth: 'shop:pw' }] });
  const [running, stopped, recovered] = [await open(), await open(), await open()];
  await zk.createRecursive('/nested/kafka');
  await running.create('/nested/kafka/controller', '', { ephemeral: true });
  await stopped.create('/nested/kafka/stopped', '', { ephemeral: true });
  await recovered.create('/nested/kafka/recovered', '', { ephemeral: true });
  const source = ['--from', dataDir, '--until', String(recovered.lastZxid), '-y'];
  await zk.deleteRecursive('/nested/kafka');
  await stopped.close();
  await zk.create('/nested/kafka');
  await recovered.create('/nested/kafka/recovered', '', { ephemeral: true });
  const session = `0x${running.sessionId.toString(16)}`;
  const paths = ['/nested/kafka/controller'];
  const asTenant = await quoll('undo', '/nested/kafka', ...source, ...AS_SHOP);
  expect(asTenant.err.match(/session 0x.*/g)).toEqual([`session ${session}: ${paths}`]);
  const asSuper = await quoll('undo', '/nested/kafka', ...source, ...AS_SUPER, '--json');
  expect(JSON.parse(asSuper.out).lostEphemerals).toMatchObject([
    { session, paths, isRunning: true, identity: expect.stringContaining('shop') },
  ]);
  await Promise.all([running.close(), recovered.close()]);
});

it('tells a tenant the usage of a limit only if it may read or fill that subtree', async () => {
  const shop = await connect(server, { auth: [{ scheme: 'digest', auth: 'shop:pw' }] });
  const limitsAt = async (path: string) =>
    (await rulesOf(treeOf(shop), path))?.writes?.limits.map((limit) => limit.path);
  expect(await limitsAt('/shared/reads')).toEqual(['/shared/reads']);
  expect(await limitsAt('/shared/writes')).toEqual(['/shared']);
  expect(await limitsAt('/others')).toEqual([]);
  expect(await limitsAt('/')).not.toContain('/others');
  await shop.close();
});

it('lets the client delete a large subtree unless a forbidden znode exists', async () => {
  const auth = [{ scheme: 'digest', auth: 'shop:pw' }];
  const shop = await connect(server, { auth, maxRequestBytes: 200 });
  onTestFinished(() => shop.close());
  const names = ['kept', 'kept/a', ...'abcdefghij'];
  for (const name of names) await zk.createRecursive(`/nested/large/${name}`);
  const refusal = { name: 'NoAuthError', isOutcomeUnknown: false };
  await expect(shop.deleteRecursive('/nested/large')).rejects.toMatchObject(refusal);
  expect(await zk.getAllChildrenNumber('/nested/large')).toBe(names.length);
  await zk.deleteRecursive('/nested/large/kept');
  await shop.deleteRecursive('/nested/large');
  expect(await zk.exists('/nested/large')).toBeNull();
});

it.each([
  ['the policy', 1, 'NoAuthError'],
  ['the policy', Infinity, 'ConnectionLossError'],
  ['an ACL', 1, 'NoAuthError'],
  ['an ACL', Infinity, 'ConnectionLossError'],
])('deletes nothing that %s forbids in part, with %d lost probes', async (rule, losses, name) => {
  const auth = [{ scheme: 'digest', auth: 'shop:pw' }];
  const shop = await connect(server, { auth, maxRequestBytes: 200 });
  const root = rule === 'an ACL' ? '/nested/closed' : '/nested/large';
  onTestFinished(() => shop.close().then(() => zk.deleteRecursive(root)));
  const names = ['kept', 'kept/a', ...'abcdefghij'];
  for (const one of names) await zk.createRecursive(`${root}/${one}`);
  if (rule === 'an ACL')
    await zk.setACL(`${root}/kept`, [{ scheme: 'world', id: 'anyone', perms: 1 }]);
  const newMulti = shop.multi.bind(shop);
  let lost = 0;
  vi.spyOn(shop, 'multi').mockImplementation(() => {
    const multi = newMulti();
    const commit = multi.commit.bind(multi);
    multi.commit = (options) =>
      commit(options).catch((error) => {
        if (error.code !== Err.noAuth || lost++ >= losses) throw error;
        throw errorOf({ code: Err.connectionLoss, operation: 'multi', path: root });
      });
    return multi;
  });
  const failure = await shop.deleteRecursive(root).catch((error) => error);
  expect(await zk.getAllChildrenNumber(root)).toBe(names.length);
  expect(failure).toMatchObject({ name });
});
