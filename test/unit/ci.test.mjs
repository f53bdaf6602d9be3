import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { skipUnlessLinux } from '../../src/common/base/platform.test-helper.ts';
import { runJob } from '../../tools/ci/job.mjs';
import { parseJobs, selectJobs } from '../../tools/ci/job-list.mjs';
import { longestFirst, runQueue } from '../../tools/ci/queue.mjs';
import { costliestJobs, failedJobs, NOT_STARTED, secondTries } from '../../tools/ci/summary.mjs';
import { eventually } from '../lib/waiting.mjs';

const jobsOf = (script) => parseJobs(readFileSync(`.ci/${script}.jobs`, 'utf8'));

describe('the job lists', () => {
  it('run every ensemble scenario', () => {
    const commands = [...jobsOf('run'), ...jobsOf('release')].map(({ command }) => command);
    const named = commands.map((command) => /ensemble\/run.mjs .*--only (\S+)/.exec(command)?.[1]);
    const scenarios = readdirSync('test/ensemble/scenarios').map((name) => name.slice(0, -4));
    expect(scenarios.filter((name) => !named.includes(name))).toEqual([]);
  });

  it('give a network only to the jobs that download', () => {
    const jobs = parseJobs('a 1 cpu true\nb 1 cpu+online true\nc 1 online true');
    expect(jobs.map(({ kind, isOnline }) => `${kind} ${isOnline}`)).toEqual([
      'cpu false',
      'cpu true',
      'online true',
    ]);
  });

  it('refuse a malformed line and a repeated name', () => {
    expect(() => parseJobs('# comment\na 1 wait true')).toThrow('line 2 is not NAME SECONDS');
    expect(() => parseJobs('a 1 cpu true\na 1 cpu true')).toThrow('line 2 repeats the name a');
  });

  it('select by job and by group, and refuse other names', () => {
    const jobs = parseJobs('a/x 1 cpu true\na/y 1 cpu true\nb/x 1 cpu true\nb/y 1 cpu true');
    expect(selectJobs(jobs, ['a', 'b/y']).map(({ name }) => name)).toEqual(['a/x', 'a/y', 'b/y']);
    expect(() => selectJobs(jobs, ['x'])).toThrow('no job or group is named "x"');
  });
});

describe('the queue', () => {
  const jobs = ['waits', 'busy', 'cpu'].flatMap((kind) =>
    [1, 2, 3].map((seconds) => ({ name: `${kind}-${seconds}`, kind, seconds })),
  );

  /** The jobs that run at each start. */
  async function play(jobsMax, all = jobs) {
    const [running, seen] = [new Set(), []];
    await runQueue(longestFirst(all), { cores: 2, jobsMax }, async ({ name }) => {
      seen.push([...running.add(name)]);
      await new Promise(setImmediate);
      running.delete(name);
    });
    return seen;
  }

  it('runs each job once, longest first, within the limit of each kind', async () => {
    const seen = await play(Infinity);
    expect(seen.map((names) => names.at(-1)).sort()).toEqual(jobs.map(({ name }) => name).sort());
    expect(seen[3]).toEqual(['busy-3', 'waits-3', 'cpu-3', 'cpu-2']);
    expect(Math.max(...seen.map(({ length }) => length))).toBe(4);
  });

  it('runs only low-priority jobs beside a job that must be alone', async () => {
    const seen = await play(Infinity, [...jobs, { name: 'fleet', kind: 'alone', seconds: 1 }]);
    expect(seen.findLast((names) => names.includes('fleet'))).toEqual(['fleet', 'cpu-3', 'cpu-2']);
  });

  it('starts only one long low-priority job before the short ones', () => {
    const all = [30, 200, 700, 50, 300].map((seconds) => ({ kind: 'cpu', seconds }));
    expect(longestFirst(all).map(({ seconds }) => seconds)).toEqual([700, 50, 30, 300, 200]);
  });

  it('runs one tolerant job beside the others', async () => {
    const tolerant = [8, 9].map((seconds) => ({ name: `t-${seconds}`, kind: 'tolerant', seconds }));
    const seen = await play(Infinity, [...jobs, ...tolerant]);
    expect(seen[4]).toEqual(['busy-3', 't-9', 'waits-3', 'cpu-3', 'cpu-2']);
    expect(Math.max(...seen.map(({ length }) => length))).toBe(5);
  });

  it('runs one job at a time when asked to', async () => {
    expect((await play(1)).map(({ length }) => length)).toEqual(jobs.map(() => 1));
  });
});

