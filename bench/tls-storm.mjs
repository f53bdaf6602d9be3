// A fleet of mutual TLS clients connects at once, as after the loss of a server. Like ZooKeeper's
// clients, each gives up an attempt after its connect timeout and tries again. Exits with 1 unless
// all get a session and the sessions that existed before stay connected.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { parseArgs } from 'node:util';
import { connect } from '../dist/client.js';
import { quoll } from '../test/lib/commands.mjs';
import { fourLetterWord, freePort, startServer, writeConfig } from '../test/lib/servers.mjs';
import { sleep } from './lib/processes.mjs';
import { quantile } from './lib/stats.mjs';

const SESSIONS = 20;
const SESSION_TIMEOUT_MS = 4_000;
/** ZooKeeper's Java client waits up to this long between attempts. */
const BACK_OFF_MS = 1_000;
const DIALS_PER_TURN = 32;
const READ_EVERY_MS = 10;

const { values: options } = parseArgs({
  options: {
    clients: { type: 'string', default: '4000' },
    'connect-timeout-ms': { type: 'string', default: '4000' },
    seconds: { type: 'string', default: '120' },
    binary: { type: 'string', default: 'dist/quoll.cjs' },
    threads: { type: 'string', default: '0' },
    fleet: { type: 'string' },
  },
});

function credentials(directory) {
  const pem = readFileSync(join(directory, 'client-admin.pem'));
  return { key: pem, cert: pem, ca: readFileSync(join(directory, 'ca.pem')) };
}

const dialling = [];

/**
 * Real clients have a CPU each. Here they share one, so only some dial in each event loop turn, or
 * this process would answer the server too late.
 */
function turnToDial() {
  const release = () => {
    for (const resolve of dialling.splice(0, DIALS_PER_TURN)) resolve();
    if (dialling.length > 0) setImmediate(release);
  };
  return new Promise((resolve) => dialling.push(resolve) === 1 && setImmediate(release));
}

/** Runs in a process of its own, so that its handshakes do not delay the existing sessions. */
async function fleet({ directory, port }) {
  // Java's first choice. A system's OpenSSL settings may prefer P-384, at ten times the cost.
  const secureContext = createSecureContext({ ...credentials(directory), ecdhCurve: 'X25519' });
  // A ConnectRequest for a session that outlasts the run without pings.
  const request = Buffer.alloc(49);
  request.writeInt32BE(45, 0);
  request.writeInt32BE(3_600_000, 16);
  request.writeInt32BE(16, 28);
  const attempt = () =>
    new Promise((resolve) => {
      const socket = connectTls({ host: '127.0.0.1', port, secureContext });
      const timer = setTimeout(() => socket.destroy(), Number(options['connect-timeout-ms']));
      socket.on('error', () => {}).on('close', () => resolve(false));
      socket.once('data', () => resolve(clearTimeout(timer) ?? true)).write(request);
    });
  const result = { connected: 0, attempts: 0 };
  const client = async () => {
    await sleep(Math.random() * BACK_OFF_MS);
    await turnToDial();
    result.attempts++;
    if (await attempt()) result.connected++;
    else await client();
  };
  const all = Promise.all(Array.from({ length: Number(options.clients) }, client));
  await Promise.race([all, sleep(1_000 * Number(options.seconds))]);
  process.send(result, () => process.exit());
}

async function measure(directory) {
  await quoll(['certs', '--dir', directory]);
  const [plain, port] = [await freePort(), await freePort()];
  const config = writeConfig(directory, plain, {
    secureClientPort: port,
    secureClientPortAddress: '127.0.0.1',
    maxSessionTimeout: 3_600_000,
    'ssl.keyStore.location': join(directory, 'server-1.pem'),
    'ssl.trustStore.location': join(directory, 'ca.pem'),
  });
  const server = await startServer('quoll', config, plain, {
    binary: options.binary,
    ioThreads: Number(options.threads),
  });
  const settings = { tls: credentials(directory), sessionTimeoutMs: SESSION_TIMEOUT_MS };
  const open = () => connect(`127.0.0.1:${port}`, settings);
  const sessions = await Promise.all(Array.from({ length: SESSIONS }, open));
  const lost = new Set();
  for (const zk of sessions) zk.onState(({ state }) => state === 'connected' || lost.add(zk));
  const startedMs = performance.now();
  const args = [...process.argv.slice(2), '--fleet', JSON.stringify({ directory, port })];
  const storm = once(fork(process.argv[1], args), 'message');
  const readsMs = [];
  while (!(await Promise.race([storm, sleep(READ_EVERY_MS)]))) {
    const sentMs = performance.now();
    await Promise.allSettled([sessions[readsMs.length % SESSIONS].exists('/')]);
    readsMs.push(performance.now() - sentMs);
  }
  const [{ connected, attempts }] = await storm;
  const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1);
  const skipped = /handshakes_abandoned\t(\d+)/.exec(await fourLetterWord(plain, 'mntr'))?.[1];
  console.log(
    `${connected} of ${options.clients} clients in ${seconds} s and ${attempts} attempts.`,
  );
  console.log(`The server skipped ${skipped ?? 0} callers that had left.`);
  console.log(`${lost.size} of ${SESSIONS} existing sessions were disconnected.`);
  const [usual, slow] = [0.5, 0.99].map((share) => quantile(readsMs, share).toFixed(1));
  console.log(`Their reads took ${usual} ms at the median, and ${slow} ms at the 99th percentile.`);
  if (lost.size > 0 || connected < Number(options.clients)) process.exitCode = 1;
  await Promise.all(sessions.map((zk) => zk.close()));
  await server.stop(0);
}

if (options.fleet !== undefined) await fleet(JSON.parse(options.fleet));
else {
  const directory = mkdtempSync(join(tmpdir(), 'quoll-tls-storm-'));
  await measure(directory).finally(() => rmSync(directory, { recursive: true }));
}
