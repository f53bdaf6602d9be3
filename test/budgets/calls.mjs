// How many of its own functions the server calls for one operation, on simulated I/O. The counts
// are the same on every machine, so CI can notice a slowdown that is too small to time.
//   node test/budgets/calls.mjs [--functions N]   also lists the N most called functions
import { ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseArgs } from 'node:util';
import { build } from 'rolldown';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';

/**
 * Calls for one operation, on all servers together. Lower a budget when a commit saves calls. A
 * commit that raises one must give the reason.
 */
const BUDGETS = {
  read: 229,
  'pipelined read': 165,
  write: 880,
  'pipelined write': 410,
  'multi of ten writes': 2_464,
  'write through a follower': 3_569,
  'watch event': 101,
  'idle minute': 1_670_000,
  'idle minute with 3,000 sessions': 14_910_000,
};
/** The instants at which a server has something to do, added up for all three. */
const WAKE_UP_BUDGETS = { 'idle minute': 4_580, 'idle minute with 3,000 sessions': 25_800 };
const ALLOWANCE = 0.03;
/** An optimizer removes allocations at unpredictable times, and its inlined calls go uncounted. */
const FLAGS = ['--no-opt', '--no-maglev', '--sampling-heap-profiler-suppress-randomness'];

const { values: options } = parseArgs({ options: { functions: { type: 'string', default: '0' } } });

async function measure() {
  const directory = scratchDirectory('calls');
  try {
    await build({
      input: join(projectRoot, 'test/budgets/calls/count.ts'),
      platform: 'node',
      external: [/^node:/],
      logLevel: 'silent',
      transform: { define: { QUOLL_CHECKS: 'false' } },
      output: {
        dir: directory,
        entryFileNames: '[name].mjs',
        preserveModules: true,
        preserveModulesRoot: projectRoot,
      },
    });
    const program = join(directory, 'test/budgets/calls/count.mjs');
    const output = execFileSync(process.execPath, [...FLAGS, program], { maxBuffer: 2 ** 26 });
    const lines = String(output).trim().split('\n');
    return lines.map((line) => JSON.parse(line));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

for (const { name, operations, wakeUps, heapBytes, functions } of await measure()) {
  if (name in WAKE_UP_BUDGETS) {
    test(`${name} stays within its budget of wake-ups`, (t) => {
      t.diagnostic(`${wakeUps} wake-ups`);
      const share = wakeUps / WAKE_UP_BUDGETS[name];
      ok(share >= 0.9 && share <= 1 + ALLOWANCE, `the budget is ${WAKE_UP_BUDGETS[name]}`);
    });
  }
  test(`${name} stays within its budget of function calls`, (t) => {
    const calls = functions.reduce((sum, one) => sum + one.calls, 0) / operations;
    const usual = functions.filter((one) => one.calls >= operations / 2);
    const files = new Set(usual.map(({ file }) => file));
    const bytes = Math.round(heapBytes / operations);
    t.diagnostic(
      `${calls.toFixed(1)} calls, mostly of ${usual.length} functions in ${files.size} files; ${bytes} bytes allocated`,
    );
    const mostCalled = functions.toSorted((a, b) => b.calls - a.calls);
    for (const one of mostCalled.slice(0, Number(options.functions)))
      t.diagnostic(`${(one.calls / operations).toFixed(2).padStart(7)} ${one.file} ${one.name}`);
    const budget = BUDGETS[name];
    ok(calls <= budget * (1 + ALLOWANCE), `over the budget of ${budget}; try --functions 30`);
    // Otherwise later commits could use up a saving unnoticed, and a broken counter would pass.
    ok(calls >= budget * 0.9, `far below the budget of ${budget}; lower it`);
  });
}
