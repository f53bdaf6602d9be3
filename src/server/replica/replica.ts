import type { Anchor } from '../../common/base/anchor.ts';
import { assert } from '../../common/base/assert.ts';
import type { Clock } from '../../common/io/clock.ts';
import { slicesOf, type TimeSliceScheduler } from '../../common/io/slices.ts';
import { type SessionExpiryQueue, SWEEPS_PER_TICK } from '../../core/liveness/expiry.ts';
import { SessionLeases } from '../../core/liveness/leases.ts';
import type { Ballot } from '../../core/paxos/ballot.ts';
import { EntryKind, type Unchained } from '../../core/paxos/entry.ts';
import type { Paxos } from '../../core/paxos/paxos.ts';
import type { Membership } from '../../core/state/membership.ts';
import type { State } from '../../core/state/state.ts';
import { ConsensusTimer } from './consensus-timer.ts';
import { DigestCheck } from './digests/digest-check.ts';
import { DigestHistory } from './digests/digest-history.ts';
import { type Expiring, LeaderDuties } from './leader-duties.ts';
import { LeaderTracker } from './leader-tracker.ts';
import type { ClientPortEvents, ReplicaOptions, ReplicaPeers } from './options.ts';
import { PeerInbox } from './peer-inbox.ts';
import { NO_PEERS } from './peer-port.ts';
import { Applier } from './pipeline/applier.ts';
import { BusyHeartbeat } from './pipeline/busy-heartbeat.ts';
import { CommandEncoder } from './pipeline/command-encoder.ts';
import { DecisionForecast } from './pipeline/decision-forecast.ts';
import { Forwarder, type ForwarderOptions } from './pipeline/forwarder.ts';
import { GroupCommit } from './pipeline/group-commit.ts';
import { Outbox } from './pipeline/outbox.ts';
import { OutcomeDispatcher } from './pipeline/outcome-dispatcher.ts';
import { ProposalQueue } from './pipeline/proposal-queue.ts';
import { Proposer } from './pipeline/proposer.ts';
import { ReadDelay } from './pipeline/read-delay.ts';
import { type BarrierClient, ReadIndexQueue } from './pipeline/read-index-queue.ts';
import { ReceivedBuffers } from './pipeline/received-buffers.ts';
import { ObserverRelay } from './pipeline/relay.ts';
import { StalledDiskRunAhead } from './pipeline/run-ahead.ts';
import { type AppendReport, DiskWriteQueue } from './pipeline/writes.ts';
import { stopSignFor } from './reconfiguration.ts';
import type { AttachedClient, SessionAttachment } from './sessions/attachment.ts';
import { ConnectedSessions } from './sessions/connected-sessions.ts';
import { LeaseDriver } from './sessions/lease-driver.ts';
import { OpeningPace } from './sessions/opening-pace.ts';
import type { OfferedPassword } from './sessions/passwords.ts';
import type { SessionId } from './sessions/session-ids.ts';
import { ReplicaStats } from './stats.ts';
import type { EventLoopTurn } from './turn.ts';
import { WatchManager } from './watches/watch-manager.ts';

export type { ReplicaOptions };

const WRITES_BYTES_MAX = 33_554_432;

/**
 * The replica's main loop. It feeds events to Paxos and performs the resulting writes and sends, so
 * that nothing is promised before it is durable. Only `apply` produces replies, and it sees only
 * decided entries, which are durable on a quorum.
 */
