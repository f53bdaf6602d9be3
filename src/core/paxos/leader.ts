import { assert } from '../../common/base/assert.ts';
import { equalBytes } from '../../common/base/bytes.ts';
import { SLOTS_RETAINED_MAX } from '../../common/base/limits.ts';
import { NO_PROBE } from './acceptor.ts';
import { type Ballot, sameBallot } from './ballot.ts';
import { peersOf } from './configuration.ts';
import type { ElectionResult } from './election.ts';
import { chainEntry, type Entry, EntryKind } from './entry.ts';
import type { Accepted, HeartbeatReply } from './messages.ts';
import type { PaxosState } from './paxos-state.ts';
import { FollowerProgress } from './progress.ts';
import { unwrittenShare } from './unwritten.ts';

/** Phase 2: the state of a leader under one ballot. */
export class Leader {
  readonly ballot: Ballot;
  /** The configuration whose voters elected it. */
  private readonly configurationId: number;
  /** The slot of its own first entry; 0 before it was proposed. */
  private openingSlot = 0;
  private readonly core: PaxosState;
  /** The replication progress of each peer. */
  private readonly progress = new Map<number, FollowerProgress>();
  /** Non-members that are joining. They receive the log and count toward no quorum. */
  private readonly learners = new Set<number>();
  /** The number of the latest heartbeat. */
  private probe: number;
  /** The number of the heartbeat that the latest request for confirmation needs. */
  private probeWanted = 0;
  private ticksSinceHeartbeat = 0;
  /** The latest heartbeat that a quorum has answered. */
  private confirmed = 0;
  /** The latest request for endorsement that a quorum has answered. */
  endorsedRequest = 0;
  /** For `stuckTicks`, this probe has not been confirmed and no slot has been decided. */
  private awaitedProbe = 0;
  /** The decided slot at the previous tick. */
  private decidedAtTick = 0;
  private stuckTicks = 0;
  /** The highest slot for which this replica has sent its own vote to a follower. */
  private sentVote = 0;

  constructor(core: PaxosState, result: ElectionResult, learners: Iterable<number>) {
    this.core = core;
    this.ballot = result.ballot;
    this.probe = core.options.probeBase ?? 0;
    this.confirm();
    this.configurationId = core.configurationId;
    for (const id of learners) this.learners.add(id);
    this.followMembers();
    for (const [id, { decided, isRolledBack }] of result.promises) {
      if (isRolledBack && !this.mayRepair) continue;
      const progress = this.progress.get(id);
      if (progress !== undefined) this.sync(progress, decided);
    }
  }

  /** True once its own first entry is decided: only then may it propose anything else. */
  get isOpen(): boolean {
    return this.openingSlot > 0 && this.core.decided >= this.openingSlot;
  }

  get wantsOpening(): boolean {
    return this.openingSlot === 0 && this.core.openStopSign === null;
  }

  /** The latest probe that a quorum has answered. */
  get confirmedProbe(): number {
    return this.confirmed;
  }

  /**
   * The highest slot that any replica may know to be decided under this ballot. A follower that has
   * our vote can learn a decision, and reply to its client, before we do.
   */
  get readIndex(): number {
    return Math.max(this.core.decided, this.sentVote);
  }

  /** The highest slot that this replica has accepted durably. */
  private get ownMatch(): number {
    return this.core.isAcceptedDurable ? this.core.durable : 0;
  }

  private readonly acceptedBy = (id: number): number =>
    id === this.core.id ? this.ownMatch : (this.counted(id)?.match ?? 0);

  private readonly probeAnsweredBy = (id: number): number =>
    id === this.core.id ? this.probe : (this.counted(id)?.answeredProbe ?? 0);

  private counted(id: number): FollowerProgress | undefined {
    const progress = this.progress.get(id);
    return progress?.isCounted === true ? progress : undefined;
  }

  get peers(): IterableIterator<FollowerProgress> {
    return this.progress.values();
  }

  propose(kind: number, body: Uint8Array): number {
    const { core } = this;
    const isOpening = kind === EntryKind.opening;
    assert(isOpening ? this.wantsOpening : this.isOpen, 'proposed before the leader had opened');
    assert(core.openStopSign === null, 'proposed behind a stop-sign');
    const { last } = core.log;
    const { round, replica } = this.ballot;
    const slot = last.slot + 1;
    core.append([chainEntry(core.options, last.hash, { slot, round, replica, kind, body })]);
    if (isOpening) this.openingSlot = slot;
    return slot;
  }

