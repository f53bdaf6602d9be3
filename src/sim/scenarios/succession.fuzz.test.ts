import { expect, it } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import { runPortMapping } from './port-mapping.test-helper.ts';
import { runSuccession } from './succession.test-helper.ts';

const seeds = (count: number) => Array.from({ length: count }, (_, i) => SEED + i);

it.each(seeds(20))('a rescue among old volumes leaves one ensemble (seed %i)', async (seed) => {
  await expect(runSuccession(seed)).resolves.toBeUndefined();
});

it.each(seeds(3))('servers behind NAT form an ensemble (seed %i)', async (seed) => {
  await expect(runPortMapping(seed)).resolves.toBeUndefined();
});
