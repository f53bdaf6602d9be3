import { expect, it } from 'vitest';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { DiskWriteQueue } from '../../replica/pipeline/writes.ts';
import { slowDiskConditions } from './policy.ts';

/** A disk that has been fast and busy for 20 s. A turn of the event loop takes `turnMs`. */
function busyDisk(turnMs = 1) {
  const time = new SimClock();
  const untilTurn = (ms: number): number =>
    Math.ceil((time.monotonicMs() + ms) / turnMs) * turnMs - time.monotonicMs();
  const clock = {
    monotonicMs: () => time.monotonicMs(),
    after: (ms: number, task: () => void) => time.after(untilTurn(ms), task),
  };
  const inFlight: ((error: null) => void)[] = [];
  const store = { append: (_entries, _slot, done) => void inFlight.push(done) };
  const writes = new DiskWriteQueue({ store, clock, onDurable() {}, onFatal() {} });
  /** Repeats appends of these durations. Returns the note's detail after each. */
  const run = (seconds: number, tookMs: number[], pauseMs = 0): (string | undefined)[] => {
    const details = [];
    for (let i = 0, endMs = time.monotonicMs() + 1_000 * seconds; time.monotonicMs() < endMs; i++) {
      writes.add([{ kind: 'append', entries: [], decided: 0 }]);
      time.advance(untilTurn(tookMs[i % tookMs.length]));
      inFlight.pop()?.(null);
      time.advance(pauseMs);
      details.push(slowDiskConditions(writes, 400, time.monotonicMs())[0]?.detail);
    }
    return details;
  };
  run(20, [2]);
  return run;
}

it.each([[[105]], [[150]], [[800, 1, 1]], [[2_000, 1, 1, 1, 1, 1, 1, 1, 1, 1]]])(
  'reports fsyncs of %j ms after 15 s, without a gap, until they are fast',
  (tookMs) => {
    const run = busyDisk();
    run(15, tookMs);
    expect(run(60, tookMs)).not.toContain(undefined);
    expect(run(15, [2], 500).at(-1)).toBeUndefined();
  },
);

it('reports a slow disk that is rarely written, and forgets one that is idle', () => {
  const run = busyDisk();
  expect(run(60, [150], 20_000).at(-1)).toBe('150 ms for a write');
  expect(run(1, [150], 30_000)).toEqual([undefined]);
});

it('reports three very slow writes at once', () => {
  expect(busyDisk()(1.5, [500])).toEqual([undefined, undefined, '500 ms for a write']);
});

it.each([120, 500, 2_000])('does not blame a fast disk for turns of %i ms', (turnMs) => {
  expect(busyDisk(turnMs)(60, [2]).filter(Boolean)).toEqual([]);
});

it.each([
  [10, 150, 150],
  [40, 120, 120],
  [100, 300, 150],
])('with turns of %i ms, reports fsyncs of %i ms as %i ms', (turnMs, tookMs, shownMs) => {
  expect(busyDisk(turnMs)(30, [tookMs]).at(-1)).toBe(`${shownMs} ms for a write`);
});

it('ignores fsyncs of 95 ms, and a single pause', () => {
  const run = busyDisk();
  const details = [run(60, [95]), run(20, [2], 1_000), run(1, [8_000]), run(20, [2], 1_000)];
  expect(details.flat().filter(Boolean)).toEqual([]);
});
