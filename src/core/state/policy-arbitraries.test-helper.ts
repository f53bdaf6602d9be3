import fc from 'fast-check';
import { Op } from '../../common/protocol/constants.ts';
import type { PathEntry, PolicyDocument } from '../../common/protocol/policy.ts';
import type { PlainWrite } from './model-parts.test-helper.ts';

const letters = fc.constantFrom('cdrwa', 'cdrwa', 'cdrwa', 'r', 'crw', 'cdrw', 'ra', 'c', '');
const optional = { requiredKeys: [] };

const limits = {
  protect: fc.constantFrom(false, false, true),
  znodes: fc.constantFrom(0, 1, 2, 3, 9, 12),
  bytes: fc.constantFrom(0, 2, 5, 24, 45, 300),
  dryRun: fc.constantFrom(false, false, true),
};
const entry: fc.Arbitrary<PathEntry> = fc.record(
  { access: fc.record({ bob: letters, net: letters, default: letters }, optional), ...limits },
  optional,
);
const systemEntry: fc.Arbitrary<PathEntry> = fc.record(
  { access: fc.record({ bob: fc.constant('r'), default: letters }, optional), ...limits },
  optional,
);

/** Valid policies over the paths and identities of `arbitraries.ts`. */
export const policy: fc.Arbitrary<PolicyDocument> = fc.record({
  tenants: fc.boolean().map((oldClients) => [
    { name: 'bob', members: ['sasl:bob'] },
    { name: 'net', members: ['ip:10.0.0.0/15', 'x509:CN=net'], oldClients },
  ]),
  paths: fc.record(
    {
      '/': fc.oneof(entry, fc.constant({})),
      '/a': entry,
      '/a/b': fc.oneof(entry, fc.constant({})),
      '/a/b/c': entry,
      '/a0000000001': entry,
      '/e/é': entry,
      '/zookeeper': systemEntry,
    },
    optional,
  ),
});

export const setPolicy: fc.Arbitrary<PlainWrite> = fc.record({
  opcode: fc.constant(Op.setPolicy),
  policy: fc.option(policy, { nil: null }),
  version: fc.constantFrom(-1, -1, -1, 0, 9),
});
