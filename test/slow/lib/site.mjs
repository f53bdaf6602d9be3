// The ensemble and the clients of one run of a scenario.
import assert from 'node:assert/strict';
import { Ensemble } from '../../lib/ensemble.mjs';
import { eventually, pauseMs, waitFor } from '../../lib/waiting.mjs';
import { ACTIONS, ROUTES } from './actions.mjs';
import { Clients } from './clients.mjs';
import { limitCpu, usedMs } from './cpu-limit.mjs';
import { combine } from './records.mjs';

const SETTINGS = { tickTime: 2_000, initLimit: 10, syncLimit: 5, maxSessionTimeout: 400_000 };
const ZOOKEEPER_FLAGS = ['-Xmx1g'];
const START_MS_MAX = 180_000;
/** A fault can have effects after every client has worked again, such as a late election. */
const AFTERMATH_MS = 3_000;
let sites = 0;

export class Site {
  ensemble = null;
  clients = new Clients();
  /** The servers' ids, with the first leader first. */
  ids = [];
  /** The id of the server that the scenario strikes, if it strikes only one. */
  faulty;
  watchers = [];
  #scenario;
  #condition;
  #cpuLimits = [];
  /** The CPU time that a server has needed to start, as a measure of the machine's speed. */
  #startCpuMs = 0;

  /** `limitMs` is how long clients and servers may take to recover after a step. */
  constructor(scenario, limitMs) {
    this.#scenario = scenario;
    this.#condition = scenario.condition ?? {};
    this.limitMs = limitMs;
  }

