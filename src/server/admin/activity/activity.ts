import { longText } from '../../../common/base/format.ts';
import { sleep } from '../../../common/io/clock.ts';
import type { Logger } from '../../../common/io/logger.ts';
import { each, type Work } from '../../../common/io/slices.ts';
import {
  encodePolicy,
  type PolicyDocument,
  type PolicyImpact,
  type PolicyPoll,
} from '../../../common/protocol/policy.ts';
import type { EnsembleUse, ServerUse, UseDetail } from '../../../common/protocol/use.ts';
import { Identities } from '../../../core/state/identities.ts';
import { Policy } from '../../../core/state/policy/policy.ts';
import type { GossipAgent } from '../../cluster/gossip/agent.ts';
import { OPERATOR_ANSWER_MS_MAX } from '../../cluster/transport/peer-rpc-client.ts';
import type { QuestionSender } from '../../cluster/transport/questions.ts';
import type { ServerContext } from '../../port/context.ts';
import type { LargeMessage } from '../../port/monitoring/large-messages.ts';
import { reportUse } from '../../port/policy/ephemeral-use.ts';
import { countGuessable, impactOf } from '../../port/policy/impact.ts';
import type { SessionId } from '../../replica/sessions/session-ids.ts';
import {
  CLIENT_COST,
  LISTED_SESSIONS_MAX,
  type LocalSessionRow,
  localLoad,
  localSessions,
} from './local.ts';
import { type ClientActivityRpc, type Poll, type PollReply, pollServers } from './poll.ts';
import type {
  Coverage,
  ServerLargeMessage,
  ServerLoad,
  SessionList,
  SessionRow,
} from './report.ts';
import { type SampleWindow, sampleRequests } from './sampler.ts';
import { mergeRestrictions, mergeUse } from './use.ts';

const ENDING = 'ending a session at the request of an operator';
const END_WAIT_MS = 1_500;
const END_POLL_MS = 20;

/** What servers ask each other, as JSON. */
type Question =
  | { readonly about: 'load' }
  | { readonly about: 'large-messages' }
  | { readonly about: 'sessions'; readonly match: string }
  | { readonly about: 'policy'; readonly document: PolicyDocument }
  | { readonly about: 'use'; readonly detail: UseDetail }
  | ({ readonly about: 'end' } & SessionId);

interface LocalImpact {
  readonly impact: PolicyImpact;
  /** The sessions that were checked, as `sessionKey` gives them. */
  readonly sessions: string[];
}

export interface EnsembleActivityOptions {
  readonly context: ServerContext;
  /** Null for a standalone server. */
  readonly rpc: ClientActivityRpc | null;
  /** Knows the addresses of the dynamic observers. */
  readonly gossip: GossipAgent | null;
  readonly logger: Logger;
}

/** The load and the sessions of the whole ensemble. Each server knows only its own clients. */
export class EnsembleActivity {
  private readonly context: ServerContext;
  private readonly options: EnsembleActivityOptions;
  private window: Promise<SampleWindow> | null = null;
  private gathering: Promise<ServerLoad & Coverage> | null = null;
  private readonly uses = new Map<UseDetail, Promise<EnsembleUse>>();

  constructor(options: EnsembleActivityOptions) {
    this.options = options;
    this.context = options.context;
  }

  /** A dynamic observer learns only of its own clients. */
  get isDynamicObserver(): boolean {
    return this.options.rpc?.askable === null;
  }

  /** Of this server. Concurrent callers share a window. */
  sample(): Promise<SampleWindow> {
    this.window ??= sampleRequests(this.context).finally(() => {
      this.window = null;
    });
    return this.window;
  }

