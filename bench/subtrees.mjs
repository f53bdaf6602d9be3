// Measures exact copies, `cp --follow`, a large undo and `find --delete`, each on its own server.
// Usage: node bench/subtrees.mjs [copy] [follow] [undo] [prune] [--znodes N]
//   [--rate 2000] [--seconds 10]
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { connect } from '../dist/client.js';
import { buildRelease, scratchDirectory } from '../test/lib/builds.mjs';
import { end, launch, quoll, quollBinary } from '../test/lib/commands.mjs';
import { freePort, startServer, writeConfig } from '../test/lib/servers.mjs';
import { eventually, pauseMs } from '../test/lib/waiting.mjs';
import { record } from './lib/figures.mjs';
import { DATA } from './lib/fill.mjs';
import { describeMachine, machineFacts } from './lib/machine.mjs';
import { ZOOKEEPER_VERSION } from './lib/servers.mjs';

const CHILDREN = 1_000;
const LIMIT_MS = 600_000;
/** Makes a command print its CPU time, peak memory and longest pause when it exits. */
const PROBE = `data:text/javascript,${encodeURIComponent(`
  const cpuMs = () => Object.values(process.cpuUsage()).reduce((a, b) => a + b) / 1000;
  let [last, pauseMs] = [performance.now(), 0];
  setInterval(() => {
    pauseMs = Math.max(pauseMs, performance.now() - last);
    last = performance.now();
  }, 10).unref();
  process.on('exit', () => {
    const peakMiB = process.resourceUsage().maxRSS / 1024;
    console.log(JSON.stringify({ cpuMs: cpuMs(), peakMiB, pauseMs }));
  });`)}`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    znodes: { type: 'string' },
    rate: { type: 'string', default: '2000' },
    seconds: { type: 'string', default: '10' },
  },
});
const directory = scratchDirectory('bench-subtrees');
const seconds = (ms) => `${(ms / 1_000).toFixed(1)} s`;

async function serve(kind, name) {
  const port = await freePort();
  const config = writeConfig(join(directory, name), port);
  const server = await startServer(kind, config, port);
  const address = `127.0.0.1:${port}`;
  const zk = await connect(address, { sessionTimeoutMs: 40_000 });
  return { address, config, zk, stop: () => zk.close().then(() => server.stop()) };
}

/** Parents of 999 children each. Returns how many. */
async function fill({ zk }, znodes) {
  await zk.create('/app');
  const parents = Math.ceil(znodes / CHILDREN);
  for (let parent = 0; parent < parents; parent++) {
    const multi = zk.multi().create(`/app/p${parent}`);
    for (let i = 1; i < CHILDREN; i++) multi.create(`/app/p${parent}/c${i}`, DATA);
    await multi.commit();
  }
  return parents;
}

