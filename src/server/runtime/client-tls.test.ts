import { once } from 'node:events';
import { copyFileSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect as connectTcp, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { Client, digestOf, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { RawSession } from '../../../test/kit/tenants.test-helper.ts';
import { escapePath, skipOnWindows } from '../../common/base/platform.test-helper.ts';
import { Op } from '../../common/protocol/constants.ts';
import { encodeWrite } from '../../core/state/commands.test-helper.ts';
import { connect, type TlsOptions } from '../../entry/client.ts';
import { EXPIRED, TestCa } from '../security/tls/certificates.test-helper.ts';
import { expiryOf } from '../security/tls/key-store.ts';

const PATIENT = { timeout: 20_000 };

async function start(lines: string[] = [], given?: TestCa) {
  const ca = given ?? (await TestCa.create());
  const own = await ca.issue('server');
  const defaults = [
    'secureClientPort=0',
    'secureClientPortAddress=127.0.0.1',
    `ssl.keyStore.location=${escapePath(own.path)}`,
    `ssl.trustStore.location=${escapePath(ca.path)}`,
    '4lw.commands.whitelist=*',
    `quoll.ioThreads=${process.env.QUOLL_TEST_IO_THREADS ?? 0}`,
  ];
  const byKey = new Map([...defaults, ...lines].map((line) => [line.split('=')[0], line]));
  const run = await TestRun.start([...byKey.values()]);
  onTestFinished(() => run.end());
  const { tls } = await ca.issue('alice', { usage: 'client', hosts: [] });
  return { ca, run, own, tls, port: run.server.securePort ?? 0 };
}

async function session(port: number, tls: TlsOptions) {
  const zk = await connect(`127.0.0.1:${port}`, { tls });
  onTestFinished(() => zk.close());
  return zk;
}

/** Describes the connection if the server answers `ruok` on it; otherwise null. */
function probe(port: number, options: ConnectionOptions) {
  return new Promise((resolve) => {
    const socket = connectTls({ host: '127.0.0.1', port, rejectUnauthorized: false, ...options });
    socket.on('error', () => {}).on('close', () => resolve(null));
    socket.on('data', () =>
      resolve({
        server: socket.getPeerCertificate().subject.CN,
        protocol: socket.getProtocol(),
        suite: socket.getCipher().standardName,
      }),
    );
    socket.write('ruok');
  });
}

it('enforces x509 ACLs by certificate subject, except for the super user', async () => {
  const { ca, port, tls, run } = await start(['X509AuthenticationProvider.superUser=CN=admin']);
  const alice = await session(port, tls);
  await alice.addAuth('x509', 'CN=admin');
  const data = 'x'.repeat(900_000);
  await alice.create('/a', data, { acl: [{ perms: 31, scheme: 'auth', id: '' }] });
  expect((await alice.getACL('/a')).acl).toEqual([{ perms: 31, scheme: 'x509', id: 'CN=alice' }]);
  const bob = await session(port, (await ca.issue('bob')).tls);
  await expect(bob.getData('/a')).rejects.toMatchObject({ name: 'NoAuthError' });
  const admin = await session(port, (await ca.issue('admin')).tls);
  expect(Buffer.from((await admin.getData('/a')).data ?? []).toString() === data).toBe(true);
  expect(await (await run.client()).auth('x509', 'CN=alice')).toBe(-115);
  expect(await run.word('conf')).toContain(`secureClientPort=${port}\n`);
});

it("makes a certificate's URI name a tenant's member, whatever its subject", async () => {
  const { ca, port, run } = await start([
    `DigestAuthenticationProvider.superDigest=${digestOf('super', 'pw')}`,
  ]);
  const open = async (uri: string) =>
    session(port, (await ca.issue('workload', { hosts: [uri] })).tls);
  const shop = await open('spiffe://acme.org/shop');
  expect(JSON.stringify(await shop.whoAmI())).not.toContain('spiffe');
  const tenants = [{ name: 'shop', members: ['uri:spiffe://acme.org/shop'] }];
  const paths = { '/shop': { access: { shop: 'cdrwa' } } };
  await (await RawSession.open(run, 'super')).setPolicy({ tenants, paths });
  await shop.create('/shop');
  expect(JSON.stringify(await shop.whoAmI())).toContain('spiffe://acme.org/shop');
  // The second looks like two names in the text that Node.js gives.
  for (const uri of ['spiffe://acme.org/shop2', 'spiffe://x/y, URI:spiffe://acme.org/shop']) {
    await expect((await open(uri)).exists('/shop')).rejects.toMatchObject({ name: 'NoAuthError' });
  }
});

it.each([
  ['need', [true, false, false, false]],
  ['want', [true, true, false, false]],
  ['none', [true, true, true, true]],
])('clientAuth=%s: valid, missing, untrusted and expired certificates', async (mode, served) => {
  const { ca, port, tls, run } = await start([`ssl.clientAuth=${mode}`]);
  const untrusted = await (await TestCa.create()).issue('alice');
  const callers = [tls, {}, untrusted.tls, (await ca.issue('old', EXPIRED)).tls];
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    const answers = await Promise.all(callers.map((one) => probe(port, { ...one, maxVersion })));
    expect(answers.map((answer) => answer !== null)).toEqual(served);
  }
  expect(await run.figure('unsuccessful_handshake')).toBe(2 * served.filter((ok) => !ok).length);
  const identities = JSON.stringify(await (await session(port, tls)).whoAmI());
  expect(identities.includes('CN=alice')).toBe(mode !== 'none');
});

it('trusts an intermediate CA without trusting its root', async () => {
  const root = await TestCa.create();
  const { port, tls } = await start([], await TestCa.create(root));
  expect(await probe(port, tls)).not.toBeNull();
  expect(await probe(port, (await root.issue('other')).tls)).toBeNull();
});

it('opens no plaintext port if only secureClientPort is set', async () => {
  const { run, port } = await start(['clientPort=']);
  expect(run.server.port).toBe(port);
  expect(await run.word('ruok')).toBe('');
  expect(run.said.messages).toContain('TLS handshake failed');
});

it('accepts TLS and plaintext on a unified port', async () => {
  const lines = ['client.portUnification=true', 'secureClientPort=', 'secureClientPortAddress='];
  const { run, tls } = await start(lines);
  expect(await (await run.client()).create('/plain')).toBe(0);
  expect(await (await session(run.server.port, tls)).exists('/plain')).not.toBeNull();
  expect(await probe(run.server.port, {})).toBeNull();
});

const SUITE = 'TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA384';
it.each([
  ['ssl.protocol=TLSv1.3', { protocol: 'TLSv1.3' }, { maxVersion: 'TLSv1.2' }],
  ['ssl.enabledProtocols=TLSv1.2', { protocol: 'TLSv1.2' }, { minVersion: 'TLSv1.3' }],
  [`ssl.ciphersuites=UNKNOWN,${SUITE}`, { suite: SUITE }, { minVersion: 'TLSv1.3' }],
] as const)('honours %s', async (line, negotiated, excluded) => {
  const { port, tls } = await start([line]);
  expect(await probe(port, tls)).toMatchObject(negotiated);
  expect(await probe(port, { ...tls, ...excluded })).toBeNull();
});

it.each([true, false])('checks client hosts with hostnameVerification=%s', async (isOn) => {
  const lines = ['ssl.clientHostnameVerification=true', `ssl.hostnameVerification=${isOn}`];
  const { ca, port } = await start(lines);
  const isServed = async (host: string) =>
    (await probe(port, (await ca.issue('c', { hosts: [host] })).tls)) !== null;
  expect(await isServed('127.0.0.1')).toBe(true);
  expect(await isServed('localhost')).toBe(true);
  expect(await isServed('127.0.0.9')).toBe(!isOn);
});

it('reloads through a symlink swap, and keeps its certificates after a bad reload', async (context) => {
  skipOnWindows(context, 'symbolic links for ordinary users');
  const ca = await TestCa.create();
  const link = `${ca.directory}/..data`;
  const publish = async (name: string, request = {}) => {
    const issued = await ca.issue(name, request);
    mkdirSync(`${link}-${name}`);
    copyFileSync(issued.path, `${link}-${name}/tls.pem`);
    symlinkSync(`${link}-${name}`, `${link}-tmp`);
    renameSync(`${link}-tmp`, link);
    return issued;
  };
  await publish('first');
  const { run, port, tls } = await start([`ssl.keyStore.location=${escapePath(link)}/tls.pem`], ca);
  const zk = await session(port, tls);
  const second = await publish('second', { nowMs: Date.now() - 360 * 86_400_000 });
  await run.server.reload();
  expect(run.said.count('TLS certificate expires soon; replace it')).toBe(1);
  await publish('expired', EXPIRED);
  await run.server.reload();
  writeFileSync(`${link}/tls.pem`, second.tls.key);
  await run.server.reload();
  expect(await probe(port, tls)).toMatchObject({ server: 'second' });
  expect(await run.figure('quoll_client_tls_reload_failures')).toBe(2);
  const expiry = expiryOf(second.entry.chain[0]) / 1_000;
  expect(await run.figure('quoll_client_tls_expiry_timestamp_seconds')).toBe(expiry);
  await publish('third');
  writeFileSync(ca.path, (await TestCa.create()).pem);
  await run.server.reload();
  expect(await probe(port, tls)).toBeNull();
  expect(await zk.exists('/')).not.toBeNull();
});

it('reports an expired certificate until it is replaced, and stays in service', async () => {
  const ca = await TestCa.create();
  const { path } = await ca.issue('expired', EXPIRED);
  const { run, own } = await start([`ssl.keyStore.location=${escapePath(path)}`], ca);
  const service = async () => JSON.parse(await run.word('hlth')).service;
  const codes = async () => (await service()).reasons.map(({ code }) => code);
  await expect.poll(codes, PATIENT).toContain('certificate-expired');
  expect(await service()).toMatchObject({ acceptsSessions: true, countsForQuorum: true });
  copyFileSync(own.path, path);
  await run.server.reload();
  await expect.poll(codes, PATIENT).not.toContain('certificate-expired');
});

it('admits a handshake beside a stalled one once their limit is raised', async () => {
  const { run, port, tls } = await start(['netty.server.outstandingHandshake.limit=2']);
  const stalled = await Client.connect('127.0.0.1', port);
  stalled.send(Uint8Array.of(0x16));
  await expect.poll(() => run.figure('outstanding_tls_handshake'), PATIENT).toBe(1);
  expect(await probe(port, tls)).not.toBeNull();
});

it('limits concurrent handshakes and their size, and refuses renegotiation', async () => {
  const { run, port, tls } = await start(['netty.server.outstandingHandshake.limit=1']);
  const stalled = await Client.connect('127.0.0.1', port);
  stalled.send(Uint8Array.of(0x16));
  await expect.poll(() => run.figure('outstanding_tls_handshake'), PATIENT).toBe(1);
  expect(await probe(port, tls)).toBeNull();
  expect(await run.figure('tls_handshake_exceeded')).toBe(1);
  // The rest of a record that announces a ClientHello of 16 MiB.
  stalled.send(Uint8Array.of(3, 3, 0, 4, 1, 255, 255, 255));
  await stalled.closed;
  const socket = connectTls({ host: '127.0.0.1', port, ...tls, maxVersion: 'TLSv1.2' }).resume();
  await once(socket, 'secureConnect');
  socket.renegotiate({}, () => {});
  expect(String(await once(socket, 'error'))).toContain('no renegotiation');
  socket.destroy();
});

it.each([
  ['ssl.keyStore.location=', 'requires ssl.keyStore.location'],
  ['ssl.trustStore.location=', 'requires ssl.trustStore.location'],
  ['ssl.keyStore.location=$DIR/none', /zoo.cfg:\d+: ssl.keyStore.location: .*none: ENOENT/],
  ['ssl.crl=true', 'revocation checks are not supported'],
  ['ssl.enabledProtocols=TLSv1', 'only TLSv1.2 and TLSv1.3'],
  ['ssl.ciphersuites=UNKNOWN', 'no listed suite'],
])('does not start with %s', async (line, message) => {
  await expect(start([line])).rejects.toThrow(message);
});

it('verifies clients with ssl.server.trustStore alone, if it is set', async () => {
  const applications = await TestCa.create();
  const { port, tls } = await start([
    `ssl.server.trustStore.location=${escapePath(applications.path)}`,
  ]);
  expect(await probe(port, (await applications.issue('app')).tls)).not.toBeNull();
  expect(await probe(port, tls)).toBeNull();
});

/** Sends `request`, closes the output, and returns all that the server sends. */
async function halfClose(socket: Socket, request: Uint8Array | string): Promise<Buffer> {
  socket.end(request);
  return Buffer.concat(await socket.toArray());
}

it.each(['TLS', 'plaintext'])('answers a %s client that has closed its output', async (kind) => {
  const { port, tls, run } = await start();
  const dial = (): Socket =>
    kind === 'TLS'
      ? connectTls({ host: '127.0.0.1', port, ...tls })
      : connectTcp(run.server.port, '127.0.0.1');
  for (let i = 0; i < 10; i++) expect(String(await halfClose(dial(), 'ruok\n'))).toBe('imok');

  const frame = (...parts: Uint8Array[]): Buffer => {
    const bytes = Buffer.concat([Buffer.alloc(4), ...parts]);
    bytes.writeInt32BE(bytes.length - 4);
    return bytes;
  };
  const create = (path: string): Buffer =>
    frame(Uint8Array.of(0, 0, 0, 1, 0, 0, 0, Op.create), encodeWrite({ opcode: Op.create, path }));
  const handshake = frame(Buffer.alloc(24), frame(Buffer.alloc(16)));
  const requests = Buffer.concat([handshake, create('/first'), create('/second')]);
  expect(String(await halfClose(dial(), requests))).toMatch(/\/first.*\/second$/s);

  expect(await halfClose(dial(), handshake.subarray(0, 9))).toHaveLength(0);
  await expect.poll(() => run.figure('num_alive_connections'), PATIENT).toBe(1);
});

it('reports a certificate that expires soon as a note', async () => {
  const ca = await TestCa.create();
  const { path } = await ca.issue('aging', { nowMs: Date.now() - 360 * 86_400_000 });
  const { run } = await start([`ssl.keyStore.location=${escapePath(path)}`], ca);
  const { reasons } = JSON.parse(await run.word('hlth')).service;
  expect(reasons).toContainEqual(
    expect.objectContaining({ code: 'certificate-expiring', severity: 'note' }),
  );
});
