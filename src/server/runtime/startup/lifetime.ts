import { BootstrapGate } from '../../archive/bootstrap-gate.ts';
import { SPENT } from '../../cluster/bootstrap/seeds.ts';
import { usesGossip } from '../../cluster/gossip/meta.ts';
import { PeerSecurity } from '../../cluster/security/peer-security.ts';
import { RESTARTING, type StartOverRequest } from '../../cluster/start-over.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { finishRescueInPlace } from '../../datadir/rescue-in-place.ts';
import { finishSeedStep } from '../../datadir/seed.ts';
import { finishSettingAside, setAside, UNUSED } from '../../datadir/set-aside.ts';
import { DataDirGuardedDisk } from '../../storage/deleted-files/guarded-disk.ts';
import { claimDirectory } from '../../storage/directory/identity.ts';
import { pathsOf } from '../../storage/files.ts';
import type { Io, RoleIo } from '../io.ts';
import { loopbackOnly } from '../loopback-guard.ts';
import type { LineageCommands } from '../operator/lineage-commands.ts';
import { type RoleHost, RoleRunner } from '../role-runner.ts';
import type { Carried } from './carried.ts';
import { MemberRole } from '../roles/member.ts';
import { ObserverRole } from '../roles/observer.ts';
import { isOnLoopback } from '../endpoint/quorum-port.ts';
import type { ServerRole } from '../roles/role.ts';
import { StandaloneRole } from '../roles/standalone.ts';
import { openStandalonePort } from '../roles/standalone-port.ts';
import { type Offer, restoreStandalone, seedMember, seedStandalone } from '../seed/bootstrap.ts';
import { TakeOverCancelWindow } from '../seed/cancel.ts';
import { LateZooKeeperWriteDetector } from '../seed/late-writes.ts';
import { fenceInstalledExport, fenceReplacedZooKeeper } from '../seed/refence.ts';
import { completeTakeOver, takeOver } from '../seed/take-over.ts';
import { historyOf } from './history.ts';
import { type DirectoryContents, inspectDirectory } from './inspect.ts';
import {
  type DataSource,
  lostDataError,
  noZooKeeperDataError,
  planStart,
  type RolePlan,
  takesOver,
} from './plan.ts';
import { planHistory } from './plan-history.ts';
import { warnOfStrayData } from './stray-data.ts';

const SHRINKING =
  'standalone configuration with the data of an ensemble: starting as a member until the voters agree to shrink to one';
const SETTING_ASIDE =
  'this server has run standalone without any client: setting its files aside, and starting empty';
const UNENCRYPTED =
  'peer traffic is not encrypted or authenticated: any host that reaches the peer ports can join; set gossip.keyFile, or require sslQuorum or quorum.auth';
const FIRST_INSTALL = 'take-over: no ZooKeeper data found; starting with an empty directory';
const NO_ZOOKEEPER_DATA = 'take-over: no ZooKeeper data found; waiting for a peer that has data';

export interface ProcessParts extends RoleHost {
  readonly lineage: LineageCommands;
  /** Opens the HTTP ports, unless they are open. */
  readonly openHttp: () => Promise<void>;
}

/** Inspects the data directory, plans the start, and carries it out until a replica runs. */
export async function startRole(
  config: ServerConfig,
  io: Io,
  process: ProcessParts,
  carried: Carried | null = null,
): Promise<RoleRunner> {
  const found = await inspectDirectory(io, config);
  const plan = planStart(config, found);
  switch (plan.kind) {
    case 'refuse':
      throw plan.error;
    case 'finish-rescue':
      await finishRescueInPlace(io, config);
      return startRole(config, io, process);
    case 'finish-setting-aside':
      await finishSettingAside(io.disk, config);
      return startRole(config, io, process);
    case 'finish-seed-step':
      await finishSeedStep(io.disk, config.dataDir, plan.step);
      return startRole(config, io, process);
    case 'fence-export':
      await fenceInstalledExport(config, io, process.listener, plan.zooKeeper);
      return startRole(config, io, process);
    case 'start': {
      void process.lineage.setAsideWatch.refresh();
      const start = new RoleStart(config, io, process, found, carried);
      const result = await start.run(plan.role, plan.source);
      if ('runner' in result) return result.runner;
      await result.change?.();
      return startRole(result.next, io, process);
    }
  }
}

type Outcome =
  | { readonly runner: RoleRunner }
  | { readonly next: ServerConfig; readonly change?: StartOverRequest['change'] };

