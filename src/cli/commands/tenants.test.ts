import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { startHttp } from '../../entry/http.test-helper.ts';
import { memberOf, RawSession } from '../../entry/tenants.test-helper.ts';
import { CreateMode, Err, Op } from '../../protocol/constants.ts';
import type { PolicyDocument } from '../../protocol/policy.ts';
import { newDirectory, TestRun } from '../../runtime/running-server.test-helper.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const TENANTS = [{ name: 'shop', members: [memberOf('shop')] }];

async function start(...lines: string[]) {
  const { run } = await startHttp(...lines);
  const dataDir = `${run.directory}/data`;
  const server = ['--server', `127.0.0.1:${run.server.port}`];
  const operator = await RawSession.open(run, 'super');
  const file = (paths: PolicyDocument['paths']): string => {
    writeFileSync(`${run.directory}/policy.json`, JSON.stringify({ tenants: TENANTS, paths }));
    return `${run.directory}/policy.json`;
  };
  return {
    run,
    dataDir,
    operator,
    file,
    tenants: (...args: string[]) => runWithStdio(['tenants', ...args, '--data-dir', dataDir]),
    // The shell takes everything after its first command as arguments of that command.
    quoll: (...args: string[]) =>
      runWithStdio(args[0] === 'shell' ? args.toSpliced(1, 0, ...server) : [...args, ...server]),
  };
}

it('applies, shows and removes a policy, and audits that', async () => {
  const audit = `${newDirectory()}/audit.log`;
  const { tenants, quoll, file } = await start('audit.enable=true', `quoll.auditLogFile=${audit}`);
  const paths = { '/': { access: {} }, '/a/b/shop': { access: { shop: 'cdrwa' }, znodes: 9 } };
  expect((await tenants('apply', file(paths))).out).toContain('Created /a.\nCreated /a/b.\n');
  expect((await tenants('show')).out).toMatch(/\/a\/b\/shop +0 of 9/);
  expect(JSON.parse((await tenants('show', '--json')).out)).toEqual({ tenants: TENANTS, paths });
  expect((await quoll('ls', '/a')).err).toContain('NoAuth');
  const refused = await quoll('tenants', 'show', '--auth', 'digest:shop:pw');
  expect(refused).toMatchObject({ code: 1, out: '', err: expect.stringContaining('super user') });
  expect((await tenants('off', '--if-version', '0')).err).toContain('another version');
  expect((await tenants('off')).code).toBe(0);
  expect((await quoll('ls', '/a')).out).toBe('b\n');
  await expect.poll(() => readFileSync(audit, 'utf8')).toMatch(/setPolicy[\s\S]*removePolicy/);
});

it('lists the clients that a file cuts off and the exceeded limits, and asks first', async () => {
  const { run, tenants, file, operator } = await start();
  await operator.create('/shop');
  await (await RawSession.open(run, 'forgotten')).create('/shop/lock', '', CreateMode.ephemeral);
  await RawSession.open(run, 'bystander');
  const policy = file({ '/shop': { access: { shop: 'cdrwa' }, znodes: 1 } });
  const { code, out } = await tenants('check', policy);
  expect(code).toBe(1);
  expect(out).toMatch(/cut off:\n.*\n.*digest:forgotten +default +1 .* \/shop +\/shop\/lock\n\n/);
  expect(out).toMatch(/lose open paths.*\n.*\n.*digest:bystander/);
  expect(out).toMatch(/\/shop +znodes +2 of 1/);
  expect((await tenants('apply', policy)).code).toBe(2);
  expect((await tenants('show')).out).toContain('no tenant policy');
  expect((await tenants('apply', policy, '--yes')).code).toBe(0);
});

it('ends a lock-out in which no other client gets a session or a token', async () => {
  const { tenants, operator } = await start();
  const limits = { name: 'default', sessions: 0, readsPerSecond: 1, writesPerSecond: 1 };
  await operator.setPolicy({ tenants: [limits], paths: { '/': { access: {} } } });
  expect((await tenants('show')).out).toMatch(/^default +\d of 0 +0 +0 of 1 +0 of 1 /m);
  expect((await tenants('off')).out).toContain('Removed policy');
});

it('prints JSON for check --offline --json', async () => {
  const input = JSON.stringify({ tenants: TENANTS, paths: {} });
  const { out } = await runWithStdio(['tenants', 'check', '-', '--offline', '--json'], { input });
  expect(JSON.parse(out)).toEqual({ valid: true });
});

