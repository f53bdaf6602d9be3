// The clients of one scenario: at each server a worker with many writes under way, a probe with
// one, and an observer of that probe or another.
import { readTree } from '../../durability/lib/compare.mjs';
import { Random } from '../../durability/lib/random.mjs';
import { verifyShared } from '../../durability/lib/shared.mjs';
import { sequenceRoot, sharedRoot } from '../../durability/lib/worker.mjs';
import { eventually, waitUnderLoad } from '../../lib/waiting.mjs';
import { dialOne } from './dial.mjs';
import { Loader } from './loader.mjs';
import { Observer } from './observer.mjs';
import { Pace } from './pace.mjs';
import { Probe } from './probe.mjs';

export class Crowd {
  loaders = [];
  probes = [];
  observers = [];
  #ensemble;
  #random;
  #timeoutMs;
  #limitMs;

  constructor(ensemble, random, pace = new Pace(true), sessionTimeoutMs = undefined) {
    this.#timeoutMs = sessionTimeoutMs;
    // A client with a long session waits longer before it moves.
    this.#limitMs = Math.max(20_000, sessionTimeoutMs ?? 0);
    this.pace = pace;
    this.#ensemble = ensemble;
    this.#random = random;
  }

  get clients() {
    return [...this.loaders, ...this.probes, ...this.observers];
  }

  get ackedCount() {
    const writers = [...this.loaders.map(({ worker }) => worker), ...this.probes];
    return writers.reduce((sum, { ackedCount }) => sum + ackedCount, 0);
  }

  get reconnects() {
    return this.clients.reduce((sum, { reconnects }) => sum + reconnects, 0);
  }

  async open(ids = this.#ensemble.ids) {
    await this.openProbes(ids);
    for (const [index, id] of ids.entries()) {
      const seed = this.#random.between(1, 2 ** 31);
      this.loaders.push(
        new Loader(this.#ensemble, id, `w${id}`, new Random(seed), this.pace, this.#timeoutMs),
      );
      const { path } = this.probes[index];
      // At the next server: what is written here is read there.
      this.observers.push(
        new Observer(
          this.#ensemble,
          ids[(index + 1) % ids.length],
          path,
          this.pace,
          this.#timeoutMs,
        ),
      );
    }
    for (const client of [...this.loaders, ...this.observers]) {
      await this.#isUpToDate(client.home);
      await client.open();
    }
  }

  /** Only the clients that write one after the other. */
  async openProbes(ids = this.#ensemble.ids) {
    await this.#makeParents(ids[0]);
    for (const id of ids) {
      const probe = new Probe(this.#ensemble, id, `/probes/p${id}`, this.pace, this.#timeoutMs);
      this.probes.push(probe);
      await this.#isUpToDate(id);
      await probe.open();
    }
  }

  /** A follower may not have heard yet of what another client has just made. */
  async #isUpToDate(id) {
    const setup = await dialOne(this.#ensemble, id);
    await setup.sync();
    await setup.closeSession();
  }

  async #makeParents(id) {
    const setup = await dialOne(this.#ensemble, id);
    for (const path of ['/load', sharedRoot, sequenceRoot, '/probes']) {
      await setup.create(path);
    }
    await setup.closeSession();
  }

  start() {
    for (const loader of this.loaders) loader.startLoad(this.#random.between(1, 32));
    for (const probe of this.probes) probe.start();
  }

  /** Runs at full load until `count` more writes are acknowledged, and returns their rate. */
  async write(count, when) {
    const before = this.ackedCount;
    const startedMs = performance.now();
    const isEnough = () => this.ackedCount - before >= count;
    await this.pace.fullDuring(
      eventually(`${count} writes succeed ${when}`, isEnough, this.#limitMs),
    );
    return Math.round(((this.ackedCount - before) * 1000) / (performance.now() - startedMs));
  }

  /** Waits until each probe and worker has been answered again. */
  async allAnswered(limitMs = this.#limitMs) {
    const writers = [...this.loaders.map(({ worker }) => worker), ...this.probes];
    const before = writers.map(({ ackedCount }) => ackedCount);
    const waiting = () => writers.filter(({ ackedCount }, i) => ackedCount === before[i]);
    const isOver = () => this.failures().length > 0 || waiting().length === 0;
    if (await waitUnderLoad(isOver, limitMs)) return;
    const states = waiting().map(({ name, connection }) => {
      return `${name} (${connection.isClosed ? 'closed' : `${connection.pendingCount} pending`})`;
    });
    throw new Error(`not answered within ${limitMs} ms: ${states.join(', ')}`);
  }

  /** The longest gap that a client of one of these servers has seen since this was asked last. */
  takeGapMs(ids) {
    const gaps = this.probes.map((probe) => [probe.home, probe.takeGapMs()]);
    return Math.max(...gaps.filter(([home]) => ids.includes(home)).map(([, gap]) => gap));
  }

  failures() {
    return this.clients.map(({ failure }) => failure).filter((failure) => failure !== null);
  }

  /** Stops the load, and compares all that clients were told with all that is there. */
  async verify() {
    await Promise.all([...this.loaders, ...this.probes].map((writer) => stop(writer)));
    if (this.failures().length > 0) return this.failures();
    const reader = await this.#reader();
    for (const loader of this.loaders) await loader.verify();
    for (const probe of this.probes) await probe.verify(reader);
    for (const observer of this.observers) {
      const probe = this.probes.find(({ path }) => path === observer.path);
      await observer.verify(probe.zxids, reader);
    }
    const workers = this.loaders.map(({ worker }) => worker);
    const problems = await verifyShared(workers, reader);
    await reader.closeSession();
    return [...this.failures(), ...problems];
  }

  async #reader() {
    const seen = Math.max(...this.clients.map(({ lastZxid }) => lastZxid));
    const id = this.#random.pick(this.#ensemble.runningIds);
    const reader = await dialOne(this.#ensemble, id);
    await reader.sync();
    if (reader.lastZxid < seen) {
      throw new Error(`after sync server ${id} is at ${reader.lastZxid}, clients saw ${seen}`);
    }
    return reader;
  }

  /** Clients that have fled from their server go back to it. */
  async goHome() {
    for (const client of this.clients) {
      if (client.at === client.home) continue;
      await client.goHome();
    }
  }

  async tree(path, id) {
    const reader = await dialOne(this.#ensemble, id);
    await reader.sync();
    const tree = await readTree(reader, path);
    await reader.closeSession();
    return tree;
  }

  async close() {
    await Promise.all(this.clients.map((client) => client.close().catch(() => {})));
  }
}

function stop(writer) {
  return writer instanceof Loader ? writer.stopLoad() : writer.stop();
}
