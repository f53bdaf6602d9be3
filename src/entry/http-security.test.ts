import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { HTTP_LINES, HttpClient, startHttp, superClient } from '../../test/kit/http.test-helper.ts';
import { digestOf, freePort, TestRun } from '../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../common/base/platform.test-helper.ts';
import { type LogFields, silentLogger } from '../common/io/logger.ts';
import { endpoints } from '../server/admin/http/app.ts';
import { createCommands } from '../server/admin/http/commands/table.ts';
import { ACCESS } from '../server/security/access.ts';
import { TestCa } from '../server/security/tls/certificates.test-helper.ts';

const PROTECTED = [
  ...Object.keys(ACCESS.route).filter((name) => ACCESS.route[name] !== 'open'),
  ...['dump', 'wchc', 'wchp', 'snapshot'].map((name) => `GET /commands/${name}`),
];

async function expectLockedOut(http: HttpClient) {
  for (const name of PROTECTED)
    expect([401, 403], name).toContain(
      (await http.send(...(name.split(' ') as [string, string]))).status,
    );
  for (const path of ['/livez', '/readyz', '/metrics'])
    expect((await http.get(path)).status).toBe(200);
}

async function tlsOnly() {
  const ca = await TestCa.create();
  const lines = [
    'clientPort=',
    'clientPortAddress=',
    'secureClientPort=0',
    'secureClientPortAddress=127.0.0.1',
    `ssl.keyStore.location=${escapePath((await ca.issue('server')).path)}`,
    `ssl.trustStore.location=${escapePath(ca.path)}`,
  ];
  return { ca, lines };
}

it('has exactly one access row for every route and command', () => {
  expect(
    endpoints((file) => file)
      .map(({ name }) => name)
      .sort(),
  ).toEqual(Object.keys(ACCESS.route).sort());
  expect(
    createCommands()
      .map(({ names }) => names[0])
      .sort(),
  ).toEqual(Object.keys(ACCESS.command).sort());
});

it('omits the names below an unreadable znode from every listing', async () => {
  const { run, http } = await startHttp();
  const zk = await superClient(run);
  await zk.create('/vault', 'x', {
    acl: [{ perms: 31, scheme: 'digest', id: digestOf('ann', 'pw') }],
  });
  await zk.create('/vault/hidden', 'x');
  await zk.create('/vault/hidden/lock-', '', { ephemeral: true, sequential: true });
  await zk.exists('/vault/hidden/missing', { watch: () => {} });
  const reads = setInterval(() => zk.getData('/vault/hidden').catch(() => {}), 10);
  onTestFinished(() => clearInterval(reads));
  const paths = [
    'search',
    'children?path=/vault',
    'largest',
    'locks',
    'busiest',
    `session?id=0x${zk.sessionId.toString(16)}`,
    '/commands/dump',
    '/commands/wchc',
    '/commands/wchp',
  ];
  for (const path of paths) {
    const [owner, ...others] = await Promise.all(
      ['ann:pw', 'ann:wrong', null].map((auth) => http.with({ auth }).get(path)),
    );
    expect(owner?.text, path).toContain('hidden');
    for (const { text } of others) expect(text, path).not.toContain('hidden');
  }
  expect((await http.get('children?q=vault')).json.items).toEqual([
    { name: 'vault', path: '/vault', stat: null },
  ]);
  for (const name of ['node', 'acl', 'search', 'largest'])
    expect((await http.get(`${name}?path=/vault`)).status).toBe(403);
  expect((await http.send('PUT', 'node?path=/vault', { text: '', version: -1 })).status).toBe(403);
});

