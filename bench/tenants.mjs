// node bench/tenants.mjs: the server's CPU time for each operation, with and without a policy of 100
// tenants and 1,000 path rules. Exits with 3 below the goal.
import { parseArgs } from 'node:util';
import { connect } from 'quoll';
import { applyPolicy, memberOf } from '../test/tenants/policy.mjs';
import { record } from './lib/figures.mjs';
import { GOAL_MISSED } from './lib/goals.mjs';
import { formatNumber, median, spread } from './lib/stats.mjs';
import { openWorkspace } from './lib/workspace.mjs';

const TENANTS = 100;
const PATHS_EACH = 10;
const GOAL = 0.9;
const CASES = [
  { title: 'reads, 64 × 16', readPercent: 100 },
  { title: 'writes, 64 × 16', readPercent: 0 },
];
const ROOT = `/team${TENANTS - 1}/app${PATHS_EACH - 1}`;

const { values: options } = parseArgs({
  options: {
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '9' },
  },
});

/** The load generator belongs to the last tenant. Every limit is checked, and none is reached. */
function policy() {
  const names = Array.from({ length: TENANTS }, (_, i) => `team${i}`);
  const tenants = names.map((name, i) => ({
    name,
    members: [memberOf(name), i === TENANTS - 1 ? 'ip:127.0.0.0/8' : `ip:10.${i}.0.0/16`],
    ...{ sessions: 1_000, watches: 1e6, readsPerSecond: 1e8, writesPerSecond: 1e8 },
  }));
  const paths = { '/': { access: {} } };
  for (const name of names) {
    for (let app = 0; app < PATHS_EACH; app++) {
      paths[`/${name}/app${app}`] = { access: { [name]: 'cdrwa' }, znodes: 1e7, bytes: 1e10 };
    }
  }
  return [tenants, paths];
}

/** In µs. Processes of one build differ by what V8 has compiled, so each sample has its own. */
async function sample(readPercent, hasPolicy) {
  server.wipe();
  await server.start('/');
  if (hasPolicy) await applyPolicy(server.dataDir, ...policy());
  // Fair shares apply only while a second tenant has a session.
  const auth = [{ scheme: 'digest', auth: 'team0:secret' }];
  const neighbour = await connect(server.address, { auth });
  try {
    if (!hasPolicy) await neighbour.create(`/team${TENANTS - 1}`);
    await neighbour.exists('/team0/app0');
    const args = ['-c', 64, '-d', 16, '-r', readPercent, '-p', ROOT, server.address];
    const timing = { seconds: Number(options.seconds), warmupSeconds: 1.5, pids: server.pids };
    const { errors, serverCores, opsPerSecond } = await generator.measure(args, timing);
    if (errors > 0) throw new Error(`${errors} requests failed`);
    return (1e6 * serverCores) / opsPerSecond;
  } finally {
    await neighbour.close();
    await server.stop('SIGKILL');
  }
}

const { server, generator } = openWorkspace('tenants');
console.log('| CPU time for each | Without a policy | With a policy | Efficiency | Goal |');
console.log('| --- | --- | --- | --- | --- |');
for (const { title, readPercent } of CASES) {
  const samples = [[], []];
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) {
      samples[side].push(await sample(readPercent, side === 1));
    }
  }
  record(readPercent > 0 ? 'reads' : 'writes', 'µs', { without: samples[0], with: samples[1] });
  const cells = samples.map(
    (one) => `${formatNumber(median(one))} µs ±${Math.round(100 * spread(one))} %`,
  );
  const efficiency = median(samples[0].map((cost, round) => cost / samples[1][round]));
  console.log(`| ${title} | ${cells.join(' | ')} | ${efficiency.toFixed(2)} | ${GOAL} |`);
  if (efficiency < GOAL) process.exitCode = GOAL_MISSED;
}
