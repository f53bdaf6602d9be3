// The rules of real buckets, enforced by a gateway in front of SeaweedFS.
// Usage: node test/archive/stores.mjs
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { before } from 'node:test';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { outputOf, runQuoll } from '../lib/commands.mjs';
import { startGateway, startProxy } from '../lib/s3-gateway.mjs';
import { BUCKET, SECRET_KEY, Seaweed } from '../lib/seaweed.mjs';
import { fourLetterWord, freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const KMS_KEY = 'arn:aws:kms:eu-west-1:111122223333:key/archive';
const SESSION_TOKEN = 'session/token+of=the-tests';
const root = scratchDirectory('archive-stores');
const until = (what, condition) => eventually(what, condition, 90_000, 200);
let seaweed;

before(async () => {
  removeOnSuccess(root);
  seaweed = await Seaweed.start(`${root}/seaweed`);
});

/** A standalone server with its own prefix. Starting it again keeps its data. */
async function start(name, endpoint, more = {}, env = undefined) {
  const url = `s3://${BUCKET}/${name}`;
  const port = await freePort();
  const settings = { url, endpoint, intervalMs: 50, ...more };
  const keys = Object.entries(settings).map(([key, value]) => [`quoll.archive.${key}`, value]);
  const config = writeConfig(`${root}/${name}`, port, Object.fromEntries(keys));
  const server = await startServer('quoll', config, port, { env });
  return Object.assign(server, {
    source: [url, '--endpoint', endpoint],
    log: () => readFileSync(server.logPath, 'utf8'),
    status: () => runQuoll(['status', '--server', server.address]),
    figure: async (metric) =>
      Number(new RegExp(`^zk_${metric}\t(.*)$`, 'm').exec(await fourLetterWord(port, 'mntr'))[1]),
  });
}

/** Creates a znode, and waits until the archive has it. */
async function archive(server, path) {
  const client = await connect(server.address);
  await client.create(path);
  await client.close();
  await until(`${path} is archived`, async () => {
    if ((await server.figure('quoll_archive_lag_seconds')) > 0) return false;
    return (await runQuoll(['log', ...server.source])).stdout.includes(`create ${path} `);
  });
}

test('Object Lock gets the checksum that it requires', async () => {
  const rule = ({ kind, headers, body }) =>
    kind === 'PUT' &&
    (headers['content-md5'] !== createHash('md5').update(body).digest('base64') ||
      // Several compatible stores reject these.
      Object.keys(headers).some((name) => /checksum|trailer|expect/.test(name))) && [
      400,
      'InvalidRequest',
      'Content-MD5 is required',
    ];
  const server = await start('lock', (await startGateway(seaweed, { rule })).endpoint);
  await archive(server, '/locked');
  assert.equal(await server.figure('quoll_archive_failures'), 0);
  await server.stop();
});

test('in FIPS mode, which has no MD5, the checksum is SHA-256', async () => {
  const rule = ({ kind, headers, body }) =>
    kind === 'PUT' &&
    (headers['x-amz-checksum-sha256'] !== createHash('sha256').update(body).digest('base64') ||
      'content-md5' in headers) && [400, 'InvalidRequest', 'A checksum is required'];
  // Official Node.js builds have no FIPS provider.
  const preload = `${root}/fips.cjs`;
  writeFileSync(preload, "require('node:crypto').getFips = () => 1;");
  const env = { ...process.env, NODE_OPTIONS: `--require ${preload}` };
  const server = await start('fips', (await startGateway(seaweed, { rule })).endpoint, {}, env);
  await archive(server, '/fips');
  assert.equal(await server.figure('quoll_archive_failures'), 0);
  await server.stop();
});

test('a policy that demands a KMS key is reported in its own words, until the key is set', async () => {
  const rule = ({ kind, headers }) =>
    kind === 'PUT' &&
    (headers['x-amz-server-side-encryption'] !== 'aws:kms' ||
      headers['x-amz-server-side-encryption-aws-kms-key-id'] !== KMS_KEY) && [
      403,
      'AccessDenied',
      `explicit deny in a resource-based policy; ${SECRET_KEY}; ${headers.authorization}`,
    ];
  const { endpoint } = await startGateway(seaweed, { rule });
  const refused = await start('kms', endpoint, { serverSideEncryption: 'AES256' });
  await until('the refusal is logged', () => refused.log().includes('archive request failed'));
  assert.match(refused.log(), /AccessDenied \(HTTP 403\): explicit deny in a resource-based/);
  assert.doesNotMatch(refused.log(), new RegExp(`${SECRET_KEY}|Signature=[0-9a-f]`));
  const { code, stdout } = await refused.status();
  assert.deepEqual([code, /requests are failing/.test(stdout)], [4, true]);
  await refused.stop();
  const server = await start('kms', endpoint, { kmsKeyId: KMS_KEY });
  await archive(server, '/encrypted');
  assert.equal((await server.status()).code, 0);
  await server.stop();
});

test('retention waits for locked objects, and accepts 404 for a deleted one', async () => {
  let isLocked = true;
  const rule = async ({ kind, path }) => {
    if (kind !== 'DELETE') return null;
    if (isLocked) return [403, 'ObjectLockedByBucketPolicy', 'The object is locked'];
    await seaweed.remove(decodeURIComponent(path).slice(`/${BUCKET}/`.length));
    return [404, 'NoSuchKey', 'The specified key does not exist.'];
  };
  const gateway = await startGateway(seaweed, { rule });
  const run = (minutesLater) => {
    gateway.aheadMs = minutesLater * 60_000;
    const preload = `${root}/later.cjs`;
    writeFileSync(preload, `const { now } = Date; Date.now = () => now() + ${minutesLater} * 6e4;`);
    const env = { ...process.env, NODE_OPTIONS: `--require ${preload}` };
    return start('retention', gateway.endpoint, { retention: '5m' }, env);
  };
  const oldestZxid = async ({ source }) =>
    JSON.parse((await runQuoll(['archive', 'list', ...source, '--json'])).stdout)[0].ranges[0].from
      .zxid;
  const first = await run(0);
  await archive(first, '/old');
  await first.stop();
  // Each start runs the maintenance, which otherwise waits five minutes.
  const locked = await run(10);
  await until('a deletion is refused', () => locked.figure('quoll_archive_undeleted_objects'));
  await until('a snapshot is uploaded', () => locked.log().includes('snapshot archived'));
  await archive(locked, '/new');
  assert.match(locked.log(), /forbids deleting.*The object is locked|locked.*forbids deleting/);
  assert.deepEqual([(await locked.status()).code, await oldestZxid(locked)], [0, '0x0']);
  await locked.stop();
  isLocked = false;
  const server = await run(20);
  await until('the old log expires', async () => (await oldestZxid(server)) !== '0x0');
  assert.equal(await server.figure('quoll_archive_failures'), 0);
  assert.match((await runQuoll(['archive', 'verify', ...server.source])).stdout, /Verified/);
  await server.stop();
});

test('the store and STS are reached through HTTPS_PROXY', async (t) => {
  const [keyPath, certPath] = [`${root}/tls.key`, `${root}/tls.crt`];
  await outputOf('openssl', [
    ...['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'],
    ...['-subj', '/CN=store', '-addext', 'subjectAltName=IP:127.0.0.1'],
    ...['-keyout', keyPath, '-out', certPath],
  ]);
  const credentials = `<AccessKeyId>role</AccessKeyId><SecretAccessKey>role-secret</SecretAccessKey><SessionToken>${SESSION_TOKEN}</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration>`;
  const rule = ({ kind, path, headers }) => {
    const reply = `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>${credentials}</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`;
    if (kind === 'POST') return [200, reply];
    const token = headers['x-amz-security-token'];
    return path.startsWith('/expired') && [400, 'ExpiredToken', `${token} has expired`];
  };
  const tls = { key: readFileSync(keyPath), cert: readFileSync(certPath) };
  const gateway = await startGateway(seaweed, { rule, tls });
  const proxy = await startProxy(gateway.port, 'me:p@ss/word');
  // Nothing listens there, so only the proxy leads to the store.
  const target = `127.0.0.1:${await freePort()}`;
  const endpoint = `https://${target}`;
  writeFileSync(`${root}/token`, 'web-identity');
  const outer = { ...process.env };
  t.after(() => {
    for (const name of Object.keys(process.env)) if (!(name in outer)) delete process.env[name];
    Object.assign(process.env, outer);
  });
  Object.assign(process.env, {
    HTTPS_PROXY: `http://me:p%40ss%2Fword@${proxy.address}`,
    NODE_EXTRA_CA_CERTS: certPath,
    AWS_ACCESS_KEY_ID: '',
    AWS_SECRET_ACCESS_KEY: '',
    AWS_WEB_IDENTITY_TOKEN_FILE: `${root}/token`,
    AWS_ROLE_ARN: 'arn:aws:iam::111122223333:role/archive',
    AWS_ENDPOINT_URL_STS: endpoint,
  });
  const server = await start('proxy', endpoint);
  await archive(server, '/proxied');
  await server.stop();
  assert(gateway.counts.POST > 0);
  assert.deepEqual([...new Set(proxy.targets)], [target]);
  assert(proxy.targets.length < gateway.counts.LIST + gateway.counts.PUT, 'tunnels are reused');

  const list = async (url, through, env = {}) =>
    runQuoll(['archive', 'list', url, '--endpoint', through], { env: { ...process.env, ...env } });
  const [url] = server.source;
  const expired = await list('s3://expired', endpoint);
  assert.match(expired.stderr, /ExpiredToken \(HTTP 400\): \[redacted\] has expired\n$/);
  const wrong = { HTTPS_PROXY: `http://me:hunter2@${proxy.address}` };
  const refused = await list(url, endpoint, wrong);
  assert.match(refused.stderr, /^(?!.*hunter2).*proxy 127.*was refused \(HTTP 407\)\n$/);
  const untrusted = await list(url, endpoint, { NODE_EXTRA_CA_CERTS: '' });
  assert.match(untrusted.stderr, /self-signed certificate/);
  const secure = await startProxy(gateway.port, 'me:secret', tls);
  const overTls = await list(url, endpoint, { HTTPS_PROXY: `https://me:secret@${secure.address}` });
  assert.deepEqual([overTls.code, secure.targets[0]], [0, target]);
  const direct = { ...wrong, NO_PROXY: '127.0.0.0/8', AWS_ENDPOINT_URL_STS: gateway.endpoint };
  assert.equal((await list(url, gateway.endpoint, direct)).code, 0);
});
