import { sleep } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { checksIn } from '../../../common/io/schedule.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import { MemberAdmission } from '../../cluster/admission/member-admission.ts';
import type { AdmissionStatus } from '../../cluster/admission/status.ts';
import { serveFetches } from '../../cluster/catch-up/fetch-server.ts';
import { fetchSource } from '../../cluster/catch-up/fetch-source.ts';
import type { Fetcher } from '../../cluster/catch-up/fetcher.ts';
import { serveLogPins } from '../../cluster/catch-up/log-pin-server.ts';
import { MemberCatchUp } from '../../cluster/catch-up/member-catch-up.ts';
import type { GossipAgent } from '../../cluster/gossip/agent.ts';
import { MemberLeadership } from '../../cluster/leadership/member-leadership.ts';
import type { LeaderTransfer } from '../../cluster/leadership/transfer.ts';
import { ObserverMaster } from '../../cluster/observers/observers.ts';
import { MembershipReconciler } from '../../cluster/reconfig/reconciler.ts';
import { encodeServerLines } from '../../cluster/reconfig/server-lines.ts';
import type { StartWaitState } from '../../cluster/start-wait.ts';
import { type PeerAddress, PeerConnections } from '../../cluster/transport/peers.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Timeouts } from '../../config/timeouts.ts';
import type { Condition } from '../../health/service-state.ts';
import { TICK_MS } from '../../replica/consensus-timer.ts';
import type { Replica } from '../../replica/replica.ts';
import { refusedByPeers } from './join-refusals.ts';
import { KnownPeers, type MemberPeeringOptions } from './known-peers.ts';
import { NoLeaderReporter } from './no-leader-reporter.ts';
import type { Peering } from '../instance/peering.ts';
import { SlownessMonitor } from './slowness.ts';
import { UnsteadyFollowerDetector } from './unsteady-followers.ts';

/** How long a leader that shuts down waits for a successor. */
const TRANSFER_MS_MAX = 1_000;
const TRANSFER_EVERY_TICKS = checksIn('consensus', 100);
/** A busy machine raises the election timeout by less now and then, which is not worth a note. */
const NOTABLE_EXTRA_MS = 2_000;

