import { type Diagnosis, diagnose } from '../../admin/diagnosis.ts';
import { hexOf } from '../../base/bytes.ts';
import { distinct } from '../../cluster/admission/address-book.ts';
import { quorumAddresses } from '../../cluster/admission/addresses.ts';
import type { PeerNotesStore } from '../../cluster/admission/peer-notes-store.ts';
import type { StartupWatermarks } from '../../cluster/admission/start-state.ts';
import type { AdmissionStatus } from '../../cluster/admission/status.ts';
import { serveFetches } from '../../cluster/catch-up/fetch-server.ts';
import { Fetcher } from '../../cluster/catch-up/fetcher.ts';
import { addressText, parseAddress } from '../../cluster/gossip/address.ts';
import type { LeaderTransfer } from '../../cluster/leadership/transfer.ts';
import { ObserverMaster } from '../../cluster/observers/observers.ts';
import { isDynamicObserver } from '../../cluster/observers/origin.ts';
import { MembershipReconciler } from '../../cluster/reconciler/reconciler.ts';
import {
  addressesInFiles,
  encodeServerLines,
  type ServerLines,
} from '../../cluster/reconciler/server-lines.ts';
import { type Hello, Purpose, sameId } from '../../cluster/transport/hello.ts';
import type { NonMemberIdentities } from '../../cluster/transport/non-members.ts';
import { type PeerAddress, PeerConnections } from '../../cluster/transport/peers.ts';
import { peerAddresses } from '../../cluster/voters.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Timeouts } from '../../config/timeouts.ts';
import { sleep } from '../../io/clock.ts';
import type { Peer } from '../../io/network.ts';
import { schedulerOf, startTask } from '../../io/scheduler.ts';
import { sameBallot } from '../../paxos/ballot.ts';
import { isVoterIn } from '../../paxos/configuration.ts';
import type { Entry } from '../../paxos/entry.ts';
import { Quorums } from '../../paxos/quorum.ts';
import { NO_SERVER } from '../../protocol/server-id.ts';
import { parseServerLine } from '../../protocol/server-line.ts';
import { TICK_MS } from '../../replica/consensus-timer.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Condition } from '../../server/service/state.ts';
import type { Membership } from '../../state/membership.ts';
import type { GossipAgent } from '../gossip/agent.ts';
import type { LineageDriver } from '../lineage/lineage.ts';
import { fetchSource } from './fetch-source.ts';
import { CatchUpReceiver } from './fetch-target.ts';
import { MemberAdmission } from './member-admission.ts';
import { MemberLeadership } from './member-leadership.ts';
import type { Peering, PeeringOptions } from './peering.ts';
import { rejectedCredentials } from './rejected-credentials.ts';
import type { ReplicatedRole } from './replicated.ts';
import { SlownessMonitor } from './slowness.ts';
import { UnsteadyFollowerDetector } from './unsteady-followers.ts';

export const NOT_A_MEMBER = "only a verified member may pass on an operator's request";
/** How long a leader that shuts down waits for a successor. */
const TRANSFER_MS_MAX = 1_000;
const TRANSFER_EVERY_TICKS = 5;
/** A busy machine raises the election timeout by less now and then, which is not worth a note. */
const NOTABLE_EXTRA_MS = 2_000;
const ANY_PEER = NO_SERVER;
/** An election takes about one check. After this many without a leader, an operator must act. */
const CHECKS_BEFORE_WARNING = 10;

export interface MemberPeeringOptions extends PeeringOptions {
  readonly role: ReplicatedRole & {
    readonly firstMembership: Membership | null;
    readonly line: string;
    readonly lineage: LineageDriver;
    readonly serverLines: ServerLines | null;
    readonly nonMembers: NonMemberIdentities;
    readonly memory: PeerNotesStore;
    readonly startState: StartupWatermarks;
  };
}

