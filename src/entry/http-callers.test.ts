// What a socket gives the client port: back-pressure, order, and an end when the caller leaves.

import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { expect, it, onTestFinished, vi } from 'vitest';
import { type HttpClient, startHttp, superClient } from '../../test/kit/http.test-helper.ts';
import { treeOf } from '../../test/kit/subtree.test-helper.ts';
import { httpAs, memberOf, RawSession } from '../../test/kit/tenants.test-helper.ts';
import { until } from '../../test/kit/waiting.test-helper.ts';
import { escapePath } from '../common/base/platform.test-helper.ts';
import { Op } from '../common/protocol/constants.ts';
import { HttpCall } from '../server/admin/http/call.ts';
import { InProcessSession } from '../server/admin/http/session.ts';
import type { HttpSocket } from '../server/admin/http/socket.ts';
import { TestCa } from '../server/security/tls/certificates.test-helper.ts';

const VALUE = { text: 'late', version: -1 };
const PUT = requestOf('PUT', 'node?path=/a', VALUE);
const COPY = requestOf('POST', 'subtree/copy?path=/a', { to: '/b' });
const OK = /^HTTP\/1.1 200 OK\r\n/;

/** A request of the tenant `shop`. */
function requestOf(method: string, route: string, body?: object): string {
  const json = JSON.stringify(body) ?? '';
  const headers = `authorization: digest shop:pw\r\ncontent-type: application/json\r\ncontent-length: ${json.length}`;
  return `${method} /api/v1/${route} HTTP/1.1\r\n${headers}\r\n\r\n${json}`;
}

