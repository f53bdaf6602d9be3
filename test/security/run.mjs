// Real clients, a KDC and Kafka against secured servers.

import assert from 'node:assert/strict';
import fc from 'fast-check';
import { connect } from '../../dist/client.js';
import { startServer as startEmbedded } from '../../dist/server.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { quoll } from '../lib/commands.mjs';
import { Kdc, kerberosSection, realm } from '../lib/kdc.mjs';
import { SecuredKafka } from '../lib/secured-kafka.mjs';
import { SecuredSite, saslPassword, storePassword } from '../lib/secured-site.mjs';
import { SEED } from '../lib/seed.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { startAudited } from './audited-server.mjs';
import * as clients from './clients.mjs';
import { checkQuorumKerberos } from './quorum.mjs';

const directory = scratchDirectory('security');
removeOnSuccess(directory);
const site = new SecuredSite(directory);
const kdc = await Kdc.start(site.path('kdc'));

const service = 'zookeeper/localhost';
const staleKeytab = kdc.keytab('stale', 'alice/host', service);
const serverKeytab = kdc.keytab('server', service, 'HTTP/localhost');
const alice = { principal: 'alice/host', keytab: kdc.keytab('alice', 'alice/host') };
const logins = {
  bob: { username: 'bob', password: saslPassword },
  latin: { username: 'jörg', password: 'pä' },
  wrong: { username: 'bob', password: `${saslPassword}!` },
  alice,
  stale: { ...alice, keytab: staleKeytab },
  http: { ...alice, service: 'HTTP' },
};

const check = (name, body) => test(name, { timeout: 900_000 }, body);

function lazy(create) {
  let value;
  return () => {
    value ??= create();
    return value;
  };
}

function startKerberized(name, keytab) {
  const jaas = site.write(`${name}.jaas`, kerberosSection('Server', service, keytab));
  return startAudited(site, name, [
    `-Djava.security.auth.login.config=${jaas}`,
    `-Djava.security.krb5.conf=${kdc.configPath}`,
  ]);
}

const digest = lazy(() => startAudited(site, 'digest', site.serverFlags));
const kerberos = lazy(() => startKerberized('kerberos', serverKeytab));
const stale = lazy(() => startKerberized('stale', staleKeytab));
const tls = { certificate: 'client' };
const subject = 'x509:CN=client,O=Acme\\,Inc.';
const principal = `sasl:alice/host@${realm}`;
const untrusted = /x509.*(issuer|signature)/i;
const expired = /x509.*expired/i;
const noCertificate = /x509.*not return a certificate/i;

