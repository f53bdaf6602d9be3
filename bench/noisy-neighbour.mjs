// node bench/noisy-neighbour.mjs: a quiet client's p99 beside a tenant that floods the server with
// reads. Exits with 3 if a goal is missed. The flood comes from 127.0.0.2, which needs Linux.
import { parseArgs } from 'node:util';
import { applyPolicy } from '../test/tenants/policy.mjs';
import { parseResult } from './lib/generator.mjs';
import { GOAL_MISSED } from './lib/goals.mjs';
import { formatNumber, median } from './lib/stats.mjs';
import { openWorkspace } from './lib/workspace.mjs';

const FLOOD_ADDRESS = '127.0.0.2';
const WARMUP_SECONDS = 2;
const CASES = {
  idle: { title: 'No flood', connections: 0 },
  one: { title: '1 connection', connections: 1 },
  many: { title: '200 connections', connections: 200 },
  limited: { title: '200 connections, 1,000 reads/s', connections: 200, readsPerSecond: 1_000 },
};

const { values: options } = parseArgs({
  options: {
    seconds: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '5' },
    /** The requests that each flooding connection keeps in flight. */
    depth: { type: 'string', default: '2048' },
  },
});

async function sample({ connections, readsPerSecond }) {
  server.wipe();
  await server.start('/');
  try {
    await generator.createKeys(server.address, 1_000);
    await applyPolicy(server.dataDir, [
      { name: 'flood', members: [`ip:${FLOOD_ADDRESS}`], readsPerSecond },
      { name: 'quiet', members: ['ip:127.0.0.1'] },
    ]);
    const seconds = Number(options.seconds);
    const load = ['-b', FLOOD_ADDRESS, '-c', connections, '-d', options.depth, '-w', 1, '-t', 600];
    const flood = connections > 0 ? generator.start([...load, server.address]) : null;
    let hasFloodEnded = false;
    const flooded = flood?.result.finally(() => {
      hasFloodEnded = true;
    });
    flooded?.catch(() => {});
    // With one request at a time, replies that take over 1 ms would make each later one later.
    const paced = ['-c', 1, '-d', 256, '-i', 1_000, server.address];
    const timing = { seconds, warmupSeconds: WARMUP_SECONDS, pids: [] };
    const { p99Us, errors } = await generator.measure(paced, timing);
    if (errors > 0 || hasFloodEnded) throw new Error('a request failed, or the flood ended early');
    // A held flood would wait minutes for its last replies.
    if (readsPerSecond !== undefined)
      await applyPolicy(server.dataDir, [{ name: 'flood', members: [`ip:${FLOOD_ADDRESS}`] }]);
    flood?.interrupt();
    if (flooded !== undefined && parseResult(await flooded).errors > 0)
      throw new Error('a request of the flood failed');
    return p99Us;
  } finally {
    await server.stop('SIGKILL');
  }
}

const { server, generator } = openWorkspace('noisy-neighbour');
const samples = Object.fromEntries(Object.keys(CASES).map((name) => [name, []]));
for (let round = 0; round < Number(options.rounds); round++) {
  for (const [name, one] of Object.entries(CASES)) samples[name].push(await sample(one));
}
const goalsUs = { many: 2 * median(samples.one), limited: 2 * median(samples.idle) + 1_000 };
console.log("| Flood | The quiet client's p99 | Goal |");
console.log('| --- | --- | --- |');
for (const [name, { title }] of Object.entries(CASES)) {
  const [p99Us, goalUs] = [median(samples[name]), goalsUs[name]];
  const goal = goalUs === undefined ? '' : `${formatNumber(goalUs)} µs`;
  console.log(`| ${title} | ${formatNumber(p99Us)} µs | ${goal} |`);
  if (p99Us > goalUs) process.exitCode = GOAL_MISSED;
}
