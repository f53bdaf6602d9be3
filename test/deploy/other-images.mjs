// The entry point with the variables of Bitnami's and Confluent's images.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { freePort } from '../lib/servers.mjs';
import { containerEnv, entrypoint } from './container.mjs';
import { deployPath, makeDirectory, run, start, writeFile } from './programs.mjs';

const enter = (root, env) => run([entrypoint, 'true'], containerEnv(root, env));
const AUTH = { ZOO_ENABLE_AUTH: 'yes', ZOO_SERVER_USERS: 'a,b', ZOO_SERVER_PASSWORDS: 'x,y' };

/** Each row has variables, and the keys that they give. Null stands for an absent key. */
const TRANSLATIONS = [
  [
    { ZOO_SERVER_ID: '2\r', ZOO_SERVERS: 'a:2888:3888,0.0.0.0:2888:3888;c:1:2:observer\r' },
    { myid: '2', 'server.2': '0.0.0.0:2888:3888;2181', 'server.3': 'c:1:2:observer;2181' },
  ],
  [
    { ZOO_SERVERS: 'a:1:2::5 [::1]:3:4::9', ZOO_PORT_NUMBER: '2182', ZOO_SERVER_ID: '9' },
    { 'server.1': null, 'server.9': '[::1]:3:4;2182', clientPort: '2182' },
  ],
  [
    { ZOO_SERVER_ID: '1', ZOO_SERVERS: 'a:1:2::1', ZOO_ENABLE_ADMIN_SERVER: 'No' },
    { 'server.1': null, clientPort: '2181', 'admin.enableServer': 'false' },
  ],
  [
    { ALLOW_ANONYMOUS_LOGIN: 'yes', ZOO_SERVERS: 'server.1=a:1:2', ZOO_LOG_LEVEL: 'ERROR' },
    { 'server.1': 'a:1:2', clientPort: null, 'quoll.logLevel': 'error' },
  ],
  [
    { ZOO_MAX_CNXNS: '5', ZOO_CFG_maxCnxns: '6', ZOO_CFG_quoll_takeOver: 'true' },
    { maxCnxns: '6', 'quoll.takeOver': 'true' },
  ],
  [AUTH, { sessionRequireClientSASLAuth: 'true' }],
  [
    { ...AUTH, ZOO_CFG_sessionRequireClientSASLAuth: '\n' },
    { sessionRequireClientSASLAuth: 'true' },
  ],
  [
    { ...AUTH, ALLOW_ANONYMOUS_LOGIN: 'yes', ZOO_CFG_sessionRequireClientSASLAuth: 'false' },
    { sessionRequireClientSASLAuth: 'false' },
  ],
  [
    { ZOOKEEPER_SERVER_ID: '3', ZOOKEEPER_SERVERS: 'a:1:2;b:1:2;c:1:2', ZOOKEEPER_GROUPS: '1:2;3' },
    { myid: '3', 'server.3': 'c:1:2', 'group.2': '3', clientPort: '2181', tickTime: '3000' },
  ],
  [
    {
      ZOOKEEPER_SECURE_CLIENT_PORT: '2182',
      ZOOKEEPER_SSL_QUORUM_KEYSTORE_PASSWORD: 'two words\n',
      ZOOKEEPER_SSL_QUORUM_HOSTNAME_VERIFICATION: 'false',
      ZOOKEEPER_AUTOPURGE_SNAP_RETAIN_COUNT: '7',
      ZOOKEEPER_AUTH_PROVIDER_X509: 'X',
    },
    {
      secureClientPort: '2182',
      clientPort: null,
      'server.1': null,
      'ssl.quorum.keyStore.password': 'two words',
      'ssl.quorum.hostnameVerification': 'false',
      'autopurge.snapRetainCount': '7',
      'authProvider.x509': 'X',
    },
  ],
  [
    { ZOO_SERVERS: 'server.1=a:1:2;2181', ZOOKEEPER_SERVERS: 'a:2181,b:2181' },
    { 'server.1': 'a:1:2;2181', tickTime: '2000' },
  ],
  [{ ZOOKEEPER_SERVERS: 'a:2181,b:2181' }, { 'server.1': 'localhost:2888:3888;2181' }],
  [
    { ZOO_MY_ID: '1', ZOOKEEPER_SERVERS: 'a:2181' },
    { 'server.1': 'localhost:2888:3888;2181', tickTime: '2000' },
  ],
  [
    { ZOOKEEPER_SECURE_CLIENT_PORT: '2182', ALLOW_ANONYMOUS_LOGIN: 'yes' },
    { secureClientPort: '2182', clientPort: null, 'server.1': null },
  ],
  // The chart's way to take a password from a Secret.
  [
    { ZOO_KEYSTORE_PASSWORD: 'two words\n', QUOLL_CFG: 'ssl.keyStore.password=two words\n' },
    { 'ssl.keyStore.password': 'two words' },
  ],
  // What Kubernetes sets for Services named zookeeper-client and zookeeper-tls.
  [
    { ZOOKEEPER_CLIENT_PORT: 'tcp://10.0.0.1:2181', ZOOKEEPER_TLS_SERVICE_HOST: '10.0.0.2' },
    { clientPort: null, 'server.1': 'localhost:2888:3888;2181' },
  ],
  [
    { QUOLL_ARCHIVE_URL: 's3://bucket/zk', QUOLL_ARCHIVE_PATH_STYLE: 'true' },
    { 'quoll.archive.url': 's3://bucket/zk', 'quoll.archive.pathStyle': 'true' },
  ],
  [
    {
      QUOLL_ARCHIVE_URL: 's3://bucket/zk',
      QUOLL_ARCHIVE_SERVER_SIDE_ENCRYPTION: 'aws:kms',
      QUOLL_ARCHIVE_KMS_KEY_ID: 'alias/archive',
    },
    { 'quoll.archive.serverSideEncryption': 'aws:kms', 'quoll.archive.kmsKeyId': 'alias/archive' },
  ],
];