export class Replica {
  readonly state: State;
  readonly paxos: Paxos;
  readonly watches: WatchManager;
  readonly turn: EventLoopTurn;
  readonly clock: Clock;
  readonly slices: TimeSliceScheduler;
  readonly stats: ReplicaStats = new ReplicaStats();
  readonly digestPoints: DigestHistory = new DigestHistory();
  /** Takes the connections' events that cause no action. `liveness` takes the others. */
  readonly leases: SessionLeases<SessionAttachment>;
  readonly liveness: LeaseDriver;
  /** Null until the client port exists. Until then, no connection is affected by an entry. */
  private clientPort: ClientPortEvents | null = null;
  peers: ReplicaPeers = { port: NO_PEERS };
  private readonly options: ReplicaOptions;
  private readonly outbox: Outbox;
  private readonly proposals: ProposalQueue;
  private readonly sessions: ConnectedSessions;
  private readonly leadership: LeaderDuties;
  private readonly readIndexes: ReadIndexQueue;
  private readonly readDelay = new ReadDelay();
  private readonly forecast: DecisionForecast;
  private readonly received = new ReceivedBuffers();
  readonly writes: DiskWriteQueue;
  readonly runAhead: StalledDiskRunAhead;
  private readonly groupCommit: GroupCommit;
  readonly commands: CommandEncoder;
  private readonly proposer: Proposer;
  private holdsProposals = false;
  readonly digests: DigestCheck;
  readonly relay: ObserverRelay;
  private readonly forwarder: Forwarder;
  readonly applier: Applier;
  private readonly leader: LeaderTracker;
  readonly inbox: PeerInbox;
  readonly timer: ConsensusTimer;
  private onIdle: (() => void) | null = null;

  constructor(options: ReplicaOptions) {
    const { serverId, state, paxos, clock, flags, firstNumber, onFatal } = options;
    this.options = options;
    this.readIndexes = new ReadIndexQueue(options.messageNumberBase);
    this.forecast = new DecisionForecast(clock);
    this.state = state;
    this.paxos = paxos;
    this.clock = clock;
    this.slices = slicesOf(clock);
    this.timer = new ConsensusTimer(clock, paxos, () => this.needsTicks);
    this.turn = options.turn;
    this.turn.before(() => this.advance());
    this.watches = new WatchManager({
      clock,
      turn: this.turn,
      hashKey: state.tree.seed,
      tuning: options.watchTuning,
    });
    this.leases = new SessionLeases(
      options.tickTimeMs,
      options.heartbeatMs,
      options.messageNumberBase,
    );
    this.relay = new ObserverRelay(firstNumber);
    this.outbox = new Outbox(firstNumber);
    this.proposals = new ProposalQueue(clock, flags);
    this.digests = new DigestCheck({
      serverId,
      isDynamic: options.isDynamic,
      state,
      paxos: paxos.status,
      peers: () => this.peers.port,
      onFatal,
      onDispute: options.onDispute,
    });
    this.leadership = this.createLeaderDuties();
    const onDue = (): void => this.turn.wake();
    this.groupCommit = new GroupCommit({ clock, proposals: this.proposals, onDue });
    this.proposer = this.createProposer();
    this.commands = new CommandEncoder(this.outbox, () => this.turn.wake());
    this.sessions = new ConnectedSessions(
      state,
      options.sessionIds,
      this.commands,
      firstNumber,
      this.leases,
      new OpeningPace({
        turn: this.turn,
        isApplying: () => this.applier.isBusy,
        onShare: (nowMs) => this.sessions.sendWaiting(nowMs),
      }),
    );
    this.forwarder = new Forwarder(this.forwardingParts());
    this.liveness = this.createLeaseDriver();
    this.leader = this.createLeaderTracker();
    this.inbox = this.createInbox();
    this.applier = this.createApplier(this.createDispatcher());
    this.writes = this.createWrites();
    const { hasDiskSpace } = options;
    this.runAhead = new StalledDiskRunAhead({ paxos, writes: this.writes, hasDiskSpace });
  }

  /** Starts the loop. The peer connections need the replica, so they are built after it. */
  start(peers: ReplicaPeers): void {
    this.peers = peers;
    const heartbeat = new BusyHeartbeat({
      clock: this.clock,
      paxos: this.paxos,
      port: peers.port,
      heartbeatMs: this.options.heartbeatMs,
      busySinceMs: () => this.applier.appliedMs,
    });
    this.state.observeLongWork(() => heartbeat.sendIfDue());
    this.carryOut();
    // Paxos may already know of decided entries. Applying them now would call back into an owner
    // that is still being constructed.
    if (this.applier.isBusy) this.turn.wake();
  }

