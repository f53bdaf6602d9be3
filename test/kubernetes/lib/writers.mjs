import { connect } from '../../../dist/client.js';
import { pauseMs } from '../../lib/waiting.mjs';
import { until } from './control-plane.mjs';

/** While a scenario waits for writes, and while it waits for anything else. */
const FAST_PERIOD_MS = 200;
const SLOW_PERIOD_MS = 1_000;

export async function withClient(pod, work) {
  const limits = { connectTimeoutMs: 2_000, requestTimeoutMs: 4_000, closeTimeoutMs: 200 };
  const zk = await connect(`${pod.ip}:2181`, limits);
  try {
    return await work(zk);
  } finally {
    await zk.close();
  }
}

/** One writer per pod, so that a pod which serves a second history acknowledges writes. */
export class Writers {
  acknowledged = [];
  #attempts = 0;
  #wanted = 0;
  #writers = new Map();

  constructor(kubelet) {
    this.timer = setInterval(() => {
      for (const pod of kubelet.pods) {
        if (!pod.process || this.#writers.has(pod)) continue;
        const write = withClient(pod, (zk) => this.#write(zk, pod)).catch(() => {});
        this.#writers.set(
          pod,
          write.then(() => this.#writers.delete(pod)),
        );
      }
    }, 500);
  }

  async #write(zk, pod) {
    while (this.timer && pod.process) {
      const name = `w${this.#attempts++}`;
      await zk.create(`/${name}`, '');
      this.acknowledged.push(name);
      const periodMs = this.acknowledged.length < this.#wanted ? FAST_PERIOD_MS : SLOW_PERIOD_MS;
      // The writers send at the same moments, so their writes meet and share a round of consensus.
      await pauseMs(periodMs - (Date.now() % periodMs));
    }
  }

  progress(count = 10) {
    const wanted = this.acknowledged.length + count;
    this.#wanted = wanted;
    return until('writes are acknowledged', () => this.acknowledged.length >= wanted);
  }

  /** Resolves with the acknowledged writes that `pod` lacks. */
  async lostOn(pod) {
    const expected = [...this.acknowledged];
    const list = (zk) => zk.sync('/').then(() => zk.getChildren('/'));
    const read = () => withClient(pod, list).catch(() => null);
    const names = new Set(await until(`${pod.name} answers`, read));
    return expected.filter((name) => !names.has(name));
  }

  async stop() {
    clearInterval(this.timer);
    this.timer = null;
    await Promise.all(this.#writers.values());
  }
}
