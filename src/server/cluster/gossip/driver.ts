import type { Anchor } from '../../../common/base/anchor.ts';
import { errorOf, hasSystemCode } from '../../../common/base/error-of.ts';
import { addressText } from '../../../common/base/format.ts';
import { Prng } from '../../../common/base/prng.ts';
import type { Ciphers } from '../../../common/io/ciphers.ts';
import { type Clock, sleep } from '../../../common/io/clock.ts';
import type { DatagramSocket, Datagrams } from '../../../common/io/datagrams.ts';
import type { Peer } from '../../../common/io/network.ts';
import { checksIn, SCHEDULE } from '../../../common/io/schedule.ts';
import { type PeriodicTask, schedulerOf } from '../../../common/io/scheduler.ts';
import type { Secrets } from '../../../common/io/secrets.ts';
import type { BroadcastEntry } from '../../../core/gossip/entry.ts';
import { Gossip } from '../../../core/gossip/gossip.ts';
import {
  type GossipMember,
  isRoot,
  type MemberId,
  type Meta,
} from '../../../core/gossip/member.ts';
import type { GossipEnvelope, Ping } from '../../../core/gossip/messages.ts';
import type { GossipOutput, MemberChange, MemberRow } from '../../../core/gossip/output.ts';
import type { ChainHash, Entry } from '../../../core/paxos/entry.ts';
import type { Flushable } from '../../replica/turn.ts';
import { parseAddress } from '../transport/address.ts';
import type { PeerIo } from '../transport/listener.ts';
import { GossipEncryption } from './encryption.ts';
import { type DeliveredEntry, fromCarried, hasValidHash } from './entries.ts';
import { GossipFrameCodec } from './frames.ts';
import { LogPublisher } from './log-publisher.ts';
import { GossipStreams } from './streams.ts';

export const GOSSIP_TICK_MS: number = SCHEDULE.gossip.periodMs;
/** How many ephemeral ports to try. */
const PORT_ATTEMPTS = 8;
/** The longest wait for the leave announcement to spread. */
const LEAVE_TICKS_MAX = checksIn('gossip', 1_000);

/** Where the incarnation is kept. */
export interface Incarnations {
  /** Durably allocates an incarnation above any that this replica may have used. */
  next(): Promise<number>;
  save(incarnation: number): Promise<void>;
}

export interface DriverOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly datagrams: Datagrams;
  readonly secrets: Secrets;
  /** Null where there is no encryption. */
  readonly ciphers: Ciphers | null;
  readonly chain: ChainHash;
  readonly incarnations: Incarnations;
  readonly probeBase?: number | undefined;
  readonly id: MemberId;
  readonly clusterId: Uint8Array;
  /** The address to listen on for packets and streams; undefined for all addresses. */
  readonly host: string | undefined;
  /** The port to listen on; 0 picks a free one. */
  readonly port: number;
  readonly keys: readonly Uint8Array[];
  /** Whether entries may be sent to this address. */
  readonly mayRead: (address: string) => boolean;
  /** This member's metadata, given the port that it listens on. */
  readonly metaAt: (port: number) => Meta;
  /** The last entry of the local log. */
  readonly anchor: Anchor;
  /** The next slots, each once and in order. */
  readonly onDeliveries: (entries: readonly DeliveredEntry[], after: Anchor) => void;
  /** No neighbour has the next slot any more, but this member has. */
  readonly onFetchFrom: (member: GossipMember) => void;
  readonly onChange: (change: MemberChange) => void;
  /** The driver has stopped after an internal error or a disk error. */
  readonly onFailed: (error: Error) => void;
}

/** The parts that exist only while the driver runs. */
interface Running {
  readonly gossip: Gossip;
  readonly frames: GossipFrameCodec;
  readonly encryption: GossipEncryption;
  readonly streams: GossipStreams;
  readonly socket: DatagramSocket;
}