it('enforces authentication, audits writes and shows no secret', async () => {
  const { run, http } = await startHttp(
    'enforce.auth.enabled=true',
    'enforce.auth.schemes=digest',
    'audit.enable=true',
    'quoll.auditLogFile=$DIR/audit',
    'ssl.keyStore.password=Planted',
  );
  await expectLockedOut(http);
  const ann = http.with({ auth: 'ann:Planted' });
  await ann.send('POST', 'node?path=/audited', {});
  const paths = [
    'whoami',
    '/metrics',
    ...Object.keys(ACCESS.command).map((name) => `/commands/${name}`),
  ];
  const answers = await Promise.all(paths.map((path) => ann.get(path)));
  expect(answers.map(({ status }) => status).filter((status) => status !== 200)).toEqual([
    403, 403, 403,
  ]);
  await run.server.close();
  const audit = readFileSync(`${run.directory}/audit`, 'utf8');
  expect(audit.split('\n').find((line) => line.includes('/audited'))).toContain('ann');
  for (const secret of ['Planted', digestOf('super', 'pw').slice(6)])
    expect(audit + JSON.stringify(answers)).not.toContain(secret);
});

it('admits nobody where SASL is required', async () => {
  const lines = [
    ...HTTP_LINES,
    'sessionRequireClientSASLAuth=true',
    'java.security.auth.login.config=jaas',
  ];
  const run = await TestRun.start(lines, {
    files: { jaas: 'Server { M required user_bob="pw"; };' },
  });
  onTestFinished(() => run.end());
  await expectLockedOut(new HttpClient(run.server.httpUrl, { auth: 'super:pw' }));
});

it('requires the certificate that the client port requires', async () => {
  const { ca, lines } = await tlsOnly();
  const { http } = await startHttp(...lines, 'admin.portUnification=true');
  await expectLockedOut(new HttpClient(http.base.replace('https', 'http'), { auth: 'super:pw' }));
  await expectLockedOut(http.with({ ca: ca.pem }));
  const { json } = await http.with((await ca.issue('ann')).tls).get('whoami');
  expect(json.identities).toContainEqual({ scheme: 'x509', id: 'CN=ann' });
});

it("does not give an application the session of the administrator's certificate", async () => {
  const { ca, lines } = await tlsOnly();
  const superUser = 'X509AuthenticationProvider.superUser=CN=admin';
  const { http } = await startHttp(...lines, 'admin.forceHttps=true', superUser);
  const admin = http.with((await ca.issue('admin')).tls);
  const app = http.with((await ca.issue('app')).tls);
  const acl = [{ scheme: 'x509', id: 'CN=other', perms: 'r' }];
  await admin.send('POST', 'node?path=/vault', { acl });
  expect((await admin.get('node?path=/vault')).status).toBe(200);
  expect((await app.get('node?path=/vault')).status).toBe(403);
});

it('does not take a certificate of the quorum CA as a client identity', async () => {
  const { lines } = await tlsOnly();
  const ca = await TestCa.create();
  const peer = await ca.issue('peer');
  const { http } = await startHttp(
    ...lines,
    'admin.forceHttps=true',
    'admin.needClientAuth=true',
    `ssl.quorum.keyStore.location=${escapePath(peer.path)}`,
    `ssl.quorum.trustStore.location=${escapePath(ca.path)}`,
  );
  await expectLockedOut(http.with(peer.tls));
  await expect(http.with({ ca: ca.pem }).get('/livez')).rejects.toThrow();
  await expect(new HttpClient(http.base.replace('https', 'http')).get('/livez')).rejects.toThrow();
});

it('checks Host and Origin', async () => {
  const { http } = await startHttp('quoll.http.allowedHosts=*.zk.test');
  for (const headers of [
    { host: 'notzk.test' },
    { origin: 'http://127.0.0.1:1' },
    { origin: 'null' },
    { 'sec-fetch-site': 'same-site' },
  ]) {
    await expectLockedOut(http.with({ headers, auth: 'super:pw' }));
    expect((await http.with({ headers }).get('/commands/srst')).status).toBe(403);
  }
  for (const host of ['localhost:9', '[::1]:9', 'a.zk.test']) {
    expect(
      (await http.with({ headers: { host, origin: `https://${host}` } }).get('children')).status,
    ).toBe(200);
  }
});

