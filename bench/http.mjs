// Throughput at a million znodes, with and without a scrape and an open console's requests each
// second. Rounds alternate on one server. It also times the console's scans and subtree
// operations, and the reads of another client meanwhile. `--rounds 0` runs only those.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { connect } from '../dist/client.js';
import { freePort, projectRoot, startServer, writeConfig } from '../test/lib/servers.mjs';
import { compileGenerator, Generator } from './lib/generator.mjs';
import { environment } from './lib/processes.mjs';
import { formatNumber, median, spread } from './lib/stats.mjs';

const POLLED = [
  '/metrics',
  '/api/v1/ensemble',
  '/api/v1/stats',
  '/api/v1/children?path=/zkload',
  '/api/v1/sessions',
];
const SORTED = '/api/v1/children?path=/zkload&order=name';
const SUBTREE_ZNODES = 20_000;
const OPERATIONS = [
  ['first sorted page', SORTED],
  ['last sorted page', `${SORTED}&around=zzz`],
  ['filtered sorted page', `${SORTED}&q=999`],
  ['search', '/api/v1/search?q=absent'],
  ['largest', '/api/v1/largest'],
  ['export 20,000', '/api/v1/subtree/export?path=/small'],
  ['copy 20,000', '/api/v1/subtree/copy?path=/small', { to: '/copy' }],
  ['move 20,000', '/api/v1/subtree/move?path=/copy', { to: '/moved' }],
  ['count all', '/api/v1/subtree/delete?path=/zkload', { dryRun: true }],
  ['delete all', '/api/v1/subtree/delete?path=/zkload', { znodes: 2 ** 30 }],
];

const { values: options } = parseArgs({
  options: {
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '5' },
    keys: { type: 'string', default: '1000000' },
  },
});
const outDir = join(projectRoot, '.tmp/bench');
const generator = new Generator(compileGenerator(outDir));
const directory = mkdtempSync(join(outDir, 'http-'));
const [port, httpPort] = [await freePort(), await freePort()];
const config = writeConfig(directory, port, {
  'admin.enableServer': true,
  'admin.serverAddress': '127.0.0.1',
  'admin.serverPort': httpPort,
});
const server = await startServer('quoll', config, port, { env: environment });

/** `fetch` uses more CPU than the server needs to answer, and shares its cores. */
async function send(path, body) {
  const post = body && { method: 'POST', headers: { 'content-type': 'application/json' } };
  const sent = request({ host: '127.0.0.1', port: httpPort, path, ...post }).end(
    JSON.stringify(body),
  );
  const [response] = await once(sent, 'response');
  await once(response.resume(), 'end');
  if (response.statusCode !== 200) throw new Error(`${path}: status ${response.statusCode}`);
}

async function measure(readPercent, paths) {
  const requests = [];
  const timer = setInterval(() => requests.push(...paths.map((path) => send(path))), 1000);
  const args = ['-c', 64, '-d', 16, '-r', readPercent, server.address];
  const sample = await generator
    .measure(args, { seconds: options.seconds, warmupSeconds: 0.3, pids: [] })
    .finally(() => clearInterval(timer));
  await Promise.all(requests);
  if (sample.errors > 0) throw new Error(`${sample.errors} requests failed`);
  return sample.opsPerSecond;
}

async function compareThroughput() {
  await measure(50, POLLED);
  console.log('| Case | Idle HTTP port | Console and scrapes | Change | Goal |');
  console.log('| --- | --- | --- | --- | --- |');
  for (const [title, readPercent] of Object.entries({ reads: 100, writes: 0 })) {
    // V8 is still compiling during the first seconds of each load.
    await measure(readPercent, POLLED);
    const samples = [[], []];
    for (let round = 0; round < Number(options.rounds); round++) {
      for (const i of round % 2 ? [1, 0] : [0, 1])
        samples[i].push(await measure(readPercent, i ? POLLED : []));
    }
    const cells = samples.map(
      (one) => `${formatNumber(median(one))}/s ±${Math.round(100 * spread(one))} %`,
    );
    const change = (100 * (median(samples[1]) / median(samples[0]) - 1)).toFixed(1);
    console.log(`| ${title}, 64 × 16 | ${cells.join(' | ')} | ${change} % | above -5 % |`);
  }
}

async function timeOperations(zk) {
  await zk.create('/small');
  for (let from = 0; from < SUBTREE_ZNODES; from += 1000)
    await Promise.all(
      Array.from({ length: from ? 1000 : 999 }, (_, i) =>
        zk.create(`/small/n-${from + i}`, 'x'.repeat(100)),
      ),
    );
  console.log('| Operation | Time | Median read | Slowest read |\n| --- | --- | --- | --- |');
  for (const [title, path, body] of OPERATIONS) {
    const startedMs = performance.now();
    const reads = [];
    let isDone = false;
    const readUntilDone = async () => {
      while (!isDone) {
        const sentMs = performance.now();
        await zk.exists('/');
        reads.push(performance.now() - sentMs);
      }
    };
    const operation = send(path, body).finally(() => {
      isDone = true;
    });
    await Promise.all([operation, readUntilDone()]);
    const times = [
      performance.now() - startedMs,
      median(reads),
      reads.reduce((a, b) => Math.max(a, b)),
    ];
    console.log(`| ${title} | ${times.map((ms) => `${formatNumber(ms)} ms`).join(' | ')} |`);
  }
}

try {
  await generator.createKeys(server.address, options.keys);
  if (options.rounds !== '0') await compareThroughput();
  const zk = await connect(server.address);
  await timeOperations(zk).finally(() => zk.close());
} finally {
  await server.stop(0);
  rmSync(directory, { recursive: true });
}
