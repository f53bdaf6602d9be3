// How fast the clients of a scenario work. Full load matters when a fault strikes. While a scenario
// only waits, such as for a server to start, it would use all the CPU time that the machine has.
import { pauseMs } from '../../lib/waiting.mjs';

const slowBeatMs = 1000;

export class Pace {
  #isSlow = false;
  #holds;
  #beatMs;
  #beat = null;
  #wake = () => {};

  /** With `isAlwaysFull`, clients never rest. */
  constructor(isAlwaysFull, beatMs = 200) {
    this.#beatMs = beatMs;
    this.#holds = isAlwaysFull ? 1 : 0;
  }

  get isFull() {
    return this.#holds > 0;
  }

  /** Clients work without a rest until the promise `work` settles. */
  async fullDuring(work) {
    this.#holds += 1;
    this.#wake();
    try {
      return await work;
    } finally {
      this.#holds -= 1;
    }
  }

  /** Beats are rare until the promise `work` settles. Gaps between writes cannot be measured then. */
  async slowDuring(work) {
    this.#isSlow = true;
    try {
      return await work;
    } finally {
      this.#isSlow = false;
      this.#wake();
    }
  }

  /** Resolves at the next beat, or when full load begins. All clients share it, so their writes meet. */
  beat() {
    this.#beat ??= new Promise((done) => {
      this.#wake = done;
      void pauseMs(Math.max(this.#beatMs, this.#isSlow ? slowBeatMs : 0)).then(done);
    }).then(() => {
      this.#beat = null;
    });
    return this.#beat;
  }

  /** What a client awaits between two requests. */
  async rest() {
    if (!this.isFull) await this.beat();
  }
}
