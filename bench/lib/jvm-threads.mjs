// The CPU time that a JVM spends on compilation and garbage collection. It is 0 for Quoll.
import { readdirSync, readFileSync } from 'node:fs';

function secondsIfNamed(thread, pattern) {
  try {
    if (!pattern.test(readFileSync(`${thread}/comm`, 'latin1'))) return 0;
    return Number.parseInt(readFileSync(`${thread}/schedstat`, 'latin1'), 10) / 1e9;
  } catch (error) {
    // The thread has just ended.
    if (error.code === 'ENOENT' || error.code === 'ESRCH') return 0;
    throw error;
  }
}

/** The CPU time of those threads of the processes whose name matches `pattern`. */
function threadSeconds(pids, pattern) {
  const threads = pids.flatMap((pid) =>
    readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`),
  );
  return threads.reduce((sum, thread) => sum + secondsIfNamed(thread, pattern), 0);
}

export const compilerSeconds = (pids) => threadSeconds(pids, /^C[12] Compiler/);
export const collectorSeconds = (pids) => threadSeconds(pids, /^(GC Thread|G1 )/);
