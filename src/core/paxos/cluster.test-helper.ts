import type { Anchor } from '../../common/base/anchor.ts';
import type { Prng } from '../../common/base/prng.ts';
import { Writer } from '../../common/base/writer.ts';
import type { Ballot } from './ballot.ts';
import { beginStopSign, type Configuration, quorumsOf } from './configuration.ts';
import { type Entry, EntryKind } from './entry.ts';
import { type LinkFaults, MessageLinks, type Packet } from './links.test-helper.ts';
import { type Hooks, PaxosNode, type PaxosNodeOptions, type World } from './member.test-helper.ts';
import type { Message } from './messages.ts';
import {
  ballotKey,
  check,
  checkQuorumsIntersect,
  SafetyChecker,
} from './safety-checker.test-helper.ts';
import type { StableStorage } from './stable-storage.test-helper.ts';

export interface PaxosClusterOptions extends PaxosNodeOptions {
  readonly genesis: Configuration;
  /** Replicas that run from the start, members or not. */
  readonly ids: readonly number[];
  readonly links: LinkFaults;
  readonly hooks: Hooks;
  /** Receives a line for each event. Null disables tracing. */
  readonly trace: ((line: string) => void) | null;
}

/** Decided entries, or a snapshot that replaces them, in transit between two replicas. */
export interface Fetched {
  readonly from: number;
  readonly to: number;
  readonly after: Anchor;
  readonly entries: readonly Entry[];
  /** Of the last entry, or of the snapshot. */
  readonly hash: Uint8Array;
  /** Set if the source has only a snapshot, which is at `after`. */
  readonly snapshot: Configuration | null;
}

/** Replicas, their disks and their network. Nothing happens except through its methods. */
export class PaxosCluster implements World {
  readonly prng: Prng;
  readonly options: PaxosClusterOptions;
  readonly checker: SafetyChecker;
  readonly links: MessageLinks;
  readonly members: Map<number, PaxosNode> = new Map();
  readonly fetches: { readonly to: number; readonly from: number }[] = [];
  readonly fetched: Fetched[] = [];
  private readonly leaders = new Map<string, number>();
  private readonly proposed: Configuration[];
  private readonly copies = new Map<PaxosNode, StableStorage>();
  private hasRolledBack = false;

  constructor(prng: Prng, options: PaxosClusterOptions) {
    this.prng = prng;
    this.options = options;
    this.checker = new SafetyChecker(options.genesis);
    this.links = new MessageLinks(prng.fork(), options.links);
    this.proposed = [options.genesis];
    checkQuorumsIntersect(options.genesis);
    for (const id of options.ids) {
      const member = new PaxosNode(id, options.genesis, options, this, options.hooks);
      this.members.set(id, member);
    }
    for (const member of this.members.values()) member.start();
  }

  get all(): PaxosNode[] {
    return [...this.members.values()];
  }

  get running(): PaxosNode[] {
    return this.all.filter(({ isRunning }) => isRunning);
  }

  get leader(): PaxosNode | null {
    const leaders = this.running.filter(({ paxos }) => paxos?.status.role === 'leader');
    return leaders[leaders.length - 1] ?? null;
  }

  member(id: number): PaxosNode {
    return this.members.get(id) as PaxosNode;
  }

  trace(line: string): void {
    this.options.trace?.(line);
  }

  // The `World` interface.

  send(from: number, to: number, message: Message): void {
    this.links.send({ from, to, message });
  }

  fetch(to: number, from: number): void {
    if (this.fetches.length < 20) this.fetches.push({ to, from });
  }

  decidedAnywhere(): number {
    const known = this.all.map(({ paxos, applied }) => paxos?.status.decidedSlot ?? applied);
    return Math.max(0, ...known);
  }

  leads(id: number, configurationId: number, ballot: Ballot): void {
    const key = `${configurationId}/${ballotKey(ballot)}`;
    const other = this.leaders.get(key) ?? id;
    check(other === id, 'one leader per ballot', `${other} and ${id} lead ${key}`);
    this.leaders.set(key, id);
  }

