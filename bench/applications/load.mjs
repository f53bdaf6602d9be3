// Runs a mix at a fixed rate.
import { sleep } from '../lib/processes.mjs';
import { clickhouse } from './clickhouse.mjs';
import { kafka } from './kafka.mjs';
import { pinot } from './pinot.mjs';
import { pulsar } from './pulsar.mjs';
import { MixSessions } from './sessions.mjs';
import { solr } from './solr.mjs';

/**
 * From the smallest tree to the largest. `prepare(sessions, scaled)` builds a mix's tree, and
 * returns the function that runs step number `i`. No step makes the tree larger for long.
 */
export const MIXES = { solr, clickhouse, kafka, pulsar, pinot };

/** A step may use what an earlier one wrote, if that began at least this many steps before it. */
const STEPS_IN_FLIGHT_MAX = 8;
/** A scaled-down queue or table still outlasts the steps in flight. */
const COUNT_MIN = 100;

export class MixLoad {
  #step;
  #begun = 0;

  /** `scale` multiplies the number of znodes. */
  static async prepare(name, ports, scale = 1) {
    const sessions = new MixSessions(ports);
    const scaled = (count) => Math.max(COUNT_MIN, Math.round(count * scale));
    try {
      return new MixLoad(MIXES[name], sessions, await MIXES[name].prepare(sessions, scaled));
    } catch (error) {
      sessions.drop();
      throw error;
    }
  }

  constructor(mix, sessions, step) {
    this.mix = mix;
    this.sessions = sessions;
    this.#step = step;
  }

  /**
   * Starts steps at `speed` times the mix's rate until `isDone(steps, seconds)`, and waits for
   * them. If the servers fall behind, the steps start late.
   */
  async run(isDone, speed = 1, stepsInFlight = STEPS_IN_FLIGHT_MAX) {
    const { sessions } = this;
    const everyMs = 1_000 / (this.mix.stepsPerSecond * speed);
    const startedMs = performance.now();
    const elapsedMs = () => performance.now() - startedMs;
    const flights = [];
    for (let i = 0; sessions.failure === null && !isDone(i, elapsedMs() / 1_000); i++) {
      if (flights.length === stepsInFlight) await flights.shift();
      if (i * everyMs > elapsedMs()) await sleep(i * everyMs - elapsedMs());
      flights.push(sessions.track(this.#step(this.#begun++)));
    }
    await sessions.settled();
  }
}