  load(): Promise<ServerLoad & Coverage> {
    this.gathering ??= this.poll<ServerLoad>({ about: 'load' })
      .then(({ answers, ...coverage }) => ({
        ...coverage,
        clients: answers.flatMap(({ result }) => result.clients),
        subtrees: answers.flatMap(({ result }) => result.subtrees),
        restrictions: mergeRestrictions(answers.flatMap(({ result }) => result.restrictions)),
      }))
      .finally(() => {
        this.gathering = null;
      });
    return this.gathering;
  }

  /** Those whose id, tenant, identity or address contains `match`. */
  async sessions(match: string): Promise<SessionList> {
    const question = { about: 'sessions', match } as const;
    const poll = await this.poll<LocalSessionRow[]>(question);
    return this.context.replica.slices.result(this.mergeSessions(poll, match));
  }

  private *mergeSessions(
    { answers, ...coverage }: Poll<LocalSessionRow[]>,
    match: string,
  ): Work<SessionList> {
    const clients = new Map<string, NonNullable<SessionRow['client']>>();
    for (const { server, result } of answers) {
      yield* each(result, CLIENT_COST, ({ id, ...client }) => {
        // A session that moves meanwhile can be reported twice, and the newer connection counts.
        if (client.establishedMs >= (clients.get(id)?.establishedMs ?? 0))
          clients.set(id, Object.assign(client, { server }));
      });
    }
    // A session that a shortened answer lacks may be connected nevertheless.
    const isTruncated = answers.some(({ result }) => result.length > LISTED_SESSIONS_MAX);
    const { sessions: known, tree } = this.context.state;
    const sessions: SessionRow[] = [];
    for (const { high, low, timeoutMs, list } of known.values()) {
      yield CLIENT_COST;
      if (known.get(high, low) === undefined) continue;
      const id = longText(high, low);
      const client = clients.get(id) ?? null;
      if (client === null && (isTruncated || !id.includes(match.toLowerCase()))) continue;
      if (sessions.length === LISTED_SESSIONS_MAX)
        return { ...coverage, sessions, isTruncated: true };
      sessions.push({ id, timeoutMs, ephemerals: tree.listSize(list), client });
    }
    return { ...coverage, sessions, isTruncated };
  }

  async largeMessages(): Promise<ServerLargeMessage[]> {
    const { answers } = await this.poll<LargeMessage[]>({ about: 'large-messages' });
    return answers.flatMap(({ server, result }) => result.map((one) => ({ ...one, server })));
  }

  /** What a policy would do to the clients of all servers. */
  async check({ document }: Policy): Promise<PolicyPoll> {
    const { sessions } = this.context.state;
    const before = [...sessions.values()];
    const question = { about: 'policy', document } as const;
    const { answers, missing } = await this.poll<LocalImpact>(question);
    const { slices } = this.context.replica;
    const checked = new Set<string>();
    for (const { result } of answers)
      await slices.result(each(result.sessions, 1, (key) => checked.add(key)));
    let uncheckedSessions = 0;
    const count = ({ high, low }: SessionId): void => {
      if (!checked.has(sessionKey({ high, low })) && sessions.get(high, low) !== undefined)
        uncheckedSessions++;
    };
    await slices.result(each(before, 1, count));
    return {
      impacts: answers.map(({ server, result }) => ({ server, ...result.impact })),
      missing,
      uncheckedSessions,
      importedSessions: await slices.result(countGuessable(this.context)),
    };
  }

  /** The record of use of all servers. Concurrent callers share the answers. */
  use(detail: UseDetail): Promise<EnsembleUse> {
    const merged =
      this.uses.get(detail) ??
      this.poll<ServerUse>({ about: 'use', detail })
        .then(({ answers, ...coverage }) => ({
          ...coverage,
          ...mergeUse(answers.map(({ result }) => result)),
        }))
        .finally(() => this.uses.delete(detail));
    this.uses.set(detail, merged);
    return merged;
  }

