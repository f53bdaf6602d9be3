// Installs, scales, wipes and upgrades a StatefulSet under writes, without any manual command.
//   node test/statefulset/run.mjs [--policy ordered,parallel] [--only scale,upgrade]
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { connect } from '../../dist/client.js';
import { Report } from '../disk/lib/report.mjs';
import { buildRelease, releasedCommits, scratchDirectory } from '../lib/builds.mjs';
import { eventually, pauseMs } from '../lib/waiting.mjs';
import { patienceMs, StatefulSet } from './stateful-set.mjs';

const report = new Report();
const until = (what, condition) => eventually(what, condition, patienceMs, 100);

async function withClient({ port }, work) {
  const limits = { connectTimeoutMs: 1_000, requestTimeoutMs: 2_000, closeTimeoutMs: 200 };
  const zk = await connect(`127.0.0.1:${port}`, limits);
  try {
    return await work(zk);
  } finally {
    await zk.close();
  }
}

class Scenario {
  #acknowledged = [];
  #attempts = 0;
  #writers = new Map();
  #isOver = false;

  constructor(set, policy) {
    this.set = set;
    this.policy = policy;
  }

  async apply(change) {
    const rollout = this.set.apply(change, this.policy);
    for (const pod of this.set.pods) {
      if (!this.#writers.has(pod)) this.#writers.set(pod, this.#write(pod));
    }
    await rollout;
    await this.#verify(JSON.stringify(change));
  }

  /** Afterwards another pod is killed, so that writes need the vote of the replaced one. */
  async loseVolume() {
    const [first, second] = this.set.pods;
    await this.set.loseVolume(first);
    await this.#verify('lost volume');
    await this.set.stop(second, 'SIGKILL');
    await this.#progress();
    await this.set.start(second);
    await this.#verify('killed pod');
  }

  async end() {
    this.#isOver = true;
    await Promise.all(this.#writers.values());
    await this.set.delete();
  }

  /** One writer per pod, so that a pod which serves a second history acknowledges writes. */
  async #write(pod) {
    const write = async (zk) => {
      while (!this.#isOver) {
        const name = `w${this.#attempts++}`;
        await zk.create(`/${name}`, '');
        this.#acknowledged.push(name);
        await pauseMs(20);
      }
    };
    while (!this.#isOver) await withClient(pod, write).catch(() => pauseMs(50));
  }

  #progress() {
    const wanted = this.#acknowledged.length + 20;
    return until('writes are acknowledged', () => this.#acknowledged.length >= wanted);
  }

  async #verify(step) {
    const { pods } = this.set;
    for (const pod of pods) {
      await until(`${step}: pod ${pod.id} serves with ${pods.length} voters`, async () => {
        const conf = await this.set.ask(pod, 'conf');
        if (pods.length === 1) return conf.includes('clientPort=');
        return conf.match(/^server\.\d+=.*:participant/gm)?.length === pods.length;
      });
    }
    await this.#progress();
    const expected = [...this.#acknowledged];
    const list = (zk) => zk.sync('/').then(() => zk.getChildren('/'));
    for (const pod of pods) {
      const read = () => withClient(pod, list).catch(() => null);
      const names = new Set(await until(`pod ${pod.id} answers`, read));
      const lost = expected.filter((name) => !names.has(name));
      report.check(`${step}: pod ${pod.id} has every acknowledged write`, lost);
    }
    report.note(`${step}: ${expected.length} acknowledged writes`);
  }
}

const stories = {
  async scale(scenario) {
    for (const replicas of [1, 3, 5, 3]) await scenario.apply({ replicas });
    await scenario.loseVolume();
  },

  async upgrade(scenario) {
    // The first release can only be installed in parallel, so that policy tests it.
    const commit = releasedCommits.at(scenario.policy === 'parallel' ? 0 : -1);
    buildRelease(commit);
    await scenario.apply({ replicas: 3, image: `released-${commit}` });
    await scenario.apply({ image: 'quoll' });
    await scenario.loseVolume();
    await scenario.apply({ replicas: 5 });
  },
};

const { values } = parseArgs({
  options: {
    policy: { type: 'string', default: 'ordered,parallel' },
    only: { type: 'string', default: Object.keys(stories).join(',') },
  },
});
report.endWithin(900);
for (const name of values.only.split(',')) {
  assert(name in stories, `unknown story "${name}"; use scale or upgrade`);
  for (const policy of values.policy.split(',')) {
    assert(/^(ordered|parallel)$/.test(policy), `unknown policy "${policy}"`);
    await report.part(`${name}, ${policy}`, async () => {
      const directory = scratchDirectory('statefulset');
      report.progress(`logs stay in ${directory} after a failure`);
      const scenario = new Scenario(await StatefulSet.create(directory), policy);
      await stories[name](scenario).finally(() => scenario.end());
      rmSync(directory, { recursive: true });
    });
  }
}
process.exit(report.end());
