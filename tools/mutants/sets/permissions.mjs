// The checks of credentials, ACLs and tenants' access on the client port.

const CHECK = /[aA]llows|permits|admits|\bmay[A-Z(]|isSuper|isLocal|isAllowed|isSeen|controls\(/;
/** Most of these files do other work too. */
const checksIn = (path) => ({ path, matching: CHECK });

export default {
  harmless: 'tools/mutants/sets/permissions-harmless.txt',
  sources: [
    'src/server/auth/authorize.ts',
    {
      path: 'src/server/auth/auth.ts',
      functions: ['authenticate', 'withCertificate', 'isLocal', 'isSecret'],
    },
    { path: 'src/server/connection.ts', functions: ['tenant'] },
    checksIn('src/server/handlers/exact-requests.ts'),
    checksIn('src/server/handlers/watch-restore.ts'),
    checksIn('src/server/keeper/features.ts'),
    checksIn('src/server/policy/requests.ts'),
    checksIn('src/replica/watches/event.ts'),
    {
      path: 'src/changes/change-acl-filter.ts',
      functions: ['of', 'allowedThen', 'allowedNow', 'allows'],
    },
    checksIn('src/changes/subscription.ts'),
    'src/state/acl-rules.ts',
    { path: 'src/state/context.ts', functions: ['allows', 'granted'] },
    { path: 'src/state/identities-cache.ts', functions: ['tenantUnder', 'isEqual'] },
    checksIn('src/state/create.ts'),
    checksIn('src/state/ensemble-commands.ts'),
    checksIn('src/state/exact-writes.ts'),
    checksIn('src/state/guard-writes.ts'),
    checksIn('src/state/keeper-writes.ts'),
    checksIn('src/state/listings.ts'),
    checksIn('src/state/node-writes.ts'),
    checksIn('src/state/state-reader.ts'),
    {
      path: 'src/state/policy/children.ts',
      functions: ['namedChildren', 'visibleChildren'],
      matching: /allows|hidden/,
    },
    { path: 'src/state/policy/policy.ts', functions: ['tenantOf'] },
    { path: 'src/state/policy/refusal.ts', functions: ['admit'] },
    {
      path: 'src/state/policy/trie-node.ts',
      functions: [
        'allows',
        'allowsThroughout',
        'hidesChildren',
        'permsOf',
        'bitsOf',
        'leadsToGrant',
      ],
    },
    checksIn('src/state/policy/writes.ts'),
  ],
  tests: [
    'src/server/auth/auth.test.ts',
    'src/server/auth/permissions.test.ts',
    'src/server/auth/visibility.test.ts',
    'src/server/shared-state.test.ts',
    'src/changes/subscriptions.test.ts',
    'src/state/acl.test.ts',
    'src/state/exact-writes.test.ts',
    'src/state/policy/trie.test.ts',
    'src/state/policy/writes.test.ts',
    'src/state/reconfig.test.ts',
    'src/state/shared-state.test.ts',
    'src/state/state-reader.test.ts',
  ],
};
