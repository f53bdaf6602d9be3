import { assert } from '../../../common/base/assert.ts';
import { printEnsemble } from '../../../common/protocol/ensemble-text.ts';
import { hasWildcard, type ServerLine } from '../../../common/protocol/server-line.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import { type Member, type Membership, membershipText } from '../../../core/state/membership.ts';
import type { ProcessStatus } from '../../admin/process-status.ts';
import type { BootstrapGate } from '../../archive/bootstrap-gate.ts';
import { pointsAtLog } from '../../cluster/admission/addresses.ts';
import { initialNotes } from '../../cluster/admission/initial-notes.ts';
import { PeerNotesStore } from '../../cluster/admission/peer-notes-store.ts';
import { serveProbes } from '../../cluster/admission/probe.ts';
import { StartupWatermarks } from '../../cluster/admission/startup-watermarks.ts';
import { boundTo, NEVER_USED } from '../../cluster/admission/used-addresses.ts';
import {
  type BootstrapDecision,
  EnsembleBootstrap,
} from '../../cluster/bootstrap/ensemble-bootstrap.ts';
import {
  conversionCommandOf,
  genesisBody,
  genesisEntry,
  membershipIn,
} from '../../cluster/bootstrap/genesis.ts';
import { serveJoining } from '../../cluster/bootstrap/joining.ts';
import type { BootstrapObstacle } from '../../cluster/bootstrap/plan.ts';
import { type Seed, SPENT } from '../../cluster/bootstrap/seeds.ts';
import { type KnownMember, serveBootstrap } from '../../cluster/bootstrap/summary.ts';
import { publishedServers } from '../../cluster/bootstrap/texts.ts';
import { type GossipEndpoint, memberEndpoint } from '../../cluster/gossip/meta.ts';
import type { JoinSettings } from '../../cluster/lineage/dispute.ts';
import { LineageDriver } from '../../cluster/lineage/driver.ts';
import { LINEAGE } from '../../cluster/lineage/summary.ts';
import { answering } from '../../cluster/peer-poll.ts';
import { loadServerLines, logVoterMismatch } from '../../cluster/reconfig/load-server-lines.ts';
import { LocalConfigUpdater } from '../../cluster/reconfig/local-config-updater.ts';
import { PublishedAddress } from '../../cluster/reconfig/published-address.ts';
import type { ServerLines } from '../../cluster/reconfig/server-lines.ts';
import type { StartOverRequest } from '../../cluster/start-over.ts';
import { CONFLICTING } from '../../cluster/start-over.ts';
import { NonMemberIdentities } from '../../cluster/transport/non-members.ts';
import {
  bootstrapText,
  configurationOf,
  lineOf,
  paxosConfigurationOf,
  peerAddresses,
  serversInFiles,
} from '../../cluster/voters.ts';
import type { EnsembleConfig, GossipConfig } from '../../config/server-config.ts';
import type { Directories } from '../../datadir/offline.ts';
import type { Recovered } from '../../datadir/recover.ts';
import type { Restored } from '../../datadir/restore.ts';
import { lineageDirectory, listSetAside, type SetAside, UNUSED } from '../../datadir/set-aside.ts';
import type { Condition } from '../../health/service-state.ts';
import { loadOrCreateIdentity } from '../../storage/directory/identity.ts';
import { entryChecksums } from '../../storage/log/record.ts';
import type { Io } from '../io.ts';
import { createHistory } from '../seed/create-history.ts';
import { isIncomplete } from '../startup/history.ts';
import type { BootstrapResult } from './bootstrap.ts';
import type { Carried } from '../startup/carried.ts';
import { convertStandaloneData } from './conversion.ts';
import { fetchFirstSnapshot } from './first-snapshot.ts';
import { LoopbackBindDetector } from '../endpoint/loopback-detector.ts';
import { MemberPeering } from './member-peering.ts';
import type { Peering, PeeringOptions } from '../instance/peering.ts';
import { openQuorumPort } from '../endpoint/quorum-port.ts';
import { rejectedCredentials } from '../endpoint/rejected-credentials.ts';
import { type Lasting, ReplicatedRole } from './replicated.ts';
import type { Preparing, ServerRole } from './role.ts';

/**
 * How long after a take-over the handoff is offered to preloaded peers. A peer that asks later
 * fetches a snapshot.
 */
const HANDOFF_MS = 30_000;