/** The error names the first variable of each. */
const REFUSED = [
  { ZOO_ENABLE_AUTH: 'yes' },
  { ZOO_ENABLE_AUTH: 'enabled' },
  { ZOO_SERVER_PASSWORDS: 'hunter2', ZOO_ENABLE_AUTH: 'yes', ZOO_SERVER_USERS: 'a,b' },
  { ZOO_SERVER_PASSWORDS_FILE: '/absent' },
  { ALLOW_ANONYMOUS_LOGIN: 'no' },
  { ALLOW_ANONYMOUS_LOGIN: 'yes', ...AUTH },
  { ZOO_SERVER_USERS: 'a', ZOO_SERVER_PASSWORDS: 'hunter2' },
  { ZOO_TLS_ENABLE: 'true', QUOLL_CFG: 'quoll.takeOver=true' },
  { ZOO_KEYSTORE_PASSWORD: 'hunter2', QUOLL_CFG: 'ssl.keyStore.password=other' },
  { ZOO_ENABLE_QUORUM_AUTH: 'yes' },
  { ZOO_TLS_QUORUM_ENABLE: 'true' },
  { ZOO_TLS_CLIENT_CERT: 'x' },
  { ZOO_SERVERS: 'a:2888,b:2888' },
  { ZOO_SERVER_ID: '2', ZOO_MY_ID: '3' },
  { ZOOKEEPER_SERVER_ID: 'two' },
  { ZOOKEEPER_SERVERS: 'a:1:2;b:1:2' },
  { ZOOKEEPER_SERVERS: 'a:1:2', ZOO_SERVERS: 'a:1:2,b:1:2', ZOO_MY_ID: '1' },
  { ZOOKEEPER_REQUIRE_CLIENT_AUTH_SCHEME: 'sasl' },
  { ZOOKEEPER_SASL_ENABLED: 'true' },
  { ZOOKEEPER_SSL_KEYSTORE_PASSWORD: 'hunter2\nskipACL=yes' },
  { QUOLL_ARCHIVE_BUCKET: 'b' },
];

export async function translations() {
  for (const [env, expected] of TRANSLATIONS) {
    const root = makeDirectory(randomUUID());
    // The second start finds the files of the first.
    for (const _ of [1, 2]) await enter(root, env);
    const lines = readFileSync(`${root}/conf/zoo.cfg`, 'utf8').matchAll(/^(.+?)=(.*)$/gm);
    const actual = new Map([...lines].map(([, key, value]) => [key, value]));
    actual.set('myid', readFileSync(`${root}/data/myid`, 'utf8').trim());
    for (const key in expected) assert.equal(actual.get(key) ?? null, expected[key], key);
  }
}

export async function extraArguments() {
  const EXTRA_ARGS = '-name zookeeper -Dzookeeper.sessionRequireClientSASLAuth=true';
  const variables = { ZOOKEEPER_CLIENT_PORT: '2181', KAFKA_OPTS: '-Da=b', EXTRA_ARGS };
  const env = containerEnv(makeDirectory(randomUUID()), variables);
  const options = await run([entrypoint, 'printenv', 'KAFKA_OPTS'], env);
  assert.equal(options.trim(), `-Da=b ${EXTRA_ARGS}`);
}

