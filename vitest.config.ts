import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { sep } from 'node:path';
import { defineConfig } from 'vitest/config';
import { simulationFlags } from './tools/bundle-sim.mjs';
import { bundledSources } from './tools/bundle-tests.mjs';

// `npm test` runs the projects `pure` and `smoke`, and must end within two minutes on two cores.
// A file that no list names belongs to the project `real`.

/** These tests use no real clock, socket or process, so a busy machine cannot fail them. */
const PURE = [
  'src/{client/core,common/base,common/io/memory,common/protocol,console,core,sim}/**/*.test.ts',
  'src/server/{admin,changes,config,health,port,problems,replica,storage}/**/*.test.ts',
  'src/server/cluster/{admission,gossip,lineage,observers,reconfig}/*.test.ts',
  'src/**/{plan,plan-*,*-plan}.test.ts',
];

/** The main paths on real sockets: a kill, a failover, the command line and the recipes. */
const SMOKE = [
  'test/smoke/*.test.mjs',
  'src/cli/commands/znodes.test.ts',
  'src/client/recipes/sockets.test.ts',
];

/** Whole ensembles in simulated time. */
const SIMULATED = ['src/sim/*.test.ts', ...testsContaining('/simulated.test-helper.ts')];

/** Searches that are too long for `npm test`. `npm run test:seeded` runs them. */
const SEEDED = [
  'src/core/gossip/{cluster,gossip.fuzz}.test.ts',
  'src/core/paxos/planted-bugs.test.ts',
  'src/sim/{simulation,recipes}.test.ts',
  'src/sim/scenarios/*.test.ts',
  'src/core/state/{model,tree/snapshot,tree/tree.property}.test.ts',
  'src/server/datadir/zookeeper/crash.test.ts',
  'src/server/storage/recovery/{torn,crash-switch,repair}.test.ts',
  ...(process.env.QUOLL_SEEDED ? testsContaining('/runs.test-helper.ts') : []),
];

/** Simulated scenarios that check costs and speed, and take minutes. The release run has them. */
const LONG = ['src/sim/scenarios/{archive-age,archive-health,full-tree,round-trips,slow}.test.ts'];

/** Tests that start many real servers. `npm run test:servers` runs them. */
const SERVERS = [
  'src/server/runtime/{deployments,ensemble-keys,gossip,honoured-keys,join}.test.ts',
  'src/server/runtime/{port-mapping,quorum-security,read-only}.test.ts',
  'src/client/{server-list-updater,resilience,recipes/leaks}.test.ts',
  'src/server/datadir/rescue.test.ts',
  'src/client/recipes/contract-refusals.test.ts',
];

/**
 * These need fresh modules. A module mock has no effect on modules that an earlier test file has
 * loaded, and a warning that comes once in a process may already have been given.
 */
const MOCKING = [...testsContaining('vi.mock('), 'src/client/digest-acl.test.ts'];

const LONG_SIMULATIONS = {
  execArgv: simulationFlags(),
  // CI runs them at a low priority, where they may get a twentieth of a core.
  testTimeout: 3_600_000,
  hookTimeout: 3_600_000,
};

function testsContaining(text: string): string[] {
  // Vitest evaluates this file again for each project.
  const cache = globalThis as { quollTests?: { path: string; source: string }[] };
  cache.quollTests ??= readdirSync('src', { recursive: true, encoding: 'utf8' })
    .map((name) => `src/${name.replaceAll(sep, '/')}`)
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => ({ path, source: readFileSync(path, 'utf8') }));
  return cache.quollTests.filter(({ source }) => source.includes(text)).map(({ path }) => path);
}

export default defineConfig({
  test: {
    // These only end a hung test. Some need minutes of wall time on a busy machine.
    testTimeout: 600_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 60_000 } },
    pool: 'forks',
    // Modules keep no state between test files, so each worker loads them once.
    isolate: false,
    maxWorkers: '100%',
    setupFiles: ['test/unit/setup.ts'],
    projects: [
      {
        extends: true,
        plugins: [bundledSources()],
        test: {
          name: 'pure',
          include: PURE,
          exclude: [...SIMULATED, ...SEEDED, ...MOCKING],
          sequence: { groupOrder: 1 },
        },
      },
      {
        extends: true,
        plugins: [bundledSources()],
        test: { name: 'smoke', include: SMOKE, sequence: { groupOrder: 2 } },
      },
      {
        extends: true,
        plugins: [bundledSources()],
        test: {
          ...LONG_SIMULATIONS,
          name: 'simulated',
          include: SIMULATED,
          exclude: [...SMOKE, ...SEEDED, ...MOCKING, ...SERVERS],
          sequence: { groupOrder: 6 },
        },
      },
      {
        // These tests use real clocks, so they do not share the CPUs with the pure ones.
        extends: true,
        plugins: [bundledSources()],
        test: {
          name: 'real',
          include: ['{src,test,bench,tools}/**/*.test.{ts,mjs}'],
          exclude: ['**/node_modules/**', PURE, SMOKE, SIMULATED, SEEDED, MOCKING, SERVERS].flat(),
          // Servers in these tests mostly wait for each other.
          maxWorkers: Math.max(3, availableParallelism()),
          sequence: { groupOrder: 3 },
        },
      },
      {
        extends: true,
        test: { name: 'mocking', include: MOCKING, isolate: true, sequence: { groupOrder: 4 } },
      },
      {
        extends: true,
        plugins: [bundledSources()],
        test: { name: 'servers', include: SERVERS, sequence: { groupOrder: 5 } },
      },
      {
        extends: true,
        plugins: [bundledSources()],
        test: {
          ...LONG_SIMULATIONS,
          name: 'seeded',
          include: SEEDED,
          exclude: LONG,
          sequence: { groupOrder: 7 },
        },
      },
      {
        extends: true,
        plugins: [bundledSources()],
        test: { ...LONG_SIMULATIONS, name: 'long', include: LONG, sequence: { groupOrder: 8 } },
      },
    ],
  },
});
