// Three ZooKeeper servers, and the commands with which an operator replaces them by Quoll.

import { cpSync, readFileSync, rmSync } from 'node:fs';
import { projectRoot } from './builds.mjs';
import { quoll } from './commands.mjs';
import { Ensemble } from './ensemble.mjs';
import { classPath, fetchKafka, kafkaJars } from './jars.mjs';
import { startJavaPeer } from './java-peer.mjs';
import { eventually } from './waiting.mjs';

export class TakeOver {
  /** `settings(machine)` adds to zoo.cfg. Both servers get `flags`; only ZooKeeper gets `jvm`. */
  static async create(directory, { kind = 'zookeeper', settings, flags = [], jvm, data }) {
    const ensemble = await Ensemble.create('take-over', {
      size: 3,
      directory,
      kind,
      jvmFlags: [...jvm, ...flags],
      shortLines: true,
      settings: { initLimit: 30, syncLimit: 15 },
      settingsOf: settings,
    });
    // Each member also holds its two processes, `zooKeeper` and `quoll`.
    const machines = [...ensemble.members.values()];
    for (const machine of machines) {
      rmSync(machine.directory, { recursive: true });
      if (data !== undefined) cpSync(data, machine.dataDirectory, { recursive: true });
      ensemble.configure(machine);
    }
    const env = { ...process.env, SERVER_JVMFLAGS: flags.join(' ') };
    const site = Object.assign(new TakeOver(), { ensemble, machines, kind, env });
    await site.each((machine) => site.startZooKeeper(machine));
    return site;
  }

  each(task) {
    return Promise.all(this.machines.map(task));
  }

  servers(port = 'port') {
    return this.machines.map((machine) => `127.0.0.1:${machine[port]}`).join();
  }

  async startZooKeeper(machine, wait = true) {
    machine.zooKeeper = await this.ensemble.start(machine.id, { wait, startTimeoutMs: 120_000 });
    return machine.zooKeeper;
  }

  run(command) {
    return this.each(({ configPath }) => quoll([command, configPath], { env: this.env }));
  }

  async startQuoll(machine, flag) {
    machine.quoll = await this.ensemble.start(machine.id, {
      kind: 'quoll',
      args: [flag],
      env: this.env,
      logPath: `${machine.directory}/quoll.log`,
      wait: false,
    });
  }

  logged(text) {
    const hasLogged = ({ logPath, exit }) => {
      const log = readFileSync(logPath, 'utf8');
      if (exit !== null) throw new Error(`Quoll exited with ${exit}:\n${log}`);
      return log.includes(text);
    };
    return this.each((machine) => eventually(text, () => hasLogged(machine.quoll), 600_000));
  }

  /** How many servers had to fetch a snapshot. */
  get fetches() {
    const logs = this.machines.map((machine) => readFileSync(machine.quoll.logPath, 'utf8'));
    return logs.filter((log) => log.includes('receiving snapshot')).length;
  }

  async preload() {
    await this.each((machine) => this.startQuoll(machine, '--preload'));
    await this.logged('preloaded');
    await this.run('cutover');
  }

  /** Returns the milliseconds from SIGTERM to ZooKeeper until every Quoll server serves. */
  async cutOver() {
    const startedMs = performance.now();
    await this.each(({ zooKeeper }) => zooKeeper.stop());
    if (this.machines[0].quoll === undefined) {
      await this.each((machine) => this.startQuoll(machine, '--take-over'));
    }
    await this.logged(' serves ');
    return Math.round(performance.now() - startedMs);
  }

  stop() {
    return this.each((machine) => Promise.all([machine.quoll?.stop(), machine.zooKeeper.stop()]));
  }
}

/** Creates sequential znodes until `stop`, which returns the acknowledged names. */
export function keepWriting(client, parent) {
  const names = [];
  let isStopped = false;
  const write = async () => {
    while (!isStopped) {
      const path = await client.create(`${parent}/n-`, '', { sequential: true }).catch((error) => {
        if (error.name !== 'ConnectionLossError') throw error;
      });
      if (path !== undefined) names.push(path.slice(parent.length + 1));
    }
  };
  const done = Promise.all([write(), write()]);
  return {
    progress() {
      const wanted = names.length + 20;
      return eventually('writes succeed', () => names.length >= wanted, 60_000);
    },
    async stop() {
      isStopped = true;
      await done;
      return names;
    },
  };
}

/** The JVM of test/take-over/Workload.java, with the system properties `properties`. */
export async function startWorkload(directory, properties) {
  await fetchKafka();
  const curator = classPath(['curator-client', 'curator-framework', 'curator-recipes', 'guava']);
  const jars = `${projectRoot}/test/interop/kafka:${kafkaJars}/*:${curator}`;
  return startJavaPeer('../take-over/Workload', directory, jars, properties);
}

/** Every znode below `roots` that a session owns, with its stat and ACL. */
export async function ephemeralsBelow(client, roots) {
  await client.sync('/');
  const found = {};
  for (const root of roots) {
    for await (const path of client.walk(root)) {
      const { acl, stat } = await client.getACL(path);
      if (stat.ephemeralOwner !== 0n) found[path] = { acl, stat };
    }
  }
  return found;
}
