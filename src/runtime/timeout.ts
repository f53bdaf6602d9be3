import type { Clock } from '../io/clock.ts';

/** False if `task` has not called back after so long. */
export function isDoneWithin(
  clock: Clock,
  limitMs: number,
  task: (done: () => void) => void,
): Promise<boolean> {
  return new Promise((resolve) => {
    const giveUp = clock.after(limitMs, () => resolve(false));
    task(() => {
      giveUp();
      resolve(true);
    });
  });
}
