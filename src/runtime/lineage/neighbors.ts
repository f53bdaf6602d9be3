import { hexOf } from '../../base/bytes.ts';
import { announcedBy, sameAddress } from '../../cluster/admission/addresses.ts';
import { distinct } from '../../cluster/admission/directory.ts';
import { areDisjoint } from '../../cluster/admission/used-addresses.ts';
import { isOfEnsemble, type LineageNote } from '../../cluster/lineage/note.ts';
import {
  type OwnVolume,
  type Relation,
  relationOf,
  usedBy,
} from '../../cluster/lineage/relatives.ts';
import { isAnswering, type Neighbor } from '../../cluster/lineage/service-plan.ts';
import { answering, idsOf, type Survey } from '../../cluster/survey.ts';
import { type Hello, Purpose } from '../../cluster/transport/hello.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import { type Clock, sleep } from '../../io/clock.ts';

const CALLERS_MAX = 16;
/** A running server calls more often. */
const CALLER_MS_MAX = 10_000;
const TELL_EVERY_MS = 100;
export const TELL_MS_MAX = 3_000;

/** A server of another ensemble that has called. It is asked at the address that it announced. */
export interface Caller extends PeerAddress {
  readonly clusterId: Uint8Array | null;
  /** It takes this server for a member of its ensemble. */
  readonly hasDialled: boolean;
  readonly calledMs: number;
}

export interface NeighborsOptions {
  readonly survey: Survey;
  readonly clock: Clock;
  readonly hello: () => Partial<Hello>;
  /** The other servers in the file and the log. Another address may be a copy's. */
  readonly listed: () => readonly PeerAddress[];
}

/** The addresses that lineage surveys, and what their answers mean to this server. */
export class Neighbors {
  all: readonly Neighbor[] = [];
  private readonly callers: Map<string, Caller> = new Map();
  private readonly options: NeighborsOptions;
  private sinceMs = new Map<string, number>();

  constructor(options: NeighborsOptions) {
    this.options = options;
  }

  /** The listed servers, and `more`, each with all of its addresses. */
  peers(more: readonly PeerAddress[] = []): PeerAddress[] {
    const all = [...this.options.listed(), ...more];
    return idsOf(all).map((serverId) => {
      const addresses = all.flatMap((one) => (one.serverId === serverId ? one.addresses : []));
      return { serverId, addresses: distinct(addresses), identity: null };
    });
  }

  answering(relation: Relation): Neighbor[] {
    return this.all.filter((one) => one.relation === relation && isAnswering(one));
  }

  /** Callers that run, but whose version does not know the question. */
  get refusing(): Caller[] {
    return [...this.callers.values()].filter((caller) =>
      this.options.survey.read('lineage', [caller]).some(({ state }) => state === 'refused'),
    );
  }

  noteCaller(hello: Hello): void {
    const { clusterId, purpose, serverId, line } = hello;
    const [peer, key] = [announcedBy(hello), `${serverId} ${line}`];
    if (peer === null || (this.callers.size >= CALLERS_MAX && !this.callers.has(key))) return;
    const hasDialled = purpose === Purpose.messages || this.callers.get(key)?.hasDialled === true;
    this.callers.set(key, {
      ...peer,
      clusterId,
      hasDialled,
      calledMs: this.options.clock.monotonicMs(),
    });
  }

  /** Asks these servers, and the callers at other addresses. */
  async ask(peers: readonly PeerAddress[]): Promise<void> {
    const { survey, hello } = this.options;
    await Promise.all([
      survey.ask('lineage', peers, hello()),
      // Without a line, so that a caller is always a server that lists the one it calls.
      survey.ask('lineage', this.unlisted(), { ...hello(), line: '' }),
    ]);
  }

  /** Asks the listed servers that have no question in flight. */
  poll(onAnswer: () => void): void {
    this.options.survey.poll('lineage', this.peers(), 0, onAnswer, this.options.hello());
  }

  /** The listed servers that answer with this relation. */
  peersThatAre(relation: Relation): PeerAddress[] {
    const ids = idsOf(this.answering(relation));
    return this.peers().filter(({ serverId }) => ids.includes(serverId));
  }

  /** Asks them with another purpose. */
  async sendTo(relation: Relation, purpose: number): Promise<void> {
    const { survey, hello } = this.options;
    await survey.ask('lineage', this.peersThatAre(relation), { ...hello(), purpose });
  }

  /** Has the peer fetch this server's note. False if its answer does not show that in time. */
  async tell(peer: PeerAddress, knows: (note: LineageNote) => boolean): Promise<boolean> {
    const { clock, survey, hello } = this.options;
    const startedMs = clock.monotonicMs();
    for (let i = 0; !survey.isStopped && clock.monotonicMs() - startedMs < TELL_MS_MAX; i++) {
      const news = { ...hello(), purpose: Purpose.lineageNews };
      const note = answering(await survey.ask('lineage', [peer], news))[0]?.reply;
      if (note !== undefined && knows(note)) return true;
      // Later it may be restarting because of the news.
      if (note === undefined && i === 0) return false;
      await sleep(clock, TELL_EVERY_MS);
    }
    return false;
  }

  /** Classifies what the survey has now. */
  update(own: OwnVolume): void {
    const { clock, survey } = this.options;
    const nowMs = clock.monotonicMs();
    const before = this.sinceMs;
    this.sinceMs = new Map();
    const at = (peers: readonly PeerAddress[], isListed: boolean): Neighbor[] =>
      survey.read('lineage', peers).flatMap((one) => {
        if (one.reply === null) return [];
        const address = `${one.address.host}:${one.address.port}`;
        const key = `${address} ${hexOf(one.reply.clusterId ?? new Uint8Array())}`;
        const sinceMs = before.get(key) ?? nowMs;
        if (one.state === 'reply') this.sinceMs.set(key, sinceMs);
        const { reply } = one;
        const calls = [...this.callers.values()].filter((it) => isOfEnsemble(reply, it.clusterId));
        const isMutual = isListed && calls.length > 0;
        return {
          ...one,
          reply,
          isListed,
          relation: relationOf(own, reply, { address, isMutual }),
          knowsThisServer: calls.length > 0 || !areDisjoint(usedBy(reply).current, own.known),
          hasDialled: calls.some(({ hasDialled }) => hasDialled),
          seenForMs: nowMs - sinceMs,
        };
      });
    for (const [key, caller] of this.callers) {
      // A sibling may go on serving out of reach.
      const isSibling = at([caller], false).some(({ relation }) => relation === 'sibling');
      if (nowMs - caller.calledMs > CALLER_MS_MAX && !isSibling) this.callers.delete(key);
    }
    this.all = [...at(this.peers(), true), ...at(this.unlisted(), false)];
  }

  private unlisted(): Caller[] {
    const listed = this.peers();
    return [...this.callers.values()].filter(({ serverId, addresses }) => {
      const known = listed.find((one) => one.serverId === serverId)?.addresses ?? [];
      return !known.some((a) => addresses.some((b) => sameAddress(a, b)));
    });
  }
}
