import { expect, it } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import { runChanges } from './changes.test-helper.ts';

const COUNT = Number(process.env.QUOLL_FUZZ_COUNT ?? 12);

it('change streams equal the decided history, through failures and moves', async () => {
  const total = { transactions: 0, listings: 0, tooOld: 0 };
  for (let seed = SEED; seed < SEED + COUNT; seed++) {
    const report = await runChanges(seed).catch((cause) => {
      throw new Error(`seed ${seed}: ${cause.message}`, { cause });
    });
    for (const key of ['transactions', 'listings', 'tooOld'] as const) total[key] += report[key];
  }
  expect(total.transactions).toBeGreaterThan(100 * COUNT);
  expect(total.listings).toBeGreaterThan(COUNT);
  expect(total.tooOld).toBeGreaterThan(0);
});
