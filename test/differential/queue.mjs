// Runs the checks of long queues on ZooKeeper: node test/differential/queue.mjs
import { equal } from 'node:assert/strict';
import { join } from 'node:path';
import * as library from '../../dist/client.js';
import { Random } from '../durability/lib/random.mjs';
import { scratchDirectory } from '../lib/builds.mjs';
import { checkDelivery, checkOrder, checkWorkers } from '../lib/queue-model.mjs';
import { SEED } from '../lib/seed.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { TcpProxy } from '../lib/tcp-proxy.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { pauseMs } from '../lib/waiting.mjs';

/** 3.5 has no persistent watches, so consumers list there. The events of 3.8 have no zxid. */
const FOLLOWS_EVENTS = {
  'zookeeper-3.5.10': false,
  'zookeeper-3.8': true,
  'zookeeper-3.10.0': true,
};
/** The check of the order fails if a session expires by itself, as on a busy machine. */
const SESSION_TIMEOUT_MS = 10_000;

const directory = scratchDirectory('queue');
removeOnSuccess(directory);

async function consumerAt(t, port) {
  const proxy = await TcpProxy.start({ target: port });
  const zk = await library.connect(proxy.address, { sessionTimeoutMs: SESSION_TIMEOUT_MS });
  t.after(() => zk.close().finally(() => proxy.close()));
  const refuse = () => proxy.setFaults({ refuses: true });
  return { zk, cut: () => proxy.cut(), refuse, accept: () => proxy.setFaults({}) };
}

for (const [kind, followsEvents] of Object.entries(FOLLOWS_EVENTS)) {
  test(`a long queue stays right under faults on ${kind}`, { timeout: 600_000 }, async (t) => {
    const port = await freePort();
    const config = writeConfig(join(directory, kind), port, { forceSync: 'no' });
    const server = await startServer(kind, config, port);
    const [{ zk }, ...consumers] = await Promise.all([0, 1, 2, 3].map(() => consumerAt(t, port)));
    t.after(() => server.stop());
    const random = new Random(SEED);
    const below = (limit) => random.between(0, limit - 1);
    const world = { library, zk, consumers, below, pass: pauseMs };
    const ordered = await checkOrder(world, '/order', { steps: 500, expiries: 1 });
    const delivered = await checkDelivery(world, '/delivery', { jobs: 150, expiries: 1 });
    await checkWorkers(world, '/workers', { jobs: 100 });
    t.diagnostic(JSON.stringify({ ordered, delivered }));
    equal(ordered.listings < ordered.takes, followsEvents);
  });
}