/** Title, server, credentials, and either the ids or the reason in the audit log. */
const cases = [
  ['TLS', digest, { tls }, subject],
  ['DIGEST-MD5', digest, { login: 'bob' }, 'sasl:bob'],
  ['DIGEST-MD5 beyond ASCII', digest, { login: 'latin' }, 'sasl:jörg'],
  [
    'DIGEST-MD5 over TLS',
    digest,
    { tls: { ...tls, protocol: 'TLSv1.2' }, login: 'bob' },
    `sasl:bob ${subject}`,
  ],
  ['an untrusted certificate', digest, { tls: { certificate: 'untrusted' } }, untrusted],
  ['an expired certificate', digest, { tls: { certificate: 'expired' } }, expired],
  ['no certificate', digest, { tls: {} }, noCertificate],
  ['an untrusted server', digest, { tls: { ...tls, ca: 'other-ca' } }, /x509/],
  ['a wrong password', digest, { login: 'wrong' }, /wrong password/],
  ['no credentials', digest, {}, /requires authentication/],
  ['a password at a Kerberos server', kerberos, { login: 'bob' }, /not configured/],
  ['Kerberos', kerberos, { login: 'alice' }, principal],
  ['Kerberos over TLS', kerberos, { tls, login: 'alice' }, `${principal} ${subject}`],
  ['a ticket for another service in the keytab', kerberos, { login: 'http' }, /isn't for us/],
  ['a wrong keytab on the server', stale, { login: 'alice' }, /Key version/],
];

const peers = {};
for (const [name, create] of Object.entries(clients)) {
  peers[name] = lazy(() => create({ site, kdc, logins }));
  const hasKerberos = name !== 'quoll';
  for (const [title, start, credentials, expected] of cases) {
    if (logins[credentials.login]?.keytab && !hasKerberos) continue;
    const isRejected = expected instanceof RegExp;
    check(`${name} ${isRejected ? 'fails with' : 'authenticates by'} ${title}`, async () => {
      const [identify, server] = await Promise.all([peers[name](), start()]);
      const port = credentials.tls ? server.securePort : server.port;
      const attempt = (signal) => identify(port, credentials, signal);
      if (isRejected) await server.expectRejection(expected, attempt);
      else assert.equal(await attempt(), expected);
    });
  }
  if (!hasKerberos) continue;
  check(`${name} fails with a wrong keytab of its own`, async () => {
    const [identify, { port }] = await Promise.all([peers[name](), kerberos()]);
    await assert.rejects(identify(port, { login: 'stale' }), /Auth|Connection/);
  });
}

check('java reports a wrong password as AuthFailed, not as a lost connection', async () => {
  const [identify, { port }] = await Promise.all([peers.java(), digest()]);
  await assert.rejects(identify(port, { login: 'wrong' }), /AuthFailed/);
});

check('a keytab without the principal stops the start', async () => {
  await assert.rejects(startKerberized('missing', alice.keytab), /code 2.*alice.keytab.*klist/s);
});

check('an embedded server maps the principal of kazoo', async () => {
  const jaas = site.write('embedded.jaas', kerberosSection('Server', '*', serverKeytab));
  const server = await startEmbedded({
    dataDir: site.path('embedded'),
    clientPort: 0,
    sessionRequireClientSASLAuth: true,
    'java.security.auth.login.config': jaas,
    'java.security.krb5.conf': kdc.configPath,
    'kerberos.removeHostFromPrincipal': true,
    'kerberos.removeRealmFromPrincipal': true,
  });
  const identify = peers.kazoo();
  const ids = await identify(server.port, { login: 'alice' }).finally(() => server.close());
  assert.equal(ids, 'sasl:alice');
});

check('a command takes a key store and SASL credentials from variables', async () => {
  const server = await digest();
  const replace = (password) => {
    const args = ['replace', '2', '--server', `127.0.0.1:${server.securePort}`];
    const env = {
      QUOLL_TLS_CA: site.path('ca.pem'),
      QUOLL_TLS_CERT: site.path('server.jks'),
      QUOLL_TLS_PASSWORD: storePassword,
      QUOLL_SASL_USER: 'bob',
      QUOLL_SASL_PASSWORD: password,
    };
    return quoll(args, { env });
  };
  await assert.rejects(replace('wrong'), /authentication failed with the SASL credentials/);
  await assert.rejects(replace(saslPassword), /not part of an ensemble|only the super user/);
});

check('members authenticate each other by Kerberos', () => checkQuorumKerberos(site, kdc));

check('malformed Kerberos tokens are rejected, and the server keeps working', async () => {
  const { port } = await kerberos();
  // The Kerberos OID and the AP-REQ token id, so that the library decodes what follows.
  const header = Buffer.from('06092a864886f7120102020100', 'hex');
  const property = fc.asyncProperty(fc.nat(20), fc.uint8Array(), async (kept, rest) => {
    const body = [...header.subarray(0, kept), ...rest];
    const sasl = () => ({
      start: () => Uint8Array.of(0x60, body.length, ...body),
      step: assert.fail,
    });
    const attempt = connect(`127.0.0.1:${port}`, { sasl }).then((zk) => zk.exists('/'));
    await assert.rejects(attempt, { name: 'AuthFailedError' });
  });
  await fc.assert(property, { numRuns: 100, seed: SEED });
  assert.equal(await peers.kazoo()(port, { login: 'alice' }), principal);
});

const kafka = lazy(() => SecuredKafka.create(site));
const kafkaServer = lazy(() =>
  startAudited(site, 'kafka', site.serverFlags, { 'enforce.auth.enabled': false }),
);

check('Kafka protects its znodes, and authenticates again after a server restart', async () => {
  const [broker, server] = await Promise.all([kafka(), kafkaServer()]);
  await broker.start(`127.0.0.1:${server.securePort}`);
  assert.equal(await broker.exchange('before', 100), 100);
  await server.restart();
  assert.equal(await broker.exchange('after', 100), 100);
  const anonymous = await connect(`127.0.0.1:${server.port}`);
  const topic = '/kafka/brokers/topics/after';
  const { acl } = await anonymous.getACL(topic);
  assert.deepEqual(acl.map(({ scheme, id, perms }) => `${scheme}:${id} ${perms}`).sort(), [
    'sasl:bob 31',
    'world:anyone 1',
    `${subject} 31`,
  ]);
  await assert.rejects(anonymous.setData(topic, ''), { name: 'NoAuthError' });
  await assert.rejects(anonymous.getChildren('/kafka/config/users'), { name: 'NoAuthError' });
  await anonymous.close();
  await broker.stop();
});

for (const [title, options, reason] of [
  ['an untrusted certificate', { certificate: 'untrusted' }, untrusted],
  ['an expired certificate', { certificate: 'expired' }, expired],
  ['no certificate', { certificate: null }, noCertificate],
  ['a wrong password', { section: 'Wrong' }, /wrong password/],
]) {
  check(`Kafka fails with ${title}`, async () => {
    const [broker, server] = await Promise.all([kafka(), kafkaServer()]);
    const address = `127.0.0.1:${server.securePort}`;
    await server.expectRejection(reason, () =>
      broker.start(address, { ...options, timeoutMs: 2000 }),
    );
  });
}

check('no server has logged a password', async () => {
  for (const start of [digest, kerberos, stale, kafkaServer]) {
    assert.doesNotMatch((await start()).output(), /PlantedMarker/);
  }
});
