import type { Anchor } from '../../common/base/anchor.ts';
import { unreachable } from '../../common/base/assert.ts';
import { Acceptor, NO_PROBE } from './acceptor.ts';
import { type Ballot, compareBallots, sameBallot } from './ballot.ts';
import type { Configuration } from './configuration.ts';
import { Election, type ElectionResult } from './election.ts';
import { chainEntries, type Unchained } from './entry.ts';
import { Leader } from './leader.ts';
import type { Envelope, FromLeader, Message, Nack } from './messages.ts';
import { emptyOutput, NO_OUTPUT, type PaxosOutput } from './output.ts';
import { type PaxosOptions, PaxosState } from './paxos-state.ts';
import { PaxosStatus, type SharedFields } from './status.ts';
import { UndecidedEntryCheck } from './undecided-entry-check.ts';
import type { Watermark } from './watermark.ts';

export type { PaxosOptions } from './paxos-state.ts';

/**
 * Multi-Paxos for one replica. It takes events (`receive`, `tick`, `written`, `propose`…) and
 * returns obligations (`drain`); it uses no clock, I/O or global randomness. `README.md` has the
 * messages, what is persisted, and the invariants.
 */
export class Paxos {
  /** Everything that only reports state. */
  readonly status: PaxosStatus;
  private readonly core: PaxosState;
  private readonly acceptor: Acceptor;
  private readonly election: Election;
  private readonly undecidedEntryCheck: UndecidedEntryCheck;
  private readonly shared: SharedFields;
  private readonly learners = new Set<number>();
  /** The last heartbeat while it ignores leaders. Answering it later saves one interval. */
  private unanswered: { readonly from: number; readonly message: Message } | null = null;
  /** Orders the voters as successors: the highest is preferred, and the default is 0. */
  readonly ranks: Map<number, number> = new Map();
  private readonly onStuck: () => void;

  constructor(options: PaxosOptions) {
    this.onStuck = options.onStuck;
    this.core = new PaxosState(options, () => this.configurationChanged());
    this.acceptor = new Acceptor(this.core);
    this.election = new Election(this.core, this.acceptor, (result) => this.lead(result));
    this.undecidedEntryCheck = new UndecidedEntryCheck(this.core);
    this.shared = { leading: null, ignoresLeaders: false, lost: new Set(), ranks: this.ranks };
    this.status = new PaxosStatus(this.core, this.acceptor, this.election, this.shared);
    if (this.electsItself) this.election.start();
  }

  // Events

  receive(from: number, message: Message): void {
    const { uncounted } = this.core;
    if (uncounted.size > 0 && uncounted.has(from) && !this.isFollowerReply(message)) return;
    if (this.shared.lost.size > 0) this.shared.lost.delete(from);
    const { adaptiveTimeouts, promised, id } = this.core;
    const { round, replica } = message.ballot;
    const isCurrent = round >= promised.round && (replica !== id || this.shared.leading !== null);
    adaptiveTimeouts.onMessage(from, message, isCurrent);
    if (this.core.isRolledBack) this.core.freshBallots.note(from, message, this.core.promised);
    this.dispatch(from, message);
    this.settle();
  }

  /**
   * A part of a message has arrived from the peer. That shows only that it is alive: it confirms no
   * probe and acknowledges nothing.
   */
  receiveBytes(from: number): void {
    const { uncounted, adaptiveTimeouts } = this.core;
    if (this.shared.leading === null && uncounted.has(from)) return;
    // Two followers exchange only keepalives, whose intervals would look like late messages.
    const isExpected = this.shared.leading !== null || from === this.acceptor.awaited;
    const ticks = isExpected ? adaptiveTimeouts.onBytes(from) : null;
    if (this.shared.leading === null) this.election.onBytes(from, ticks);
    else this.shared.leading.onBytes(from);
  }

  /** The peer endorsed `ballot` when it got this request. The caller numbers its requests. */
  receiveEndorsement(from: number, ballot: Ballot, request: number): void {
    this.shared.leading?.onEndorsement(from, ballot, request);
  }

  connected(peer: number): void {
    this.acceptor.reconnected(peer);
    this.shared.leading?.reconnected(peer);
    if (this.shared.leading === null) this.election.askAgain();
  }

  disconnected(peer: number): void {
    this.shared.lost.add(peer);
    this.core.adaptiveTimeouts.quit(peer);
    this.acceptor.reconnected(peer);
    // It may return on an older volume, and no longer be bound by its promise.
    this.election.forget(peer);
    if (this.shared.leading === null && this.acceptor.leader === peer) this.election.hurry(peer);
  }

