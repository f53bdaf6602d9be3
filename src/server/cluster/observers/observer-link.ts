import type { Anchor } from '../../../common/base/anchor.ts';
import { sameBytes } from '../../../common/base/bytes.ts';
import { OBSERVER_AHEAD_BYTES, OBSERVER_PENDING_BYTES } from '../../../common/base/limits.ts';
import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import { serverTag } from '../../../common/protocol/server-id.ts';
import type { SessionReport, Withheld } from '../../../core/liveness/messages.ts';
import type { Ballot } from '../../../core/paxos/ballot.ts';
import { putBallot, putEntries } from '../../../core/paxos/codec.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import { openingZxidOf } from '../../../core/state/session-commands.ts';
import type { StateDigest } from '../../replica/digests/digest-votes.ts';
import type { RelayedObserver } from '../../replica/pipeline/relay.ts';
import type { Replica } from '../../replica/replica.ts';
import { putDigests, putWithheld, takeReport, takeRest } from '../transport/fields.ts';
import { type FrameHandler, type FrameStream, FrameType } from '../transport/frames.ts';
import type { Greeting } from '../transport/hello.ts';
import type { PeerTimeouts } from '../transport/peer-timeouts.ts';
import type { ObserverLogTail } from './tail.ts';

const HASH_BYTES = 32;

export interface ObserverLinkOptions {
  readonly hello: Greeting;
  readonly frames: FrameStream;
  readonly replica: Replica;
  readonly tail: ObserverLogTail;
  readonly nowMs: () => number;
  readonly timeouts: PeerTimeouts;
  readonly isQuorumFull: () => boolean;
  /** The observer has a client's write in a slot that this server had not decided. */
  readonly onLaterWrite: (write: Anchor) => void;
  readonly onClosed: () => void;
}

/** Commands that were relayed and have not been applied. */
interface Pending {
  readonly number: number;
  readonly bytes: number;
}

/** A member's end of the link to one observer. */
export class ObserverLink implements FrameHandler, RelayedObserver {
  readonly origin: number;
  readonly identity: Uint8Array;
  readonly address: string;
  private readonly options: ObserverLinkOptions;
  /** The last slot that the observer has or was sent. Null while no entries are being sent. */
  private sentSlot: number | null = null;
  /** The observer receives the log by gossip, and is sent only the last decided slot. */
  private isResting = false;
  private announcedSlot = 0;
  private pulledSlot = 0;
  /** The numbers and sizes of the observer's chunks that are still in flight. */
  private readonly pending: Pending[] = [];
  private pendingBytes = 0;
  private isPaused = false;
  /** Whether too few voters have disk space, as last sent to the observer. */
  private isQuorumFull = false;

  constructor(options: ObserverLinkOptions) {
    this.options = options;
    this.origin = options.hello.serverId;
    this.identity = options.hello.identity;
    this.address = options.frames.stream.remoteAddress;
    options.frames.onOutputDrained = () => this.push();
  }

  /** Call after the welcome frame has been sent. */
  open(): void {
    const { relay, digests } = this.options.replica;
    // Before the observer learns of a leader, or it would be ready without the log.
    this.sendProgress(this.options.tail.last.slot, false);
    relay.add(this);
    this.sendDigests(digests.own);
    digests.listeners.add(this.onDigest);
    this.reportDisks();
  }

  /** Whether the same process has opened this link. */
  isFrom({ process }: Greeting): boolean {
    const own = this.options.hello.process;
    return own !== undefined && process !== undefined && sameBytes(own, process);
  }

  close(): void {
    this.options.frames.destroy();
  }

  /** Sends the observer to another server. */
  dismiss(reason: string): void {
    this.options.frames.drop('peer-dismissed', { server: this.options.hello.serverId, reason });
  }

  /** Sends the decided entries that the observer lacks, as fast as it reads them. */
  push(): void {
    const { frames, tail } = this.options;
    while (this.sentSlot !== null && frames.bufferedBytes < OBSERVER_AHEAD_BYTES) {
      if (this.sentSlot >= tail.last.slot) return;
      const piece = tail.after(this.sentSlot, OBSERVER_AHEAD_BYTES);
      const last = piece?.entries[piece.entries.length - 1];
      if (piece == null || last === undefined) {
        this.sentSlot = null;
        frames.begin(FrameType.mustFetch).f64(tail.last.slot);
        frames.end();
        return;
      }
      this.sendEntries(piece, last);
      this.sentSlot = last.slot;
    }
  }

  check(nowMs: number, wasStalled: boolean): void {
    const { frames } = this.options;
    frames.begin(FrameType.alive);
    frames.end();
    this.reportDisks();
    this.sendProgress(this.options.tail.last.slot, false);
    // Silence means nothing after a local stall, or while reading is paused.
    if (wasStalled || this.isPaused) return;
    const { timeouts, hello } = this.options;
    if (timeouts.hasExpired('linkSilence', hello.serverId, nowMs - frames.heardMs))
      frames.drop('peer-silent', { server: hello.serverId });
  }

  onFrame(type: number, payload: Reader): void {
    const { relay } = this.options.replica;
    switch (type) {
      case FrameType.follow:
        this.isResting = false;
        this.sentSlot = payload.f64();
        this.push();
        return;
      case FrameType.pauseEntries:
        this.isResting = true;
        this.sentSlot = null;
        return;
      case FrameType.pull:
        this.sendOnce(payload.f64(), payload.f64());
        if (payload.remaining > 0)
          this.options.onLaterWrite({ slot: payload.f64(), hash: payload.raw(HASH_BYTES).slice() });
        return;
      case FrameType.chunk:
        this.takeChunk(payload.f64(), payload.f64(), takeRest(payload));
        return;
      case FrameType.touches:
        relay.report(this, payload.f64(), this.known(takeReport(payload)));
        this.options.replica.timer.review();
        return;
      case FrameType.observerReadIndex:
        relay.ask(this, payload.f64(), payload.f64());
        this.options.replica.turn.wake();
        return;
      default:
        throw new DecodeError(`unexpected frame type ${type} from an observer`);
    }
  }

