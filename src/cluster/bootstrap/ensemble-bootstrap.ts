import { errorOf } from '../../base/error-of.ts';
import type { Clock } from '../../io/clock.ts';
import type { Peer } from '../../io/network.ts';
import type { QuorumSpec } from '../../paxos/quorum.ts';
import { SERVERS_MAX } from '../../protocol/server-id.ts';
import { parseServerLine } from '../../protocol/server-line.ts';
import { isBound } from '../../state/membership.ts';
import { Asker } from '../transport/ask.ts';
import { FrameType } from '../transport/frames.ts';
import { type Hello, Purpose, sameId } from '../transport/hello.ts';
import { NOT_READY, type PeerIo, type PeerListener } from '../transport/listener.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { type ArchiveView, covers } from './archive-view.ts';
import { Commitment } from './commitment.ts';
import {
  CONTACT_MS_MAX,
  type CreationGate,
  type CreationPolicy,
  type CreationView,
  mayCreate,
  type Origin,
} from './creation.ts';
import { type BootstrapNote, decodeNote, type Ensemble, serveBootstrap } from './note.ts';
import { chooseSeed, epochAfter, type Seed } from './seeds.ts';
import { type OwnText, sameBootstrapText } from './texts.ts';

const ASK_EVERY_MS = 200;
/** A peer that hangs or loses power after accepting a request never closes the connection. */
const ANSWER_MS_MAX = 5_000;
/** An older note may be outdated. */
const NOTE_MS_MAX = 2_000;
/** A peer that has not answered by then may be down. */
const HEARD_BY_ALL_MS_MAX = 2_000;
/** Avoids a warning for servers that are started together. */
const LOG_EVERY_ROUNDS = 10;

/** How an empty replica gets its ensemble. */
export type BootstrapResult =
  /** It creates the ensemble with these voters, itself included. */
  | {
      readonly kind: 'create';
      readonly identities: ReadonlyMap<number, Uint8Array>;
      readonly texts: readonly OwnText[];
      readonly seeds: readonly Seed[];
    }
  | { readonly kind: 'enter'; readonly ensemble: Ensemble; readonly from: number };

/** Another replica has this server's id: its disk was wiped, or its myid is wrong. */
export class ReplacedError extends Error {
  override readonly name = 'ReplacedError';
}

/** The ensemble has another identity for this server's id. */
interface IdentityConflict {
  /** Null: the leader is expected to resolve it. */
  readonly error: ReplacedError | null;
  readonly clusterId: Uint8Array;
  readonly configurationId: number;
  readonly sinceMs: number;
}

export interface EnsembleBootstrapOptions extends CreationPolicy {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly listener: PeerListener;
  readonly serverId: number;
  readonly identity: Uint8Array;
  readonly line: string;
  readonly text: string;
  /** The voters in the configuration files, this replica included. */
  readonly voters: readonly number[];
  readonly others: readonly PeerAddress[];
  /** If another replica has this id, wait for the leader to replace it instead of failing. */
  readonly awaitsReplacement?: boolean;
  readonly seed?: Seed | undefined;
  /** Durably gives up the right to cancel a take-over. Absent: there is none. */
  readonly commit?: (() => Promise<void>) | undefined;
  readonly gate?: CreationGate | null;
  /** The voters with their weights and groups, for choosing among seeds. */
  readonly voterSpec: QuorumSpec;
}

/**
 * An ensemble forms when every configured voter is reachable and empty, and has the same server
 * lines. The voter with the lowest id creates it, and the others join. An empty replica joins an
 * existing ensemble if its id is free or has its identity. If another replica has that id, it must
 * not join, because that replica's promises are not on this disk.
 */
export class EnsembleBootstrap {
  private readonly options: EnsembleBootstrapOptions;
  private readonly notes = new Map<
    number,
    { readonly note: BootstrapNote; readonly heardMs: number }
  >();
  /** The reason of each peer that has refused to answer. */
  private readonly refusals = new Map<number, string>();
  private conflict: IdentityConflict | null = null;
  /** The last logged reasons for waiting. */
  private loggedReasons = '';
  private loggedSeedProblem = '';
  /** The voters whose archives last kept this server from creating the ensemble. */
  private otherArchives: number[] = [];
  private rounds = 0;
  private readonly startedMs: number;
  /** Members of an existing ensemble that have dialled this server, and are not in its files. */
  private readonly unlisted = new Map<number, PeerAddress>();
  /** When a member of an existing ensemble last dialled this server. */
  private contactedMs = Number.NEGATIVE_INFINITY;
  private isOver = false;
  private stopAsking: () => void = () => {};
  /** Addresses whose last request has ended, unless with a server that is still starting. */
  private readonly dead = new Set<string>();
  /** Addresses with a request in flight. */
  private readonly asking = new Set<string>();
  /** Peers that have reached this server at the address that their files have for its id. */
  private readonly askedBy = new Set<number>();
  private readonly asker: Asker;
  private commitment: Commitment;
  private isCommitting = false;
  private settle: (result: BootstrapResult | Error) => void = () => {};