/**
 * Connects the gossip core to packets, streams and timers. Gossip is advisory, so an error here
 * stops only the driver, never the server.
 */
export class GossipDriver implements Flushable {
  packetsReceived = 0;
  packetsSent = 0;
  private readonly options: DriverOptions;
  private readonly publisher: LogPublisher;
  private keys: readonly Uint8Array[];
  /** The core and its sockets, or null while the driver is not running. */
  private running: Running | null = null;
  private ticks: PeriodicTask | null = null;
  /** Time in which the core got no ticks, because of a stall or a save. */
  private missedMs = 0;
  /** The highest durable incarnation. `isSaving` is set while a higher one is being written. */
  private saved = 0;
  private isSaving = false;
  private isStopped = false;
  /** The last ping that was sent as a packet. */
  private ping: { readonly message: Ping; readonly sentMs: number } | null = null;

  constructor(options: DriverOptions) {
    this.options = options;
    this.keys = options.keys;
    this.publisher = new LogPublisher(options.anchor, isRoot(options.metaAt(options.port)));
  }

  /** Opens the ports and starts gossiping. Leaves nothing open if it fails. */
  async start(): Promise<void> {
    const { options } = this;
    const { io, clock, secrets, ciphers, id, clusterId, host, port } = options;
    const incarnation = await options.incarnations.next();
    this.saved = incarnation;
    const { checksums } = io;
    const encryption = new GossipEncryption({ ciphers, checksums, secrets, incarnation });
    encryption.setKeys(this.keys);
    const frames = new GossipFrameCodec({ id, clusterId, checksums, encryption });
    const streams = new GossipStreams({
      io,
      clock,
      secrets,
      frames,
      receive: ({ from, message }) => this.step((gossip) => gossip.receive(from, message, null)),
      keptAddresses: () => this.gossip?.fedAddresses ?? [],
      onReceiving: () => this.ticks?.wake(),
    });
    const socket = await this.open(streams, host, port);
    // The keys may have been rotated while the ports were opening.
    encryption.setKeys(this.keys);
    try {
      const gossip = this.newGossip(incarnation, socket.port);
      this.running = { gossip, frames, encryption, streams, socket };
    } catch (error) {
      await Promise.all([socket.close(), streams.close()]);
      throw error;
    }
    if (this.isStopped) {
      await this.stop();
      return;
    }
    this.ticks = schedulerOf(clock).start('gossip', (stalledMs) => this.tick(stalledMs));
  }

  /** Announces that this member leaves, waits up to a second for that to spread, and stops. */
  async leave(): Promise<void> {
    const { clock } = this.options;
    this.step((gossip) => gossip.leave());
    for (let ticks = 0; ticks < LEAVE_TICKS_MAX && this.isTalking; ticks++) {
      await sleep(clock, GOSSIP_TICK_MS);
    }
    await this.stop();
  }

  /** Stops immediately. */
  async stop(): Promise<void> {
    const { running } = this;
    this.isStopped = true;
    this.running = null;
    this.ticks?.stop();
    await Promise.all([running?.socket.close(), running?.streams.close()]);
  }

  join(seeds: readonly string[]): void {
    this.step((gossip) => gossip.join(seeds));
  }

  keepAsking(addresses: readonly string[]): void {
    this.step((gossip) => gossip.keepAsking(addresses));
  }

  setMeta(meta: Meta): void {
    this.publisher.setRoot(isRoot(meta));
    this.step((gossip) => gossip.setMeta(meta));
  }

  limitFanout(max: number): void {
    this.step((gossip) => gossip.limitFanout(max));
  }

  setKeys(keys: readonly Uint8Array[]): void {
    this.keys = keys;
    this.running?.encryption.setKeys(keys);
  }

  /** Must be called for every decided entry in order, however it arrived. */
  announce(entry: Entry): void {
    // Before the start, only track the position at which gossip will begin.
    if (this.running === null) this.publisher.reset(entry);
    else if (this.publisher.announce(entry)) this.options.io.turn.add(this);
  }

