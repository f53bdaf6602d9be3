import type { NetworkWorld } from '../../io/memory/network.ts';
import { NodeChecksums } from '../../io/node/checksums.ts';
import { NodeSecrets } from '../../io/node/secrets.ts';
import { Cluster, type ClusterOptions } from '../cluster.ts';

/** Three voters with exact clocks and honest disks, unless `options` differ. Not started yet. */
export function plainCluster(network: NetworkWorld, options: Partial<ClusterOptions>): Cluster {
  const platform = { checksums: new NodeChecksums(), hashes: new NodeSecrets() };
  return new Cluster(
    { world: network.world, network, ...platform },
    {
      size: 3,
      observers: 0,
      spares: 0,
      lines: [],
      ownLines: [],
      setup: { messageSizes: { retainBytes: 100_000, chunkBytes: 20_000 } },
      clockRates: [],
      forgetfulDisks: false,
      gossip: false,
      ...options,
    },
  );
}
