import type { Configuration } from '../../../core/paxos/configuration.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import type { Membership } from '../../../core/state/membership.ts';
import type { GossipRole } from '../../cluster/gossip/meta.ts';
import type { LineageDriver } from '../../cluster/lineage/driver.ts';
import type { LocalConfigUpdater } from '../../cluster/reconfig/local-config-updater.ts';
import type { StartOverRequest } from '../../cluster/start-over.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { Recovered } from '../../datadir/recover.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Storage } from '../../storage/storage.ts';
import type { DiskFaultPolicy } from '../disk/policy.ts';
import type { DirectoryContents } from '../startup/inspect.ts';
import type { Preparation } from '../startup/plan-history.ts';
import type { Availability } from '../instance/availability.ts';
import type { Carried } from '../startup/carried.ts';
import type { Peering, PeeringOptions } from '../instance/peering.ts';

export interface Preparing {
  readonly plan: Preparation;
  readonly found: DirectoryContents;
  readonly storage: Storage;
  readonly recovered: Recovered;
}

/** What a replica instance offers to its role's health checks. */
export interface InstanceParts {
  readonly replica: Replica;
  readonly peering: Peering | null;
  readonly disk: DiskFaultPolicy;
  readonly tickTimeMs: number;
  readonly onLeader: (leader: number | null) => void;
}

/**
 * Everything that differs between a standalone server, a configured member and a dynamic observer.
 * A role lasts until the process ends or starts over.
 */
export interface ServerRole extends GossipRole {
  /** The effective ensemble settings; null for a standalone server. */
  readonly config: EnsembleConfig | null;
  /** The server exchanges its log with peers. */
  readonly isReplicated: boolean;
  /** Only a server that has a server line follows reconfig. */
  readonly local: LocalConfigUpdater | null;
  /** Only a server that has a server line looks for successors and ancestors. */
  readonly lineage: LineageDriver | null;
  /** Applies until the log contains a configuration. */
  readonly initialConfiguration: Configuration;
  /** The replica id for formatting an empty data directory. */
  replicaId(): Uint8Array;
  /** The cluster id for formatting an empty data directory; null: a new one. May wait for peers. */
  discoverClusterId(): Promise<Uint8Array | null>;
  /** Runs after every recovery, and supplies the voters if the disk names none. */
  withConfiguration(recovered: Recovered): Recovered;
  /**
   * Carries out the second plan of a start, after the first recovery. If it returns a request, the
   * server starts over; a failure of that change ends the start.
   */
  prepare(preparing: Preparing): Promise<Recovered | StartOverRequest>;
  /** True if the replica must receive the log from a leader before it may vote. */
  needsCatchUp(recovered: Recovered): boolean;
  /** The command that turns a standalone log into an ensemble of one; null if not applicable. */
  conversionCommand(clusterId: Uint8Array): Uint8Array | null;
  /** Starts answering servers that bootstrap or join. */
  serveBootstrap(
    clusterId: Uint8Array,
    genesis: Entry | null,
    membership: () => Membership | null,
  ): void;
  /** Null for a standalone server. */
  createPeering(options: PeeringOptions): Peering | null;
  createAvailability(parts: InstanceParts): Availability;
  carry(): Carried | null;
  close(): Promise<void>;
}