async function timed(args, options) {
  const startedMs = performance.now();
  const env = {
    ...process.env,
    NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} --import=${PROBE}`,
  };
  const output = await quoll(args, { env, maxBuffer: 2 ** 30, ...options });
  const probe = JSON.parse(output.slice(output.lastIndexOf('\n{') + 1));
  return { ms: performance.now() - startedMs, ...probe };
}

async function copy(znodes = 200_000) {
  const server = await serve('quoll', 'copy');
  await fill(server, znodes);
  const cp = (from, to, ...rest) => ['cp', server.address + from, server.address + to, ...rest];
  const plain = await timed(cp('/app', '/plain'), { binary: buildRelease().binary });
  // Counters that no number of requests would reach.
  const dump = await quoll(['dump', `${server.address}/app`], { maxBuffer: 2 ** 30 });
  const input = dump.replaceAll(/"counter": \d+/g, '"counter": 1000000000');
  await quoll(['load', '-', `${server.address}/counted`], { input });
  const exact = await timed(cp('/counted', '/exact', '--exact'));
  record('copy', 'ms', { quoll: exact.ms });
  const text = ({ ms, cpuMs }) => `${seconds(ms)} (the command's CPU: ${seconds(cpuMs)})`;
  console.log(`copy of ${znodes} znodes: exact ${text(exact)}`);
  console.log(`  a copy without times by the previous release: ${text(plain)}`);
  console.log(`  ratio ${(exact.ms / plain.ms).toFixed(2)} (goal: at most 1)`);
  await server.stop();
}

/** Sets, creates and deletes at a fixed rate. Returns the rate that it reached. */
async function write({ zk }, parents) {
  const [rate, total] = [Number(values.rate), Number(values.rate) * Number(values.seconds)];
  const startedMs = performance.now();
  for (let sent = 0; sent < total; await pauseMs(5)) {
    const due = Math.min(total, (rate * (performance.now() - startedMs)) / 1_000, sent + 1_000);
    const calls = [];
    for (; sent < due; sent++) {
      const group = sent >> 2;
      const parent = `/app/p${group % parents}`;
      if (sent % 4 === 0) calls.push(zk.create(`${parent}/n${group}`, DATA));
      else if (sent % 4 === 1) calls.push(zk.create(`${parent}/s-`, DATA, { sequential: true }));
      else if (sent % 4 === 2) calls.push(zk.setData(`${parent}/c${1 + (group % 999)}`, `${sent}`));
      else calls.push(zk.delete(`${parent}/n${group}`));
    }
    await Promise.all(calls);
  }
  return Math.round((1_000 * total) / (performance.now() - startedMs));
}

async function follow(znodes = 200_000) {
  for (const kind of ['zookeeper', 'quoll']) {
    const [source, target] = [
      await serve(kind === 'quoll' ? kind : `${kind}-${ZOOKEEPER_VERSION}`, `from-${kind}`),
      await serve('quoll', `to-${kind}`),
    ];
    const parents = await fill(source, znodes);
    const sides = [source, target].map(({ address }) => `${address}/app`);
    const logPath = join(directory, `follow-${kind}.log`);
    const log = () => readFileSync(logPath, 'utf8');
    const follower = launch([process.execPath, quollBinary, 'cp', ...sides, '--follow'], {
      logPath,
    });
    await eventually('the copy is complete', () => log().includes('following'), LIMIT_MS, 200);
    const rate = await write(source, parents);
    const stoppedMs = performance.now();
    assert.equal((await end(follower)).code, 0, log());
    const finalMs = performance.now() - stoppedMs;
    const lags = [...log().matchAll(/lag (\d+) ms/g)].map(([, ms]) => Number(ms));
    const diff = await timed(['diff', ...sides]);
    record(`${kind}.lag`, 'ms', { quoll: Math.max(...lags) });
    record(`${kind}.final`, 'ms', { quoll: finalMs });
    console.log(
      `follow from ${kind}: ${rate} writes/s, lag at most ${Math.max(...lags)} ms, last ${lags.at(-1)} ms`,
    );
    console.log(
      `  final step ${seconds(finalMs)}, diff ${seconds(diff.ms)}: ${(finalMs / diff.ms).toFixed(2)} (goal: at most 1)`,
    );
    await Promise.all([source.stop(), target.stop()]);
  }
}

async function undo(znodes = 1_000_000) {
  const server = await serve('quoll', 'undo');
  const parents = await fill(server, znodes);
  const until = String(server.zk.lastZxid);
  for (let parent = 0; parent < parents; parent++)
    await server.zk.deleteRecursive(`/app/p${parent}`);
  const args = [
    'undo',
    '/app',
    '--from',
    server.config,
    '--until',
    until,
    '--server',
    server.address,
  ];
  const { ms, cpuMs, peakMiB, pauseMs: longestMs } = await timed([...args, '--yes', '--brief']);
  assert.equal(await server.zk.getAllChildrenNumber('/app'), parents * CHILDREN);
  record('undo', 'ms', { quoll: ms });
  console.log(
    `undo of ${znodes} znodes: ${seconds(ms)}, CPU ${seconds(cpuMs)}, peak ${Math.round(peakMiB)} MiB, longest pause ${Math.round(longestMs)} ms`,
  );
  await server.stop();
}

async function prune(znodes = 1_000_000) {
  const commands = ['rm -r /app', 'find /app --depth 2 --older-than 0 --delete --yes'];
  for (const [index, command] of commands.entries()) {
    const server = await serve('quoll', `prune-${index}`);
    await fill(server, znodes);
    const { ms, peakMiB } = await timed([...command.split(' '), '--server', server.address]);
    console.log(`${command}: ${znodes} znodes in ${seconds(ms)}, ${Math.round(peakMiB)} MiB`);
    await server.stop();
  }
}

const CASES = { copy, follow, undo, prune };
console.log(describeMachine(machineFacts(true)));
for (const name of positionals.length > 0 ? positionals : Object.keys(CASES)) {
  assert(Object.hasOwn(CASES, name), `unknown case ${name}`);
  await CASES[name](values.znodes && Number(values.znodes));
}
rmSync(directory, { recursive: true, force: true });
