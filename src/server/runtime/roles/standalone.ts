import { sleep } from '../../../common/io/clock.ts';
import { SCHEDULE } from '../../../common/io/schedule.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import type { Configuration } from '../../../core/paxos/configuration.ts';
import { configuredEndpoint, type GossipEndpoint } from '../../cluster/gossip/meta.ts';
import type { LineageDriver } from '../../cluster/lineage/driver.ts';
import { STANDALONE_CONFIGURATION, STANDALONE_SERVER_ID } from '../../cluster/voters.ts';
import type { EnsembleConfig, GossipConfig } from '../../config/server-config.ts';
import type { Recovered } from '../../datadir/recover.ts';
import { HEALTHY } from '../../health/service-state.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import type { Platform } from '../io.ts';
import type { Availability } from '../instance/availability.ts';
import type { InstanceParts, Preparing, ServerRole } from './role.ts';
import type { StandalonePort } from './standalone-port.ts';

type StandaloneIo = Pick<Platform, 'clock' | 'secrets'>;

const CHECK_INTERVAL_MS = SCHEDULE.rivalCheck.periodMs;

/** A server without peers: its own disk is the quorum. */
export class StandaloneRole implements ServerRole {
  readonly config: null = null;
  readonly serverId: number = STANDALONE_SERVER_ID;
  readonly servers: EnsembleConfig['servers'] = [];
  readonly isReplicated = false;
  readonly isDynamic = false;
  readonly hasPeers = false;
  readonly trustsLog = false;
  readonly initialConfiguration: Configuration = STANDALONE_CONFIGURATION;
  readonly local: null = null;
  readonly lineage: LineageDriver | null;
  private readonly io: StandaloneIo;
  private readonly port: StandalonePort | null;

  constructor(io: StandaloneIo, port: StandalonePort | null) {
    this.io = io;
    this.port = port;
    this.lineage = port?.lineage ?? null;
  }

  replicaId(): Uint8Array {
    return this.io.secrets.randomBytes(16);
  }

  turn(): EventLoopTurn {
    return new EventLoopTurn(this.io.clock);
  }

  discoverClusterId(): Promise<null> {
    return Promise.resolve(null);
  }

  withConfiguration(recovered: Recovered): Recovered {
    return recovered;
  }

  async prepare({ storage, recovered }: Preparing): Promise<Recovered> {
    this.lineage?.belongsTo(storage.identity.clusterId, recovered.state);
    while (this.lineage?.isLooking) await sleep(this.io.clock, CHECK_INTERVAL_MS);
    return recovered;
  }

  needsCatchUp(): boolean {
    return false;
  }

  conversionCommand(): null {
    return null;
  }

  serveBootstrap(): void {}

  carry(): null {
    return null;
  }

  /** No server line gives it an address, so gossip needs an explicit one. */
  canGossip({ port, address }: GossipConfig): boolean {
    return port > 0 && address !== null;
  }

  gossipEndpoint(gossip: GossipConfig, findHost: () => Promise<string>): Promise<GossipEndpoint> {
    return configuredEndpoint(gossip, findHost);
  }

  createPeering(): null {
    return null;
  }

  /** Clients have no other server to fail over to, so only a rival ensemble disconnects them. */
  createAvailability({ replica }: InstanceParts): Availability {
    const { io, lineage } = this;
    let stopChecking = (): void => {};
    return {
      mode: 'standalone',
      isolation: null,
      get facts() {
        return { ...HEALTHY, hasLeader: replica.hasLeader };
      },
      start: (drop) => {
        if (lineage === null) return;
        let wasRefusing = false;
        stopChecking = startTask(io.clock, 'rivalCheck', () => {
          // Only once, or the connection of `quoll resolve` would be closed too.
          if (lineage.refusesClients && !wasRefusing) drop('all');
          wasRefusing = lineage.refusesClients;
        });
      },
      stop: () => stopChecking(),
    };
  }

  async close(): Promise<void> {
    await this.port?.close();
  }
}
