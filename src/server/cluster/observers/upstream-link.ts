import type { Anchor } from '../../../common/base/anchor.ts';
import type { Reader } from '../../../common/base/reader.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { serverOfTag } from '../../../common/protocol/server-id.ts';
import type { SessionReport } from '../../../core/liveness/messages.ts';
import { type Ballot, NO_BALLOT } from '../../../core/paxos/ballot.ts';
import type { Chunk } from '../../replica/pipeline/outbox.ts';
import { dialLink } from '../transport/dial-link.ts';
import { inFrames, putReport, takeBallot } from '../transport/fields.ts';
import { type FrameHandler, type FrameStream, FrameType } from '../transport/frames.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import { noteRefusedBy, type PeerIo } from '../transport/listener.ts';
import { OutageEndDetector } from '../transport/outage.ts';
import type { PeerAddress } from '../transport/peers.ts';

/** Events of an observer's link. */
export interface UpstreamListener {
  onWelcome(link: UpstreamLink): void;
  /** The member was unreachable, rejected the observer, or disconnected. */
  onGone(link: UpstreamLink): void;
  /** The network has returned after an outage, but TCP may keep the link waiting. */
  onOutageEnded(link: UpstreamLink): void;
  onRelayEpoch(link: UpstreamLink): void;
  onReadIndex(link: UpstreamLink, number: number, slot: number): void;
  /** A probe of the path has been answered. */
  onProbe(link: UpstreamLink, number: number): void;
  /** Any frame that does not concern the link itself. */
  onNews(link: UpstreamLink, type: number, payload: Reader): void;
}

/** An observer's connection to one member, from the first attempt to its end. */
export class UpstreamLink implements FrameHandler {
  readonly member: PeerAddress;
  readonly attempt: number;
  readonly path: PathProbes = new PathProbes();
  /** An upper bound of the round trip to the member, once it has sent its welcome. */
  roundTripMs = 0;
  /** The commands and entries that it has carried, behind which probes may have waited. */
  loadBytes = 0;
  isOver = false;
  /** The member is silent, and only a raised limit keeps the link open. */
  isOverdue = false;
  /** The member is sending decided entries. */
  isFed = false;
  /** The member has reported that too few voters have disk space. */
  isQuorumFull = false;
  /**
   * The epoch of the member's relay. Sent with every request for the leader. 0 until the member has
   * announced one.
   */
  relayEpoch = 0;
  leaderId: number | null = null;
  /** The member's last decided slot. Null until it has reported one. */
  decidedSlot: number | null = null;
  /** The search for a write that the member lacks. It is due again after each keepalive. */
  writeSearch: 'due' | 'running' | 'done' = 'due';
  ballot: Ballot = NO_BALLOT;
  frames: FrameStream | null = null;
  private readonly io: PeerIo;
  private readonly address: Peer;
  private readonly listener: UpstreamListener | null;
  private refusal: string | null = null;
  private greetedAtMs = 0;
  private outages: OutageEndDetector | null = null;
  private readonly end: () => void;

  constructor(options: {
    readonly io: PeerIo;
    readonly clock: Clock;
    readonly member: PeerAddress;
    readonly hello: Omit<Hello, 'purpose' | 'toServerId'>;
    /** Null for a trial link, which only measures the path. */
    readonly listener: UpstreamListener | null;
    /** Which of the member's addresses is tried. */
    readonly attempt: number;
    /** The TCP connection or a handshake has completed. */
    readonly onProgress: () => void;
  }) {
    const { io, clock, member, listener, attempt, onProgress } = options;
    this.io = io;
    this.member = member;
    this.attempt = attempt;
    this.listener = listener;
    const { serverId: toServerId, addresses } = member;
    const address = addresses[attempt % addresses.length] ?? { host: '', port: 0 };
    this.address = address;
    const purpose = Purpose.observing;
    const hello = { ...options.hello, purpose, toServerId };
    const taken = (frames: FrameStream): FrameHandler => {
      this.frames = frames;
      this.greetedAtMs = io.nowMs();
      onProgress();
      const silenceMs = io.timeouts.configured.upstreamSilence.normalMs;
      const onReturned = (): void => listener?.onOutageEnded(this);
      this.outages = new OutageEndDetector({
        io,
        clock,
        address,
        hello,
        frames,
        silenceMs,
        onReturned,
      });
      return this;
    };
    this.end = dialLink(io, clock, address, hello, taken, () => this.over(), {
      onHandshake: onProgress,
    });
  }

  close(): void {
    this.isOver = true;
    this.end();
  }

  /** Closes the connection if the member has been silent for too long. */
  listen(nowMs: number): void {
    const { frames } = this;
    if (frames === null) return;
    const { timeouts } = this.io;
    const silentMs = nowMs - frames.heardMs;
    this.isOverdue = silentMs > timeouts.configured.upstreamSilence.normalMs;
    if (timeouts.hasExpired('upstreamSilence', this.member.serverId, silentMs))
      frames.drop('peer-silent', { server: this.member.serverId });
    else this.outages?.check(nowMs);
  }

