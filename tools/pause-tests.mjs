// Runs a command, and pauses the processes that it starts at random, as a busy machine would. A
// test that then fails has a limit in real time, or does not wait for the state that it needs.
import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { SEED } from '../test/lib/seed.mjs';

const USAGE = 'usage: node tools/pause-tests.mjs COMMAND [ARGUMENT...]   (on Linux or macOS)';
const PAUSE_MS = 2000;
/** The processes run for at least this long between pauses, so that pauses do not add up. */
const GAP_MS_MIN = 1000;
const GAP_MS_MAX = 5000;

let draws = 0;
/** A seeded number from 0 up to 1. */
function random() {
  return createHash('sha256').update(`${SEED} ${draws++}`).digest().readUInt32BE() / 2 ** 32;
}

/** The process and its descendants, except those that a test has paused itself. */
function runningProcessesOf(root) {
  const columns = ['-o', 'pid=', '-o', 'ppid=', '-o', 'state='];
  const lines = execFileSync('ps', ['-A', ...columns], { encoding: 'utf8' }).split('\n');
  const rows = lines.map((line) => line.trim().split(/\s+/));
  const tree = rows.filter(([pid]) => pid === String(root));
  for (const [pid] of tree) tree.push(...rows.filter(([, parent]) => parent === pid));
  return tree.filter(([, , state]) => !state.startsWith('T')).map(([pid]) => Number(pid));
}

function signalAll(pids, signal) {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch (error) {
      if (error.code !== 'ESRCH') throw error;
    }
  }
}

const [program, ...args] = process.argv.slice(2);
if (program === undefined || program.startsWith('-') || process.platform === 'win32') {
  console.error(USAGE);
  process.exit(2);
}

let paused = [];
let pauses = 0;
const child = spawn(program, args, { stdio: 'inherit' });
child.once('error', (error) => {
  console.error(`cannot run ${program}: ${error.message}`);
  process.exit(127);
});
child.once('exit', (code) => {
  console.log(`${pauses} pauses of ${PAUSE_MS} ms, seed ${SEED}`);
  process.exit(code ?? 1);
});
process.once('exit', () => signalAll(paused, 'SIGCONT'));
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));

for (;;) {
  await sleep(GAP_MS_MIN + random() * (GAP_MS_MAX - GAP_MS_MIN));
  paused = runningProcessesOf(child.pid).filter(() => random() < 0.5);
  pauses += paused.length;
  signalAll(paused, 'SIGSTOP');
  await sleep(PAUSE_MS);
  signalAll(paused.splice(0), 'SIGCONT');
}