/** A server that a server line names, whether it votes or observes. */
export class MemberRole extends ReplicatedRole implements ServerRole {
  readonly isDynamic = false;
  readonly local: LocalConfigUpdater;
  readonly lineage: LineageDriver;
  readonly line: string;
  readonly nonMembers: NonMemberIdentities = new NonMemberIdentities();
  /** The members in slot 1, decided or not; null if that slot was trimmed. */
  firstMembership: Membership | null = null;
  /** Null if the files do not control the membership. */
  serverLines: ServerLines | null = null;
  /** Set if the ensemble starts, or has started, from existing data. */
  seed: Seed | undefined;
  /** Null without an archive. */
  readonly gate: BootstrapGate | null;
  /** The data that an empty server had earlier, oldest first. */
  private setAside: readonly SetAside[] = [];
  private handoff: Uint8Array | null = null;
  private cancelHandoffTimer: (() => void) | null = null;
  /** The servers that a conversion of standalone data waits for; null outside a conversion. */
  private awaitedByConversion: readonly number[] | null = null;
  private stopReporting: (() => void) | null = null;
  private readonly text: string;
  private readonly carried: Carried['member'];
  private readonly published: PublishedAddress;
  private bootstrapper: EnsembleBootstrap | null = null;
  readonly startState: StartupWatermarks = new StartupWatermarks(() => this.peerNotes);
  private peerMemory: PeerNotesStore | null = null;
  /** The addresses of the ensemble that this server has found while it was empty. */
  private joined: readonly string[] = [];

  constructor(
    io: Io,
    config: EnsembleConfig,
    identity: Uint8Array,
    place: Directories,
    gate: BootstrapGate | null,
    settings: JoinSettings,
    lasting: Lasting,
  ) {
    super(io, config, identity, place.dataDir, lasting);
    this.carried = lasting.carried?.member;
    this.gate = gate;
    this.startSecurity(false);
    this.published = new PublishedAddress(io, this, place.dataDir);
    this.local = new LocalConfigUpdater(
      io,
      config,
      this.listener,
      this.published,
      () => this.peerNotes,
    );
    this.lineage = new LineageDriver(this, io, lineageDirectory(io, place), settings);
    this.line = lineOf(config.servers, config.serverId);
    this.text = bootstrapText(config);
  }

  get hasPeers(): boolean {
    return this.config.servers.length > 1;
  }

  get obstacle(): BootstrapObstacle | null {
    return this.bootstrapper?.obstacle ?? null;
  }

  get trustsLog(): boolean {
    return this.peerMemory?.trustsLog === true;
  }

  get peerNotes(): PeerNotesStore {
    assert(this.peerMemory !== null, 'the notes about peers are not loaded yet');
    return this.peerMemory;
  }

  /** A copy must not advertise the address of its source. */
  get publishedLine(): ServerLine | null {
    return this.trustsLog ? this.published.known.line : null;
  }

  /** Loads or creates the replica id, and opens the quorum port. */
  static async open(
    io: Io,
    config: EnsembleConfig,
    place: Directories,
    gate: BootstrapGate | null,
    settings: JoinSettings,
    lasting: Lasting,
  ): Promise<MemberRole> {
    const { disk, checksums, secrets } = io;
    const fresh = secrets.randomBytes(16);
    const identity = await loadOrCreateIdentity(disk, checksums, place.dataDir, fresh);
    const role = new MemberRole(io, config, identity, place, gate, settings, lasting);
    const { carried } = role;
    if (carried !== undefined) role.lineage.resume(carried.lineage);
    await role.lineage.load();
    if (carried === undefined) await openQuorumPort(role.listener, config, io);
    else await role.local.resume(carried.placement);
    role.lineage.start();
    return role;
  }

  /** Reports what keeps this server from working with its peers, until the role closes. */
  reportTo(status: ProcessStatus): void {
    const detector = new LoopbackBindDetector(this.config, this.listener, this.io);
    const stopSampling = status.sampler.add(() => [
      ...detector.conditions,
      ...rejectedCredentials(this),
    ]);
    const unregister = status.report(() => [
      ...this.setAsideWithoutLeader(),
      ...(this.awaitedByConversion !== null && !this.lineage.refusesClients
        ? [{ code: 'awaiting-empty-voters', servers: this.awaitedByConversion } as const]
        : []),
    ]);
    this.stopReporting = () => {
      detector.stop();
      stopSampling();
      unregister();
    };
  }

  /** The leader for which this server gave up its log may have been a rolled-back voter. */
  private setAsideWithoutLeader(): Condition[] {
    const detail = this.conflictingCopy();
    if (detail === undefined || this.obstacle?.code !== 'awaiting-admission') return [];
    const peers = answering(this.peerPoll.read(LINEAGE, this.lineage.neighbors.peers()));
    if (peers.some(({ reply }) => reply.hasLeader)) return [];
    return [{ code: 'set-aside-without-leader', detail }];
  }

  private conflictingCopy(): string | undefined {
    const last = this.setAside.at(-1);
    return last?.reason === CONFLICTING ? `set-aside/${last.number}` : undefined;
  }