it.each(['SHA1', 'SHA-256', 'SHA-512/256', 'SHA3-256'])(
  'digest --digest-alg %s prints the member that a server with that algorithm admits',
  async (algorithm) => {
    const run = await TestRun.start([`DigestAuthenticationProvider.digestAlg=${algorithm}`]);
    onTestFinished(() => run.end());
    const digest = ['tenants', 'digest', 'shop', '--digest-alg', algorithm];
    const members = [(await runWithStdio(digest, { input: 'pässword\r\n' })).out.trim()];
    const paths = { '/shop': { access: { shop: 'cdrwa' } } };
    const apply = ['tenants', 'apply', '-', '-y', '--data-dir', `${run.directory}/data`];
    const input = JSON.stringify({ tenants: [{ name: 'shop', members }], paths });
    expect((await runWithStdio(apply, { input })).code).toBe(0);
    const create = ['create', '/shop', '--server', `127.0.0.1:${run.server.port}`, '--auth'];
    expect((await runWithStdio([...create, 'digest:shop:other'])).err).toContain('NoAuth');
    expect((await runWithStdio([...create, 'digest:shop:pässword'])).code).toBe(0);
  },
);

it('is refused below feature level 4', async () => {
  const { tenants, file } = await start('quoll.maxFeatureLevel=3');
  const { code, err } = await tenants('apply', file({ '/a/b': { access: {} } }));
  expect([code, err]).toEqual([1, expect.stringContaining('needs feature level 4')]);
});

it('makes rm -r, mv and undo refuse before they write', async () => {
  const { quoll, operator, dataDir } = await start();
  await operator.create('/app');
  const until = (await quoll('stat', '/app', '--json')).out.match(/0x[\da-f]+/)?.[0] ?? '';
  for (const path of ['/app/a', '/app/z', '/app/kept', '/app/kept/x', '/free', '/limited']) {
    await operator.create(path);
  }
  await operator.write({ opcode: Op.setData, path: '/app', data: 'changed' });
  const paths = { '/app/kept': { protect: true }, '/limited': { znodes: 5 } };
  expect(await operator.setPolicy({ tenants: [], paths })).toBe(Err.ok);
  const before = (await quoll('dump', '/')).out;
  for (const command of [
    ['rm', '-r', '/app'],
    ['rm', '-r', '/app', '--dry-run'],
    ['shell', 'deleteall', '/app'],
    ['mv', '/app', '/moved', '--force'],
    ['undo', '/app', '--from', dataDir, '--until', until, '--yes'],
  ]) {
    const { code, err } = await quoll(...command);
    expect([code, err]).toEqual([1, expect.stringMatching(/^.*policy protects \/app\/kept.*\n$/)]);
  }
  expect((await quoll('mv', '/limited', '/moved')).err).toContain('/limited would stay behind');
  expect((await quoll('dump', '/')).out).toBe(before);
  expect((await quoll('mv', '/limited', '/moved', '--force')).code).toBe(0);
  expect((await quoll('rm', '-r', '/app/a')).code).toBe(0);
});

it('keeps the policy in a backup, and exports only with --drop-policy', async () => {
  const { run, operator, dataDir } = await start();
  await operator.create('/shop');
  await operator.setPolicy({ tenants: TENANTS, paths: { '/shop': { access: { shop: 'r' } } } });
  const backup = `${run.directory}/backup.qsnap`;
  expect((await runWithStdio(['backup', backup, '--data-dir', dataDir])).code).toBe(0);
  const directory = newDirectory();
  const restored = await runWithStdio(['restore', backup, '--into', `${directory}/data`]);
  expect(restored.err).toContain('the tenant policy of that time is restored too');

  const exported = ['export', `${directory}/data`, '--into', `${directory}/zookeeper`];
  expect(await runWithStdio(exported)).toMatchObject({ code: 3, err: /--drop-policy/ });
  expect(existsSync(`${directory}/data/quoll/exported`)).toBe(false);
  expect((await runWithStdio([...exported, '--drop-policy', '--no-fence'])).code).toBe(0);

  const copy = await TestRun.start([], { directory });
  onTestFinished(() => copy.end());
  expect(await (await RawSession.open(copy, null)).create('/shop/x')).toBe(Err.noAuth);
});