  /**
   * Asks a quorum whether this ballot is still the highest; `confirmedProbe` will reach the result.
   */
  confirm(): number {
    this.probeWanted = this.probe + 1;
    return this.probeWanted;
  }

  decidesWith(id: number): boolean {
    return this.progress.get(id)?.decidesWithLeader === true;
  }

  /** Unlike a heartbeat reply, it may have overtaken entries, so it says nothing about the log. */
  onEndorsement(from: number, ballot: Ballot, request: number): void {
    const progress = this.progress.get(from);
    if (progress === undefined || !sameBallot(ballot, this.ballot)) return;
    progress.endorsedRequest = Math.max(progress.endorsedRequest, request);
    const endorsed = this.core.quorums.highestWritten((id) =>
      id === this.core.id ? request : (this.counted(id)?.endorsedRequest ?? 0),
    );
    this.endorsedRequest = Math.max(this.endorsedRequest, endorsed);
  }

  /** False if the leader has lost its quorum, so that another replica may already lead. */
  tick(): boolean {
    const { options, adaptiveTimeouts, log, decided } = this.core;
    if (++this.ticksSinceHeartbeat >= options.heartbeatTicks) {
      this.ticksSinceHeartbeat = 0;
      this.confirm();
    }
    for (const progress of this.progress.values()) {
      progress.tick(log.lastSlot);
      progress.silentTicks++;
    }
    const hasAdvanced = this.confirmed >= this.awaitedProbe || decided > this.decidedAtTick;
    this.stuckTicks = hasAdvanced ? 0 : this.stuckTicks + 1;
    if (hasAdvanced) this.awaitedProbe = this.probe;
    this.decidedAtTick = decided;
    adaptiveTimeouts.noteWait(this.stuckTicks);
    return this.hasHeardQuorum(adaptiveTimeouts.electionTicks);
  }

  /** The ticks until the next heartbeat, or 0 while it waits for a quorum or a live follower. */
  get idleTicks(): number {
    const { options, log } = this.core;
    const { heartbeatTicks, electionTicks } = options;
    if (this.stuckTicks > 0) return 0;
    let isAnyLate = false;
    for (const { match, silentTicks } of this.progress.values()) {
      if (match < log.lastSlot && silentTicks < electionTicks) return 0;
      isAnyLate ||= silentTicks > heartbeatTicks;
    }
    if (isAnyLate && !this.hasHeardQuorum(heartbeatTicks)) return 0;
    return heartbeatTicks - this.ticksSinceHeartbeat;
  }

  skip(ticks: number): void {
    this.ticksSinceHeartbeat += ticks;
    for (const progress of this.progress.values()) {
      progress.silentTicks += ticks;
      if (progress.lagTicks > 0) progress.lagTicks += ticks;
    }
  }

  hastenHeartbeat(): void {
    this.ticksSinceHeartbeat = this.core.options.heartbeatTicks;
  }

  /** The quorum is silent, and only a raised timeout keeps this replica in its role. */
  get isOverdue(): boolean {
    const { options, adaptiveTimeouts } = this.core;
    const isRaised = adaptiveTimeouts.electionTicks > options.electionTicks;
    return isRaised && !this.hasHeardQuorum(options.electionTicks);
  }

  private hasHeardQuorum(withinTicks: number): boolean {
    const heard = new Set([this.core.id]);
    for (const { id, silentTicks, isCounted, isRolledBack } of this.progress.values()) {
      if (silentTicks <= withinTicks && isCounted && !isRolledBack) heard.add(id);
    }
    return this.core.quorums.isWriteQuorum(heard);
  }

  /**
   * True if the links are so slow that for `syncLimit` nothing was decided and a heartbeat did not
   * reach a quorum and return. Heartbeats need no disk, so stalled or full disks do not count.
   */
  get isStuck(): boolean {
    return this.stuckTicks >= this.core.adaptiveTimeouts.syncTicks;
  }

  /** Bytes from the peer show that it is alive, but confirm no probe. */
  onBytes(from: number): void {
    const progress = this.progress.get(from);
    if (progress?.deferredProbe === null) progress.silentTicks = 0;
  }

