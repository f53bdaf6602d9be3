// The cases that look at a server's life: starting, idling, holding a million znodes, and coming
// back with them. Only one server runs at a time.
import { execFileSync } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import { fourLetterWord } from '../../test/lib/servers.mjs';
import { ROWS } from './cases.mjs';
import { nodeStartMs } from './floors.mjs';
import { measureDelay, measureDelayFloor } from './loopdelay.mjs';
import { measureMemory } from './memory.mjs';
import {
  cpuSeconds,
  cpuTimes,
  peakResidentBytes,
  resetPeak,
  residentBytes,
  settledResidentBytes,
  sleep,
} from './processes.mjs';
import { measureSlowDisk } from './slow-disk.mjs';
import { SnapshotWatch } from './snapshots.mjs';
import { formatValue, kernelShare } from './stats.mjs';

const FULL_KEYS = 1_000_000;
const LARGE_KEYS = 10_000_000;
const SIZE_NAMES = { [FULL_KEYS]: 'a million', [LARGE_KEYS]: 'ten million' };
const SETTLE_TIMEOUT_MS = 30_000;
const IDLE_SECONDS = 5;
const FIRST_START_MS = 4_000;

const megabytes = (bytes) => bytes / 1e6;

function newRow(bench, testCase, key) {
  const { keys, fullKeys = FULL_KEYS } = bench.options;
  const definition = ROWS[key];
  const row = { case: testCase.name, metric: key, unit: definition.unit, goals: definition.goals };
  row.title = definition.title.replace('{N}', SIZE_NAMES[keys] ?? keys.toLocaleString('en-US'));
  row.comparable = !definition.full || keys === fullKeys;
  row.samples = Object.fromEntries(bench.servers.map((server) => [server.name, []]));
  return { ...row, kernel: structuredClone(row.samples), floors: {}, details: {} };
}

/** On a busy machine the CPU time of a start says more than its duration. */
async function timeStart(bench, row, server, path) {
  const ms = await server.start(path);
  const cpuMs = cpuSeconds(server.pid) * 1000;
  row.details[server.name].starts.push({ ms, cpuMs });
  row.kernel[server.name].push(kernelShare(cpuTimes(server.pid)));
  note(bench, row, server, ms, `, of CPU ${formatValue(cpuMs, 'ms')}`);
}

function note(bench, row, server, value, remark = '') {
  row.samples[server.name].push(value);
  bench.progress(`${row.title}: ${server.name} ${formatValue(value, row.unit)}${remark}`);
}

async function measureStart(bench, testCase) {
  const row = newRow(bench, testCase, 'start');
  row.floors.nodeStart = [];
  for (const server of bench.servers) {
    row.details[server.name] = { starts: [] };
    // The first start of an installation is slower: Quoll keeps what V8 makes of its program.
    server.wipe();
    await server.start('/');
    await sleep(FIRST_START_MS);
    await server.stop('SIGKILL');
  }
  for (let round = 0; round < bench.options.rounds; round++) {
    row.floors.nodeStart.push(await nodeStartMs());
    for (const server of bench.servers) {
      server.wipe();
      await timeStart(bench, row, server, '/');
      await server.stop('SIGKILL');
    }
  }
  return [row];
}

async function measureIdle(bench, testCase) {
  const resident = newRow(bench, testCase, 'idleResident');
  const cpu = newRow(bench, testCase, 'idleCpu');
  for (const server of bench.servers) {
    server.wipe();
    await server.start('/');
    await sleep(2000);
    const before = cpuSeconds(server.pid);
    await sleep(IDLE_SECONDS * 1000);
    note(bench, cpu, server, ((cpuSeconds(server.pid) - before) / IDLE_SECONDS) * 1000);
    note(bench, resident, server, megabytes(residentBytes(server.pid)));
    await server.stop('SIGKILL');
  }
  return [resident, cpu];
}

async function startWithKeys(bench, server) {
  server.wipe();
  await server.start('/');
  const ms = await bench.generator.createKeys(server.address, bench.options.keys);
  bench.progress(
    `${server.name}: ${bench.options.keys} znodes created in ${formatValue(ms, 'ms')}`,
  );
}

/** What the server itself says about its stalls since the last `srst`, if it says anything. */
async function ownStalls(server) {
  const lines = (await fourLetterWord(server.port, 'mntr')).split('\n');
  return lines.filter((line) => /loop|pause/i.test(line));
}