export async function refusals() {
  const root = makeDirectory('refusals');
  for (const env of REFUSED) {
    const stderr = new RegExp(`^error: (?!.*hunter2).*${Object.keys(env)[0]}`, 's');
    await assert.rejects(enter(root, env), { code: 2, stderr }, JSON.stringify(env));
    assert.deepEqual(readdirSync(root), []);
  }
  await enter(root, {});
  await assert.rejects(enter(root, AUTH), { stderr: /ZOO_ENABLE_AUTH has no effect/ });
  await assert.rejects(enter(root, { ZOO_SERVER_ID: '2' }), { stderr: /myid has 1/ });
  writeFileSync(`${root}/conf/zoo.cfg`, '#sslQuorum=true\nsslQuorum = false\r\n');
  const tls = { ZOOKEEPER_SSL_QUORUM: 'true' };
  await assert.rejects(enter(root, tls), { stderr: /ZOOKEEPER_SSL_QUORUM has no effect/ });
}

export async function storedId() {
  const root = makeDirectory(randomUUID());
  const warnings = (variables) =>
    run(['sh', '-c', '"$0" true 2>&1', entrypoint], containerEnv(root, variables));
  const warning = (name, id, directory, stored) =>
    new RegExp(`^warning: ${name} sets the id ${id}, but .*/${directory}/myid has ${stored},`);
  assert.equal(await warnings({ ZOO_MY_ID: '2' }), '');
  for (const agreeing of [
    {},
    { ZOO_MY_ID: '02\r' },
    { QUOLL_POD_NAME: 'zk-1' },
    { QUOLL_POD_NAME: 'zk-5', ZOO_MY_ID: '2' },
    { QUOLL_JOIN: 'a:1', ZOO_MY_ID: '3' },
  ]) {
    assert.equal(await warnings(agreeing), '', JSON.stringify(agreeing));
  }
  assert.match(await warnings({ ZOO_MY_ID: '3' }), warning('ZOO_MY_ID', 3, 'data', 2));
  assert.match(await warnings({ QUOLL_POD_NAME: 'zk-0' }), warning('QUOLL_POD_NAME', 1, 'data', 2));
  assert.equal(readFileSync(`${root}/data/myid`, 'utf8'), '2\n');

  writeFile(`${root}/other/myid`, '\ufeff7\r\n');
  writeFileSync(`${root}/conf/zoo.cfg`, `dataDir=/a\r\ndataDir = ${root}/other \r\n#dataDir=/b`);
  assert.equal(await warnings({ ZOO_MY_ID: '7' }), '');
  for (const name of ['ZOO_MY_ID', 'ZOO_SERVER_ID', 'ZOOKEEPER_SERVER_ID'])
    assert.match(await warnings({ [name]: '2' }), warning(name, 2, 'other', 7));
}

export async function passwordFiles() {
  for (const text of ['x,y', 'x,y\n', '\ufeffx,y\r\n']) {
    const root = makeDirectory(randomUUID());
    writeFile(`${root}/passwords`, text);
    await enter(root, {
      ...AUTH,
      ZOO_SERVER_PASSWORDS: '',
      ZOO_SERVER_PASSWORDS_FILE: '/passwords',
    });
    const path = `${root}/conf/zoo_jaas.conf`;
    assert.match(readFileSync(path, 'utf8'), /"user_a"="x"\n *"user_b"="y";/);
    assert.equal(statSync(path).mode & 0o777, 0o600);
  }
}

export async function healthChecks() {
  const port = String(await freePort());
  const env = containerEnv(makeDirectory(randomUUID()), {
    ...AUTH,
    ZOO_PORT_NUMBER: port,
    ZOO_ENABLE_ADMIN_SERVER: 'no',
    ZOO_CFG_clientPortAddress: '127.0.0.1',
    ZOO_4LW_COMMANDS_WHITELIST: 'srvr,ruok',
    ZOO_HC_TIMEOUT: '30',
  });
  const check = (name, ...args) => run([deployPath(`docker/${name}.sh`), ...args], env);
  const server = `127.0.0.1:${port}`;
  await assert.rejects(check('healthcheck'), { code: 1, stderr: /no reply to ruok/ });
  await assert.rejects(check('cub', 'zk-ready', server, '1'), { code: 1 });
  await assert.rejects(check('cub', 'kafka-ready', '1', '1'), { code: 2, stderr: /^Usage/ });

  const ready = check('cub', 'zk-ready', `${server}/absent`, '120');
  start('health-checks', [entrypoint, 'zkServer.sh', 'start-foreground'], env);
  await ready;
  await check('healthcheck');
  Object.assign(env, { QUOLL_SASL_USER: 'a', QUOLL_SASL_PASSWORD: 'x' });
  assert.match(await check('zookeeper-shell', server, 'ls', '/'), /^\[zookeeper\]$/m);
}
