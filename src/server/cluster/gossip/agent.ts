import type { Anchor } from '../../../common/base/anchor.ts';
import { hexOf } from '../../../common/base/bytes.ts';
import type { BasicIo } from '../../../common/io/basic-io.ts';
import type { Ciphers } from '../../../common/io/ciphers.ts';
import type { Datagrams } from '../../../common/io/datagrams.ts';
import { DiskError } from '../../../common/io/disk.ts';
import { checksIn } from '../../../common/io/schedule.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import { Scope } from '../../../common/io/scope.ts';
import { serverOfTag } from '../../../common/protocol/server-id.ts';
import { isValidMeta } from '../../../core/gossip/codec-facts.ts';
import { isRoot, type Meta } from '../../../core/gossip/member.ts';
import { GOSSIP_TUNING } from '../../../core/gossip/options.ts';
import type { MemberChange, MemberChangeKind } from '../../../core/gossip/output.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import type { Membership } from '../../../core/state/membership.ts';
import type { GossipConfig, ServerConfig } from '../../config/server-config.ts';
import { RefusalLog } from '../../refusals/log.ts';
import type { ReplicaHooks } from '../../replica/hooks.ts';
import type { Replica } from '../../replica/replica.ts';
import { loadIncarnation, saveIncarnation } from '../../storage/directory/incarnation.ts';
import { chainHash } from '../../storage/log/record.ts';
import type { Storage } from '../../storage/storage.ts';
import type { DataGuard } from '../security/data-guard.ts';
import type { PeerSecurity } from '../security/peer-security.ts';
import { parseAddress } from '../transport/address.ts';
import type { KeyFile } from '../transport/key-file.ts';
import { PeerTimeouts } from '../transport/peer-timeouts.ts';
import { type DriverOptions, GossipDriver, type Incarnations } from './driver.ts';
import {
  advertised,
  fanoutOf,
  type GossipEndpoint,
  type GossipRole,
  isSameMeta,
  metaOf,
  voterAddresses,
} from './meta.ts';
import { type GossipPorts, openPorts } from './ports.ts';

interface AgentIo extends BasicIo {
  /** Absent: gossip is off. */
  readonly datagrams?: Datagrams;
  readonly ciphers?: Ciphers;
  readonly keyFile?: KeyFile;
  readonly peerSecurity?: PeerSecurity;
  readonly hooks?: Pick<ReplicaHooks, 'onGossipFailed'>;
  readonly messageNumberBase?: number;
}

/** After this long without a known peer, the server logs that it is isolated. */
const CHECKS_BEFORE_ISOLATED = checksIn('gossipMetadata', 30_000);
/** The wait before gossip is restarted after a failure. */
const RETRY_MS = 10_000;

/**
 * Bounds plausible incarnations to one per this interval since 1970. No member counts that fast,
 * whether it started from 1 or, after losing the count, from the seconds since 1970. The bound fits
 * the 40 bits in an encrypted packet until 2318.
 */
const INCARNATION_MS = 10;

const CHANGE_MESSAGES: Readonly<Partial<Record<MemberChangeKind, string>>> = {
  joined: 'gossip: member joined',
  suspected: 'gossip: member suspected',
  cleared: 'gossip: member recovered',
  died: 'gossip: member declared dead',
  left: 'gossip: member left',
};

/** The endpoint until the server has found its address. */
const UNRESOLVED: GossipEndpoint = { listenHost: undefined, host: '', port: 0, bulkAddress: '' };

/** A replica that gets the log by gossip. */
export type GossipReader = Pick<DriverOptions, 'onDeliveries' | 'onFetchFrom'>;

export interface AgentOptions {
  readonly config: ServerConfig;
  readonly io: AgentIo;
  readonly storage: Storage;
  readonly role: GossipRole;
  readonly replica: Replica;
  readonly guard: Pick<DataGuard, 'mayGossipTo'>;
  /** Null unless this server is a dynamic observer. */
  readonly reader: GossipReader | null;
  readonly membership: () => Membership | null;
  /** Everything up to here has been applied. */
  readonly applied: () => Anchor;
  readonly clientPort: () => number;
  /** The server's load, in thousandths of its capacity. */
  readonly load: () => number;
}