it('counts sessions against maxClientCnxns', async () => {
  const { http } = await startHttp('maxClientCnxns=1');
  expect((await http.get('whoami')).status).toBe(200);
  expect((await http.with({ auth: 'a:b' }).get('whoami')).status).toBe(429);
});

it('counts session requests without TLS', async () => {
  const { ca, lines } = await tlsOnly();
  const { run, http } = await startHttp(...lines.slice(2), 'admin.forceHttps=true');
  const ann = http.with((await ca.issue('ann')).tls);
  await ann.get('whoami');
  await run.client();
  expect((await ann.get('/commands/mntr')).json).toMatchObject({
    non_mtls_local_conn_count: 1,
    non_mtls_remote_conn_count: 0,
  });
});

it('gives no identity to a certificate that ssl.server.trustStore excludes', async () => {
  const { ca, lines } = await tlsOnly();
  const applications = await TestCa.create();
  const { http } = await startHttp(
    ...lines,
    `ssl.server.trustStore.location=${escapePath(applications.path)}`,
    `ssl.quorum.keyStore.location=${escapePath((await ca.issue('peer')).path)}`,
    `ssl.quorum.trustStore.location=${escapePath(ca.path)}`,
    'admin.forceHttps=true',
  );
  await expectLockedOut(http.with((await ca.issue('ann')).tls));
});

it('serves metrics over TLS to the holders of a trusted certificate only', async () => {
  const ca = await TestCa.create();
  const port = await freePort();
  await startHttp(
    'metricsProvider.httpHost=127.0.0.1',
    `metricsProvider.httpsPort=${port}`,
    `metricsProvider.ssl.keyStore.location=${escapePath((await ca.issue('server')).path)}`,
    `metricsProvider.ssl.trustStore.location=${escapePath(ca.path)}`,
  );
  const scrape = (scheme: string, tls = {}) =>
    new HttpClient(`${scheme}://127.0.0.1:${port}`, tls).get('/metrics');
  expect((await scrape('https', (await ca.issue('prometheus')).tls)).text).toContain('znode_count');
  await expect(scrape('https', { ca: ca.pem })).rejects.toThrow();
  await expect(scrape('http')).rejects.toThrow();
});

it('status 401 has a challenge, which opens no dialog in the console', async () => {
  const { run } = await startHttp('enforce.auth.enabled=true', 'enforce.auth.schemes=digest');
  const challenge = async (route: string, headers = {}) => {
    const response = await fetch(new URL(route, run.server.httpUrl), { headers });
    return [response.status, response.headers.get('www-authenticate')?.split(' ')[0]];
  };
  for (const route of ['/api/v1/node?path=/', '/commands/snapshot'])
    expect(await challenge(route)).toEqual([401, 'Basic']);
  const fromConsole = { 'x-requested-with': 'console' };
  expect(await challenge('/api/v1/node?path=/', fromConsole)).toEqual([401, 'xBasic']);
});

it('logs each kind of refused request once, with its address and without its contents', async () => {
  const lines: LogFields[] = [];
  const info = (fields: LogFields, message: string): void => {
    if (message === 'HTTP request refused') lines.push(fields);
  };
  const run = await TestRun.start(HTTP_LINES, { logger: { ...silentLogger, info } });
  onTestFinished(() => run.end());
  const statusOf = async (path: string, headers: Record<string, string> = {}) => {
    const response = await fetch(`${run.server.httpUrl}${path}`, { headers });
    await response.arrayBuffer();
    return response.status;
  };
  for (let i = 0; i < 3; i++)
    expect(await statusOf('/api/v1/sessions?secret', { authorization: 'Bearer secret' })).toBe(401);
  expect(await statusOf('/commands/stat', { origin: 'http://secret.example' })).toBe(403);
  expect([await statusOf('/readyz'), await statusOf('/none')]).toEqual([200, 404]);
  expect(lines).toEqual([
    { from: '127.0.0.1', status: 401, reason: 'authFailed', unsaid: 0 },
    { from: '127.0.0.1', status: 403, reason: 'badOrigin', unsaid: 0 },
  ]);
});
