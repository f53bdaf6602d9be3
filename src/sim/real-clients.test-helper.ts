import type { Client } from '../client/client.ts';
import { type ClientOptions, openClient } from '../client/open.ts';
import { NetworkWorld, SimNetwork } from '../io/memory/network.ts';
import { SimProcess } from '../io/memory/process.ts';
import { ProcessClock } from '../io/memory/process-clock.ts';
import { World } from '../io/memory/world.ts';
import { NodeChecksums } from '../io/node/checksums.ts';
import { NodeSecrets } from '../io/node/secrets.ts';
import { Cluster } from './cluster.ts';
import { drawOptions, type Options } from './options.ts';

/** Only a stalled test takes this long. */
const PATIENCE_MS = 120_000;

/**
 * Simulated servers, three by default, and instances of the real client, each on its own host. A
 * seed determines the whole run.
 */
export class SimulatedEnsemble {
  readonly world: World;
  readonly cluster: Cluster;
  readonly network: NetworkWorld;
  /** The clients' processes, in order of creation. */
  readonly processes: SimProcess[] = [];

  constructor(seed: number, said: Partial<Options> = {}) {
    this.world = new World(seed);
    this.network = new NetworkWorld(this.world);
    const platform = { checksums: new NodeChecksums(), hashes: new NodeSecrets() };
    const surroundings = { world: this.world, network: this.network, ...platform };
    const alone = { servers: 3, observers: 0, spares: 0, joined: 0, ownLines: [], sealed: false };
    const options = drawOptions(seed, { ...alone, ...said });
    const { retainBytes, chunkBytes } = options;
    const setup = { messageSizes: { retainBytes, chunkBytes } };
    this.cluster = new Cluster(surroundings, { ...options, size: options.servers, setup });
    this.cluster.start();
  }

  /** A client on a host that has its name; its clock runs at `rate`. It knows only `hosts`. */
  client(name: string, options: ClientOptions = {}, rate = 1, hosts?: readonly string[]): Client {
    const process = new SimProcess(this.world, name);
    this.processes.push(process);
    const world = {
      network: new SimNetwork(process, this.network.addHost(name)),
      clock: new ProcessClock(process, { wallAheadMs: 0, rate }),
      diagnostics: null,
      seed: this.world.prng.u32(),
    };
    const servers = this.cluster.peers
      .filter(({ host }) => hosts?.includes(host) ?? true)
      .map(({ host, port }) => `${host}:${port}`);
    return openClient(servers.join(), options, world);
  }

  /** SIGKILL to the process of a client; its kernel closes the connections. */
  kill(name: string): void {
    const host = this.network.find(name);
    const process = this.processes.find((one) => one.name === name);
    if (host === null || process === undefined) throw new Error(`there is no client ${name}`);
    process.kill();
    this.network.closeAllOf(process, host);
  }

  /** Lets time pass until the promise is settled. */
  async until<T>(promise: Promise<T>, limitMs: number = PATIENCE_MS): Promise<T> {
    let isSettled = false;
    const settled = (): void => {
      isSettled = true;
    };
    promise.then(settled, settled);
    await this.world.run(limitMs * 1_000, () => isSettled);
    if (!isSettled) throw new Error(`not settled within ${limitMs} ms of virtual time`);
    return promise;
  }

  async pass(ms: number): Promise<void> {
    await this.world.run(ms * 1_000);
  }
}
