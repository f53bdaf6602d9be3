import { describe, expect, it } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import { type RunOptions, run } from './chaos.test-helper.ts';

const COUNT = Number(process.env.QUOLL_FUZZ_COUNT ?? 10);
/** The initial number of members in each run. 0 lets the seed choose from 2 to 40. */
const MEMBERS = Number(process.env.QUOLL_FUZZ_MEMBERS ?? 0);

/** Short runs of few members, unless many runs were asked for. */
function bounds(): RunOptions {
  if (MEMBERS > 0) return { membersMin: MEMBERS, membersMax: MEMBERS };
  return COUNT > 10 ? {} : { membersMax: 20, faultsMs: 20_000 };
}

describe('gossip under faults', () => {
  it(`keeps every invariant and recovers: ${COUNT} runs from seed ${SEED}`, () => {
    let committed = 0;
    for (let seed = SEED; seed < SEED + COUNT; seed++) committed += runOrTell(seed, bounds());
    expect(committed).toBeGreaterThan(COUNT);
  });

  it('does so with a hundred members', () => {
    const hundred = { membersMin: 100, membersMax: 100, faultsMs: 5_000 };
    expect(runOrTell(SEED, hundred)).toBeGreaterThan(0);
  });
});

function runOrTell(seed: number, options: RunOptions): number {
  try {
    return run(seed, options).committed;
  } catch (error) {
    // More than ten runs use larger bounds, so a replay must request as many.
    const count = Math.min(COUNT, 11);
    const members = MEMBERS > 0 ? `QUOLL_FUZZ_MEMBERS=${MEMBERS} ` : '';
    throw new Error(`seed ${seed}: QUOLL_FUZZ_SEED=${seed} ${members}QUOLL_FUZZ_COUNT=${count}`, {
      cause: error,
    });
  }
}
