// node --test examples/http-service/service.test.mjs
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SpanStatusCode } from '@opentelemetry/api';
import { InMemorySpanExporter } from '@opentelemetry/sdk-trace-base';
import pino from 'pino';
import { connect, Service } from 'quoll';
import { startServer } from 'quoll/testing';
import { Greeter } from './service.mjs';
import { startTracing } from './tracing.mjs';

/** Longer than any test may take, so that no test passes because a session has expired. */
const sessionTimeoutMs = 600_000;
const LIMITS = { timeout: 120_000 };

/** Starts a server. Whatever the test starts is stopped before it. */
async function setUp(t) {
  const server = await startServer();
  const zk = await connect(server.connectString, { sessionTimeoutMs });
  const greeters = [];
  t.after(async () => {
    await Promise.all(greeters.map((greeter) => greeter.stop()));
    await zk.close();
    await server.close();
  });
  const until = async (isSo) => {
    while (!(await isSo())) await sleep(10, null, { signal: t.signal });
  };
  const launch = async (options) => {
    const [lines, reports] = [[], []];
    const logger = pino({}, { write: (line) => lines.push(JSON.parse(line)) });
    const report = ({ fencingToken }) => reports.push(fencingToken);
    const servers = server.connectString;
    const greeter = new Greeter({ servers, sessionTimeoutMs, logger, report, ...options });
    greeters.push(greeter);
    await greeter.listen();
    const ask = async (path, method = 'GET', headers = {}) => {
      const response = await fetch(greeter.url + path, { method, headers });
      return { status: response.status, ...(await response.json()) };
    };
    return { greeter, lines, reports, ask, started: greeter.start() };
  };
  return { server, zk, until, launch };
}

test('only the leader works, and the next one takes over when it stops', LIMITS, async (t) => {
  const { zk, until, launch } = await setUp(t);
  const a = await launch();
  await a.started;
  const b = await launch();
  await b.started;
  await until(() => a.reports.length > 0);
  assert.deepEqual(b.reports, []);
  const instances = await new Service(zk, '/greeter/instances').start();
  const urls = () => [...instances.values()].map(({ url }) => url).sort();
  assert.deepEqual(urls(), [a.greeter.url, b.greeter.url].sort());

  await a.greeter.stop();
  await until(() => b.reports.length > 0);
  assert.ok(b.reports[0] > a.reports[0]);
  await instances.sync();
  assert.deepEqual(urls(), [b.greeter.url]);
});

test('a leader that stops keeps the leadership until its work has ended', LIMITS, async (t) => {
  const { zk, until, launch } = await setUp(t);
  let finish = null;
  const report = () => new Promise((resolve) => (finish = resolve));
  const a = await launch({ report, cleanupMs: 100 });
  await until(() => finish !== null);
  const b = await launch();
  await b.started;

  const stopped = a.greeter.stop();
  // Timers fire in order, so each of the stop's timeouts has passed after this one.
  await sleep(500);
  await zk.sync();
  const { numChildren: candidates } = await zk.exists('/greeter/leader');
  const reports = b.reports.length;
  finish();
  assert.deepEqual({ candidates, reports }, { candidates: 2, reports: 0 });
  await stopped;
  await until(() => b.reports.length > 0);
});

test('a new configuration takes effect, and an invalid one does not', LIMITS, async (t) => {
  const { zk, launch } = await setUp(t);
  const { greeter, ask, lines, started } = await launch();
  await started;
  assert.equal((await ask('/')).greeting, 'hello');
  await zk.create('/greeter/config', { greeting: 'ahoy' }, { as: 'json' });
  await greeter.config.sync();
  await zk.setData('/greeter/config', { greeting: 7 }, { as: 'json' });
  await greeter.config.sync();
  assert.equal((await ask('/')).greeting, 'ahoy');
  assert.ok(lines.some(({ msg }) => msg === 'configuration rejected'));
});

test('says why it is not ready, and becomes ready with its server', LIMITS, async (t) => {
  const { server, until, launch } = await setUp(t);
  await server.kill();
  const { ask, lines, started } = await launch();
  await until(async () => (await ask('/ready')).cause?.kind === 'refused');
  assert.equal((await ask('/ready')).status, 503);
  assert.equal((await ask('/live')).status, 200);
  assert.ok(lines.some(({ cause }) => cause === 'refused'));
  await server.restart();
  await started;
  assert.equal((await ask('/ready')).status, 200);
});

test('leads and registers again after its session has expired', LIMITS, async (t) => {
  const { server, zk, until, launch } = await setUp(t);
  const { greeter, reports, started } = await launch();
  await started;
  await until(() => reports.length > 0);
  await server.expire(greeter.zk);
  await until(() => reports.at(-1) > reports[0]);
  await until(async () => (await zk.exists('/greeter/instances'))?.numChildren === 1);
});

test('traces requests with their lock waits and calls, and nothing else', LIMITS, async (t) => {
  const exporter = new InMemorySpanExporter();
  startTracing(exporter);
  const { until, launch } = await setUp(t);
  const { ask, started } = await launch();
  await started;
  const traceId = 'ab'.repeat(16);
  const headers = { traceparent: `00-${traceId}-${'cd'.repeat(8)}-01` };
  await Promise.all([ask('/ticket', 'POST', headers), ask('/ticket', 'POST', headers)]);

  const named = (name) => exporter.getFinishedSpans().filter((span) => span.name === name);
  await until(() => named('POST').length === 2);
  const requests = named('POST').map((span) => span.spanContext().spanId);
  for (const name of ['zookeeper acquire', 'zookeeper create2']) {
    const ofLock = ({ attributes }) => /^\/greeter\/lock($|\/)/.test(attributes['zookeeper.path']);
    const parents = named(name)
      .filter(ofLock)
      .map((span) => span.parentSpanContext?.spanId);
    assert.deepEqual(new Set(parents), new Set(requests), name);
  }
  // The start has made calls outside any request, and the first lock has met NoNode.
  for (const span of exporter.getFinishedSpans()) {
    assert.equal(span.spanContext().traceId, traceId, span.name);
    assert.notEqual(span.status.code, SpanStatusCode.ERROR, span.name);
  }
});

test('exits on SIGTERM during an outage, long before its session is lost', LIMITS, async (t) => {
  const { server } = await setUp(t);
  const settings = { QUOLL_SERVER: server.connectString, SESSION_TIMEOUT_MS: sessionTimeoutMs };
  const child = spawn(process.execPath, [`${import.meta.dirname}/main.mjs`], {
    env: { ...process.env, ...settings, HOST: '127.0.0.1', PORT: '0', TRACE: '' },
    stdio: ['ignore', 'pipe', 'inherit'],
    signal: t.signal,
  });
  const exited = once(child, 'exit');
  const messages = [];
  for await (const line of createInterface(child.stdout)) {
    messages.push(JSON.parse(line).msg);
    if (messages.at(-1) !== 'ready') continue;
    await server.kill();
    child.kill('SIGTERM');
  }
  assert.deepEqual(await exited, [0, null]);
  assert.ok(messages.includes('cleanup not confirmed'));
  assert.equal(messages.at(-1), 'stopped');
});
