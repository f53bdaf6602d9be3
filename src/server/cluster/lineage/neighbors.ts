import { type Clock, sleep } from '../../../common/io/clock.ts';
import { distinct } from '../admission/address-book.ts';
import { announcedBy } from '../admission/addresses.ts';
import { addressTexts } from '../admission/used-addresses.ts';
import { answering, type PeerPoll, serverIdsOf } from '../peer-poll.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { type OwnVolume, type Relation, relationOf } from './relatives.ts';
import type { Neighbor, ServiceHold } from './service-plan.ts';
import { isOfEnsemble, LINEAGE, type LineageSummary } from './summary.ts';

const CALLERS_MAX = 16;
const TELL_EVERY_MS = 100;
const TELL_MS_MAX = 5_000;

/** A server of another ensemble that has called. It is asked at the address that it announced. */
export interface Caller extends PeerAddress, Pick<Hello, 'clusterId' | 'toServerId'> {
  readonly calledMs: number;
}

export interface NeighborPollerOptions {
  readonly peerPoll: PeerPoll;
  readonly clock: Clock;
  /** See `Timeouts`. */
  readonly summaryAgeMs: number;
  readonly hello: () => Partial<Hello>;
  /** The other servers in the file and the log. Another address may be a copy's. */
  readonly listed: () => readonly PeerAddress[];
}

/** The addresses that lineage polls, and what their answers mean to this server. */
export class NeighborPoller {
  all: readonly Neighbor[] = [];
  callers: Map<string, Caller> = new Map();
  private readonly options: NeighborPollerOptions;
  /** When each ensemble first answered at each address. */
  sinceMs: Map<string, number> = new Map();

  constructor(options: NeighborPollerOptions) {
    this.options = options;
  }

  /** The listed servers, and `more`, each with all of its addresses. */
  peers(more: readonly PeerAddress[] = []): PeerAddress[] {
    const all = [...this.options.listed(), ...more];
    return serverIdsOf(all).map((serverId) => {
      const addresses = all.flatMap((one) => (one.serverId === serverId ? one.addresses : []));
      return { serverId, addresses: distinct(addresses), identity: null };
    });
  }

  get addresses(): string[] {
    return addressTexts(this.options.listed().flatMap(({ addresses }) => addresses));
  }

  /** Anybody can announce an address, so members count only at listed ones. */
  inContact(relation: Relation): Neighbor[] {
    const found = this.all.filter((one) => one.relation === relation && one.isInContact);
    return found.filter(({ isListed }) => isListed || relation !== 'member');
  }

  /** True if this caller is new. */
  noteCaller(hello: Hello): boolean {
    const { clusterId, toServerId, serverId, line } = hello;
    const peer = announcedBy(hello);
    const key = `${serverId} ${line}`;
    const isNew = !this.callers.has(key);
    if (peer === null || (isNew && this.callers.size >= CALLERS_MAX)) return false;
    const calledMs = this.options.clock.monotonicMs();
    this.callers.set(key, { ...peer, clusterId, toServerId, calledMs });
    return isNew;
  }

  /** Asks these servers and the callers, and waits for all of them. */
  async ask(peers: readonly PeerAddress[]): Promise<void> {
    const { peerPoll } = this.options;
    await Promise.all([
      peerPoll.ask(LINEAGE, peers, this.hello(true)),
      peerPoll.ask(LINEAGE, this.unlisted(), this.hello(false)),
    ]);
  }

  /** The same without waiting, and only where no question is in flight. */
  poll(peers: readonly PeerAddress[], onAnswer: () => void, purpose?: number): void {
    const { peerPoll } = this.options;
    peerPoll.poll(LINEAGE, peers, 0, onAnswer, this.hello(true, purpose));
    peerPoll.poll(LINEAGE, this.unlisted(), 0, onAnswer, this.hello(false));
  }

  /** Has a server fetch this one's summary. False if its answers do not show the effect in time. */
  async tell(one: Neighbor, hasActed: (summary: LineageSummary) => boolean): Promise<boolean> {
    const { clock, peerPoll } = this.options;
    const peer = { serverId: one.serverId, addresses: [one.address], identity: null };
    const untilMs = clock.monotonicMs() + TELL_MS_MAX;
    while (!peerPoll.isStopped && clock.monotonicMs() < untilMs) {
      const hello = this.hello(one.isListed, Purpose.lineageNews);
      const [answer] = answering(await peerPoll.ask(LINEAGE, [peer], hello));
      if (answer !== undefined && hasActed(answer.reply)) return true;
      await sleep(clock, TELL_EVERY_MS);
    }
    return false;
  }

  /** Classifies what the poll has now. A caller that is the source of a hold stays known. */
  update(own: OwnVolume, holds: readonly ServiceHold[]): void {
    const { clock, peerPoll, summaryAgeMs } = this.options;
    const nowMs = clock.monotonicMs();
    const before = this.sinceMs;
    this.sinceMs = new Map();
    for (const [key, { calledMs, addresses }] of this.callers) {
      const isSource = holds.some(({ source }) => addressTexts(addresses).includes(source));
      if (nowMs - calledMs > summaryAgeMs && !isSource) this.callers.delete(key);
    }
    const recent = [...this.callers.values()].filter((one) => nowMs - one.calledMs < summaryAgeMs);
    const at = (peer: PeerAddress | Caller): Neighbor[] =>
      peerPoll.read(LINEAGE, [peer]).flatMap(({ reply, ...one }) => {
        if (reply === null) return [];
        const text = `${one.address.host}:${one.address.port}`;
        const key = `${text} ${reply.clusterId}`;
        this.sinceMs.set(key, before.get(key) ?? nowMs);
        const isListed = !('calledMs' in peer);
        // A caller that a stale DNS record has led here goes on answering once that is corrected.
        const contactMs = Math.min(nowMs - one.ageMs, 'calledMs' in peer ? peer.calledMs : nowMs);
        const calls = recent.filter(({ clusterId }) => isOfEnsemble(reply, clusterId));
        const hasCalled = calls.length > 0;
        return {
          ...one,
          reply,
          text,
          isListed,
          contactMs,
          hasCalled,
          relation: relationOf(own, reply, text, isListed && hasCalled),
          isNamed: reply.live.addresses.some((named) => own.summary.live.addresses.includes(named)),
          isInContact: one.state === 'reply' && (isListed || nowMs - contactMs < summaryAgeMs),
          hasDialled: calls.some(({ toServerId }) => toServerId === own.summary.serverId),
          seenForMs: nowMs - (before.get(key) ?? nowMs),
        };
      });
    this.all = [...this.peers(), ...this.unlisted()].flatMap(at);
  }

  /** Only a listed server gets this one's line, so that a caller always lists the one it calls. */
  private hello(isListed: boolean, purpose: number = Purpose.lineage): Partial<Hello> {
    return { ...this.options.hello(), purpose, ...(!isListed && { line: '' }) };
  }

  private unlisted(): Caller[] {
    const isListed = ({ addresses }: Caller) =>
      addressTexts(addresses).some((one) => this.addresses.includes(one));
    return [...this.callers.values()].filter((one) => !isListed(one));
  }
}
