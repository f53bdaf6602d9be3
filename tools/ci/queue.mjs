// Decides which jobs run at the same time.

/** The `cpu` jobs up to this time use one core each, and the longer ones use every core. */
const SHORT_SECONDS_MAX = 120;

/** Whether `job` may start beside the `running` ones. */
function fits(job, running, { cores, jobsMax }) {
  if (running.length >= jobsMax) return false;
  const count = (kind) => running.filter((other) => other.kind === kind).length;
  if (job.kind === 'cpu') return count('cpu') < cores;
  if (count('alone') > 0) return false;
  if (job.kind === 'alone') return running.length === count('cpu');
  if (job.kind === 'tolerant') return count('tolerant') < Math.ceil(cores / 2);
  if (job.kind === 'busy' && count('busy') >= Math.ceil(cores / 2)) return false;
  // With more jobs than cores, servers wait so long for the CPU that their timeouts fire.
  return running.length - count('cpu') - count('tolerant') < cores;
}

/** The order in which a whole run ends soonest. */
export function longestFirst(jobs) {
  // Only the start is free of other jobs. Busy jobs cannot overlap, so their sequence is the
  // longest part of the run.
  const rank = (job) => ['busy', 'alone'].indexOf(job.kind);
  const sorted = jobs.toSorted((a, b) => rank(b) - rank(a) || b.seconds - a.seconds);
  // At their low priority, long `cpu` jobs keep their places for most of the run. So only one of
  // them starts before the short ones, and the run ends with jobs that use every core.
  const isLong = ({ kind, seconds }) => kind === 'cpu' && seconds > SHORT_SECONDS_MAX;
  const last = sorted.filter(isLong).slice(1);
  return [...sorted.filter((job) => !last.includes(job)), ...last];
}

/** Calls `run` for each job, always for the first one that may start. `run` must not reject. */
export async function runQueue(jobs, limits, run) {
  const waiting = [...jobs];
  const running = new Map();
  while (waiting.length + running.size > 0) {
    const index = waiting.findIndex((job) => fits(job, [...running.keys()], limits));
    if (index < 0) {
      await Promise.race(running.values());
      continue;
    }
    const [job] = waiting.splice(index, 1);
    const ended = run(job).then(() => running.delete(job));
    running.set(job, ended);
  }
}