  /**
   * True if a follower is corrupt and the others can elect this replica without it. A follower that
   * lost entries accepted under this ballot, or was rolled back, cannot vote until it gets the log
   * under a higher one.
   */
  get shouldRenew(): boolean {
    const { electionTicks } = this.core.options;
    const peers = [...this.progress.values()].filter(({ isCounted }) => isCounted);
    if (!peers.some(({ isCorrupt }) => isCorrupt)) return false;
    const whole = peers.filter((peer) => !peer.isCorrupt && peer.silentTicks < electionTicks);
    return this.core.quorums.isElectionQuorum(
      new Set([this.core.id, ...whole.map(({ id }) => id)]),
    );
  }

  /**
   * True if no higher ballot can have been elected with a promise that a rolled-back voter has
   * lost. If election quorums overlap, this leader's election shows that. Otherwise the voters that
   * have not confirmed this ballot must be too few to elect anyone, or all must have answered.
   */
  private get mayRepair(): boolean {
    const { quorums } = this.core;
    if (quorums.electionsOverlap) return true;
    const voters = quorums.spec.voters.map(({ id }) => id);
    const unconfirmed = voters.filter((id) => this.probeAnsweredBy(id) === NO_PROBE);
    if (!quorums.isElectionQuorum(new Set(unconfirmed))) return true;
    return unconfirmed.every((id) => (this.counted(id)?.deferredProbe ?? NO_PROBE) !== NO_PROBE);
  }

  addLearner(id: number): void {
    this.learners.add(id);
    this.followMembers();
  }

  removeLearner(id: number): void {
    this.learners.delete(id);
    this.followMembers();
  }

  /** Discards the progress of a peer whose process has changed or no longer counts. */
  forget(id: number): void {
    if (this.progress.delete(id)) this.followMembers();
  }

  /** Tracks the progress of exactly the members and the learners. */
  private followMembers(): void {
    const peers = new Set(peersOf(this.core.configuration, this.core.id));
    for (const id of this.learners) if (id !== this.core.id) peers.add(id);
    for (const id of this.progress.keys()) if (!peers.has(id)) this.progress.delete(id);
    for (const id of peers) {
      if (this.progress.has(id)) continue;
      const decidesWithLeader = this.core.quorums.isWriteQuorum(new Set([this.core.id, id]));
      this.progress.set(
        id,
        new FollowerProgress(id, decidesWithLeader, !this.core.uncounted.has(id)),
      );
    }
    this.confirm();
  }

  /** Resends after a reconnect, because messages in flight on the old connection may be lost. */
  reconnected(id: number): void {
    const progress = this.progress.get(id);
    if (progress === undefined) return;
    if (progress.isSynced && progress.match > 0) progress.sendFrom(progress.match + 1);
    else progress.isSynced = false;
    this.confirm();
  }

  onHeartbeatReply(from: number, message: HeartbeatReply): void {
    const progress = this.progress.get(from);
    if (progress === undefined || !sameBallot(message.ballot, this.ballot)) return;
    if (message.awaitsRepair === true && !this.mayRepair) {
      // The peer counts as silent, so that a leader that has no quorum without it steps down.
      progress.deferredProbe = Math.max(progress.deferredProbe ?? NO_PROBE, message.probe);
      return;
    }
    progress.deferredProbe = null;
    progress.silentTicks = 0;
    progress.isRolledBack = message.isRolledBack === true;
    if (!progress.isRolledBack)
      progress.answeredProbe = Math.max(progress.answeredProbe, message.probe);
    const hadItsChance = progress.isSynced && message.probe > progress.syncedAtProbe;
    progress.isCorrupt = message.isCorrupt && (message.synced || hadItsChance);
    this.countProbes();
    if (!message.synced) {
      if (!progress.isSynced || message.probe > progress.syncedAtProbe) {
        this.sync(progress, message.decided);
      }
    } else if (!progress.isSynced) {
      progress.isSynced = true;
      progress.next = message.last + 1;
    } else if (progress.sentAtCheck > 0 && message.probe >= progress.checkedProbe) {
      // The probe was sent after these entries, so any that the follower lacks were lost.
      if (message.last + 1 < progress.sentAtCheck) progress.sendFrom(message.last + 1);
      progress.sentAtCheck = 0;
    }
    if (message.synced) this.noteReceived(progress, message.last);
  }

  /** Moves the window past entries that the peer holds in memory, so that it can run ahead. */
  private noteReceived(progress: FollowerProgress, last: number): void {
    const { log, options } = this.core;
    const from = Math.max(progress.match, progress.received);
    if (last <= from || last >= progress.next) return;
    if (unwrittenShare(from - progress.match, progress.unwrittenBytes, options) >= 1) return;
    progress.unwrittenBytes += log.bytesBehind(from, last);
    progress.received = last;
  }