describe('the summary', () => {
  const failed = (log, name = 'unit') => {
    return { job: { name }, failure: 'exit code 1', wallSeconds: 1, cpuSeconds: 2, log };
  };
  const excerptOf = (...lines) => failedJobs([failed(lines.join('\n'))]).slice(1);

  it("names Vitest's failed tests, unhandled errors and crashed workers, even in colours", () => {
    const excerpt = excerptOf(
      '⎯⎯⎯⎯⎯⎯⎯ Failed Tests 1 ⎯⎯⎯⎯⎯⎯⎯',
      '\x1b[41m\x1b[1m FAIL \x1b[22m\x1b[49m |real| a.test.ts > differs',
      '\x1b[31mAssertionError: expected 1 to be 2\x1b[39m',
      '',
      '- 2',
      '+ 1',
      ' ❯ a.test.ts:3:41',
      '      3| expect(1).toBe(2);',
      '⎯⎯⎯⎯⎯⎯ Unhandled Errors ⎯⎯⎯⎯⎯⎯',
      'Vitest caught 2 unhandled errors during the test run.',
      '⎯⎯⎯⎯ Unhandled Rejection ⎯⎯⎯⎯⎯',
      'Error: late',
      ' ❯ b.ts:5:36',
      'This error originated in "b.test.ts" test file. It doesn\'t mean the error was thrown there.',
      '⎯⎯⎯⎯⎯⎯ Unhandled Error ⎯⎯⎯⎯⎯⎯⎯',
      'Error: [vitest-pool]: Worker forks emitted error.',
      ' ❯ EventEmitter.emit node:events:524:28',
      'Caused by: Error: Worker exited unexpectedly',
    );
    expect(excerpt).toEqual([
      '  FAIL  |real| a.test.ts > differs',
      '    AssertionError: expected 1 to be 2 - 2 + 1 ❯ a.test.ts:3:41',
      '  Unhandled Rejection',
      '    Error: late This error originated in "b.test.ts"',
      '  Unhandled Error',
      '    Error: [vitest-pool]: Worker forks emitted error. Caused by: Error: Worker exited unexpectedly',
    ]);
  });

  it("names each of node:test's failed tests once", () => {
    const inner = ['✖ inner (9ms)', '  Error: differs', "  + 'lost'", '      at run.mjs:2:32'];
    const list = ['✖ failing tests:', 'test at run.mjs:2:1', ...inner];
    expect(excerptOf(...inner, '✖ outer (47ms)', ...list)).toEqual([
      '  ✖ inner (9ms)',
      "    Error: differs + 'lost' at run.mjs:2:32",
    ]);
  });

  it('shows the end of a log that names no test', () => {
    expect(excerptOf('$ tsc', 'a.ts(1,1): error TS2304', '').at(-1)).toContain('TS2304');
  });

  it('stays short when many tests of several jobs fail', () => {
    const log = Array.from({ length: 100 }, (_, n) => ` FAIL  test ${n}\nError: ${n}`).join('\n');
    const lines = failedJobs([failed(log, 'a'), failed(log, 'b')]);
    expect(lines).toHaveLength(14);
    expect(lines.slice(5, 7)).toEqual(['  FAIL  test 4  Error: 4', '  and 95 more']);
  });

  it('ends with the failed assertions, after the jobs that only ran out of time', () => {
    const timedOut = (log, name) => ({ ...failed(log, name), isTimedOut: true });
    const unstarted = ['c', 'd'].map((name) => ({ ...failed('', name), failure: NOT_STARTED }));
    expect(failedJobs([timedOut('✖ lost', 'a'), timedOut('✔ kept', 'b'), ...unstarted])).toEqual([
      `FAIL ${NOT_STARTED}: c, d`,
      'FAIL timed out: b (1 s)',
      expect.stringContaining('CPU  a '),
      '  ✖ lost',
    ]);
  });

  it('lists the jobs that took the most CPU time first', () => {
    const results = Array.from({ length: 100 }, (_, n) => ({ job: { name: 'j' }, cpuSeconds: n }));
    const lines = costliestJobs(results);
    expect(lines).toHaveLength(4);
    expect(lines[0]).toMatch(/^s CPU: j 99, j 98, /);
  });
});

describe('a job', () => {
  beforeEach((context) => skipUnlessLinux(context, 'setsid and /proc'));
  const directory = mkdtempSync(join(tmpdir(), 'quoll-ci-'));
  const logPath = join(directory, 'log');
  afterAll(() => rmSync(directory, { recursive: true }));
  const run = (command, limitSeconds = 50) =>
    runJob({ kind: 'waits', command }, { env: process.env, logPath, limitSeconds });

  it('fails at its first failed command, even in a pipeline', async () => {
    expect((await run('echo one; (exit 3) | cat; echo two')).failure).toBe('exit code 3');
    expect(readFileSync(logPath, 'utf8')).toMatch(/\none\n$/);
  });

  it('tries an installation step at most twice, and the summary names it', async () => {
    const step = 'fetch() { echo fetching; return 4; }';
    const { failure } = await run(`. tools/ci/twice.sh; ${step}; twice true; twice fetch jar`);
    const log = readFileSync(logPath, 'utf8');
    expect([failure, log.match(/^fetching$/gm).length]).toEqual(['exit code 4', 2]);
    expect(secondTries([{ job: { name: 'install' }, log }])).toEqual([
      'install tried twice: fetch jar',
    ]);
  });

  it('fails when it exceeds its time limit', async () => {
    expect((await run('sleep 600', 1)).failure).toBe('timed out after 1 s');
  });

  it('leaves no process behind, even in another session', async () => {
    const pidPath = join(directory, 'pid');
    writeFileSync(pidPath, '');
    const daemon = `setsid -f sh -c 'echo $$ >"${pidPath}"; while :; do sleep 1; done'`;
    const { failure } = await run(`${daemon}; until [ -s "${pidPath}" ]; do sleep 0.1; done`);
    expect(failure).toBeNull();
    const commandLine = `/proc/${Number(readFileSync(pidPath, 'utf8'))}/cmdline`;
    await eventually('the daemon ends', () => {
      try {
        return readFileSync(commandLine).length === 0;
      } catch {
        return true;
      }
    });
  });
});
