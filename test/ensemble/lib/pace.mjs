// How fast the clients of a scenario work. Full load matters when a fault strikes. While a scenario
// only waits, such as for a server to start, it would use all the CPU time that the machine has.
import { pauseMs } from '../../lib/waiting.mjs';

export class Pace {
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

  /** Resolves at the next beat, or when full load begins. All clients share it, so their writes meet. */
  beat() {
    this.#beat ??= new Promise((done) => {
      this.#wake = done;
      void pauseMs(this.#beatMs).then(done);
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
