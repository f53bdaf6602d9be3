import type { Anchor } from '../../common/base/anchor.ts';
import type { Prng } from '../../common/base/prng.ts';
import { Reader } from '../../common/base/reader.ts';
import { Writer } from '../../common/base/writer.ts';
import { NO_HASH } from '../paxos/chain.test-helper.ts';
import { check, checkDelivery, checkIncarnations, checkSize } from './checks.test-helper.ts';
import { decodeFrame, encodeFrame, frameBytes } from './codec.ts';
import type { BroadcastEntry } from './entry.ts';
import { EventSchedule } from './events.test-helper.ts';
import type { Fact, GossipMemberRole, MemberId } from './member.ts';
import type { GossipEnvelope, GossipMessage } from './messages.ts';
import { GossipNetwork, type NetworkFaults } from './network.test-helper.ts';
import { GossipNode } from './node.test-helper.ts';
import type { GossipTuning } from './options.ts';
import type { MemberChange } from './output.ts';
import { hashOf, metaOf, TICK_MS, type World } from './world.test-helper.ts';

const CLUSTER = 7;

/** Without other voters the leader is the only root. */
const LONE_FANOUT = 4;

export interface GossipClusterOptions {
  readonly voters: number;
  readonly observers: number;
  readonly faults: NetworkFaults;
  readonly tuning?: Partial<GossipTuning>;
  /**
   * One in this many messages has its facts checked and goes through the codec; the others are
   * passed as objects. Facts are retransmitted, so a wrong one is still caught.
   */
  readonly codecEvery: number;
  /** A member reports its stalls to its core, as the driver does. */
  readonly tellsStalls: boolean;
}

/** Members, their network and the decided log. Nothing happens except through its methods. */
export class GossipCluster implements World<GossipNode> {
  readonly prng: Prng;
  readonly options: GossipClusterOptions;
  readonly events: EventSchedule = new EventSchedule();
  readonly network: GossipNetwork;
  readonly nodes: GossipNode[] = [];
  readonly log: BroadcastEntry[] = [];
  readonly committedAt: number[] = [];
  onChange: (observer: GossipNode, change: MemberChange) => void = () => {};
  onDelivery: (node: GossipNode, entry: BroadcastEntry) => void = () => {};
  onSend: (from: GossipNode, envelope: GossipEnvelope) => void = () => {};
  private readonly byId = new Map<MemberId, GossipNode>();
  private readonly byAddress = new Map<string, GossipNode>();
  private readonly writer = new Writer();
  private sent = 0;

  constructor(prng: Prng, options: GossipClusterOptions) {
    this.prng = prng;
    this.options = options;
    this.network = new GossipNetwork(prng.fork(), this.events, options.faults);
    for (let i = 0; i < options.voters; i++) this.add('voter');
    for (let i = 0; i < options.observers; i++) this.add('observer');
  }

  get now(): number {
    return this.events.now;
  }

  get running(): GossipNode[] {
    return this.nodes.filter(({ isUp }) => isUp);
  }

  get observers(): GossipNode[] {
    return this.running.filter(({ meta }) => meta.role === 'observer');
  }

  get leader(): GossipNode {
    return this.nodes[0] as GossipNode;
  }

  /** Their addresses, which every member has from the configuration. */
  get voters(): string[] {
    const voters = this.nodes.filter(({ meta }) => meta.role === 'voter');
    return voters.map(({ meta }) => meta.address);
  }

  nodeOf(id: MemberId): GossipNode | undefined {
    return this.byId.get(id);
  }

  add(role: GossipMemberRole): GossipNode {
    const index = this.nodes.length;
    const node = new GossipNode(index, metaOf(index, role), this);
    this.nodes.push(node);
    this.byId.set(node.id, node);
    this.byAddress.set(node.meta.address, node);
    return node;
  }

  /** All start at once and know each other, as after a while of quiet. */
  startKnown(): void {
    const facts = this.nodes.map((node) => factOf(node));
    for (const node of this.nodes) {
      node.start();
      const others = facts.filter(({ id }) => id !== node.id);
      const [teacher] = others;
      if (teacher === undefined) continue;
      node.receive(teacher.id, { type: 'exchange', wantsReply: false, facts: others }, null);
    }
    this.limitLeader();
  }

  /** Starts all members within a second, with the first one as their seed. */
  startJoining(): void {
    for (const node of this.nodes) this.joinSoon(node, this.leader);
    this.run(1000);
    this.limitLeader();
  }

  /** Starts the member within a second, with two seeds. */
  joinSoon(node: GossipNode, seed: GossipNode): void {
    this.events.at(this.now + this.prng.fraction() * 1000, () => {
      if (node.isUp) return;
      node.start();
      node.join([seed.meta.address, this.leader.meta.address]);
      this.catchUp(node);
    });
  }

