/** `npm run test:seeded` runs all cases of each seeded test, CI a third, and `npm test` a tenth. */
const DIVISORS: Record<string, number> = { full: 1, third: 3 };
const DIVISOR = DIVISORS[process.env.QUOLL_SEEDED ?? ''] ?? 10;

/** The number of generated cases to run, of the `full` number. */
export function sampleOf(full: number): number {
  return Math.ceil(full / DIVISOR);
}

/** Like `sampleOf`, but QUOLL_FUZZ_COUNT overrides it for long runs and for replays. */
export function fuzzCount(full: number): number {
  return Number(process.env.QUOLL_FUZZ_COUNT ?? sampleOf(full));
}