  onAccepted(from: number, message: Accepted): void {
    const progress = this.progress.get(from);
    if (progress === undefined || !sameBallot(message.ballot, this.ballot)) return;
    if (message.configurationId !== this.configurationId) return;
    const { core } = this;
    const hash = core.log.hashAt(message.slot);
    // A follower with entries that this leader never sent has fetched them, or accepted them when
    // this ballot was used before a rollback. A fetch finds out, and reports conflicting history.
    const differs = hash !== null && !equalBytes(hash, 0, message.hash, 0, hash.length);
    if (differs || message.slot > core.log.lastSlot) core.output.fetchFrom = from;
    if (hash === null || differs) return;
    progress.silentTicks = 0;
    if (message.slot > progress.match) progress.unwrittenBytes = 0;
    progress.match = Math.max(progress.match, message.slot);
    progress.next = Math.max(progress.next, progress.match + 1);
    this.decide();
  }

  /** What a quorum has accepted under this ballot, itself included, is chosen. */
  decide(): void {
    const { core } = this;
    const limit = core.openStopSign ?? Number.POSITIVE_INFINITY;
    if (this.progress.size === 0) {
      // There is no other member, so only this replica can form a quorum.
      if (core.isAcceptedDurable) core.noteChosen(Math.min(core.durable, limit));
      return;
    }
    let highest = this.ownMatch;
    for (const { match } of this.progress.values()) highest = Math.max(highest, match);
    // Every second acknowledgement of a slot comes when it is decided already.
    if (Math.min(highest, limit) <= core.decided) return;
    const chosen = Math.min(core.quorums.highestWritten(this.acceptedBy), limit);
    if (chosen > core.decided) core.noteChosen(chosen);
  }

  /** Sends pending heartbeats, entries and decisions. Call it once per turn. */
  flush(): void {
    if (this.probeWanted > this.probe) this.sendHeartbeats();
    if (this.progress.size === 0) {
      this.core.retain(Number.POSITIVE_INFINITY);
      return;
    }
    const vote = this.ownVote();
    for (const progress of this.progress.values()) {
      this.sendEntries(progress);
      if (progress.decidesWithLeader) this.sendVote(progress, vote);
      // This replica's vote tells a peer of the decision only once that peer's own write is done.
      const known = progress.isSlow ? progress.match : progress.sentVote;
      if (Math.min(known, progress.sentVote) < this.core.decided) this.sendDecided(progress);
    }
    this.retain();
  }

  /** Sends all peers the latest entries and decision, before this leader stops sending to them. */
  announce(): void {
    for (const progress of this.progress.values()) {
      this.sendEntries(progress);
      this.sendDecided(progress);
    }
  }

  /** For rare messages only: spreading it is several times slower than naming the fields. */
  private head() {
    return { ballot: this.ballot, configurationId: this.configurationId };
  }

  private sendHeartbeats(): void {
    this.probe++;
    for (const progress of this.progress.values()) {
      if (progress.sentAtCheck === 0) {
        progress.sentAtCheck = progress.next;
        progress.checkedProbe = this.probe;
      }
    }
    this.repeatHeartbeat();
    this.countProbes();
  }

  /** Sends the current probe. A later answer to it proves no less than an earlier one. */
  repeatHeartbeat(): void {
    const { core, ballot, configurationId } = this;
    const { decided } = core;
    // Followers must not wait for an overdue leader, which may be cut off from the majority.
    const probe = this.isOverdue ? NO_PROBE : this.probe;
    for (const id of this.progress.keys())
      core.send(id, { type: 'heartbeat', ballot, configurationId, probe, decided });
  }

  /** A peer that answers a probe has promised no higher ballot, so a write quorum confirms it. */
  private countProbes(): void {
    if (this.progress.size === 0) {
      this.confirmed = this.probe;
      return;
    }
    const confirmed = this.core.quorums.highestWritten(this.probeAnsweredBy);
    this.confirmed = Math.max(this.confirmed, confirmed);
  }

