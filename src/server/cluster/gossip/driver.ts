import type { Anchor } from '../../../common/base/anchor.ts';
import { errorOf } from '../../../common/base/error-of.ts';
import { addressText } from '../../../common/base/format.ts';
import { Prng } from '../../../common/base/prng.ts';
import { sleep } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { checksIn, SCHEDULE } from '../../../common/io/schedule.ts';
import { type PeriodicTask, schedulerOf } from '../../../common/io/scheduler.ts';
import type { BroadcastEntry } from '../../../core/gossip/entry.ts';
import { Gossip } from '../../../core/gossip/gossip.ts';
import {
  type GossipMember,
  isRoot,
  type MemberId,
  type Meta,
} from '../../../core/gossip/member.ts';
import type { GossipEnvelope, Ping } from '../../../core/gossip/messages.ts';
import type { GossipOutput, MemberChange } from '../../../core/gossip/output.ts';
import type { ChainHash, Entry } from '../../../core/paxos/entry.ts';
import type { Flushable } from '../../replica/turn.ts';
import { parseAddress } from '../transport/address.ts';
import { type DeliveredEntry, fromCarried, hasValidHash } from './entries.ts';
import { LogPublisher } from './log-publisher.ts';
import type { GossipPorts, PortsOptions } from './ports.ts';

export const GOSSIP_TICK_MS: number = SCHEDULE.gossip.periodMs;
/** The longest wait for the leave announcement to spread. */
const LEAVE_TICKS_MAX = checksIn('gossip', 1_000);

/** Where the incarnation is kept. */
export interface Incarnations {
  /** Durably allocates an incarnation above any that this replica may have used. */
  next(): Promise<number>;
  save(incarnation: number): Promise<void>;
}

export interface DriverOptions extends PortsOptions {
  readonly chain: ChainHash;
  readonly incarnations: Incarnations;
  readonly probeBase?: number | undefined;
  /** Whether entries may be sent to this address. */
  readonly mayRead: (address: string) => boolean;
  /** This member's metadata, given the port that it listens on. */
  readonly metaAt: (port: number) => Meta;
  /** The last entry of the local log. */
  readonly anchor: () => Anchor;
  /** The next slots, each once and in order. */
  readonly onDeliveries: (entries: readonly DeliveredEntry[], after: Anchor) => void;
  /** No neighbour has the next slot any more, but this member has. */
  readonly onFetchFrom: (member: GossipMember) => void;
  readonly onChange: (change: MemberChange) => void;
  /** The driver has stopped after an internal error or a disk error. */
  readonly onFailed: (error: Error) => void;
}

/**
 * Connects the gossip core to packets, streams and timers. Gossip is advisory, so an error here
 * stops only the driver, never the server.
 */
export class GossipDriver implements Flushable {
  packetsReceived = 0;
  packetsSent = 0;
  readonly gossip: Gossip;
  readonly ports: GossipPorts;
  private readonly options: DriverOptions;
  private readonly publisher: LogPublisher;
  private readonly ticks: PeriodicTask;
  /** Time in which the core got no ticks, because of a stall or a save. */
  private missedMs = 0;
  /** The highest durable incarnation. `isSaving` is set while a higher one is being written. */
  private saved: number;
  private isSaving = false;
  private isStopped = false;
  /** The last ping that was sent as a packet. */
  private ping: { readonly message: Ping; readonly sentMs: number } | null = null;