/** Only Quoll has an event loop to tell of. */
function noteLoopDelay(bench, row, server, stalls) {
  const line = stalls.find((it) => it.startsWith('zk_quoll_loop_delay_p999_us'));
  if (line) note(bench, row, server, Number(line.split('\t')[1]) / 1000);
}

async function measureMillion(bench, testCase) {
  const { generator, options, workDir } = bench;
  const rowOf = (key) => newRow(bench, testCase, key);
  const rows = { resident: rowOf('resident'), peak: rowOf('peak') };
  rows.delaySnapshot = rowOf('delaySnapshot');
  rows.delay = rowOf('delay');
  rows.loopDelay = rowOf('loopDelay');
  for (const server of bench.servers) {
    await startWithKeys(bench, server);
    const settled = await settledResidentBytes(server.pid, SETTLE_TIMEOUT_MS);
    note(bench, rows.resident, server, megabytes(settled));
    resetPeak(server.pid);
    await fourLetterWord(server.port, 'srst');
    const snapshots = new SnapshotWatch(server.dataDir);
    const delay = await measureDelay(
      ...[generator, server, options.keys, workDir, snapshots],
      options.snapshotSeconds,
    );
    const mntr = await ownStalls(server);
    rows.delay.details[server.name] = { ...delay, mntr };
    noteLoopDelay(bench, rows.loopDelay, server, mntr);
    note(bench, rows.delay, server, delay.always.p999Ms);
    if (delay.snapshots.length > 0) {
      note(bench, rows.peak, server, megabytes(peakResidentBytes(server.pid)));
      note(bench, rows.delaySnapshot, server, delay.whileSnapshot.p999Ms);
    } else {
      bench.progress(`${server.name} wrote no snapshot within ${options.snapshotSeconds.atMost} s`);
    }
    await server.stop('SIGKILL');
  }
  const floor = await measureDelayFloor(generator, workDir, options.seconds);
  rows.delay.floors.echo = [floor.p999Ms];
  rows.delay.details.echo = floor;
  return Object.values(rows);
}

/** Every round starts from a copy of what the signal left, so that one start cannot help the next. */
async function measureRestarts(bench, server, testCase, row) {
  const pristine = `${server.dataDir}.pristine`;
  await startWithKeys(bench, server);
  await sleep(1000);
  const stopping = performance.now();
  await server.stop(testCase.signal);
  row.details[server.name] = { stopMs: performance.now() - stopping, starts: [] };
  renameSync(server.dataDir, pristine);
  const lastKey = `/zkload/k${String(bench.options.keys - 1).padStart(7, '0')}`;
  for (let round = 0; round < bench.options.longRounds; round++) {
    rmSync(server.dataDir, { recursive: true, force: true });
    if (round + 1 >= bench.options.longRounds) renameSync(pristine, server.dataDir);
    // Not fs.cp: it refuses sockets, which a killed server may leave as its lock.
    else execFileSync('cp', ['-a', pristine, server.dataDir]);
    execFileSync('sync');
    await timeStart(bench, row, server, lastKey);
    await server.stop('SIGKILL');
  }
  server.wipe();
}

async function measureRestart(bench, testCase, key = testCase.signal) {
  const row = newRow(bench, testCase, key);
  for (const server of bench.servers) await measureRestarts(bench, server, testCase, row);
  if (testCase.signal === 'SIGKILL') return [row];
  const stop = newRow(bench, testCase, 'stop');
  for (const server of bench.servers) note(bench, stop, server, row.details[server.name].stopMs);
  return [stop, row];
}

/** Quoll only: the tree does not fit into the peer's heap, and no goal refers to the peer. */
async function measureLargeTree(bench, testCase) {
  const servers = bench.servers.filter(({ name }) => name === 'quoll');
  const keys = Math.min(LARGE_KEYS, bench.options.keys * (LARGE_KEYS / FULL_KEYS));
  const large = { ...bench, servers, options: { ...bench.options, keys, fullKeys: LARGE_KEYS } };
  const [stop, restart] = await measureRestart(large, testCase, 'largeRestart');
  const million = bench.rows.findLast((row) => row.case === 'restart-term')?.samples.quoll;
  if (million && restart.comparable) restart.floors.million = million;
  return [stop, restart];
}

export const LIVES = {
  slowDisk: measureSlowDisk,
  start: measureStart,
  idle: measureIdle,
  million: measureMillion,
  memory: measureMemory,
  restart: measureRestart,
  largeTree: measureLargeTree,
};