  tick(): void {
    this.undecidedEntryCheck.tick();
    this.core.adaptiveTimeouts.tick();
    this.election.noteDecisions();
    if (this.shared.leading === null) this.election.tick();
    else if (!this.shared.leading.tick()) {
      this.core.adaptiveTimeouts.noteSilence(this.shared.leading.ballot.round);
      this.election.lostQuorum();
      this.stepDown();
    } else if (this.shared.leading.isStuck) {
      this.core.adaptiveTimeouts.leaderWasStuck();
      this.election.delayCampaign();
      this.stepDown();
      this.onStuck();
    } else if (this.shared.leading.shouldRenew) {
      this.stepDown();
      this.election.campaign();
    }
    this.settle();
  }

  /** Counts ticks that the caller has left out, because `idleTicks` allowed it. */
  skip(ticks: number): void {
    this.core.adaptiveTimeouts.skip(ticks);
    if (this.shared.leading === null) this.election.skip(ticks);
    else this.shared.leading.skip(ticks);
  }

  /** Resets the election timer after a local stall, during which silence proves nothing. */
  stalled(): void {
    if (this.status.leaderId !== null)
      this.core.adaptiveTimeouts.noteSilence(this.status.ballot.round);
    this.election.stalled();
  }

  /** Every write handed out up to this number, counted from 1, is durable. */
  written(write: number): void {
    this.core.written(write);
    this.shared.leading?.decide();
    this.acceptor.report();
    this.acceptor.count();
    this.settle();
  }

  /**
   * Learns a chosen anchor and the chosen entries after it, from any source. Returns false if they
   * do not fit the log or add nothing. With no entries, it marks a snapshot's anchor as chosen: if
   * the log agrees with the anchor, the snapshot is not needed.
   */
  learn(after: Anchor, entries: readonly Unchained[], hash: Uint8Array): boolean {
    const { core } = this;
    if (!core.log.agreesWith(after)) return false;
    const chained = chainEntries(core.options, after, entries, hash);
    if (chained === null || after.slot + chained.length <= core.decided) return false;
    // After a rollback, the peer's history may differ between `after` and the decided slot.
    const atDecided = chained.find(({ slot }) => slot === core.decided);
    if (atDecided !== undefined && !core.log.agreesWith(atDecided)) return false;
    // Promises are relative to the log before this change, and a leader's log must not change.
    const isBeaten = this.shared.leading !== null && !core.hasEntries(after, chained);
    const wasPreparing = this.election.phase === 'preparing';
    if (isBeaten || wasPreparing) this.stepDown();
    core.takeChosen(after, chained);
    // The prepare may have deposed the leader, and voters that have promised wait for a result.
    if (wasPreparing) this.election.start();
    this.settle();
    return true;
  }

  /**
   * Restarts the log after an installed snapshot. No write may be in flight. Call it only if
   * `learn` did not know the anchor: after a matching anchor, the log may hold entries that were
   * chosen with this replica's vote.
   */
  installed(anchor: Anchor, configuration: Configuration): void {
    if (this.shared.leading !== null) throw new Error('a leader has nothing to install');
    this.stepDown();
    this.core.restart(anchor, configuration);
    this.settle();
  }

  /**
   * A peer that has reached `latestConfigurationId` remembers this of the replica. True if the
   * replica `had` less: it was rolled back, and its vote counts again only under a fresh ballot.
   */
  recall(
    remembered: Watermark,
    latestConfigurationId: number,
    had: Watermark = this.status.extent,
  ): boolean {
    if (!this.core.recall(remembered, latestConfigurationId, had)) return false;
    if (this.status.role !== 'follower') this.stepDown();
    return true;
  }

  // Requests

  /** Only while `isOpen`, or `wantsOpening` for the opening; returns the slot. */
  propose(kind: number, body: Uint8Array): number {
    const leader = this.shared.leading;
    if (leader === null) throw new Error('only a leader proposes');
    return leader.propose(kind, body);
  }

  /**
   * Asks a quorum whether this leader still is one. The answer has come once `confirmedProbe`
   * reaches the number returned, while the same ballot lasts; 0 if this replica does not lead.
   */
  confirm(): number {
    return this.shared.leading?.confirm() ?? 0;
  }

  /** Asks the voter `to`, or the best one, to take over; false if it is not a successor. */
  handOver(to?: number): boolean {
    const successor = this.status.successors.find(({ id }) => id === (to ?? id))?.id;
    if (this.shared.leading === null || successor === undefined) return false;
    const { ballot } = this.shared.leading;
    const { configurationId } = this.core;
    // Send decisions first, or the successor may ask for entries that have left memory here.
    this.shared.leading.announce();
    this.core.send(successor, { type: 'handOver', ballot, configurationId });
    return true;
  }

