import { expect, it } from 'vitest';
import { fullName, leafCommands } from '../../src/cli/defaults/options.ts';
import { createProgram } from '../../src/cli/program.ts';
import { Kept } from '../../src/cli/terminal.test-helper.ts';
import { SEED } from '../lib/seed.mjs';
import { ARCHIVE_ROWS } from './archive-rows.ts';
import { ENSEMBLE_ROW, FOLLOW_ROW } from './continuous-rows.ts';
import { runUninterrupted, type SweepRow, violationAt } from './contract.ts';
import { FILE_ROWS } from './file-rows.ts';
import { OPERATOR_ROWS } from './operator-rows.ts';
import { RECOVERY_ROWS } from './recovery-rows.ts';
import { expectSynced, otherSavingRuns } from './saved-files.ts';
import { SERVER_ROWS } from './server-rows.ts';
import { atFileWrite, type Stop, WAYS } from './stops.ts';
import { TAKE_OVER_ROWS } from './take-over-rows.ts';
import { REASONS } from './without-rows.ts';

const STOPS_ALL = process.env.QUOLL_SWEEP === 'all';
const ROW_TIMEOUT_MS = 1_800_000;
/** Each stop waits for several elections, or starts several processes. */
const SLOW_ROWS: readonly SweepRow[] = [...RECOVERY_ROWS, ENSEMBLE_ROW];
const ROWS: readonly SweepRow[] = [
  ...SERVER_ROWS,
  ...OPERATOR_ROWS,
  ...FILE_ROWS,
  ...ARCHIVE_ROWS,
  ...TAKE_OVER_ROWS,
  FOLLOW_ROW,
  ...SLOW_ROWS,
];

/** Evenly spread, from a write that differs between rows, ways and seeds. */
function stopsOf(row: SweepRow, writes: number): Stop[] {
  // Each stop at a file write starts a process.
  const sample = row.stopper === atFileWrite ? 1 : 2;
  const stride = STOPS_ALL ? 1 : Math.ceil(writes / sample);
  return WAYS.flatMap((how, way) =>
    Array.from({ length: writes }, (_, i) => ({ how, at: i + 1 })).filter(
      ({ at }) => (at + 41 * way + 17 * (SEED + ROWS.indexOf(row))) % stride === 0,
    ),
  );
}

it('has a row or a reason for each command', () => {
  const program = createProgram({ terminal: new Kept().terminal, setExitCode: () => {} });
  const swept = new Set(ROWS.map(({ command }) => command));
  const listed = [...swept, ...Object.values(REASONS).flat()];
  expect(listed.sort()).toEqual(leafCommands(program).map(fullName).sort());
});

for (const row of ROWS.filter((one) => STOPS_ALL || !SLOW_ROWS.includes(one))) {
  // The path of a file descriptor comes from /proc.
  it.runIf(process.platform === 'linux' || row.stopper !== atFileWrite)(
    `${row.command}: ${row.variant}`,
    async () => {
      const { writes, expected } = await runUninterrupted(row);
      const violations: (string | null)[] = [];
      for (const stop of stopsOf(row, writes))
        violations.push(await violationAt(row, stop, expected));
      // The verbose reporter prints the message at once, and a difference only after the last row.
      const found = violations.filter(Boolean);
      expect(found.length, `of ${violations.length} stops:\n${found.join('\n')}`).toBe(0);
    },
    ROW_TIMEOUT_MS,
  );
}

const fileRows = ROWS.filter(({ stopper }) => stopper === atFileWrite);
for (const run of [...fileRows, ...otherSavingRuns(fileRows)]) {
  it.runIf(process.platform === 'linux')(`syncs the files of ${run.command}: ${run.variant}`, () =>
    expectSynced(run),
  );
}