  /** A long frame of the log is arriving by another route. */
  noteReceiving(): void {
    this.step((gossip) => gossip.noteReceiving());
  }

  /** A snapshot was installed. */
  reset(anchor: Anchor): void {
    this.publisher.reset(anchor);
    this.step((gossip) => gossip.reset(anchor));
  }

  /** The known members, this one first. Empty unless the driver runs. */
  members(): MemberRow[] {
    return this.running?.gossip.rows ?? [];
  }

  find(id: MemberId): GossipMember | undefined {
    return this.running?.gossip.find(id);
  }

  get gossip(): Gossip | null {
    return this.running?.gossip ?? null;
  }

  get frames(): GossipFrameCodec | null {
    return this.running?.frames ?? null;
  }

  /** The port that it listens on; 0 before it starts. */
  get port(): number {
    return this.running?.socket.port ?? 0;
  }

  get streamCount(): number {
    return this.running?.streams.count ?? 0;
  }

  /** Publishes this turn's announced entries as one batch. */
  flush(): void {
    this.step((gossip) => this.publisher.publish(gossip));
  }

  private get isReceiving(): boolean {
    return this.running?.streams.isReceiving === true;
  }

  private get isTalking(): boolean {
    const gossip = this.running?.gossip;
    return gossip !== undefined && gossip.size > 1 && !gossip.isQuiet;
  }

  /** Packets and streams have the same port. */
  private async open(
    streams: GossipStreams,
    host: string | undefined,
    wanted: number,
  ): Promise<DatagramSocket> {
    for (let attempt = 1; ; attempt++) {
      const socket = await this.options.datagrams.open({ host, port: wanted }, (bytes, from) =>
        this.onPacket(bytes, from),
      );
      try {
        await streams.open(host, socket.port);
        return socket;
      } catch (error) {
        await socket.close();
        // A free UDP port may be in use for TCP.
        const isTaken = wanted === 0 && hasSystemCode(error, 'EADDRINUSE');
        if (!isTaken || attempt === PORT_ATTEMPTS) throw error;
      }
    }
  }

  private newGossip(incarnation: number, port: number): Gossip {
    const { id, metaAt, mayRead, chain, secrets } = this.options;
    const seed = secrets.randomBytes(4);
    const prng = new Prng(new DataView(seed.buffer, seed.byteOffset, 4).getUint32(0));
    const { anchor } = this.publisher;
    return new Gossip({
      id,
      incarnation,
      meta: metaAt(port),
      anchor,
      hasValidHash: (entry) => hasValidHash(chain, entry),
      mayRead,
      random: () => prng.fraction(),
      probeBase: this.options.probeBase,
    });
  }

  private onPacket(bytes: Uint8Array, from: Peer): void {
    const { running } = this;
    if (running === null || this.isSaving) return;
    this.packetsReceived += 1;
    const frame = running.frames.openPacket(bytes);
    if (frame === null) {
      this.options.io.refusalLog.note('gossip-dropped', from.host, {
        reason: running.frames.lastDrop,
      });
      return;
    }
    if (frame.message.type === 'ack') this.timeAck(frame.from, frame.message.number);
    this.step((gossip) => gossip.receive(frame.from, frame.message, addressText(from)));
  }

  private timeAck(from: MemberId, number: number): void {
    const { ping } = this;
    if (ping?.message.target !== from || ping.message.number !== number) return;
    this.ping = null;
    this.gossip?.noteRoundTrip(from, this.options.io.nowMs() - ping.sentMs);
  }

  /**
   * Reports missed ticks as one stall. Replaying them would make a slow process suspect healthy
   * members, whose replies are waiting in its sockets.
   */
  private tick(stalledMs: number): void {
    this.missedMs += stalledMs + (this.isSaving ? GOSSIP_TICK_MS : 0);
    if (this.isSaving) return;
    const missed = Math.round(this.missedMs / GOSSIP_TICK_MS);
    this.missedMs = 0;
    this.step((gossip) => {
      if (missed > 0) gossip.stalled(missed);
      if (this.isReceiving) gossip.noteReceiving();
      // Tick after a stall too: on a starved machine every timer is late.
      gossip.tick();
    });
    if (missed === 0) this.sleepIfIdle();
  }

