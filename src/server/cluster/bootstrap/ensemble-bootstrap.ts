import { commandText } from '../../../common/base/command-text.ts';
import { errorOf } from '../../../common/base/error-of.ts';
import type { Clock } from '../../../common/io/clock.ts';
import { withResolvers } from '../../../common/io/resolvers.ts';
import { SCHEDULE } from '../../../common/io/schedule.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import { SERVERS_MAX } from '../../../common/protocol/server-id.ts';
import { announcedBy } from '../admission/addresses.ts';
import { LINEAGE } from '../lineage/summary.ts';
import { latest, type PeerPoll, type PollResult } from '../peer-poll.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import { NOT_READY, type PeerIo, type PeerListener } from '../transport/listener.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { Commitment } from './commitment.ts';
import type { CreationGate } from './creation.ts';
import {
  type BootstrapObstacle,
  type BootstrapWait,
  type CreateDecision,
  type EmptyServer,
  isAbsent,
  type JoinDecision,
  type JoinFacts,
  leastCommitment,
  obstacleOf,
  planJoin,
  unheard,
} from './plan.ts';
import { BOOTSTRAP, type BootstrapSummary, serveBootstrap } from './summary.ts';
import { sameBootstrapText } from './texts.ts';

const ASK_EVERY_MS = SCHEDULE.bootstrap.periodMs;
/**
 * Rounds of questions between warnings. The wait avoids one for servers that are started together.
 */
const LOG_EVERY_ROUNDS = 10;
const DIFFERENT_TREES =
  'the voters have different data at the same zxid: using the tree that most of them have';

/** How an empty replica gets its ensemble. */
export type BootstrapDecision = CreateDecision | JoinDecision;

/** Another replica has this server's id: its disk was wiped, or its myid is wrong. */
export class ReplacedError extends Error {
  override readonly name = 'ReplacedError';
}

export interface EnsembleBootstrapOptions extends EmptyServer {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly listener: PeerListener;
  readonly peerPoll: PeerPoll;
  readonly line: string;
  readonly others: readonly PeerAddress[];
  /** Durably gives up the right to cancel a take-over. Null if there is none. */
  readonly commit: (() => Promise<void>) | null;
  /** Null without an archive. */
  readonly gate: CreationGate | null;
  /** Whether the directory is formatted already. If so, it cannot take a restored state. */
  readonly isFormatted: boolean;
}

/** Polls the peers of an empty server, and carries out `planJoin`. */
export class EnsembleBootstrap {
  /** Why it has been waiting for longer than servers take to start together. */
  obstacle: BootstrapObstacle | null = null;
  private readonly options: EnsembleBootstrapOptions;
  private readonly startedMs: number;
  /** Members of an existing ensemble that have dialled this server, and are not in its files. */
  private readonly unlisted = new Map<number, PeerAddress>();
  /** The peers that have reached this server under its own id. */
  private readonly askedBy = new Set<number>();
  /** The fields with which each warning was last logged. */
  private readonly logged = new Map<string, string>();
  /** When a member of an existing ensemble last dialled this server. */
  private contactedMs = Number.NEGATIVE_INFINITY;
  private ensembleSeenMs: number | null = null;
  private commitment: Commitment;
  private isCommitting = false;
  private rounds = 0;
  private isOver = false;
  private stopAsking: (() => void) | null = null;
  private readonly outcome = withResolvers<BootstrapDecision>();

  constructor(options: EnsembleBootstrapOptions) {
    this.options = options;
    this.startedMs = options.io.nowMs();
    this.commitment = options.commit === null ? Commitment.committed : Commitment.none;
  }