  private createLeaderDuties(): LeaderDuties {
    const { serverId, hasPeers, firstNumber, tickTimeMs, conversionCommand } = this.options;
    return new LeaderDuties({
      serverId,
      state: this.state,
      paxos: this.paxos,
      clock: this.clock,
      hasPeers,
      peers: () => this.peers.port,
      firstNumber,
      proposals: this.proposals,
      sweepEveryMs: tickTimeMs / SWEEPS_PER_TICK,
      conversionCommand,
    });
  }

  private createProposer(): Proposer {
    return new Proposer({
      serverId: this.options.serverId,
      state: this.state,
      paxos: this.paxos,
      clock: this.clock,
      proposals: this.proposals,
      groupCommit: this.groupCommit,
      stats: this.stats,
      identityOf: (id) => this.peers.identityOf?.(id),
      reconfigSyncMs: this.options.reconfigSyncMs,
      taggedBytesMin: this.options.taggedBytesMin,
    });
  }

  private createWrites(): DiskWriteQueue {
    return new DiskWriteQueue({
      store: this.options.store,
      clock: this.clock,
      onDurable: (write, append) => this.written(write, append),
      onFatal: (error) => {
        this.runAhead.fail(error);
        this.options.onFatal(error);
      },
    });
  }

  private forwardingParts(): ForwarderOptions {
    return {
      serverId: this.options.serverId,
      paxos: this.paxos,
      peers: () => this.peers.port,
      clock: this.clock,
      outbox: this.outbox,
      proposals: this.proposals,
      readIndexes: this.readIndexes,
      turn: this.turn,
      leadership: this.leadership,
      relay: this.relay,
    };
  }

  private createLeaseDriver(): LeaseDriver {
    return new LeaseDriver({
      leases: this.leases,
      sessions: this.sessions,
      state: this.state,
      clock: this.clock,
      forwarder: this.forwarder,
      outbox: this.outbox,
      relay: this.relay,
      syncLimitMs: this.options.syncLimitMs,
    });
  }

  private createLeaderTracker(): LeaderTracker {
    return new LeaderTracker({
      ...this.forwardingParts(),
      stats: this.stats,
      proposer: this.proposer,
      forwarder: this.forwarder,
      received: this.received,
      sessions: this.sessions,
      liveness: this.liveness,
      digests: this.digests,
    });
  }

  private createInbox(): PeerInbox {
    return new PeerInbox({
      ...this.forwardingParts(),
      state: this.state,
      timer: this.timer,
      leader: this.leader,
      forwarder: this.forwarder,
      received: this.received,
      liveness: this.liveness,
      digests: this.digests,
    });
  }

  /** The client port needs the replica, so it binds itself when it is constructed. */
  bindClientPort(events: ClientPortEvents): void {
    assert(this.clientPort === null, 'the replica already has a client port');
    this.clientPort = events;
  }

  get serverId(): number {
    return this.options.serverId;
  }

  private createDispatcher(): OutcomeDispatcher {
    return new OutcomeDispatcher({
      serverId: this.options.serverId,
      state: this.state,
      stats: this.stats,
      digestPoints: this.digestPoints,
      watches: this.watches,
      sessions: this.sessions,
      leadership: this.leadership,
      proposals: this.proposals,
      outbox: this.outbox,
      relay: this.relay,
      readIndexes: this.readIndexes,
      readDelay: this.readDelay,
      audit: this.options.audit,
      onSoftQuota: this.options.onSoftQuota,
      onMark: () => this.turn.wake(),
      onPolicy: () => this.clientPort?.onPolicy(),
      onSessionEnded: (outcome) => this.clientPort?.onSessionEnded(outcome),
    });
  }

  private createApplier(dispatcher: OutcomeDispatcher): Applier {
    return new Applier({
      state: this.state,
      clock: this.clock,
      delivery: dispatcher,
      onEntry: (entry) => {
        this.digests.applied(entry.slot);
        this.leader.startSessionTimers();
        this.options.onApplied(entry);
        // Release reads after each entry: under load the applier may never become idle.
        this.readDelay.applied(entry.slot, this.applier.appliedMs);
        this.readIndexes.applied(entry.slot);
        this.liveness.lagLimit.applied(entry.slot);
        this.proposer.release(entry.slot);
        this.received.release(Math.min(entry.slot, this.paxos.status.releasedSlot));
      },
      onIdle: () => this.applied(),
      onTooOld: this.options.onFatal,
    });
  }

