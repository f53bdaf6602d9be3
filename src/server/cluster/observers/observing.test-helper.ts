import type { Anchor } from '../../../common/base/anchor.ts';
import type { Reader } from '../../../common/base/reader.ts';
import { silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { Scope } from '../../../common/io/scope.ts';
import { type Ballot, NO_BALLOT } from '../../../core/paxos/ballot.ts';
import { testCrc } from '../../../core/paxos/chain.test-helper.ts';
import type { Entry, Unchained } from '../../../core/paxos/entry.ts';
import type { DigestCheck } from '../../replica/digests/digest-check.ts';
import type { StateDigest } from '../../replica/digests/digest-votes.ts';
import { areSubmittable } from '../../replica/pipeline/proposal-queue.ts';
import { ObserverRelay } from '../../replica/pipeline/relay.ts';
import type { Replica } from '../../replica/replica.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import { dial } from '../transport/dial.ts';
import { FrameType } from '../transport/frames.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import { type PeerIo, PeerListener } from '../transport/listener.ts';
import { MemoryNetwork } from '../transport/memory-network.test-helper.ts';
import { NO_CHECKSUMS } from '../transport/named-network.test-helper.ts';
import { peerTime } from '../transport/peer-timeouts.test-helper.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { RecentRefusals } from '../transport/refusals.ts';
import { ObserverMaster } from './observers.ts';
import { Upstream } from './upstream.ts';

export const CLUSTER: Uint8Array = new Uint8Array(16).fill(9);

export function testEntry(slot: number): Entry {
  const body = new Uint8Array(4).fill(slot);
  return {
    slot,
    round: 1,
    replica: 1,
    kind: 0,
    body,
    crc: testCrc(body),
    hash: new Uint8Array(32).fill(slot),
  };
}

/** The parts of a voter that observers interact with. */
export class TestVoter {
  readonly id: number;
  readonly relay: ObserverRelay = new ObserverRelay();
  readonly timer = { review: (): void => {} };
  readonly chunks: string[] = [];
  readonly observers: ObserverMaster;
  readonly state: unknown = {
    level: 6,
    release: 0,
    zxid: 3 * 2 ** 32,
    sessions: { get: (high: number) => (high === 1 ? {} : undefined) },
  };
  readonly turn: EventLoopTurn;
  readonly digests: {
    readonly own: StateDigest[];
    readonly listeners: Set<(digest: StateDigest) => void>;
  } = { own: [], listeners: new Set() };
  readonly paxos = { status: { isOverdue: false } };
  /** How long it takes to answer a read index request. */
  leaderAwayMs = 0;
  connections = 0;
  readIndexRequests = 0;
  heldUpMs = 0;
  isCatchingUp = false;
  reachesLeader = true;
  isQuorumFull = false;
  private readonly listener: PeerListener;

  constructor(world: TestWorld, id: number) {
    const { clock, network } = world;
    this.id = id;
    this.turn = new EventLoopTurn(clock);
    const io = { ...world.io, network, turn: this.turn };
    this.listener = new PeerListener(io, id, null);
    const identity = new Uint8Array(16).fill(id);
    const refuse = ({ clusterId }: Hello) => {
      this.connections++;
      return clusterId?.[0] === CLUSTER[0] ? null : 'it belongs to another ensemble';
    };
    const guard = { refused: new RecentRefusals(io.nowMs), refusalOf: () => null };
    this.listener.callerChecks = { clusterId: CLUSTER, guard, refuse, refuseNonMember: refuse };
    this.relay.ask = (observer, _, number) => {
      this.readIndexRequests++;
      clock.after(this.leaderAwayMs, () => observer.sendReadIndex(number, 0));
    };
    const applied = { slot: 0, hash: new Uint8Array(32) };
    const { listener } = this;
    const isCatchingUp = () => this.isCatchingUp;
    const reachesLeader = () => this.reachesLeader;
    const options = { io, clock, listener, identity, applied, isCatchingUp };
    this.observers = new ObserverMaster({
      ...options,
      replica: Object.assign(this, { inbox: this }) as unknown as Replica,
      scope: new Scope(),
      reachesLeader,
      isQuorumFull: () => this.isQuorumFull,
    });
    void this.listener.open(`zk${id}`, 2888);
  }

  decide(...slots: number[]): void {
    this.observers.decided(slots.map(testEntry));
  }

  /** Publishes its state digest for a slot. */
  digest(digest: StateDigest): void {
    this.digests.own.push(digest);
    for (const listener of this.digests.listeners) listener(digest);
  }

  relayChunk(origin: number, relayEpoch: number, number: number, bytes: Uint8Array): boolean {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    if (!areSubmittable(view, 0, bytes.length)) return false;
    if (this.relay.isOpen(relayEpoch)) this.chunks.push(`${origin}: ${number}`);
    return true;
  }
}

/** The parts of an observer that its voter interacts with. */
export class TestObserver {
  readonly upstream: Upstream;
  readonly told: string[] = [];
  readonly fetched: number[] = [];
  readonly paxos = { status: { decidedSlot: 0, learnFrom: { slot: 0, hash: new Uint8Array(32) } } };
  readonly digests: Pick<DigestCheck, 'onDigestMismatch' | 'onOtherLog'> = {
    onDigestMismatch: ({ slot }) => this.told.push(`wrong at ${slot}`),
    onOtherLog: (slot) => this.told.push(`alone with slot ${slot}`),
  };
  hasDiskBacklog = false;
  forwardedBytes = 0;
  leaderId: number | null = null;

  constructor(world: TestWorld, number: number, identity: number = number) {
    const { clock, network } = world;
    const io = { ...world.io, network, turn: new EventLoopTurn(clock) };
    this.upstream = new Upstream({
      replica: Object.assign(this, { inbox: this }) as unknown as Replica,
      scope: new Scope(),
      lastWriteAfter: async () => null,
      io,
      clock,
      hello: {
        clusterId: CLUSTER,
        serverId: number,
        identity: new Uint8Array(16).fill(identity),
        line: '',
      },
      voters: () => world.addresses,
      random: () => 0,
      fetch: (from) => this.fetched.push(from),
      isFetching: () => false,
      tree: world.tree,
      onLost: () => this.told.push('lost'),
    });
    this.upstream.seek();
  }

  get voter(): number | undefined {
    return [1, 2, 3].find((id) => this.upstream.isConnected(id));
  }

  follow(leaderId: number | null): void {
    this.leaderId = leaderId;
    this.told.push(`leader ${leaderId}`);
  }

  learn(after: Anchor, entries: readonly Unchained[]): boolean {
    const { slot, hash } = this.paxos.status.learnFrom;
    if (after.slot === slot && after.hash[0] !== hash[0]) return false;
    if (after.slot > this.paxos.status.decidedSlot) return false;
    this.paxos.status.decidedSlot = Math.max(
      this.paxos.status.decidedSlot,
      after.slot + entries.length,
    );
    return true;
  }

  onReportConfirmed(number: number): void {
    this.told.push(`confirmed ${number}`);
  }

  onReadIndex(number: number, slot: number): void {
    this.told.push(`index ${number} is ${slot}`);
  }
}

/** Three voters on an in-memory network. */
export class TestWorld {
  readonly clock: SimClock = new SimClock();
  readonly network: MemoryNetwork = new MemoryNetwork(this.clock);
  readonly tree: { isThere: boolean; isReceiving: boolean } = {
    isThere: false,
    isReceiving: false,
  };
  readonly warnings: unknown[] = [];
  private readonly logger = {
    ...silentLogger,
    warn: ({ reason }: { readonly reason?: unknown }): void => void this.warnings.push(reason),
  };
  readonly io: Omit<PeerIo, 'network' | 'turn'> = {
    checksums: NO_CHECKSUMS,
    logger: this.logger,
    ...peerTime(() => this.clock.monotonicMs(), this.logger),
  };
  readonly voters: TestVoter[];

  constructor() {
    this.voters = [1, 2, 3].map((id) => new TestVoter(this, id));
  }

  get addresses(): PeerAddress[] {
    return this.voters.map(({ id }) => ({
      serverId: id,
      addresses: [{ host: `zk${id}`, port: 2888 }],
      identity: null,
    }));
  }

  voter(id: number | undefined): TestVoter {
    const found = this.voters.find((one) => one.id === id);
    if (found === undefined) throw new Error(`there is no voter ${id}`);
    return found;
  }

  /** Tells all voters that this server leads. */
  lead(id: number | null, ballot: Ballot = NO_BALLOT): void {
    for (const { relay } of this.voters) relay.leaderIs(id, ballot);
    this.clock.settle();
  }

  /** An observer that sends only its hello. The returned array collects the rejection reasons. */
  silentObserver(voter: number, clusterId: Uint8Array, process?: Uint8Array): string[] {
    const { clock, network } = this;
    const refusals: string[] = [];
    const identity = new Uint8Array(16).fill(77);
    const about = { purpose: Purpose.observing, clusterId, serverId: 300, identity, line: '' };
    const handler = {
      onFrame: (type: number, payload: Reader) => {
        if (type === FrameType.refused) refusals.push(payload.ustring() ?? '');
      },
      onClose: () => {},
    };
    const io = { ...this.io, network, turn: new EventLoopTurn(clock) };
    const hello = { ...about, toServerId: voter, process };
    const address = { host: `zk${voter}`, port: 2888 };
    dial(
      io,
      clock,
      address,
      hello,
      () => handler,
      () => {},
    );
    clock.settle();
    return refusals;
  }

  observer(number: number, identity?: number): TestObserver {
    const observer = new TestObserver(this, number, identity);
    this.clock.settle();
    return observer;
  }
}
