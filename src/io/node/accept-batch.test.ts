import { expect, test, vi } from 'vitest';
import { SimClock } from '../memory/clock.ts';
import { AcceptBatch } from './accept-batch.ts';

test.each([
  ['at the first turn without a new one', 0, [0, 0, 0, 0, 4]],
  ['after 10 ms while more arrive', 4, [0, 0, 3, 3, 4]],
])('accepted connections start together %s', (_, turnMs, expected) => {
  const clock = new SimClock();
  const now = vi.spyOn(clock, 'monotonicMs');
  const started: number[] = [];
  const batch = new AcceptBatch<number>(clock, (connection) => started.push(connection));
  const counts = [1, 2, 3, 4, 5].map((turn) => {
    if (turn < 5) batch.add(turn);
    now.mockReturnValue(turn * turnMs);
    clock.runTurn();
    return started.length;
  });
  expect([counts, started]).toEqual([expected, [1, 2, 3, 4]]);
});
