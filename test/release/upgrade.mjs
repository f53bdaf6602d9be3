// A rolling upgrade from the previous release to dist/ under writes, and a rollback to it.
// No acknowledged write, session or watch event may be lost.
//   node test/release/upgrade.mjs [--only leader-last,leader-first,roll-back] [--seed N]
//        [--binary FILE] [--full-load]
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { Random } from '../durability/lib/random.mjs';
import { withCrowd } from '../ensemble/lib/scenario.mjs';
import { buildRelease, releasedLevel } from '../lib/builds.mjs';
import { testWithReport } from '../lib/report.mjs';
import { SEED } from '../lib/seed.mjs';
import { fourLetterWord } from '../lib/servers.mjs';
import { chosen } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { stableSettings } from './deployment.mjs';
import { populate, resume, syncedTree } from './tree.mjs';

const observers = [4, 5];
const options = {
  kind: 'released',
  size: 4,
  observers: [4],
  joined: 1,
  sealed: true,
  settings: stableSettings,
  // Progress is checked by each client being answered; speed is not the subject here.
  writes: 0,
};

function restart(scenario, title, id, kind, signal = 'SIGTERM') {
  const { ensemble } = scenario;
  return scenario.fault(`${title} ${id}`, {
    async strike() {
      assert.equal(await ensemble.kill(id, signal), signal === 'SIGTERM' ? 'code 0' : signal);
    },
    mend: () => ensemble.start(id, { kind }),
    untouched: [],
  });
}

const upgrade = (scenario, role, id) => restart(scenario, `upgrade ${role}`, id, 'quoll');

/** Version 0.11.0 would propose a higher feature level five seconds after its start. */
const LEVEL_RISES_WITHIN_MS = 7_000;

async function figure(ensemble, id, name) {
  const text = await fourLetterWord(ensemble.port(id), 'mntr');
  return Number(new RegExp(`^zk_${name}\t(\\d+)`, 'm').exec(text ?? '')?.[1]);
}

/** Waits until the feature level would have risen by itself. */
async function expectLevel(ensemble, level) {
  for (const id of ensemble.ids) {
    const hasWaited = async () => (await figure(ensemble, id, 'uptime')) > LEVEL_RISES_WITHIN_MS;
    await eventually(`server ${id} has run long enough`, hasWaited, 60_000, 500);
    assert.equal(await figure(ensemble, id, 'quoll_feature_level'), level);
  }
}

const orders = {
  /** A released leader serves upgraded observers and followers. */
  async 'leader-last'(scenario, leader, followers) {
    for (const id of observers) await upgrade(scenario, 'observer', id);
    for (const id of followers) await upgrade(scenario, 'follower', id);
    await upgrade(scenario, 'leader', leader);
  },

  /** An upgraded leader serves a released voter, which also catches up, and released observers. */
  async 'leader-first'(scenario, leader, [second, last]) {
    await upgrade(scenario, 'leader', leader);
    await upgrade(scenario, 'voter', second);
    await restart(scenario, 'crash and restart released voter', last, 'released', 'SIGKILL');
    await upgrade(scenario, 'voter', last);
    // The dynamic observer is last, so it alone would hold back a new feature level.
    for (const id of observers) await upgrade(scenario, 'observer', id);
  },

  /** The release opens the snapshots and logs that dist/ wrote. A rollback needs no preparation. */
  async 'roll-back'(scenario) {
    const { ensemble } = scenario;
    for (const id of ensemble.ids) await upgrade(scenario, 'server', id);
    await expectLevel(ensemble, releasedLevel);
    await populate(ensemble.port(1), '/upgraded');
    const upgraded = await syncedTree(ensemble.port(1), '/upgraded');
    for (const id of ensemble.ids) {
      await restart(scenario, 'roll back', id, 'released', id === 2 ? 'SIGKILL' : 'SIGTERM');
      assert.deepEqual(await syncedTree(ensemble.port(id), '/upgraded'), upgraded);
    }
    for (const id of ensemble.ids) await upgrade(scenario, 'released server', id);
  },
};

async function run(scenario, order) {
  const { ensemble, report } = scenario;
  const session = await populate(ensemble.port(1), '/before');
  const before = await syncedTree(ensemble.port(1), '/before');
  await order(scenario, await ensemble.leader(), await ensemble.followers());
  await restart(scenario, 'crash and restart leader', await ensemble.leader(), 'quoll', 'SIGKILL');
  const tree = await syncedTree(ensemble.port(1));
  for (const id of ensemble.ids) assert.deepEqual(await syncedTree(ensemble.port(id)), tree);
  assert.deepEqual(await syncedTree(ensemble.port(1), '/before'), before);
  assert.equal(String((await resume(ensemble.port(2), session)).sessionId), session.id);
  report.note(`all servers agree after ${scenario.crowd.ackedCount} acknowledged writes`);
}

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    seed: { type: 'string', default: String(SEED) },
    binary: { type: 'string', default: 'dist/quoll.cjs' },
    'full-load': { type: 'boolean', default: false },
  },
});
console.error(`seed ${values.seed}`);
buildRelease();
for (const name of chosen(values.only, Object.keys(orders))) {
  testWithReport(name, { timeout: 900_000 }, (report) => {
    const random = new Random(Number(values.seed));
    const context = { report, binary: values.binary, random, isFullLoad: values['full-load'] };
    return withCrowd(context, name, options, (scenario) => run(scenario, orders[name]));
  });
}