  /**
   * For a caller that is too busy to tick or receive: a leader repeats its last heartbeat, and a
   * follower answers its leader without confirming anything. Takes the messages to send out of the
   * output, and leaves everything else to `drain`.
   */
  showAlive(): Envelope[] {
    const { core, acceptor, shared } = this;
    const isFollowing = acceptor.hasLeader && acceptor.leader !== core.id;
    if (shared.leading !== null) shared.leading.repeatHeartbeat();
    else if (isFollowing && !shared.ignoresLeaders && core.options.isOutside !== true)
      acceptor.showAlive(acceptor.leaderBallot);
    return core.output.sends.splice(0);
  }

  /** A leader sends its next heartbeat at the next tick. */
  hastenHeartbeat(): void {
    this.shared.leading?.hastenHeartbeat();
  }

  // Settings

  /** Starts replicating to a non-member, so that it can catch up and join. */
  addLearner(id: number): void {
    this.learners.add(id);
    this.shared.leading?.addLearner(id);
  }

  removeLearner(id: number): void {
    this.learners.delete(id);
    this.shared.leading?.removeLearner(id);
  }

  /**
   * Sets whether `peer` counts toward quorums, after its process or its admission has changed. An
   * uncounted peer can follow this replica, but its votes and its leadership are ignored.
   */
  setCounted(peer: number, isCounted: boolean): void {
    if (isCounted) this.core.uncounted.delete(peer);
    else this.core.uncounted.add(peer);
    this.election.forget(peer);
    this.shared.leading?.forget(peer);
  }

  /** While `isBarred`, this replica neither leads nor promises. It still follows a leader. */
  setBarredFromElections(isBarred: boolean): void {
    if (isBarred === this.core.isBarred) return;
    this.core.isBarred = isBarred;
    const { election } = this;
    if (isBarred && this.status.role !== 'follower') this.stepDown();
    // A pre-vote that began while it was barred lacks this replica's own grant.
    if (!isBarred && (election.phase === 'preVoting' || this.electsItself)) election.start();
    this.settle();
  }

  /**
   * Keeps this replica from following a leader while its peers may still report a rollback. The
   * leader may be deposed, and its log would hide the rollback. `setBarredFromElections` does the
   * same for elections.
   */
  setIgnoresLeaders(ignoresLeaders: boolean): void {
    const { unanswered } = this;
    this.shared.ignoresLeaders = ignoresLeaders;
    this.unanswered = null;
    if (unanswered !== null) this.receive(unanswered.from, unanswered.message);
  }

  /**
   * Sets whether another replica now votes under this one's id. If so, this one must not lead:
   * peers unaware of the replacement could elect it as a second leader.
   */
  setReplaced(isReplaced: boolean): void {
    if (isReplaced && !this.core.isReplaced) this.stepDown();
    this.core.isReplaced = isReplaced;
  }

  /** While `isLast`, starts an election only after the other voters have had their turn. */
  campaignLast(isLast = true): void {
    this.election.campaignLast(isLast);
  }

  /**
   * Sets whether chosen entries are delivered before they are durable here. They are durable on a
   * write quorum, so a crash loses none of them. Votes, promises and the watermark still wait for
   * the disk, and the caller must keep snapshots at or below `storedSlot`.
   */
  runAhead(isAllowed: boolean): void {
    this.core.runAhead(isAllowed);
  }

  /** For a non-member (`isOutside`): sets the leader that a member has reported. */
  setLeader(leader: number | null, ballot: Ballot): void {
    this.acceptor.leader = leader;
    this.acceptor.leaderBallot = ballot;
  }

  /**
   * Stored by 0.2.0: a wait for a later configuration that no voter knows. The mark stays, so an
   * election needs all voters.
   */
  stopAwaitingConfiguration(): void {
    if (!this.status.awaitsLaterConfiguration) return;
    this.core.rolledBackIn = this.core.configurationId;
    this.core.saveState();
  }

  // Output

  drain(): PaxosOutput {
    if (this.shared.leading === null) this.core.retain(0);
    else this.shared.leading.flush();
    this.settle();
    const { output } = this.core;
    const { writes, sends, decided, fetchFrom, corruptFrom, corruptSlot } = output;
    const isEmpty = writes.length === 0 && sends.length === 0 && decided.length === 0;
    if (isEmpty && (fetchFrom ?? corruptFrom ?? corruptSlot) === null) return NO_OUTPUT;
    this.core.output = emptyOutput();
    return output;
  }

