import type { Peer } from '../../../common/io/network.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import { MemberAdmission } from '../../cluster/admission/member-admission.ts';
import type { AdmissionStatus } from '../../cluster/admission/status.ts';
import { type FetchSource, serveFetches } from '../../cluster/catch-up/fetch-server.ts';
import { fetchSource } from '../../cluster/catch-up/fetch-source.ts';
import type { Fetcher } from '../../cluster/catch-up/fetcher.ts';
import { serveLogPins } from '../../cluster/catch-up/log-pin-server.ts';
import { MemberCatchUp } from '../../cluster/catch-up/member-catch-up.ts';
import type { GossipRole } from '../../cluster/gossip/meta.ts';
import type { VoterDisks } from '../../cluster/leadership/candidacy.ts';
import { MemberLeadership } from '../../cluster/leadership/member-leadership.ts';
import type { LeaderTransfer } from '../../cluster/leadership/transfer.ts';
import { ObserverMaster } from '../../cluster/observers/observers.ts';
import { MembershipReconciler } from '../../cluster/reconfig/reconciler.ts';
import { encodeServerLines } from '../../cluster/reconfig/server-lines.ts';
import type { StartWaitState } from '../../cluster/start-wait.ts';
import { type PeerAddress, PeerConnections } from '../../cluster/transport/peers.ts';
import type { Condition } from '../../health/service-state.ts';
import { TICK_MS } from '../../replica/consensus-timer.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Storage } from '../../storage/storage.ts';
import { refusedByPeers } from '../endpoint/join-refusals.ts';
import { type LogSharing, shareLog } from '../instance/log-sharing.ts';
import type { MemberPeers, Peering, Restarts } from '../instance/peering.ts';
import type { ReplicaCore } from '../instance/replica-core.ts';
import { KnownPeers } from './known-peers.ts';
import type { RecoveredMember } from './member-parts.ts';
import { NoLeaderReporter } from './no-leader-reporter.ts';
import { SlownessMonitor } from './slowness.ts';
import { UnsteadyFollowerDetector } from './unsteady-followers.ts';

/** A busy machine raises the election timeout by less now and then, which is not worth a note. */
const NOTABLE_EXTRA_MS = 2_000;

interface MemberPeeringOptions extends Restarts {
  readonly core: ReplicaCore;
  readonly role: RecoveredMember;
  readonly gossipRole: GossipRole;
  /** A peer has added this object to its archive. */
  readonly onArchived: (name: string) => void;
}

/** Connects a member's replica to its peers, and runs the tasks that use them. */
export class MemberPeering implements Peering, MemberPeers {
  readonly endpoint: RecoveredMember;
  readonly replica: Replica;
  readonly sharing: LogSharing;
  readonly peers: PeerConnections;
  readonly admission: MemberAdmission;
  readonly observers: ObserverMaster;
  readonly known: KnownPeers;
  readonly fetcher: Fetcher;
  readonly source: FetchSource;
  readonly noLeaderReporter: NoLeaderReporter;
  private readonly leadership: MemberLeadership;
  private readonly slowness: SlownessMonitor;
  private readonly unsteady: UnsteadyFollowerDetector;
  private readonly catchUp: MemberCatchUp;
  private readonly reconciler: MembershipReconciler;