  constructor(options: EnsembleBootstrapOptions) {
    this.options = options;
    this.asker = new Asker(options.io, options.clock);
    this.startedMs = options.io.nowMs();
    this.commitment = options.commit === undefined ? Commitment.committed : Commitment.none;
  }

  /** Polls all peers until this server can create an ensemble or join one. */
  async enter(): Promise<BootstrapResult> {
    const { listener, clock, identity, text, seed } = this.options;
    const note = { identity, text, ensemble: null, seed };
    // A peer that asks has just started, and one that opens a consensus connection has an ensemble
    // by now. Both are asked at once instead of in the next round.
    serveBootstrap(
      listener,
      // Once it has chosen an ensemble, it must not be counted for another.
      () => (this.isOver ? null : { ...note, commitment: this.commitment, archive: this.archive }),
      ({ serverId }) => {
        this.askedBy.add(serverId);
        // So is a peer whose progress this server waits for.
        if (!this.notes.has(serverId) || this.commitmentOf(serverId) < this.commitment) this.ask();
      },
    );
    listener.serve(Purpose.messages, (hello) => {
      this.noteMember(hello);
      this.ask();
      return NOT_READY;
    });
    const result = await new Promise<BootstrapResult | Error>((resolve) => {
      this.settle = resolve;
      this.stopAsking = clock.every(ASK_EVERY_MS, () => this.ask());
      this.ask();
    });
    this.stop();
    if (result instanceof Error) throw result;
    return result;
  }

  stop(): void {
    this.isOver = true;
    this.stopAsking();
    this.asker.stop();
  }

  /** A member of an existing ensemble has dialled this server. */
  noteMember({ serverId, line: text }: Hello): void {
    const { io, others } = this.options;
    this.contactedMs = io.nowMs();
    const line = parseServerLine(text);
    if (typeof line === 'string' || this.unlisted.size >= SERVERS_MAX) return;
    if (others.some((other) => other.serverId === serverId)) return;
    if (!this.unlisted.has(serverId)) {
      io.logger.info({ server: serverId }, 'contacted by an existing ensemble; joining it');
    }
    const addresses = line.addresses.map(({ host, quorumPort: port }) => ({ host, port }));
    this.unlisted.set(serverId, { serverId, addresses, identity: null });
  }

  private ask(): void {
    if (this.isOver) return;
    if (++this.rounds % LOG_EVERY_ROUNDS === 0) this.logWaitReason();
    for (const other of [...this.options.others, ...this.unlisted.values()]) {
      for (const address of other.addresses) {
        const key = keyOf(other.serverId, address);
        if (!this.asking.has(key)) void this.askOne(key, other.serverId, address);
      }
    }
    this.failOnceIdentityKnown();
    this.tryBootstrap();
  }

  private async askOne(key: string, toServerId: number, address: Peer): Promise<void> {
    const { serverId, identity, line } = this.options;
    this.asking.add(key);
    const answer = await this.asker.ask(address, {
      hello: { purpose: Purpose.bootstrap, clusterId: null, serverId, identity, toServerId, line },
      replyType: FrameType.bootstrap,
      decode: decodeNote,
      timeoutMs: ANSWER_MS_MAX,
      isLong: true,
    });
    this.asking.delete(key);
    if (this.isOver) return;
    if (answer.kind === 'reply') this.hear(toServerId, answer.reply);
    if (answer.kind === 'refused') this.refusals.set(toServerId, answer.reason);
    if (answer.kind === 'refused' && answer.reason === NOT_READY) this.dead.delete(key);
    else this.dead.add(key);
  }

  private get unheard(): PeerAddress[] {
    return this.options.others.filter(({ serverId }) => !this.notes.has(serverId));
  }

  /** Waits for all addresses: a dead one may fail sooner than the server answers at another. */
  private isAbsent({ serverId, addresses }: PeerAddress): boolean {
    return addresses.every((address) => this.dead.has(keyOf(serverId, address)));
  }