  /** Such a replica has no peer to wait for, so it campaigns as soon as it may. */
  private get electsItself(): boolean {
    return this.core.quorums.isElectionQuorum(new Set([this.core.id]));
  }

  private isFollowerReply({ type }: Message): boolean {
    return this.shared.leading !== null && (type === 'accepted' || type === 'heartbeatReply');
  }

  /** Messages to itself are delivered at once. */
  private settle(): void {
    const { core } = this;
    for (let i = 0; i < core.output.sends.length; ) {
      const { to, message } = core.output.sends[i] as Envelope;
      if (to !== core.id) {
        i++;
        continue;
      }
      core.output.sends.splice(i, 1);
      this.dispatch(core.id, message);
    }
  }

  private dispatch(from: number, message: Message): void {
    switch (message.type) {
      case 'preVote':
        this.election.onPreVote(from, message, this.shared.leading !== null);
        return;
      case 'preVoteReply':
        this.election.onPreVoteReply(from, message);
        return;
      case 'prepare':
        if (this.acceptor.onPrepare(from, message) && from !== this.core.id) this.yieldTo();
        return;
      case 'promise':
        this.election.onPromise(from, message);
        return;
      case 'nack':
        this.onNack(from, message);
        return;
      case 'accepted':
        if (this.shared.leading === null) this.acceptor.onVote(from, message);
        else this.shared.leading.onAccepted(from, message);
        return;
      case 'heartbeatReply':
        this.shared.leading?.onHeartbeatReply(from, message);
        return;
      default:
        this.dispatchFromLeader(from, message);
    }
  }

  private dispatchFromLeader(from: number, message: FromLeader): void {
    if (this.acceptor.refuses(from, message) || this.acceptor.ignores(message)) return;
    if (this.shared.ignoresLeaders) {
      if (message.type === 'heartbeat') this.unanswered = { from, message };
      return;
    }
    if (message.type === 'heartbeat' && message.probe === NO_PROBE) {
      this.acceptor.showAlive(message.ballot);
      return;
    }
    if (from !== this.core.id) this.yieldTo();
    this.election.onLeaderMessage();
    switch (message.type) {
      case 'acceptSync':
        this.acceptor.onAcceptSync(from, message);
        return;
      case 'accept':
        this.acceptor.onAccept(from, message);
        return;
      case 'decide':
        this.acceptor.onDecide(from, message);
        return;
      case 'heartbeat':
        this.acceptor.onHeartbeat(from, message);
        return;
      case 'behind':
        this.acceptor.onBehind(from, message);
        return;
      case 'handOver':
        if (from === this.acceptor.leader) this.election.campaign();
        return;
      default:
        unreachable(message);
    }
  }

  private onNack(from: number, message: Nack): void {
    const { leading } = this.shared;
    this.election.onNack(from, message);
    if (leading === null || !sameBallot(message.ballot, leading.ballot)) return;
    // A nack only for a stale configuration does not end leadership, because this may be the only
    // leader that can decide the remaining entries. If too many peers nack, it loses its quorum.
    if (compareBallots(message.promised, leading.ballot) > 0) this.stepDown();
  }

  private lead(result: ElectionResult): void {
    this.shared.leading = new Leader(this.core, result, this.learners);
    this.acceptor.leader = null;
  }

  private stepDown(): void {
    this.shared.leading = null;
    this.acceptor.leader = null;
    this.election.abandon();
  }

  /** Stops leading or campaigning, because a peer does so under a ballot that is not stale. */
  private yieldTo(): void {
    this.shared.leading = null;
    if (this.election.phase !== 'idle') this.election.abandon();
  }

  /**
   * A leader leads only in the configuration that elected it, and must run phase 1 again in the
   * next. Keeping its ballot would be safe only if every other ballot there were higher. But
   * suppose the stop-sign is decided under A's ballot 5. A restarted C has seen no round above 1,
   * and C and D elect it under ballot 2. Entries chosen by C would then lose to entries that A
   * alone accepted under 5.
   */
  private configurationChanged(): void {
    const { core } = this;
    const { leading } = this.shared;
    if (leading === null) return;
    leading.announce();
    if (core.isVoter) {
      this.stepDown();
      this.election.campaign();
      return;
    }
    this.handOver();
    this.stepDown();
    // The pre-vote notifies new members that do not know of the new configuration yet.
    this.election.start();
  }
}