  get flags(): number {
    return this.options.flags;
  }

  get expiry(): SessionExpiryQueue {
    return this.leadership.expiry;
  }

  /** True if so many bytes wait for the disk that callers should add no more. */
  get hasDiskBacklog(): boolean {
    return this.writes.pendingBytes > WRITES_BYTES_MAX;
  }

  /**
   * True if unapplied entries, and the old values that a snapshot retains, use up the tree's spare
   * memory. A peer's log can arrive faster than it is applied, or than a snapshot is written.
   */
  get hasMemoryBacklog(): boolean {
    return this.applier.pendingBytes > this.state.headroomBytes;
  }

  /** How long the disk has been stalled, if that keeps decided entries from being applied. */
  get heldUpMs(): number {
    return this.runAhead.heldUpMs;
  }

  /** Commands of this replica's connections that have not been applied, in bytes. */
  get pendingBytes(): number {
    return this.outbox.pendingBytes;
  }

  /** The part of `pendingBytes` that has been sent towards the current leader. */
  get forwardedBytes(): number {
    return this.outbox.sentBytes;
  }

  /** On the leader: commands of all replicas that have no slot yet, in bytes. */
  get waitingBytes(): number {
    return this.proposals.pendingBytes;
  }

  /** True while this replica leads and its commands may be decided. */
  get isLeading(): boolean {
    return this.paxos.status.isOpen;
  }

  /** The approximate monotonic time at which the outcome being delivered was applied. */
  get appliedMs(): number {
    return this.applier.appliedMs;
  }

  /** True while this replica knows of a leader. */
  get hasLeader(): boolean {
    return (
      this.paxos.status.leaderId !== null &&
      (this.paxos.status.role !== 'leader' || this.leader.wasOpen)
    );
  }

  /** True while this replica lags so far that its sessions have to wait. */
  get isLagging(): boolean {
    return this.liveness.lagLimit.isExceeded;
  }

  /** True once the leader has received none of this replica's writes for about `syncLimit`. */
  get areWritesBlocked(): boolean {
    return this.liveness.writePath.isBlocked;
  }

  get isApplying(): boolean {
    return this.applier.isBusy;
  }

  /** True if nothing is being applied and no write is in flight. */
  get isQuiet(): boolean {
    return !this.applier.isBusy && this.writes.isIdle;
  }

  /** Commands of this server's clients have not been applied yet. */
  get hasOwnCommands(): boolean {
    return !this.outbox.isEmpty;
  }

  /** Changes whenever commands of this server's clients are applied. */
  get ownProgress(): number {
    return this.outbox.releases;
  }

  /** An id for a session that is never written to the log. */
  newSessionId(): SessionId {
    return this.sessions.newId();
  }

  /** Opens a new session and calls `client.onAttached`. */
  openSession(client: AttachedClient, timeoutMs: number, passwordHash: Uint8Array): void {
    const askedMs = this.clock.monotonicMs();
    this.sessions.open(client, { timeoutMs, passwordHash, askedMs });
  }

  /** Attaches a known session to `client`; an older local connection of it is closed at apply. */
  attachSession(
    client: AttachedClient,
    high: number,
    low: number,
    timeoutMs: number,
    password: OfferedPassword,
  ): void {
    const askedMs = this.clock.monotonicMs();
    this.sessions.attach(client, high, low, { timeoutMs, ...password, askedMs });
  }

  /** Drops the watches of a closed connection. Its session remains until it expires. */
  detach(client: AttachedClient, attachment: SessionAttachment | null): void {
    this.watches.drop(client);
    this.sessions.detach(client, attachment);
  }

  /** Syncs that this leader has not answered yet. */
  get pendingSyncs(): number {
    return this.leadership.pendingSyncs;
  }

