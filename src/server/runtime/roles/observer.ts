import { hexOf } from '../../../common/base/bytes.ts';
import { addressText } from '../../../common/base/format.ts';
import type { JoinAddress } from '../../../common/protocol/join-address.ts';
import { configurationIn } from '../../../core/paxos/configuration.ts';
import { findEnsemble } from '../../cluster/bootstrap/find-ensemble.ts';
import { genesisEntry } from '../../cluster/bootstrap/genesis.ts';
import type { FoundEnsemble } from '../../cluster/bootstrap/joining.ts';
import { type GossipEndpoint, observerEndpoint } from '../../cluster/gossip/meta.ts';
import { originOf } from '../../cluster/transport/origin.ts';
import { paxosConfigurationOf } from '../../cluster/voters.ts';
import type { GossipConfig, JoinConfig, ServerConfig } from '../../config/server-config.ts';
import type { Recovered } from '../../datadir/recover.ts';
import { unusable } from '../../datadir/unusable.ts';
import { loadOrCreateIdentity } from '../../storage/directory/identity.ts';
import { writeJoined } from '../../storage/directory/joined.ts';
import { entryChecksums } from '../../storage/log/record.ts';
import type { Io } from '../io.ts';
import { isEmpty } from '../startup/history.ts';
import type { BootstrapResult } from './bootstrap.ts';
import { ObserverPeering } from './observer-peering.ts';
import type { Peering, PeeringOptions } from '../instance/peering.ts';
import { type Lasting, ReplicatedRole } from './replicated.ts';
import type { Preparing, ServerRole } from './role.ts';

/**
 * A dynamic observer: no configuration names it, and members know only its upstream connection.
 * Its server id only labels its chunk markers. A collision is harmless, because markers also carry
 * numbers that no two replica instances share.
 */
export class ObserverRole extends ReplicatedRole implements ServerRole {
  readonly isDynamic = true;
  readonly local: null = null;
  readonly lineage: null = null;
  readonly hasPeers = true;
  trustsLog: boolean;
  private readonly addresses: readonly JoinAddress[];
  private saving: Promise<void> = Promise.resolve();
  private fetchPort: Promise<number> | null = null;

  private constructor(options: {
    readonly io: Io;
    readonly config: JoinConfig;
    readonly addresses: readonly JoinAddress[];
    readonly identity: Uint8Array;
    readonly dataDir: string;
    readonly trustsLog: boolean;
    readonly lasting: Lasting;
  }) {
    const { io, config, addresses, identity, dataDir, lasting } = options;
    const { addresses: _, ...settings } = config;
    const ensemble = {
      ...settings,
      serverId: originOf(hexOf(identity)),
      servers: lasting.carried?.servers ?? [],
      hierarchical: false,
      electionQuorumSize: 0,
      writeQuorumSize: 0,
    };
    super(io, ensemble, identity, dataDir, lasting);
    this.trustsLog = options.trustsLog;
    this.startSecurity(true);
    this.addresses = addresses;
  }

  /** `remembered` are the join addresses that the directory has stored. */
  static async open(
    io: Io,
    { join: config, dataDir }: ServerConfig,
    addresses: readonly JoinAddress[],
    remembered: readonly string[] | null,
    lasting: Lasting,
  ): Promise<ObserverRole> {
    const { disk, checksums, secrets } = io;
    const identity = await loadOrCreateIdentity(disk, checksums, dataDir, secrets.randomBytes(16));
    const lines = addresses.map(addressText);
    const trustsLog = lines.join() === remembered?.join();
    const role = new ObserverRole({ io, config, addresses, identity, dataDir, trustsLog, lasting });
    const marked = [...lines, UNCONFIRMED];
    // Written only on a change, so that the server also starts on a full disk.
    if (!role.trustsLog && marked.join() !== remembered?.join())
      await writeJoined(disk, dataDir, marked);
    return role;
  }

  /** The join addresses lead to the members that the log names. */
  trustLog(): void {
    const { io, dataDir, addresses } = this;
    this.trustsLog = true;
    this.saving = writeJoined(io.disk, dataDir, addresses.map(addressText)).catch(
      (error: unknown) => io.logger.warn({ error }, 'cannot save the join addresses'),
    );
  }

  /** Without server lines, the voters come from the state, or else from the join addresses. */
  withConfiguration(recovered: Recovered): Recovered {
    const { hardState, state } = recovered;
    if (hardState.configuration.quorums.voters.length > 0) return recovered;
    const { membership } = state;
    const configuration =
      membership === null ? this.initialConfiguration : paxosConfigurationOf(membership);
    return { ...recovered, hardState: { ...hardState, configuration } };
  }

  async prepare({ plan, storage, recovered }: Preparing): Promise<Recovered> {
    if (plan.kind === 'resume') return recovered;
    return this.withConfiguration(await this.bootstrapFromPeers(storage, recovered));
  }

  needsCatchUp(recovered: Recovered): boolean {
    return isEmpty(recovered);
  }

  conversionCommand(): null {
    return null;
  }

  gossipEndpoint(gossip: GossipConfig, findHost: () => Promise<string>): Promise<GossipEndpoint> {
    return observerEndpoint(gossip, findHost, (host) => this.openFetchPort(host));
  }

  protected override async discover(clusterId: Uint8Array | null): Promise<BootstrapResult> {
    const { io, addresses, dataDir } = this;
    io.logger.info(
      { join: addresses.map(addressText) },
      'empty data directory: contacting the join addresses',
    );
    const found = await this.findEnsemble();
    if (clusterId !== null && !clusterId.every((byte, i) => byte === found.clusterId[i])) {
      throw unusable(
        dataDir,
        OTHER_ENSEMBLE,
        'Join the original ensemble, or move the directory quoll out of dataDir and dataLogDir. If that ensemble is lost, keep the directory: "quoll restore DIR --dry-run" shows whether it is newer than your backup',
      );
    }
    const { genesis, creatorId } = found;
    const sums = entryChecksums(io.checksums);
    return {
      clusterId: found.clusterId,
      genesis: genesis === null ? null : genesisEntry(sums, creatorId, genesis),
      configuration: genesis === null ? null : configurationIn(genesis),
    };
  }

  /** Gets the members from the first join address that answers. */
  async findEnsemble(): Promise<FoundEnsemble> {
    const found = await findEnsemble(this.peerPoll, this.addresses, this.io.logger);
    this.config = { ...this.config, servers: found.servers };
    return found;
  }

  /** No server bootstraps or joins through a dynamic observer. */
  serveBootstrap(): void {}

  /** Where other observers fetch the log and snapshots. Opened once. */
  private async openFetchPort(host: string | undefined): Promise<number> {
    this.fetchPort ??= this.listener.open(host, 0).then(() => this.listener.port);
    try {
      return await this.fetchPort;
    } catch (error) {
      this.fetchPort = null;
      throw error;
    }
  }

  createPeering(options: PeeringOptions): Peering {
    return new ObserverPeering({ ...options, role: this });
  }

  async close(): Promise<void> {
    this.peerPoll.stop();
    this.forgetInstance();
    await this.listener.close();
    await this.saving;
  }
}

/** Follows new join addresses until they have led to the members in the log. Not an address. */
const UNCONFIRMED = '# not confirmed by the log';
const OTHER_ENSEMBLE =
  'data directory belongs to a different ensemble than the one at the join addresses';