  withConfiguration(recovered: Recovered): Recovered {
    return recovered;
  }

  async prepare({
    plan,
    found,
    storage,
    recovered,
  }: Preparing): Promise<Recovered | StartOverRequest> {
    const { io, dataDir, config } = this;
    let result = recovered;
    const { clusterId } = storage.identity;
    this.lineage.belongsTo(clusterId, recovered.state);
    if (plan.kind === 'convert') {
      this.awaitedByConversion = [];
      const onWait = (servers: readonly number[]): void => {
        this.awaitedByConversion = servers;
      };
      const converted = await convertStandaloneData(
        { role: this, io, storage, dataDir, needs: plan.needs, onWait },
        recovered,
      );
      this.awaitedByConversion = null;
      if ('change' in converted) return converted;
      result = converted;
    }
    await this.loadMemory({ plan, found, storage, recovered });
    this.lineage.belongsTo(clusterId, recovered.state, this.peerNotes);
    const { inheritedLines } = found;
    this.serverLines = await loadServerLines(io.disk, dataDir, config, result, inheritedLines);
    if (plan.kind === 'bootstrap') {
      result = await this.bootstrapFromPeers(storage, recovered);
      this.peerNotes.used = boundTo(this.peerNotes.used, this.joined);
      await fetchFirstSnapshot(this, io, storage, result);
    }
    const isNew = this.bootstrapper !== null || result.state.membership === null;
    this.published.known = this.carried?.publication ?? {
      line: null,
      stored: found.publishedLine,
      isNew,
    };
    logVoterMismatch(io.logger, config, result);
    return result;
  }

  private async loadMemory({ found, storage, recovered }: Preparing): Promise<void> {
    const { io, dataDir, config, text } = this;
    const { peerNotes, inheritedLines } = found;
    // Stored by 0.1.0: a directory without notes, for which the inherited lines stand in.
    const hasSameLines = inheritedLines === text;
    const hasChanged = (recovered.state.membership?.number ?? 1) > 1;
    const notes = initialNotes(peerNotes, io.checksums, {
      clusterId: storage.identity.clusterId,
      serverId: config.serverId,
      isEmpty: recovered.state.membership === null,
      files: serversInFiles(config),
      logged: recovered.state.membership?.members ?? [],
      hasSameLines,
      wasReconfigured: hasChanged && (hasSameLines || inheritedLines === null),
    });
    const { disk, checksums, clock, logger } = io;
    this.peerMemory = new PeerNotesStore({ disk, checksums, clock, logger, dataDir }, notes);
    this.peerMemory.noteReplay(recovered);
    // Before the inherited lines are rewritten: a start without notes would call them unchanged.
    if (peerNotes === null && !hasSameLines) await this.peerMemory.flush();
  }

  needsCatchUp(recovered: Recovered): boolean {
    return isIncomplete(recovered);
  }

  conversionCommand(clusterId: Uint8Array): Uint8Array | null {
    return conversionCommandOf(this, clusterId);
  }

  /** Waits until this server is to create the ensemble, or has found it. */
  negotiate(
    commit: (() => Promise<void>) | null,
    isFormatted: boolean,
  ): Promise<BootstrapDecision> {
    const { config, identity, listener, peerIo, line, text, io } = this;
    const { servers, serverId } = config;
    const others = peerAddresses(servers, null).filter((peer) => peer.serverId !== serverId);
    const options = { io: peerIo, clock: io.clock, listener, serverId, identity, line, text };
    const quorums = config.majorityBootstrap ? configurationOf(config).quorums : undefined;
    const policy = { quorums, mayHaveGrown: config.mayHaveGrown === true };
    const bootstrapper = new EnsembleBootstrap({
      ...options,
      ...policy,
      awaitsReplacement: config.autoReplace,
      conflictingCopy: this.conflictingCopy(),
      ranStandalone: this.setAside.some(({ reason }) => reason === UNUSED),
      hasSetAside: this.setAside.length > 0,
      seed: this.seed,
      commit,
      gate: this.gate,
      voterSpec: configurationOf(config).quorums,
      peerPoll: this.peerPoll,
      isFormatted,
      others,
    });
    this.bootstrapper = bootstrapper;
    return this.startWait.during(() => bootstrapper.enter());
  }

  genesisBody(
    clusterId: Uint8Array,
    { texts, identities }: BootstrapDecision & { kind: 'create' },
  ): Uint8Array {
    const servers = publishedServers(this.servers, this.serverId, texts);
    return genesisBody({ ...this.config, servers }, clusterId, identities);
  }

  offerHandoff(handoff: Uint8Array): void {
    this.handoff = handoff;
    this.cancelHandoffTimer = this.io.clock.after(HANDOFF_MS, () => {
      this.handoff = null;
    });
  }