/** A member's connections to its peers, and the tasks that use them. */
export class MemberPeering implements Peering {
  readonly peers: PeerConnections;
  readonly admission: MemberAdmission;
  readonly observers: ObserverMaster;
  private readonly options: MemberPeeringOptions;
  private readonly fetcher: Fetcher;
  private readonly slowness: SlownessMonitor;
  private readonly unsteady: UnsteadyFollowerDetector;
  private readonly target: CatchUpReceiver;
  private loggedCause = '';
  private replica: Replica | null = null;
  private gossip: GossipAgent | null = null;
  private reconciler: MembershipReconciler | null = null;
  private leadership: MemberLeadership | null = null;
  private stops: (() => void)[] = [];
  private checksWithoutLeader = 0;
  private checksWithoutSync = 0;
  private readonly learners = new Map<number, PeerAddress>();
  /** The servers that are connected to this replica. */
  private readonly connected = new Map<number, Hello>();

  constructor(options: MemberPeeringOptions) {
    this.options = options;
    const { role, io, storage } = options;
    const { peerIo, listener, identity, process, line } = role;
    const { serverId } = role.config;
    const { clusterId } = storage.identity;
    this.slowness = new SlownessMonitor(peerIo.nowMs);
    this.unsteady = new UnsteadyFollowerDetector(
      peerIo.nowMs,
      role.config.timeouts.election.normalMs,
    );
    this.target = new CatchUpReceiver(options, options.role.memory);
    this.admission = new MemberAdmission({
      ...options,
      connections: () => this.peers,
      refuse: (hello) => this.refuse(hello),
      candidacy: () => this.leadership?.own ?? { priority: 0, isHealthy: false },
      canElect: (replica) => this.canElect(replica),
      onTrust: () => {
        this.dialMembers();
        this.gossip?.membersChanged();
      },
    });
    this.fetcher = new Fetcher({
      io: peerIo,
      clock: io.clock,
      hello: { clusterId, serverId, identity, line, process },
      prefersSnapshot: options.prefersSnapshot,
      peers: () => this.allowedSources(),
      addresses: () => this.admission.directory.known,
      conflicts: (from, address, theirs) => this.admission.conflicts(from, address, theirs),
      target: this.target,
    });
    this.peers = new PeerConnections({
      io: peerIo,
      clock: io.clock,
      listener,
      serverId,
      identity,
      process,
      clusterId,
      line,
      serverLines: role.serverLines === null ? undefined : encodeServerLines(role.serverLines),
      gate: this.admission.gate,
      onCaller: (hello, isHere) => this.onConnection(hello, isHere),
      fetch: (from) => this.fetcher.start(from),
      extraMs: () => (this.replica?.paxos.extraTicks ?? 0) * TICK_MS,
      seenAt: (member) => this.seenAt(member),
      levelLimit: () => Math.min(options.levelMax, this.observers.levelLimit.value),
      hasDiskSpace: () => storage.log.hasDiskSpace,
    });
    this.observers = new ObserverMaster({
      io: peerIo,
      clock: io.clock,
      listener,
      identity,
      refuse: (hello) => this.refuse(hello),
      applied: options.applied,
      isCatchingUp: () => this.fetcher.isConnected || role.lineage.refusesClients,
      reachesLeader: () => this.reachesLeader,
      isQuorumFull: () => this.leadership?.isQuorumFull === true,
    });
  }

  isConnected(serverId: number): boolean {
    return this.peers.isConnected(serverId);
  }

  /** The server is connected, and its volume is no clone's. */
  isMember(serverId: number): boolean {
    return this.isConnected(serverId) && !this.admission.gate.isForeign(serverId);
  }

  get reachesLeader(): boolean {
    const leader = this.replica?.paxos.leaderId ?? null;
    const isSelf = leader === this.options.role.config.serverId;
    return leader === null || isSelf || this.peers.reaches(leader);
  }

  get isLeaderOverdue(): boolean {
    return this.replica?.paxos.isOverdue === true;
  }

  get awaitsSnapshot(): boolean {
    return this.target.awaitsSnapshot;
  }

  get leaderDecidedSlot(): number {
    return this.replica?.paxos.leaderDecidedSlot ?? 0;
  }

  get isBackedOff(): boolean {
    return (
      this.replica?.paxos.isBackedOff === true || this.options.role.peerIo.timeouts.isBackedOff
    );
  }