  /** Sends a keepalive. */
  sign(): void {
    this.frames?.begin(FrameType.alive);
    this.frames?.end();
  }

  /** Subscribes to the decided entries after `slot`. */
  follow(slot: number): void {
    if (this.frames === null) return;
    this.isFed = true;
    this.frames.begin(FrameType.follow).f64(slot);
    this.frames.end();
  }

  /** Unsubscribes, because the entries arrive by gossip or would delay a probe. */
  rest(): void {
    this.isFed = false;
    this.frames?.begin(FrameType.pauseEntries);
    this.frames?.end();
  }

  /** Requests the slots after `from`, up to `to`, once. */
  pull(from: number, to: number): void {
    if (this.frames === null) return;
    const writer = this.frames.begin(FrameType.pull);
    writer.f64(from);
    writer.f64(to);
    this.frames.end();
  }

  /**
   * Names a write that the member has not decided. It follows a request for no slots, because
   * that is where members of version 0.11.0 read it.
   */
  reportWrite({ slot, hash }: Anchor): void {
    if (this.frames === null) return;
    const writer = this.frames.begin(FrameType.pull);
    for (const value of [0, 0, slot]) writer.f64(value);
    writer.raw(hash);
    this.frames.end();
  }

  forward({ number, commands }: Chunk): void {
    if (this.frames === null) return;
    this.loadBytes += commands.at;
    const writer = this.frames.begin(FrameType.chunk);
    writer.f64(this.relayEpoch);
    writer.f64(number);
    writer.raw(commands.bytes, 0, commands.at);
    this.frames.end();
  }

  report(report: SessionReport): void {
    const { frames, relayEpoch } = this;
    if (frames === null) return;
    for (const part of inFrames(report)) {
      const writer = frames.begin(FrameType.touches);
      writer.f64(relayEpoch);
      putReport(writer, part);
      frames.end();
    }
  }

  probe(): void {
    if (this.leaderId !== null) this.requestReadIndex(this.path.begin(this.io.nowMs()));
  }

  requestReadIndex(number: number): void {
    if (this.frames === null) return;
    const writer = this.frames.begin(FrameType.observerReadIndex);
    writer.f64(this.relayEpoch);
    writer.f64(number);
    this.frames.end();
  }

  onFrame(type: number, payload: Reader): void {
    switch (type) {
      case FrameType.refused:
        this.refusal = payload.ustring() ?? '';
        this.frames?.destroy();
        return;
      case FrameType.welcome:
        this.roundTripMs = this.io.nowMs() - this.greetedAtMs;
        this.listener?.onWelcome(this);
        return;
      case FrameType.packedReports:
        return;
      case FrameType.relayEpoch:
        this.takeRelayEpoch(payload);
        return;
      case FrameType.readIndex:
        this.takeReadIndex(payload.f64(), payload.f64());
        return;
      default:
        if (type === FrameType.entries) this.loadBytes += payload.remaining;
        this.listener?.onNews(this, type, payload);
    }
  }

  onClose(): void {
    this.frames = null;
    this.outages?.stop();
    this.over();
  }

  private takeReadIndex(number: number, slot: number): void {
    if (number >= 0) {
      this.listener?.onReadIndex(this, number, slot);
      return;
    }
    this.path.answered(number, this.io.nowMs());
    this.roundTripMs = Math.min(this.roundTripMs, this.path.ms);
    this.listener?.onProbe(this, number);
  }

  private takeRelayEpoch(payload: Reader): void {
    this.relayEpoch = payload.f64();
    this.leaderId = serverOfTag(payload.i32() >>> 0);
    this.ballot = takeBallot(payload);
    this.listener?.onRelayEpoch(this);
  }

  private over(): void {
    if (this.isOver) return;
    this.isOver = true;
    const { serverId } = this.member;
    const { refusal } = this;
    if (refusal !== null && this.listener !== null)
      noteRefusedBy(this.io, this.address, serverId, refusal);
    this.listener?.onGone(this);
  }
}

/**
 * Times the path to the leader with read index requests, which take the way of a write and which
 * every version answers. Their numbers are negative, unlike those of the observer's replica.
 */
export class PathProbes {
  /** The shortest round trip, and the number of answers, since `clear`. */
  ms: number = Number.POSITIVE_INFINITY;
  count = 0;
  /** The number of the latest request. Each is lower than the one before. */
  lastNumber = 0;
  private readonly sentAtMs = new Map<number, number>();

  clear(): void {
    this.ms = Number.POSITIVE_INFINITY;
    this.count = 0;
    this.sentAtMs.clear();
  }

  /** Returns the number of the request. */
  begin(nowMs: number): number {
    this.sentAtMs.set(--this.lastNumber, nowMs);
    return this.lastNumber;
  }

  answered(number: number, nowMs: number): void {
    const sentAtMs = this.sentAtMs.get(number);
    if (sentAtMs === undefined) return;
    this.ms = Math.min(this.ms, nowMs - sentAtMs);
    this.count++;
  }
}