  /** Logs the voters that are unreachable or have different server lines, whenever that changes. */
  private logWaitReason(): void {
    const { io, voters, serverId, text, listener } = this.options;
    const others = voters.filter((id) => id !== serverId);
    const silent = this.unheard
      .filter((other) => voters.includes(other.serverId) || !this.isAbsent(other))
      .map((other) => other.serverId);
    const unlike = others.filter(
      (id) => !sameBootstrapText(this.notes.get(id)?.note.text ?? text, text, [id, serverId]),
    );
    const refused = Object.fromEntries(this.refusals);
    const lacks = JSON.stringify([silent, unlike, refused, this.otherArchives]);
    if (lacks === this.loggedReasons) return;
    this.loggedReasons = lacks;
    if (silent.length > 0) {
      const why = this.refusals.size > 0 ? { refused } : {};
      // Each may wait for the others because its own name means 127.0.1.1 to it, as on Debian.
      const fields = { servers: silent, ...why, listensOn: listener.address };
      io.logger.warn(fields, 'bootstrap is waiting for unreachable servers');
    }
    if (unlike.length > 0) {
      const message =
        'bootstrap blocked: peers have different server lines, groups, weights or quorum sizes';
      io.logger.warn({ servers: unlike, here: text }, message);
    }
    if (this.otherArchives.length > 0) {
      const message = 'bootstrap is waiting for servers whose archive is unread or has other data';
      io.logger.warn({ servers: this.otherArchives }, message);
    }
  }

  private hear(from: number, note: BootstrapNote): void {
    this.refusals.delete(from);
    this.notes.set(from, { note, heardMs: this.options.io.nowMs() });
    if (note.ensemble === null) this.tryBootstrap();
    else this.checkEnsemble(from, note.ensemble);
  }

  /** The latest configuration counts: a lagging peer may not know of this replica's admission. */
  private checkEnsemble(from: number, ensemble: Ensemble): void {
    const { serverId, identity, io } = this.options;
    const { id: configurationId } = ensemble.configuration;
    const { clusterId } = ensemble;
    // A successor numbers its configurations from 1 again.
    const isOther = this.conflict !== null && !sameId(this.conflict.clusterId, clusterId);
    if (isOther || configurationId > (this.conflict?.configurationId ?? 0)) {
      const known = ensemble.members.find((member) => member.serverId === serverId);
      const { seed, voters } = this.options;
      const hasData = seed !== undefined && seed.kind !== 'spent' && voters.includes(serverId);
      // Entering discards the seed, which is safe only if the ensemble's creator has compared it.
      if (hasData && (known === undefined || !sameId(known.identity, identity))) {
        this.settle(unusedSeedError(seed, from));
        return;
      }
      if (known?.isVoter !== true || sameId(known.identity, identity)) {
        this.settle({ kind: 'enter', ensemble, from });
        return;
      }
      const sinceMs = this.conflict?.sinceMs ?? io.nowMs();
      const waits = this.options.awaitsReplacement === true || !isBound(known.identity);
      if (waits && this.conflict === null) logAwaitingAdmission(io, serverId);
      const error = waits ? null : replacedError(serverId);
      this.conflict = { error, clusterId, configurationId, sinceMs };
    }
    this.failOnceIdentityKnown();
  }

  /**
   * Fails only after all peers have seen this identity. `quoll replace` gets it from the leader,
   * which would never see it if another member always answered first.
   */
  private failOnceIdentityKnown(): void {
    const { conflict, notes } = this;
    if (conflict === null || conflict.error === null) return;
    const { others, io } = this.options;
    const isLate = io.nowMs() - conflict.sinceMs > HEARD_BY_ALL_MS_MAX;
    if (isLate || others.every((other) => notes.has(other.serverId))) this.settle(conflict.error);
  }

  /** Only the creator acts. The other servers wait for its ensemble, and join it. */
  private tryBootstrap(): void {
    const { io, voters, others, serverId, identity, text } = this.options;
    const nowMs = io.nowMs();
    if (nowMs - this.contactedMs < CONTACT_MS_MAX) return;
    // An observer may have the only remaining data, so one that runs or is starting must answer.
    if (this.conflict !== null) return;
    if (this.unheard.some((other) => !this.isAbsent(other))) return;
    const identities = new Map([[serverId, identity]]);
    const texts: OwnText[] = [];
    const unreachable = new Set(
      others.filter((one) => this.isAbsent(one)).map((one) => one.serverId),
    );
    for (const [id, { note, heardMs }] of this.notes) {
      if (nowMs - heardMs > NOTE_MS_MAX) continue;
      unreachable.delete(id);
      if (note.ensemble !== null || !sameBootstrapText(note.text, text, [id, serverId])) continue;
      // Another address for this id is a port mapping only if it leads here. Otherwise this server
      // has a wrong myid, and would take the place of the one that is there.
      if (!this.askedBy.has(id) && !sameBootstrapText(note.text, text, [id])) continue;
      texts.push({ serverId: id, text: note.text });
      if (voters.includes(id)) identities.set(id, note.identity);
    }
    const empty = new Set(identities.keys());
    const wasContacted = Number.isFinite(this.contactedMs);
    const view = {
      serverId,
      voters,
      empty,
      unreachable,
      wasContacted,
      waitedMs: nowMs - this.startedMs,
    };
    const seeds = this.seeds();
    if (this.creates(view, seeds))
      this.settle({ kind: 'create', identities, texts, seeds: [...seeds.values()] });
  }

