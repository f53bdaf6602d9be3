// A burst of mutual TLS handshakes while other clients hold sessions. Exits with 1 if one of them is
// disconnected or a handshake fails.
// Usage: node bench/tls.mjs [--handshakes N] [--warm-up SECONDS]
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { connect } from '../dist/client.js';
import { freePort, projectRoot, startServer, writeConfig } from '../test/lib/servers.mjs';
import { compileGenerator, Generator } from './lib/generator.mjs';
import { environment, sleep } from './lib/processes.mjs';
import { formatNumber } from './lib/stats.mjs';
import { tlsSettings } from './lib/variants.mjs';

const SESSIONS = 20;
const SESSION_TIMEOUT_MS = 4000;

const { values: options } = parseArgs({
  options: {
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
async function start() {
  const [port, securePort] = [await freePort(), await freePort()];
  const config = writeConfig(join(directory, 'quoll'), port, tlsSettings(directory, securePort));
  const server = await startServer('quoll', config, port, { env: environment });
  return Object.assign(server, { securePort });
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
  console.log(`${answered} of ${options.handshakes} concurrent handshakes in ${seconds} s.`);
  console.log(
    `${disconnected.size} of ${SESSIONS} sessions disconnected; slowest read ${formatNumber(slowestMs)} ms.`,
  );
  if (disconnected.size > 0 || answered < Number(options.handshakes)) process.exitCode = 1;
  await Promise.all(clients.map((client) => client.close()));
}

let server;
try {
  await runNode('dist/quoll.cjs', 'certs', '--dir', directory);
  server = await start();
  const args = ['-c', 64, '-d', 16, '-r', 50, `127.0.0.1:${server.securePort}`];
  await generator.measure(args, { seconds: options['warm-up'], warmupSeconds: 0, pids: [] });
  await burst(server);
} finally {
  await server?.stop(0);
  rmSync(directory, { recursive: true });
}
