// A worker of test/durability on a session that moves: after each reconnect its tree must be what
// some prefix of its writes makes, which holds all that was acknowledged.
import { Worker } from '../../durability/lib/worker.mjs';
import { eventually } from '../../lib/waiting.mjs';
import { Client } from './client.mjs';

const settleMs = 30_000;
/** The writes of one beat. Full batches would leave a slow machine no time to start a server. */
const restingDepthMax = 2;

export class Loader extends Client {
  #worker;
  #pace;
  #depth = 0;

  constructor(ensemble, home, name, random, pace, timeoutMs) {
    super(ensemble, home, { name: `worker ${name}`, timeoutMs });
    this.#worker = new Worker(name, random);
    this.#pace = pace;
  }

  get worker() {
    return this.#worker;
  }

  async onAttached(isFirst) {
    if (isFirst) {
      await this.#worker.start(this.connection);
      void this.#loadAtEachBeat();
      return;
    }
    this.#worker.attached(this.connection);
    await this.#worker.recover();
    this.isBusy = false;
    this.#load();
  }

  startLoad(depth) {
    this.#depth = depth;
    this.#load();
  }

  #load() {
    if (this.#depth === 0 || this.connection.isClosed || this.isBusy) return;
    const depth = this.#pace.isFull ? this.#depth : Math.min(this.#depth, restingDepthMax);
    this.#worker.startLoad(depth, () => this.#pace.isFull);
  }

  async #loadAtEachBeat() {
    while (!this.isOver) {
      this.#load();
      await this.#pace.beat();
    }
  }

  /** Every write is answered, or its fate found out. */
  async stopLoad() {
    this.#depth = 0;
    this.#worker.stopLoad();
    const isSettled = () =>
      this.failure !== null ||
      this.#worker.failure !== null ||
      (!this.connection.isClosed && !this.isBusy && this.#worker.pendingCount === 0);
    await eventually(`${this.name} has all answers`, isSettled, settleMs);
    this.failure ??= this.#worker.failure;
  }

  async verify() {
    if (this.failure === null) await this.#worker.recover();
  }
}