  // Actions.

  deliver({ from, to, message }: Packet): void {
    // Most runs have no trace, and formatting it would take a tenth of their time.
    if (this.options.trace !== null) this.trace(`${from} -> ${to} ${describe(message)}`);
    this.member(to)?.receive(from, message);
  }

  crash(member: PaxosNode): void {
    this.trace(`crash ${member.id}`);
    member.crash();
    this.links.forgetOf(member.id);
    for (const other of this.running) other.step((paxos) => paxos.disconnected(member.id));
  }

  start(member: PaxosNode): void {
    member.start();
    this.trace(`start ${member.id} ${describeMember(member)}`);
    this.connect(member);
  }

  /** Reconnects a replica. Messages in flight on its old connections are lost. */
  connect(member: PaxosNode): void {
    this.links.forgetOf(member.id);
    for (const other of this.running) {
      if (other === member) continue;
      other.step((paxos) => paxos.connected(member.id));
      member.step((paxos) => paxos.connected(other.id));
    }
  }

  heal(): void {
    this.trace('heal');
    this.links.heal();
    for (const member of this.running) {
      for (const { id } of this.all) if (id !== member.id) member.step((p) => p.connected(id));
    }
  }

  /**
   * Truncates a crashed replica's log, unless the ensemble could not recover from that. Every
   * configuration that may take effect must keep an election quorum of intact logs, and an intact
   * replica must know the latest configuration.
   */
  damage(member: PaxosNode): boolean {
    const { storage } = member;
    const whole = new Set(this.all.filter(({ storage }) => !storage.isCorrupt).map(({ id }) => id));
    whole.delete(member.id);
    const isEnough = this.proposed.every((proposed) => quorumsOf(proposed).isElectionQuorum(whole));
    const known = this.all.filter(({ id }) => whole.has(id)).map((other) => other.configurationId);
    if (Math.max(0, ...known) < member.configurationId) return false;
    if (!isEnough || storage.entries.length === 0) return false;
    storage.damage(storage.base.slot + this.prng.below(storage.entries.length));
    this.trace(`damage ${member.id} ${describeMember(member)}`);
    return true;
  }

  /**
   * Copies a replica's disk, or restarts the replica on its copy. The assumptions of the models in
   * `spec/` hold: there is one rollback, no write quorum of this replica alone, and a peer reports
   * the rollback before the replica takes part.
   */
  copyOrRollBack(member: PaxosNode): void {
    const { id, storage } = member;
    const copy = this.copies.get(member);
    const decidesAlone = this.proposed.some((one) => quorumsOf(one).isWriteQuorum(new Set([id])));
    if (this.hasRolledBack || decidesAlone) return;
    if (copy === undefined) {
      this.copies.set(member, storage.copy());
      return;
    }
    this.hasRolledBack = true;
    this.crash(member);
    const { configurationId } = member;
    const { promised, accepted } = storage.state;
    const remembered = { configurationId, promised, accepted, slot: storage.last.slot };
    const others = this.all.filter((other) => other !== member);
    const latestId = Math.max(...others.map((other) => other.configurationId));
    member.restore(copy);
    // Like a server, it starts held. Its own campaign could otherwise restore the lost promise.
    member.start({ isBarred: true });
    member.step((paxos) => paxos.recall(remembered, latestId));
    member.step((paxos) => paxos.setBarredFromElections(false));
    while (storage.queue.length > 0) member.completeWrite();
    this.trace(`roll back ${id} to ${describeMember(member)}`);
    // A message does not outlive its connection, and each peer notices the new process.
    this.links.takeWhere(({ from, to }) => from === id || to === id);
    for (const other of others) other.step((paxos) => paxos.setCounted(id, true));
    this.connect(member);
  }

  propose(member: PaxosNode): void {
    const slot = member.propose();
    if (slot !== null) this.trace(`propose ${member.id} slot ${slot}`);
  }

