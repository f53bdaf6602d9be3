// Compares the write rate of three servers during `quoll backup` with the rate around it.
// Usage: node bench/backup.mjs [--znodes 1000000] [--runs 3] [--from follower|leader]
import { parseArgs } from 'node:util';
import { connect } from '../dist/client.js';
import { quoll } from '../test/lib/commands.mjs';
import { Ensemble } from '../test/lib/ensemble.mjs';
import { pauseMs } from '../test/lib/waiting.mjs';
import { DATA, fill } from './lib/fill.mjs';
import { describeMachine, machineFacts } from './lib/machine.mjs';
import { median } from './lib/stats.mjs';

const IN_FLIGHT = 64;
const BASELINE_MS = 4000;

const { values } = parseArgs({
  options: {
    znodes: { type: 'string', default: '1000000' },
    runs: { type: 'string', default: '3' },
    from: { type: 'string', default: 'follower' },
  },
});
console.log(describeMachine(machineFacts(true)));
const ensemble = await Ensemble.create('bench-backup', { size: 3 });
await ensemble.startAll();
const leader = await ensemble.leader();
const source = ensemble.member(values.from === 'leader' ? leader : (await ensemble.followers())[0]);
await fill(ensemble.port(leader), Number(values.znodes));
const client = await connect(`127.0.0.1:${ensemble.port(leader)}`);
const parents = Math.ceil(Number(values.znodes) / 1000);
let writes = 0;
let isDone = false;
const writers = Array.from({ length: IN_FLIGHT }, async () => {
  for (; !isDone; writes++)
    await client.setData(`/parent-${writes % parents}/child-${1 + (writes % 999)}`, DATA);
});

async function measure(task) {
  const [before, startedMs] = [writes, performance.now()];
  await task;
  const seconds = (performance.now() - startedMs) / 1000;
  return { seconds, rate: Math.round((writes - before) / seconds) };
}

await pauseMs(BASELINE_MS);
const ratios = [];
let before = await measure(pauseMs(BASELINE_MS));
while (ratios.length < Number(values.runs)) {
  const during = await measure(
    quoll([
      'backup',
      `${ensemble.directory}/backup`,
      '--force',
      '--data-dir',
      source.dataDirectory,
    ]),
  );
  const after = await measure(pauseMs(BASELINE_MS));
  ratios.push((2 * during.rate) / (before.rate + after.rate));
  console.log(
    `writes/s: ${before.rate} before, ${during.rate} during ${during.seconds.toFixed(1)} s of backup, ${after.rate} after`,
  );
  before = after;
}
isDone = true;
await Promise.all(writers);
await client.close();
await ensemble.stopAll();
ensemble.removeFiles();
console.log(
  `Rate during a backup / rate around it: ${median(ratios).toFixed(2)} (goal: at least 0.8)`,
);