function send(http: HttpClient, request: string): Socket {
  const socket = connect(Number(new URL(http.base).port), '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  socket.write(request);
  return socket;
}

/** Sends a request with Node.js's client, which checks the framing of the response. */
function open(http: HttpClient, route: string, body?: object, accept = '*/*') {
  const socket = send(http, '');
  const request = httpRequest(`${http.base}/api/v1/${route}`, {
    method: body === undefined ? 'GET' : 'POST',
    headers: { authorization: 'digest shop:pw', 'content-type': 'application/json', accept },
    createConnection: () => socket,
  });
  request.on('error', () => {}).end(JSON.stringify(body));
  return { socket, response: once(request, 'response').then(([response]) => response) };
}

/** Waits until the server has seen that the caller of the first request has closed its output. */
async function halfClosed(requests: HttpCall[]): Promise<HttpSocket> {
  await expect.poll(() => requests[0]?.socket.readableEnded).toBe(true);
  return (requests[0] as HttpCall).socket;
}

/** Skips the pauses between probes. Nine of them take 30 s. */
function probe(socket: HttpSocket, count: number): void {
  for (let i = 0; i < count; i++) (socket as unknown as { probe(): void }).probe();
}

/** A server on which the writes of `shop` wait from `hold` until `release`. */
async function startLimited(...lines: string[]) {
  const { run, http } = await startHttp(...lines);
  const zk = await superClient(run);
  for (const path of ['/a', '/a/child', '/debt']) await zk.create(path, 'first');
  const operator = await RawSession.open(run, 'super');
  await operator.setPolicy({
    tenants: [{ name: 'shop', members: [memberOf('shop')], writesPerSecond: 4 }],
    paths: {},
  });
  const neighbour = await RawSession.open(run, 'shop');
  const { call } = InProcessSession.prototype;
  const calls = vi.spyOn(InProcessSession.prototype, 'call');
  const requests = vi.spyOn(HttpCall.prototype, 'authorize');
  onTestFinished(() => void vi.restoreAllMocks());
  const hold = () => neighbour.write({ opcode: Op.setData, path: '/debt', data: 'x'.repeat(1e6) });
  /** Lets a job read, and holds it from its first request with this opcode. */
  const holdAt = (opcode: number) =>
    new Promise<void>((resolve) => {
      let held: Promise<unknown> | undefined;
      calls.mockImplementation(async function (this: InProcessSession, ...args) {
        if (args[0] === opcode) held ??= hold().then(() => resolve());
        await held;
        return call.apply(this, args);
      });
    });
  const callsOf = (opcode: number) => calls.mock.calls.filter(([type]) => type === opcode).length;
  return {
    run,
    http,
    zk,
    hold,
    holdAt,
    calls,
    callsOf,
    requests: requests.mock.contexts as HttpCall[],
    release: () => operator.setPolicy(null),
    running: () => requests.mock.settledResults.filter(({ type }) => type === 'incomplete').length,
    async holdWrites(count: number, request = PUT): Promise<Socket[]> {
      await hold();
      const sockets = Array.from({ length: count }, () => send(http, request));
      await expect.poll(() => callsOf(Op.setData)).toBe(count);
      return sockets;
    },
  };
}

it.each(['destroy', 'resetAndDestroy'] as const)(
  'drops the waiting writes of callers that leave by %s, and no other',
  async (leave) => {
    const { http, zk, holdWrites, callsOf, running, release } = await startLimited();
    const sockets = await holdWrites(5);
    const kept = httpAs(http, 'shop').send('POST', 'node?path=/kept', {});
    await expect.poll(() => callsOf(Op.create2)).toBe(1);
    for (const socket of sockets) socket[leave]();
    await expect.poll(running).toBe(1);
    await release();
    expect(await kept).toMatchObject({ status: 201, json: { path: '/kept' } });
    expect(await zk.exists('/a')).toMatchObject({ version: 0 });
  },
);

it.each([
  ['copy', Op.multi, { to: '/b' }],
  ['move', Op.multi, { to: '/b' }],
  ['delete', Op.removeRecursive, { znodes: 2 }],
  ['acl', Op.setACL, { mode: 'add', acl: [{ scheme: 'ip', id: '127.0.0.1', perms: 'r' }] }],
])('drops the waiting writes of /subtree/%s when its caller leaves', async (job, opcode, body) => {
  const { http, zk, holdAt, running, release } = await startLimited();
  const held = holdAt(opcode);
  const socket = send(http, requestOf('POST', `subtree/${job}?path=/a`, body));
  await held;
  socket.destroy();
  await expect.poll(running).toBe(0);
  await release();
  await zk.create('/b');
  for (const path of ['/a', '/a/child'])
    expect(await zk.exists(path)).toMatchObject({ aversion: 0 });
});

it.each([
  ['write', Op.setData, PUT],
  ['copy', Op.multi, COPY],
])('answers the slow %s of a caller that has closed its output', async (_, opcode, request) => {
  const { http, holdAt, release } = await startLimited();
  const held = holdAt(opcode);
  const socket = send(http, request).end();
  const answer = text(socket);
  await Promise.race([held, answer]);
  await expect.poll(() => socket.bytesRead > 3 || socket.closed).toBe(true);
  await release();
  expect(await answer).toMatch(OK);
});

it.each([
  ['copy', 'guard'],
  ['move', 'guard'],
  ['import', 'guard'],
  ['copy', 'multi'],
] as const)('leaves no guard if /subtree/%s is abandoned at its first %s', async (job, name) => {
  const { http, zk, holdAt, requests, running, release, callsOf } = await startLimited();
  for (const path of ['/a', '/a/child']) await zk.setData(path, Buffer.alloc(600_000));
  const dump = (await http.get('subtree/export?path=/a')).json;
  const held = holdAt(Op[name]);
  const [path, body] = job === 'import' ? ['/b', dump] : ['/a', { to: '/b' }];
  const socket = send(http, requestOf('POST', `subtree/${job}?path=${path}`, body));
  await held;
  socket.destroy();
  await expect.poll(() => requests[1]?.socket.destroyed).toBe(true);
  await release();
  await expect.poll(running).toBe(0);
  // Only a guard that has been taken is released.
  expect(callsOf(Op.guard)).toBe(name === 'guard' ? 1 : 2);
  expect((await treeOf(zk).announcement())?.guards).toEqual([]);
  expect(await zk.exists('/b')).toBeNull();
});

it('answers a half-closed caller however long its request takes', async () => {
  const { http, holdAt, requests, release } = await startLimited();
  const held = holdAt(Op.multi);
  const { socket, response } = open(http, 'subtree/copy?path=/a', { to: '/b' });
  await held;
  socket.end();
  probe(await halfClosed(requests), 35);
  await release();
  expect(JSON.parse(await text(await response))).toMatchObject({ created: { count: 2 } });
});

it('notices that a half-closed caller leaves, however late', async () => {
  const { zk, holdWrites, requests, running, release } = await startLimited();
  const [socket] = (await holdWrites(1)) as [Socket];
  socket.end().resume();
  const accepted = await halfClosed(requests);
  probe(accepted, 35);
  expect(accepted.signal.aborted).toBe(false);
  socket.destroy();
  await until(() => {
    probe(accepted, 1);
    return running() === 0;
  });
  await release();
  expect(await zk.exists('/a')).toMatchObject({ version: 0 });
});

it.each([
  ['progresses', 1, OK],
  ['stalls', 2, /^HTTP\/1.1 503 .*"connectionLoss".*may be partly done/s],
])('tells a half-closed HTTP/1.0 caller the outcome of a job that %s', async (_, checks, told) => {
  const { http, holdAt, requests, release } = await startLimited();
  const held = holdAt(Op.multi);
  const socket = send(http, COPY.replace('1.1', '1.0'));
  await held;
  const answer = text(socket.end());
  const accepted = await halfClosed(requests);
  probe(accepted, 'HTTP/1.1 '.length - Reflect.get(accepted, 'probedBytes') + checks);
  await release();
  expect(await answer).toMatch(told);
});

it.each(['end', 'destroy'] as const)(
  'tells a half-closed caller from one that has left during progress events: %s',
  async (close) => {
    const { http, zk, holdAt, calls, requests, running, release } = await startLimited();
    const held = holdAt(Op.setACL);
    const call = calls.getMockImplementation() as InProcessSession['call'];
    calls.mockImplementation(async function (this: InProcessSession, ...args) {
      // A faster job sends no progress.
      if (args[0] === Op.sync) await sleep(250);
      return call.apply(this, args);
    });
    const edit = { mode: 'add', acl: [{ scheme: 'ip', id: '127.0.0.1', perms: 'r' }] };
    const { socket, response } = open(http, 'subtree/acl?path=/a', edit, 'application/x-ndjson');
    const answer = text(await response).catch(() => '');
    await held;
    socket[close]();
    if (close === 'end') probe(await halfClosed(requests), 35);
    else await expect.poll(running).toBe(0);
    await release();
    const events = (await answer)
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line));
    expect(events.at(-1)?.result?.changed.count).toBe(close === 'end' ? 2 : undefined);
    expect(await zk.exists('/a')).toMatchObject({ aversion: close === 'end' ? 1 : 0 });
  },
);