  get slowConditions(): Condition[] {
    const conditions = [...this.slowness.conditions, ...this.unsteady.conditions];
    const extraMs = (this.replica?.paxos.extraTicks ?? 0) * TICK_MS;
    if (extraMs < NOTABLE_EXTRA_MS) return conditions;
    const timeoutMs = this.options.role.config.timeouts.election.normalMs + extraMs;
    return [...conditions, { code: 'slow-peers', detail: `election timeout ${timeoutMs} ms` }];
  }

  get admissionStatus(): AdmissionStatus {
    return this.admission.status;
  }

  /** The addresses that this server's files, log and volume know. */
  get knownAddresses(): string[] {
    return this.admission.directory.known;
  }

  /** The peers that count are a quorum with this server. */
  get hasQuorum(): boolean {
    return this.replica !== null && this.canElect(this.replica);
  }

  conflictsAt(serverId: number, address: Peer): Promise<boolean | null> {
    return this.admission.conflictsAt(serverId, address);
  }

  /** Null while the peering is not running. */
  get leaderTransfer(): LeaderTransfer | null {
    return this.leadership?.transfer ?? null;
  }

  /** The server lines control the membership and differ from it. */
  get hasMembershipMismatch(): boolean {
    return this.reconciler?.hasMismatch === true;
  }

  get voterDisks(): MemberLeadership | null {
    return this.leadership;
  }

  /** True if another server leads and has disk space. */
  get leaderHasDiskSpace(): boolean {
    const leader = this.replica?.paxos.leaderId ?? null;
    return leader !== null && this.peers.hasDiskSpace(leader);
  }

  start(replica: Replica, config: ServerConfig, gossip: GossipAgent | null): void {
    this.gossip = gossip;
    this.replica = this.target.replica = replica;
    const { role, io } = this.options;
    this.leadership = this.startLeadership(replica);
    this.admission.start(replica, config);
    this.peers.start(replica);
    replica.paxos.onStuck = () => this.leaveSlowLinks(config.timeouts);
    this.observers.start(replica);
    this.membersChanged();
    this.admission.tick();
    const { storage } = this.options;
    this.reconciler = new MembershipReconciler({
      self: role,
      replica,
      clusterId: storage.identity.clusterId,
      lines: role.serverLines,
      autoReplace: role.config.autoReplace,
      connected: this.connected,
      isExcluded: (id) => this.admission.gate.isExcluded(id),
      members: () => this.configuredOthers(),
      hasDiskSpace: () => storage.log.hasDiskSpace,
    });
    const source = fetchSource(replica, this.options, this.admission);
    serveFetches(role.listener, source, (hello) => this.refuse(hello), io.logger);
    const { heartbeatMs } = config.timeouts;
    this.stops = [
      replica.timer.start((stalledMs, ticks) => this.tick(replica, stalledMs, ticks)),
      startTask(io.clock, 'sessionReports', () => replica.reportTouches(), heartbeatMs),
      startTask(io.clock, 'quorumCheck', () => {
        this.catchUpIfStuck(replica);
        this.logUnreachableVoters(replica);
      }),
    ];
  }

  private tick(replica: Replica, stalledMs: number, ticks: number): void {
    this.admission.tick();
    this.slowness.tick(ticks);
    this.peers.noteArrivals((id, { arriving }) => this.slowness.noteArriving(id, arriving));
    const { leaderId } = replica.paxos;
    if (leaderId !== null && this.peers.isReceivingLongFrame(leaderId))
      this.gossip?.driver?.noteReceiving();
    replica.tick(stalledMs);
    this.unsteady.tick(replica.paxos, this.peers);
  }

  private leaveSlowLinks({ syncLimitMs }: Timeouts): void {
    const message = 'no progress within syncLimit on slow links: giving up the leadership';
    this.options.io.logger.warn({ syncLimitMs }, message);
    this.peers.reset();
  }

  private startLeadership(replica: Replica): MemberLeadership {
    const { gate } = this.admission;
    return new MemberLeadership({
      ...this.options,
      replica,
      peers: this.peers,
      reportedBy: (id) => gate.reportOf(id)?.candidacy ?? null,
      canElect: () => this.canElect(replica),
      refuse: (hello) => this.refuseNonMember(hello),
    });
  }