  private creates(view: CreationView, seeds: ReadonlyMap<number, Seed>): boolean {
    const { gate, seed } = this.options;
    const hasData = [...seeds.values()].some(({ kind }) => kind !== 'spent');
    if (seeds.size > 0 && (hasData || gate?.mayRestore !== true)) {
      if (!this.createsFromSeed(seeds, view.empty)) return false;
      if (seed?.kind !== 'restore') return true;
      const isAllowed = gate?.allows('restore', true, epochAfter([...seeds.values()])) ?? true;
      return isAllowed && this.coversArchives('restore', view.empty);
    }
    const isCreator = mayCreate(view, this.options);
    // The others ask too, so that each of their logs says what the ensemble waits for.
    if (!isCreator && !view.voters.every((id) => view.empty.has(id))) return false;
    const origin = seeds.size === 0 ? 'empty' : 'lost';
    const isAllowed = gate?.allows(origin, isCreator) ?? true;
    return isAllowed && isCreator && this.coversArchives(origin, view.empty);
  }

  /** A take-over or an import does not depend on the archive. */
  private get archive(): ArchiveView {
    const { gate, seed } = this.options;
    return seed?.kind === 'take-over' || seed?.kind === 'import' ? [] : (gate?.view() ?? []);
  }

  private coversArchives(origin: Origin, present: ReadonlySet<number>): boolean {
    const own = this.archive;
    // In a restore by hand, the operator has chosen the point.
    const isCovered = (id: number): boolean =>
      covers(own, this.notes.get(id)?.note.archive ?? [], origin !== 'restore');
    this.otherArchives = [...present].filter((id) => !isCovered(id));
    return this.otherArchives.length === 0;
  }

  private seeds(): Map<number, Seed> {
    const { serverId, seed } = this.options;
    const seeds = new Map(seed === undefined ? [] : [[serverId, seed]]);
    for (const [id, { note }] of this.notes) if (note.seed !== undefined) seeds.set(id, note.seed);
    return seeds;
  }

  private createsFromSeed(seeds: ReadonlyMap<number, Seed>, present: ReadonlySet<number>): boolean {
    const { io, voters, voterSpec, serverId } = this.options;
    if (!voters.every((id) => present.has(id))) return false;
    const choice = chooseSeed(seeds, voterSpec);
    if (typeof choice === 'string' && choice !== this.loggedSeedProblem) {
      this.loggedSeedProblem = choice;
      io.logger.error({ reason: choice }, 'bootstrap blocked: cannot choose the initial data');
    }
    if (typeof choice === 'string') return false;
    this.advanceCommitment();
    return choice === serverId && this.haveAllReached(Commitment.committed);
  }

  private commitmentOf(id: number): Commitment {
    if (id === this.options.serverId) return this.commitment;
    return this.notes.get(id)?.note.commitment ?? Commitment.committed;
  }

  private haveAllReached(commitment: Commitment): boolean {
    return this.options.voters.every((id) => this.commitmentOf(id) >= commitment);
  }

  /** Each step ends with a round of requests, which makes the waiting peers ask in turn. */
  private advanceCommitment(): void {
    const { commit, clock } = this.options;
    if (commit === undefined || this.isCommitting) return;
    if (this.commitment === Commitment.none) {
      this.commitment = Commitment.agreed;
      clock.after(0, () => this.ask());
    }
    if (!this.haveAllReached(Commitment.agreed)) return;
    this.isCommitting = true;
    commit().then(
      () => {
        this.commitment = Commitment.committed;
        this.ask();
      },
      (error: unknown) => this.settle(errorOf(error)),
    );
  }
}

function keyOf(serverId: number, { host, port }: Peer): string {
  return `${serverId} ${host} ${port}`;
}

function logAwaitingAdmission({ logger }: PeerIo, server: number): void {
  const advice = `if this lasts, check myid and that the other voters have a leader, then run "quoll replace ${server}"`;
  logger.warn(
    { server, advice },
    'empty data directory: waiting for the leader to admit this server',
  );
}

function unusedSeedError({ kind }: Seed, peer: number): ReplacedError {
  return new ReplacedError(
    `cannot complete the ${kind}: server ${peer} already belongs to an ensemble. To join that ensemble, ` +
      "start with directories that contain only myid. To use this server's data, stop all servers and move their Quoll data away",
  );
}

function replacedError(serverId: number): ReplacedError {
  return new ReplacedError(
    `server ${serverId} has an empty data directory, but the ensemble knows it under another identity, whose votes ` +
      'are not on this disk, so it must not vote. If the old data is permanently lost, run ' +
      `"quoll replace ${serverId}" against a running member and restart this server`,
  );
}
