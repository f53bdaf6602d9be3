import type { Reader } from '../../common/base/reader.ts';
import type { Clock } from '../../common/io/clock.ts';
import type { Peer } from '../../common/io/network.ts';
import { startTask } from '../../common/io/scheduler.ts';
import { type Hello, Purpose } from './transport/hello.ts';
import type { PeerIo } from './transport/listener.ts';
import { PeerRpcClient, type RpcRequest } from './transport/peer-rpc-client.ts';
import type { PeerAddress } from './transport/peers.ts';
import { PURPOSES } from './transport/purposes.ts';

/** A question that is polled. The last release asks and answers it too, so keep its format. */
export interface Topic<T> {
  readonly name: 'bootstrap' | 'joining' | 'probe' | 'lineage';
  readonly decode: (payload: Reader) => T;
}

/** Callers announce addresses, so their number has no other bound. */
const ROWS_MAX = 4_096;

/** What is known of one address. */
export interface PollResult<T> {
  /** The id under which the address is listed. */
  readonly serverId: number;
  readonly address: Peer;
  /** The outcome of the latest question that has ended. */
  readonly state: 'unasked' | 'reply' | 'refused' | 'silent';
  /** A question has ended otherwise than by a timeout, if only by a refused connection. */
  readonly hasReacted: boolean;
  /** The reason of a refusal, until the next reply. */
  readonly refusal: string | null;
  /** The latest reply, which outlasts silence, and its age. */
  readonly reply: T | null;
  readonly ageMs: number;
  /** How long the latest question took that was answered in time. */
  readonly tookMs: number;
}
export type AnsweredPoll<T> = PollResult<T> & { readonly reply: T };

export class Row<T> {
  state: PollResult<T>['state'] = 'unasked';
  hasReacted = false;
  refusal: string | null = null;
  lastReply: { readonly reply: T; readonly atMs: number } | null = null;
  tookMs = 0;
  askedMs: number = -Infinity;
  inFlight = 0;
  /** Questions whose handshake is running, including those that already count as silent. */
  handshakes = 0;
  /** Questions are numbered, so that a slow one does not overwrite a later one. */
  asked = 0;
  ended = 0;
  lateReplies = 0;

  noteReply(reply: T, atMs: number): void {
    this.state = 'reply';
    this.lastReply = { reply, atMs };
    this.refusal = null;
  }
}

/** What a poll has learned, without its questions in flight. */
export type PollMemory = ReadonlyMap<string, Partial<Row<unknown>>>;

export interface PeerPoller extends Pick<Hello, 'serverId' | 'identity'> {
  readonly peerIo: PeerIo;
}

/**
 * Polls other servers, and keeps the latest answer from each address, with its age. Every decision
 * about joining reads it.
 */
export class PeerPoll {
  isStopped = false;
  private readonly self: PeerPoller;
  private readonly clock: Clock;
  private readonly rpcClient: PeerRpcClient;
  private readonly timers = new Set<() => void>();
  private readonly rows = new Map<string, Row<unknown>>();

  constructor(self: PeerPoller, clock: Clock, memory: PollMemory = new Map()) {
    for (const [key, row] of memory) this.rows.set(key, Object.assign(new Row(), row));
    this.self = self;
    this.clock = clock;
    this.rpcClient = new PeerRpcClient(self.peerIo, clock);
  }

  get memory(): PollMemory {
    return new Map(
      [...this.rows].map(([key, row]) => [key, { ...row, inFlight: 0, handshakes: 0 }]),
    );
  }

  read<T>(topic: Topic<T>, peers: readonly PeerAddress[]): PollResult<T>[] {
    const nowMs = this.self.peerIo.nowMs();
    return targetsOf(peers).map((target) => {
      const { state, hasReacted, refusal, lastReply, tookMs } = this.row(topic, target);
      const { reply, atMs } = lastReply ?? { reply: null, atMs: -Infinity };
      return { ...target, state, hasReacted, refusal, reply, ageMs: nowMs - atMs, tookMs };
    });
  }

  /**
   * Asks at each address that has no question in flight, and had none within `intervalMs`. An
   * overdue handshake counts too: on servers that are short of CPU time, each further one would
   * slow down all others, until even those of the members' own connections time out. It stops
   * counting in time for the next reply to arrive while the previous one is still valid.
   */
  poll<T>(
    topic: Topic<T>,
    peers: readonly PeerAddress[],
    intervalMs: number,
    onAnswer: (reply: T | null) => void,
    hello: Partial<Hello> = {},
  ): void {
    const { nowMs, timeouts } = this.self.peerIo;
    const { summaryAgeMs, question } = timeouts.configured;
    for (const target of targetsOf(peers)) {
      const { inFlight, handshakes, askedMs } = this.row(topic, target);
      const pauseMs = Math.max(intervalMs, handshakes > 0 ? summaryAgeMs - question.normalMs : 0);
      if (inFlight > 0 || nowMs() - askedMs < pauseMs) continue;
      void this.askAt(topic, target, hello, onAnswer).then(onAnswer);
    }
  }