  /** For operators' requests. A copy has a member's ids too, so the process must be the same. */
  refuseNonMember(hello: Hello): string | null {
    const { serverId, process, purpose } = hello;
    const connected = this.peers.callerOf(serverId);
    // Version 0.2.0 names no process in a transfer.
    const isSame =
      process === undefined
        ? purpose === Purpose.transfer
        : connected?.process !== undefined && sameId(process, connected.process);
    const isMember = this.members().some((one) => one.serverId === serverId);
    const isEntitled = isSame && isMember && this.admission.gate.counts(serverId);
    return this.refuse(hello) ?? (isEntitled ? null : NOT_A_MEMBER);
  }

  /**
   * Fetches from the peers in turn while no election brings this server up to date. It may lack the
   * log that names the current members, or have a conflicting history, which a fetch reveals.
   */
  private catchUpIfStuck(replica: Replica): void {
    const { paxos, hasLeader } = replica;
    const isFollowing = hasLeader && sameBallot(paxos.accepted, paxos.ballot);
    this.checksWithoutSync = isFollowing ? 0 : this.checksWithoutSync + 1;
    const isStranded = !hasLeader && (!this.hasCurrentMembership || !this.canElect(replica));
    if (isStranded || this.checksWithoutSync > 1) this.fetcher.start(paxos.leaderId ?? ANY_PEER);
  }

  /** While there is no leader, logs the unreachable voters and the addresses that were tried. */
  private logUnreachableVoters(replica: Replica): void {
    this.checksWithoutLeader = replica.hasLeader ? 0 : this.checksWithoutLeader + 1;
    const { diagnosis } = this;
    const isNew = diagnosis?.cause !== this.loggedCause;
    this.loggedCause = diagnosis?.cause ?? '';
    if (diagnosis === null || !isNew) return;
    const missing = this.others().filter(
      ({ serverId }) =>
        isVoterIn(replica.paxos.configuration, serverId) && !this.isConnected(serverId),
    );
    const lines = missing.map(({ serverId, addresses }) => [serverId, addresses.map(addressText)]);
    const notReached: unknown = Object.fromEntries(lines);
    const { logger } = this.options.io;
    if (missing.length > 0) {
      logger.warn({ notReached }, 'no leader for 10 seconds; check the unreachable voters');
    }
    const { message, ...fields } = diagnosis;
    logger.error(fields, message);
  }

  /** Why there is no leader, once that has lasted. */
  get diagnosis(): Diagnosis | null {
    const { replica } = this;
    if (replica?.hasLeader !== false || this.checksWithoutLeader < CHECKS_BEFORE_WARNING)
      return null;
    const { serverId, unresolvedHosts, lineage } = this.options.role;
    // These have reasons of their own.
    if (lineage.plan.holdsElections || rejectedCredentials(this.options.role).length > 0)
      return null;
    const idsOf = (test: (member: PeerAddress) => boolean): number[] =>
      this.others().flatMap((member) => (test(member) ? [member.serverId] : []));
    return diagnose({
      serverId,
      quorums: replica.paxos.configuration.quorums,
      reached: idsOf(({ serverId: id }) => this.isMember(id)),
      unresolved: idsOf(({ addresses }) => addresses.some(({ host }) => unresolvedHosts.has(host))),
      isCorrupt: replica.paxos.isCorrupt,
      admission: this.admission.status,
    });
  }

  /**
   * Before a shutdown: resolves when the replica no longer leads, or after a timeout. Retries, so
   * that a lost message or a lagging successor does not cost an election timeout.
   */
  async transferLeadership(replica: Replica): Promise<void> {
    const { clock } = this.options.io;
    const giveUpMs = clock.monotonicMs() + TRANSFER_MS_MAX;
    for (let ticks = 0; replica.isLeading && clock.monotonicMs() < giveUpMs; ticks++) {
      if (ticks % TRANSFER_EVERY_TICKS === 0) replica.handOver();
      await sleep(clock, TICK_MS);
    }
  }

  disconnect(): void {
    this.leadership?.stop();
    this.leadership = null;
    this.reconciler?.stop();
    this.admission.stop();
    this.peers.stop();
    this.observers.stop();
  }

