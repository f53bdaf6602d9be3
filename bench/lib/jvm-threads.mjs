// The CPU time that a JVM spends on compilation and garbage collection. It is 0 for Quoll.
import { readdirSync, readFileSync } from 'node:fs';

const COMPILER = /^C[12] Compiler/;
const COLLECTOR = /^(GC Thread|G1 )/;

function secondsIfChosen(thread, isChosen) {
  try {
    if (!isChosen(readFileSync(`${thread}/comm`, 'latin1'))) return 0;
    return Number.parseInt(readFileSync(`${thread}/schedstat`, 'latin1'), 10) / 1e9;
  } catch (error) {
    // The thread has just ended.
    if (error.code === 'ENOENT' || error.code === 'ESRCH') return 0;
    throw error;
  }
}

function threadsOf(pids) {
  return pids.flatMap((pid) =>
    readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`),
  );
}

/** The CPU time of those threads of the processes whose name matches `pattern`. */
function threadSeconds(pids, pattern) {
  const matches = (name) => pattern.test(name);
  return threadsOf(pids).reduce((sum, thread) => sum + secondsIfChosen(thread, matches), 0);
}

export const compilerSeconds = (pids) => threadSeconds(pids, COMPILER);
export const collectorSeconds = (pids) => threadSeconds(pids, COLLECTOR);

/** The CPU time of each thread of any server. A JVM's compilers count as 0. */
export function secondsByThread(pids) {
  const isCounted = (name) => !COMPILER.test(name);
  return new Map(threadsOf(pids).map((thread) => [thread, secondsIfChosen(thread, isCounted)]));
}
