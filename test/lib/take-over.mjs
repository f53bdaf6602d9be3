// Three ZooKeeper servers, and the commands with which an operator replaces them by Quoll.

import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { quoll } from './commands.mjs';
import { freePort, startServer, writeConfig } from './servers.mjs';
import { eventually } from './waiting.mjs';

export class TakeOver {
  /** `settings(machine)` adds to zoo.cfg. Both servers get `flags`; only ZooKeeper gets `jvm`. */
  static async create(
    directory,
    { kind = 'zookeeper', settings = () => ({}), flags = [], jvm, data },
  ) {
    const lines = { initLimit: 30, syncLimit: 15 };
    const machines = [];
    for (const id of [1, 2, 3]) {
      lines[`server.${id}`] = `127.0.0.1:${await freePort()}:${await freePort()}`;
      machines.push({
        id,
        home: `${directory}/${id}`,
        port: await freePort(),
        securePort: await freePort(),
      });
    }
    for (const machine of machines) {
      rmSync(machine.home, { recursive: true, force: true });
      machine.config = writeConfig(machine.home, machine.port, { ...lines, ...settings(machine) });
      if (data !== undefined) cpSync(data, `${machine.home}/data`, { recursive: true });
      writeFileSync(`${machine.home}/data/myid`, `${machine.id}\n`);
    }
    const env = { ...process.env, SERVER_JVMFLAGS: flags.join(' ') };
    const site = Object.assign(new TakeOver(), {
      machines,
      kind,
      env,
      jvmFlags: [...jvm, ...flags],
    });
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
    const options = { jvmFlags: this.jvmFlags, wait, startTimeoutMs: 120_000 };
    machine.zooKeeper = await startServer(this.kind, machine.config, machine.port, options);
    return machine.zooKeeper;
  }

  run(command) {
    return this.each(({ config }) => quoll([command, config], { env: this.env }));
  }

  startQuoll(flag) {
    return this.each(async (machine) => {
      const options = {
        args: [flag],
        env: this.env,
        logPath: `${machine.home}/quoll.log`,
        wait: false,
      };
      machine.quoll = await startServer('quoll', machine.config, machine.port, options);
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
    await this.startQuoll('--preload');
    await this.logged('preloaded');
    await this.run('cutover');
  }

  /** Returns the milliseconds from SIGTERM to ZooKeeper until every Quoll server serves. */
  async cutOver() {
    const startedMs = performance.now();
    await this.each(({ zooKeeper }) => zooKeeper.stop());
    if (this.machines[0].quoll === undefined) await this.startQuoll('--take-over');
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