  /** Voters have the log from Paxos. */
  catchUp(node: GossipNode): void {
    if (node.meta.role === 'voter') node.decide(this.log.length);
  }

  /** A leader leaves the other voters to be the roots, as in the driver. */
  private limitLeader(): void {
    const isAlone = this.options.voters === 1;
    this.leader.step((gossip) => gossip.limitFanout(isAlone ? LONE_FANOUT : 0));
  }

  run(ms: number): void {
    this.events.run(this.now + ms);
  }

  /** Runs until the condition holds, and returns the time taken. Throws after `msMax`. */
  runUntil(holds: () => boolean, msMax: number, stepMs: number = TICK_MS): number {
    const begun = this.now;
    while (!holds()) {
      check(this.now - begun < msMax, 'it happens in time', `${holds} within ${msMax} ms`);
      this.run(stepMs);
    }
    return this.now - begun;
  }

  /** Decides an entry. The leader learns it now, and the other voters after a delay. */
  commit(bodyBytes: number): void {
    const slot = this.log.length + 1;
    const previous = this.log[slot - 2]?.hash ?? NO_HASH;
    const body = new Uint8Array(bodyBytes).fill(slot & 0xff);
    this.log.push({ slot, previous, hash: hashOf(previous, slot, body), body });
    this.committedAt[slot] = this.now;
    for (const voter of this.nodes) {
      if (voter.meta.role !== 'voter') continue;
      const hears = () => {
        if (voter.isUp && this.network.reaches(this.leader.index, voter.index)) voter.decide(slot);
      };
      if (voter === this.leader) hears();
      else this.events.at(this.now + 1 + this.prng.fraction() * 4, hears);
    }
  }

  anchorAt(slot: number): Anchor {
    return { slot, hash: this.log[slot - 1]?.hash ?? NO_HASH };
  }

  /** Every running member's view has exactly the running members as alive. */
  isConverged(): boolean {
    const running = this.running;
    return running.every((node) => {
      if (node.gossip?.size !== running.length) return false;
      return running.every((other) => {
        if (other === node) return true;
        const known = node.gossip?.find(other.id);
        return known?.status === 'alive' && known.incarnation === other.gossip?.incarnation;
      });
    });
  }

  /**
   * Whether the links connect all running members. Voters count as connected to each other, because
   * they share the log through Paxos.
   */
  isConnected(): boolean {
    const { running } = this;
    const voters = running.filter(({ meta }) => meta.role === 'voter');
    const reached = new Set(running.slice(0, 1));
    // Iterating a Set also visits the elements added meanwhile.
    for (const { gossip, meta } of reached) {
      if (meta.role === 'voter') for (const voter of voters) reached.add(voter);
      for (const id of gossip?.neighbours ?? []) {
        const neighbour = this.byId.get(id);
        if (neighbour?.isUp) reached.add(neighbour);
      }
    }
    return reached.size === running.length;
  }

  isLevel(): boolean {
    return this.running.every(({ slot }) => slot === this.log.length);
  }

  // The `World` interface.

  changed(observer: GossipNode, change: MemberChange): void {
    observer.tombstones.changed(change);
    this.onChange(observer, change);
  }

  delivered(node: GossipNode, entry: BroadcastEntry): void {
    checkDelivery(entry, node.slot, this.log);
    this.onDelivery(node, entry);
  }

  send(from: GossipNode, envelope: GossipEnvelope): void {
    const bytes = frameBytes(envelope.message);
    const { message, stream } = envelope;
    checkSize(bytes, stream);
    from.count(message, bytes);
    this.onSend(from, envelope);
    const to = this.byAddress.get(envelope.address);
    if (to === undefined) return;
    this.sent += 1;
    const isCoded = this.sent % this.options.codecEvery === 0;
    const carried = isCoded ? this.throughCodec(from, message, bytes) : message;
    const deliver = () => to.receive(from.id, carried, stream ? null : from.meta.address);
    if (stream) this.network.stream(from.index, to.index, bytes, deliver);
    else this.network.packet(from.index, to.index, deliver);
  }

  private throughCodec(from: GossipNode, message: GossipMessage, bytes: number): GossipMessage {
    checkIncarnations(message, (id) => this.byId.get(id)?.gossip?.incarnation ?? Infinity);
    const { writer } = this;
    writer.clear();
    encodeFrame(writer, CLUSTER, from.id, message);
    check(writer.at === bytes, 'the codec counts exactly', `${writer.at} for ${bytes}`);
    return decodeFrame(new Reader(writer.written().slice()), CLUSTER).message;
  }
}

function factOf({ id, meta, incarnation }: GossipNode): Fact {
  return {
    id,
    status: 'alive',
    incarnation,
    life: incarnation,
    counter: 0,
    meta,
    accuser: null,
    ageTicks: 0,
  };
}
