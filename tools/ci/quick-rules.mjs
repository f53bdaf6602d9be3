// Which jobs of .ci/run.jobs the quick check runs for a changed path.

/**
 * The start of a path, and its jobs or groups, most useful first. The first matching row counts.
 * A file in a suite's folder needs no row: it picks the jobs that run a script of that folder.
 */
export const RULES = [
  ['src/core/paxos/', 'resources/calls sim/few ensemble/kill ensemble/partition'],
  ['src/core/gossip/', 'sim/few ensemble/joined'],
  ['src/core/state/', 'resources/calls sim/few durability/kill differential/standalone'],
  ['src/common/protocol/', 'package/examples differential/standalone'],
  ['src/server/replica/', 'resources/calls sim/few ensemble/kill ensemble/expiry slow/outages'],
  ['src/core/liveness/', 'sim/few ensemble/expiry slow/outages'],
  ['src/server/cluster/', 'sim/few ensemble/kill ensemble/replace ensemble/observer slow/outages'],
  ['src/server/storage/', 'sim/few durability/kill ensemble/damage durability/strace'],
  ['src/server/port/', 'resources/calls sim/few operators/tenants differential/standalone'],
  ['src/server/health/', 'sim/few operators/status operators/advice'],
  ['src/server/refusals/', 'operators/limits'],
  ['src/server/changes/', 'sim/few'],
  ['src/common/io/', 'durability/kill threads'],
  ['src/server/security/', 'security'],
  ['src/server/config/', 'package/tutorial differential/names'],
  ['src/server/datadir/', 'migration'],
  ['src/server/archive/', 'archive/stores archive/mixed'],
  ['src/common/subtree/', 'operators/terminal'],
  ['src/server/admin/', 'operators/admin differential/metrics operators/console'],
  ['src/server/runtime/', 'sim/few ensemble/rolling durability/kill migration/cancel'],
  ['src/server/problems/', 'operators/advice'],
  ['src/client/', 'package/examples ensemble/locks'],
  ['src/testing/', 'package/examples'],
  ['test/kit/', ''],
  ['src/entry/', 'package/examples package/tarball'],
  ['src/cli/', 'package/tutorial operators/status operators/terminal'],
  ['src/image/', 'deploy/files'],
  ['src/console/', 'operators/console'],
  ['src/sim/', 'sim/few sim/trace sim/verdicts'],
  ['src/common/base/', 'sim/few durability/kill'],
  ['test/lib/', 'ensemble/kill durability/kill migration/cancel'],
  ['test/unit/', ''],
  ['docs/start.md', 'package/tutorial'],
  ['docs/operating/security.md', 'package/procedures operators/tenants'],
  ['docs/operating/tenants.md', 'operators/tenants'],
  ['docs/', ''],
  ['bench/', ''],
  ['examples/', 'package/examples package/redis-cache package/languages'],
  ['deploy/', 'deploy/files'],
  ['tools/packages/', 'package/archive package/publish'],
  ['.github/', 'deploy/workflow'],
  ['tools/ci/', ''],
  ['.ci/', ''],
];

/** For a path that nothing above covers, such as package.json or a build script. */
export const FALLBACK = 'package/examples package/tutorial sim/few ensemble/kill';

/** In place of sim/seeds, which takes too long. */
export const FEW_SEEDS = {
  name: 'sim/few',
  group: 'sim',
  seconds: 40,
  kind: 'cpu',
  command: 'use_lts; node tools/sim.mjs --seed $SEED --runs 8',
};

/** These run without `.ci/run install`. */
export const NODE_ONLY = `
  sim threads package/examples package/tutorial package/procedures
  operators/tenants durability/kill
  ensemble/kill ensemble/kill-all ensemble/stop ensemble/partition ensemble/rolling
  ensemble/transfer ensemble/replace ensemble/behind ensemble/damage ensemble/observer
  ensemble/joined ensemble/expiry ensemble/locks resources/calls`;
