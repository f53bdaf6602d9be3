import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { afterAll, expect, it } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { startEnsemble, startServer } from '../../entry/testing.ts';
import { createCertificates } from '../configuration/certs.ts';
import { complete } from '../shell/interactive.ts';
import { runWithStdio } from '../stdio.test-helper.ts';
import { Kept } from '../terminal.test-helper.ts';

const server = await startServer();
const zk = await connect(server.connectString);
await zk.create('/a', 'kept');
const START = ['shell', '-server', server.connectString];
const script = (input: string | Buffer, ...args: string[]) =>
  runWithStdio([...START, ...args], { input });

afterAll(async () => {
  await zk.close();
  await server.close();
});

it("passes a trailing command its own options, after zkCli's", async () => {
  const { code, out } = await script(
    '',
    '-timeout',
    '9000',
    '-waitforconnection',
    'get',
    '-b',
    '/a',
  );
  expect([code, out.split('\n').at(-2)]).toEqual([0, btoa('kept')]);
});

it('reads a script with a BOM and CRLF', async () => {
  expect(await script('\ufeff# setup\r\n \r\ncreate /utf8 "é b"\r\nget /utf8')).toMatchObject({
    code: 0,
    err: 'Created /utf8\n',
    out: expect.stringMatching(/\né b\n$/),
  });
});

it.each([
  ['Latin-1', Buffer.from('create /latin1 é\n', 'latin1')],
  ['UTF-16', Buffer.from('\ufeffcreate /latin1 e\n', 'utf16le')],
])('refuses a script in %s instead of storing replacement characters', async (_, bytes) => {
  expect(await script(bytes)).toMatchObject({
    code: 2,
    err: expect.stringContaining('save it as UTF-8'),
  });
  expect((await script('get /latin1')).code).toBe(1);
});

it('answers a typo with two lines', async () => {
  expect(await script('craete /a')).toMatchObject({
    code: 127,
    err: 'Command not found: Command not found craete\nDid you mean create? Type help for the commands.\n',
  });
});

it('exits with the code of the last command, or the first failure with --fail-fast', async () => {
  expect((await script('get /none\nls /')).code).toBe(0);
  expect((await script('get /none\nquit\nls /')).code).toBe(1);
  expect((await script('constructor')).code).toBe(127);
  expect((await script('get /none\nls /', '--fail-fast')).code).toBe(1);
});

it.each([
  ['set -b /a ???', 'must be base64'],
  ['set -b /a Q==', 'must be base64'],
  ['set /a x -v', 'Missing argument'],
  ['set /a x -v one', 'must be an int'],
  ['set /a x -v 4294967296', 'version'],
  ['delete -q /a', 'Unrecognized option: -q'],
  ['delete /a 7', 'version No is not valid'],
  ['create /b x nonsense', 'KeeperErrorCode = InvalidACL\nAcl is not valid : null\n'],
  ['deleteall /', 'refusing to delete the root'],
])('rejects %s', async (line, message) => {
  expect(await script(line)).toMatchObject({ code: 1, err: expect.stringContaining(message) });
  expect((await zk.getData('/a', { as: 'string' })).data).toBe('kept');
});

it('runs no command after its session has expired', async () => {
  const [input, kept] = [new PassThrough(), new Kept()];
  const running = runWithStdio(START, { input, kept });
  input.write('create -e /lock\n');
  await expect.poll(() => kept.err, { timeout: 20_000 }).toContain('Created');
  await server.expire((await zk.exists('/lock'))!.ephemeralOwner);
  await expect.poll(() => kept.out, { timeout: 20_000 }).toContain('state:Expired');
  input.end('delete /a\n');
  expect((await running).code).toBe(1);
  expect(await zk.exists('/a')).not.toBe(null);
});

it('completes a name with a space only inside quotes, and limits the candidates', async () => {
  const names = ['x y', ...Array.from({ length: 300 }, (_, i) => `n${i}`), 'z'];
  await Promise.all(names.map((name) => zk.create(`/a/${name}`)));
  // Drops the completion's timeout of two seconds, which a stall of the machine can use up.
  const untimed = { getChildren: (path: string) => zk.getChildren(path) } as typeof zk;
  expect(await complete(untimed, 'get /a/x')).toEqual([[], 'x']);
  expect(await complete(untimed, 'get "/a/x')).toEqual([['x y"'], 'x']);
  const [all] = await complete(untimed, 'ls /a/');
  expect([all.length, all.at(-1)]).toEqual([200, 'z']);
});

it('removes and adds a server with reconfig', async ({ onTestFinished }) => {
  const ensemble = await startEnsemble(3, { config: { reconfigEnabled: true, skipACL: 'yes' } });
  onTestFinished(() => ensemble.close());
  const leader = await ensemble.connectStringOf('leader');
  const id = ((await ensemble.leader()) % 3) + 1;
  const run = (input: string) => runWithStdio(['shell', '-server', leader], { input });
  const line = (await run('config')).out
    .match(`server.${id}=.*`)![0]
    .replace('participant', 'observer');
  expect((await run(`reconfig -v fff -remove ${id}`)).err).toContain('version No is not valid');
  expect((await run(`reconfig -remove ${id}`)).out.match(/^server\./gm)).toHaveLength(2);
  expect((await run(`reconfig -add ${line}`)).out).toContain(line);
});

it('connects by TLS, with a Java properties file or with options', async ({ onTestFinished }) => {
  const dir = newDirectory();
  onTestFinished(() => rmSync(dir, { recursive: true }));
  await createCertificates(
    { dir, servers: [['127.0.0.1']], clients: ['ops'], days: 9, renew: false },
    () => {},
  );
  const lines = readFileSync(`${dir}/server-1.cfg`, 'utf8').replace('=2281', '=0').split('\n');
  const run = await TestRun.start([...lines, 'secureClientPortAddress=127.0.0.1']);
  onTestFinished(() => run.end());
  const [ca, cert, file] = [`${dir}/ca.pem`, `${dir}/client-ops.pem`, `${dir}/client.properties`];
  writeFileSync(
    file,
    `zookeeper.client.secure=true\nzookeeper.ssl.trustStore.location=${escapePath(ca)}\nzookeeper.ssl.keyStore.location=${escapePath(cert)}`,
  );
  const target = ['--server', `127.0.0.1:${run.server.securePort}`];
  const { out } = await runWithStdio(['shell', ...target, '-client-configuration', file, 'whoami']);
  expect(out).toContain('x509: CN=ops');
  const status = await runWithStdio(['status', ...target, '--tls-ca', ca, '--tls-cert', cert]);
  expect(status.out).toContain('standalone');
  expect((await runWithStdio(['status', ...target])).out).toContain('a TLS port needs --tls');
});