  stop(): void {
    for (const stop of this.stops) stop();
    this.fetcher.stop();
    this.disconnect();
    this.replica = this.target.replica = null;
  }

  /** Saves the notes that outlast the log. */
  beforeSnapshot(): Promise<void> {
    return this.options.role.memory.flush();
  }

  /** Entries are decided, and about to be applied. */
  decided(entries: readonly Entry[]): void {
    this.observers.decided(entries);
    this.admission.decided(entries);
  }

  membersChanged(): void {
    schedulerOf(this.options.io.clock).noteChange();
    this.admission.membersChanged();
    const members = this.members();
    for (const { serverId } of members) {
      // Members get the log anyway. A learner entry would outlast the server's removal.
      if (this.learners.delete(serverId)) this.replica?.paxos.removeLearner(serverId);
    }
    this.replica?.paxos.replaced(this.isReplaced(members));
    this.dialMembers();
    // A removed server that keeps running follows as a learner, as in ZooKeeper.
    const ids = new Set(members.map(({ serverId }) => serverId));
    for (const [id, hello] of this.connected) {
      // A replaced server that keeps running must not act as the member. It is given the reason
      // when it reconnects.
      if (this.hasCurrentMembership && this.refuse(hello) !== null) this.peers.letGo(id);
      else if (!ids.has(id) && !this.learners.has(id)) this.addLearner(hello);
    }
    this.options.role.listener.reauthorize();
    this.admission.gate.review();
  }

  private dialMembers(): void {
    const members = this.members();
    const learners = [...this.learners.values()];
    const isMember = (id: number): boolean => members.some(({ serverId }) => serverId === id);
    this.peers.setMembers([...members, ...learners.filter(({ serverId }) => !isMember(serverId))]);
  }

  /** False while old entries are applied, whose membership may lack the current members. */
  private get hasCurrentMembership(): boolean {
    const reached = this.options.membership()?.number ?? 0;
    return reached >= (this.replica?.paxos.configuration.id ?? 0);
  }

  private isReplaced(members: readonly PeerAddress[]): boolean {
    const { config, identity } = this.options.role;
    const present = members.find(({ serverId }) => serverId === config.serverId)?.identity;
    return this.hasCurrentMembership && present != null && !sameId(present, identity);
  }

  /** The replica id of a non-member with this server id, for the reconfig that will add it. */
  identityOf(serverId: number): Uint8Array | undefined {
    const member = this.members().find((each) => each.serverId === serverId);
    // A server that lost its vote while connected was never recorded as a non-member.
    const present = this.connected.get(serverId)?.identity;
    if (present !== undefined && member?.identity == null) return present;
    const waiting = this.options.role.nonMembers.identityOf(serverId, member?.identity ?? null);
    // A script's `quoll replace` must not fail because the reconciler was faster.
    return waiting ?? (this.reconciler?.hasReplaced(serverId) === true ? present : undefined);
  }

  private members(): readonly PeerAddress[] {
    return this.admission.directory.members();
  }

  /** The other members, with every address at which they may be dialled. */
  others(): PeerAddress[] {
    return this.configuredOthers().map((member) => ({
      ...member,
      addresses: distinct([...member.addresses, ...this.seenAt(member)]),
    }));
  }

  /** The other members, at the addresses in the log and the files. */
  configuredOthers(): PeerAddress[] {
    const { directory } = this.admission;
    return this.members()
      .filter(({ serverId }) => serverId !== this.options.role.serverId)
      .map((member) => ({ ...member, addresses: directory.configured(member.serverId) }));
  }

  /** None while fetched entries would hide a rollback. */
  private allowedSources(): PeerAddress[] {
    if (this.admission.gate.isCheckingClaim) return [];
    const sources = this.fetchSources();
    const ids = sources.map(({ serverId }) => serverId);
    return this.options.role.startState.saveFor(ids) ? sources : [];
  }

