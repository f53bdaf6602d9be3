// Measures a burst of `shapes.mjs`: the server's CPU time and memory growth, and the longest stall
// of a session that only pings.
import { Fields, OpCode } from '../../test/lib/wire.mjs';
import { Fleet, requestFrame, writeFrame } from './fleet.mjs';
import { parseResult } from './generator.mjs';
import {
  cpuTimes,
  peakResidentBytes,
  resetPeak,
  residentBytes,
  sleep,
  threadsCpuMs,
} from './processes.mjs';
import { create, SHAPES } from './shapes.mjs';
import { formatNumber, formatValue, kernelShare } from './stats.mjs';

const BYSTANDER_ARGS = ['-c', 1, '-d', 1024, '-o', 'ping', '-i', 2000, '-w', 0.2, '-t', 3600];
const BYSTANDER_START_MS = 300;
const BYSTANDER_END_MS = 20;
const TIMEOUT_MS = 120_000;
const WARM_UP_SCALE = 0.1;
const SYNC = requestFrame(OpCode.sync, new Fields().text('/').done());
const METRICS = {
  cpuMs: { label: 'server CPU', unit: 'ms' },
  stallMs: { label: 'longest stall', unit: 'ms' },
  growthMb: { label: 'memory growth', unit: 'MB' },
};

async function usageOf(pid, work) {
  resetPeak(pid);
  const before = { ...cpuTimes(pid), bytes: residentBytes(pid), ms: performance.now() };
  const threadsBeforeMs = threadsCpuMs(pid);
  await work();
  const threadsMs = threadsCpuMs(pid) - threadsBeforeMs;
  const after = cpuTimes(pid);
  const used = { user: after.user - before.user, system: after.system - before.system };
  return {
    ms: performance.now() - before.ms,
    cpuMs: (used.user + used.system) * 1000,
    // Only for Quoll: a JVM's threads come and go, and their time with them.
    threadsMs,
    kernelShare: kernelShare(used),
    growthMb: Math.max(0, peakResidentBytes(pid) - before.bytes) / 1e6,
  };
}

async function observe(generator, server, { fleet, admin }, work) {
  const bystander = generator.start([...BYSTANDER_ARGS, server.address]);
  bystander.result.catch(fleet.fail);
  fleet.failure.catch(bystander.interrupt);
  await sleep(BYSTANDER_START_MS);
  const usage = await usageOf(server.pid, work);
  // A stall can outlast the last reply, and only answered pings count.
  await admin.call(SYNC);
  await sleep(BYSTANDER_END_MS);
  bystander.interrupt();
  return { ...usage, stallMs: parseResult(await bystander.result).maxUs / 1000 };
}

async function runShape(server, shape, { root, size }, measure) {
  const fleet = new Fleet(server.port);
  const timer = setTimeout(() => fleet.fail(new Error(`${server.name} timed out`)), TIMEOUT_MS);
  async function run() {
    const [admin] = await fleet.open(1);
    await admin.call(writeFrame(create(root)));
    const { work, cleanUp } = await shape({ fleet, admin, root, size });
    const sample = await measure(work, { fleet, admin });
    await cleanUp?.();
    await fleet.close();
    return sample;
  }
  server.resume();
  try {
    return await Promise.race([run(), fleet.failure]);
  } finally {
    clearTimeout(timer);
    fleet.destroy();
    server.pause();
  }
}

function rowsOf(testCase, size, details) {
  const figures = (key, count) =>
    Object.fromEntries(
      Object.entries(details).map(([name, all]) => [name, all.slice(0, count).map((s) => s[key])]),
    );
  return Object.entries(testCase.metrics).map(([metric, goals], i) => {
    const subject = i === 0 ? ` (${testCase.what.replace('{N}', formatNumber(size))})` : '';
    return {
      case: testCase.name,
      metric,
      title: `${testCase.name}${subject}: ${METRICS[metric].label}`,
      unit: METRICS[metric].unit,
      goals,
      comparable: size === testCase.size,
      // Later rounds reuse the memory that the first one took.
      samples: figures(metric, metric === 'growthMb' ? 1 : undefined),
      kernel: metric === 'cpuMs' ? figures('kernelShare') : {},
      floors: {},
      details,
    };
  });
}

export async function measureBurst({ servers, generator, options, progress }, testCase) {
  const { name } = testCase;
  const size = Math.ceil(testCase.size * options.scale);
  const warmUp = { root: `/${name}`, size: Math.ceil(size * WARM_UP_SCALE) };
  for (const server of servers) await runShape(server, SHAPES[name], warmUp, (work) => work());
  const details = Object.fromEntries(servers.map((server) => [server.name, []]));
  for (let round = 0; round < options.longRounds; round++) {
    for (const server of round % 2 ? servers.toReversed() : servers) {
      const measure = (work, clients) => {
        options.afterSetUp?.(server);
        return observe(generator, server, clients, work);
      };
      const root = `/${name}-${round}`;
      const sample = await runShape(server, SHAPES[name], { root, size }, measure);
      details[server.name].push(sample);
      const figures = Object.entries(METRICS).map(
        ([metric, { label, unit }]) => `${label} ${formatValue(sample[metric], unit)}`,
      );
      progress(`${name} ${round + 1}/${options.longRounds} ${server.name}: ${figures.join(', ')}`);
    }
  }
  return rowsOf(testCase, size, details);
}