  /** Calls `client.onBarrier(id)` once everything decided before this call is applied here. */
  requestBarrier(client: BarrierClient, id: number): void {
    this.readIndexes.request(client, id);
    this.turn.wake();
  }

  /** True if a read should wait for writes in flight; `onBarrier(id)` then ends the wait. */
  delayRead(client: AttachedClient, id: number, nowMs: number): boolean {
    const { paxos, state } = this;
    if (
      paxos.status.isAlone ||
      paxos.status.lastSlot <= state.slot ||
      paxos.status.leaderId === null
    )
      return false;
    const slot = this.forecast.slotToAwait(paxos.status.decidedSlot, paxos.status.lastSlot, nowMs);
    return slot > state.slot && this.readDelay.begin(client, id, slot, nowMs);
  }

  /** Proposes to remove an empty container or an expired TTL node. Leader only. */
  submitReap(path: Uint8Array): void {
    this.leadership.proposeReap(path);
    this.turn.wake();
  }

  /**
   * Expires silent sessions. Call it after the turn's input has been handled, so that after an
   * event loop stall the pings waiting in sockets are read first.
   */
  sweepSessions(stalledMs = 0): void {
    if (!this.leader.tracksSessions) return;
    this.leadership.sweep(stalledMs, (high, low) => {
      this.sessions.cutOff(high, low);
      this.turn.wake();
    });
    this.turn.wake();
  }

  /** For a replica that stops: a mass expiry would go on writing to its log for many turns. */
  cancelExpiries(): void {
    this.leadership.cancelExpiries();
  }

  /** Ends a session as if it had been silent for too long. */
  expireSession(high: number, low: number): Expiring {
    if (!this.leader.tracksSessions) return 'notLeading';
    this.turn.wake();
    return this.leadership.expire(high, low) ? 'proposed' : 'noSession';
  }

  /** See `LeaderDuties.proposeGenesis`. */
  proposeGenesis(): void {
    if (!this.leader.tracksSessions || this.digests.isDisputed) return;
    this.leadership.proposeGenesis();
    this.turn.wake();
  }

  /**
   * Proposes the successor of the current membership; false if that is not possible now. Unlike a
   * client's reconfig it need not wait for earlier slots, which cannot affect its outcome.
   */
  proposeMembership(next: Membership): boolean {
    const { paxos, clock } = this;
    if (!this.leader.tracksSessions || this.digests.isDisputed) return false;
    if (next.number !== paxos.status.configuration.id + 1) return false;
    paxos.propose(
      EntryKind.configuration,
      stopSignFor(paxos.status.configuration, next, clock.wallMs()),
    );
    this.turn.wake();
    return true;
  }

  /** An election is in progress, or something waits that `tick` times. */
  private get needsTicks(): boolean {
    const { paxos, proposals } = this;
    if (paxos.status.lastSlot > this.state.slot || !this.hasLeader || !this.writes.isIdle)
      return true;
    return proposals.pendingBytes > 0 || this.relay.hasReports;
  }

  /** Advances the Paxos timers. After a local stall, silent peers may well be alive. */
  tick(stalledMs: number): void {
    const nowMs = this.clock.monotonicMs();
    if (stalledMs > 0) this.paxos.stalled();
    this.paxos.tick();
    if (this.runAhead.update()) this.turn.wake();
    if (this.proposer.tick()) this.turn.wake();
    this.liveness.relayReports();
    this.leadership.tick();
    this.readDelay.tick(nowMs);
    if (this.readIndexes.retryLost(nowMs)) this.turn.wake();
    this.step();
  }

  /** Reports this replica's active sessions to the leader. Call it every heartbeat. */
  reportTouches(): void {
    this.liveness.heartbeat();
  }

  /** See `LeaderTracker.follow`. */
  follow(leaderId: number | null, ballot: Ballot): void {
    this.leader.follow(leaderId, ballot);
  }

  /** Learns chosen entries from another replica; false if they do not fit the log. */
  learn(after: Anchor, entries: readonly Unchained[], hash: Uint8Array): boolean {
    const fits = this.paxos.learn(after, entries, hash);
    this.turn.wake();
    return fits;
  }

