import type { Anchor } from '../../common/base/anchor.ts';
import { assert } from '../../common/base/assert.ts';
import type { Prng } from '../../common/base/prng.ts';
import type { AdaptiveTimeoutsOptions } from './adaptive-timeouts.ts';
import { type Ballot, compareBallots, NO_BALLOT, sameBallot } from './ballot.ts';
import { hashKey, testChain, testCrc } from './chain.test-helper.ts';
import { type Configuration, configurationIn } from './configuration.ts';
import { type Entry, EntryKind } from './entry.ts';
import { stateIn } from './hard-state.ts';
import type { Message } from './messages.ts';
import type { DiskWrite, PaxosOutput } from './output.ts';
import { Paxos, type PaxosOptions } from './paxos.ts';
import {
  ballotKey,
  check,
  checkAcknowledgement,
  checkChain,
  checkNothingGoesBack,
  checkPromise,
  checkStopSigns,
  type SafetyChecker,
} from './safety-checker.test-helper.ts';
import { StableStorage, tearAppend } from './stable-storage.test-helper.ts';

export interface PaxosNodeOptions {
  readonly heartbeatTicks: number;
  readonly electionTicks: number;
  readonly adaptiveTimeouts?: AdaptiveTimeoutsOptions;
  readonly retainBytes: number;
  readonly chunkBytes: number;
}

/** The points at which a planted bug can alter the core or its environment. */
export interface Hooks {
  /** The core to run; a subclass that is broken on purpose. */
  readonly create: (options: PaxosOptions) => Paxos;
  /** Returning true reports the write to the core as durable before it is. */
  readonly writtenEarly: (write: DiskWrite) => boolean;
  /** What reaches the disk. */
  readonly persist: (write: DiskWrite, storage: StableStorage) => DiskWrite;
  /** What a crash leaves of the write in flight. */
  readonly tear: (write: DiskWrite, prng: Prng, storage: StableStorage) => DiskWrite | null;
  /** What a restart finds. */
  readonly recover: (storage: StableStorage) => void;
  /** What arrives. */
  readonly deliver: (message: Message, member: PaxosNode) => Message | null;
}

export const HONEST: Hooks = {
  create: (options) => new Paxos(options),
  writtenEarly: () => false,
  persist: (write) => write,
  tear: tearAppend,
  recover: () => {},
  deliver: (message) => message,
};

/** A linearizable read that waits for a quorum to confirm the leader. */
interface PendingRead {
  readonly probe: number;
  readonly ballot: Ballot;
  /** The highest slot that any replica knew to be decided when the read began. */
  readonly floor: number;
  readonly index: number;
}

/** A replica's environment, which `PaxosCluster` implements. */
export interface World {
  readonly checker: SafetyChecker;
  readonly prng: Prng;
  send(from: number, to: number, message: Message): void;
  fetch(to: number, from: number): void;
  /** The highest slot that any replica knows to be decided. */
  decidedAnywhere(): number;
  leads(id: number, configurationId: number, ballot: Ballot): void;
}

/** One replica: a core, its disk, and the loop that performs the core's actions. */
export class PaxosNode {
  readonly id: number;
  readonly storage: StableStorage;
  paxos: Paxos | null = null;
  /** Applied by this incarnation up to here. */
  applied = 0;
  /** This incarnation has been allowed to apply entries before they are durable here. */
  private hasRunAhead = false;
  /** A paused process keeps its state and does nothing. */
  isPaused = false;
  private readonly world: World;
  private readonly options: PaxosNodeOptions;
  private readonly hooks: Hooks;
  private writesDurable = 0;
  private checkedDecided = 0;
  private promisedOut: Ballot = NO_BALLOT;
  private acknowledged: { readonly ballot: Ballot; readonly at: Anchor } | null = null;
  private reads: PendingRead[] = [];
  private proposals = 0;

  constructor(
    id: number,
    genesis: Configuration,
    options: PaxosNodeOptions,
    world: World,
    hooks: Hooks,
  ) {
    this.id = id;
    this.storage = new StableStorage(genesis);
    this.options = options;
    this.world = world;
    this.hooks = hooks;
  }

  get isUp(): boolean {
    return this.paxos !== null;
  }

  get isRunning(): boolean {
    return this.paxos !== null && !this.isPaused;
  }

  /** The last applied slot that a snapshot or a fetch may include. */
  get stored(): number {
    return this.hasRunAhead ? (this.paxos as Paxos).status.storedSlot : this.applied;
  }

  runAhead(isAllowed: boolean): void {
    this.hasRunAhead = true;
    this.step((paxos) => paxos.runAhead(isAllowed));
  }

  /** The state on its disk. */
  get configurationId(): number {
    return this.storage.state.configuration.id;
  }