  reconfigure(member: PaxosNode, next: Configuration): void {
    const { paxos } = member;
    if (paxos?.status.isOpen !== true) return;
    checkQuorumsIntersect(next);
    this.proposed.push(next);
    const members = [...next.quorums.voters.map(({ id }) => id), ...next.observers];
    this.trace(`reconfigure ${member.id} to ${next.id}: ${members}`);
    const writer = new Writer();
    beginStopSign(writer, next);
    member.step((core) => {
      for (const id of members) core.addLearner(id);
      core.propose(EntryKind.configuration, writer.written().slice());
    });
  }

  /** Answers a fetch from the source's log, or with its snapshot if the log is trimmed. */
  answerFetch(): void {
    const wanted = this.fetches.shift();
    if (wanted === undefined) return;
    const { from, to } = wanted;
    const [source, asker] = [this.member(from), this.member(to)];
    if (!source.isRunning || !asker.isRunning || !this.links.carries(from, to)) return;
    const { slot } = (asker.paxos as NonNullable<typeof asker.paxos>).status.learnFrom;
    const { storage, stored } = source;
    if (slot >= stored) return;
    if (slot < storage.base.slot) {
      const { base: after, baseConfiguration: snapshot } = storage;
      this.fetched.push({ from, to, after, entries: [], hash: after.hash, snapshot });
      return;
    }
    const entries = storage.behind(slot, Math.min(1 + this.prng.below(8), stored - slot));
    const after = storage.at(slot) as Anchor;
    const hash = (entries[entries.length - 1] as Entry).hash;
    this.fetched.push({ from, to, after, entries, hash, snapshot: null });
  }

  /** Delivers a fetch result. A replica that made progress fetches again. */
  deliverFetched(): void {
    const fetched = this.fetched.shift();
    if (fetched === undefined) return;
    const { from, to, after, entries, hash, snapshot } = fetched;
    const member = this.member(to);
    if (!member.isRunning) return;
    this.trace(`${from} => ${to} ${snapshot === null ? 'log' : 'snapshot'} behind ${after.slot}`);
    let fits = false;
    if (snapshot !== null) fits = this.install(member, after, snapshot);
    else {
      member.step((paxos) => {
        fits = paxos.learn(after, entries, hash);
      });
    }
    if (fits) this.fetch(to, from);
  }

  private install(member: PaxosNode, anchor: Anchor, configuration: Configuration): boolean {
    check(this.checker.isChosen(anchor), 'snapshots hold what is chosen', `${member.id}`);
    let isKnown = false;
    member.step((paxos) => {
      isKnown = paxos.learn(anchor, [], anchor.hash);
    });
    if (isKnown || anchor.slot <= member.applied || member.storage.queue.length > 0) return isKnown;
    const { paxos } = member;
    if (paxos?.status.role === 'leader' || paxos?.status.decidedSlot !== member.applied)
      return false;
    member.install(anchor, configuration);
    return true;
  }
}

export function describe(message: Message): string {
  const { type, ballot, configurationId, ...fields } = message;
  const words = Object.entries(fields).map(([name, value]) => {
    if (name === 'hash') return '';
    if (name === 'entries') return `[${(value as Entry[]).map(({ slot }) => slot)}]`;
    if (typeof value !== 'object') return `${name}=${value}`;
    if ('round' in value) return `${name}=${ballotKey(value)}`;
    return 'slot' in value ? `${name}=${value.slot}` : '';
  });
  const text = words.filter((word) => word !== '').join(' ');
  return `${type} ${ballotKey(ballot)} c${configurationId} ${text}`.trimEnd();
}

export function describeMember({ storage, applied }: PaxosNode): string {
  const { state, last, decidedHint, isCorrupt } = storage;
  const ballots = `promised ${ballotKey(state.promised)} accepted ${ballotKey(state.accepted)}`;
  const log = `last ${last.slot} hint ${decidedHint} applied ${applied}`;
  return `${ballots} c${state.configuration.id} ${log}${isCorrupt ? ' damaged' : ''}`;
}
