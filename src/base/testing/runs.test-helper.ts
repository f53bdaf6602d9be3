/** `npm test` runs a sample of each seeded test; `npm run test:seeded` sets this and runs all. */
const IS_FULL = process.env.QUOLL_SEEDED === 'full';
const SAMPLE_DIVISOR = 10;

/** The number of generated cases to run, of the `full` number that CI runs. */
export function sampleOf(full: number): number {
  return IS_FULL ? full : Math.ceil(full / SAMPLE_DIVISOR);
}

/** Like `sampleOf`, but QUOLL_FUZZ_COUNT overrides it for long runs and for replays. */
export function fuzzCount(full: number): number {
  return Number(process.env.QUOLL_FUZZ_COUNT ?? sampleOf(full));
}
