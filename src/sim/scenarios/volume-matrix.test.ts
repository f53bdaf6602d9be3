import { it } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import { Prng } from '../../common/base/prng.ts';
import { sampleOf } from '../../common/base/runs.test-helper.ts';
import { MATRIX, type MatrixCase, nameOf, wrongCount } from '../matrix/cases.ts';
import { runMatrixCase } from '../matrix/run.test-helper.ts';

/** QUOLL_MATRIX is a regular expression for the names of the cases. `.` runs all of them. */
const { QUOLL_MATRIX: pattern, QUOLL_TRACE, QUOLL_ROUND_TRIP_MS } = process.env;
const LAYOUT = QUOLL_ROUND_TRIP_MS ? { roundTripMs: Number(QUOLL_ROUND_TRIP_MS) } : {};

function sample(cases: readonly MatrixCase[], count: number): MatrixCase[] {
  const prng = new Prng(SEED);
  const left = [...cases];
  return Array.from({ length: count }, () => left.splice(prng.below(left.length), 1)).flat();
}

function chosen(): readonly MatrixCase[] {
  if (pattern !== undefined) return MATRIX.filter((one) => new RegExp(pattern).test(nameOf(one)));
  const hasOneWrong = (one: MatrixCase) => one.volumes.length === 3 && wrongCount(one) === 1;
  const others = MATRIX.filter((one) => !hasOneWrong(one));
  return [...sample(MATRIX.filter(hasOneWrong), sampleOf(60)), ...sample(others, sampleOf(180))];
}

it.each(chosen().map((one) => [nameOf(one), one] as const))('%s', (_, matrixCase) =>
  runMatrixCase(
    matrixCase,
    SEED + MATRIX.indexOf(matrixCase),
    QUOLL_TRACE ? console.log : null,
    LAYOUT,
  ),
);
