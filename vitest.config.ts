import { defineConfig } from 'vitest/config';

/** Their tests know no clock, socket or process, so nothing is lost when processors are busy. */
const PURE = [
  'src/{admin,base,config,gossip,paxos,protocol,server,sim,state,storage}/**/*.test.ts',
  'src/{replica,cluster/gossip,io/memory}/**/*.test.ts',
  'src/client/core/*.test.ts',
];
const SCENARIOS = 'src/sim/scenarios/*.test.ts';
const ENTRY = ['src/{entry,runtime,datadir}/**/*.test.ts', SCENARIOS];

export default defineConfig({
  test: {
    testTimeout: 60_000,
    hookTimeout: 60_000,
    pool: 'forks',
    projects: [
      {
        extends: true,
        test: {
          name: 'pure',
          include: PURE,
          exclude: [SCENARIOS],
          // Their modules keep nothing from one file to the next, and are loaded once this way.
          isolate: false,
          maxWorkers: '100%',
          sequence: { groupOrder: 1 },
        },
      },
      {
        // Whole servers, which wait for each other most of the time.
        extends: true,
        test: { name: 'entry', include: ENTRY, maxWorkers: '100%', sequence: { groupOrder: 2 } },
      },
      {
        // Sessions of 300 ms want room: Vitest leaves one processor free.
        extends: true,
        test: {
          name: 'real',
          include: ['src/**/*.test.ts', 'test/{unit,budgets}/**/*.test.ts', 'bench/**/*.test.mjs'],
          exclude: ['**/node_modules/**', ...PURE, ...ENTRY],
          sequence: { groupOrder: 3 },
        },
      },
    ],
  },
});
