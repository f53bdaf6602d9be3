// What `quoll undo` writes, and which history a server keeps for it.

export default {
  harmless: 'tools/mutants/sets/undo-harmless.txt',
  sources: [
    {
      path: 'src/common/subtree/undo.ts',
      functions: ['planUndo', 'withVersions', 'contradicts', 'applyUndo'],
    },
    {
      path: 'src/common/subtree/write.ts',
      functions: ['checkUnchanged'],
    },
    'src/server/storage/undo/undo-plan.ts',
  ],
  tests: [
    'src/common/subtree/undo.test.ts',
    'src/server/storage/undo/undo-plan-rules.test.ts',
    'src/server/storage/undo/undo-plan.test.ts',
  ],
  fuzzers: ['src/server/storage/undo/undo-plan.property.test.ts'],
};