  private sleepIfIdle(): void {
    const idleTicks = this.isSaving || this.isReceiving ? 0 : (this.gossip?.idleTicks ?? 0);
    // Work that is due between two shared wake-ups waits for the later one.
    this.ticks?.sleep(idleTicks > 0 ? (idleTicks + 1) * GOSSIP_TICK_MS : 0);
  }

  private step(act: (gossip: Gossip) => void): void {
    const { running } = this;
    if (running === null) return;
    const { gossip } = running;
    let output: GossipOutput;
    try {
      gossip.skip(this.ticks?.takeSkipped() ?? 0);
      act(gossip);
      if (this.ticks?.isAsleep === true) this.sleepIfIdle();
      if (this.isSaving) return;
      if (gossip.incarnation > this.saved) {
        this.save(gossip.incarnation);
        return;
      }
      output = gossip.drain();
      for (const envelope of output.sends) this.send(running, envelope);
    } catch (error) {
      this.fail(error);
      return;
    }
    this.emit(gossip, output);
  }

  /** Holds all output until the new incarnation is durable, so that a restart cannot reuse it. */
  private save(incarnation: number): void {
    this.isSaving = true;
    this.options.incarnations.save(incarnation).then(
      () => {
        this.isSaving = false;
        this.saved = incarnation;
        if (this.running !== null) this.running.encryption.incarnation = incarnation;
        this.step(() => {});
      },
      (error: unknown) => this.fail(error),
    );
  }

  private send(running: Running, { address, message, stream }: GossipEnvelope): void {
    if (stream) {
      running.streams.send(address, message);
      return;
    }
    const to = parseAddress(address);
    const packet = to === null ? null : running.frames.packet(message);
    if (to === null || packet === null) return;
    this.packetsSent += 1;
    if (message.type === 'ping') this.ping = { message, sentMs: this.options.io.nowMs() };
    running.socket.send(to, packet);
  }

  private emit(gossip: Gossip, { changes, deliveries, fetchFrom }: GossipOutput): void {
    // A new member may be a candidate for a link.
    if (changes.length > 0) this.ticks?.wake();
    if (changes.length > 0 && this.publisher.setReaders(hasReaders(gossip))) {
      this.options.io.turn.add(this);
    }
    for (const change of changes) this.options.onChange(change);
    this.deliver(deliveries);
    const source = fetchFrom === null ? undefined : gossip.find(fetchFrom);
    if (source !== undefined) this.options.onFetchFrom(source);
  }

  /** Delivers each contiguous run separately. The slots in a gap arrived by another route. */
  private deliver(deliveries: readonly BroadcastEntry[]): void {
    let run: DeliveredEntry[] = [];
    let after: Anchor | null = null;
    for (const carried of deliveries) {
      const entry = fromCarried(carried);
      if (entry === null) continue;
      const last = run.at(-1);
      if (after !== null && last?.slot !== entry.slot - 1) {
        this.options.onDeliveries(run, after);
        run = [];
        after = null;
      }
      after ??= { slot: entry.slot - 1, hash: carried.previous };
      run.push(entry);
    }
    const last = run.at(-1);
    if (after === null || last === undefined) return;
    this.publisher.delivered(last);
    this.options.onDeliveries(run, after);
  }

  private fail(error: unknown): void {
    if (this.isStopped) return;
    void this.stop();
    this.options.onFailed(errorOf(error));
  }
}

/** Whether any member receives the log by gossip. */
function hasReaders(gossip: Gossip): boolean {
  for (const { meta } of gossip.members) if (!isRoot(meta)) return true;
  return false;
}
