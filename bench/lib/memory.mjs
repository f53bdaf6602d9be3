// The resident memory of a server that holds a million znodes. A JVM fills whatever heap it is
// given, so here ZooKeeper gets a small one. The cases that measure speed keep the usual heap.
import { findHeapMib, loadTree } from './heap.mjs';
import { settledResidentBytes } from './processes.mjs';
import { formatNumber, formatValue } from './stats.mjs';

const SETTLE_TIMEOUT_MS = 30_000;
const METRICS = {
  idle: { label: 'resident after their creation, largest server', unit: 'MB' },
  loaded: { label: 'resident after a load, largest server', unit: 'MB' },
  heap: { label: 'smallest heap at nearly full speed', unit: 'MiB' },
};

async function largestResidentMb({ pids }) {
  const bytes = await Promise.all(pids.map((pid) => settledResidentBytes(pid, SETTLE_TIMEOUT_MS)));
  return Math.max(...bytes) / 1e6;
}

async function measureSizes(bench, server) {
  const { generator, options, progress } = bench;
  server.wipe();
  await server.start('/');
  await generator.createKeys(server.address, options.keys);
  const idle = await largestResidentMb(server);
  const rate = await loadTree(bench, server, options.snapshotSeconds.atLeast);
  const loaded = await largestResidentMb(server);
  if (!server.isRunning) throw new Error(`a ${server.name} server has exited`);
  await server.stop('SIGKILL');
  const sizes = `${formatValue(idle, 'MB')}, then ${formatValue(loaded, 'MB')}`;
  progress(`memory ${server.name}: ${sizes} after ${formatValue(rate, '/s')}`);
  return { idle, loaded };
}

async function measureWithSmallHeap(bench, server) {
  const { peer } = server.program;
  const usualGiB = peer.heapGiB;
  const heap = await findHeapMib(bench, peer.version);
  peer.heapGiB = heap / 1024;
  try {
    return { ...(await measureSizes(bench, server)), heap };
  } finally {
    peer.heapGiB = usualGiB;
  }
}

export async function measureMemory(bench, testCase) {
  const rows = Object.entries(METRICS).map(([metric, { label, unit }]) => ({
    case: testCase.name,
    metric,
    title: `${formatNumber(bench.options.keys)} znodes: ${label}`,
    unit,
    goals: [],
    samples: {},
    floors: {},
    details: {},
  }));
  for (const server of bench.servers) {
    const measure = server.name === 'zookeeper' ? measureWithSmallHeap : measureSizes;
    const figures = await measure(bench, server);
    for (const { metric, samples } of rows)
      if (metric in figures) samples[server.name] = [figures[metric]];
  }
  return rows.filter(({ samples }) => Object.keys(samples).length > 0);
}