  /**
   * An unlisted address may be a copy's, with another history. It is used only if the listed voters
   * cannot elect a leader, as when all of them moved or were replaced while this server was away.
   */
  private fetchSources(): PeerAddress[] {
    const { replica } = this;
    const ahead = this.admission.status.serverAhead;
    const files = peerAddresses(this.options.role.servers, null);
    const named = files.filter(({ serverId }) => serverId === ahead);
    const isStranded = replica === null || !this.hasCurrentMembership || !this.canElect(replica);
    const learners = [...this.learners.values()];
    if (isStranded) return [...named, ...this.others(), ...learners];
    const counted = learners.filter(({ serverId }) => this.admission.gate.counts(serverId));
    return [...named, ...this.configuredOthers(), ...counted];
  }

  private canElect({ paxos }: Replica): boolean {
    const { role } = this.options;
    const reached = this.members().filter(
      ({ serverId }) => this.isConnected(serverId) && this.admission.gate.counts(serverId),
    );
    const ids = [role.serverId, ...reached.map(({ serverId }) => serverId)];
    return new Quorums(paxos.configuration.quorums).isElectionQuorum(new Set(ids));
  }

  /**
   * Where else to look for a member that may have moved: the files, gossip, and its own hello.
   * Only the files make it count.
   */
  private seenAt({ serverId, addresses, identity }: PeerAddress): Peer[] {
    const row = identity === null ? undefined : this.gossip?.driver?.find(hexOf(identity));
    const seen = parseAddress(row?.meta.bulkAddress ?? '');
    const line = parseServerLine(this.connected.get(serverId)?.line ?? '');
    return distinct([
      ...addresses,
      ...this.admission.directory.configured(serverId),
      ...(this.learners.has(serverId) ? addressesInFiles(serverId, this.countedHellos()) : []),
      ...(seen === null ? [] : [seen]),
      ...(typeof line === 'string' ? [] : quorumAddresses(line)),
    ]).filter((one) => !addresses.includes(one));
  }

  private countedHellos(): Hello[] {
    return [...this.connected.values()].filter(({ serverId }) =>
      this.admission.gate.counts(serverId),
    );
  }

  private refuse(hello: Hello): string | null {
    const { storage, role } = this.options;
    if (hello.clusterId === null || !sameId(hello.clusterId, storage.identity.clusterId)) {
      role.lineage.noteForeign(hello);
      return 'cluster id mismatch: the peer belongs to another ensemble';
    }
    if (hello.serverId === role.config.serverId)
      return 'duplicate server id: both servers have the same myid';
    const isMembers = hello.purpose === Purpose.messages;
    if (isMembers && isDynamicObserver(hello))
      return 'a dynamic observer cannot open a consensus connection';
    const known = this.members().find(({ serverId }) => serverId === hello.serverId)?.identity;
    if (known == null || sameId(known, hello.identity)) return null;
    return `server ${hello.serverId} is registered with a different replica id; if its disk is lost, run "quoll replace ${hello.serverId}"`;
  }

  private onConnection(hello: Hello, isHere: boolean): void {
    schedulerOf(this.options.io.clock).noteChange();
    const { serverId } = hello;
    this.fetcher.doubt(serverId);
    if (isHere) this.connected.set(serverId, hello);
    else this.connected.delete(serverId);
    const member = this.members().find((each) => each.serverId === serverId);
    // An observer is not tied to a replica id. Record this one, in case it becomes a voter.
    if (member?.identity === null) this.options.role.nonMembers.note(hello);
    if (member !== undefined || this.replica === null) return;
    if (isHere) {
      this.addLearner(hello);
      return;
    }
    // It may have shut down permanently. If not, it reconnects and is dialled again from then on.
    this.replica.paxos.removeLearner(serverId);
    this.learners.delete(serverId);
    this.membersChanged();
  }

  private addLearner(hello: Hello): void {
    const line = parseServerLine(hello.line);
    if (typeof line === 'string') return;
    this.options.role.nonMembers.note(hello);
    const addresses = quorumAddresses(line);
    const { serverId, identity } = hello;
    this.learners.set(serverId, { serverId, addresses, identity });
    this.replica?.paxos.addLearner(serverId);
    this.membersChanged();
    // It may be the only way to the log that names the current members.
    if (!this.hasCurrentMembership) this.fetcher.start(serverId);
  }
}