/** Runs gossip for one replica instance. Nothing waits for it, and its failures are not fatal. */
export class GossipAgent {
  /** Null until gossip has started, and after a failure. */
  driver: GossipDriver | null = null;
  private readonly options: AgentOptions;
  private readonly gossip: GossipConfig;
  private endpoint: GossipEndpoint = UNRESOLVED;
  private meta: Meta | null = null;
  private fanout: number = GOSSIP_TUNING.degreeMax;
  private lastError: string | null = null;
  private isolatedChecks = 0;
  /** Counts the changes of the role's endpoint. */
  private moves = 0;
  private readonly scope = new Scope();

  private constructor(options: AgentOptions, gossip: GossipConfig) {
    this.options = options;
    this.gossip = gossip;
  }

  /** Null if the server does not gossip. */
  static for(options: AgentOptions): GossipAgent | null {
    const { config, io } = options;
    const isEnabled = io.datagrams !== undefined;
    return isEnabled && config.gossip !== null ? new GossipAgent(options, config.gossip) : null;
  }

  get currentMeta(): Meta {
    const { replica, clientPort, load } = this.options;
    const { endpoint, serverId } = this;
    const { isDynamic } = this.options.role;
    return metaOf({
      endpoint: advertised(endpoint, this.options.role),
      replica,
      serverId,
      isDynamic,
      clientPort: clientPort(),
      load: load(),
    });
  }

  /** Starts gossip in the background. */
  start(): void {
    const { clock, keyFile, peerSecurity } = this.options.io;
    this.scope.add(startTask(clock, 'gossipMetadata', () => this.refresh()));
    const keys = peerSecurity ?? keyFile;
    if (keys !== undefined)
      this.scope.add(keys.onKeys((now) => this.driver?.ports.encryption.setKeys(now)));
    void this.startDriver();
  }

  /** Moves to the role's current endpoint. Without a driver, the next start does that. */
  async rebind(): Promise<void> {
    const { driver } = this;
    this.moves += 1;
    if (driver === null || this.scope.isEnded) return;
    this.driver = null;
    await driver.stop();
    await this.startDriver();
  }

  announce(entry: Entry): void {
    this.driver?.announce(entry);
  }

  /** Call when the membership changes, or is first read. */
  membersChanged(): void {
    this.driver?.keepAsking(this.voters);
    this.refresh();
  }

  /** Publishes this server's metadata if it has changed. */
  refresh(): void {
    const { driver } = this;
    if (driver === null) return;
    this.checkIsolation(driver);
    const fanout = fanoutOf(this.options.replica, this.serverId);
    if (fanout !== this.fanout) driver.limitFanout(fanout);
    this.fanout = fanout;
    const meta = this.currentMeta;
    if (this.meta !== null && isSameMeta(meta, this.meta)) return;
    this.meta = meta;
    // The new start reports an address that gossip cannot advertise.
    if (isValidMeta(meta)) driver.setMeta(meta);
    else void this.rebind();
  }

  /** Everything else works without gossip, so isolation would otherwise go unnoticed. */
  private checkIsolation(driver: GossipDriver): void {
    const { replica, role, io } = this.options;
    const hasPeers = role.isDynamic || role.servers.length > 1;
    const isIsolated = driver.gossip.size === 1 && hasPeers && replica.hasLeader;
    this.isolatedChecks = isIsolated ? this.isolatedChecks + 1 : 0;
    if (this.isolatedChecks !== CHECKS_BEFORE_ISOLATED) return;
    const message =
      'gossip: no peer responds; check that the firewall allows UDP and that peers have gossip enabled';
    io.logger.warn({ asked: this.voters }, message);
  }

  /** Announces the departure, waits at most a second, and stops. */
  async leave(): Promise<void> {
    void this.scope.end();
    await this.driver?.leave();
    this.driver = null;
  }

  async stop(): Promise<void> {
    void this.scope.end();
    await this.driver?.stop();
    this.driver = null;
  }

  private get serverId(): number {
    return this.options.role.serverId;
  }

  private async startDriver(): Promise<void> {
    if (this.scope.isEnded) return;
    const { moves } = this;
    let ports: GossipPorts | undefined;
    try {
      const endpoint = await this.options.role.gossipEndpoint(this.gossip, () => this.ownAddress());
      const options = this.driverOptions(endpoint);
      // An address that cannot be advertised fails here, so that each attempt has the same error.
      options.metaAt(options.port);
      ports = await openPorts(options, await options.incarnations.next());
      if (!this.scope.isEnded && moves === this.moves)
        this.driver = new GossipDriver(options, ports);
    } catch (error) {
      await ports?.close();
      return this.failed(error);
    }
    const { driver } = this;
    if (driver === null) return ports.close().then(() => this.startDriver());
    const { clock } = this.options.io;
    driver.gossip.limitIncarnations(() => Math.floor(clock.wallMs() / INCARNATION_MS));
    this.lastError = null;
    this.fanout = GOSSIP_TUNING.degreeMax;
    this.membersChanged();
    driver.join(this.voters);
  }

