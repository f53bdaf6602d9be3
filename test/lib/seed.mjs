/**
 * The seed of every random choice in the tests. Never change it to get past a failure: a test that
 * fails with any seed has found a fault. `npm run search` tries other seeds.
 */
const COMMITTED_SEED = 1;

/** QUOLL_FUZZ_SEED overrides the committed seed, for a search or a replay. */
export const SEED = Number(process.env.QUOLL_FUZZ_SEED || COMMITTED_SEED);

if (!Number.isSafeInteger(SEED) || SEED < 0) {
  throw new Error(`QUOLL_FUZZ_SEED must be a whole number, not "${process.env.QUOLL_FUZZ_SEED}"`);
}