  constructor({ core, role, gossipRole, onArchived, ...restarts }: MemberPeeringOptions) {
    const { replica, snapshotter, links: scope } = core;
    const { config, io, storage } = core.options;
    const { clock } = io;
    const { peerIo, listener, identity } = role;
    this.endpoint = role;
    this.replica = replica;
    this.slowness = new SlownessMonitor(peerIo.nowMs);
    this.unsteady = new UnsteadyFollowerDetector(peerIo.nowMs, config.timeouts.election.normalMs);
    this.sharing = shareLog(core, gossipRole, {
      lists: (id) => this.known.lists(id),
      onProtected: () => listener.reauthorize(),
      reader: null,
    });
    const { guard, gossip } = this.sharing;
    const parts = { ...restarts, config, io, storage, replica, snapshotter, role, guard, scope };
    this.admission = new MemberAdmission({
      ...parts,
      connections: () => this.peers,
      refuse: (hello) => this.known.refuse(hello),
      candidacy: () => this.leadership.own,
      canElect: () => this.known.canElect(),
      onTrust: () => {
        this.known.dialMembers();
        gossip?.membersChanged();
      },
    });
    const { gate } = this.admission;
    this.peers = this.connect(core, onArchived);
    const { admission, peers } = this;
    this.known = new KnownPeers({
      ...parts,
      admission,
      peers,
      gossip,
      fetcher: () => this.fetcher,
    });
    this.catchUp = new MemberCatchUp(parts, this.known);
    this.fetcher = scope.own(this.catchUp.fetcher);
    this.noLeaderReporter = new NoLeaderReporter(role, this);
    this.leadership = new MemberLeadership({
      ...parts,
      peers,
      reportedBy: (id) => gate.reportOf(id)?.candidacy ?? null,
      canElect: () => this.known.canElect(),
    });
    this.observers = new ObserverMaster({
      io: peerIo,
      clock,
      replica,
      listener,
      identity,
      applied: core.applied,
      isCatchingUp: () => this.fetcher.isConnected || role.lineage.refusesClients,
      reachesLeader: () => this.reachesLeader,
      isQuorumFull: () => this.leadership.isQuorumFull,
      scope,
    });
    this.reconciler = scope.own(this.createReconciler(storage));
    this.source = fetchSource(parts, admission);
    this.start(core);
  }

  private connect(
    { options, links: scope }: ReplicaCore,
    onArchived: (name: string) => void,
  ): PeerConnections {
    const { peerIo, listener, serverId, identity, process, line, serverLines } = this.endpoint;
    const { io, storage } = options;
    return new PeerConnections({
      io: peerIo,
      clock: io.clock,
      replica: this.replica,
      listener,
      serverId,
      identity,
      process,
      clusterId: storage.identity.clusterId,
      line,
      serverLines: serverLines === null ? undefined : encodeServerLines(serverLines),
      gate: this.admission.gate,
      onArchived,
      onCaller: (hello, isHere) => this.known.onConnection(hello, isHere),
      fetch: (from) => scope.isEnded || this.fetcher.start(from),
      extraMs: () => this.extraMs,
      seenAt: (member) => this.known.seenAt(member),
      hasDiskSpace: () => storage.log.hasDiskSpace,
      scope,
    });
  }

  private createReconciler(storage: Storage): MembershipReconciler {
    const { endpoint: self, replica } = this;
    return new MembershipReconciler({
      self,
      replica,
      clusterId: storage.identity.clusterId,
      lines: self.serverLines,
      autoReplace: self.config.autoReplace,
      connected: this.known.connected,
      isExcluded: (id) => this.admission.gate.isExcluded(id),
      members: () => this.configuredOthers(),
      hasDiskSpace: () => storage.log.hasDiskSpace,
    });
  }

  private start(core: ReplicaCore): void {
    const { replica, known, admission, source } = this;
    const { links: scope } = core;
    const { config, io } = core.options;
    const { clock, logger } = io;
    const { listener } = this.endpoint;
    const { heartbeatMs, syncLimitMs } = config.timeouts;
    listener.callerChecks = known;
    serveFetches(listener, source, logger);
    scope.add(serveLogPins(listener, source));
    replica.start({
      port: this.peers,
      identityOf: (id) => this.identityOf(id),
      onDecided: (entries) => {
        this.observers.decided(entries);
        admission.decided(entries);
      },
      onStuck: () => {
        const message = 'no progress within syncLimit on slow links: giving up the leadership';
        logger.warn({ syncLimitMs }, message);
        this.peers.reset();
      },
    });
    core.onMembership(() => scope.isEnded || known.membersChanged());
    known.membersChanged();
    admission.tick();
    scope.add(replica.timer.start((stalledMs, ticks) => this.tick(stalledMs, ticks)));
    scope.add(startTask(clock, 'sessionReports', () => replica.reportTouches(), heartbeatMs));
    scope.add(
      startTask(clock, 'quorumCheck', () => {
        this.catchUp.fetchIfStuck();
        this.noLeaderReporter.logUnreachableVoters();
      }),
    );
  }

