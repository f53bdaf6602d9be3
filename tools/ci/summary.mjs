// The end of a run's output. Some CI services show only the last lines, so these name every failure.
import { stripVTControlCharacters } from 'node:util';

export const NOT_STARTED = 'not started within the time limit of the run';

/** Shared by the failed jobs. */
const FAILURE_LINES_MAX = 14;
const LINE_CHARACTERS_MAX = 400;
const COSTLIEST_JOBS = 32;
const JOBS_PER_LINE = 8;

/** The line with which Vitest or node:test begins a failed test, or an error outside any test. */
const HEADING = /^(?:FAIL .*|✖ .*|⎯+ (?<title>(?:Unhandled|Uncaught|Startup) \w+(?<!Errors)) ⎯+)$/;
const FRAME = /^(❯ |at .*:\d)/;
/** Where an error belongs, if Vitest could not attach it to a test. */
const ORIGIN = /^(Caused by: .*|This error originated in "[^"]+"|The latest test .* is ".*")/;

export function lineOf({ job, failure, wallSeconds, cpuSeconds }) {
  const [wall, cpu] = [wallSeconds, cpuSeconds].map((value) => value.toFixed(0).padStart(5));
  const figures = `${wall} s wall ${cpu} s CPU  ${job.name}`;
  return failure === null ? `ok   ${figures}` : `FAIL ${figures} (${failure})`;
}

export function costliestJobs(results) {
  const costs = results
    .toSorted((a, b) => b.cpuSeconds - a.cpuSeconds)
    .slice(0, COSTLIEST_JOBS)
    .map(({ job, cpuSeconds }) => `${job.name} ${cpuSeconds.toFixed(0)}`);
  const lines = [];
  while (costs.length > 0) lines.push(`s CPU: ${costs.splice(0, JOBS_PER_LINE).join(', ')}`);
  return lines;
}

/** Names each step that tools/ci/twice.sh has repeated, even in a job that passed. */
export function secondTries(results) {
  return results.flatMap(({ job, log }) =>
    (log.match(/^tried twice: .*/gm) ?? []).map((line) => `${job.name} ${line}`),
  );
}

/**
 * Each of `failed` is a job's result, with the text of its log as `log`. The jobs that only ran out
 * of time share two lines, and the failed assertions come last.
 */
export function failedJobs(failed) {
  const unstarted = failed.filter(({ failure }) => failure === NOT_STARTED);
  const timedOut = failed.filter(
    ({ isTimedOut, log }) => isTimedOut && failuresIn(linesIn(log)).length === 0,
  );
  const lists = [
    ...listLine(NOT_STARTED, unstarted, ({ job }) => job.name),
    ...listLine(
      'timed out',
      timedOut,
      (one) => `${one.job.name} (${one.wallSeconds.toFixed(0)} s)`,
    ),
  ];
  const others = failed.filter((one) => !unstarted.includes(one) && !timedOut.includes(one));
  const share = Math.max(1, Math.floor((FAILURE_LINES_MAX - lists.length) / others.length) - 1);
  const details = others.flatMap((result) => [
    lineOf(result),
    ...excerpt(result.log, share).map((line) => `  ${line.slice(0, LINE_CHARACTERS_MAX)}`),
  ]);
  return [...lists, ...details];
}

function listLine(title, results, textOf) {
  return results.length === 0 ? [] : [`FAIL ${title}: ${results.map(textOf).join(', ')}`];
}

function linesIn(log) {
  return stripVTControlCharacters(log)
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
}

/** Each failure with its error; on one line each if there are many; or else the end of the log. */
function excerpt(log, linesMax) {
  const lines = linesIn(log);
  const failures = failuresIn(lines);
  if (failures.length === 0) return lines.slice(-Math.min(linesMax, 8));
  const long = failures.flatMap(({ name, error }) => (error ? [name, `  ${error}`] : [name]));
  if (long.length <= linesMax) return long;
  const short = failures.map(({ name, error }) => `${name}  ${error}`);
  if (short.length <= linesMax) return short;
  const shown = Math.max(1, linesMax - 1);
  const rest = linesMax > 1 ? [`and ${short.length - shown} more`] : [];
  return [...short.slice(0, shown), ...rest];
}

function failuresIn(all) {
  // node:test repeats its failures below this line, without the parents that failed through them.
  const lines = all.slice(all.lastIndexOf('✖ failing tests:') + 1);
  const starts = [...lines.keys()].filter((index) => HEADING.test(lines[index]));
  return starts.map((start, index) => ({
    name: HEADING.exec(lines[start]).groups.title ?? lines[start],
    error: errorIn(lines.slice(start + 1, starts[index + 1])),
  }));
}

/** The message on one line, then its first stack frame and its origin. */
function errorIn(lines) {
  const end = lines.findIndex((line) => FRAME.test(line));
  const message = lines.slice(0, end < 0 ? undefined : end).filter((l) => !/^test at /.test(l));
  const origins = lines.flatMap((line) => ORIGIN.exec(line)?.[0] ?? []);
  const place = origins.length > 0 || end < 0 ? origins : [lines[end]];
  const room = Math.max(LINE_CHARACTERS_MAX / 2, LINE_CHARACTERS_MAX - place.join(' ').length - 3);
  return [message.join(' ').slice(0, room), ...place].join(' ');
}
