// The checks of credentials, ACLs and tenants' access on the client port.

const CHECK = /[aA]llows|permits|admits|\bmay[A-Z(]|isSuper|isLocal|isAllowed|isSeen|controls\(/;
/** Most of these files do other work too. */
const checksIn = (path) => ({ path, matching: CHECK });

export default {
  harmless: 'tools/mutants/sets/permissions-harmless.txt',
  sources: [
    'src/server/port/auth/authorize.ts',
    {
      path: 'src/server/port/auth/auth.ts',
      functions: ['authenticate', 'withCertificate', 'isLocal', 'isSecret'],
    },
    { path: 'src/server/port/connection.ts', functions: ['tenant'] },
    checksIn('src/server/port/handlers/exact-requests.ts'),
    checksIn('src/server/port/handlers/watch-restore.ts'),
    checksIn('src/server/port/keeper/features.ts'),
    checksIn('src/server/port/policy/requests.ts'),
    checksIn('src/server/replica/watches/event.ts'),
    {
      path: 'src/server/changes/change-acl-filter.ts',
      functions: ['of', 'allowedThen', 'allowedNow', 'allowedAtPath', 'allows'],
    },
    checksIn('src/server/changes/subscription.ts'),
    'src/core/state/acl-rules.ts',
    { path: 'src/core/state/context.ts', functions: ['allows', 'granted'] },
    { path: 'src/core/state/identities-cache.ts', functions: ['tenantUnder', 'isEqual'] },
    checksIn('src/core/state/create.ts'),
    checksIn('src/core/state/ensemble-commands.ts'),
    checksIn('src/core/state/exact-writes.ts'),
    checksIn('src/core/state/guard-writes.ts'),
    checksIn('src/core/state/keeper-writes.ts'),
    checksIn('src/core/state/listings.ts'),
    checksIn('src/core/state/node-writes.ts'),
    checksIn('src/core/state/state-reader.ts'),
    {
      path: 'src/core/state/policy/children.ts',
      functions: ['namedChildren', 'visibleChildren'],
      matching: /allows|hidden/,
    },
    { path: 'src/core/state/policy/policy.ts', functions: ['tenantOf'] },
    { path: 'src/core/state/policy/refusal.ts', functions: ['admit'] },
    {
      path: 'src/core/state/policy/trie-node.ts',
      functions: [
        'allows',
        'allowsThroughout',
        'hidesChildren',
        'permsOf',
        'bitsOf',
        'leadsToGrant',
      ],
    },
    checksIn('src/core/state/policy/writes.ts'),
  ],
  tests: [
    'src/server/port/auth/auth.test.ts',
    'src/server/port/auth/permissions.test.ts',
    'src/server/port/auth/visibility.test.ts',
    'src/server/port/shared-state.test.ts',
    'src/server/changes/subscriptions.test.ts',
    'src/core/state/acl.test.ts',
    'src/core/state/exact-writes.test.ts',
    'src/core/state/policy/trie.test.ts',
    'src/core/state/policy/writes.test.ts',
    'src/core/state/reconfig.test.ts',
    'src/core/state/shared-state.test.ts',
    'src/core/state/state-reader.test.ts',
  ],
};