  /** `kind` is as in `startServer`. Delay, loss and slow disks apply from the start. */
  async start(kind) {
    const { name, settings, hasTls } = this.#scenario;
    const { roundTripMs, lossPercent, syncMs } = this.#condition;
    const ensemble = await Ensemble.create(`${++sites}-${name}`, {
      size: 3,
      kind,
      jvmFlags: ZOOKEEPER_FLAGS,
      settings: { ...SETTINGS, ...settings },
      network: { roundTripMs },
      slowDisks: true,
      quorumTls: hasTls,
    });
    this.ensemble = ensemble;
    if (lossPercent) await ensemble.network.lose(ROUTES.servers(ensemble), lossPercent);
    if (this.#scenario.hasSidecars) await this.#addSidecars();
    if (syncMs) for (const id of ensemble.ids) ensemble.disks.delay(id, syncMs);
    for (const id of ensemble.ids) await ensemble.start(id, { wait: false });
    const areServing = async () => (await this.#notServing(ensemble.ids)).length === 0;
    await eventually('all servers serve', areServing, START_MS_MAX, 500);
    this.#startCpuMs = usedMs(ensemble.member(ensemble.ids[0]).process.child.pid);
    await this.#findRoles();
    const members = this.ids.map((id) => ensemble.member(id));
    await this.clients.open(ensemble.directory, members, this.#scenario);
    assert.ok(await this.clients.probe(START_MS_MAX), 'the clients did not start');
  }

  /** Returns a result for each step that has a title. */
  async run() {
    if (this.#scenario.isUntimed) await this.#findRoles();
    else await this.#checkStart();
    await this.#limit();
    await this.clients.collect();
    const results = [];
    for (const step of this.#scenario.steps) {
      const result = await this.#runStep(step);
      if (step.title === undefined) continue;
      if (results.length === 0) await this.#checkCondition(result);
      results.push(result);
    }
    return results;
  }

  async stop() {
    for (const limit of this.#cpuLimits) limit.end();
    await this.clients.stop();
    await this.ensemble?.stopAll();
  }

  async #findRoles() {
    const leader = await this.ensemble.leader(START_MS_MAX);
    this.ids = [leader, ...this.ensemble.ids.filter((id) => id !== leader)];
    this.faulty = { leader, follower: this.ids[1] }[this.#scenario.faulty];
  }

  async #addSidecars() {
    const { ensemble } = this;
    for (const id of ensemble.ids) {
      const peers = ensemble.ids.filter((one) => one !== id).map((one) => ensemble.member(one));
      const targets = peers.flatMap(({ host, quorumPort, electionPort }) =>
        [quorumPort, electionPort].map((port) => ({ host, port })),
      );
      await ensemble.network.addSidecar(id, targets);
    }
  }

  /** On a busy machine, the leader or a client may have moved before the scenario begins. */
  async #checkStart() {
    assert.equal(await this.ensemble.roleOf(this.ids[0]), 'leader', 'the leader changed too early');
    // Under a lasting condition, a client's first handshake can time out on any machine.
    if (this.#scenario.condition !== undefined) return;
    for (const id of this.ids) {
      const expected = this.clients.countOn(id);
      const sessions = (await this.ensemble.ask(id, 'cons'))?.match(/sid=0x/g)?.length;
      assert.equal(sessions, expected, `server ${id} has ${sessions} of its ${expected} clients`);
    }
  }

  async #limit() {
    const { mbit, cpuShare, starvedStartMs } = this.#condition;
    const share = starvedStartMs === undefined ? cpuShare : this.#startCpuMs / starvedStartMs;
    for (const id of this.ids) {
      if (mbit) await this.ensemble.network.limitBandwidth(id, mbit);
      if (cpuShare) this.#cpuLimits.push(limitCpu(this.ensemble.member(id).process, share));
    }
  }

  async #checkCondition({ groups }) {
    const { mbit, cpuShare, roundTripMs, lossPercent, syncMs } = this.#condition;
    const { network, disks } = this.ensemble;
    const [leader] = this.ids;
    const writeMs = combine(groups).writeGapMs - this.#scenario.pauseMs;
    if (mbit) assert.ok((await network.throttledPackets(leader)) > 0, 'no packet was throttled');
    const wasStopped = this.#cpuLimits.some(({ stops }) => stops > 0);
    if (cpuShare) assert.ok(wasStopped, 'no server was ever stopped');
    if (roundTripMs) assert.ok(writeMs >= roundTripMs, 'no packet was delayed');
    if (lossPercent) assert.ok((await network.droppedPackets()) > 0, 'no packet was dropped');
    if (syncMs) assert.ok(disks.delayedSyncs(leader) > 0, 'no sync was delayed');
  }

  async #runStep({ actions }) {
    const startedMs = performance.now();
    for (const [name, ...values] of actions) await ACTIONS[name](this, ...values);
    const actionsMs = Math.round(performance.now() - startedMs);
    const down = await this.#recover();
    const all = await this.clients.collect();
    // The servers count with the first group of their clients.
    for (const id of down) all.find((group) => group.id === id).unrecovered++;
    const isLeaderReplaced = (await this.ensemble.roleOf(this.ids[0])) !== 'leader';
    return { actionsMs, isLeaderReplaced, groups: this.#bySide(all) };
  }

  /** Waits until all clients and servers work again. Returns the servers that do not. */
  async #recover() {
    // A server that has ended by itself must count as not recovered.
    const ids = this.ids.filter((id) => this.ensemble.member(id).process.exit !== 'SIGKILL');
    const areServing = async () => (await this.#notServing(ids)).length === 0;
    // The servers are asked last, because the questions would add to the load of a starved server.
    const settle = async () => {
      const untilMs = performance.now() + this.limitMs;
      if (!(await this.clients.probe(this.limitMs))) return false;
      return waitFor(areServing, untilMs - performance.now(), 500);
    };
    if (await settle()) {
      await pauseMs(AFTERMATH_MS);
      if (await settle()) return [];
    }
    return this.#notServing(ids);
  }

  async #notServing(ids) {
    const roles = await Promise.all(ids.map((id) => this.ensemble.roleOf(id)));
    return ids.filter((_, index) => roles[index] === null);
  }

  /** The long waits on a faulty server would hide what happens to the clients of the others. */
  #bySide(all) {
    const sides = this.faulty === undefined ? [false] : [false, true];
    return sides.flatMap((isFaulty) =>
      this.#scenario.sessionSeconds.map((sessionSeconds) => {
        const isPart = (group) =>
          group.sessionSeconds === sessionSeconds && (group.id === this.faulty) === isFaulty;
        return { isFaulty, sessionSeconds, ...combine(all.filter(isPart)) };
      }),
    );
  }
}