  /** Has the leader expire an existing session. Returns why it has not ended, or null. */
  async end(id: SessionId): Promise<string | null> {
    const { state, replica } = this.context;
    const session = longText(id.high, id.low);
    const exists = (): boolean => state.sessions.get(id.high, id.low) !== undefined;
    const answerByMs = replica.clock.monotonicMs() + OPERATOR_ANSWER_MS_MAX;
    const expiring = replica.expireSession(id.high, id.low);
    if (expiring === 'proposed') this.options.logger.info({ session }, ENDING);
    if (expiring === 'notLeading') {
      const refusal = await this.askLeaderToEnd(id);
      if (refusal !== null) return refusal;
    }
    const waitMs = Math.min(END_WAIT_MS, answerByMs - replica.clock.monotonicMs());
    for (let waitedMs = 0; exists() && waitedMs < waitMs; waitedMs += END_POLL_MS)
      await sleep(replica.clock, END_POLL_MS);
    if (!exists()) return null;
    return `session ${session} has not ended yet; check that the ensemble has a leader, and try again`;
  }

  /** Null unless the session certainly stays: a silent leader may have acted. */
  private async askLeaderToEnd(id: SessionId): Promise<string | null> {
    const { rpc } = this.options;
    const leader = this.context.replica.paxos.status.leaderId;
    if (leader === null || rpc === null) return 'there is no leader; run "quoll status"';
    const address = rpc.askable?.addressOf(leader) ?? null;
    const answer = await rpc.ask(leader, address, { about: 'end', ...id });
    if (answer.kind !== 'refused') return null;
    return `the leader, server ${leader}, refused (${answer.reason}); run "quoll status"`;
  }

  private poll<T>(question: Question): Promise<Poll<T>> {
    const { rpc, gossip } = this.options;
    const own = this.reply(question, null) as Promise<PollReply<T>>;
    const { serverId } = this.context.replica;
    return pollServers({ serverId, own }, rpc, gossip, question);
  }

  /** `from` is null for this server's own question. */
  async reply(question: Question, from: QuestionSender | null): Promise<PollReply<unknown>> {
    const result = await this.resultOf(question, from);
    return { result, observers: this.options.rpc?.askable?.observers() ?? [] };
  }

  private async resultOf(question: Question, from: QuestionSender | null): Promise<unknown> {
    const { context } = this;
    const { slices } = context.replica;
    if (question.about === 'load') return slices.result(localLoad(context, await this.sample()));
    if (question.about === 'large-messages') return context.largeMessages.recent();
    if (question.about === 'sessions')
      return slices.result(localSessions(context, String(question.match)));
    if (question.about === 'policy') return slices.result(localImpact(context, question.document));
    if (question.about === 'use') return slices.result(reportUse(context, question.detail));
    if (question.about === 'end' && from !== null) return this.endFor(from, question);
    throw new Error('unknown question');
  }

  /** The server that has asked records the operator, and this one records that server. */
  private endFor({ serverId, remoteAddress }: QuestionSender, id: SessionId): boolean {
    const { replica, audit } = this.context;
    const high = id.high | 0;
    const low = id.low | 0;
    const isProposed = replica.expireSession(high, low) === 'proposed';
    const session = longText(high, low);
    const details = { user: `server.${serverId}`, endedSession: session };
    const peer = { remoteAddress, identities: Identities.none };
    audit?.operated(peer, 'endSession', isProposed, details);
    if (isProposed) this.options.logger.info({ session, via: serverId }, ENDING);
    return isProposed;
  }
}

function* localImpact(context: ServerContext, document: PolicyDocument): Work<LocalImpact> {
  const sessions: string[] = [];
  yield* each(context.connections, 1, ({ attachment, phase }) => {
    if (phase === 'ready' && attachment?.hasMoved === false) sessions.push(sessionKey(attachment));
  });
  return { impact: yield* impactOf(new Policy(0, encodePolicy(document)), context), sessions };
}

function sessionKey({ high, low }: SessionId): string {
  return `${high | 0} ${low | 0}`;
}