  /** Polls all peers until this server can create an ensemble or join one. */
  enter(): Promise<BootstrapDecision> {
    const { listener, clock } = this.options;
    // A peer that asks has just started, and one that opens a consensus connection has an ensemble
    // by now. Both are asked at once, and so is a peer whose progress this server waits for.
    serveBootstrap(
      listener,
      () => this.summary(),
      ({ serverId }) => {
        this.askedBy.add(serverId);
        const summary = latest(this.summaries()).find((one) => one.serverId === serverId)?.reply;
        if (!summary || (summary.commitment ?? Commitment.committed) < this.commitment) this.ask();
      },
    );
    listener.serve(Purpose.messages, (hello) => {
      this.noteMember(hello);
      this.ask();
      return NOT_READY;
    });
    this.stopAsking = startTask(clock, 'bootstrap', () => this.ask());
    this.ask();
    return this.outcome.promise;
  }

  private settle(result: BootstrapDecision | Error): void {
    this.stop();
    if (result instanceof Error) this.outcome.reject(result);
    else this.outcome.resolve(result);
  }

  stop(): void {
    this.isOver = true;
    this.stopAsking?.();
  }

  /** The addresses of the chosen ensemble. A volume from elsewhere may be a stray clone's. */
  async addressesOf({ from }: JoinDecision): Promise<string[]> {
    const { peerPoll } = this.options;
    const peers = this.peers().filter(({ serverId }) => serverId === from);
    if (this.unlisted.has(from)) await peerPoll.ask(LINEAGE, peers);
    const summary = latest(peerPoll.read(LINEAGE, peers))[0]?.reply;
    if (!summary?.details.isAtHome) return [];
    const { current, former } = summary.details.used;
    // It records the addresses of new server lines only once it has a leader.
    return [...current, ...former, ...summary.live.addresses];
  }

  /** A member of an existing ensemble has dialled this server. */
  noteMember(hello: Hello): void {
    const { io, others } = this.options;
    const { serverId: server } = hello;
    this.contactedMs = io.nowMs();
    const caller = announcedBy(hello);
    if (caller === null || this.unlisted.size >= SERVERS_MAX) return;
    if (others.some(({ serverId }) => serverId === server)) return;
    if (!this.unlisted.has(server))
      io.logger.info({ server }, 'contacted by an existing ensemble; joining it');
    this.unlisted.set(server, caller);
  }

  /** Once it has chosen an ensemble, it must not be counted for another. */
  private summary(): BootstrapSummary | null {
    if (this.isOver) return null;
    const { identity, text, seed, gate, ranStandalone } = this.options;
    // A take-over or an import does not depend on the archive.
    const archive = seed?.kind === 'take-over' || seed?.kind === 'import' ? [] : gate?.view();
    const { commitment } = this;
    return { identity, text, ensemble: null, seed, commitment, archive, ranStandalone };
  }

  private peers(): PeerAddress[] {
    return [...this.options.others, ...this.unlisted.values()];
  }

  private summaries(): PollResult<BootstrapSummary>[] {
    return this.options.peerPoll.read(BOOTSTRAP, this.peers());
  }

  private ask(): void {
    if (this.isOver) return;
    const { peerPoll, line } = this.options;
    if (++this.rounds % LOG_EVERY_ROUNDS === 0) this.logMissingPeers();
    peerPoll.poll(BOOTSTRAP, this.peers(), 0, () => this.decide(), { line });
    this.decide();
  }

  private decide(): void {
    if (this.isOver) return;
    const { options, commitment, askedBy } = this;
    const nowMs = options.io.nowMs();
    const summaries = this.summaries();
    if (summaries.some(({ reply }) => reply?.ensemble)) {
      this.ensembleSeenMs ??= nowMs;
      options.peerPoll.poll(LINEAGE, options.others, ASK_EVERY_MS, () => this.decide());
    }
    const facts = {
      ...options,
      commitment,
      askedBy,
      lineages: options.peerPoll.read(LINEAGE, options.others),
      timeouts: options.io.timeouts.configured,
      waitedMs: nowMs - this.startedMs,
      contactAgeMs: nowMs - this.contactedMs,
      ensembleAgeMs: nowMs - (this.ensembleSeenMs ?? nowMs),
    };
    const plan = planJoin(facts, summaries, options.gate?.facts ?? null);
    const ownArchive = () => options.gate?.view() ?? [];
    this.obstacle = plan.kind === 'wait' ? obstacleOf(plan, facts, summaries, ownArchive) : null;
    if ('difference' in plan) this.log('warn', { counts: plan.difference }, DIFFERENT_TREES);
    if (plan.kind === 'wait') this.wait(plan, facts);
    else this.settle(plan.kind === 'refuse' ? new ReplacedError(plan.reason) : plan);
  }

