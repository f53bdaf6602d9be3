import { DecodeError, type Reader } from '../../base/reader.ts';
import type { Writer } from '../../base/writer.ts';
import type { Clock } from '../../io/clock.ts';
import type { Peer } from '../../io/network.ts';
import {
  type Configuration,
  decodeConfiguration,
  encodeConfiguration,
} from '../../paxos/configuration.ts';
import type { QuorumSpec } from '../../paxos/quorum.ts';
import { SERVERS_MAX } from '../../protocol/server-id.ts';
import { parseServerLine } from '../../protocol/server-line.ts';
import { isBound } from '../../state/membership.ts';
import { dial } from '../transport/dial.ts';
import { FrameType } from '../transport/frames.ts';
import { type Hello, ID_BYTES, Purpose, sameId, takeId } from '../transport/hello.ts';
import { NOT_READY, type PeerIo, type PeerListener } from '../transport/listener.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { CONTACT_MS_MAX, type CreationPolicy, mayCreate } from './creation.ts';
import { chooseSeed, decodeSeed, encodeSeed, type Seed } from './seeds.ts';
import { sameBootstrapText } from './wildcards.ts';

const ASK_EVERY_MS = 200;
/** Whoever hangs, or loses its power, behind a question that it has taken never ends it. */
const ANSWER_MS_MAX = 5_000;
/** What was heard longer ago may no longer hold. */
const NOTE_MS_MAX = 2_000;
/** Who has not answered by then may be down. */
const HEARD_BY_ALL_MS_MAX = 2_000;
/** Servers that are started together need not hear of each other's absence. */
const LOG_EVERY_ROUNDS = 10;

/** Who bears an id in an ensemble that exists. */
export interface KnownMember {
  readonly serverId: number;
  readonly identity: Uint8Array;
  readonly isVoter: boolean;
}

/** What a replica says of its ensemble to one that asks. */
export interface BootstrapNote {
  readonly identity: Uint8Array;
  /** The ensemble that it would found, as its configuration files have it. */
  readonly text: string;
  /** Null while there is no ensemble. */
  readonly ensemble: Ensemble | null;
  readonly seed?: Seed | undefined;
}

export interface Ensemble {
  readonly clusterId: Uint8Array;
  readonly members: readonly KnownMember[];
  /** The body of slot 1; null once it has been trimmed. */
  readonly genesis: Uint8Array | null;
  readonly founder: number;
  /**
   * Who decides, as far as the one who answers knows. Whoever enters begins with it: by its own
   * files it would be a voter, and together with others like it elect a leader of strangers.
   */
  readonly configuration: Configuration;
  /** Right after a take-over: what a preloaded server needs in place of the first snapshot. */
  readonly handoff?: Uint8Array | null;
}

/** How a blank replica comes to its ensemble. */
export type BootstrapResult =
  /** It creates the ensemble with these voters, itself included. */
  | {
      readonly kind: 'create';
      readonly identities: ReadonlyMap<number, Uint8Array>;
      readonly texts: readonly string[];
      readonly seeds: readonly Seed[];
    }
  | { readonly kind: 'enter'; readonly ensemble: Ensemble; readonly from: number };

/** Another replica bears this one's id: its disk was wiped, or its myid is wrong. */
export class ReplacedError extends Error {
  override readonly name = 'ReplacedError';
}

/** What is known against entering. */
interface IdentityConflict {
  /** Null: the leader is expected to resolve it. */
  readonly error: ReplacedError | null;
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
  /** Everyone that the configuration files name, this replica included. */
  readonly voters: readonly number[];
  readonly others: readonly PeerAddress[];
  /** If another replica has this id, wait for the leader to replace it instead of failing. */
  readonly awaitsReplacement?: boolean;
  readonly seed?: Seed | undefined;
  /** The voters with their weights and groups, for choosing among seeds. */
  readonly voterSpec: QuorumSpec;
}

/**
 * An ensemble forms only when every configured voter is reachable, blank, and would found the same
 * one; the voter with the lowest id then founds it, and the others enter. A blank replica that
 * meets an ensemble enters it if its id is free, or if the ensemble knows it by its identity. If
 * another replica bears its id it must not: what that one promised is not on this disk.
 */
export class EnsembleBootstrap {
  private readonly options: EnsembleBootstrapOptions;
  private readonly notes = new Map<
    number,
    { readonly note: BootstrapNote; readonly heardMs: number }
  >();
  /** Why others do not tell, as they say. */
  private readonly refusals = new Map<number, string>();
  private conflict: IdentityConflict | null = null;
  /** What was last said of why there is no ensemble yet. */
  private loggedReasons = '';
  private loggedSeedProblem = '';
  private rounds = 0;
  private readonly startedMs: number;
  /** Members of an existing ensemble that have dialled this server, and are not in its files. */
  private readonly unlisted = new Map<number, PeerAddress>();
  /** When a member of an existing ensemble last dialled this server. */
  private contactedMs = Number.NEGATIVE_INFINITY;
  private isOver = false;
  private stopAsking: () => void = () => {};
  /** Addresses where nobody was there to answer, or not in time. */
  private readonly dead = new Set<string>();
  /** Questions under way, by address. */
  private readonly asking = new Map<string, () => void>();
  private settle: (result: BootstrapResult | ReplacedError) => void = () => {};