  /** Sends the whole log after the peer's decided slot. New entries follow without waiting. */
  private sync(progress: FollowerProgress, decided: number): void {
    const { core } = this;
    const { log } = core;
    const from = Math.min(decided, core.decided);
    const start = log.hashAt(from);
    if (start === null) {
      this.sendBehind(progress);
      return;
    }
    let after = { slot: from, hash: start };
    let isFirst = true;
    do {
      const entries: readonly Entry[] = log.slice(after.slot + 1, core.options.chunkBytes);
      const end = entries[entries.length - 1] ?? after;
      const isLast = end.slot === log.lastSlot;
      const chunk = { after, entries, hash: end.hash, isFirst, isLast, decided: core.decided };
      core.send(progress.id, { type: 'acceptSync', ...this.head(), ...chunk });
      after = { slot: end.slot, hash: end.hash };
      isFirst = false;
    } while (after.slot < log.lastSlot);
    progress.isSynced = true;
    progress.next = log.lastSlot + 1;
    progress.syncedTo = log.lastSlot;
    progress.syncedAtProbe = this.probe;
    progress.sentDecided = core.decided;
    progress.sentVote = 0;
  }

  /** Tells the peer to fetch, because the entries that it lacks are no longer in memory. */
  private sendBehind(progress: FollowerProgress): void {
    const { core } = this;
    progress.isSynced = false;
    core.send(progress.id, { type: 'behind', ...this.head(), decided: core.decided });
  }

  /**
   * The slot up to which this replica votes. Excludes a stop-sign, which only the leader counts.
   */
  private ownVote(): number {
    const { core } = this;
    const limit = core.openStopSign ?? Number.POSITIVE_INFINITY;
    return core.isAcceptedDurable ? Math.min(core.durable, limit - 1) : 0;
  }

  /**
   * Sends the leader's vote to a follower that forms a quorum with it. The follower then learns the
   * decision as soon as it has accepted the entry itself, which saves two hops.
   */
  private sendVote(progress: FollowerProgress, slot: number): void {
    const { core } = this;
    if (!progress.isSynced || slot <= Math.max(progress.sentVote, progress.sentDecided)) return;
    // The follower ignores a vote for an entry that it has not been sent, and votes are sent once.
    if (slot >= progress.next) return;
    const hash = core.log.hashAt(slot);
    if (hash === null) return;
    progress.sentVote = slot;
    this.sentVote = Math.max(this.sentVote, slot);
    const { ballot, configurationId } = this;
    core.send(progress.id, { type: 'accepted', ballot, configurationId, slot, hash });
  }

  private sendDecided(progress: FollowerProgress): void {
    const { core } = this;
    if (!progress.isSynced || progress.sentDecided >= core.decided) return;
    progress.sentDecided = core.decided;
    const { ballot, configurationId } = this;
    core.send(progress.id, { type: 'decide', ballot, configurationId, decided: core.decided });
  }

  private sendEntries(progress: FollowerProgress): void {
    const { core } = this;
    const { log } = core;
    while (progress.isSynced && progress.next <= log.lastSlot && !this.isFlooded(progress)) {
      const hash = log.hashAt(progress.next - 1);
      if (hash === null) {
        this.sendBehind(progress);
        break;
      }
      const entries = log.slice(progress.next, core.options.chunkBytes);
      const end = entries[entries.length - 1] as Entry;
      const after = { slot: progress.next - 1, hash };
      core.send(progress.id, {
        type: 'accept',
        ballot: this.ballot,
        configurationId: this.configurationId,
        after,
        entries,
        hash: end.hash,
        decided: core.decided,
      });
      progress.next = end.slot + 1;
      progress.sentDecided = core.decided;
    }
  }

  /**
   * Flow control. A follower with a hung or full disk acknowledges nothing, and would buffer
   * entries until it runs out of memory, so `received` moves the window only up to a limit. When
   * the follower resumes, it gets what is still in memory here and fetches the rest.
   *
   * The window must be smaller than the retained log, or it would never close. It starts after the
   * released slots, whose acknowledgements are ignored, or it would never reopen.
   */
  private isFlooded({ match, received, syncedTo, next }: FollowerProgress): boolean {
    const { log, options } = this.core;
    const from = Math.max(match, received, syncedTo, log.baseSlot);
    if (next - 1 - from > SLOTS_RETAINED_MAX / 4) return true;
    const windowBytes = Math.max(options.retainBytes / 4, 4 * options.chunkBytes);
    return log.bytesBehind(from, next - 1) > windowBytes;
  }

  private retain(): void {
    let neededFrom = Number.POSITIVE_INFINITY;
    for (const { match } of this.progress.values()) neededFrom = Math.min(neededFrom, match + 1);
    this.core.retain(neededFrom);
  }
}
