// Pipelined reads and writes over mutual TLS beside ZooKeeper, then a burst of handshakes while
// other clients hold sessions. Exits with 1 if one of them is disconnected or a handshake fails.
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { connect } from '../dist/client.js';
import { freePort, projectRoot, startServer, writeConfig } from '../test/lib/servers.mjs';
import { record } from './lib/figures.mjs';
import { compileGenerator, Generator } from './lib/generator.mjs';
import { environment, sleep } from './lib/processes.mjs';
import { ZOOKEEPER_VERSION } from './lib/servers.mjs';
import { formatNumber, median, spread } from './lib/stats.mjs';
import { untilCompiled } from './lib/warm-up.mjs';

const CASES = [
  { title: 'reads, 64 × 16', readPercent: 100, goal: 4 },
  { title: 'writes, 64 × 16', readPercent: 0, goal: 3 },
];
const SESSIONS = 20;
const SESSION_TIMEOUT_MS = 4000;

const { values: options } = parseArgs({
  options: {
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '3' },
    'warm-up': { type: 'string', default: '25' },
    handshakes: { type: 'string', default: '2000' },
  },
});
const outDir = join(projectRoot, '.tmp/bench');
const generator = new Generator(compileGenerator(outDir, { tls: true }));
const directory = mkdtempSync(join(outDir, 'tls-'));
const [keyStore, trustStore] = [join(directory, 'client-admin.pem'), join(directory, 'ca.pem')];
environment.ZKLOAD_PEM = keyStore;

function runNode(script, ...args) {
  const command = [join(projectRoot, script), ...args.map(String)];
  return promisify(execFile)(process.execPath, command, { env: environment });
}

/** The plaintext port only reports that the server is ready. */
async function start(kind) {
  const [port, securePort] = [await freePort(), await freePort()];
  const config = writeConfig(join(directory, kind), port, {
    secureClientPort: securePort,
    secureClientPortAddress: '127.0.0.1',
    serverCnxnFactory: 'org.apache.zookeeper.server.NettyServerCnxnFactory',
    'ssl.keyStore.location': join(directory, 'server-1.pem'),
    'ssl.trustStore.location': trustStore,
  });
  const server = await startServer(kind, config, port, { jvmFlags: ['-Xmx2g'], env: environment });
  return Object.assign(server, { securePort });
}

/** Only the server that is being measured runs. */
async function measure(server, readPercent, seconds) {
  server.kill('SIGCONT');
  const args = ['-c', 64, '-d', 16, '-r', readPercent, `127.0.0.1:${server.securePort}`];
  const sample = await generator.measure(args, { seconds, warmupSeconds: 0.5, pids: [] });
  server.kill('SIGSTOP');
  if (sample.errors > 0) throw new Error(`${server.kind}: ${sample.errors} requests failed`);
  return sample.opsPerSecond;
}

async function compare(servers) {
  console.log(`| Case, with TLS | Quoll | ZooKeeper ${ZOOKEEPER_VERSION} | Ratio | Goal |`);
  console.log('| --- | --- | --- | --- | --- |');
  for (const { title, readPercent, goal } of CASES) {
    for (const server of servers) {
      const work = (seconds) => measure(server, readPercent, seconds);
      await untilCompiled([server.child.pid], work, Number(options['warm-up']));
    }
    const samples = servers.map(() => []);
    for (let round = 0; round < Number(options.rounds); round++) {
      for (const [i, server] of servers.entries()) {
        samples[i].push(await measure(server, readPercent, options.seconds));
      }
    }
    record(readPercent > 0 ? 'reads' : 'writes', '/s', {
      quoll: samples[0],
      zookeeper: samples[1],
    });
    const cells = samples.map(
      (one) => `${formatNumber(median(one))}/s ±${Math.round(100 * spread(one))} %`,
    );
    const ratio = formatNumber(median(samples[0]) / median(samples[1]));
    console.log(`| ${title} | ${cells.join(' | ')} | ${ratio}× | ${goal}× |`);
  }
}

async function burst({ securePort }) {
  const pem = readFileSync(keyStore);
  const tls = { key: pem, cert: pem, ca: readFileSync(trustStore) };
  const open = () =>
    connect(`127.0.0.1:${securePort}`, { tls, sessionTimeoutMs: SESSION_TIMEOUT_MS });
  const clients = await Promise.all(Array.from({ length: SESSIONS }, open));
  const disconnected = new Set();
  for (const client of clients)
    client.onState(({ state }) => state === 'connected' || disconnected.add(client));
  const startedMs = performance.now();
  const running = runNode(
    'bench/lib/tls-burst.mjs',
    securePort,
    options.handshakes,
    keyStore,
    trustStore,
  );
  let slowestMs = 0;
  while (!(await Promise.race([running, sleep(20)]))) {
    const sentMs = performance.now();
    await Promise.allSettled(clients.map((client) => client.exists('/')));
    slowestMs = Math.max(slowestMs, performance.now() - sentMs);
  }
  const answered = Number((await running).stdout);
  const seconds = formatNumber((performance.now() - startedMs) / 1000);
  console.log(`\n${answered} of ${options.handshakes} concurrent handshakes in ${seconds} s.`);
  console.log(
    `${disconnected.size} of ${SESSIONS} sessions disconnected; slowest read ${formatNumber(slowestMs)} ms.`,
  );
  if (disconnected.size > 0 || answered < Number(options.handshakes)) process.exitCode = 1;
  await Promise.all(clients.map((client) => client.close()));
}

const servers = [];
try {
  await runNode('dist/quoll.cjs', 'certs', '--dir', directory);
  for (const kind of ['quoll', `zookeeper-${ZOOKEEPER_VERSION}`]) {
    servers.push(await start(kind));
    await measure(servers.at(-1), 50, options['warm-up']);
  }
  await compare(servers);
  servers[0].kill('SIGCONT');
  await burst(servers[0]);
} finally {
  await Promise.all(servers.map((server) => server.stop(0)));
  rmSync(directory, { recursive: true });
}
