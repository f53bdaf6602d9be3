import { describe, expect, it } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import { fuzzCount } from '../../common/base/runs.test-helper.ts';
import { runStaleName, SECOND_ENSEMBLE_KINDS } from './stale-name.test-helper.ts';

const COUNT = fuzzCount(9);

describe.each(SECOND_ENSEMBLE_KINDS)('a name that leads to a second ensemble: %s', (kind) => {
  it.each(Array.from({ length: COUNT }, (_, i) => SEED + i))(
    'changes nothing for good (seed %i)',
    (seed) => expect(runStaleName(seed, kind)).resolves.toBeUndefined(),
  );
});
