import { expect, it } from 'vitest';
import { LagMeter } from '../../../core/liveness/lag-meter.ts';
import { LagMonitor } from './lag-monitor.ts';

type Step = [lastSlot: number, leaderDecidedSlot: number, awaitsSnapshot?: boolean];

/** Runs a check at each step, with a limit below three steps. `B` means behind. */
function verdicts(steps: Step[]): string {
  const log = { lastSlot: 0, leaderDecidedSlot: 0 };
  let awaitsSnapshot = false;
  const meter = new LagMeter();
  const watch = new LagMonitor({
    lastSlot: () => log.lastSlot,
    leaderDecidedSlot: () => log.leaderDecidedSlot,
    awaitsSnapshot: () => awaitsSnapshot,
    lagMs: () => meter.lagMs,
    limitMs: 250,
  });
  const marks = steps.map((step, i) => {
    [log.lastSlot, log.leaderDecidedSlot, awaitsSnapshot = false] = step;
    meter.applied(log.lastSlot);
    meter.noteDecided(log.leaderDecidedSlot, log.lastSlot, 100 * i);
    watch.check();
    return watch.isBehind ? 'B' : '.';
  });
  return marks.join('');
}

// biome-ignore format: a table
it.each<[string, Step[], string]>([
  ['starts with an old log', [[5, 90], [50, 95], [90, 99]], 'BB.'],
  ['always lags a little', [[5, 5], [6, 10], [10, 20], [20, 30], [30, 40], [40, 50]], '......'],
  ['receives nothing more', [[5, 5], [5, 9], [5, 9], [5, 9], [5, 9], [9, 9]], '....B.'],
  ['stays slower than the leader', [[5, 5], [5, 9], [6, 20], [7, 30], [8, 40], [9, 50]], '....BB'],
  ['needs a snapshot, whose transfer fails', [[5, 5], [5, 9], [5, 9, true], [5, 9]], '..BB'],
  ['finds its leader again', [[5, 5], [5, 0], [5, 9], [9, 9]], '..B.'],
  ['gets a leader that has decided less', [[5, 90], [5, 5], [5, 6]], 'B..'],
])('a follower that %s', (_, steps, expected) => {
  expect(verdicts(steps)).toBe(expected);
});
