// A dynamic observer is not in the membership, so the leader sends it nothing and takes nothing
// from it. It uses one voter instead, which relays its writes, session reports and read index
// requests, and supplies the decided entries that gossip does not. The observer's replica sees this
// file as an ordinary peer port.
//
// That voter may fail, lose its leader, or be far from it. So the observer watches the link, and
// opens one to another voter while the current one is still in use. To the replica, a change of the
// voter looks like a change of the leader: it sends its requests in flight again, and apply
// discards the duplicates.

import type { Anchor } from '../../../common/base/anchor.ts';
import { Backoff } from '../../../common/base/backoff.ts';
import { sameBytes } from '../../../common/base/bytes.ts';
import type { Reader } from '../../../common/base/reader.ts';
import type { Clock } from '../../../common/io/clock.ts';
import { checksIn, SCHEDULE } from '../../../common/io/schedule.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import type { Scope } from '../../../common/io/scope.ts';
import type { SessionReport } from '../../../core/liveness/messages.ts';
import { type Ballot, NO_BALLOT } from '../../../core/paxos/ballot.ts';
import { takeEntries } from '../../../core/paxos/codec.ts';
import type { StateDigest } from '../../replica/digests/digest-votes.ts';
import type { PeerPort } from '../../replica/peer-port.ts';
import type { Chunk } from '../../replica/pipeline/outbox.ts';
import type { Replica } from '../../replica/replica.ts';
import { takeDigests, takeWithheld } from '../transport/fields.ts';
import { type FrameStream, FrameType } from '../transport/frames.ts';
import type { Hello } from '../transport/hello.ts';
import type { PeerIo } from '../transport/listener.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { type BroadcastTreeStatus, LogSourceSelector } from './log-source.ts';
import { LogDivergenceCheck, ObserverDigestCheck } from './observer-digest-check.ts';
import { PathSurvey } from './path-survey.ts';
import { SlotPuller } from './slot-puller.ts';
import { UpstreamLink, type UpstreamListener } from './upstream-link.ts';

const HASH_BYTES = 32;
const CHECK_EVERY_MS = SCHEDULE.upstream.periodMs;
/** Keepalives and catch-up retries happen this often. */
const CHECKS_PER_KEEPALIVE = checksIn('upstream', 500);
const RETRY_MS_MIN = 20;
const RETRY_MS_MAX = 1_000;
/** The longest step of a dial: the greetings of SASL and of the cluster key, and the welcome. */
const STEP_ROUND_TRIPS = 3;
/** The wait before leaving a member that has no leader, since others may have one. */
const LEADERLESS_CHECKS = checksIn('upstream', 500);

export interface UpstreamOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly replica: Replica;
  readonly scope: Scope;
  readonly hello: Omit<Hello, 'purpose' | 'toServerId'>;
  /** The voters, from the log or from the last member that was asked. */
  readonly voters: () => readonly PeerAddress[];
  /** A whole number from 0 to `below` - 1. */
  readonly random: (below: number) => number;
  readonly fetch: (from: number) => void;
  readonly isFetching: () => boolean;
  /** The last entry after `afterSlot`, up to `decided`, that may have a client's write. */
  readonly lastWriteAfter: (afterSlot: number, decided: Anchor) => Promise<Anchor | null>;
  readonly tree: BroadcastTreeStatus;
  /** Called for each retry at the maximum backoff, when no voter has accepted this observer. */
  readonly onLost: () => void;
}

/**
 * An observer's connection to the ensemble: one link, to a voter with a short path to the leader.
 * When it breaks, another voter is tried, and all requests in flight are resent in order.
 */
export class Upstream implements PeerPort, UpstreamListener {
  /** The highest slot that a voter has reported as decided; 0 without a voter. */
  reportedSlot = 0;
  private readonly options: UpstreamOptions;
  private readonly logSource: LogSourceSelector;
  private readonly survey: PathSurvey;
  private readonly puller: SlotPuller;
  private readonly digestCheck = new ObserverDigestCheck();
  private readonly divergenceCheck = new LogDivergenceCheck();
  /** The last voter whose state was found to differ. */
  private doubted: number | null = null;
  private readonly replica: Replica;
  private current: UpstreamLink | null = null;
  /** A link being opened. The current one stays in use until this one is welcomed. */
  private candidate: UpstreamLink | null = null;
  private nextVoter: number;
  private readonly backoff = new Backoff(RETRY_MS_MIN, RETRY_MS_MAX);
  private stopRetry: (() => void) | null = null;
  private checks = 0;
  /** Consecutive checks at which no leader was known. */
  private checksLeaderless = 0;
  /** Consecutive checks at which `candidate` still waited for its welcome. */
  private checksUnwelcome = 0;
  /** How long the TCP connection of `candidate` took to open, which is about a round trip. */
  private connectMs: number | null = null;
  /** The voter whose link broke last, which is skipped in the next attempt. */
  private gone: number | null = null;
  private isPaused = false;
  /** The last known leader. */
  private leaderId: number | null = null;
  /** Failed attempts since the last success. */
  private failures = 0;

