// Who holds a lock or leads an election, and when a holder learns that it no longer does.

export default {
  harmless: 'tools/mutants/sets/locks-harmless.txt',
  sources: [
    'src/client/recipes/locks/arrival-order.ts',
    'src/client/recipes/locks/contender.ts',
    {
      path: 'src/client/recipes/locks/contender-queue.ts',
      functions: [
        'join',
        'disown',
        'nearestAhead',
        'remove',
        'exists',
        'read',
        'isReplaceable',
        'countAhead',
        'pass',
        'isGoneAfterChange',
      ],
    },
    'src/client/recipes/locks/held-node.ts',
    { path: 'src/client/recipes/locks/run.ts', functions: ['runWith'] },
    { path: 'src/client/recipes/locks/semaphore.ts', functions: ['tryAcquire', 'whenFree'] },
    'src/client/recipes/locks/session-guard.ts',
    { path: 'src/client/recipes/elections/candidacy.ts', dropsCalls: true },
    'src/client/recipes/elections/leader-latch.ts',
  ],
  tests: [
    'src/client/recipes/elections/candidacy.test.ts',
    'src/client/recipes/elections/leader-latch.test.ts',
    'src/client/recipes/elections/leader-selector.test.ts',
    'src/client/recipes/locks/arrival-order.test.ts',
    'src/client/recipes/locks/gates.test.ts',
    'src/client/recipes/locks/held-node.test.ts',
    'src/client/recipes/locks/holders.test.ts',
    'src/client/recipes/locks/mutex.test.ts',
    'src/client/recipes/locks/read-write-lock.test.ts',
    'src/client/recipes/locks/semaphore.test.ts',
    'src/client/recipes/locks/shared-listing.test.ts',
    'src/client/recipes/locks/task.test.ts',
  ],
};
