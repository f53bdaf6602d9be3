import { Backoff } from '../../../common/base/backoff.ts';
import type { PeerAddress } from '../transport/peers.ts';
import type { UpstreamLink } from './upstream-link.ts';

/** A smaller gain is not worth a move, however short the path is. */
const GAIN_MS_MIN = 10;
const GAIN_SHARE_MIN = 0.2;

/** The round trip from an observer to the leader through one voter. Infinite without an answer. */
export interface VoterPath {
  readonly serverId: number;
  readonly ms: number;
}

/** The least wait after a new voter or leader, which may not stay. Each wait is up to doubled. */
const SETTLE_MS = 2_000;
const CHECK_MS = 8_000;
/** Each probe costs the leader a round of heartbeats, so checks of a steady path back off. */
const CHECK_MS_MAX = 64_000;
/** The other voters are dialled after this many probes of the current one. */
const CHECK_PROBES = 2;
/** A path is the shortest of this many probes, so a passing delay moves no observer. */
const SURVEY_PROBES = 6;
const SURVEY_MS_MAX = 8_000;
/** How long a result holds while the current path stays the same. It doubles with each survey. */
const VALID_MS_MIN = 5_000;
const VALID_MS_MAX = 300_000;
/** The same limit if a voter did not answer, since it may be the nearest one. */
const INCOMPLETE_MS_MAX = 20_000;
/** Less traffic during a comparison cannot have delayed all its probes. */
const LOAD_BYTES_MIN = 16_384;
/** A longer queue, if the trial links share it, can make a large gain look small. */
const LONG_BACKLOG_BYTES = 65_536;
/** Probes of the drained link before a move. The first may still wait behind entries. */
const DRAINED_PROBES = 3;

export interface PathSurveyOptions {
  readonly nowMs: () => number;
  readonly random: (below: number) => number;
  /** The voters that the observer may use. */
  readonly voters: () => readonly PeerAddress[];
  readonly dialTrial: (member: PeerAddress, attempt: number) => UpstreamLink;
  /** The commands that the observer has sent and not yet applied. */
  readonly backlogBytes: () => number;
  /** Commands and entries may use the current link again. */
  readonly onDrainEnded: () => void;
}

/**
 * Looks for a voter with a shorter path to the leader. It is `waiting` until a check is due, then
 * `checking` the current path, and, only if that could be improved, `comparing` it with trial
 * links to the other voters.
 *
 * Trial links are idle, while a probe of a busy link waits behind its commands and entries. Such a
 * link is therefore never left on that result. The survey is first `draining` it: it holds back the
 * traffic, and probes all links together until the current one proves good or stays worse.
 */
export class PathSurvey {
  private readonly options: PathSurveyOptions;
  private phase: 'waiting' | 'checking' | 'comparing' | 'draining' = 'waiting';
  private phaseEndsAtMs = 0;
  private trials: UpstreamLink[] = [];
  /** The current link's `loadBytes`, without its backlog, when the comparison began. */
  private earlierLoadBytes = 0;
  /** While draining: the probe whose answer starts the next round. */
  private awaitedProbe = 0;
  /** While draining: the rounds of probes that have begun without a backlog. */
  private drainedRounds = 0;
  /** The path that the last comparison chose. */
  private chosen: VoterPath | null = null;
  /** After each of them, the voters are tried at their next address. */
  private incompleteSurveys = 0;
  private validUntilMs = 0;
  private validMs = VALID_MS_MIN;
  private readonly checkBackoff = new Backoff(CHECK_MS, CHECK_MS_MAX);

  constructor(options: PathSurveyOptions) {
    this.options = options;
  }

  get holdsCommands(): boolean {
    return this.phase === 'draining';
  }

  /** Entries are held last, because the backlog ends only when its commands return as entries. */
  get holdsEntries(): boolean {
    return this.phase === 'draining' && this.drainedRounds > 0;
  }

  /**
   * The voter or the leader changes, which outdates the last comparison. Closes the trial links,
   * because a voter accepts only one link from each observer.
   */
  restart(): void {
    this.chosen = null;
    this.validMs = VALID_MS_MIN;
    this.checkBackoff.reset();
    this.wait(SETTLE_MS);
  }

  /** Call with each keepalive. Returns the closed trial link of the voter to move to. */
  step(current: UpstreamLink): UpstreamLink | undefined {
    const isOver = this.options.nowMs() >= this.phaseEndsAtMs;
    if (this.phase === 'waiting') {
      if (!isOver) return undefined;
      current.path.clear();
      this.enter('checking', SETTLE_MS);
    } else if (this.phase === 'checking') {
      if (this.isGood(current)) {
        this.wait(this.checkBackoff.next());
        return undefined;
      }
      if (isOver || current.path.count >= CHECK_PROBES) this.dialOthers(current);
    } else if (this.phase === 'draining') {
      // Beside a backlog that lasts this long, the distance does not matter.
      if (isOver) return this.conclude(current, []);
    } else if (isOver || [current, ...this.trials].every(isMeasured)) {
      if (!this.mayBeMisledByLoad(current)) return this.conclude(current, this.betterThan(current));
      this.enter('draining', SURVEY_MS_MAX);
      this.drainedRounds = 0;
      this.beginRound(current);
    }
    for (const link of this.trials) link.sign();
    this.probeAll(current);
    return undefined;
  }

