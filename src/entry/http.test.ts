import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { assert, expect, it, onTestFinished, vi } from 'vitest';
import { TestEnsemble } from '../../test/kit/ensemble.test-helper.ts';
import { HTTP_LINES, HttpClient, startHttp, superClient } from '../../test/kit/http.test-helper.ts';
import { freePort, newDirectory, TestRun } from '../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../common/base/platform.test-helper.ts';
import { silentLogger } from '../common/io/logger.ts';
import type { ApiMember } from '../server/admin/http/api-types.ts';
import { load } from '../server/config/load.test-helper.ts';
import { startServer } from './server.ts';

const SLOW = { timeout: 30_000 };
const dial = (http: HttpClient) => connect(Number(new URL(http.base).port), '127.0.0.1');

it.each([
  ['', { host: '127.0.0.1', port: 2180, hasApi: true }],
  ['admin.enableServer=false', null],
  ['clientPort=2180', null],
  ['admin.forceHttps=true', null],
  ['admin.serverPort=9', { host: '0.0.0.0', port: 9, hasApi: false }],
  ['admin.serverAddress=[::1]', { host: '::1', port: 8080, hasApi: true }],
  ['admin.enableServer=true\nquoll.http.api=true', { host: '0.0.0.0', port: 8080, hasApi: true }],
])('derives the HTTP port from %j', (lines, admin) => {
  expect(load({ file: `dataDir=/d\n${lines}` }).config?.http).toMatchObject({
    admin,
    metrics: null,
  });
});

it('opens the default port only if asked, and applies the whitelist there', async () => {
  const { config } = load({
    file: `dataDir=${escapePath(newDirectory())}\nclientPort=0\nclientPortAddress=127.0.0.1\n4lw.commands.whitelist=conf`,
  });
  assert(config !== null);
  const embedded = await startServer(config, { logger: silentLogger });
  expect(embedded.httpUrl).toBeNull();
  await embedded.close();
  const server = await startServer(config, { logger: silentLogger, opensHttpByDefault: true });
  onTestFinished(() => server.close());
  for (const [name, status] of Object.entries({
    mntr: 200,
    icfg: 200,
    cons: 403,
    dump: 403,
    srst: 403,
  })) {
    expect((await new HttpClient(server.httpUrl).get(`/commands/${name}`)).status, name).toBe(
      status,
    );
  }
});

it('starts with a warning if the port is taken', async () => {
  const { http } = await startHttp();
  const run = await TestRun.start([
    'admin.serverAddress=127.0.0.1',
    `admin.serverPort=${new URL(http.base).port}`,
  ]);
  onTestFinished(() => run.end());
  expect(run.said.count('cannot open the HTTP port; continuing without it')).toBe(1);
  expect(await (await run.client()).create('/a')).toBe(0);
});

