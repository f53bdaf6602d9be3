// An archive with one upload every two seconds, from a generating mock: a server's pauses and a
// restore after a year in a bucket that forbids deletes, and --hidden with 90 days of versions.
// Usage: node bench/old-archive.mjs [locked|hidden]... [--days N] [--heap-mb 256]
import { readFileSync, rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { scratchDirectory } from '../test/lib/builds.mjs';
import { OldArchive } from '../test/lib/old-archive.mjs';
import { GOAL_MISSED } from './lib/goals.mjs';
import { describeMachine, machineFacts } from './lib/machine.mjs';

const PAUSE_MS_GOAL = 50;
const root = scratchDirectory('bench-old-archive');
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { days: { type: 'string' }, 'heap-mb': { type: 'string', default: '256' } },
});
const heapMb = Number(values['heap-mb']);

async function timed(what, { bucket }, run) {
  bucket.listedNames = 0;
  const startedMs = performance.now();
  await run();
  const seconds = Math.round((performance.now() - startedMs) / 1_000);
  console.log(`${what}: ${bucket.listedNames} names in ${seconds} s, with a heap of ${heapMb} MiB`);
}

async function locked() {
  const days = Number(values.days ?? 365);
  const archive = await OldArchive.create(`${root}/locked`, { days, heapMb });
  let pauseMs = 0;
  let peakKib = 0;
  // The CPU time of the server's main thread, because the mock delays this process too.
  const observe = async ({ child: { pid } }, client) => {
    const cpuMs = () => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8'), 10) / 1e6;
    const beforeMs = cpuMs();
    await client.exists('/');
    pauseMs = Math.max(pauseMs, cpuMs() - beforeMs);
    peakKib = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1]);
  };
  await timed(`maintenance after ${days} days`, archive, async () => {
    console.log(`writes uploaded during the listing: ${await archive.maintain(observe)}`);
  });
  console.log(`longest pause: ${Math.round(pauseMs)} ms of CPU time (goal: ${PAUSE_MS_GOAL} ms)`);
  console.log(`peak resident memory: ${Math.round(peakKib / 1_024)} MiB`);
  if (pauseMs > PAUSE_MS_GOAL) process.exitCode = GOAL_MISSED;
  await timed('restore', archive, () => archive.restore());
  archive.bucket.stop();
}

async function hidden() {
  const days = Number(values.days ?? 90);
  const archive = await OldArchive.create(`${root}/hidden`, { days, heapMb, hasMerges: true });
  archive.bucket.deleteAll();
  await timed(`restore --hidden after ${days} days`, archive, () => archive.restore('--hidden'));
  archive.bucket.stop();
}

const PARTS = { locked, hidden };
const chosen = positionals.length > 0 ? positionals : Object.keys(PARTS);
if (!chosen.every((name) => name in PARTS)) throw new Error('the parts are locked and hidden');
console.log(describeMachine(machineFacts(false)));
for (const name of chosen) await PARTS[name]();
rmSync(root, { recursive: true });