  private wait({ reason, request, servers, detail }: BootstrapWait, facts: JoinFacts): void {
    const { gate, serverId: server, isFormatted } = this.options;
    if (request !== undefined) gate?.request({ ...request, isFormatted });
    if (reason === 'commitment') this.advanceCommitment(facts);
    if (reason === 'seeds')
      this.log('error', { reason: detail }, 'bootstrap blocked: cannot choose the initial data');
    if (reason === 'ensembles' && this.rounds % LOG_EVERY_ROUNDS === 0)
      this.log(
        'error',
        { servers },
        'bootstrap blocked: the listed servers belong to different ensembles',
      );
    if (reason === 'other-archives') {
      const message = 'bootstrap is waiting for servers whose archive is unread or has other data';
      if (this.rounds % LOG_EVERY_ROUNDS === 0) this.log('warn', { servers }, message);
    }
    if (reason === 'admission') {
      const advice = `if this lasts, check myid and that the other voters have a leader, then run "${commandText`quoll replace ${server}`}"`;
      const message = 'empty data directory: waiting for the leader to admit this server';
      this.log('warn', { server, advice }, message);
    }
  }

  /** Each step ends with a round of requests, which makes the waiting peers ask in turn. */
  private advanceCommitment(facts: JoinFacts): void {
    const { commit, clock } = this.options;
    if (commit === null || this.isCommitting) return;
    if (this.commitment === Commitment.none) {
      this.commitment = Commitment.agreed;
      clock.after(0, () => this.ask());
    }
    const { commitment } = this;
    if (leastCommitment({ ...facts, commitment }, this.summaries()) < Commitment.agreed) return;
    this.isCommitting = true;
    commit().then(
      () => {
        this.commitment = Commitment.committed;
        this.ask();
      },
      (error: unknown) => this.settle(errorOf(error)),
    );
  }

  private logMissingPeers(): void {
    const { voterSpec, serverId, text, listener, io } = this.options;
    const summaries = this.summaries();
    const isVoter = (id: number): boolean => voterSpec.voters.some((one) => one.id === id);
    // A far peer's first answer takes seconds.
    const isEarly = io.nowMs() - this.startedMs < io.timeouts.configured.startGraceMs;
    const servers = unheard(summaries)
      .filter((id) => isVoter(id) || !isAbsent(summaries, id))
      .filter(
        (id) => !isEarly || summaries.some((one) => one.serverId === id && one.refusal !== null),
      );
    const refusals = summaries.flatMap((one) => (one.refusal ? [[one.serverId, one.refusal]] : []));
    const why = refusals.length > 0 ? { refused: Object.fromEntries(refusals) } : {};
    // Each may wait for the others because its own name means 127.0.1.1 to it, as on Debian.
    const { advice } = this.obstacle ?? {};
    const fields = { servers, ...why, listensOn: listener.address, ...(advice && { advice }) };
    if (servers.length > 0)
      this.log('warn', fields, 'bootstrap is waiting for unreachable servers');
    const unlike = latest(summaries)
      .filter((one) => !sameBootstrapText(one.reply.text, text, [one.serverId, serverId]))
      .map((one) => one.serverId)
      .filter(isVoter);
    const message =
      'bootstrap blocked: peers have different server lines, groups, weights or quorum sizes';
    if (unlike.length > 0) this.log('warn', { servers: unlike, here: text }, message);
  }

  private log(level: 'warn' | 'error', fields: Record<string, unknown>, message: string): void {
    const text = JSON.stringify(fields);
    if (this.logged.get(message) !== text) this.options.io.logger[level](fields, message);
    this.logged.set(message, text);
  }
}
