// Plays the Kubernetes StatefulSet controller with a typical ZooKeeper chart: server lines are
// rendered from the replica count at pod start, and a pod is ready when it answers ruok.
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fourLetterWord, freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { eventually } from '../lib/waiting.mjs';

export const patienceMs = 60_000;
const replicasMax = 5;

export class StatefulSet {
  #all = [];
  #template = { replicas: 0, image: 'quoll' };

  static async create(directory) {
    const set = new StatefulSet();
    for (let id = 1; id <= replicasMax; id++) {
      const line = `127.0.0.1:${await freePort()}:${await freePort()}`;
      const home = join(directory, `pod-${id}`);
      set.#all.push({ id, line, home, port: await freePort(), server: null });
    }
    return set;
  }

  get pods() {
    return this.#all.slice(0, this.#template.replicas);
  }

  /** Scales by `policy`, then restarts the remaining old pods from the highest ordinal down. */
  async apply(change, policy) {
    const before = this.pods;
    this.#template = { ...this.#template, ...change };
    const { replicas } = this.#template;
    const scaling = [
      ...this.pods.slice(before.length).map((pod) => () => this.start(pod)),
      ...before
        .slice(replicas)
        .reverse()
        .map((pod) => () => this.stop(pod)),
    ];
    if (policy === 'parallel') await Promise.all(scaling.map((step) => step()));
    else for (const step of scaling) await step();
    for (const pod of before.slice(0, replicas).reverse()) {
      await this.stop(pod);
      await this.start(pod);
    }
  }

  async loseVolume(pod) {
    await this.stop(pod, 'SIGKILL');
    rmSync(join(pod.home, 'data'), { recursive: true });
    await this.start(pod);
  }

  async start(pod) {
    // One replica runs standalone.
    const listed = this.pods.length > 1 ? this.pods : [];
    const lines = Object.fromEntries(listed.map(({ id, line }) => [`server.${id}`, line]));
    const config = writeConfig(pod.home, pod.port, { initLimit: 10, syncLimit: 5, ...lines });
    writeFileSync(join(pod.home, 'data/myid'), `${pod.id}\n`);
    pod.server = await startServer(this.#template.image, config, pod.port, { wait: false });
    const isReady = async () => (await this.ask(pod, 'ruok')) === 'imok';
    await eventually(`pod ${pod.id} is ready`, isReady, patienceMs);
  }

  async stop(pod, signal = 'SIGTERM') {
    pod.server.kill(signal);
    await eventually(`pod ${pod.id} stops`, () => pod.server.exit, patienceMs);
    assert.equal(pod.server.exit, signal === 'SIGTERM' ? 'code 0' : signal, `pod ${pod.id}`);
  }

  async ask(pod, word) {
    assert.equal(pod.server.exit, null, `pod ${pod.id} exited`);
    return (await fourLetterWord(pod.port, word)) ?? '';
  }

  async delete() {
    await Promise.all(this.#all.map(({ server }) => server?.stop(0)));
  }
}