  private tick(stalledMs: number, ticks: number): void {
    const { replica } = this;
    this.admission.tick();
    this.slowness.tick(ticks);
    this.peers.noteArrivals((id, { arriving }) => this.slowness.noteArriving(id, arriving));
    const { leaderId } = replica.paxos.status;
    if (leaderId !== null && this.peers.isReceivingLongFrame(leaderId))
      this.sharing.gossip?.driver?.noteReceiving();
    replica.tick(stalledMs);
    this.unsteady.tick(replica.paxos.status, this.peers);
  }

  /** By how much the election timeout has grown. */
  private get extraMs(): number {
    return this.replica.paxos.status.extraTicks * TICK_MS;
  }

  isConnected(serverId: number): boolean {
    return this.peers.isConnected(serverId);
  }

  /** The server is connected, and its volume is no clone's. */
  isMember(serverId: number): boolean {
    return this.isConnected(serverId) && !this.admission.gate.isForeign(serverId);
  }

  get reachesLeader(): boolean {
    const leader = this.replica.paxos.status.leaderId;
    const isSelf = leader === this.endpoint.serverId;
    return leader === null || isSelf || this.peers.reaches(leader);
  }

  get isLeaderOverdue(): boolean {
    return this.replica.paxos.status.isOverdue;
  }

  get startWaitState(): StartWaitState | null {
    return this.admission.startWaitState;
  }

  get awaitsSnapshot(): boolean {
    return this.catchUp.target.awaitsSnapshot;
  }

  get leaderDecidedSlot(): number {
    return this.replica.paxos.status.leaderDecidedSlot;
  }

  get isBackedOff(): boolean {
    return this.replica.paxos.status.isBackedOff || this.endpoint.peerIo.timeouts.isBackedOff;
  }

  get slowConditions(): Condition[] {
    const conditions = [...this.slowness.conditions, ...this.unsteady.conditions];
    const { extraMs } = this;
    if (extraMs < NOTABLE_EXTRA_MS) return conditions;
    const timeoutMs = this.endpoint.config.timeouts.election.normalMs + extraMs;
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
    return this.known.canElect();
  }

  conflictsAt(serverId: number, address: Peer): Promise<boolean | null> {
    return this.admission.conflictsAt(serverId, address);
  }

  get leaderTransfer(): LeaderTransfer {
    return this.leadership.transfer;
  }

  /** The server lines control the membership and differ from it. */
  get hasMembershipMismatch(): boolean {
    return this.reconciler.hasMismatch;
  }

  get refusalConditions(): Condition[] {
    return refusedByPeers(this.endpoint.peerIo, this.replica);
  }

  get voterDisks(): VoterDisks {
    return this.leadership;
  }

  get leaderHasDiskSpace(): boolean {
    const leader = this.replica.paxos.status.leaderId;
    return leader !== null && this.peers.hasDiskSpace(leader);
  }

  others(): PeerAddress[] {
    return this.known.others();
  }

  configuredOthers(): PeerAddress[] {
    return this.known.configuredOthers();
  }

  /** The replica id of a non-member with this server id, for the reconfig that will add it. */
  private identityOf(serverId: number): Uint8Array | undefined {
    const member = this.known.members().find((each) => each.serverId === serverId);
    // A server that lost its vote while connected was never recorded as a non-member.
    const present = this.known.connected.get(serverId)?.identity;
    if (present !== undefined && member?.identity == null) return present;
    const waiting = this.endpoint.nonMembers.identityOf(serverId, member?.identity ?? null);
    // A script's `quoll replace` must not fail because the reconciler was faster.
    return waiting ?? (this.reconciler.hasReplaced(serverId) ? present : undefined);
  }
}