  /**
   * Call when the current link has answered a probe. A shorter path has answered the probe of the
   * same round before. Returns the same as `step`.
   */
  onProbe(current: UpstreamLink, number: number): UpstreamLink | undefined {
    // A later probe stands in for one that was lost.
    if (this.phase !== 'draining' || number > this.awaitedProbe) return undefined;
    const better = this.betterThan(current);
    const isGood = better.length === 0 && !isMuchLonger(current.path.ms, 0);
    const roundsMin = better.length === 0 ? DRAINED_PROBES - 1 : DRAINED_PROBES;
    if (isGood || this.drainedRounds >= roundsMin) return this.conclude(current, better);
    this.beginRound(current);
    return undefined;
  }

  private beginRound(current: UpstreamLink): void {
    if (this.options.backlogBytes() === 0) {
      this.drainedRounds++;
      if (current.isFed) current.rest();
    }
    this.probeAll(current);
    this.awaitedProbe = current.path.lastNumber;
  }

  private probeAll(current: UpstreamLink): void {
    for (const link of [...this.trials, current]) link.probe();
  }

  /** Draining delays writes, so it is done only if it may change the decision. */
  private mayBeMisledByLoad(current: UpstreamLink): boolean {
    if (current.loadBytes - this.earlierLoadBytes < LOAD_BYTES_MIN) return false;
    if (this.betterThan(current).length > 0) return true;
    const isShorter = ({ path }: UpstreamLink): boolean => path.ms + GAIN_MS_MIN < current.path.ms;
    return (
      this.options.backlogBytes() >= LONG_BACKLOG_BYTES && this.usable(current).some(isShorter)
    );
  }

  private usable({ leaderId }: UpstreamLink): UpstreamLink[] {
    return this.trials.filter((link) => !link.isOver && link.leaderId === leaderId);
  }

  private betterThan(current: UpstreamLink): VoterPath[] {
    return betterVoters(pathOf(current), this.usable(current).map(pathOf), current.leaderId);
  }

  private isGood({ member, leaderId, path }: UpstreamLink): boolean {
    const { chosen } = this;
    if (member.serverId !== leaderId && !isMuchLonger(path.ms, 0)) return true;
    if (chosen?.serverId !== member.serverId) return false;
    return this.options.nowMs() < this.validUntilMs && !isMuchLonger(path.ms, chosen.ms);
  }

  private dialOthers({ member, attempt, loadBytes }: UpstreamLink): void {
    const { voters, dialTrial, backlogBytes } = this.options;
    this.earlierLoadBytes = loadBytes - backlogBytes();
    const others = voters().filter(({ serverId }) => serverId !== member.serverId);
    this.trials = others.map((other) => dialTrial(other, attempt + this.incompleteSurveys));
    this.enter('comparing', SURVEY_MS_MAX);
  }

  private conclude(current: UpstreamLink, better: readonly VoterPath[]): UpstreamLink | undefined {
    const { nowMs, random } = this.options;
    const usable = this.usable(current);
    const next = better[random(better.length)];
    const isIncomplete = usable.length < this.trials.length;
    if (isIncomplete) this.incompleteSurveys++;
    const validMsMax = isIncomplete ? INCOMPLETE_MS_MAX : VALID_MS_MAX;
    this.chosen = next ?? pathOf(current);
    this.validMs = Math.min(2 * this.validMs, validMsMax);
    this.validUntilMs = nowMs() + this.validMs;
    // While the load lasts, each check finds a long path and leads to another drain.
    const wasOnlyBusy = this.phase === 'draining' && next === undefined;
    if (!wasOnlyBusy) this.checkBackoff.reset();
    this.wait(wasOnlyBusy ? this.checkBackoff.next() : CHECK_MS);
    return usable.find(({ member }) => member.serverId === next?.serverId);
  }

  private wait(ms: number): void {
    const wasDraining = this.phase === 'draining';
    for (const link of this.trials.splice(0)) link.close();
    // Observers that start together must not dial together.
    this.enter('waiting', ms + this.options.random(ms));
    if (wasDraining) this.options.onDrainEnded();
  }

  private enter(phase: PathSurvey['phase'], ms: number): void {
    this.phase = phase;
    this.phaseEndsAtMs = this.options.nowMs() + ms;
  }
}

function isMeasured({ isOver, path }: UpstreamLink): boolean {
  return isOver || path.count >= SURVEY_PROBES;
}

function pathOf({ member, path }: UpstreamLink): VoterPath {
  return { serverId: member.serverId, ms: path.ms };
}

function marginOf(ms: number): number {
  return Math.max(GAIN_MS_MIN, GAIN_SHARE_MIN * ms);
}

function isMuchLonger(ms: number, thanMs: number): boolean {
  return ms > thanMs + marginOf(thanMs);
}

/**
 * The voters to which an observer should move, all equally good, or none if it should stay. It
 * uses the leader only for a gain, because the leader should not spend its bandwidth on observers.
 * Paths count as equal within half the gain that a move needs, so no move invites the way back.
 */
export function betterVoters(
  current: VoterPath,
  others: readonly VoterPath[],
  leaderId: number | null,
): VoterPath[] {
  const bestMs = Math.min(current.ms, ...others.map(({ ms }) => ms));
  const equals = others.filter(({ ms }) => ms <= bestMs + marginOf(bestMs) / 2);
  const followers = equals.filter(({ serverId }) => serverId !== leaderId);
  if (current.serverId === leaderId) return followers;
  // Without an answer the link may only be busy, and a move would send its backlog again.
  if (!Number.isFinite(current.ms) || !isMuchLonger(current.ms, bestMs)) return [];
  return followers.length > 0 ? followers : equals;
}