it('sends a half-closed caller a whole export, and lets every caller detect a cut', async () => {
  const { http, zk, requests, running } = await startLimited();
  for (let i = 0; i < 12; i++) await zk.create(`/a/€${i}`, Buffer.alloc(1e6, 'x'));
  const route = 'subtree/export?path=/a';
  const begin = async () => {
    const { socket, response } = open(http, route);
    return { socket, body: await response };
  };
  const staying = await begin();
  staying.socket.end();
  const dump = await text(staying.body);
  expect(JSON.parse(dump).znodes).toHaveLength(14);

  const cut = await begin();
  requests[1]?.socket.destroy();
  await expect(text(cut.body)).rejects.toThrow('aborted');

  const leaving = await begin();
  leaving.socket.end(() => leaving.socket.destroy());
  await expect.poll(running).toBe(0);

  const unchunked = await text(send(http, requestOf('GET', route).replace('1.1', '1.0')));
  const [head, body = ''] = unchunked.split('\r\n\r\n');
  expect(head).toContain(`content-length: ${Buffer.byteLength(dump)}\r\n`);
  expect(body.length).toBe(dump.length);
});

it('drops a write whose caller has left before a busy server reads it', async () => {
  const { http, zk, requests, running } = await startLimited();
  await httpAs(http, 'shop').get('whoami');
  const socket = send(http, '');
  socket.write(PUT, () => socket.destroy());
  await expect.poll(() => [requests.length, running()]).toEqual([2, 0]);
  expect(await zk.exists('/a')).toMatchObject({ version: 0 });
});

it('tells a caller that has left from one that has closed its output, over TLS too', async () => {
  const ca = await TestCa.create();
  const { http, zk, hold, callsOf, running, release } = await startLimited(
    'admin.forceHttps=true',
    'secureClientPort=0',
    'secureClientPortAddress=127.0.0.1',
    `ssl.keyStore.location=${escapePath((await ca.issue('server')).path)}`,
    `ssl.trustStore.location=${escapePath(ca.path)}`,
  );
  await hold();
  const dial = () => connectTls(Number(new URL(http.base).port), '127.0.0.1', { ca: ca.pem });
  const [leaving, staying] = [dial(), dial()];
  for (const socket of [leaving, staying]) socket.write(PUT);
  await expect.poll(() => callsOf(Op.setData)).toBe(2);
  const answer = text(staying.end());
  leaving.destroy();
  await expect.poll(running).toBe(1);
  await release();
  expect(await answer).toMatch(OK);
  expect(await zk.exists('/a')).toMatchObject({ version: 1 });
});

it('keeps a running request through the idle timeout, but not a stalled upload', async () => {
  const { http, holdWrites, release } = await startLimited('admin.idleTimeout=3000');
  const answers = (await holdWrites(1, PUT.replace('1.1', '1.0'))).map((one) => text(one));
  expect(await text(send(http, PUT.slice(0, -1)))).toBe('');
  await release();
  expect(await answers[0]).toMatch(OK);
});