  constructor(options: UpstreamOptions) {
    this.options = options;
    this.replica = options.replica;
    this.nextVoter = options.random(1_000_000);
    const { nowMs, timeouts } = options.io;
    this.logSource = new LogSourceSelector(options.tree, nowMs, timeouts.configured.treeLagMs);
    this.survey = new PathSurvey({
      nowMs,
      random: options.random,
      voters: () => options.voters().filter(({ serverId }) => !this.isDoubted(serverId)),
      dialTrial: (member, attempt) => this.dial(member, attempt, null),
      backlogBytes: () => this.replica.forwardedBytes,
      onDrainEnded: () => {
        this.catchUp();
        this.replica.turn.wake();
      },
    });
    this.puller = new SlotPuller({
      clock: options.clock,
      tree: options.tree,
      link: () => (this.logSource.isUsed ? this.current : null),
      decidedSlot: () => this.replica.paxos.status.decidedSlot,
    });
    const { scope, clock } = options;
    scope.add(() => this.close());
    scope.add(startTask(clock, 'upstream', (stalledMs) => this.check(stalledMs > 0)));
  }

  private close(): void {
    this.puller.stop();
    this.survey.restart();
    this.candidate?.close();
    this.current?.close();
    this.candidate = this.current = null;
  }

  isConnected(id: number): boolean {
    return this.current?.member.serverId === id;
  }

  /** The voter is silent, and only a raised limit keeps the link open. */
  get isOverdue(): boolean {
    return this.current?.isOverdue === true;
  }

  get isQuorumFull(): boolean {
    return this.current?.isQuorumFull === true;
  }

  /** Calls `note` with the voter's id and connection, if there is one. */
  noteArrivals(note: (id: number, frames: FrameStream) => void): void {
    const { current } = this;
    // A frame that waits for the local disk says nothing about the link.
    if (current?.frames != null && !this.isPaused) note(current.member.serverId, current.frames);
  }

  /** Subscribes to missing entries, unless gossip, the voter or a fetch already supplies them. */
  catchUp(): void {
    const { current, replica } = this;
    if (current === null || this.logSource.isUsed) return;
    if (current.isFed || this.options.isFetching() || this.survey.holdsEntries) return;
    current.follow(replica.paxos.status.decidedSlot);
  }

  takesCommands(): boolean {
    return !this.survey.holdsCommands && (this.current?.frames?.takesCommands() ?? true);
  }

  forward(_to: number, _ballot: Ballot, chunk: Chunk): void {
    this.puller.noteForwarded(chunk.commands.at);
    this.current?.forward(chunk);
  }

  report(_to: number, _ballot: Ballot, report: SessionReport): void {
    this.current?.report(report);
  }

  requestReadIndex(_to: number, _ballot: Ballot, number: number): void {
    this.current?.requestReadIndex(number);
  }

  /** An observer compares digests itself, instead of sending them to the leader. */
  sendDigests(_to: number, _ballot: Ballot, digests: readonly StateDigest[]): void {
    this.digestCheck.own(digests);
    this.compare();
  }

  fetch(from: number): void {
    this.options.fetch(from);
  }

  flush(): void {
    this.current?.frames?.flush();
  }

  /** No-ops: an observer sends no Paxos messages, relays nothing and never leads. */
  send(): void {}
  relay(): void {}
  confirmReport(): void {}
  sendReadIndex(): void {}
  sendDigestMismatch(): void {}

  onWelcome(link: UpstreamLink): void {
    const former = this.current;
    this.current = link;
    this.candidate = null;
    this.backoff.reset();
    this.failures = this.checksLeaderless = 0;
    this.isPaused = false;
    this.gone = null;
    former?.close();
    const { serverId } = link.member;
    this.options.io.logger.info({ server: serverId }, 'observer connected to upstream server');
    if (this.logSource.isUsed) link.rest();
    else this.catchUp();
  }

  onGone(link: UpstreamLink): void {
    if (link === this.candidate) {
      this.candidate = null;
      this.failures++;
      if (this.current === null) this.retry();
      return;
    }
    this.current = null;
    this.reportedSlot = 0;
    this.logSource.voterLost();
    this.gone = link.member.serverId;
    this.replica.follow(null, NO_BALLOT);
    if (this.candidate === null) this.seek();
  }

