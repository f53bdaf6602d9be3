import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { startHttp } from '../../../test/kit/http.test-helper.ts';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { httpAs, memberOf, RawSession } from '../../../test/kit/tenants.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { CreateMode, Err, Op } from '../../common/protocol/constants.ts';
import type { PolicyDocument } from '../../common/protocol/policy.ts';
import { connect } from '../../entry/client.ts';
import { pathBody } from '../../server/port/server.test-helper.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const TENANTS = [{ name: 'shop', members: [memberOf('shop')] }];

async function start(...lines: string[]) {
  // The raw sessions are silent while the commands run.
  const { run, http } = await startHttp('maxSessionTimeout=600000', ...lines);
  const dataDir = `${run.directory}/data`;
  const server = ['--server', `127.0.0.1:${run.server.port}`];
  const operator = await RawSession.open(run, 'super');
  const file = (paths: PolicyDocument['paths']): string => {
    writeFileSync(`${run.directory}/policy.json`, JSON.stringify({ tenants: TENANTS, paths }));
    return `${run.directory}/policy.json`;
  };
  return {
    run,
    http,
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
  const { tenants, quoll, file } = await start(
    'audit.enable=true',
    `quoll.auditLogFile=${escapePath(audit)}`,
  );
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

/** A terminal on which the user types this text. */
function typing(text: string) {
  const input = Object.assign(new PassThrough(), { isTTY: true });
  input.write(text);
  return { input };
}

it('names a client that only polls, and stops no script for one that has gone', async () => {
  const { run, tenants, file, operator, dataDir } = await start();
  await operator.create('/shop');
  const poller = await RawSession.open(run, 'poller');
  await poller.call(Op.getData, pathBody('/shop', false));
  const policy = file({ '/shop': { access: { shop: 'cdrwa' } } });
  const { code, out } = await tenants('check', policy);
  expect(code).toBe(1);
  expect(out).toMatch(/^digest:poller +127.0.0.1 +default +r +\d+ s ago +\/shop$/m);
  expect(out).toMatch(/covers the last \d+ (s|min) on 1 server/);
  expect(out).not.toContain('No connected client');
  const json = (await tenants('check', policy, '--json')).out;
  expect(JSON.parse(json).recent).toMatchObject([{ identities: ['digest:poller'] }]);
  for (const user of ['poller', 'shop']) expect(out + json).not.toContain(memberOf(user));
  expect((await tenants('apply', policy)).code).toBe(2);

  await poller.call(Op.closeSession);
  const gone = await tenants('check', policy);
  expect([gone.code, gone.err]).toEqual([0, expect.stringContaining('if they come back')]);
  expect(gone.out).toMatch(/^digest:poller .* ago \(gone\) +\/shop$/m);
  const apply = ['tenants', 'apply', policy, '--data-dir', dataDir];
  expect((await runWithStdio(apply, typing('no\n'))).code).toBe(1);
  expect((await runWithStdio(apply)).code).toBe(0);
});

it('names the paths that a stale file opens, asks on a terminal, and rolls back', async () => {
  const { tenants, file, dataDir } = await start();
  const stale = { '/shop': { access: { shop: 'cdrwa' }, znodes: 5 } };
  const current = {
    '/shop': { ...stale['/shop'], znodes: 9 },
    '/billing': { access: {}, protect: true },
  };
  const paths = async (...args: string[]) =>
    JSON.parse((await tenants('show', ...args)).out)?.paths;
  expect((await tenants('rollback')).err).toContain('there is no previous policy');
  await tenants('apply', file(current));
  const apply = ['tenants', 'apply', file(stale), '--data-dir', dataDir];
  const declined = await runWithStdio(apply, typing('no\n'));
  expect(declined.out).toContain('~ /shop: znodes 9 -> 5\n- /billing: access nobody, protect\n');
  expect(declined.out).toMatch(/more open:\n.*\n\/billing +lost +default:cdrwa shop:cdrwa\n\n/);
  expect([declined.code, await paths('--json')]).toEqual([1, current]);
  // The second time changes nothing, and keeps the way back.
  expect((await runWithStdio(apply)).out).toMatch(/\/billing[\s\S]*quoll tenants rollback/);
  expect((await runWithStdio(apply)).out).toContain('the same as the current one');
  expect([await paths('--json'), await paths('--previous')]).toEqual([stale, current]);
  expect((await tenants('rollback')).code).toBe(0);
  expect(await paths('--json')).toEqual(current);
  await tenants('off');
  await tenants('rollback');
  expect(await paths('--json')).toEqual(current);
  await tenants('rollback');
  expect(await paths('--json')).toBeUndefined();
});

it('suggests a policy that isolates the clients and refuses none of their requests', async () => {
  const { run, tenants, quoll, dataDir } = await start();
  expect((await tenants('suggest')).err).toContain('the record of use is empty');
  const [shop, other] = [await RawSession.open(run, 'shop'), await RawSession.open(run, null)];
  for (const path of ['/shop', '/shop/a']) await shop.create(path);
  await other.create('/other');
  const { code, out, err } = await tenants('suggest');
  expect([code, err]).toEqual([0, expect.stringContaining('the draft is secret')]);
  expect(out).toContain(memberOf('shop'));
  expect((await quoll('tenants', 'suggest', '--auth', 'digest:shop:pw')).out).toBe('');
  const applied = await runWithStdio(['tenants', 'apply', '-', '--data-dir', dataDir], {
    input: out,
  });
  expect(applied).toMatchObject({ code: 0, out: expect.stringContaining('No connected client') });
  const errors = [await shop.create('/shop/b'), await shop.create('/other/b')];
  errors.push(await other.create('/other/b'), await other.create('/shop/c'));
  expect(errors).toEqual([Err.ok, Err.noAuth, Err.ok, Err.noAuth]);
});

it('shows everywhere which entry refuses whom, and hides its name from strangers', async () => {
  const { run, http, tenants, quoll, file, dataDir } = await start();
  const shop = { access: { shop: 'cdrwa' }, znodes: 0, slowFrom: 0.5 };
  await tenants('apply', file({ '/': { access: {} }, '/shop': shop }));
  expect(await (await RawSession.open(run, 'shop')).create('/shop')).toBe(Err.quotaExceeded);
  const row = /^\/shop +znodes +refuses +shop +digest:shop +127.0.0.1 +1 /m;
  const { out } = await tenants('show');
  expect(out).toMatch(row);
  expect(out).toMatch(/^\/shop .* 0.5 +path#2$/m);
  expect(out).toMatch(/^shop .* tenant#1$/m);
  expect((await runWithStdio(['top', '--data-dir', dataDir])).out).toMatch(row);
  await expect
    .poll(async () => (await quoll('status')).out, { timeout: 20_000 })
    .toContain('tenant#1 by znodes of path#2');
  expect((await httpAs(http, 'shop').get('restrictions')).json.items).toMatchObject([
    { entry: '/shop', reason: 'znodes', effect: 'refuses', identity: 'digest:shop', count: 1 },
  ]);
  expect((await http.get('restrictions')).json.items).toEqual([]);
  const metrics = await (await fetch(new URL('/metrics', run.server.httpUrl ?? ''))).text();
  expect(metrics).toContain(
    'quoll_policy_refusing{entry="path#2",reason="znodes",tenant="tenant#1",dry_run="false"} 1',
  );
  expect(metrics).toContain(
    'quoll_policy_slow_from{entry="path#2",resource="znodes",dry_run="false"} 0',
  );
});

it('shows a change of a size limit exactly, and its use rounded', async () => {
  const { tenants, file, operator } = await start();
  await operator.create('/a', 'x'.repeat(2_999));
  const applied = await tenants('apply', file({ '/a': { bytes: '500MB' as never } }));
  expect(applied.out).toContain('+ /a: bytes 500000000 (477 MiB)\n');
  expect((await tenants('show')).out).toContain(' 2.9 KiB of 477 MiB ');
  const { out } = await tenants('check', file({ '/a': { bytes: '2KiB' as never } }));
  expect(out).toMatch(
    /bytes 500000000 \(477 MiB\) -> 2048 \(2 KiB\)\n[\s\S]*bytes +2.9 KiB of 2 KiB/,
  );
});

it('names the session and the path of a delayed request', async () => {
  const { run, tenants, operator } = await start();
  await operator.create('/shop');
  const paths = { '/shop': { znodes: 3, slowFrom: 0.3 } };
  await operator.setPolicy({ tenants: [{ name: 'default', readsPerSecond: 1 }], paths });
  const zk = await connect(`127.0.0.1:${run.server.port}`, { closeTimeoutMs: 1 });
  onTestFinished(() => zk.close());
  await Promise.all([zk.exists('/shop/read'), zk.exists('/shop/read')]);
  await zk.create('/shop/first');
  zk.multi()
    .check('/shop')
    .create('/shop/held')
    .commit()
    .catch(() => {});
  const session = `0x${zk.sessionId.toString(16)}`;
  await expect
    .poll(async () => (await tenants('show')).out, { timeout: 20_000 })
    .toMatch(
      new RegExp(
        `slowFrom +delays .* ${session} +/shop/held\n.*readsPerSecond .* ${session} +/shop/read\n`,
      ),
    );
});

it.each(['pw\n\n', 'p\r\nw\r\n', 'pw\x1a'])(
  'digest refuses the unclear password %j',
  async (input) => {
    const { code, out, err } = await runWithStdio(['tenants', 'digest', 'shop'], { input });
    expect([code, out, err]).toEqual([
      2,
      '',
      expect.stringMatching(/the password has .*remove it/),
    ]);
  },
);

it('digest prompts on a terminal, without an echo', async () => {
  const { out, err } = await runWithStdio(['tenants', 'digest', 'shop'], typing('pw\r'));
  expect([out, err]).toEqual([`${memberOf('shop')}\n`, 'Password: \n']);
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

it('warns of a new member that may hold a password', async () => {
  const { dataDir } = await start();
  const secret = Buffer.alloc(32, 'secret').toString('base64');
  const input = JSON.stringify({
    tenants: [{ name: 'shop', members: [`digest:app:${secret}`] }],
    paths: {},
  });
  const run = (...args: string[]) =>
    runWithStdio(['tenants', ...args, '--data-dir', dataDir], { input });
  const { out, err } = await run('apply', '-', '-y');
  expect(err).toContain('the digest id of app');
  expect(out + err).not.toContain(secret);
  expect((await run('check', '-')).err).not.toContain('the digest id of app');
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
