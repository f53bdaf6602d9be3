import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { Command } from 'commander';
import { expect, it, onTestFinished } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { expectMode } from '../../common/base/platform.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { registerCerts } from '../commands/certs.ts';
import { layOut } from '../ensemble/ensemble-files.ts';
import { type CertsRequest, createCertificates } from './certs.ts';

function workspace() {
  const root = newDirectory();
  onTestFinished(() => rmSync(root, { recursive: true }));
  const dir = `${root}/zertifikate ü`;
  const servers = [['127.0.0.1', '::1', '*.zk.test']];
  const defaults = { dir, servers, clients: ['kafka'], days: 90, renew: false };
  const create = (request: Partial<CertsRequest> = {}) =>
    createCertificates({ ...defaults, ...request }, () => {});
  return { root, dir, create, read: (name: string) => readFileSync(`${dir}/${name}`, 'utf8') };
}

it('creates files with which a server starts and a client added later authenticates', async () => {
  const { dir, create, read } = workspace();
  await create();
  await create({ servers: [], clients: ['solr'] });
  const lines = read('server-1.cfg').replace('=2281', '=0').split('\n');
  const run = await TestRun.start([...lines, 'secureClientPortAddress=127.0.0.1']);
  onTestFinished(() => run.end());
  const tls = { ca: read('ca.pem'), cert: read('client-solr.pem'), key: read('client-solr.pem') };
  const zk = await connect(`127.0.0.1:${run.server.securePort}`, { tls });
  expect(JSON.stringify(await zk.whoAmI())).toContain('"CN=solr"');
  await zk.close();
  const withKeys = readdirSync(dir).filter((name) => read(name).includes('PRIVATE KEY'));
  expect(withKeys).toHaveLength(4);
  for (const name of withKeys) expectMode(`${dir}/${name}`, 0o600);
});

it('replaces certificates only on request, and never the CA', async () => {
  const { dir, create, read } = workspace();
  await create();
  const [ca, server] = [read('ca-key.pem'), read('server-1.pem')];
  await create();
  await expect(create({ servers: [['zk9']] })).rejects.toThrow('does not name zk9');
  expect(read('server-1.pem')).toBe(server);
  await create({ renew: true });
  expect(read('server-1.pem')).not.toBe(server);
  expect(read('ca-key.pem')).toBe(ca);
  rmSync(`${dir}/ca-key.pem`);
  await expect(create()).rejects.toThrow('no ca-key.pem');
});

it('matches a partial list of servers by name, and a full list by position', async () => {
  const { dir, create, read } = workspace();
  await create({
    servers: [['zk1', 'zk'], ['zk2', 'zk', '*.zk2.test', '10.0.0.2', 'fd00::2'], ['zk3']],
  });
  const stores = () => [1, 2, 3].map((n) => read(`server-${n}.pem`));
  const names = (store: string) => new X509Certificate(store).subjectAltName;
  const renew = (...hosts: string[]) =>
    create({ servers: hosts.map((host) => [host]), renew: true });
  const before = stores();
  await expect(renew('zk1', 'zk9')).rejects.toThrow(/no certificate .* names zk9; list all 3/);
  await expect(renew('zk')).rejects.toThrow('more than one certificate');
  expect(stores()).toEqual(before);
  await renew('ZK2');
  expect(stores().map((store, i) => store === before[i])).toEqual([true, false, true]);
  expect(stores().map(names)).toEqual(before.map(names));
  await renew('zk1', 'renamed', 'zk3');
  expect(stores().map(names)).toEqual(['DNS:zk1', 'DNS:renamed', 'DNS:zk3']);
  for (const n of [2, 3]) rmSync(`${dir}/server-${n}.pem`);
  await expect(renew('zk3')).rejects.toThrow('no certificate');
});

async function outputOf(...args: string[]): Promise<string> {
  const printed: string[] = [];
  const print = (text: string) => printed.push(text);
  const program = new Command();
  registerCerts(program, { terminal: { out: print, err: print } });
  await program.parseAsync(['certs', ...args], { from: 'user' });
  return printed.join('');
}

it('names each certificate that a renewal leaves out, with its expiry', async () => {
  const { dir, create, read } = workspace();
  await create({ servers: [['zk1'], ['zk2']], clients: ['admin', 'app', 'moved'] });
  rmSync(`${dir}/client-moved.pem`);
  const day = (name: string) =>
    new Date(new X509Certificate(read(name)).validTo).toISOString().slice(0, 10);
  const skipped = async (...args: string[]) =>
    (await outputOf('--dir', dir, '--host', 'zk1', '--client', 'admin', ...args)).match(
      /\w+-\w+\.pem.* not renewed.*/g,
    );
  expect(await skipped()).toBeNull();
  expect(await skipped('--renew')).toEqual([
    `client-app.pem was not renewed, and expires on ${day('client-app.pem')}; to renew it, add --client app`,
    expect.stringMatching(/^client-moved.pem .* unknown .* --client moved$/),
    expect.stringContaining(
      `server-2.pem (zk2) was not renewed, and expires on ${day('server-2.pem')}`,
    ),
  ]);
  expect(await skipped('--renew', '--host', 'zk2', '--client', 'app', 'moved')).toBeNull();
});

it('does not advise replacing key stores if --renew had to create the CA', async () => {
  const { dir } = workspace();
  const renew = async () =>
    (await outputOf('--renew', '--dir', dir, '--host', 'zk1')).match(/had no CA|over the old one/g);
  expect(await renew()).toEqual(['had no CA']);
  expect(await renew()).toEqual(['over the old one']);
});

it.each([
  [{ servers: [['zk1:2181']] }, '--host'],
  [{ clients: ['../x'] }, '--client'],
  [{ days: Number.NaN }, '--days'],
])('rejects %j before it writes anything', async (request, flag) => {
  const { root, create } = workspace();
  await expect(create(request)).rejects.toThrow(flag);
  expect(readdirSync(root)).toEqual([]);
});

it('lays out a TLS ensemble without a plaintext port, and not over a plaintext one', async () => {
  const texts = new Map<string, string>();
  const files = { read: (path: string) => texts.get(path) ?? null, write: texts.set.bind(texts) };
  const wanted = { size: 2, dir: '/e', clientPortBase: 2181 };
  await layOut({ ...wanted, tls: true }, files);
  const text = texts.get('/e/server-2/zoo.cfg');
  expect(text).toContain('secureClientPort=2182\nssl.keyStore.location=/e/certs/server-2.pem');
  expect(text).not.toMatch(/;|^clientPort/m);
  await layOut({ ...wanted, dir: '/p' }, files);
  await expect(layOut({ ...wanted, dir: '/p', tls: true }, files)).rejects.toThrow(
    'different ensemble',
  );
});
