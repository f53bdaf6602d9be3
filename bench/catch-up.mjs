// Write latency while a restarted follower fetches a long log, and which peer sends that log.
// Needs root, iproute2 and nftables.
//   node bench/catch-up.mjs [--kinds quoll,released] [--mib 300] [--mbit 100] [--rounds 3]
import '../test/lib/faults/private-network.mjs';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Ensemble } from '../test/lib/ensemble.mjs';
import { eventually } from '../test/lib/waiting.mjs';
import { Connection } from '../test/lib/wire.mjs';
import { median } from './lib/stats.mjs';

const { values: options } = parseArgs({
  options: {
    kinds: { type: 'string', default: 'quoll,released' },
    mib: { type: 'string', default: '300' },
    mbit: { type: 'string', default: '100' },
    rounds: { type: 'string', default: '3' },
  },
});
const HALF_MIB = 'x'.repeat(2 ** 19);

/** Each client writes until `done` resolves. Returns their median latencies. */
async function latenciesUntil(clients, done) {
  let isDone = false;
  const writers = clients.map(async (client) => {
    const samples = [];
    for (; !isDone; await sleep(20)) {
      const fromMs = performance.now();
      await client.set('/busy', 'x');
      samples.push(performance.now() - fromMs);
    }
    return median(samples).toFixed(1);
  });
  await done.finally(() => (isDone = true));
  return (await Promise.all(writers)).join(' / ');
}

function sentMiB({ process }) {
  const line = /eth\S+:(.*)/.exec(readFileSync(`/proc/${process.child.pid}/net/dev`, 'utf8'))[1];
  return line.trim().split(/ +/)[8] / 2 ** 20;
}

async function measure(ensemble) {
  await ensemble.startAll();
  const [away, follower] = await ensemble.followers();
  const peers = [await ensemble.leader(), follower].map((id) => ensemble.member(id));
  const clients = await Promise.all(peers.map((peer) => Connection.open(peer, null, 0, 40_000)));
  await clients[0].create('/busy');
  await ensemble.kill(away, 'SIGTERM');
  for (let i = 0; i < options.mib; i++)
    await Promise.all(clients.map((client) => client.set('/busy', HALF_MIB)));
  for (const id of ensemble.ids) await ensemble.network.limitBandwidth(id, options.mbit);

  const before = await latenciesUntil(clients, sleep(2_000));
  const sentBefore = peers.map(sentMiB);
  const fromMs = performance.now();
  await ensemble.start(away, { wait: false });
  const serves = async () => /^Mode: follower/m.test(await ensemble.ask(away, 'srvr'));
  const during = await latenciesUntil(clients, eventually('the catch-up', serves, 300_000, 200));
  for (const client of clients) client.drop();
  return {
    seconds: Math.round((performance.now() - fromMs) / 100) / 10,
    'MiB sent': peers.map((peer, i) => Math.round(sentMiB(peer) - sentBefore[i])).join(' / '),
    'write before, ms': before,
    'write meanwhile, ms': during,
  };
}

const rows = [];
for (let round = 0; round < options.rounds; round++) {
  for (const kind of options.kinds.split(',')) {
    const ensemble = await Ensemble.create('catch-up', { size: 3, kind, network: {} });
    try {
      rows.push({ kind, ...(await measure(ensemble)) });
    } finally {
      await ensemble.stopAll();
      ensemble.removeFiles();
    }
  }
}
console.log('Pairs show the leader / the other follower.');
console.table(rows);
