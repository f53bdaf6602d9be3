// Ports for the servers of tests. A port is unused from its choice until its server listens, and
// again while that server restarts. A test in another process must not take it in that time, or
// the first test talks to the wrong server. So each process claims blocks of ports: it listens on
// the last port of a block, and hands out the others.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';

/** Below Linux's ephemeral range, where an outgoing connection could take the port. */
const FIRST_PORT = 10_000;
/** Leaves room for `quoll ensemble`, which also listens 1000 above its base port. */
const PORTS = 21_000;
const BLOCK_PORTS = 20;
/** A process that runs many tests gives back its oldest blocks, whose tests have long ended. */
const KEPT_BLOCKS = 100;

const claims = [];
const unused = [];

/** Null if the port is taken. */
function listenOn(port) {
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  return once(server, 'listening').then(
    () => server.unref(),
    () => null,
  );
}

async function tryToClaimBlock() {
  const first = FIRST_PORT + BLOCK_PORTS * randomInt(PORTS / BLOCK_PORTS);
  const last = first + BLOCK_PORTS - 1;
  const claim = await listenOn(last);
  if (claim === null) return;
  if (claims.push(claim) > KEPT_BLOCKS) claims.shift().close();
  for (let port = first; port < last; port++) unused.push(port);
}

/** A free port that no other test gets. */
export async function freePort() {
  for (;;) {
    while (unused.length === 0) await tryToClaimBlock();
    const port = unused.shift();
    const probe = await listenOn(port);
    if (probe === null) continue;
    await new Promise((done) => probe.close(done));
    return port;
  }
}