/** A member's connections to its peers, and the tasks that use them. */
export class MemberPeering implements Peering {
  readonly peers: PeerConnections;
  readonly gossipReader: null = null;
  readonly admission: MemberAdmission;
  readonly observers: ObserverMaster;
  readonly known: KnownPeers;
  readonly fetcher: Fetcher;
  readonly noLeaderReporter: NoLeaderReporter;
  replica: Replica | null = null;
  /** Null until the start, and if this server does not gossip. */
  gossip: GossipAgent | null = null;
  private readonly options: MemberPeeringOptions;
  private readonly slowness: SlownessMonitor;
  private readonly unsteady: UnsteadyFollowerDetector;
  private readonly catchUp: MemberCatchUp;
  private reconciler: MembershipReconciler | null = null;
  private leadership: MemberLeadership | null = null;
  private stops: (() => void)[] = [];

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
    this.admission = new MemberAdmission({
      ...options,
      connections: () => this.peers,
      refuse: (hello) => this.known.refuse(hello),
      candidacy: () => this.leadership?.own ?? { priority: 0, isHealthy: false },
      canElect: (replica) => this.known.canElect(replica),
      onTrust: () => {
        this.known.dialMembers();
        this.gossip?.membersChanged();
      },
    });
    this.known = new KnownPeers(options, this.admission, this);
    this.catchUp = new MemberCatchUp(options, this.known);
    this.fetcher = this.catchUp.fetcher;
    this.noLeaderReporter = new NoLeaderReporter(options, this);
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
      onArchived: options.onArchived,
      onCaller: (hello, isHere) => this.known.onConnection(hello, isHere),
      fetch: (from) => this.fetcher.start(from),
      extraMs: () => (this.replica?.paxos.status.extraTicks ?? 0) * TICK_MS,
      seenAt: (member) => this.known.seenAt(member),
      hasDiskSpace: () => storage.log.hasDiskSpace,
    });
    this.observers = new ObserverMaster({
      io: peerIo,
      clock: io.clock,
      listener,
      identity,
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
    const leader = this.replica?.paxos.status.leaderId ?? null;
    const isSelf = leader === this.options.role.config.serverId;
    return leader === null || isSelf || this.peers.reaches(leader);
  }

  get isLeaderOverdue(): boolean {
    return this.replica?.paxos.status.isOverdue === true;
  }

  get startWaitState(): StartWaitState | null {
    return this.admission.startWaitState;
  }

  get awaitsSnapshot(): boolean {
    return this.catchUp.target.awaitsSnapshot;
  }

  get leaderDecidedSlot(): number {
    return this.replica?.paxos.status.leaderDecidedSlot ?? 0;
  }

  get isBackedOff(): boolean {
    return (
      this.replica?.paxos.status.isBackedOff === true ||
      this.options.role.peerIo.timeouts.isBackedOff
    );
  }

  get slowConditions(): Condition[] {
    const conditions = [...this.slowness.conditions, ...this.unsteady.conditions];
    const extraMs = (this.replica?.paxos.status.extraTicks ?? 0) * TICK_MS;
    if (extraMs < NOTABLE_EXTRA_MS) return conditions;
    const timeoutMs = this.options.role.config.timeouts.election.normalMs + extraMs;
    return [...conditions, { code: 'slow-peers', detail: `election timeout ${timeoutMs} ms` }];
  }

  get admissionStatus(): AdmissionStatus {
    return this.admission.status;
  }

  /** The addresses that this server's files, log and volume know. */
  get knownAddresses(): string[] {
    return this.admission.addressBook.known;
  }

  /** The peers that count are a quorum with this server. */
  get hasQuorum(): boolean {
    return this.replica !== null && this.known.canElect(this.replica);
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

  get refusalConditions(): Condition[] {
    return refusedByPeers(this.options.role.peerIo, this.replica);
  }

  get voterDisks(): MemberLeadership | null {
    return this.leadership;
  }

  /** True if another server leads and has disk space. */
  get leaderHasDiskSpace(): boolean {
    const leader = this.replica?.paxos.status.leaderId ?? null;
    return leader !== null && this.peers.hasDiskSpace(leader);
  }

  start(replica: Replica, config: ServerConfig, gossip: GossipAgent | null): void {
    this.gossip = gossip;
    this.replica = replica;
    const { role, io, storage } = this.options;
    role.listener.callerChecks = this.known;
    this.leadership = this.startLeadership(replica);
    this.admission.start(replica, config);
    this.peers.start(replica);
    this.observers.start(replica);
    this.membersChanged();
    this.admission.tick();
    this.reconciler = new MembershipReconciler({
      self: role,
      replica,
      clusterId: storage.identity.clusterId,
      lines: role.serverLines,
      autoReplace: role.config.autoReplace,
      connected: this.known.connected,
      isExcluded: (id) => this.admission.gate.isExcluded(id),
      members: () => this.configuredOthers(),
      hasDiskSpace: () => storage.log.hasDiskSpace,
    });
    const source = fetchSource(replica, this.options, this.admission);
    serveFetches(role.listener, source, io.logger);
    const { heartbeatMs } = config.timeouts;
    this.stops = [
      serveLogPins(role.listener, source),
      replica.timer.start((stalledMs, ticks) => this.tick(replica, stalledMs, ticks)),
      startTask(io.clock, 'sessionReports', () => replica.reportTouches(), heartbeatMs),
      startTask(io.clock, 'quorumCheck', () => {
        this.catchUp.fetchIfStuck(replica);
        this.noLeaderReporter.logUnreachableVoters(replica);
      }),
    ];
  }

  private tick(replica: Replica, stalledMs: number, ticks: number): void {
    this.admission.tick();
    this.slowness.tick(ticks);
    this.peers.noteArrivals((id, { arriving }) => this.slowness.noteArriving(id, arriving));
    const { leaderId } = replica.paxos.status;
    if (leaderId !== null && this.peers.isReceivingLongFrame(leaderId))
      this.gossip?.driver?.noteReceiving();
    replica.tick(stalledMs);
    this.unsteady.tick(replica.paxos.status, this.peers);
  }

  /** See `PaxosOptions.onStuck`. */
  leaveSlowLinks({ syncLimitMs }: Timeouts): void {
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
      canElect: () => this.known.canElect(replica),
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

  reauthorize(): void {
    this.options.role.listener.reauthorize();
  }

  stop(): void {
    for (const stop of this.stops) stop();
    this.fetcher.stop();
    this.leadership?.stop();
    this.leadership = null;
    this.reconciler?.stop();
    this.admission.stop();
    this.peers.stop();
    this.observers.stop();
    this.replica = null;
  }

  /** Saves the notes that outlast the log. */
  beforeSnapshot(): Promise<void> {
    return this.options.role.peerNotes.flush();
  }

  /** Entries are decided, and about to be applied. */
  decided(entries: readonly Entry[]): void {
    this.observers.decided(entries);
    this.admission.decided(entries);
  }

  membersChanged(): void {
    this.known.membersChanged();
  }

  others(): PeerAddress[] {
    return this.known.others();
  }

  configuredOthers(): PeerAddress[] {
    return this.known.configuredOthers();
  }

  /** The replica id of a non-member with this server id, for the reconfig that will add it. */
  identityOf(serverId: number): Uint8Array | undefined {
    const member = this.known.members().find((each) => each.serverId === serverId);
    // A server that lost its vote while connected was never recorded as a non-member.
    const present = this.known.connected.get(serverId)?.identity;
    if (present !== undefined && member?.identity == null) return present;
    const waiting = this.options.role.nonMembers.identityOf(serverId, member?.identity ?? null);
    // A script's `quoll replace` must not fail because the reconciler was faster.
    return waiting ?? (this.reconciler?.hasReplaced(serverId) === true ? present : undefined);
  }
}
