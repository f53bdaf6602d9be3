import { Prng } from '../../base/prng.ts';
import { NetworkWorld, SimNetwork } from '../../io/memory/network.ts';
import { SimProcess } from '../../io/memory/process.ts';
import { ProcessClock } from '../../io/memory/process-clock.ts';
import { World } from '../../io/memory/world.ts';
import { NodeChecksums } from '../../io/node/checksums.ts';
import { NodeSecrets } from '../../io/node/secrets.ts';
import { Actor } from '../actor.ts';
import { SimClient } from '../client.ts';
import { Cluster, type ClusterOptions } from '../cluster.ts';
import { History } from '../history.ts';
import type { SimServer } from '../server.ts';

export const FORMED_US = 2_000_000;
export const CLIENT_TIMEOUT_MS = 4_000;

/** An ensemble of simulated machines, and its clients. */
export class Bench {
  readonly world: World = new World(1);
  readonly cluster: Cluster;
  readonly network: NetworkWorld = new NetworkWorld(this.world);

  constructor(size: number, lines: readonly string[] = [], options: Partial<ClusterOptions> = {}) {
    const platform = { checksums: new NodeChecksums(), hashes: new NodeSecrets() };
    this.cluster = new Cluster(
      { world: this.world, network: this.network, ...platform },
      {
        size,
        observers: 0,
        spares: 0,
        lines,
        ownLines: [],
        setup: { messageSizes: { retainBytes: 100_000, chunkBytes: 20_000 } },
        clockRates: [],
        forgetfulDisks: false,
        gossip: false,
        ...options,
      },
    );
    this.cluster.start();
  }

  client(name: string, server: SimServer, timeoutMs: number = CLIENT_TIMEOUT_MS): Actor {
    const { world, network } = this;
    const process = new SimProcess(world, name);
    const client = new SimClient({
      name,
      clock: new ProcessClock(process, { wallAheadMs: 0, rate: 1 }),
      network: new SimNetwork(process, network.addHost(name)),
      prng: new Prng(1),
      servers: this.cluster.peers.filter(({ host }) => host === server.name),
      timeoutMs,
      history: new History(),
      isCareless: false,
      auth: null,
      nowUs: () => world.nowUs,
      appliedSlotOf: () => 0,
    });
    return new Actor(client, new Prng(1));
  }
}
