// Continuous backup to SeaweedFS: the write rate with and without it, the time of a restore against
// that from a data directory, memory while the store is down, and the billed requests.
// Usage: node bench/archive.mjs [writes|restore|memory|requests]... [--znodes 1000000] [--runs 3]
//        [--seconds 300]
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { connect } from '../dist/client.js';
import { scratchDirectory } from '../test/lib/builds.mjs';
import { quoll } from '../test/lib/commands.mjs';
import { Ensemble } from '../test/lib/ensemble.mjs';
import { startGateway } from '../test/lib/s3-gateway.mjs';
import { BUCKET, Seaweed } from '../test/lib/seaweed.mjs';
import { fourLetterWord, freePort, startServer, writeConfig } from '../test/lib/servers.mjs';
import { eventually, pauseMs } from '../test/lib/waiting.mjs';
import { record } from './lib/figures.mjs';
import { DATA, fill } from './lib/fill.mjs';
import { describeMachine, machineFacts } from './lib/machine.mjs';
import { median } from './lib/stats.mjs';

const IN_FLIGHT = 64;
const INTERVAL_MS = 2_000;
const ROUND_MS = 2 * INTERVAL_MS;
const root = scratchDirectory('bench-archive');
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    znodes: { type: 'string', default: '1000000' },
    runs: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '300' },
  },
});
const [znodes, runs] = [Number(values.znodes), Number(values.runs)];

const settingsOf = (prefix) => ({
  'quoll.archive.url': `s3://${BUCKET}/${prefix}`,
  'quoll.archive.endpoint': store.endpoint,
});

/** Overwrites znodes of `fill` while `goesOn(count)`, and returns the count. */
async function write(client, parents, goesOn, inFlight = IN_FLIGHT) {
  let count = 0;
  const writer = async () => {
    while (goesOn(count)) {
      const i = count++;
      await client.setData(`/parent-${i % parents}/child-${1 + (i % 999)}`, DATA);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, writer));
  return count;
}

function writeFor(client, ms) {
  const endMs = performance.now() + ms;
  return write(client, 1, () => performance.now() < endMs);
}

function caughtUp(ports) {
  const isCurrent = async (port) =>
    /lag_seconds\t0(\.0+)?\n/.test(await fourLetterWord(port, 'mntr'));
  const all = async () => (await Promise.all(ports.map(isCurrent))).every(Boolean);
  return eventually('the archive catches up', all, 300_000, 200);
}

/** Two ensembles take turns, so that both meet the same machine. */
async function writes() {
  const sides = [];
  for (const settings of [{}, settingsOf('writes')]) {
    const ensemble = await Ensemble.create(`bench-archive-${sides.length}`, { size: 3, settings });
    await ensemble.startAll();
    const port = ensemble.port(await ensemble.leader());
    await fill(port, 1_000);
    sides.push({ ensemble, client: await connect(`127.0.0.1:${port}`), rates: [] });
  }
  for (let round = 0; round < runs; round++) {
    for (const { client, rates } of sides) {
      // The lead-in makes the round include as many uploads as it causes.
      await writeFor(client, INTERVAL_MS);
      rates.push(Math.round((1_000 * (await writeFor(client, ROUND_MS))) / ROUND_MS));
    }
    // The rest of the upload must not slow the other ensemble's round.
    await pauseMs(INTERVAL_MS + 200);
  }
  const [without, archived] = sides.map(({ rates }) => rates);
  record('writes', '/s', { without, with: archived });
  const ratio = median(archived.map((rate, i) => rate / without[i]));
  console.log(
    `writes/s: ${without.join(', ')} without the archive; ${archived.join(', ')} with it`,
  );
  console.log(`Rate with / without: ${ratio.toFixed(2)} (goal: at least 0.9)`);
  for (const { ensemble, client } of sides) {
    await client.close();
    await ensemble.stopAll();
    ensemble.removeFiles();
  }
}

async function standalone(name, settings) {
  const port = await freePort();
  const server = await startServer('quoll', writeConfig(`${root}/${name}`, port, settings), port);
  return { port, server };
}

