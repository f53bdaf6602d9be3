// An ensemble of `test/lib` that the benchmarks can use in place of one server of `servers.mjs`.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Ensemble } from '../../test/lib/ensemble.mjs';
import { eventually } from '../../test/lib/waiting.mjs';
import { untilAnswered } from './client.mjs';
import { Program } from './servers.mjs';

const SETTLE_TIMEOUT_MS = 60_000;
const POLL_MS = 50;

export class OwnEnsemble {
  members = [];
  #ensemble = null;
  #options;

  /** `settingsOf(member)` and `envOf(member)` add to zoo.cfg and to the environment. */
  constructor(name, root, directory, size, { settingsOf, envOf, ...peer } = {}) {
    const program = new Program(name, root, peer);
    const launchOf = (member) => program.launchOptions(member.directory, envOf?.(member));
    const files = { directory, settingsOf, shortLines: true, isMeasured: true };
    this.name = name;
    this.program = program;
    this.#options = { size, kind: program.kind, launchOf, ...files };
  }

  get pids() {
    return this.members.filter((one) => one.isRunning).map((one) => one.process.child.pid);
  }

  get isRunning() {
    return this.members.length > 0 && this.members.every((member) => member.isRunning);
  }

  /** Of all members, followers first: where the roles lie differs from run to run, this does not. */
  get address() {
    return this.ordered.map((member) => member.address).join(',');
  }

  wipe() {
    rmSync(this.#options.directory, { recursive: true, force: true });
  }

  async start(path) {
    const started = performance.now();
    this.#ensemble = await Ensemble.create(this.name, this.#options);
    this.members = [...this.#ensemble.members.values()];
    for (const member of this.members) await this.spawn(member);
    await this.settled(path);
    this.version = await this.program.readVersion(this.leader.port);
    return performance.now() - started;
  }

  spawn(member) {
    return this.#ensemble.start(member.id);
  }

  /** Returns once one leads, all others follow it, and each has answered a getData of `path`. */
  async settled(path = '/') {
    const findLeader = async () => {
      const roles = await Promise.all(this.members.map(({ id }) => this.#ensemble.roleOf(id)));
      const followers = roles.filter((role) => role === 'follower');
      const leader = roles.indexOf(roles.length === 1 ? 'standalone' : 'leader');
      return followers.length === roles.length - 1 && this.members[leader];
    };
    const what = `the ${this.name} servers have a leader`;
    this.leader = await eventually(what, findLeader, SETTLE_TIMEOUT_MS, POLL_MS);
    this.ordered = this.members.filter((member) => member !== this.leader).concat(this.leader);
    for (const member of this.members)
      await untilAnswered(member.port, path, () => member.isRunning);
  }

  /** Ensembles stay awake: one that was stopped would have to elect a leader before it serves. */
  pause() {}

  async resume() {
    await this.settled();
  }

  /** Ends a member, whatever became of it, and starts it again on what it had written. */
  async restart(member) {
    await this.stopMember(member, 'SIGKILL');
    await this.spawn(member);
    await this.settled();
  }

  stopMember(member, signal) {
    return this.#ensemble.kill(member.id, signal);
  }

  async stop(signal) {
    await this.#ensemble?.killAll(signal);
  }
}

/**
 * Calls `work` with a running ensemble of each system, whose data is in `parent` meanwhile. A system
 * is a name, or an object with `name` and `settingsOf`.
 */
export async function withEnsembles(systems, { root, parent, size }, work) {
  mkdirSync(parent, { recursive: true });
  const directory = mkdtempSync(join(parent, 'bench-ensembles-'));
  const ensembles = systems.map((system, i) => {
    const { name = system, settingsOf } = system;
    return new OwnEnsemble(name, root, join(directory, `${name}-${i}`), size, { settingsOf });
  });
  try {
    for (const ensemble of ensembles) await ensemble.start('/');
    await work(ensembles);
  } finally {
    for (const ensemble of ensembles) await ensemble.stop('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  }
}
