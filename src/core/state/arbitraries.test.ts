import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Op } from '../../common/protocol/constants.ts';
import { traitsOf } from '../../common/protocol/traits.ts';
import { intent } from './arbitraries.test-helper.ts';

it('generates every write, so that the property tests compare each with the model', () => {
  const writes = fc.sample(intent, { seed: 1, numRuns: 1_500 }).map(({ write }) => write);
  const generated = new Set(
    writes.flatMap((one) => [one, ...(one.ops ?? [])]).map((w) => w.opcode),
  );
  const missing = Object.entries(Op).filter(
    ([, opcode]) => traitsOf(opcode)?.write !== undefined && !generated.has(opcode),
  );
  expect(missing).toEqual([]);
});
