import { assert } from '../../../common/base/assert.ts';
import { unlessAborted } from '../../../common/io/abort.ts';
import type { Configuration } from '../../../core/paxos/configuration.ts';
import type { LogPinClient } from '../../cluster/catch-up/log-pin-client.ts';
import type { LineageDriver } from '../../cluster/lineage/driver.ts';
import { PeerPoll } from '../../cluster/peer-poll.ts';
import { StartWait } from '../../cluster/start-wait.ts';
import { type PeerIo, PeerListener } from '../../cluster/transport/listener.ts';
import { configurationOf } from '../../cluster/voters.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { Recovered } from '../../datadir/recover.ts';
import type { EventLoopTurn } from '../../replica/turn.ts';
import type { Storage } from '../../storage/storage.ts';
import type { Io } from '../io.ts';
import { type Availability, EnsembleAvailability } from '../instance/availability.ts';
import { type BootstrapResult, persistBootstrap } from './bootstrap.ts';
import type { Carried } from '../startup/carried.ts';
import { notingNameFailures } from '../endpoint/name-failures.ts';
import { createPeerIo } from '../endpoint/peer-io.ts';
import type { InstanceParts } from './role.ts';

export interface Lasting {
  readonly logPin: LogPinClient;
  readonly carried: Carried | null;
}

/** What configured members and dynamic observers have in common. */
export abstract class ReplicatedRole {
  readonly isReplicated = true;
  config: EnsembleConfig;
  readonly identity: Uint8Array;
  /** See `Hello.process`. */
  readonly process: Uint8Array;
  abstract readonly trustsLog: boolean;
  abstract readonly isDynamic: boolean;
  readonly peerIo: PeerIo;
  readonly listener: PeerListener;
  readonly peerPoll: PeerPoll;
  readonly logPin: LogPinClient;
  readonly startWait: StartWait;
  abstract readonly lineage: LineageDriver | null;
  protected readonly io: Io;
  protected readonly dataDir: string;
  /** Host names of peers that do not resolve. */
  readonly unresolvedHosts: Set<string> = new Set();
  private discovery: Promise<BootstrapResult> | null = null;

  constructor(
    io: Io,
    config: EnsembleConfig,
    identity: Uint8Array,
    dataDir: string,
    { logPin, carried }: Lasting,
  ) {
    this.io = io;
    this.config = config;
    this.identity = identity;
    this.process = carried?.process ?? io.secrets.randomBytes(16);
    this.dataDir = dataDir;
    const peerIo = createPeerIo(io, config.timeouts);
    this.peerIo = { ...peerIo, network: notingNameFailures(peerIo.network, this.unresolvedHosts) };
    this.listener = new PeerListener(this.peerIo, config.serverId, io.peerSecurity ?? null);
    this.startWait = new StartWait(
      this.peerIo.timeouts.configured,
      this.peerIo.nowMs,
      carried?.waitedMs,
    );
    this.peerPoll = new PeerPoll(this, io.clock, carried?.polls);
    this.logPin = logPin;
  }

  get serverId(): number {
    return this.config.serverId;
  }

  get servers(): EnsembleConfig['servers'] {
    return this.config.servers;
  }

  get initialConfiguration(): Configuration {
    return configurationOf(this.config);
  }

  replicaId(): Uint8Array {
    return this.identity;
  }

  turn(): EventLoopTurn {
    return this.peerIo.turn;
  }

  carry(): Carried {
    const { process, servers, startWait, peerPoll } = this;
    return { process, servers, waitedMs: startWait.spentMs, polls: peerPoll.memory };
  }

  /** The log pin still uses `peerIo`, which must not keep the state in memory. */
  protected forgetInstance(): void {
    this.peerIo.turn.before(() => {});
    this.listener.callerChecks = null;
  }

  canGossip(): boolean {
    return true;
  }

  async discoverClusterId(): Promise<Uint8Array> {
    return (await this.discoverOnce(null)).clusterId;
  }

  createAvailability({ peering, onLeader, ...parts }: InstanceParts): Availability {
    assert(peering !== null, 'a replicated role has no peering');
    const { clock, logger } = this.io;
    const ensemble = this.config;
    parts.replica.stats.watchLeader(onLeader);
    return new EnsembleAvailability({
      ...parts,
      isDynamic: this.isDynamic,
      ensemble,
      clock,
      logger,
      peering,
      isContested: () => this.lineage?.refusesClients === true,
    });
  }

  /** Call before the listener opens. */
  protected startSecurity(isDynamic: boolean): void {
    const { io, listener, serverId } = this;
    io.peerSecurity?.start(
      {
        io: createPeerIo(io, this.config.timeouts, true),
        listener,
        serverId,
        isDynamic,
      },
      this,
    );
  }

  /** Creates or finds the ensemble. `clusterId` is set if the directory is already formatted. */
  protected abstract discover(clusterId: Uint8Array | null): Promise<BootstrapResult>;

  protected async bootstrapFromPeers(storage: Storage, recovered: Recovered): Promise<Recovered> {
    const result = await this.discoverOnce(storage.identity.clusterId);
    return persistBootstrap(storage, recovered, result);
  }

  private discoverOnce(clusterId: Uint8Array | null): Promise<BootstrapResult> {
    // Discovery can be aborted at any time, because the server has promised nothing yet.
    this.discovery ??= unlessAborted(this.discover(clusterId), this.io.stopped);
    return this.discovery;
  }
}