  /** Asks at all addresses now. A server that has replied at one is not awaited at its others. */
  async ask<T>(
    topic: Topic<T>,
    peers: readonly PeerAddress[],
    hello: Partial<Hello> = {},
  ): Promise<PollResult<T>[]> {
    const askPeer = (peer: PeerAddress): Promise<unknown> =>
      new Promise((resolve) => {
        const asked = targetsOf([peer]).map(async (target) => {
          if (await this.askAt(topic, target, hello)) resolve(null);
        });
        void Promise.all(asked).then(resolve);
      });
    await Promise.all(peers.map(askPeer));
    return this.read(topic, peers);
  }

  /** Asks a question whose answer is not kept. Null unless the address has replied. */
  async askOnce<T>(
    target: Target,
    fields: Pick<Hello, 'purpose' | 'clusterId'>,
    question: Omit<RpcRequest<T>, 'hello'>,
  ): Promise<T | null> {
    if (this.isStopped) return null;
    const hello = this.hello(target, fields);
    const answer = await this.rpcClient.ask(target.address, { ...question, hello });
    return answer.kind === 'reply' ? answer.reply : null;
  }

  /** Repeats a round of questions until the returned function is called, or the poll stops. */
  repeat(round: () => void): () => void {
    const cancel = startTask(this.clock, 'ensembleSearch', round);
    this.timers.add(cancel);
    return () => void (this.timers.delete(cancel) && cancel());
  }

  stop(): void {
    this.isStopped = true;
    for (const cancel of this.timers) cancel();
    this.rpcClient.stop();
  }

  /** Null unless the address has replied. */
  async askAt<T>(
    topic: Topic<T>,
    target: Target,
    fields: Partial<Hello>,
    onLate: (reply: T) => void = () => {},
  ): Promise<T | null> {
    if (this.isStopped) return null;
    const { peerIo } = this.self;
    const hello = this.hello(target, { purpose: Purpose[topic.name], ...fields });
    const row = this.row(topic, target);
    const number = ++row.asked;
    const askedMs = peerIo.nowMs();
    row.askedMs = askedMs;
    row.inFlight++;
    const { lateReplies } = row;
    const onLateReply = (reply: T): void => {
      row.noteReply(reply, peerIo.nowMs());
      row.lateReplies++;
      onLate(reply);
    };
    const onHandshake = (isRunning: boolean): void => {
      row.handshakes += isRunning ? 1 : -1;
    };
    const question = {
      ...PURPOSES[topic.name],
      hello,
      decode: topic.decode,
      onLateReply,
      onHandshake,
    };
    const answer = await this.rpcClient.ask<T>(target.address, question);
    row.inFlight--;
    row.hasReacted ||= answer.kind !== 'silent' || !answer.isUnanswered;
    // A peer that has meanwhile answered an earlier question is slow, not silent.
    if (answer.kind === 'silent' && row.lateReplies > lateReplies)
      return row.lastReply?.reply ?? null;
    if (number > row.ended) {
      row.ended = number;
      row.state = answer.kind;
      if (answer.kind === 'refused') row.refusal = answer.reason;
      if (answer.kind === 'reply') {
        const nowMs = peerIo.nowMs();
        row.noteReply(answer.reply, nowMs);
        row.tookMs = nowMs - askedMs;
      }
    }
    return answer.kind === 'reply' ? answer.reply : null;
  }

  private hello(target: Target, fields: Partial<Hello> & Pick<Hello, 'purpose'>): Hello {
    const { serverId, identity } = this.self;
    return {
      clusterId: null,
      serverId,
      identity,
      toServerId: target.serverId,
      line: '',
      ...fields,
    };
  }

  private row<T>(topic: Topic<T>, { serverId, address }: Target): Row<T> {
    const key = `${topic.name} ${serverId} ${address.host} ${address.port}`;
    if (!this.rows.has(key)) {
      if (this.rows.size >= ROWS_MAX) this.rows.clear();
      this.rows.set(key, new Row());
    }
    return this.rows.get(key) as Row<T>;
  }
}

export type Target = Pick<PollResult<unknown>, 'serverId' | 'address'>;

function targetsOf(peers: readonly PeerAddress[]): Target[] {
  return peers.flatMap(({ serverId, addresses }) =>
    addresses.map((address) => ({ serverId, address })),
  );
}

/** The addresses that have replied to their latest question. */
export function answering<T>(pollResults: readonly PollResult<T>[]): AnsweredPoll<T>[] {
  return pollResults.filter((one): one is AnsweredPoll<T> => one.state === 'reply');
}

/** The latest reply of each server, however old. */
export function latest<T>(pollResults: readonly PollResult<T>[]): AnsweredPoll<T>[] {
  const newest = new Map<number, AnsweredPoll<T>>();
  for (const one of pollResults) {
    if (one.ageMs < (newest.get(one.serverId)?.ageMs ?? Infinity))
      newest.set(one.serverId, one as AnsweredPoll<T>);
  }
  return [...newest.values()];
}

/** The servers that may only be far: they have not replied, and an address has not refused. */
export function awaitedIn(pollResults: readonly PollResult<unknown>[]): number[] {
  const replied = serverIdsOf(latest(pollResults));
  return serverIdsOf(
    pollResults.filter((one) => !one.hasReacted && !replied.includes(one.serverId)),
  );
}

export function serverIdsOf(sightings: readonly Pick<Target, 'serverId'>[]): number[] {
  return [...new Set(sightings.map(({ serverId }) => serverId))];
}