it('serves only metrics on the metrics port, and escapes labels', async () => {
  const port = await freePort();
  const { run, http } = await startHttp(
    'metricsProvider.httpHost=127.0.0.1',
    `metricsProvider.httpPort=${port}`,
    'quoll.http.api=false',
    'admin.commandURL=/zk/',
  );
  const zk = await superClient(run);
  await zk.create('/zookeeper/quota/a"\\');
  await zk.create('/zookeeper/quota/a"\\/zookeeper_limits', 'count=3,bytes=-1');
  const metrics = new HttpClient(`http://127.0.0.1:${port}`);
  const lines = (await metrics.get('/metrics')).text.trimEnd().split('\n');
  expect(lines).toEqual(
    expect.arrayContaining([
      'znode_count 7',
      'quoll_serving 1',
      'quota_count_limit_per_namespace{key="a\\"\\\\"} 3',
    ]),
  );
  expect(lines.filter((line) => !/^# |^\w+(\{.*\})? -?\d[\d.e+-]*$/.test(line))).toEqual([]);
  expect((await metrics.get('children')).status).toBe(404);
  for (const path of ['/', 'children'])
    expect((await http.get(path)).json.code).toBe('apiDisabled');
  expect((await http.get('/zk/ruok')).text).toBe('{\n  "command" : "ruok",\n  "error" : null\n}');
});

it('streams a snapshot to the super user, once per interval', async () => {
  const { run, http } = await startHttp();
  const admin = http.with({ headers: { authorization: 'digest super:pw' } });
  await http.send('POST', 'node?path=/big', { text: 'abc'.repeat(300_000) });
  const bytes = await buffer(await admin.open('GET', '/commands/snapshot'));
  const files = readdirSync(run.directory, { recursive: true, withFileTypes: true }).filter(
    (one) => one.isFile() && one.name.includes('snap'),
  );
  expect(files.some((one) => readFileSync(`${one.parentPath}/${one.name}`).equals(bytes))).toBe(
    true,
  );
  expect((await http.get('/commands/lsnp')).json.timestamp).toBeGreaterThan(0);
  expect((await admin.get('/commands/snapshot')).status).toBe(429);
});

it.each([
  ['admin.rateLimiterIntervalInMS=0', true],
  ['admin.snapshot.enabled=false', false],
])('applies %s to snapshot requests', async (line, isServed) => {
  const { http } = await startHttp(line);
  const admin = http.with({ headers: { authorization: 'digest super:pw' } });
  for (let i = 0; i < 2; i++) {
    const { status } = await admin.get('/commands/snapshot?streaming=false');
    expect(status).toBe(isServed ? 200 : 503);
  }
});

it('follows an ensemble through failover and quorum loss', async () => {
  const ensemble = await TestEnsemble.start(HTTP_LINES);
  onTestFinished(() => ensemble.end());
  const observer = await ensemble.join(HTTP_LINES);
  const leader = await ensemble.leader();
  const [survivor, other] = ensemble.ids.filter((id) => id !== leader) as [number, number];
  const http = new HttpClient(ensemble.run(survivor).server.httpUrl);
  for (const client of [http, new HttpClient(observer.server.httpUrl)]) {
    const roles = async () =>
      (await client.get('ensemble')).json.members.map(({ role }: ApiMember) => role).sort();
    await expect.poll(roles, SLOW).toEqual(['dynamic-observer', 'follower', 'follower', 'leader']);
  }
  await ensemble.stopServer(leader);
  await expect
    .poll(
      async () => (await http.send('PUT', 'node?path=/', { text: 'x', version: -1 })).status,
      SLOW,
    )
    .toBe(200);
  const events = text(await http.open('GET', 'watch?path=/'));
  await ensemble.stopServer(other);
  expect(await events).toContain('ready');
  await expect.poll(async () => (await http.get('/readyz')).status, SLOW).toBe(503);
  expect((await http.get('/livez')).status).toBe(200);
  expect((await http.get('/metrics')).text).toContain('quoll_serving 0');
  expect((await http.get('children')).status).toBe(503);
  expect((await http.get('/commands/ruok')).json.error).toContain('not currently serving');
});

it('answers bad requests with a 4xx and a JSON reason, and changes nothing', async () => {
  const { run, http } = await startHttp('jute.maxbuffer=8192');
  const bodies = [
    '',
    '{',
    'null',
    '['.repeat(9_000),
    { data: '!' },
    { text: 1 },
    { txet: '' },
    { text: '', data: '' },
    { text: '\ud800' },
    { mode: 'ephemeral' },
    { ttlMs: 1 },
    { acl: [] },
    { acl: Array(1_001).fill(0) },
    { acl: [{ scheme: 'x', id: '', perms: 'r' }] },
  ];
  const cases = [
    ...['', 'a', '/a/', '/..', '/%00', '/%ff', '/&path=/', '/&x=1'].map((path) => [
      400,
      'GET',
      `node?path=${path}`,
    ]),
    ...['limit=0', 'limit=1001', 'limit=', 'cursor=x'].map((query) => [
      400,
      'GET',
      `children?${query}`,
    ]),
    ...bodies.map((body) => [400, 'POST', 'node?path=/a', body]),
    ...[{ text: '' }, { version: 0 }, { text: '', version: 2 ** 32 }].map((body) => [
      400,
      'PUT',
      'node?path=/',
      body,
    ]),
    ...[9_000, 90_000].map((size) => [413, 'POST', 'node?path=/a', { text: 'x'.repeat(size) }]),
    [400, 'DELETE', 'node?path=/a&version='],
    [404, 'GET', 'session?id=0xffffffffffffffff'],
    [404, 'GET', '/console/..%2fhttp.ts'],
    [404, 'GET', '/%'],
    [405, 'TRACE', '/commands/ruok'],
    [410, 'GET', 'children?cursor=00000000-1'],
    [431, 'GET', `/${'x'.repeat(17_000)}`],
    [415, 'POST', 'node?path=/a', {}, { 'content-type': 'text/plain' }],
    [413, 'POST', 'node?path=/a', ' '.repeat(30_000), { 'transfer-encoding': 'chunked' }],
    [401, 'GET', 'whoami', undefined, { authorization: 'Bearer x' }],
    [401, 'GET', 'whoami', undefined, { authorization: 'x509' }],
    [400, 'GET', 'whoami', undefined, { host: 'a b' }],
  ] as [number, string, string, unknown?, Record<string, string>?][];
  const json = { code: expect.any(String), error: expect.any(String) };
  for (const [i, [status, method, path, body, headers]] of cases.entries()) {
    expect(await http.with({ headers }).send(method, path, body), `case ${i}`).toMatchObject({
      status,
      json,
    });
  }
  for (const [request, answer] of [
    ['ruok\n', / 400 .*"badRequest"/s],
    ['GET /livez HTTP/1.0\r\n\r\n', / 200 .*running/s],
  ] as const) {
    const socket = dial(http);
    socket.write(request);
    expect(await text(socket)).toMatch(answer);
  }
  expect((await http.get('node?path=/')).json.stat).toMatchObject({ version: 0, numChildren: 1 });
  expect(run.said.count('HTTP request failed')).toBe(0);
});

it('rejects an invalid Host without a web stream, which would detach an ArrayBuffer', async () => {
  const socket = dial((await startHttp()).http);
  const getReader = vi.spyOn(ReadableStream.prototype, 'getReader');
  onTestFinished(() => getReader.mockRestore());
  socket.write('GET /livez HTTP/1.0\r\nhost: a b\r\n\r\n');
  expect(await text(socket)).toMatch(/ 400 .*invalid URL or Host/s);
  expect(getReader).not.toHaveBeenCalled();
});

it('closes a connection whose request never ends', async () => {
  const socket = dial((await startHttp('admin.idleTimeout=100')).http);
  socket.write('GET /livez HTTP/1.1\r\n');
  expect(await text(socket)).toBe('');
});

it('answers probes at the limits, and recovers when the callers leave', async () => {
  const { http } = await startHttp();
  const sockets: Socket[] = [];
  for (let i = 0; i < 270; i++) {
    const socket = dial(http).on('error', () => {});
    sockets.push(socket);
    await once(socket, 'connect');
    if (i >= 200)
      socket.write(
        'POST /api/v1/node?path=/a HTTP/1.1\r\ncontent-type: application/json\r\ncontent-length: 9\r\n\r\n{}',
      );
  }
  const status = async () => (await http.get('node?path=/a')).status;
  await expect.poll(status, SLOW).toBe(429);
  expect((await http.get('/readyz')).status).toBe(200);
  await expect.poll(() => sockets[0]?.closed, SLOW).toBe(true);
  for (const socket of sockets) socket.destroy();
  await expect.poll(status, SLOW).toBe(404);
});

it('answers GET and HEAD without web streams, which deoptimize the request path', async () => {
  const { http } = await startHttp();
  const enqueue = vi.spyOn(ReadableByteStreamController.prototype, 'enqueue');
  onTestFinished(() => enqueue.mockRestore());
  for (const path of ['/metrics', '/readyz', '/commands/ruok', 'children', '/absent']) {
    const status = path === '/absent' ? 404 : 200;
    const head = await http.open('HEAD', path);
    expect([head.statusCode, await text(head)]).toEqual([status, '']);
    expect((await http.get(path)).status).toBe(status);
  }
  expect(enqueue).not.toHaveBeenCalled();
  await new Response('control').text();
  expect(enqueue).toHaveBeenCalled();
});

it('sheds connections for the super user only', async () => {
  const { run, http } = await startHttp();
  const clients = [await run.client(), await run.client()];
  const shed = (caller: HttpClient) => caller.send('POST', '/commands/shed', { percentage: 50 });
  expect((await shed(http)).status).toBe(401);
  expect((await shed(http.with({ auth: 'ann:pw' }))).status).toBe(403);
  const { json } = await shed(http.with({ auth: 'super:pw' }));
  expect(json).toMatchObject({ connections_shed: 1, percentage_requested: 50 });
  await Promise.race(clients.map(({ closed }) => closed));
});

it('counts operations, TTL znodes and traffic by namespace', async () => {
  const { run, http } = await startHttp('extendedTypesEnabled=true');
  const zk = await superClient(run);
  await zk.create('/team', 'abc');
  await zk.create('/team/t', '', { ttlMs: 600_000 });
  await zk.getChildren('/team');
  await zk.delete('/team/t');
  await zk.getData('/team');
  expect((await http.get('/metrics')).text.split('\n')).toEqual(
    expect.arrayContaining([
      'op_count_create 2',
      'op_count_create_total 2',
      'op_count_delete 1',
      'ttl_node_created_count 1',
      'ttl_node_deleted_count 1',
      'write_per_namespace_count{key="team"} 3',
      `write_per_namespace_sum{key="team"} ${5 + 3 + 7 + 7}`,
      `read_per_namespace_sum{key="team"} ${5 + 1 + 68 + 5 + 3 + 68}`,
      expect.stringMatching(/^nodejs_heap_size_used_bytes \d+$/),
    ]),
  );
});

it('answers a probe that has closed its output', async () => {
  const { http } = await startHttp();
  for (const path of ['/commands/ruok', '/metrics', '/readyz']) {
    const socket = dial(http).end(`GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`);
    expect(await text(socket), path).toMatch(/^HTTP\/1.1 200 /);
  }
  expect(await text(dial(http).end())).toBe('');
});
