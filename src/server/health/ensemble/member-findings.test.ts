import { expect, it } from 'vitest';
import { shortHistoryFinding } from './member-findings.ts';

const GIB = 2 ** 30;

it.each([
  [{}, /default size .* quoll.undoBytes=6g and a volume of 9 GiB$/],
  [{ cause: 'disk-space' as const }, /disk is too full.* quoll.undoBytes=6g/],
  [{ snapshotVolumeBytes: 2 * GIB }, /9 GiB for dataLogDir and 2 GiB for dataDir$/],
  [{ undoBytes: 1_025 * GIB }, /1025 GiB, which is more than quoll.undoBytes allows$/],
])('a short history with %j is a note that gives the sizes for a day', (facts, message) => {
  const sizes = { undoBytes: 6 * GIB, volumeBytes: 9 * GIB };
  const found = shortHistoryFinding('server 1', { cause: 'default-size', ...sizes, ...facts });
  expect([found.severity, found.message]).toEqual(['note', expect.stringMatching(message)]);
});
