// Ports for the servers of tests. A port is unused from its choice until its server listens, and
// again while that server restarts. A test in another process must not take it in that time, or
// the first test talks to the wrong server. So each process claims blocks of ports: it listens on
// the last port of a block, and hands out the others.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { availableParallelism } from 'node:os';

/**
 * Above Linux's ephemeral range, where an outgoing connection could take the port. The ports below
 * that range are those that `startEnsemble` and `quoll ensemble` choose, which ignore the claims.
 */
const FIRST_PORT = 61_000;
/** Leaves room for `quoll ensemble`, which also listens 1000 above its base port. */
const PORTS = 3_500;
const BLOCK_PORTS = 20;
const BLOCKS = PORTS / BLOCK_PORTS;
/**
 * A process that runs many tests gives back its oldest blocks, whose tests have long ended, so that
 * the blocks suffice for all workers.
 */
const KEPT_BLOCKS = Math.max(1, Math.floor(BLOCKS / (availableParallelism() + 3)));

const claims = [];
const unused = [];
/** Blocks are tried in turn, so that a process reuses one of its own as late as possible. */
let block = randomInt(BLOCKS);
let claiming = null;

/** Null if the port is taken. */
function listenOn(port) {
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  return once(server, 'listening').then(
    () => server.unref(),
    () => null,
  );
}

async function tryToClaimBlock() {
  block = (block + 1) % BLOCKS;
  const first = FIRST_PORT + BLOCK_PORTS * block;
  const last = first + BLOCK_PORTS - 1;
  const claim = await listenOn(last);
  claiming = null;
  if (claim === null) return;
  if (claims.push(claim) > KEPT_BLOCKS) claims.shift().close();
  for (let port = first; port < last; port++) unused.push(port);
}

/** A free port that no other test gets. */
export async function freePort() {
  for (;;) {
    while (unused.length === 0) {
      claiming ??= tryToClaimBlock();
      await claiming;
    }
    const port = unused.shift();
    const probe = await listenOn(port);
    if (probe === null) continue;
    await new Promise((done) => probe.close(done));
    return port;
  }
}
