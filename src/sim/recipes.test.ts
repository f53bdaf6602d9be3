import { describe, expect, it } from 'vitest';
import { SEED } from '../../test/lib/seed.mjs';
import { barrier, doubleBarrier } from './recipes/barriers.test-helper.ts';
import { cluster, counter, sharedMap } from './recipes/data.test-helper.ts';
import { Drill, type Exercise } from './recipes/drill.test-helper.ts';
import { bursts, locks, queue, readWriteLock, semaphore } from './recipes/holding.test-helper.ts';
import { partitions } from './recipes/partitions.test-helper.ts';

const EXERCISES: Readonly<Record<string, (seed: number) => Exercise>> = {
  locks,
  semaphore,
  doubleBarrier,
  barrier,
  queue,
  sharedMap,
  cluster,
  counter,
  readWriteLock,
  partitions,
  bursts,
  workers: (seed) => queue(seed, true),
};
const NAMES = (process.env.QUOLL_RECIPES ?? Object.keys(EXERCISES).join()).split(',');
const RUNS = Number(process.env.QUOLL_FUZZ_COUNT ?? NAMES.length);
const CASES = Array.from({ length: RUNS }, (_, i) => {
  const seed = SEED + i;
  return [seed, NAMES[seed % NAMES.length] as string] as const;
});

describe('our client and its recipes in the simulator', () => {
  it.each(CASES)(
    'keep their guarantees, and every program makes progress: seed %i, %s',
    async (seed, name) => {
      const exercise = (EXERCISES[name] as (seed: number) => Exercise)(seed);
      const drill = new Drill(seed, exercise);
      await drill.run();
      expect(drill.errors).toEqual([]);
      expect(exercise.breaches).toEqual([]);
    },
  );
});
