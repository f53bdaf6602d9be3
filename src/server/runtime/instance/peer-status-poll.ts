import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import { type Clock, inTime } from '../../../common/io/clock.ts';
import type { QuorumSpec } from '../../../core/paxos/quorum.ts';
import { healthReportOf } from '../../admin/four-letter/health.ts';
import type { ProcessStatus } from '../../admin/process-status.ts';
import { OTHER_ENSEMBLE, OTHER_SERVER } from '../../cluster/transport/listener.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import { type PeerQuestions, takeJson } from '../../cluster/transport/questions.ts';
import { stopVerdictOf } from '../../health/ensemble/assess.ts';
import type { EnsemblePoll, PolledMember } from '../../health/ensemble/facts.ts';
import {
  NOT_A_VOTER,
  type StopVerdict,
  type VoterReport,
} from '../../health/ensemble/safe-to-stop.ts';
import type { HealthReport } from '../../health/report.ts';
import { answersCommands } from '../../health/service-state.ts';

/**
 * A hung voter raises the limit for questions up to `initLimit`, but the preStop hook waits only
 * five seconds for a verdict, and lets a server that never answers stop.
 */
const ANSWER_MS_MAX = 4_000;

interface PeerStatusPollOptions {
  readonly role: { readonly serverId: number; readonly isDynamic: boolean };
  readonly clock: Clock;
  readonly questions: PeerQuestions;
  readonly status: ProcessStatus;
  readonly quorum: () => QuorumSpec;
  readonly others: () => readonly PeerAddress[];
}

/** Other versions read it, so only add fields. */
interface Reply extends VoterReport {
  readonly quorum: QuorumSpec;
  /** With `followers`, it shows which member leads. */
  readonly isServing: boolean;
  /** Without the parts that the other fields have. */
  readonly health: Omit<HealthReport, 'service'>;
}

type Scope = 'voters' | 'members';
type Unanswered = Pick<PolledMember, 'id' | 'error' | 'obstacle'>;

/** Collects the facts for `/safe-to-stop` and the console from the other members' quorum ports. */
export class PeerStatusPoll {
  private readonly options: PeerStatusPollOptions;
  private readonly inFlight = new Map<Scope, Promise<EnsemblePoll>>();

  constructor(options: PeerStatusPollOptions) {
    this.options = options;
  }

  async verdict(): Promise<StopVerdict> {
    const { serverId } = this.options.role;
    if (!this.isVoter(serverId)) return NOT_A_VOTER;
    // A hung observer must not delay the verdict.
    return stopVerdictOf(await this.poll('voters'), serverId);
  }

  /** The routes are open to anyone, so concurrent callers share one round of questions. */
  poll(scope: Scope): Promise<EnsemblePoll> {
    const round =
      this.inFlight.get(scope) ?? this.askAll(scope).finally(() => this.inFlight.delete(scope));
    this.inFlight.set(scope, round);
    return round;
  }

  private isVoter(id: number): boolean {
    return this.options.quorum().voters.some((voter) => voter.id === id);
  }

  private async askAll(scope: Scope): Promise<EnsemblePoll> {
    const { role, quorum, others } = this.options;
    const asked = others().filter(({ serverId }) => scope === 'members' || this.isVoter(serverId));
    const answers = await Promise.all(asked.map((member) => this.ask(member)));
    const own = this.ownReport();
    // The first leader's view counts. This server's is outdated if it lags or has been deposed.
    const replies = [...answers.filter((one) => 'quorum' in one), own];
    const leader = replies.find(({ isServing, followers }) => isServing && followers !== null);
    const members = [
      ...answers.map((one) => ('quorum' in one ? memberOf(one) : one)),
      role.isDynamic ? { ...memberOf(own), id: undefined } : memberOf(own),
    ];
    if (scope === 'members') members.sort((a, b) => (a.id ?? 0) - (b.id ?? 0));
    return { members, quorum: leader?.quorum ?? quorum() };
  }

  private async ask({ serverId: toServerId, addresses }: PeerAddress): Promise<Reply | Unanswered> {
    const { clock, questions } = this.options;
    const asked = addresses.map((one) =>
      questions.ask('voterReport', toServerId, one, decodeReply),
    );
    const answers = await Promise.all(asked.map((one) => inTime(clock, ANSWER_MS_MAX, one)));
    const answer = answers.find((one) => one?.kind === 'reply');
    if (answer !== undefined) return answer.reply;
    const refusal = answers.find((one) => one?.kind === 'refused');
    if (refusal === undefined) return { id: toServerId, error: 'no answer on its quorum port' };
    const { reason } = refusal;
    return { id: toServerId, error: `it answers "${reason}"`, obstacle: obstacleOf(reason) };
  }

  ownReport(): Reply {
    const { role, status, quorum } = this.options;
    const { service, ...health } = healthReportOf(status);
    return {
      id: role.serverId,
      service,
      isServing:
        service.countsForQuorum || (answersCommands(service) && service.clients !== 'read-only'),
      followers: health.ensemble?.followers ?? null,
      votesWith: health.ensemble?.votesWith,
      quorum: quorum(),
      health: { ...health, ensemble: null },
    };
  }
}

/** A refusal shows that a member is running only if it comes from that member. */
function obstacleOf(refusal: string): NonNullable<PolledMember['obstacle']> {
  if (refusal === OTHER_ENSEMBLE) return 'other-ensemble';
  return refusal.startsWith(OTHER_SERVER) ? 'other-member' : 'refused';
}

function memberOf({ id, service, followers, votesWith, health }: Reply): PolledMember {
  const { mode, version, uptimeMs } = health;
  const reported = { id, service, followers, votesWith };
  return { ...reported, mode, version, uptimeMs, health: { ...health, service } };
}

function decodeReply(payload: Reader): Reply {
  const reply = takeJson(payload) as Reply | null;
  if (reply?.health === undefined) throw new DecodeError('voter report is incomplete');
  return reply;
}