it('closes a connection whose response is not read', async () => {
  const { http, zk, requests, running } = await startLimited('admin.idleTimeout=3000');
  for (let i = 0; i < 12; i++) await zk.create(`/a/${i}`, Buffer.alloc(1e6));
  send(http, requestOf('GET', 'subtree/export?path=/a'));
  await expect.poll(() => requests[0]?.socket.destroyed).toBe(true);
  await expect.poll(running).toBe(0);
});

it('closes an idle connection at the limit, rather than one with a running request', async () => {
  const { http, holdWrites, release } = await startLimited();
  const answers = (await holdWrites(1, PUT.replace('1.1', '1.0'))).map((one) => text(one));
  for (let i = 0; i < 256; i++) await once(send(http, ''), 'connect');
  expect((await http.get('/readyz')).status).toBe(200);
  await release();
  expect(await answers[0]).toMatch(OK);
});

it('gives a login 64 requests, and still serves the others at its address', async () => {
  const { http, holdWrites } = await startLimited();
  await holdWrites(64);
  const refusal = await httpAs(http, 'shop').open('PUT', 'node?path=/a', VALUE);
  expect([refusal.resume().statusCode, refusal.headers['retry-after']]).toEqual([429, '1']);
  for (const user of ['billing', null])
    expect((await httpAs(http, user).send('PUT', 'node?path=/a', VALUE)).status).toBe(200);
});

it('bounds the bytes that wait for a login, and keeps a reserve for others', async () => {
  const { http, holdWrites, requests } = await startLimited();
  const large = { ...VALUE, text: 'x'.repeat(99_000) };
  await holdWrites(4, requestOf('PUT', 'node?path=/a', large));
  for (const { session } of requests)
    Object.assign(session.connection.context.limits.memory, { bodyBytes: 400_000 });
  expect((await httpAs(http, 'shop').send('PUT', 'node?path=/a', large)).status).toBe(429);
  expect((await httpAs(http, 'billing').send('PUT', 'node?path=/a', large)).status).toBe(200);
});

it("runs a subtree operation beside a limited tenant's two", async () => {
  const { http, hold, callsOf } = await startLimited();
  await hold();
  for (let i = 0; i < 2; i++)
    send(http, requestOf('POST', 'subtree/delete?path=/a', { znodes: 2 }));
  // The shared session and one for each job.
  await expect.poll(() => callsOf(Op.auth)).toBe(3);
  const count = (user: string) =>
    httpAs(http, user).send('POST', 'subtree/delete?path=/a', { dryRun: true });
  expect([(await count('shop')).status, (await count('billing')).status]).toEqual([429, 200]);
});

it('bounds event streams apart from the connections of their address', async () => {
  const { run, http } = await startHttp('maxClientCnxns=4');
  const watch = (user: string) => httpAs(http, user).open('GET', 'watch?path=/');
  const streams = [];
  for (let i = 0; i < 65; i++) streams.push(await watch('shop'));
  expect(streams.map(({ statusCode }) => statusCode)).toEqual([...Array(64).fill(200), 429]);
  expect((await watch('billing')).statusCode).toBe(200);
  expect(await (await run.client()).create('/a')).toBe(0);
  streams[0]?.destroy();
  await expect.poll(async () => (await watch('shop')).statusCode).toBe(200);
});

it('runs pipelined requests in the order in which they were sent', async () => {
  const { http } = await startHttp();
  const pipeline = [
    requestOf('POST', 'node?path=/a', {}),
    PUT,
    requestOf('DELETE', 'node?path=/a&version=1'),
    requestOf('GET', 'node?path=/a'),
  ];
  const answers = await text(send(http, pipeline.join('')).end());
  expect(answers.match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(['201', '200', '204', '404']);
});

it('does not report a write as malformed because of the bytes that follow it', async () => {
  const { http } = await startHttp();
  const answer = await text(send(http, `${requestOf('POST', 'node?path=/a', {})}}`));
  expect(answer).toMatch(/^HTTP\/1.1 201 /);
});

it('answers the waiting requests and ends the streams when it shuts down', async () => {
  const { run, http, holdWrites } = await startLimited();
  const answers = (await holdWrites(3)).map((socket) => text(socket));
  const events = text(await http.open('GET', 'watch?path=/a'));
  await run.server.close();
  for (const answer of answers) expect(await answer).toMatch(/^HTTP\/1.1 503 /);
  expect(await events).not.toContain('dataChanged');
});
