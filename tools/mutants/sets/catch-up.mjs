// Whom a lagging server asks, whether it gets the log or a snapshot, and what it accepts.

export default {
  harmless: 'tools/mutants/sets/catch-up-harmless.txt',
  sources: [
    'src/cluster/catch-up/fetch-backoff.ts',
    'src/cluster/catch-up/fetcher.ts',
    'src/cluster/catch-up/incoming-transfer.ts',
    'src/cluster/catch-up/log-pace.ts',
    'src/cluster/catch-up/plan.ts',
    'src/cluster/catch-up/fetch-server.ts',
  ],
  tests: [
    'src/cluster/catch-up/fetch-backoff.test.ts',
    'src/cluster/catch-up/fetch-server.test.ts',
    'src/cluster/catch-up/fetcher.test.ts',
    'src/cluster/catch-up/incoming-transfer.test.ts',
    'src/cluster/catch-up/log-pace.test.ts',
    'src/cluster/catch-up/plan.test.ts',
  ],
};