  /** Recovers from the disk, with a random prefix of the decided entries applied. */
  start({ isBarred = false }: { readonly isBarred?: boolean } = {}): void {
    const { storage, world, options, hooks } = this;
    hooks.recover(storage);
    const { base } = storage;
    const slot = base.slot + world.prng.below(storage.decidedHint - base.slot + 1);
    const applied = storage.at(slot) as Anchor;
    this.writesDurable = 0;
    this.applied = this.checkedDecided = slot;
    this.isPaused = this.hasRunAhead = false;
    this.reads = [];
    this.checkRecovered();
    this.paxos = hooks.create({
      id: this.id,
      chain: testChain,
      crc: testCrc,
      random: (below) => world.prng.below(below),
      ...options,
      // The snapshot may have become durable before the state that it leads to.
      state: stateIn(storage.baseConfiguration, storage.state),
      applied: { slot, hash: applied.hash },
      entries: storage.behind(slot),
      isCorrupt: storage.isCorrupt,
      lacksStopSign: this.lacksStopSign(slot),
      isBarred,
      onStuck: () => {},
    });
    this.step(() => {});
  }

  private lacksStopSign(applied: number): boolean {
    const { storage, world } = this;
    const reached = storage.behind(applied).filter(({ kind }) => kind === EntryKind.configuration);
    const ids = reached.map(({ body }) => configurationIn(body).id);
    const known = world.checker.configurationBehind(applied).id;
    return Math.max(known, ...ids) < storage.state.configuration.id;
  }

  /** Paxos Made Simple, section 2.5: an acceptor remembers what it said, whatever happens. */
  private checkRecovered(): void {
    const { storage, acknowledged } = this;
    const { state } = storage;
    check(
      compareBallots(state.promised, this.promisedOut) >= 0,
      'a promise outlives a crash',
      `${this.id} promised ${ballotKey(this.promisedOut)}`,
    );
    if (acknowledged === null || storage.isCorrupt) return;
    if (!sameBallot(state.accepted, acknowledged.ballot)) return;
    const { slot, hash } = acknowledged.at;
    const own = storage.at(slot);
    check(
      slot < storage.base.slot || (own !== null && hashKey(own.hash) === hashKey(hash)),
      'an acceptance outlives a crash',
      `${this.id} accepted slot ${slot} under ${ballotKey(acknowledged.ballot)}`,
    );
  }

  crash(): void {
    this.applied = this.stored;
    this.hasRunAhead = false;
    this.paxos = null;
    const { storage } = this;
    const before = this.mark();
    for (const write of storage.crash(this.world.prng, this.hooks.tear)) {
      this.becameDurable(write, before);
    }
  }

  /** Replaces a crashed replica's disk with an earlier copy, which breaks what it has said. */
  restore(copy: StableStorage): void {
    Object.assign(this.storage, copy);
    this.promisedOut = NO_BALLOT;
    this.acknowledged = null;
  }

  /** Runs one event through the core and carries out what follows from it. */
  step(event: (paxos: Paxos) => void): void {
    const { paxos } = this;
    if (paxos === null) return;
    event(paxos);
    this.carryOut(paxos.drain());
    this.checkLeadership(paxos);
    this.checkDecided(paxos);
    this.checkReads(paxos);
    if (this.hasRunAhead) this.checkStored(paxos);
  }

  /** Snapshots, fetches and the watermark all rely on the disk having the chosen log this far. */
  private checkStored(paxos: Paxos): void {
    const slot = Math.max(paxos.status.storedSlot, paxos.status.watermark?.slot ?? 0);
    if (slot <= this.storage.base.slot) return;
    const own = this.storage.at(slot);
    const isThere = own !== null && this.world.checker.isChosen(own);
    check(isThere, 'stored only what is durable', `${this.id}: slot ${slot}`);
  }

  private carryOut(output: PaxosOutput): void {
    let early = 0;
    for (const write of output.writes) {
      if (this.hooks.writtenEarly(write)) early++;
      this.storage.queue.push(this.hooks.persist(write, this.storage));
    }
    for (const { to, message } of output.sends) {
      this.checkSaid(message);
      this.world.send(this.id, to, message);
    }
    for (const entry of output.decided) this.apply(entry);
    assert(
      (output.corruptFrom ?? output.corruptSlot) === null,
      'intact entries were reported as corrupt',
    );
    if (output.fetchFrom !== null) this.world.fetch(this.id, output.fetchFrom);
    this.writesDurable += early;
    if (early > 0) this.step((paxos) => paxos.written(this.writesDurable));
  }

  private apply(entry: Entry): void {
    const { checker } = this.world;
    check(entry.slot === this.applied + 1, 'applied in order', `${this.id}: slot ${entry.slot}`);
    check(checker.isChosen(entry), 'applied only what is chosen', `${this.id}: slot ${entry.slot}`);
    this.applied = entry.slot;
  }

  private checkSaid(message: Message): void {
    const { id, storage } = this;
    if (message.type === 'promise' || message.type === 'prepare') {
      checkPromise(id, message.ballot, storage);
      if (compareBallots(message.ballot, this.promisedOut) > 0) this.promisedOut = message.ballot;
    } else if (message.type === 'accepted') {
      checkAcknowledgement(id, message, storage);
      this.acknowledged = { ballot: message.ballot, at: message };
    }
  }

