// Which watches a change triggers, and which watches remain.

export default {
  harmless: 'tools/mutants/sets/watches-harmless.txt',
  sources: ['src/replica/watches/watch-manager.ts'],
  tests: [
    'src/replica/watches/budgets.test.ts',
    'src/replica/watches/model.test.ts',
    'src/replica/watches/watch-manager.test.ts',
  ],
};
