// Finds the smallest heap with which ZooKeeper holds a tree at nearly full speed. The criterion is
// how much the collector's share of the CPU time exceeds that with the usual heap, which depends on
// the machine. The rate falls by about as much, but varies too much to show a loss of a tenth.
import { join } from 'node:path';
import { projectRoot } from '../../test/lib/builds.mjs';
import { collectorSeconds, compilerSeconds } from './jvm-threads.mjs';
import { cpuSeconds } from './processes.mjs';
import { HEAP_GIB, OwnServer } from './servers.mjs';
import { formatNumber, formatValue } from './stats.mjs';

export const EXTRA_SHARE_MAX = 0.1;
export const HEAP_STEP_MIB = 64;

/** Less than a znode of 100 bytes occupies in ZooKeeper's heap, which is about 425 bytes. */
const ZNODE_BYTES_MIN = 400;
/** With a full heap, a JVM may collect forever instead of exiting. */
const TRIAL_LIMIT_MS = 90_000;

/** Reads and writes in equal parts, without pipelining, of all znodes. */
export async function loadTree({ generator, options }, { name, address }, seconds) {
  const args = ['-c', 66, '-d', 1, '-r', 50, '-k', options.keys, address];
  const sample = await generator.measure(args, { seconds, warmupSeconds: 0, pids: [] });
  if (sample.errors > 0) throw new Error(`${name}: ${sample.errors} requests failed`);
  return sample.opsPerSecond;
}

async function measureCollector(bench, server) {
  const { generator, options } = bench;
  const seconds = options.snapshotSeconds.atLeast / 2;
  await generator.createKeys(server.address, options.keys);
  // The collections that the creation has left behind are not part of the load.
  await loadTree(bench, server, seconds / 4);
  const { pid, pids } = server;
  const used = () => ({ gc: collectorSeconds(pids), all: cpuSeconds(pid) - compilerSeconds(pids) });
  const before = used();
  const rate = await loadTree(bench, server, seconds);
  const after = used();
  return { rate, share: (after.gc - before.gc) / (after.all - before.all) };
}

/** Tries one server, because every member holds the same tree. NaN if that server fails. */
async function collectorShare(bench, version, mib) {
  const directory = join(bench.workDir, 'heap');
  const server = new OwnServer('zookeeper', projectRoot, directory, {
    version,
    heapGiB: mib / 1024,
  });
  server.wipe();
  await server.start('/');
  const timer = setTimeout(() => server.stop('SIGKILL'), TRIAL_LIMIT_MS);
  try {
    const { rate, share } = await measureCollector(bench, server);
    const figures = `${formatValue(rate, '/s')}, collector ${formatNumber(100 * share)} %`;
    bench.progress(`heap of ${mib} MiB: ${figures}`);
    return share;
  } catch (error) {
    bench.progress(`heap of ${mib} MiB: ${error.message}`);
    return Number.NaN;
  } finally {
    clearTimeout(timer);
    await server.stop('SIGKILL');
    server.wipe();
  }
}

/** Bisects the multiples of `HEAP_STEP_MIB` between the size of the tree and the usual heap. */
export async function smallestHeapMib(keys, isEnoughMib) {
  const usual = (HEAP_GIB * 1024) / HEAP_STEP_MIB;
  let tooSmall = Math.floor((keys * ZNODE_BYTES_MIN) / 2 ** 20 / HEAP_STEP_MIB);
  let enough = usual;
  while (enough - tooSmall > 1) {
    const middle = (tooSmall + enough) >> 1;
    if (await isEnoughMib(middle * HEAP_STEP_MIB)) enough = middle;
    else tooSmall = middle;
  }
  if (enough === usual) throw new Error(`no heap below ${HEAP_GIB} GiB is enough for ZooKeeper`);
  return enough * HEAP_STEP_MIB;
}

export async function findHeapMib(bench, version) {
  const shareMax = (await collectorShare(bench, version, HEAP_GIB * 1024)) + EXTRA_SHARE_MAX;
  const isEnough = async (mib) => (await collectorShare(bench, version, mib)) <= shareMax;
  return smallestHeapMib(bench.options.keys, isEnough);
}
