import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:tls';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { freePort, newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { silentLogger } from '../../common/io/logger.ts';
import { NodeDisk } from '../../common/io/node/disk.ts';
import { NodeNetwork } from '../../common/io/node/network.ts';
import { startServer } from '../../entry/server.ts';
import {
  TransactionLogBuilder,
  writeFiles,
} from '../../server/datadir/zookeeper/history.test-helper.ts';
import { issue } from '../../server/security/tls/certificate-authority.ts';
import {
  EXPIRED,
  type Issued,
  TestCa,
} from '../../server/security/tls/certificates.test-helper.ts';
import { pemOf } from '../../server/security/tls/key-store.ts';
import { fencePath } from '../../server/storage/directory/zookeeper-fence.ts';
import { loadProcessConfig } from '../configuration/load-config.ts';
import { ran } from '../terminal.test-helper.ts';
import { runPreflight } from './preflight.ts';

const history = new TransactionLogBuilder();
history.create('/app');
const weak = (name: string) =>
  readFileSync(new URL(`../../server/security/tls/testdata/${name}.pem`, import.meta.url), 'utf8');

/** Stands in for a ZooKeeper's election port. Without a certificate, every handshake fails. */
async function listen(tls: Partial<Issued['tls']>) {
  const server = createServer(tls, (socket) => socket.on('error', () => {}).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function site() {
  const ca = await TestCa.create();
  const { directory } = ca;
  const file = (name: string, text: string) => {
    writeFileSync(`${directory}/${name}`, text);
    return `${directory}/${name}`;
  };
  await writeFiles(new NodeDisk(), `${directory}/version-2`, history.files());
  file('myid', '1');
  const load = (lines: string[]) => {
    const common = [
      `dataDir=${escapePath(directory)}`,
      'admin.enableServer=false',
      'clientPort=0',
      'clientPortAddress=127.0.0.1',
    ];
    const path = file('zoo.cfg', [...common, ...lines].join('\n'));
    return loadProcessConfig(path, { flags: [], definitions: [] });
  };
  const preflight = (lines: string[], ...clients: string[]) => {
    const stores = clients.map((path) => ({ path, origin: '', password: '', passwordPath: null }));
    return ran((terminal) => runPreflight(load(lines), terminal, stores));
  };
  const servers = async (peer: Partial<Issued['tls']> = {}, host = '127.0.0.1') => {
    const port = await listen(peer);
    return [
      `server.1=${host}:1:2`,
      `server.2=127.0.0.1:3:${port}:observer`,
      'standaloneEnabled=false',
    ];
  };
  const stores = (prefix: string, keyStore: string, trusted = ca.pem) => [
    prefix === 'ssl' ? 'client.portUnification=true' : 'sslQuorum=true',
    `${prefix}.keyStore.location=${escapePath(keyStore)}`,
    `${prefix}.trustStore.location=${escapePath(file('trust.pem', trusted))}`,
  ];
  return { ca, file, load, preflight, servers, stores };
}

const selfSigned = async (commonName: string, request = {}) =>
  pemOf(
    await issue({ usage: 'server', commonName, hosts: ['127.0.0.1'], days: 9, ...request }, null),
  );
const fails = (text: RegExp) => ({ code: 2, err: expect.stringMatching(text) });

it('only warns about a TLS port without a key store, as a start does', async () => {
  const { preflight } = await site();
  expect(await preflight(['secureClientPort=2281'])).toMatchObject({
    code: 0,
    err: expect.stringMatching(/^warning: .*the TLS port stays closed/),
  });
});

describe('the rehearsal of quorum TLS', () => {
  it('passes with good certificates, and warns about a peer that it cannot check', async () => {
    const { ca, preflight, servers, stores } = await site();
    const tls = stores('ssl.quorum', (await ca.issue('one')).path);
    const peer = (await ca.issue('two')).tls;
    expect(await preflight([...tls, ...(await servers(peer))])).toMatchObject({ code: 0, err: '' });
    expect(await preflight([...tls, ...(await servers())])).toMatchObject({
      code: 0,
      err: expect.stringContaining('cannot check the certificate of server 2'),
    });
  });

  it('names an expired certificate, and the take-over does not fence', async () => {
    const { ca, file, load, preflight, servers, stores } = await site();
    const { key, cert } = await selfSigned('one', EXPIRED);
    const lines = [
      ...stores('ssl.quorum', file('one.pem', key + cert), cert),
      ...(await servers()),
    ];
    expect(await preflight(lines)).toMatchObject(fails(/certificate has expired. Renew/));
    const own = `server.1=127.0.0.1:${await freePort()}:2`;
    const others = lines.filter((line) => !line.startsWith('server.1'));
    const { config } = load([...others, own, 'quoll.takeOver=true']);
    const started = config && startServer(config, { logger: silentLogger });
    await expect(started).rejects.toThrow(/left unfenced.*has expired/s);
    expect(existsSync(fencePath(ca.directory))).toBe(false);
  });

  it('accepts a trust store without its own certificate, but not a namesake', async () => {
    const { file, preflight, servers, stores } = await site();
    const [own, namesake] = [await selfSigned('one'), await selfSigned('one')];
    const check = async (trusted: string) =>
      preflight([
        ...stores('ssl.quorum', file('one.pem', own.key + own.cert), trusted),
        ...(await servers()),
      ]);
    expect((await check((await selfSigned('two')).cert)).code).toBe(0);
    expect(await check(namesake.cert)).toMatchObject(fails(/would reject this server/));
  });

  it('names the expired certificate of a peer in the trust store', async () => {
    const { ca, preflight, servers, stores } = await site();
    const trusted = ca.pem + (await selfSigned('two', EXPIRED)).cert;
    const tls = stores('ssl.quorum', (await ca.issue('one')).path, trusted);
    expect(await preflight([...tls, ...(await servers())])).toMatchObject(fails(/CN=two" expired/));
  });

  it.each([
    [{ hosts: ['127.0.0.9'] }, /reject the certificate of server 2.*does not name 127.0.0.1/],
    [EXPIRED, /reject the certificate of server 2.*expired/],
  ])("rejects a running peer's certificate with %j", async (request, reason) => {
    const { ca, preflight, servers, stores } = await site();
    const peer = (await ca.issue('two', request)).tls;
    const tls = stores('ssl.quorum', (await ca.issue('one')).path);
    expect(await preflight([...tls, ...(await servers(peer))])).toMatchObject(fails(reason));
  });

  it('names a certificate that has the address of its server line, but not the host', async () => {
    const { ca, preflight, servers, stores } = await site();
    const lines = [
      ...stores('ssl.quorum', (await ca.issue('one')).path),
      ...(await servers({}, 'localhost')),
    ];
    const verified = [...lines, 'ssl.quorum.hostnameVerification=true'];
    expect(await preflight(verified)).toMatchObject(fails(/does not name localhost. Add/));
    expect(await preflight(lines)).toMatchObject({
      code: 0,
      err: expect.stringMatching(/does not name localhost/),
    });
  });

  it.each(['sha1', 'short-key'])('names the weak key store %s', async (name) => {
    const { file, preflight, servers, stores } = await site();
    const tls = stores('ssl.quorum', file('one.pem', weak(name)), weak('sha1-ca'));
    expect(await preflight([...tls, ...(await servers())])).toMatchObject(
      fails(/too (weak|small).*SHA-256/),
    );
  });
});

describe('the rehearsal of client TLS', () => {
  it('fails on a trusted client that has expired or has a short key', async () => {
    const { ca, preflight, stores } = await site();
    const { path } = await ca.issue('server');
    const old = (await selfSigned('kafka', EXPIRED)).cert;
    const check = (trusted: string) => preflight(stores('ssl', path, ca.pem + trusted));
    expect(await check(old)).toMatchObject(fails(/"CN=kafka" expired.*rejects the clients/));
    expect(await check(weak('short-key'))).toMatchObject(fails(/a key of only 512 bits/));
    expect((await check(old + (await selfSigned('kafka')).cert)).code).toBe(0);
  });

  it('warns about a weak or expired CA, and about two with one name', async () => {
    const { ca, preflight, stores } = await site();
    const { path } = await ca.issue('server');
    const old = (await selfSigned('old', { ...EXPIRED, usage: 'ca' })).cert;
    const trusted = ca.pem + old + weak('sha1-ca') + (await TestCa.create()).pem;
    const { code, err } = await preflight(stores('ssl', path, trusted));
    expect(code).toBe(0);
    expect(err).toMatch(/same name.*CN=root.*"CN=old" expired.*signed with SHA-1/s);
    expect(await preflight(stores('ssl', path, old))).toMatchObject(fails(/"CN=old" expired/));
  });

  it('tries the key stores of clients', async () => {
    const { ca, file, preflight, stores } = await site();
    const lines = stores('ssl', (await ca.issue('server')).path);
    const [good, old] = [await ca.issue('good'), await ca.issue('old', EXPIRED)];
    expect(await preflight(lines, good.path)).toMatchObject({ code: 0, err: '' });
    expect(await preflight(lines, old.path, file('sha1.pem', weak('sha1')))).toMatchObject(
      // The second is weak and has an unknown issuer. OpenSSL versions differ in which they report.
      fails(/old.pem: [^\n]*rejected: certificate has expired.*sha1.pem.*(too weak|local issuer)/s),
    );
  });
});

it('tries the quorum password', async () => {
  const { file, preflight, servers } = await site();
  const check = async (password: string) => {
    const jaas = `QuorumServer { M required user_zk="right"; };
      QuorumLearner { M required username=zk password=${password}; };
      Server { M required user_a=b; };`;
    const keys = ['quorum.auth.enableSasl=true', 'quorum.auth.learnerRequireSasl=true'];
    const path = file('jaas', jaas);
    return preflight([
      ...keys,
      `java.security.auth.login.config=${escapePath(path)}`,
      ...(await servers()),
    ]);
  };
  expect((await check('right')).code).toBe(0);
  expect(await check('wrong')).toMatchObject(fails(/quorum authentication fails: wrong cred/));
});

it('fails if the audit log cannot be created', async () => {
  const { ca, preflight } = await site();
  const audit = [
    'audit.enable=true',
    `quoll.auditLogFile=${escapePath(ca.directory)}/missing/audit.log`,
  ];
  expect(await preflight(audit)).toMatchObject(fails(/cannot write the audit log/));
});

it('warns of an archive that it cannot list', async () => {
  const { preflight } = await site();
  const url = `quoll.archive.url=${escapePath(newDirectory())}/unmounted`;
  expect(await preflight([url])).toMatchObject({
    code: 0,
    err: expect.stringMatching(/^warning: nothing will be archived: .*unmounted/),
  });
});

it('tries the address of every port, and fails only for those that a start needs', async () => {
  const { ca, preflight, stores } = await site();
  const taken = await listen({});
  const gossip = ['gossip.address=127.0.0.1', `gossip.port=${taken}`, 'gossip.insecure=true'];
  expect((await preflight(gossip)).err).toMatch(/gossip port will stay closed.*EADDRINUSE/);
  const { listen: real } = NodeNetwork.prototype;
  const spy = vi.spyOn(NodeNetwork.prototype, 'listen').mockImplementation(function (
    this: NodeNetwork,
    options,
    accept,
  ) {
    if (options.host !== '127.0.0.9') return real.call(this, options, accept);
    return Promise.reject(Object.assign(new Error('no such address'), { code: 'EADDRNOTAVAIL' }));
  });
  onTestFinished(() => spy.mockRestore());
  for (const [name, lines] of [
    ['HTTP', ['admin.enableServer=true', 'admin.serverAddress=127.0.0.9']],
    ['metrics', ['metricsProvider.httpPort=7000', 'metricsProvider.httpHost=127.0.0.9']],
  ] as const) {
    expect(await preflight([...lines])).toMatchObject({
      code: 0,
      err: expect.stringContaining(`the ${name} port will stay closed: no such address`),
    });
  }
  const secure = ['secureClientPort=2281', 'secureClientPortAddress=127.0.0.9'];
  const tls = stores('ssl', (await ca.issue('server')).path);
  expect((await preflight([...secure, ...tls])).code).not.toBe(0);
});

it('fails for an unknown security key, with which a server starts and reports itself', async () => {
  const { preflight } = await site();
  const line = 'ssl.server.truststore.location=ca.pem';
  expect(await preflight([line])).toMatchObject(fails(/may weaken security/));
  const run = await TestRun.start([line, '4lw.commands.whitelist=*']);
  onTestFinished(() => run.end());
  expect(await run.word('hlth')).toContain('ignored-security-key');
});

it('warns about the JMX settings that will have no effect', async () => {
  const { file, preflight } = await site();
  onTestFinished(() => void vi.unstubAllEnvs());
  const rules = file('rules.yaml', 'rules:\n- pattern: a(?!b)');
  vi.stubEnv('KAFKA_OPTS', `-javaagent:jmx_prometheus_javaagent.jar=7070:'${rules}'`);
  vi.stubEnv('KAFKA_JMX_PORT', '9101');
  expect(await preflight([])).toMatchObject({
    code: 0,
    err: expect.stringMatching(/KAFKA_JMX_PORT: has no effect.*rule 1 \(a.*no series of the JVM/s),
  });
  file('rules.yaml', 'httpServer: {authentication: {}}');
  expect((await preflight([])).err).toContain('port 7070 will stay closed');
});
