/** The manual's promises about the history, over months of generated loads and backups. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { fuzzCount } from '../../../common/base/runs.test-helper.ts';
import { undoBytesForDay } from '../space/space-budget.ts';
import { planUndoHistory, type UndoHistoryPoint } from './undo-plan.ts';

const MIB = 2 ** 20;
const HOUR_MS = 3_600_000;
const SEGMENT_BYTES = 16 * MIB;
const RETAINED = 3;

const share = (min: number) => fc.integer({ min, max: 100 }).map((percent) => percent / 100);
const mebibytes = (powerMax: number) =>
  fc
    .integer({ min: 0, max: 4 * powerMax })
    .map((quarters) => Math.round(2 ** (quarters / 4) * MIB));

/** The sizes are upper bounds, of which each phase has a share. */
const loads = fc.record({
  dayBytes: mebibytes(12),
  treeBytes: mebibytes(11),
  phases: fc.array(
    fc.record({
      hours: fc.integer({ min: 1, max: 300 }),
      writes: fc.oneof(fc.constant(1), share(1)),
      /** A nightly job writes everything within one hour. */
      busyHours: fc.constantFrom(24, 8, 1),
      tree: fc.oneof(fc.constant(1), share(10)),
      backupHours: fc.constantFrom(1, 5, 24, Number.POSITIVE_INFINITY),
      /** Other programs take and release space. */
      roomFactor: fc.constantFrom(1, 1, 1.1, 3),
    }),
    { minLength: 12, maxLength: 20 },
  ),
});
type Load = typeof loads extends fc.Arbitrary<infer T> ? T : never;
type Snapshot = Omit<UndoHistoryPoint, 'logBytes'> & { readonly timeMs: number };

/** Plans after each snapshot and each hour. A slot is the number of bytes written before it. */
function extremesOf({ dayBytes, treeBytes, phases }: Load, roomBytes: number, keepHours = 24) {
  const seen = { hoursMin: Number.POSITIVE_INFINITY, hoursMax: 0, excessBytes: 0 };
  const keepMs = keepHours * HOUR_MS;
  let snapshots: Snapshot[] = [{ slot: 0, timeMs: 0, snapshotBytes: 0 }];
  let written = 0;
  const plan = (nowMs: number, total: number): void => {
    const points = snapshots.map((one) => ({
      ...one,
      logBytes: written - one.slot + (one.slot % SEGMENT_BYTES),
    }));
    const [retained] = points.splice(-RETAINED) as [(typeof points)[0]];
    const room = { snapshots: total, log: total, total };
    const neededLogBytes = retained.logBytes;
    const sinceMs = nowMs - keepMs;
    const kept = planUndoHistory({ points, retained, neededLogBytes, sinceMs, keepMs, room });
    snapshots = [...points.filter((one) => kept.includes(one)), ...snapshots.slice(-RETAINED)];
    const { logBytes, timeMs, slot } = kept[0] ?? retained;
    const bytes = kept.reduce((sum, one) => sum + one.snapshotBytes, logBytes - neededLogBytes);
    const hours = (nowMs - (timeMs as number)) / HOUR_MS;
    seen.excessBytes = Math.max(seen.excessBytes, bytes - total);
    if (slot > 0) seen.hoursMin = Math.min(seen.hoursMin, hours);
    if (kept.length > 0) seen.hoursMax = Math.max(seen.hoursMax, hours);
  };

  const lastDay: number[] = Array(24).fill(0);
  let hour = 0;
  for (const { hours, writes, busyHours, tree, backupHours, roomFactor } of phases) {
    const snapshotBytes = Math.round(tree * treeBytes);
    // The longest log between two snapshots, which large values cause.
    const intervalBytes = 80 * MIB + 0.8 * snapshotBytes;
    for (const last = hour + hours; hour < last; hour++) {
      lastDay.shift();
      const left = lastDay.reduce((rest, one) => rest - one, dayBytes);
      const wanted = hour % 24 < busyHours ? (writes * dayBytes) / busyHours : 0;
      const bytes = Math.max(1, Math.floor(Math.min(left, wanted)));
      lastDay.push(bytes);
      for (const end = written + bytes; written < end; ) {
        const due = Math.ceil((snapshots.at(-1) as Snapshot).slot + intervalBytes);
        written = Math.min(end, Math.max(written + 1, due));
        const timeMs = (hour + 1 - (end - written) / bytes) * HOUR_MS;
        if (written >= due || (hour + 1) % backupHours === 0)
          snapshots.push({ slot: written, timeMs, snapshotBytes });
        plan(timeMs, roomBytes * roomFactor);
      }
    }
  }
  return seen;
}

it("with the manual's size, the history never falls below a day", () => {
  fc.assert(
    fc.property(loads, fc.constantFrom(24, 24, 168), (load, keepHours) => {
      const roomBytes = 2 * load.dayBytes + 3 * load.treeBytes + 128 * MIB;
      expect(undoBytesForDay(load.dayBytes, load.treeBytes)).toBe(roomBytes);
      const { hoursMin, excessBytes } = extremesOf(load, roomBytes, keepHours);
      expect(hoursMin).toBeGreaterThanOrEqual(24);
      expect(excessBytes).toBe(0);
    }),
    { numRuns: fuzzCount(300) },
  );
});

it('with any size, it fits its room, and daily backups limit its age', () => {
  fc.assert(
    fc.property(loads, mebibytes(14), (load, roomBytes) => {
      const phases = load.phases.map((one) => ({
        ...one,
        backupHours: one.backupHours === 1 ? 1 : 24,
      }));
      const { hoursMax, excessBytes } = extremesOf({ ...load, phases }, roomBytes);
      expect(excessBytes).toBe(0);
      const hasSeveralParts = roomBytes > 3 * load.treeBytes;
      expect(hoursMax).toBeLessThanOrEqual(hasSeveralParts ? 48 : 72);
    }),
    { numRuns: fuzzCount(300) },
  );
});