  /** Hands leadership to the voter `to`, or to the best one; false if it cannot take it. */
  handOver(to?: number): boolean {
    const isAsked = this.paxos.handOver(to);
    this.turn.wake();
    return isAsked;
  }

  /** While it holds, the replica proposes nothing as a leader but its opening. Writes wait. */
  holdProposals(holds: boolean): void {
    this.holdsProposals = holds;
    this.turn.wake();
  }

  /** Calls back once everything submitted so far has been applied and nothing is in flight. */
  whenIdle(task: () => void): void {
    this.onIdle = task;
    this.turn.wake();
  }

  /** Calls back once no write is in flight. */
  whenWritten(task: () => void): void {
    // Its timer would start another write after the callback.
    this.groupCommit.endWait();
    if (this.writes.isSettled) task();
    else this.clock.after(1, () => this.whenWritten(task));
  }

  /**
   * Runs after a turn's input and after each completed write. Forwards, writes and messages go out
   * first, so that the disk and the peers work while this replica applies. The latest decided slot
   * is sent with the proposal.
   */
  private advance(): void {
    this.leader.noteLeader();
    this.forwarder.route();
    this.propose();
    this.carryOut();
    this.peers.port.flush();
    this.applier.run();
    this.reportIdle();
    this.timer.review();
  }

  private propose(): void {
    // Diverged states must not drift further apart. A new leader still proposes its opening.
    if (this.digests.isDisputed && this.isLeading) return;
    if (this.holdsProposals && this.isLeading) return;
    const { proposer, writes } = this;
    const hasProposed = proposer.propose(writes.isIdle, writes.pendingBytes);
    if (hasProposed && proposer.hasFullBatch) this.turn.wake();
  }

  private step(): void {
    this.carryOut();
    this.applier.run();
  }

  /** Performs the output of Paxos. Decided entries are only queued for the applier. */
  private carryOut(): void {
    const { options, peers } = this;
    const output = this.paxos.drain();
    for (const { to, message } of output.sends) peers.port.send(to, message);
    const lastDecided = output.decided.at(-1);
    if (lastDecided !== undefined) {
      this.forecast.noteDecided(lastDecided.slot);
      peers.onDecided?.(output.decided);
    }
    this.applier.add(output.decided);
    if (output.fetchFrom !== null) peers.port.fetch(output.fetchFrom);
    if (output.corruptFrom !== null) options.onCorruptEntries(output.corruptFrom);
    this.leader.noteLeader();
    this.leadership.answerConfirmed(this.inbox);
    this.writes.add(output.writes);
    if (output.corruptSlot !== null) options.onFatal(new CorruptMemoryError(output.corruptSlot));
  }

  private written(write: number, append: AppendReport | null): void {
    this.paxos.written(write);
    if (append !== null) {
      const nowMs = this.clock.monotonicMs();
      this.groupCommit.noteAppend(nowMs - append.startedMs, nowMs);
      this.stats.noteAppend(this.writes.lastDiskMs, append.bytes, this.options.slowAppends);
      this.forecast.noteDurable(
        this.paxos.status.durableSlot,
        this.paxos.status.decidedSlot,
        nowMs,
      );
    }
    this.runAhead.update();
    this.advance();
  }

  /** Called when the applier has applied every decided entry. */
  private applied(): void {
    if (this.proposals.pendingReconfig !== null) this.turn.wake();
    this.reportIdle();
  }

  private reportIdle(): void {
    if (this.onIdle === null || this.applier.isBusy || !this.writes.isIdle) return;
    if (!this.outbox.isEmpty || this.proposals.pendingBytes > 0) return;
    const task = this.onIdle;
    this.onIdle = null;
    task();
  }
}

/** A restart cures it: the log on disk has the intact entry, or one that fails its checksum. */
export class CorruptMemoryError extends Error {
  override readonly name = 'CorruptMemoryError';

  constructor(slot: number) {
    super(
      `a log entry is corrupt in this server's memory (slot ${slot}). ` +
        "It is safe to start the server again. Test the machine's memory.",
    );
  }
}