  onClose(): void {
    const { relay, digests } = this.options.replica;
    relay.remove(this);
    digests.listeners.delete(this.onDigest);
    this.options.onClosed();
  }

  sendRelayEpoch(relayEpoch: number, leader: number | null, ballot: Ballot): void {
    const { frames } = this.options;
    // The observer resends all its chunks in the new epoch.
    this.pending.length = 0;
    this.pendingBytes = 0;
    this.readOn();
    const writer = frames.begin(FrameType.relayEpoch);
    writer.f64(relayEpoch);
    writer.i32(serverTag(leader) | 0);
    putBallot(writer, ballot);
    frames.end();
  }

  /** The observer's clients are waiting for `slot`, so report it at once. */
  marked(number: number, slot: number): void {
    if (this.isResting) this.sendProgress(slot, true);
    const index = this.pending.findIndex((one) => one.number === number);
    for (const { bytes } of this.pending.splice(0, index + 1)) this.pendingBytes -= bytes;
    this.readOn();
  }

  confirmReport(number: number, withheld: readonly Withheld[]): void {
    const { frames } = this.options;
    const writer = frames.begin(FrameType.confirmReport);
    writer.f64(number);
    putWithheld(writer, withheld);
    frames.end();
  }

  sendReadIndex(number: number, slot: number): void {
    const { frames } = this.options;
    const writer = frames.begin(FrameType.readIndex);
    writer.f64(number);
    writer.f64(slot);
    frames.end();
  }

  private readonly onDigest = (digest: StateDigest): void => this.sendDigests([digest]);

  /** Sends this replica's state digests, for the observer to compare. */
  private sendDigests(digests: readonly StateDigest[]): void {
    const { frames } = this.options;
    putDigests(frames.begin(FrameType.voterDigests), digests);
    frames.end();
  }

  private sendProgress(slot: number, isWaitedFor: boolean): void {
    if (slot <= this.announcedSlot && !isWaitedFor) return;
    this.announcedSlot = Math.max(slot, this.announcedSlot);
    this.writeProgress(slot, isWaitedFor);
  }

  /** Repeats the last progress frame, because the flag has no frame of its own. */
  private reportDisks(): void {
    if (this.isQuorumFull === this.options.isQuorumFull()) return;
    this.isQuorumFull = !this.isQuorumFull;
    this.writeProgress(this.announcedSlot, false);
  }

  private writeProgress(slot: number, isWaitedFor: boolean): void {
    const { frames } = this.options;
    const writer = frames.begin(FrameType.progress);
    writer.f64(slot);
    writer.bool(isWaitedFor);
    writer.bool(this.isQuorumFull);
    frames.end();
  }

  /**
   * Sends the slots after `from` once, if they are in memory. Otherwise the observer catches up.
   */
  private sendOnce(from: number, to: number): void {
    const { frames, tail } = this.options;
    if (frames.bufferedBytes >= OBSERVER_AHEAD_BYTES) return;
    // The answer to an earlier pull may still be in transit.
    const piece = tail.after(Math.max(from, this.pulledSlot), OBSERVER_AHEAD_BYTES);
    const entries = piece?.entries.filter(({ slot }) => slot <= to) ?? [];
    const last = entries[entries.length - 1];
    if (piece === null || last === undefined) return;
    this.pulledSlot = last.slot;
    this.sendEntries({ ...piece, entries }, last);
  }

  private takeChunk(relayEpoch: number, number: number, commands: Uint8Array): void {
    const { replica, frames } = this.options;
    if (!replica.inbox.relayChunk(this.origin, relayEpoch, number, commands)) {
      throw new DecodeError('chunk contains invalid commands');
    }
    if (!replica.relay.isOpen(relayEpoch)) return;
    this.pending.push({ number, bytes: commands.length });
    this.pendingBytes += commands.length;
    if (this.pendingBytes <= OBSERVER_PENDING_BYTES) return;
    this.isPaused = true;
    frames.stream.pause();
  }

  private readOn(): void {
    if (!this.isPaused || this.pendingBytes > OBSERVER_PENDING_BYTES) return;
    const { frames, nowMs } = this.options;
    this.isPaused = false;
    frames.heardMs = nowMs();
    frames.stream.resume();
  }

  /**
   * Drops unknown sessions from a report, because tracking them would only use memory. Sessions
   * opened after this replica's zxid are kept, since the observer may be ahead of it. Otherwise the
   * leader would confirm the report, and yet expire those sessions. Closed sessions from ZooKeeper
   * may pass too, but their number is fixed at the import.
   */
  private known(report: SessionReport): SessionReport {
    const { sessions, zxid } = this.options.replica.state;
    const touches = report.touches.filter(
      ({ high, low }) => sessions.get(high, low) !== undefined || openingZxidOf(high, low) > zxid,
    );
    return { ...report, touches };
  }

  private sendEntries(
    { after, entries }: { after: { slot: number; hash: Uint8Array }; entries: readonly Entry[] },
    last: Entry,
  ): void {
    const { frames } = this.options;
    const writer = frames.begin(FrameType.entries);
    writer.f64(after.slot);
    writer.raw(after.hash);
    writer.raw(last.hash);
    putEntries(writer, entries);
    frames.end();
  }
}
