// Throughput at a million znodes, with and without a scrape and an open console's requests each
// second. Rounds alternate on one server. It also times the scans that the console runs on demand.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { freePort, projectRoot, startServer, writeConfig } from '../test/lib/servers.mjs';
import { compileGenerator, Generator } from './generator.mjs';
import { environment } from './processes.mjs';
import { formatNumber, median, spread } from './stats.mjs';

const POLLED = [
  '/metrics',
  '/api/v1/ensemble',
  '/api/v1/stats',
  '/api/v1/children?path=/zkload',
  '/api/v1/sessions',
];
const SCANS = ['/api/v1/search?q=absent', '/api/v1/largest'];

const { values: options } = parseArgs({
  options: {
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '5' },
    keys: { type: 'string', default: '1000000' },
  },
});
const outDir = join(projectRoot, '.tmp/bench');
const generator = new Generator(compileGenerator(join(projectRoot, 'bench'), outDir));
const directory = mkdtempSync(join(outDir, 'http-'));
const [port, httpPort] = [await freePort(), await freePort()];
const config = writeConfig(directory, port, {
  'admin.enableServer': true,
  'admin.serverAddress': '127.0.0.1',
  'admin.serverPort': httpPort,
});
const server = await startServer('quoll', config, port, { env: environment });

/** `fetch` uses more CPU than the server needs to answer, and shares its cores. */
async function get(path) {
  const sent = request({ host: '127.0.0.1', port: httpPort, path }).end();
  const [response] = await once(sent, 'response');
  await once(response.resume(), 'end');
  if (response.statusCode !== 200) throw new Error(`${path}: status ${response.statusCode}`);
}

async function measure(readPercent, paths) {
  const requests = [];
  const timer = setInterval(() => requests.push(...paths.map(get)), 1000);
  const args = ['-c', 64, '-d', 16, '-r', readPercent, server.address];
  const sample = await generator
    .measure(args, { seconds: options.seconds, warmupSeconds: 0.3, pids: [] })
    .finally(() => clearInterval(timer));
  await Promise.all(requests);
  if (sample.errors > 0) throw new Error(`${sample.errors} requests failed`);
  return sample.opsPerSecond;
}

try {
  await generator.createKeys(server.address, options.keys);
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
  for (const path of SCANS) {
    const startedMs = performance.now();
    await get(path);
    console.log(`${path}: ${formatNumber(performance.now() - startedMs)} ms`);
  }
} finally {
  await server.stop(0);
  rmSync(directory, { recursive: true });
}
