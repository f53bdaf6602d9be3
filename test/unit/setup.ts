import fc from 'fast-check';
import { beforeEach, expect } from 'vitest';
import { SEED } from '../lib/seed.mjs';

fc.configureGlobal({ seed: SEED });

// Without credentials, the AWS SDK would ask the machine's metadata service for its role.
process.env.AWS_EC2_METADATA_DISABLED = 'true';

beforeEach(({ task }) => {
  if (task.retry) throw new Error('a failed test is never retried; fix the cause of its failure');
});

// Vitest compares typed arrays element by element, which dominates tests of whole trees and logs.
// Arrays that differ take the default path, so failures keep their diff.
expect.addEqualityTesters([
  (a, b) =>
    a instanceof Uint8Array && a.constructor === b?.constructor && Buffer.compare(a, b) === 0
      ? true
      : undefined,
]);