/** One attempt to start a role. Unless that succeeds, it releases everything that it has opened. */
export class RoleStart {
  private readonly config: ServerConfig;
  private readonly io: RoleIo;
  private readonly ioOnAnyAddress: Io;
  private readonly process: ProcessParts;
  private readonly window: TakeOverCancelWindow;
  private readonly gate: BootstrapGate | null;
  private readonly carried: Carried | null;
  private found: DirectoryContents;
  private offer: Offer | null = null;
  private role: ServerRole | null = null;
  private runner: RoleRunner | null = null;

  constructor(
    config: ServerConfig,
    io: Io,
    process: ProcessParts,
    found: DirectoryContents,
    carried: Carried | null,
  ) {
    this.carried = carried;
    this.config = config;
    const disk = new DataDirGuardedDisk(io.disk, config.dataDir);
    const peerIo = withPeerSecurity(config, config.peersOnLoopback ? loopbackOnly(io) : io);
    this.io = { ...peerIo, disk };
    this.ioOnAnyAddress = { ...io, disk };
    this.process = process;
    this.found = found;
    this.gate = BootstrapGate.of(config, io);
    this.window = new TakeOverCancelWindow(io.disk, config.dataDir);
  }

  async run(plan: RolePlan, source: DataSource): Promise<Outcome> {
    const { listener, openHttp, status } = this.process;
    const stopReporting = status.report(() => this.gate?.conditions ?? []);
    let outcome: Outcome | null = null;
    try {
      listener.holdsClients = plan.kind === 'standalone';
      if (this.found.isCancellable) await this.window.resume();
      this.offer = await this.openSource(plan, source);
      // A failure is reported after recovery, so that a second server on the same directory and
      // port fails on the directory lock.
      await listener.listen();
      // The containers of its peers may start only after this line.
      if (plan.kind !== 'standalone') listener.announce();
      await openHttp();
      if (plan.kind === 'standalone' && (await this.restoreStandalone(source))) {
        outcome = { next: this.config };
        return outcome;
      }
      const role = await this.openRole(plan);
      const lateWrites = await this.finishSeed(source);
      outcome = await this.startReplica(plan, role, lateWrites);
      return outcome;
    } finally {
      stopReporting();
      this.gate?.stop();
      if (outcome === null || 'next' in outcome) await this.release();
    }
  }

  /** The existing data from which a history begins; null if there is none. */
  private async openSource(role: RolePlan, source: DataSource): Promise<Offer | null> {
    const { config, io } = this;
    const { disk, checksums, secrets } = io;
    const { dataDir } = config;
    // The process that wrote the marker may have failed before this fsync.
    if (this.found.seed !== null) await disk.syncDirectory(pathsOf(dataDir).own);
    switch (source.kind) {
      case 'stored':
        return null;
      case 'empty':
        if (takesOver(config)) io.logger.warn({ dataDir }, FIRST_INSTALL);
        return null;
      case 'no-zookeeper-data': {
        const { advice } = noZooKeeperDataError(dataDir, this.found);
        io.logger.warn({ dataDir, advice }, NO_ZOOKEEPER_DATA);
        return { seed: SPENT, state: null };
      }
      case 'spent-seed':
        return { seed: SPENT, state: null };
      case 'seed':
        if (role.kind === 'member') {
          await claimDirectory(disk, checksums, dataDir, secrets.randomBytes(16));
        }
        return { seed: source.seed, state: null };
      case 'take-over':
        return takeOver(config, io, this.process, this.window, source.preloads);
    }
  }

  /** True if the directory now has the data of the archive. */
  private async restoreStandalone(source: DataSource): Promise<boolean> {
    const { config, io, gate, found } = this;
    const lost = lostDataError(config.dataDir, source, found);
    if (gate === null || (source.kind !== 'empty' && lost === undefined)) return false;
    this.process.status.enter('bootstrapping');
    return restoreStandalone(config, io, gate, lost);
  }

  /** Creates the role, which turns the offer into the first snapshot or discards it. */
  private async openRole(plan: RolePlan): Promise<ServerRole> {
    const { config, io, offer } = this;
    const { joinSettings } = this.process.lineage;
    const lasting = { logPin: this.process.logPin, carried: this.carried };
    switch (plan.kind) {
      case 'standalone': {
        // Like a member, it listens wherever its server line says.
        const port = await openStandalonePort(
          config,
          config.peersOnLoopback ? this.ioOnAnyAddress : io,
          joinSettings,
        );
        this.role = new StandaloneRole(io, port);
        this.process.lineage.attach(port?.lineage ?? null, io);
        if (offer !== null) await seedStandalone(config, io, this.role, offer, this.gate);
        return this.role;
      }
      case 'observer':
        this.role = await ObserverRole.open(io, config, plan.addresses, this.found.joined, lasting);
        return this.role;
      case 'member': {
        const member = await MemberRole.open(
          io,
          plan.ensemble,
          config,
          this.gate,
          joinSettings,
          lasting,
        );
        this.role = member;
        member.reportTo(this.process.status);
        this.process.lineage.attach(member.lineage, io);
        // It has waited for its own name to resolve, which may be the client address too.
        await this.process.listener.listen();
        this.process.listener.announce();
        if (offer !== null) await seedMember(config, io, member, offer);
        return member;
      }
    }
  }