  onOutageEnded(link: UpstreamLink): void {
    if (link === this.current && this.candidate === null) this.seek();
  }

  onRelayEpoch(link: UpstreamLink): void {
    if (link !== this.current) return;
    if (link.leaderId !== this.leaderId) this.survey.restart();
    this.leaderId = link.leaderId ?? this.leaderId;
    this.replica.follow(link.leaderId, link.ballot);
  }

  onReadIndex(link: UpstreamLink, number: number, slot: number): void {
    const { replica } = this;
    if (link !== this.current) return;
    replica.inbox.onReadIndex(number, slot);
    this.takeProgress(replica, slot, true);
  }

  onProbe(link: UpstreamLink, number: number): void {
    const better = link === this.current ? this.survey.onProbe(link, number) : undefined;
    if (better !== undefined) this.moveTo(better.member, better.attempt);
  }

  onNews(link: UpstreamLink, type: number, payload: Reader): void {
    const { replica } = this;
    if (link !== this.current) return;
    switch (type) {
      case FrameType.voterDigests:
        this.digestCheck.record(link.member.serverId, takeDigests(payload));
        this.compare();
        return;
      case FrameType.entries:
        this.learn(link, replica, payload);
        return;
      case FrameType.mustFetch:
        link.isFed = false;
        this.options.fetch(link.member.serverId);
        return;
      case FrameType.confirmReport:
        replica.inbox.onReportConfirmed(payload.f64(), takeWithheld(payload));
        return;
      case FrameType.progress: {
        const slot = payload.f64();
        link.decidedSlot = slot;
        this.reportedSlot = Math.max(slot, this.reportedSlot);
        this.takeProgress(replica, slot, payload.bool());
        link.isQuorumFull = payload.bool();
        return;
      }
      default:
        link.frames?.drop('peer-invalid-frame');
    }
  }

  /** The entries that `from` sent after `after` did not fit the local log. */
  refused(from: number, after: Anchor): void {
    const { replica } = this;
    const { learnFrom } = replica.paxos.status;
    const isOther = this.divergenceCheck.compare(from, after, learnFrom, this.voterIds);
    if (isOther) replica.digests.onOtherLog(learnFrom.slot);
  }

  private get voterIds(): number[] {
    return this.options.voters().map(({ serverId }) => serverId);
  }

  private compare(): void {
    const right = this.digestCheck.judge(this.voterIds);
    if (right !== null) this.replica.digests.onDigestMismatch(right);
  }

  private takeProgress(replica: Replica, slot: number, isWaitedFor: boolean): void {
    const { decidedSlot } = replica.paxos.status;
    this.logSource.heard(slot, decidedSlot);
    if (!isWaitedFor || !this.logSource.isUsed || slot <= decidedSlot) return;
    this.puller.want(slot);
  }

  private learn(link: UpstreamLink, replica: Replica, payload: Reader): void {
    const after = { slot: payload.f64(), hash: payload.raw(HASH_BYTES) };
    const hash = payload.raw(HASH_BYTES);
    const entries = takeEntries(payload);
    const fits = replica.learn(after, entries, hash);
    // Duplicates are harmless. After a gap, subscribe again.
    if (!fits && after.slot + entries.length > replica.paxos.status.decidedSlot) {
      link.isFed = false;
      this.refused(link.member.serverId, after);
      // With the right anchor, they are corrupt in the voter's memory. A fetch reads a disk.
      if (sameBytes(after.hash, replica.paxos.status.learnFrom.hash))
        this.fetch(link.member.serverId);
    }
    if (!replica.hasDiskBacklog) return;
    this.isPaused = true;
    link.frames?.stream.pause();
  }

  /** Connects to the next voter in turn, and to the leader only after the followers have failed. */
  seek(): void {
    const all = this.options.voters();
    const present = this.current?.member.serverId ?? this.gone;
    this.gone = null;
    const others = all.filter(({ serverId }) => serverId !== present);
    const followers = others.filter(({ serverId }) => serverId !== this.leaderId);
    const choice = this.failures < followers.length ? followers : others;
    const attempt = this.nextVoter++;
    const member = choice[attempt % choice.length];
    if (member === undefined) {
      if (this.current === null) this.retry();
      return;
    }
    this.survey.restart();
    this.moveTo(member, Math.floor(attempt / all.length));
  }

  private moveTo(member: PeerAddress, attempt: number): void {
    this.checksUnwelcome = 0;
    this.connectMs = null;
    this.candidate = this.dial(member, attempt, this);
  }

