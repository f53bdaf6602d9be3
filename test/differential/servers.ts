import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { scratchDirectory } from '../lib/builds.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import type { Address } from './link.ts';

/** Starts the servers to be compared, on free loopback ports, and ends those it started. */

export interface Server {
  readonly address: Address;
  /** Ends it and starts it again with an empty data directory. */
  restart(): Promise<void>;
  stop(): Promise<void>;
}

/**
 * `HOST:PORT` of a server that runs, or one to start: `quoll`, `quoll=FILE` for another bundle than
 * dist/quoll.cjs, `quoll-3` for an ensemble of three that is asked through a follower,
 * `released`, `zookeeper-3.10.0`, `zookeeper-3.8`.
 */
export async function serverFor(what: string, settings: Settings): Promise<Server> {
  const address = /^(.+):(\d+)$/.exec(what);
  if (address === null) {
    const [kind = '', binary = 'dist/quoll.cjs'] = what.split(/=(.*)/);
    const size = /^quoll-([2-9])$/.exec(kind)?.[1];
    const all = { ...COMMON, ...settings };
    const server = await (size
      ? ensembleOf(Number(size), binary, all)
      : standalone(kind, binary, all));
    await server.restart();
    return server;
  }
  const [, host, port] = address;
  const nothing = (): Promise<void> => Promise.resolve();
  const running = { host: String(host), port: Number(port) };
  return { address: running, restart: nothing, stop: nothing };
}

export type Settings = Readonly<Record<string, string>>;

/** Nothing expires or is reaped by itself: lock-step mode needs every zxid to have its cause. */
export const STILL: Settings = {
  tickTime: '2000',
  minSessionTimeout: '30000',
  maxSessionTimeout: '600000',
  'znode.container.checkIntervalMs': '86400000',
};

/** Sessions expire and empty containers go within a second. */
export const BRISK: Settings = {
  tickTime: '200',
  minSessionTimeout: '400',
  maxSessionTimeout: '60000',
  'znode.container.checkIntervalMs': '300',
};

const COMMON: Settings = { enforceQuota: 'true', forceSync: 'no', preAllocSize: '4096' };

/** ZooKeeper reads these from JVM properties only. */
const JVM_ONLY = /^znode\./;

// The launcher kills its servers on exit, and a signal alone runs no exit handler.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));

async function standalone(kind: string, binary: string, settings: Settings): Promise<Server> {
  const port = await freePort();
  const folder = scratchDirectory(`differential-${kind}`);
  const properties = Object.entries(settings).filter(([key]) => JVM_ONLY.test(key));
  const definitions = properties.map(([key, value]) => `-D${key}=${value}`);
  const jvmFlags = ['-Xmx512m', ...definitions];
  let server: Awaited<ReturnType<typeof startServer>> | undefined;
  async function killAndRemove(path: string): Promise<void> {
    server?.kill('SIGKILL');
    await server?.exited;
    rmSync(path, { recursive: true, force: true });
  }
  return {
    address: { host: '127.0.0.1', port },
    async restart() {
      await killAndRemove(join(folder, 'data'));
      const config = writeConfig(folder, port, settings);
      server = await startServer(kind, config, port, { binary, jvmFlags });
    },
    stop: () => killAndRemove(folder),
  };
}

let ensembleCount = 0;

/** An ensemble, reached through one of its followers. */
async function ensembleOf(size: number, binary: string, settings: Settings): Promise<Server> {
  ensembleCount += 1;
  const ensemble = await Ensemble.create(`differential-${ensembleCount}`, {
    size,
    binary,
    settings,
  });
  const address = { host: '127.0.0.1', port: 0 };
  return {
    address,
    async restart() {
      await ensemble.stopAll();
      for (const id of ensemble.ids) ensemble.wipe(id);
      await ensemble.startAll();
      address.port = ensemble.port((await ensemble.followers()).at(-1));
    },
    async stop() {
      await ensemble.stopAll();
      ensemble.removeFiles();
    },
  };
}