  constructor(options: EnsembleBootstrapOptions) {
    this.options = options;
    this.startedMs = options.io.nowMs();
  }

  /** Asks everyone, again and again, until it is clear. */
  async enter(): Promise<BootstrapResult> {
    const { listener, clock, identity, text, seed } = this.options;
    const note = { identity, text, ensemble: null, seed };
    // Who asks has just been started, and who wants to talk belongs to an ensemble by now: both are
    // asked at once, for the next round may be a while away.
    serveBootstrap(
      listener,
      // Once it has chosen an ensemble, it must not be counted for another.
      () => (this.isOver ? null : note),
      ({ serverId }) => {
        if (!this.notes.has(serverId)) this.ask();
      },
    );
    listener.serve(Purpose.messages, (hello) => {
      this.noteMember(hello);
      this.ask();
      return NOT_READY;
    });
    const result = await new Promise<BootstrapResult | ReplacedError>((resolve) => {
      this.settle = resolve;
      this.stopAsking = clock.every(ASK_EVERY_MS, () => this.ask());
      this.ask();
    });
    this.stop();
    if (result instanceof ReplacedError) throw result;
    return result;
  }

  stop(): void {
    this.isOver = true;
    this.stopAsking();
    for (const end of this.asking.values()) end();
    this.asking.clear();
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
        if (!this.asking.has(key)) this.askOne(key, other.serverId, address);
      }
    }
    this.failOnceIdentityKnown();
    this.tryBootstrap();
  }

  private askOne(key: string, toServerId: number, address: Peer): void {
    const { io, clock, serverId, identity, line } = this.options;
    const purpose = Purpose.bootstrap;
    const hello: Hello = { purpose, clusterId: null, serverId, identity, toServerId, line };
    let stopWaiting = (): void => {};
    let reason = '';
    const done = (): void => {
      stopWaiting();
      this.asking.delete(key);
      if (reason === NOT_READY) this.dead.delete(key);
      else this.dead.add(key);
    };
    const handler = {
      onFrame: (type: number, payload: Reader) => {
        if (type === FrameType.bootstrap) this.hear(toServerId, decodeNote(payload));
        if (type !== FrameType.refused) return;
        reason = payload.ustring() ?? '';
        this.refusals.set(toServerId, reason);
      },
      onClose: done,
    };
    const end = dial(io, clock, address, hello, () => handler, done);
    stopWaiting = clock.after(ANSWER_MS_MAX, end);
    this.asking.set(key, () => {
      stopWaiting();
      end();
    });
  }

  private get unheard(): PeerAddress[] {
    return this.options.others.filter(({ serverId }) => !this.notes.has(serverId));
  }

  /** Of several addresses one may be dead, or quicker to refuse than its server is to answer. */
  private isAbsent({ serverId, addresses }: PeerAddress): boolean {
    return addresses.every((address) => this.dead.has(keyOf(serverId, address)));
  }

  /** Nobody can mend what he is not told. */
  private logWaitReason(): void {
    const { io, voters, serverId, text, listener } = this.options;
    const others = voters.filter((id) => id !== serverId);
    const silent = this.unheard
      .filter((other) => voters.includes(other.serverId) || !this.isAbsent(other))
      .map((other) => other.serverId);
    const unlike = others.filter(
      (id) => !sameBootstrapText(this.notes.get(id)?.note.text ?? text, text),
    );
    const refused = Object.fromEntries(this.refusals);
    const lacks = JSON.stringify([silent, unlike, refused]);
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
  }

  private hear(from: number, note: BootstrapNote): void {
    this.refusals.delete(from);
    this.notes.set(from, { note, heardMs: this.options.io.nowMs() });
    if (note.ensemble === null) this.tryBootstrap();
    else this.checkEnsemble(from, note.ensemble);
  }

  /** Who lags may not know that this replica has been let in: the latest configuration counts. */
  private checkEnsemble(from: number, ensemble: Ensemble): void {
    const { serverId, identity, io } = this.options;
    const { id: configurationId } = ensemble.configuration;
    if (configurationId > (this.conflict?.configurationId ?? 0)) {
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
      this.conflict = { error: waits ? null : replacedError(serverId), configurationId, sinceMs };
    }
    this.failOnceIdentityKnown();
  }

  /**
   * Ends only when all others have heard who this is. `quoll replace` takes the identity from the
   * leader: were the first answer enough, a leader that is further away than another member would
   * never hear it, however often this server is started.
   */
  private failOnceIdentityKnown(): void {
    const { conflict, notes } = this;
    if (conflict === null || conflict.error === null) return;
    const { others, io } = this.options;
    const isLate = io.nowMs() - conflict.sinceMs > HEARD_BY_ALL_MS_MAX;
    if (isLate || others.every((other) => notes.has(other.serverId))) this.settle(conflict.error);
  }

  /** The founder alone acts; the others wait until it has founded, and enter. */
  private tryBootstrap(): void {
    const { io, voters, others, serverId, identity, text } = this.options;
    const nowMs = io.nowMs();
    if (nowMs - this.contactedMs < CONTACT_MS_MAX) return;
    // An observer may be all that is left of the ensemble, and have the data: one that is there, or
    // is being started, has its say first.
    if (this.conflict !== null) return;
    if (this.unheard.some((other) => !this.isAbsent(other))) return;
    const identities = new Map([[serverId, identity]]);
    const texts: string[] = [];
    const unreachable = new Set(
      others.filter((one) => this.isAbsent(one)).map((one) => one.serverId),
    );
    for (const [id, { note, heardMs }] of this.notes) {
      if (nowMs - heardMs > NOTE_MS_MAX) continue;
      unreachable.delete(id);
      if (note.ensemble !== null || !sameBootstrapText(note.text, text)) continue;
      texts.push(note.text);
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
    const creates =
      seeds.size === 0 ? mayCreate(view, this.options) : this.hasNewestSeed(seeds, empty);
    if (creates) this.settle({ kind: 'create', identities, texts, seeds: [...seeds.values()] });
  }

  private seeds(): Map<number, Seed> {
    const { serverId, seed } = this.options;
    const seeds = new Map(seed === undefined ? [] : [[serverId, seed]]);
    for (const [id, { note }] of this.notes) if (note.seed !== undefined) seeds.set(id, note.seed);
    return seeds;
  }

  private hasNewestSeed(seeds: ReadonlyMap<number, Seed>, present: ReadonlySet<number>): boolean {
    const { io, voters, voterSpec, serverId } = this.options;
    if (!voters.every((id) => present.has(id))) return false;
    const choice = chooseSeed(seeds, voterSpec);
    if (typeof choice === 'string' && choice !== this.loggedSeedProblem) {
      this.loggedSeedProblem = choice;
      io.logger.error({ reason: choice }, 'bootstrap blocked: cannot choose the initial data');
    }
    return choice === serverId;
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

/** Answers those that ask, with what `note` says at that moment; null: they have to ask again. */
export function serveBootstrap(
  listener: PeerListener,
  note: () => BootstrapNote | null,
  onNonMember: (hello: Hello) => void = () => {},
): void {
  listener.serve(Purpose.bootstrap, (hello, frames) => {
    onNonMember(hello);
    const reply = note();
    if (reply === null) return NOT_READY;
    encodeNote(frames.begin(FrameType.bootstrap), reply);
    frames.end();
    return null;
  });
}

/**
 * ```
 * note := identity:16 text:ustring isThere:bool
 *         [clusterId:16 founder:i32 members:i32 (id:i32 identity:16 isVoter:bool)* genesis:buffer
 *          configuration [handoff:buffer]] [seed, only without an ensemble]
 * ```
 */
function encodeNote(writer: Writer, note: BootstrapNote): void {
  writer.raw(note.identity);
  writer.ustring(note.text);
  writer.bool(note.ensemble !== null);
  if (note.ensemble === null) {
    if (note.seed !== undefined) encodeSeed(writer, note.seed);
    return;
  }
  const { clusterId, founder, members, genesis, configuration, handoff } = note.ensemble;
  writer.raw(clusterId);
  writer.i32(founder);
  writer.i32(members.length);
  for (const { serverId, identity, isVoter } of members) {
    writer.i32(serverId);
    writer.raw(identity);
    writer.bool(isVoter);
  }
  writer.buffer(genesis);
  encodeConfiguration(writer, configuration);
  if (handoff != null) writer.buffer(handoff);
}

function decodeNote(reader: Reader): BootstrapNote {
  const identity = takeId(reader);
  const text = reader.ustring() ?? '';
  if (!reader.bool()) {
    const seed = reader.remaining > 0 ? decodeSeed(reader) : undefined;
    return { identity, text, ensemble: null, seed };
  }
  const clusterId = takeId(reader);
  const founder = reader.i32();
  const count = reader.i32();
  if (count < 0 || count * (ID_BYTES + 5) > reader.remaining) {
    throw new DecodeError(`${count} members`);
  }
  const members: KnownMember[] = [];
  for (let i = 0; i < count; i++) {
    members.push({ serverId: reader.i32(), identity: takeId(reader), isVoter: reader.bool() });
  }
  const genesis = reader.buffer();
  const configuration = decodeConfiguration(reader);
  const handoff = reader.remaining > 0 ? reader.buffer() : null;
  return {
    identity,
    text,
    ensemble: { clusterId, founder, members, genesis, configuration, handoff },
  };
}