/** Both sources have a snapshot of the tree, and then as many transactions in the log. */
async function restore() {
  const dataDir = `${root}/restore/data`;
  // With the whole log on the disk, the archive would begin at the first write.
  const filling = await standalone('restore', { 'quoll.undoBytes': 0 });
  await fill(filling.port, znodes);
  await quoll(['backup', `${root}/backup`, '--data-dir', dataDir, '--max-rate', '0']);
  await filling.server.stop();
  const settings = { ...settingsOf('restore'), 'quoll.purge': false };
  const { port, server } = await standalone('restore', settings);
  await pauseMs(500);
  await caughtUp([port]);
  const client = await connect(`127.0.0.1:${port}`);
  await write(client, Math.ceil(znodes / 1_000), (count) => count < znodes, 1_000);
  await client.close();
  await pauseMs(500);
  await caughtUp([port]);
  server.kill('SIGKILL');
  await server.exited;
  const url = [`s3://${BUCKET}/restore`, '--endpoint', store.endpoint];
  const [{ ranges }] = JSON.parse(await quoll(['archive', 'list', ...url, '--json']));
  // The server has written later snapshots, which would spare the directory most of the replay.
  const snapshots = `${dataDir}/quoll/snapshots`;
  const first = readdirSync(snapshots)
    .sort()
    .find((name) => zxidOf(`${snapshots}/${name}`) === BigInt(ranges[0].from.zxid));
  assert(first !== undefined && ranges.length === 1 && ranges[0].snapshots === 1);
  for (const name of readdirSync(snapshots)) if (name > first) rmSync(`${snapshots}/${name}`);
  const seconds = [[], []];
  const outputs = new Set();
  for (let run = 0; run < runs; run++) {
    for (const [i, source] of [[dataDir], url].entries()) {
      const startedMs = performance.now();
      outputs.add(await quoll(['restore', ...source, '--into', `${root}/restored`]));
      seconds[i].push((performance.now() - startedMs) / 1_000);
      rmSync(`${root}/restored`, { recursive: true });
    }
  }
  assert.equal(outputs.size, 1);
  record('restore', 's', { quoll: seconds[1] });
  const [local, remote] = seconds.map(median);
  console.log(`restore: ${local.toFixed(1)} s from the directory, ${remote.toFixed(1)} s from S3`);
  console.log(
    `Time from S3 / from the directory: ${(remote / local).toFixed(2)} (goal: at most 2)`,
  );
}

function zxidOf(snapshot) {
  return readFileSync(snapshot).readBigUInt64BE(24);
}

/** The log is kept, so the whole backlog is uploaded in the end. */
async function memory() {
  const { port, server } = await standalone('memory', {
    ...settingsOf('memory'),
    'quoll.purge': false,
  });
  const mib = (name) => {
    const status = readFileSync(`/proc/${server.child.pid}/status`, 'utf8');
    return Math.round(new RegExp(`${name}:\\s+(\\d+)`).exec(status)[1] / 1_024);
  };
  const client = await connect(`127.0.0.1:${port}`);
  await client.create('/large');
  await pauseMs(500);
  await caughtUp([port]);
  await store.stop();
  const value = Buffer.alloc(2 ** 18, 'x');
  for (let backlog = 256; backlog <= 1_024; backlog += 256) {
    for (let i = 0; i < 1_024; i++) await client.setData('/large', value);
    console.log(`backlog of ${backlog} MiB: ${mib('VmRSS')} MiB resident, peak ${mib('VmHWM')}`);
  }
  await store.resume();
  await caughtUp([port]);
  console.log(`after the upload: ${mib('VmRSS')} MiB resident, peak ${mib('VmHWM')}`);
  await client.close();
  await server.stop();
}

/** Amazon's prices in dollars. Deletes are free. */
const PRICES = { PUT: 0.005 / 1_000, LIST: 0.005 / 1_000, GET: 0.0004 / 1_000, DELETE: 0 };

/** Each phase follows a lead-in, because objects are merged five to ten minutes after the upload. */
async function requests() {
  const seconds = Number(values.seconds);
  const gateway = await startGateway(store);
  const settings = {
    ...settingsOf('requests'),
    'quoll.archive.endpoint': gateway.endpoint,
    'quoll.archive.restoreAtBootstrap': true,
  };
  const ensemble = await Ensemble.create('bench-archive-requests', { size: 3, settings });
  await ensemble.startAll();
  const client = await connect(ensemble.connectString);
  await client.create('/counter');
  const measure = async (name, goal, eachSecond) => {
    const run = async (count) => {
      for (let i = 0; i < count; i++) await Promise.all([eachSecond(), pauseMs(1_000)]);
    };
    await run(2 * seconds);
    gateway.counts = {};
    const startedMs = performance.now();
    await run(seconds);
    const perDay = (count) => (count * 86_400_000) / (performance.now() - startedMs);
    const daily = Object.keys(PRICES).map((kind) => [kind, perDay(gateway.counts[kind] ?? 0)]);
    const dollars = daily.reduce((sum, [kind, count]) => sum + 30 * count * PRICES[kind], 0);
    const billed = daily.reduce((sum, [kind, count]) => sum + (PRICES[kind] > 0 ? count : 0), 0);
    record(name, '', { requests: billed, dollars });
    const counts = daily.map(([kind, count]) => `${Math.round(count)} ${kind}`).join(', ');
    console.log(`${name}: ${counts} a day; $${dollars.toFixed(2)} in 30 days (goal: $${goal})`);
  };
  await measure('one write a second', 7, () => client.setData('/counter', DATA));
  await measure('idle', 0.75, () => {});
  await client.close();
  await ensemble.stopAll();
  ensemble.removeFiles();
}

const CASES = { writes, restore, memory, requests };
console.log(describeMachine(machineFacts(true)));
const store = await Seaweed.start(`${root}/seaweed`);
for (const name of positionals.length > 0 ? positionals : Object.keys(CASES)) await CASES[name]();
await store.stop();
rmSync(root, { recursive: true });
