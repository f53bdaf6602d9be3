// An ensemble whose sites are a round trip apart. Clients reach every server without delay.
import { Ensemble } from '../../test/lib/ensemble.mjs';
import { eventually } from '../../test/lib/waiting.mjs';
import { measureGap } from '../lib/failover.mjs';

const START_MS_MAX = 120_000;
const POLL_MS = 200;

/**
 * Each voter has its own site, unless there are observers: then the voters share one site, and the
 * observers another. `places` maps each column of the table to the role of the client's server.
 */
export const LAYOUTS = {
  three: { voters: 3, observers: 0, places: { leader: 'leader', followerOf3: 'follower' } },
  five: { voters: 5, observers: 0, places: { followerOf5: 'follower' } },
  observers: { voters: 3, observers: 4, places: { observer: 'observer' } },
};

const idsFrom = (first, length) => Array.from({ length }, (_, i) => first + i);

export class MultiSiteEnsemble {
  #program;
  #roundTripMs;
  #voters;
  #observers;
  #ensemble = null;

  constructor(program, { voters, observers }, roundTripMs) {
    this.name = program.name;
    this.#program = program;
    this.#roundTripMs = roundTripMs;
    this.#voters = idsFrom(1, voters);
    this.#observers = idsFrom(voters + 1, observers);
  }

  get observers() {
    return this.#observers.map((id) => this.#ensemble.member(id));
  }

  /** Quoll's observers are dynamic, and so need a key. ZooKeeper's have server lines. */
  async create() {
    const voters = this.#voters;
    const observers = this.#observers;
    const joined = this.name === 'quoll' ? observers.length : 0;
    const sites = observers.length > 0 ? [voters, observers] : [];
    this.#ensemble = await Ensemble.create(`sites-${this.name}`, {
      size: voters.length + observers.length - joined,
      observers,
      joined,
      sealed: joined > 0,
      kind: this.#program.kind,
      launchOf: ({ directory }) => this.#program.launchOptions(directory),
      isMeasured: true,
      network: { roundTripMs: this.#roundTripMs, sites },
    });
    if (observers.length > 0) await this.#ensemble.network.countBetween(voters, observers);
  }

  async start() {
    await this.#startAll(this.#voters);
    await this.#startAll(this.#observers);
  }

  async find(role) {
    if (role === 'observer') return this.observers[0];
    const leader = await this.#ensemble.leader();
    const follower = this.#voters.find((id) => id !== leader);
    return this.#ensemble.member(role === 'leader' ? leader : follower);
  }

  /** The bytes that have passed between the voters and the observers, in both directions. */
  farBytes() {
    return this.#ensemble.network.countedBytes();
  }

  /** The pauses in the writes of a follower's client when the leader is killed. */
  async timeFailovers(count) {
    const gapsMs = [];
    for (;;) {
      const leader = await this.find('leader');
      const { address } = await this.find('follower');
      const kill = () => leader.process.kill('SIGKILL');
      gapsMs.push((await measureGap([address], kill, { afterMs: 0, acksAfterMin: 3 })).gapMs);
      if (gapsMs.length === count) return gapsMs;
      await leader.process.exited;
      await this.#startAll([leader.id]);
    }
  }

  async stop() {
    await this.#ensemble?.stopAll();
  }

  removeFiles() {
    this.#ensemble.removeFiles();
  }

  async #startAll(ids) {
    await this.#ensemble.startAll(ids);
    for (const id of ids) {
      const what = `${this.name} server ${id} serves`;
      await eventually(what, () => this.#ensemble.roleOf(id), START_MS_MAX, POLL_MS);
    }
  }
}