  /** Starts gossiping. If it throws, the caller closes the ports. */
  constructor(options: DriverOptions, ports: GossipPorts) {
    const { id, clock, mayRead, chain, secrets, probeBase } = options;
    const { incarnation } = ports;
    const meta = options.metaAt(ports.socket.port);
    const anchor = options.anchor();
    const seed = secrets.randomBytes(4);
    const prng = new Prng(new DataView(seed.buffer, seed.byteOffset, 4).getUint32(0));
    this.options = options;
    this.ports = ports;
    this.saved = incarnation;
    this.publisher = new LogPublisher(anchor, isRoot(meta));
    this.gossip = new Gossip({
      id,
      incarnation,
      meta,
      anchor,
      hasValidHash: (entry) => hasValidHash(chain, entry),
      mayRead,
      random: () => prng.fraction(),
      probeBase,
    });
    // The keys may have been rotated while the ports were opening.
    ports.encryption.setKeys(options.keys());
    ports.bind({
      onPacket: (bytes, from) => this.onPacket(bytes, from),
      onFrame: ({ from, message }) => this.step((gossip) => gossip.receive(from, message, null)),
      onReceiving: () => this.ticks.wake(),
      keptAddresses: () => this.gossip.fedAddresses,
    });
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
    if (this.isStopped) return;
    this.isStopped = true;
    this.ticks.stop();
    await this.ports.close();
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

  /** Must be called for every decided entry in order, however it arrived. */
  announce(entry: Entry): void {
    if (!this.isStopped && this.publisher.announce(entry)) this.options.io.turn.add(this);
  }

  /** A long frame of the log is arriving by another route. */
  noteReceiving(): void {
    this.step((gossip) => gossip.noteReceiving());
  }

  /** Publishes this turn's announced entries as one batch. */
  flush(): void {
    this.step((gossip) => this.publisher.publish(gossip));
  }

  private get isTalking(): boolean {
    return !this.isStopped && this.gossip.size > 1 && !this.gossip.isQuiet;
  }

  private onPacket(bytes: Uint8Array, from: Peer): void {
    const { frames } = this.ports;
    if (this.isStopped || this.isSaving) return;
    this.packetsReceived += 1;
    const frame = frames.openPacket(bytes);
    if (frame === null) {
      this.options.io.refusalLog.note('gossip-dropped', from.host, { reason: frames.lastDrop });
      return;
    }
    if (frame.message.type === 'ack') this.timeAck(frame.from, frame.message.number);
    this.step((gossip) => gossip.receive(frame.from, frame.message, addressText(from)));
  }

  private timeAck(from: MemberId, number: number): void {
    const { ping } = this;
    if (ping?.message.target !== from || ping.message.number !== number) return;
    this.ping = null;
    this.gossip.noteRoundTrip(from, this.options.io.nowMs() - ping.sentMs);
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
      if (this.ports.streams.isReceiving) gossip.noteReceiving();
      // Tick after a stall too: on a starved machine every timer is late.
      gossip.tick();
    });
    if (missed === 0) this.sleepIfIdle();
  }

  private sleepIfIdle(): void {
    const idleTicks = this.isSaving || this.ports.streams.isReceiving ? 0 : this.gossip.idleTicks;
    // Work that is due between two shared wake-ups waits for the later one.
    this.ticks.sleep(idleTicks > 0 ? (idleTicks + 1) * GOSSIP_TICK_MS : 0);
  }

  private step(act: (gossip: Gossip) => void): void {
    if (this.isStopped) return;
    const { gossip } = this;
    let output: GossipOutput;
    try {
      gossip.skip(this.ticks.takeSkipped());
      act(gossip);
      if (this.ticks.isAsleep) this.sleepIfIdle();
      if (this.isSaving) return;
      if (gossip.incarnation > this.saved) {
        this.save(gossip.incarnation);
        return;
      }
      output = gossip.drain();
      for (const envelope of output.sends) this.send(envelope);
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
        this.ports.encryption.incarnation = incarnation;
        this.step(() => {});
      },
      (error: unknown) => this.fail(error),
    );
  }

  private send({ address, message, stream }: GossipEnvelope): void {
    const { streams, frames, socket } = this.ports;
    if (stream) {
      streams.send(address, message);
      return;
    }
    const to = parseAddress(address);
    const packet = to === null ? null : frames.packet(message);
    if (to === null || packet === null) return;
    this.packetsSent += 1;
    if (message.type === 'ping') this.ping = { message, sentMs: this.options.io.nowMs() };
    socket.send(to, packet);
  }

  private emit(gossip: Gossip, { changes, deliveries, fetchFrom }: GossipOutput): void {
    // A new member may be a candidate for a link.
    if (changes.length > 0) this.ticks.wake();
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