  private get voters(): string[] {
    const { role, membership } = this.options;
    return voterAddresses(role, membership());
  }

  /** The source address of packets to a voter. Tries each voter, since a name may not resolve. */
  private async ownAddress(): Promise<string> {
    const { datagrams } = this.options.io;
    let lastError: unknown = new Error('no voter is known yet');
    for (const voter of this.voters.flatMap((text) => parseAddress(text) ?? [])) {
      try {
        if (datagrams !== undefined) return await datagrams.addressTowards(voter);
      } catch (error) {
        lastError = error;
      }
    }
    throw lastError;
  }

  private driverOptions(endpoint: GossipEndpoint): DriverOptions {
    const { io, storage, applied, reader, guard } = this.options;
    const { network, checksums, clock, logger, secrets } = io;
    const { datagrams, ciphers = null } = io;
    const { replicaId, clusterId } = storage.identity;
    if (datagrams === undefined) throw new Error('UDP is not available in this process');
    const nowMs = () => clock.monotonicMs();
    const timeouts = new PeerTimeouts(this.options.config.timeouts, nowMs);
    const refusalLog = new RefusalLog(clock, logger);
    return {
      // Gossip encrypts its own packets and streams.
      io: {
        network,
        checksums,
        turn: this.options.replica.turn,
        logger,
        nowMs,
        timeouts,
        refusalLog,
      },
      clock,
      datagrams,
      secrets,
      ciphers,
      keys: () => (io.peerSecurity ?? io.keyFile)?.keys ?? [],
      mayRead: (address) => guard.mayGossipTo(address),
      clusterId,
      chain: chainHash(checksums),
      incarnations: this.incarnations,
      probeBase: this.options.io.messageNumberBase,
      id: hexOf(replicaId),
      host: endpoint.listenHost,
      port: endpoint.port,
      metaAt: (port) => {
        this.endpoint = { ...endpoint, port };
        this.meta = this.currentMeta;
        if (isValidMeta(this.meta)) return this.meta;
        const advice = 'use a host name of at most 200 ASCII characters, or an IP address';
        throw new Error(`cannot advertise ${this.meta.address}: ${advice}`);
      },
      anchor: applied,
      onFailed: (error) => this.failed(error),
      onDeliveries: (entries, after) => reader?.onDeliveries(entries, after),
      onFetchFrom: (member) => reader?.onFetchFrom(member),
      onChange: (change) => this.logChange(change),
    };
  }

  /** Operators watch the configured servers. There may be thousands of dynamic observers. */
  private logChange({ kind, id, incarnation, member }: MemberChange): void {
    const message = CHANGE_MESSAGES[kind];
    if (message === undefined) return;
    const meta =
      member?.meta ?? this.driver?.gossip.rows.find((row) => row.id === id)?.meta ?? null;
    const { logger } = this.options.io;
    const fields = { server: serverOfTag(meta?.serverId), address: meta?.address, id, incarnation };
    if (meta !== null && isRoot(meta)) logger.info(fields, message);
    else logger.debug(fields, message);
  }

  private get incarnations(): Incarnations {
    const { config, io } = this.options;
    const { disk, checksums, clock, logger } = io;
    const save = (incarnation: number) =>
      saveIncarnation(disk, checksums, config.dataDir, incarnation);
    return {
      save,
      next: async () => {
        const last = await loadIncarnation(disk, checksums, config.dataDir);
        if (last === null)
          logger.warn({}, 'gossip: cannot read the saved incarnation; deriving one from the clock');
        // Restarts take more than a second, so this exceeds any earlier count from 1.
        const incarnation = (last ?? Math.floor(clock.wallMs() / 1_000)) + 1;
        await save(incarnation);
        return incarnation;
      },
    };
  }

  private failed(error: unknown): void {
    this.driver = null;
    if (this.scope.isEnded) return;
    const { clock, logger, hooks } = this.options.io;
    const lastError = String(error);
    if (lastError !== this.lastError) {
      logger.error({ error }, 'gossip: failed; restarting in 10 seconds');
    }
    this.lastError = lastError;
    if (!(error instanceof DiskError)) hooks?.onGossipFailed?.(error);
    this.scope.after(clock, RETRY_MS, () => void this.startDriver());
  }
}