  /** "At most one proposer per ballot": Paxos Made Simple, section 2.2, distinct numbers. */
  private checkLeadership(paxos: Paxos): void {
    if (paxos.status.role !== 'leader') return;
    this.world.leads(this.id, paxos.status.configuration.id, paxos.status.ballot);
  }

  /** Paxos Made Simple, section 2.1: a replica learns only values that are chosen. */
  private checkDecided(paxos: Paxos): void {
    const { checker } = this.world;
    for (let slot = this.checkedDecided + 1; slot <= paxos.status.decidedSlot; slot++) {
      const hash = paxos.status.hashAt(slot);
      if (hash === null) continue;
      check(checker.isChosen({ slot, hash }), 'decided only what is chosen', `${this.id}: ${slot}`);
    }
    this.checkedDecided = Math.max(this.checkedDecided, paxos.status.decidedSlot);
  }

  /** Completes the oldest write, and reports it to the core. */
  completeWrite(): void {
    const { storage } = this;
    if (storage.queue.length === 0) return;
    const before = this.mark();
    const write = storage.complete();
    this.becameDurable(write, before);
    if (this.hooks.writtenEarly(write)) return;
    this.step((paxos) => paxos.written(++this.writesDurable));
  }

  private mark() {
    const { promised, accepted, configuration } = this.storage.state;
    return { promised, accepted, configurationId: configuration.id };
  }

  private becameDurable(write: DiskWrite, before: ReturnType<PaxosNode['mark']>): void {
    const { id, storage } = this;
    const { checker } = this.world;
    checkNothingGoesBack(id, before, storage);
    if (write.kind !== 'state') {
      const from = write.kind === 'adopt' ? write.fromSlot : (write.entries[0]?.slot ?? 0);
      checkChain(id, storage, Math.max(from, storage.base.slot + 1));
      check(from > this.stored, 'what is decided never changes', `${id} cut at ${from}`);
      this.checkCut(write, before.accepted, from);
    }
    const { state } = storage;
    const isSame =
      sameBallot(before.accepted, state.accepted) &&
      before.configurationId === state.configuration.id;
    const fresh = write.kind === 'state' ? [] : write.entries;
    checker.accepted(id, state, isSame ? fresh : storage.entries);
    checkStopSigns(id, storage, checker);
  }

  /** Under one ballot, an accepted entry may be replaced only by a chosen one. */
  private checkCut(write: DiskWrite, accepted: Ballot, from: number): void {
    const { acknowledged, storage } = this;
    if (write.kind !== 'adopt' || acknowledged === null || acknowledged.at.slot < from) return;
    if (!sameBallot(acknowledged.ballot, accepted)) return;
    if (!sameBallot(accepted, storage.state.accepted)) return;
    const [first] = write.entries;
    check(
      first !== undefined && this.world.checker.isChosen(first),
      'an accepted entry stays',
      `${this.id} cut at ${from}`,
    );
    this.acknowledged = null;
  }

  /** A linearizable read: its index, and the floor that it must not miss. */
  askToRead(): void {
    this.step((paxos) => {
      if (!paxos.status.isOpen) return;
      this.reads.push({
        probe: paxos.confirm(),
        ballot: paxos.status.ballot,
        floor: this.world.decidedAnywhere(),
        index: paxos.status.readIndex,
      });
    });
  }

  /** The Raft dissertation, section 6.4: a read sees what was decided before it began. */
  private checkReads(paxos: Paxos): void {
    if (this.reads.length === 0) return;
    if (paxos.status.role !== 'leader') this.reads = [];
    const due = this.reads.filter(({ probe }) => probe <= paxos.status.confirmedProbe);
    this.reads = this.reads.filter(({ probe }) => probe > paxos.status.confirmedProbe);
    for (const { ballot, index, floor } of due) {
      if (!sameBallot(ballot, paxos.status.ballot)) continue;
      check(index >= floor, 'linearizable reads', `${this.id} reads at ${index}, not ${floor}`);
    }
  }

  /** Replaces the log with a snapshot whose entry the log does not have. */
  install(anchor: Anchor, configuration: Configuration): void {
    const own = this.storage.at(anchor.slot);
    // Entries accepted after a different entry than the chosen one can no longer be chosen.
    if (own !== null && hashKey(own.hash) !== hashKey(anchor.hash)) this.acknowledged = null;
    this.storage.install(anchor, configuration);
    this.applied = anchor.slot;
    this.step((paxos) => paxos.installed(anchor, configuration));
  }

  receive(from: number, message: Message): void {
    if (!this.isRunning) return;
    const delivered = this.hooks.deliver(message, this);
    if (delivered !== null) this.step((paxos) => paxos.receive(from, delivered));
  }

  /** Proposes what a replica would: its opening when due, else a batch. */
  propose(): number | null {
    const { paxos } = this;
    if (paxos === null || (!paxos.status.wantsOpening && !paxos.status.isOpen)) return null;
    const kind = paxos.status.wantsOpening ? EntryKind.opening : EntryKind.batch;
    const n = ++this.proposals;
    let slot = 0;
    this.step((core) => {
      slot = core.propose(kind, Uint8Array.of(this.id, n & 255, (n >> 8) & 255));
    });
    return slot;
  }
}
