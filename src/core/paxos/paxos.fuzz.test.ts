import { describe, expect, it } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import { fuzzCount } from '../../common/base/runs.test-helper.ts';
import { EPISODES, run } from './chaos.test-helper.ts';

const COUNT = fuzzCount(2_000);
/** They take five times as long as others. */
const EPISODES_EVERY = 16;
const RUNS_AHEAD_EVERY = 3;
/** Of five runs. The others decide more, because nothing holds their replicas back. */
const STEERED = 3;

describe('Paxos under faults', () => {
  it(`keeps every invariant and recovers: ${COUNT} runs from seed ${SEED}`, () => {
    let decided = 0;
    for (let seed = SEED; seed < SEED + COUNT; seed++) decided += runOrTell(seed);
    expect(decided).toBeGreaterThan(COUNT);
  });

  it('detects the rollback of a voter that is an election quorum by itself', () => {
    expect(runOrTell(16_805)).toBeGreaterThan(0);
  });
});

function runOrTell(seed: number): number {
  try {
    const options = seed % EPISODES_EVERY === 0 ? EPISODES : {};
    const focus = { ...options.focus, runAhead: seed % RUNS_AHEAD_EVERY === 0 ? 10 : 0 };
    return run(seed, { ...options, focus, isSteered: seed % 5 < STEERED }).chosen;
  } catch (error) {
    throw new Error(`seed ${seed}: QUOLL_FUZZ_SEED=${seed} QUOLL_FUZZ_COUNT=1`, { cause: error });
  }
}
