// Values and paths that follow from a few numbers, so that each copy can be checked by itself.
import { createHash } from 'node:crypto';

/**
 * Few sizes, so that a freed buffer soon fits another value. They straddle the limits of the pools:
 * 8 KiB for frames, 16 KiB for encrypted records and 32 KiB for the tree's slabs.
 */
const SIZES = [4, 100, 8_160, 16_350, 32_730, 48_000, 48_000, 120_000, 120_000, 400_000];
const SIZE_SPREAD = 64;
/** A prime, so that bytes which are shifted by a block or a page differ. */
const PATTERN_BYTES = 251;

/** The only value that is ever committed for this path and version. It begins with the version. */
export function valueAt(path, version) {
  const hash = createHash('shake128', { outputLength: PATTERN_BYTES });
  const pattern = hash.update(`${version}:${path}`).digest();
  const value = Buffer.alloc(
    SIZES[pattern[0] % SIZES.length] + (pattern[1] % SIZE_SPREAD),
    pattern,
  );
  value.writeInt32BE(version);
  return value;
}

/** A session's end builds each path over the previous one, so lengths and prefixes must vary. */
export const EPHEMERAL_PARENTS = ['/owned', '/owned/år', `/owned/${'x'.repeat(150)}`];

export function ephemeralPath(session, index) {
  const parent = EPHEMERAL_PARENTS[Math.floor(index / 5) % EPHEMERAL_PARENTS.length];
  return `${parent}/${'ø'.repeat(index % 7)}${session}.${index}`;
}

/** Counts the checks of each way of reading. */
export class Checker {
  counts = {};
  #reject;
  /** Rejects at the first wrong result, even if the reader ignores errors because of a fault. */
  failure = new Promise((_, reject) => {
    this.#reject = reject;
  });
  hasFailed = false;

  fail(error) {
    this.hasFailed = true;
    this.#reject(error);
  }

  expect(way, isRight, problem) {
    this.counts[way] = (this.counts[way] ?? 0) + 1;
    if (!isRight) this.fail(new Error(`${way}: ${problem}`));
  }

  /** Dumps and logs have no stat, so the version defaults to the one in the value. */
  value(way, path, data, version = data.readInt32BE(0)) {
    const problem = `wrong value of ${data.length} bytes for ${path}, version ${version}`;
    this.expect(way, valueAt(path, version).equals(data), problem);
  }

  paths(way, found, expected) {
    const isEqual = found.toSorted().join() === expected.toSorted().join();
    this.expect(way, isEqual, `${found.length} paths differ from the ${expected.length} created`);
  }
}
