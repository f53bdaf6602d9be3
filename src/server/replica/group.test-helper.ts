import { viewOf } from '../../common/base/bytes.ts';
import { SimClock } from '../../common/io/memory/clock.ts';
import { Op } from '../../common/protocol/constants.ts';
import { testChain } from '../../core/paxos/chain.test-helper.ts';
import type { Entry } from '../../core/paxos/entry.ts';
import type { Message } from '../../core/paxos/messages.ts';
import { Paxos } from '../../core/paxos/paxos.ts';
import { singleNodeOptions } from '../../core/paxos/single-node.test-helper.ts';
import { encodeWrite } from '../../core/state/commands.test-helper.ts';
import { Identities } from '../../core/state/identities.ts';
import type { ApplyOutcome } from '../../core/state/outcome.ts';
import { State } from '../../core/state/state.ts';
import type { PeerPort } from './peer-port.ts';
import { testReplica } from './replica.test-helper.ts';
import type { Replica } from './replica.ts';
import type { AttachedClient, SessionAttachment } from './sessions/attachment.ts';
import { SessionIdGenerator } from './sessions/session-ids.ts';
import { WatcherState } from './watches/watcher.ts';

type Done = (error: Error | null) => void;

/** A disk whose writes end by the next turn, or when the test says so. */
export class TestStore {
  automatic = true;
  isFull = false;
  /** What each write takes. */
  tookMs = 0;
  private waiting: Done[] = [];
  private readonly clock: SimClock;

  constructor(clock: SimClock) {
    this.clock = clock;
  }

  append(_entries: readonly Entry[], _decidedSlot: number, done: Done): void {
    this.take(done);
  }

  saveState(_state: unknown, done: Done): void {
    this.take(done);
  }

  adopt(_adoption: unknown, done: Done): void {
    this.take(done);
  }

  /** Completes the writes in flight. */
  finish(): void {
    for (const done of this.waiting.splice(0)) done(null);
  }

  private take(done: Done): void {
    if (this.automatic && this.tookMs > 0) this.clock.after(this.tookMs, () => done(null));
    else if (this.automatic) this.clock.afterTurn(() => done(null));
    else this.waiting.push(done);
  }
}

/** A connection that records its notifications. */
export class TestClient implements AttachedClient {
  readonly watched: WatcherState = new WatcherState();
  opening = 0;
  attachment: SessionAttachment | null = null;
  readonly told: string[] = [];

  onAttached(attachment: SessionAttachment | null): void {
    this.attachment = attachment;
    this.told.push(attachment === null ? 'refused' : 'attached');
  }

  onOutcome(outcome: ApplyOutcome): void {
    this.told.push(`reply ${outcome.sequence}`);
  }

  onBarrier(): void {
    this.told.push('barrier');
  }

  onLeaseConfirmed(): void {
    this.told.push('fresh');
  }

  onDetached(): void {
    this.told.push('detached');
  }

  readonly tenant = null;

  aclAllowsRead(): boolean {
    return true;
  }

  notify(): void {
    this.told.push('event');
  }
}

/** One replica of a group. */
interface Member {
  readonly replica: Replica;
  readonly store: TestStore;
  readonly state: State;
}

const TICK_MS = 20;
const HEARTBEAT_MS = 100;

/** Replicas that decide together, on one clock and a network without delay; links can be cut. */
export class TestGroup {
  readonly clock: SimClock = new SimClock();
  readonly members: Map<number, Member> = new Map();
  /** Replicas that stopped with a fatal error. */
  readonly fatal: [id: number, error: Error][] = [];
  readonly disputes: [id: number, slot: number | null][] = [];
  /** Replicas that get no ticks. They answer messages but initiate nothing. */
  readonly asleep: Set<number> = new Set();
  /** The messages that a replica queues, and when it flushes them. */
  onSend: (from: number, message: Message) => void = () => {};
  onFlush: (from: number) => void = () => {};
  /** `from>to` of links that lose everything. */
  private readonly cut = new Set<string>();

  private readonly retainBytes: number;

  constructor(count = 3, retainBytes = 1_000_000) {
    this.retainBytes = retainBytes;
    const ids = Array.from({ length: count }, (_, i) => i + 1);
    for (const id of ids) this.members.set(id, this.member(id, ids));
    // Skip the short timeout of the first election, so that normal timeouts apply.
    this.clock.advance(1_000);
  }

  replica(id: number): Replica {
    return this.get(id).replica;
  }

  store(id: number): TestStore {
    return this.get(id).store;
  }

  /** Runs until there is a leader, and returns its id. */
  leader(): number {
    for (let i = 0; i < 500; i++) {
      const ids = [...this.members.keys()].filter((id) => this.replica(id).isLeading);
      const [first] = ids;
      if (ids.length === 1 && first !== undefined && this.isCutOff(first) === false) return first;
      this.clock.advance(TICK_MS);
    }
    throw new Error('nobody leads');
  }

  /** The two that do not lead. */
  followers(): [number, number] {
    const leader = this.leader();
    return [...this.members.keys()].filter((id) => id !== leader) as [number, number];
  }

  /** Drops all messages on a link, in one direction or both. */
  cutLink(from: number, to: number): void {
    this.cut.add(`${from}>${to}`);
  }

  cutOff(id: number): void {
    for (const other of this.members.keys()) {
      if (other === id) continue;
      this.cutLink(id, other);
      this.cutLink(other, id);
    }
  }