  protected override async discover(clusterId: Uint8Array | null): Promise<BootstrapResult> {
    const { config, io, serverId } = this;
    io.logger.info({ server: serverId }, 'empty data directory: waiting for peers to bootstrap');
    this.setAside = await listSetAside(io.disk, this.lineage.directory);
    serveProbes(this, clusterId, {
      onLeader: (hello) => this.bootstrapper?.noteMember(hello),
      configurationId: () => 0,
      used: () => NEVER_USED,
    });
    const result = await this.negotiate(null, clusterId !== null);
    const restored = this.gate?.permit?.restored ?? null;
    this.gate?.stop();
    if (result.kind === 'create' && restored !== null) return this.createFrom(restored, result);
    const sums = entryChecksums(io.checksums);
    if (result.kind === 'create') {
      const id = clusterId ?? io.secrets.randomBytes(16);
      const body = this.genesisBody(id, result);
      const configuration = configurationOf(config);
      return { clusterId: id, genesis: genesisEntry(sums, serverId, body), configuration };
    }
    this.joined = (await this.bootstrapper?.addressesOf(result)) ?? [];
    const { clusterId: id, genesis, creatorId, configuration } = result.ensemble;
    const first = genesis === null ? null : genesisEntry(sums, creatorId, genesis);
    return { clusterId: id, genesis: first, configuration };
  }

  /** Starts the history with a snapshot, which the other voters fetch. */
  private async createFrom(
    { state, ancestors }: Restored,
    negotiation: BootstrapDecision & { kind: 'create' },
  ): Promise<BootstrapResult> {
    const { io, config, serverId, identity: replicaId } = this;
    const genesis = { serverId, bodyFor: (id: Uint8Array) => this.genesisBody(id, negotiation) };
    const { clusterId } = await createHistory(
      io,
      this.lineage.directory,
      { kind: 'memory', state, ancestors },
      { replicaId, firstZxid: 0, genesis },
    );
    await this.lineage.load();
    this.seed = SPENT;
    return { clusterId, genesis: null, configuration: configurationOf(config) };
  }

  serveBootstrap(
    clusterId: Uint8Array,
    genesis: Entry | null,
    membership: () => Membership | null,
  ): void {
    const { identity, text, listener } = this;
    const slotOne = { creatorId: genesis?.replica ?? 0, genesis: genesis?.body ?? null };
    this.firstMembership = genesis === null ? null : membershipIn(genesis);
    const known = () => membership() ?? this.firstMembership;
    const summary = () => {
      const present = known();
      // A standalone server's log has no members until its conversion is decided.
      if (present === null) return null;
      const configuration = paxosConfigurationOf(present);
      const members = present.members.map(knownMember);
      const { handoff } = this;
      return {
        identity,
        text,
        ensemble: { clusterId, members, configuration, handoff, ...slotOne },
      };
    };
    serveBootstrap(listener, summary, (hello) => this.nonMembers.note(hello));
    serveProbes(this, clusterId, {
      // Only an empty server looks for an ensemble.
      onLeader: () => {},
      configurationId: () => membership()?.number ?? 0,
      used: () => this.peerNotes.used,
    });
    serveJoining(listener, () => {
      const present = known();
      // An observer of a copied ensemble must not be sent to the original.
      const isOurs =
        present !== null &&
        (this.trustsLog || pointsAtLog(this.servers, present.members, this.serverId));
      const text = isOurs ? membershipText(present) : printEnsemble(this.config, 0);
      return { clusterId, membershipText: text, ...slotOne };
    });
  }

  async gossipEndpoint(_: GossipConfig, findHost: () => Promise<string>): Promise<GossipEndpoint> {
    const { bound } = this.local;
    const advertised = hasWildcard(bound) && this.hasPeers ? await findHost() : undefined;
    return memberEndpoint({ ...this.config, servers: [bound] }, advertised);
  }

  createPeering(options: PeeringOptions): Peering {
    return new MemberPeering({ ...options, role: this });
  }

  override carry(): Carried {
    const { lineage, local, published } = this;
    const member = {
      lineage: lineage.memory,
      placement: local.placement,
      publication: published.known,
    };
    return { ...super.carry(), member };
  }

  async close(): Promise<void> {
    this.bootstrapper?.stop();
    this.stopReporting?.();
    this.peerPoll.stop();
    this.forgetInstance();
    this.cancelHandoffTimer?.();
    this.published.stop();
    await this.lineage.stop();
    await this.local.close();
    await this.listener.close();
    await this.peerMemory?.flush();
  }
}

function knownMember({ id, identity, role }: Member): KnownMember {
  return { serverId: id, identity, isVoter: role === 'participant' };
}
