import { Backoff } from '../../base/backoff.ts';
import type { PeerAddress } from '../transport/peers.ts';
import type { UpstreamLink } from './upstream-link.ts';
import { betterVoters, isMuchLonger, type VoterPath } from './voter-choice.ts';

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

export interface PathSurveyOptions {
  readonly nowMs: () => number;
  readonly random: (below: number) => number;
  /** The voters that the observer may use. */
  readonly voters: () => readonly PeerAddress[];
  readonly dialTrial: (member: PeerAddress, attempt: number) => UpstreamLink;
}

/**
 * Looks for a voter with a shorter path to the leader. It is `waiting` until a check is due, then
 * `checking` the current path, and, only if that could be improved, `comparing` it with trial
 * links to the other voters.
 */
export class PathSurvey {
  private readonly options: PathSurveyOptions;
  private phase: 'waiting' | 'checking' | 'comparing' = 'waiting';
  private phaseEndsAtMs = 0;
  private trials: UpstreamLink[] = [];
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
    } else if (isOver || [current, ...this.trials].every(isMeasured)) return this.conclude(current);
    for (const link of this.trials) link.sign();
    for (const link of [current, ...this.trials]) link.probe();
    return undefined;
  }

  private isGood({ member, leaderId, path }: UpstreamLink): boolean {
    const { chosen } = this;
    if (member.serverId !== leaderId && !isMuchLonger(path.ms, 0)) return true;
    if (chosen?.serverId !== member.serverId) return false;
    return this.options.nowMs() < this.validUntilMs && !isMuchLonger(path.ms, chosen.ms);
  }

  private dialOthers({ member, attempt }: UpstreamLink): void {
    const { voters, dialTrial } = this.options;
    const others = voters().filter(({ serverId }) => serverId !== member.serverId);
    this.trials = others.map((other) => dialTrial(other, attempt + this.incompleteSurveys));
    this.enter('comparing', SURVEY_MS_MAX);
  }

  private conclude(current: UpstreamLink): UpstreamLink | undefined {
    const { nowMs, random } = this.options;
    const usable = this.trials.filter((link) => !link.isOver && link.leaderId === current.leaderId);
    const better = betterVoters(pathOf(current), usable.map(pathOf), current.leaderId);
    const next = better[random(better.length)];
    const isIncomplete = usable.length < this.trials.length;
    if (isIncomplete) this.incompleteSurveys++;
    const validMsMax = isIncomplete ? INCOMPLETE_MS_MAX : VALID_MS_MAX;
    this.chosen = next ?? pathOf(current);
    this.validMs = Math.min(2 * this.validMs, validMsMax);
    this.validUntilMs = nowMs() + this.validMs;
    this.checkBackoff.reset();
    this.wait(CHECK_MS);
    return usable.find(({ member }) => member.serverId === next?.serverId);
  }

  private wait(ms: number): void {
    for (const link of this.trials.splice(0)) link.close();
    // Observers that start together must not dial together.
    this.enter('waiting', ms + this.options.random(ms));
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