  /** Restores both directions of a link, as new connections. */
  mend(a: number, b: number): void {
    this.cut.delete(`${a}>${b}`);
    this.cut.delete(`${b}>${a}`);
    this.replica(a).inbox.onConnected(b);
    this.replica(b).inbox.onConnected(a);
  }

  /** All links work again, and those that did not are new. */
  heal(): void {
    const links = [...this.cut].map((link) => link.split('>').map(Number) as [number, number]);
    this.cut.clear();
    for (const [from, to] of links) this.replica(from).inbox.onConnected(to);
    this.clock.settle();
  }

  /** A client with a session at that replica. */
  client(id: number, timeoutMs = 4_000): TestClient {
    const client = new TestClient();
    this.replica(id).openSession(client, timeoutMs, new Uint8Array(32));
    this.clock.advance(1);
    return client;
  }

  create(id: number, client: TestClient, path: string, data = ''): void {
    const body = encodeWrite({ opcode: Op.create, path, data, flags: 0 });
    const attachment = client.attachment as SessionAttachment;
    const { none } = Identities;
    this.replica(id).commands.write(attachment, Op.create, 1, none, viewOf(body), 0, body.length);
  }

  /** Whether that replica's tree has the node. */
  has(id: number, path: string): boolean {
    const bytes = new TextEncoder().encode(path);
    return this.get(id).state.find(bytes, 0, bytes.length) !== 0;
  }

  digest(id: number): string {
    const { digestHigh, digestLow } = this.get(id).state;
    return `${digestHigh}:${digestLow}`;
  }

  private get(id: number): Member {
    return this.members.get(id) as Member;
  }

  private isCutOff(id: number): boolean {
    return [...this.members.keys()].every(
      (other) => other === id || this.cut.has(`${id}>${other}`),
    );
  }

  private member(id: number, ids: readonly number[]): Member {
    const { clock } = this;
    const lone = singleNodeOptions(testChain);
    const voters = ids.map((voter) => ({ id: voter, weight: 1, group: 0 }));
    const quorums = { ...lone.state.configuration.quorums, voters };
    const configuration = { ...lone.state.configuration, quorums };
    const state = new State({ seed: [1, 2] });
    const store = new TestStore(clock);
    const options = {
      reconfigSyncMs: 1_500,
      serverId: id,
      state,
      paxos: new Paxos({
        ...lone,
        id,
        // The lowest id campaigns first.
        random: () => id,
        retainBytes: this.retainBytes,
        chunkBytes: 10_000,
        state: { ...lone.state, configuration },
      }),
      store,
      hasDiskSpace: () => !store.isFull,
      clock,
      sessionIds: new SessionIdGenerator(id, clock.wallMs()),
      firstNumber: id * 2 ** 32,
      tickTimeMs: 1_000,
      onFatal: (error) => {
        this.fatal.push([id, error]);
        this.cutOff(id);
      },
      onDispute: (slot) => this.disputes.push([id, slot]),
    };
    const replica = testReplica(options, this.port(id));
    const every = (periodMs: number, task: (stalledMs: number) => void): void => {
      let missedMs = 0;
      clock.every(periodMs, () => {
        missedMs += this.asleep.has(id) ? periodMs : 0;
        if (this.asleep.has(id)) return;
        task(missedMs);
        missedMs = 0;
      });
    };
    every(TICK_MS, (stalledMs) => replica.tick(stalledMs));
    every(HEARTBEAT_MS, () => replica.reportTouches());
    every(replica.expiry.intervalMs, (ms) => clock.afterTurn(() => replica.sweepSessions(ms)));
    return { replica, store, state };
  }

  private port(from: number): PeerPort {
    const deliver = (to: number, task: (replica: Replica) => void): void => {
      const isCut = (): boolean => this.cut.has(`${from}>${to}`);
      if (isCut()) return;
      this.clock.afterTurn(() => {
        if (!isCut()) task(this.replica(to));
      });
    };
    return {
      send: (to, message: Message) => {
        this.onSend(from, message);
        deliver(to, (replica) => replica.inbox.onMessage(from, message));
      },
      forward: (to, ballot, { number, commands }) => {
        const bytes = commands.written().slice();
        deliver(to, (replica) => replica.inbox.onForward(from, ballot, number, bytes));
      },
      relay: (to, ballot, origin, number, bytes) => {
        const copy = bytes.slice();
        deliver(to, (replica) => replica.inbox.onForward(origin, ballot, number, copy));
      },
      report: (to, ballot, report) => {
        const touches = report.touches.map(({ high, low }) => ({ high, low }));
        deliver(to, (replica) => replica.inbox.onReport(from, ballot, { ...report, touches }));
      },
      confirmReport: (to, confirmation) => {
        const heardMs = this.clock.monotonicMs();
        deliver(to, (replica) => replica.inbox.onConfirmation({ ...confirmation, heardMs }));
      },
      requestReadIndex: (to, ballot, number, isEndorsed) =>
        deliver(to, (replica) =>
          replica.inbox.onReadIndexRequest(from, ballot, number, isEndorsed),
        ),
      sendReadIndex: (to, number, slot) =>
        deliver(to, (replica) => replica.inbox.onReadIndex(number, slot)),
      sendDigests: (to, ballot, digests) => {
        const copy = [...digests];
        deliver(to, (replica) => replica.inbox.onDigests(from, ballot, copy));
      },
      sendDigestMismatch: (to, ballot, digest) =>
        deliver(to, (replica) => replica.inbox.onDigestMismatch(from, ballot, digest)),
      fetch: () => {},
      flush: () => this.onFlush(from),
    };
  }
}
