// Reports whether a figure of an ensemble grows from round to round.
import assert from 'node:assert/strict';
import { growth } from './samples.mjs';

const MEGABYTE = 1_048_576;

export const sizeText = (name, value) =>
  name.endsWith('Bytes') ? `${(value / MEGABYTE).toFixed(1)} MB` : String(Math.round(value));

export function judgeGrowth(report, name, values, tolerance) {
  assert.ok(values.every(Number.isFinite), `${name} is not reported`);
  const { before, after, allowed, grows } = growth(values, tolerance);
  report.check(
    `${name}: ${sizeText(name, before)} in the first half, ${sizeText(name, after)} in the second`,
    [grows ? `it grows by more than ${sizeText(name, allowed)}` : null],
  );
}
