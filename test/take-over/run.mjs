// Takes over three ZooKeeper servers while Kafka produces and Curator and kazoo hold locks.
// Usage: node test/take-over/run.mjs [plain] [secured]
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { assignments } from '../lib/java-peer.mjs';
import { Peer } from '../lib/peer.mjs';
import { digestSection, SecuredSite, saslPassword, storePassword } from '../lib/secured-site.mjs';
import { freePort, projectRoot } from '../lib/servers.mjs';
import { ephemeralsBelow, keepWriting, startWorkload, TakeOver } from '../lib/take-over.mjs';
import { chosenByArguments, removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const jvm = ['-Xmx256m'];
const auth = [{ scheme: 'digest', auth: 'super:admin' }];

const setups = {
  plain: () => ({
    settings: ({ directory }) => ({ dataLogDir: `${directory}/log` }),
    java: {},
    kazoo: {},
  }),
  secured(directory) {
    const site = new SecuredSite(directory);
    const login = { username: 'bob', password: saslPassword };
    const quorumTls = {
      sslQuorum: true,
      'ssl.quorum.keyStore.location': site.path('server.jks'),
      'ssl.quorum.keyStore.password': storePassword,
      'ssl.quorum.trustStore.location': site.path('ca.pem'),
    };
    return {
      isSecured: true,
      kind: 'zookeeper-3.10.0',
      settings: ({ securePort }) => ({ ...site.settings(securePort), ...quorumTls }),
      flags: [...site.serverFlags, '-Dzookeeper.fips-mode=false'],
      java: {
        'java.security.auth.login.config': site.write(
          'client.jaas',
          digestSection('Client', login),
        ),
        'zookeeper.client.secure': true,
        'zookeeper.clientCnxnSocket': 'org.apache.zookeeper.ClientCnxnSocketNetty',
        'zookeeper.ssl.keyStore.location': site.path('client.p12'),
        'zookeeper.ssl.keyStore.password': storePassword,
        'zookeeper.ssl.trustStore.location': site.path('ca.pem'),
      },
      kazoo: {
        use_ssl: true,
        ca: site.path('ca.pem'),
        certfile: site.path('client.pem'),
        keyfile: site.path('client.pem'),
        sasl_options: { mechanism: 'DIGEST-MD5', ...login },
      },
    };
  },
};

const ephemerals = (client) => ephemeralsBelow(client, ['/kafka', '/locks']);

async function checkFence(site) {
  const restarted = await site.startZooKeeper(site.machines[0], false);
  await eventually('the fenced ZooKeeper exits', () => restarted.exit, 60_000);
  assert.equal(restarted.exit, 'code 1');
  // Only Debian's ZooKeeper has a logger on its class path.
  if (site.kind !== 'zookeeper') return;
  assert.match(readFileSync(restarted.logPath, 'utf8'), /log\.7f+ has invalid magic number/);
}

async function scenario(t, name) {
  const directory = scratchDirectory('take-over');
  removeOnSuccess(directory);
  const { isSecured = false, ...setup } = setups[name](directory);
  const [site, java] = await Promise.all([
    TakeOver.create(directory, { ...setup, jvm }),
    startWorkload(directory, setup.java),
  ]);
  const servers = site.servers(isSecured ? 'securePort' : 'port');
  const kazoo = Peer.start([
    '/usr/bin/python3',
    `${projectRoot}/test/take-over/lock.py`,
    `${directory}/kazoo.log`,
  ]);
  const broker = {
    servers,
    listeners: `PLAINTEXT://127.0.0.1:${await freePort()}`,
    'log.dirs': `${directory}/kafka`,
    'zookeeper.set.acl': isSecured,
  };
  await Promise.all([
    java.do('start', ...assignments(broker)),
    kazoo.do('acquire', servers, setup.kazoo),
  ]);
  const client = await connect(site.servers(), {
    auth,
    sessionTimeoutMs: 40_000,
    requestTimeoutMs: 60_000,
  });
  const { sessionId } = client;
  const before = await ephemerals(client);
  assert.equal(Object.keys(before).length, 4, 'a broker, a controller and two locks');
  assert.equal(JSON.stringify(before['/kafka/controller'].acl).includes('sasl'), isSecured);

  for (const report of await site.run('preflight')) assert.match(report, /is ready/);
  if (isSecured) await site.preload();
  await client.create('/writes');
  const writer = keepWriting(client, '/writes');
  await writer.progress();
  const pauseMs = await site.cutOver();
  await writer.progress();
  const acknowledged = await writer.stop();

  assert.equal(new Set(acknowledged).size, acknowledged.length, 'no sequence number repeats');
  for (const { port } of site.machines) {
    const reader = await connect(`127.0.0.1:${port}`);
    await reader.sync('/');
    const names = new Set(await reader.getChildren('/writes').finally(() => reader.close()));
    assert.deepEqual(
      acknowledged.filter((one) => !names.has(one)),
      [],
    );
  }
  const [messages] = await Promise.all([java.do('verify'), kazoo.do('verify')]);
  assert.deepEqual(await ephemerals(client), before);
  assert.equal(client.sessionId, sessionId);
  await Promise.all([java.do('release'), kazoo.do('release')]);
  assert.equal(Object.keys(await ephemerals(client)).length, 2, 'both locks are released');
  await Promise.all([java.end(), kazoo.end(), client.close()]);
  await site.stop();
  await checkFence(site);
  t.diagnostic(
    `${acknowledged.length} writes, ${messages} messages, pause ${pauseMs} ms, ${site.fetches} snapshots fetched`,
  );
}

for (const name of chosenByArguments(Object.keys(setups))) {
  test(`${name}: clients keep their data and sessions`, { timeout: 900_000 }, (t) =>
    scenario(t, name),
  );
}