  private dial(member: PeerAddress, attempt: number, listener: this | null): UpstreamLink {
    const { io, clock, hello } = this.options;
    const dialledAtMs = io.nowMs();
    const onProgress = (): void => {
      if (listener === null) return;
      this.checksUnwelcome = 0;
      this.connectMs ??= io.nowMs() - dialledAtMs;
    };
    return new UpstreamLink({ io, clock, hello, member, listener, attempt, onProgress });
  }

  private retry(): void {
    const { clock, scope, onLost } = this.options;
    if (scope.isEnded) return;
    this.stopRetry?.();
    this.stopRetry = scope.after(clock, this.backoff.delay, () => {
      if (this.candidate === null && this.current === null) this.seek();
    });
    if (this.backoff.next() === RETRY_MS_MAX) onLost();
  }

  private check(wasStalled: boolean): void {
    const { current, replica } = this;
    const nowMs = this.options.io.nowMs();
    // After a local stall, keepalives are still in the socket, so skip this check.
    if (wasStalled) return;
    this.giveUpUnwelcome();
    if (current === null || current !== this.current) return;
    if (this.isPaused && !this.readsOn(current, replica, nowMs)) return;
    void this.reportLaterWrite(current, replica);
    this.leaveLeaderless(current);
    this.chooseSource(current, replica);
    current.listen(nowMs);
    if (++this.checks % CHECKS_PER_KEEPALIVE !== 0) return;
    current.sign();
    if (current.writeSearch === 'done') current.writeSearch = 'due';
    this.catchUp();
    this.leaveDoubted(current);
    this.shortenPath(current);
  }

  private giveUpUnwelcome(): void {
    const { candidate } = this;
    this.checksUnwelcome = candidate === null ? 0 : this.checksUnwelcome + 1;
    if (candidate === null) return;
    const { timeouts } = this.options.io;
    const waitedMs =
      this.checksUnwelcome * CHECK_EVERY_MS - STEP_ROUND_TRIPS * (this.connectMs ?? 0);
    if (!timeouts.hasExpired('upstreamWelcome', candidate.member.serverId, waitedMs)) return;
    candidate.close();
    this.onGone(candidate);
  }

  private chooseSource(link: UpstreamLink, replica: Replica): void {
    const { logSource } = this;
    if (!logSource.changes(replica.paxos.status.decidedSlot, link.isFed)) return;
    const { logger } = this.options.io;
    if (logSource.isUsed) {
      logger.info({}, 'observer is receiving the log by gossip');
      link.rest();
    } else {
      logger.info(
        { server: link.member.serverId },
        'gossip is lagging; observer is receiving the log from its upstream server',
      );
      this.catchUp();
    }
  }

  /** A voter without a leader may be a survivor, whose recovery would drop the writes it lacks. */
  private async reportLaterWrite(link: UpstreamLink, replica: Replica): Promise<void> {
    if (link.leaderId !== null || link.decidedSlot === null || link.writeSearch !== 'due') return;
    link.writeSearch = 'running';
    const { slot, hash } = replica.paxos.status.learnFrom;
    const write = await this.options.lastWriteAfter(link.decidedSlot, { slot, hash: hash.slice() });
    if (write !== null) link.reportWrite(write);
    link.writeSearch = 'done';
  }

  /** Leaves a voter without a leader, which is partitioned or has not rejoined yet. */
  private leaveLeaderless({ leaderId }: UpstreamLink): void {
    this.checksLeaderless = leaderId === null ? this.checksLeaderless + 1 : 0;
    if (this.checksLeaderless < LEADERLESS_CHECKS || this.candidate !== null) return;
    this.checksLeaderless = 0;
    this.seek();
  }

  private readsOn({ frames }: UpstreamLink, replica: Replica, nowMs: number): boolean {
    if (replica.hasDiskBacklog || frames === null) return false;
    this.isPaused = false;
    // Silence during the pause does not count.
    frames.heardMs = nowMs;
    frames.stream.resume();
    return true;
  }

  /**
   * If this voter's state differs from the local one, moves to the next to find out which is wrong.
   */
  private leaveDoubted({ member: { serverId } }: UpstreamLink): void {
    if (this.candidate !== null || !this.isDoubted(serverId)) return;
    const message = 'observer state differs from its upstream server; checking with another server';
    if (serverId !== this.doubted) this.options.io.logger.warn({ server: serverId }, message);
    this.doubted = serverId;
    this.seek();
  }

  private isDoubted(serverId: number): boolean {
    return this.digestCheck.differs(serverId) || this.divergenceCheck.differs(serverId);
  }

  private shortenPath(link: UpstreamLink): void {
    if (link !== this.current || link.leaderId === null || this.candidate !== null) return;
    const better = this.survey.step(link);
    if (better !== undefined) this.moveTo(better.member, better.attempt);
  }
}