  /** Completes a take-over. Throws if clients have written to ZooKeeper since. */
  private async finishSeed({ kind }: DataSource): Promise<LateZooKeeperWriteDetector | null> {
    const { config, io, offer } = this;
    if (offer === null) return null;
    await offer.stage?.discard();
    if (kind !== 'spent-seed') this.found = await inspectDirectory(io, config);
    const { zooKeeper, zooKeeperEnd } = this.found;
    if (zooKeeper.fence === 'pending') await completeTakeOver(config, io);
    return zooKeeperEnd === null
      ? null
      : LateZooKeeperWriteDetector.check(config, io, zooKeeperEnd);
  }

  /** Whether another machine could reach a peer port of this server. */
  private exposesPeerPort({ kind }: RolePlan, role: ServerRole): boolean {
    const { config, io } = this;
    if (kind === 'member' && role.config !== null) return !isOnLoopback(role.config);
    // A standalone successor has a quorum port too, at which a caller can pose as its ancestor.
    if (role.lineage != null) return true;
    const gossips = io.datagrams !== undefined && usesGossip(config, role);
    return (gossips || role.isReplicated) && !config.peersOnLoopback;
  }

  private async startReplica(
    rolePlan: RolePlan,
    role: ServerRole,
    lateWrites: LateZooKeeperWriteDetector | null,
  ): Promise<Outcome> {
    const { config, io, process, found } = this;
    const { status } = process;
    if (!config.authenticatesPeers && this.exposesPeerPort(rolePlan, role))
      io.logger.warn({}, UNENCRYPTED);
    const runner = new RoleRunner({ ...config, ensemble: role.config }, io, role, process);
    this.runner = runner;
    if (!found.isFormatted) status.enter('bootstrapping');
    const clusterId = found.isFormatted ? null : await role.discoverClusterId();
    await this.window.close();
    if (this.carried === null) status.enter('recovering');
    await process.previousTree.release(io);
    const written = this.offer?.state ?? undefined;
    const { storage, recovered } = found.isFormatted
      ? await runner.recoverWhenSpace(written)
      : await runner.recover(clusterId, written);
    await warnOfStrayData(io, config);
    const plan = planHistory(config, rolePlan, found, historyOf(storage, recovered));
    if (plan.kind === 'refuse') throw plan.error;
    if (plan.kind === 'set-aside') {
      io.logger.info({ dataDir: config.dataDir }, SETTING_ASIDE);
      const change = async (): Promise<void> => {
        await setAside(io, config, { reason: UNUSED });
      };
      return { next: config, change };
    }
    if (plan.kind === 'shrink') {
      io.logger.warn({ server: plan.ensemble.serverId }, SHRINKING);
      return { next: { ...config, ensemble: plan.ensemble, peersOnLoopback: false } };
    }
    if (this.carried === null) status.enter('bootstrapping');
    // The wait for peers may last until `quoll resolve`, which needs the token.
    if (plan.kind === 'convert') {
      await process.listener.writeLocalAccess();
      await process.listener.syncLocalAccess();
    }
    const prepared = await role.prepare({ plan, found, storage, recovered });
    if ('change' in prepared) {
      io.logger.warn({ reason: prepared.reason }, RESTARTING);
      return { next: config, change: prepared.change };
    }
    await fenceReplacedZooKeeper(config, io);
    await runner.start(storage, prepared);
    if (lateWrites !== null) runner.watch(lateWrites);
    return { runner };
  }

  private async release(): Promise<void> {
    if (this.runner !== null) await this.runner.abandon();
    else await this.role?.close();
    this.io.peerSecurity?.stop();
    await this.offer?.stage?.discard();
    await this.window.release();
  }
}

function withPeerSecurity(config: ServerConfig, io: Io): Io {
  if (config.quorumTls === null && config.quorumAuth === null) return io;
  const { security, ciphers } = io;
  if (security === undefined || ciphers === undefined) {
    throw new Error('quorum TLS and SASL are not available in this process');
  }
  return { ...io, peerSecurity: new PeerSecurity(config, { ...io, security, ciphers }) };
}
