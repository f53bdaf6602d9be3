// Write latency on a disk that takes 2 ms longer for each sync, as a network volume does. With a
// good group commit, many clients wait hardly longer than one.
import { compileShim } from '../../test/disk/lib/device.mjs';
import { environment } from './processes.mjs';
import { formatValue } from './stats.mjs';

const LATENCY_US = 2_000;
const CLIENTS = [1, 16, 64];
const GOAL = { floor: 'lone', times: 1.25 };

async function startSlowed(server, shim) {
  const added = { LD_PRELOAD: shim, QUOLL_SYNC_LATENCY_US: String(LATENCY_US) };
  server.wipe();
  Object.assign(environment, added);
  try {
    await server.start('/');
  } finally {
    for (const name of Object.keys(added)) delete environment[name];
  }
}

function newRow({ servers }, { name, comparable }, clients) {
  return {
    case: name,
    title: `writes, ${clients} × 1, syncs ${LATENCY_US / 1000} ms slower, p50`,
    unit: 'µs',
    goals: clients === 1 ? [] : [GOAL],
    comparable,
    samples: Object.fromEntries(servers.map((server) => [server.name, []])),
    floors: {},
    details: {},
  };
}

async function measureServer({ generator, options, progress }, server, rows) {
  const load = (clients, seconds, warmupSeconds) => {
    const args = ['-c', clients, '-d', 1, '-r', 0, server.address];
    return generator.measure(args, { seconds, warmupSeconds, pids: [] });
  };
  await load(CLIENTS.at(-1), options.warmUp, 0);
  for (let round = 0; round < options.rounds; round++) {
    for (const [i, row] of rows.entries()) {
      const { p50Us } = await load(CLIENTS[i], options.seconds, options.leadIn);
      row.samples[server.name].push(p50Us);
      progress(`${row.title}: ${server.name} ${formatValue(p50Us, row.unit)}`);
    }
  }
}

export async function measureSlowDisk(bench, testCase) {
  const shim = compileShim(bench.workDir, 'latency');
  const rows = CLIENTS.map((clients) => newRow(bench, testCase, clients));
  for (const server of bench.servers) {
    await startSlowed(server, shim);
    await measureServer(bench, server, rows);
    await server.stop('SIGKILL');
  }
  const [{ samples }, ...others] = rows;
  if (samples.quoll) for (const row of others) row.floors.lone = samples.quoll;
  return rows;
}
