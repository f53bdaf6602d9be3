// Reads a job list, such as .ci/run.jobs, whose header describes the format.

const KINDS = ['waits', 'busy', 'alone', 'tolerant', 'cpu', 'online', 'setup'];
const LINE = /^([\w/.-]+) +(\d+) +(\w+)(\+online)? +(\S.*)$/;

export function parseJobs(text) {
  const jobs = [];
  for (const [index, line] of text.split('\n').entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    const [, name, seconds, kind, suffix, command] = LINE.exec(line) ?? [];
    if (!KINDS.includes(kind)) {
      throw new Error(`line ${index + 1} is not NAME SECONDS ${KINDS.join('|')} COMMAND: ${line}`);
    }
    if (jobs.some((job) => job.name === name)) {
      throw new Error(`line ${index + 1} repeats the name ${name}`);
    }
    const [group] = name.split('/');
    const isOnline = suffix !== undefined || kind === 'online' || kind === 'setup';
    jobs.push({ name, group, seconds: Number(seconds), kind, isOnline, command });
  }
  return jobs;
}

/** The jobs that have one of the names or belong to a group of that name; all without names. */
export function selectJobs(jobs, names) {
  const matches = (job, name) => job.name === name || job.group === name;
  for (const name of names) {
    if (jobs.some((job) => matches(job, name))) continue;
    throw new Error(`no job or group is named "${name}"; --list shows them`);
  }
  return jobs.filter((job) => names.length === 0 || names.some((name) => matches(job, name)));
}
