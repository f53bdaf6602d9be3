import { sharedViewOf, viewOf } from '../../../common/base/bytes.ts';
import { CHECKS, check } from '../../../common/base/check.ts';
import {
  BACKLOG_BYTES_MIN,
  CONNECTION_BYTES_PER_TURN,
  UNCONFIRMED_BACKLOG_BYTES_MAX,
} from '../../../common/base/limits.ts';
import { DecodeError, Reader } from '../../../common/base/reader.ts';
import type { Stream } from '../../../common/io/network.ts';
import type { SlicedWorkQueue, Work } from '../../../common/io/slices.ts';
import { Op } from '../../../common/protocol/constants.ts';
import type { RefusalCode } from '../../refusals/reasons.ts';
import type { ConnectHandshake } from '../accept/handshake.ts';
import type { Caller } from '../caller.ts';
import { handleRequest } from '../dispatch/dispatch.ts';
import {
  OutOfOrderPingResponder,
  type WaitingInput,
} from '../dispatch/out-of-order-ping-responder.ts';
import { passesPausedCommand } from '../dispatch/paused-command.ts';
import type { KeeperFraming } from '../keeper/framing.ts';
import { LargeFrame } from '../keeper/large-frame.ts';
import { noteRefusedFrame } from '../monitoring/large-message-hooks.ts';
import type { HeldInput, TenantGate } from '../policy/gate.ts';
import { SCREENED_BYTES_MIN, WritePrecheck } from '../policy/write-precheck.ts';
import {
  exceedsLimits,
  stallOf,
  stallOfUnconfirmed,
  waitsForReads,
  waitsForValues,
} from './back-pressure.ts';
import { frameRefusal } from './frame-refusal.ts';
import { InputBuffer } from './input.ts';
import { type ConnectionWait, readsAhead, type Stall } from './waits.ts';

/** What a request counts towards its connection's share of a turn, in addition to its size. */
const REQUEST_COST_BYTES = 256;
const REQUEST_HEADER_BYTES = 8;
/** A shorter setWatches costs little more than reading it from its socket. */
const RESTORE_BYTES_MIN = 512;
/** A watch with a path of this length costs about one unit of `Work`. */
const RESTORE_BYTES_PER_UNIT = 24;
/** Less than a handshake takes, because its session can expire until it has been read. */
const HANDSHAKE_COST = 20;

/** The frame stage: splits a stream into frames in place, and decides when each may run. */
export class FrameReader implements HeldInput, WaitingInput {
  readonly pings: OutOfOrderPingResponder;
  readonly reader: Reader = new Reader();
  /** Null without a tenant policy. */
  gate: TenantGate | null = null;
  /** Null until the first large request. */
  precheck: WritePrecheck | null = null;
  /** Why the next request waits, as of the last time that it was examined. */
  wait: ConnectionWait | null = null;
  /** The stream is not read. That implies a `wait`. */
  isPaused = false;
  receivedMs = 0;
  /** The gate has held a request since the input was last empty. */
  private hasTenantBacklog = false;
  private readonly caller: Caller;
  private readonly stream: Stream;
  private readonly handshake: ConnectHandshake;
  private readonly input = new InputBuffer();
  /** A frame above the size limit whose body is arriving. */
  private large: LargeFrame | null = null;
  /** Whether the next request is one that has asked for a slice, and has got it. */
  private slice: 'no' | 'waiting' | 'allowed' = 'no';
  /** The turn in which `requestBytes` were handled. */
  private turnNumber = 0;
  private requestBytes = 0;

  constructor(caller: Caller, stream: Stream, handshake: ConnectHandshake) {
    this.caller = caller;
    this.stream = stream;
    this.handshake = handshake;
    this.pings = new OutOfOrderPingResponder(caller, this);
  }

  get framing(): KeeperFraming | null {
    return this.handshake.framing;
  }

  get backlog(): InputBuffer | null {
    const { wait } = this;
    if (wait === null || this.large !== null || this.caller.phase !== 'ready') return null;
    return this.isHeld || readsAhead(wait) ? this.input : null;
  }

  /** The next request waits for something other than the gate. */
  get isWaiting(): boolean {
    return this.wait !== null && !this.isHeld;
  }

  /** The gate holds the next request. */
  get isHeld(): boolean {
    return this.gate?.isHolding === true;
  }

  /** Size of the buffer that holds unhandled input. */
  get heldBytes(): number {
    return this.input.bytes.length;
  }

  receive(bytes: Uint8Array): void {
    this.receivedMs = this.caller.nowMs = this.caller.context.replica.clock.monotonicMs();
    this.caller.attachment?.noteArrival(this.receivedMs);
    this.caller.context.counters.bytesReceived += bytes.length;
    const input = this.input;
    if (input.length > 0) {
      const waits = this.wait !== null && this.wait !== 'shutdown';
      // Spare capacity keeps a long backlog from being moved at each arrival.
      const spare = waits ? Math.ceil(1.5 * input.length) : 0;
      input.append(
        bytes,
        0,
        bytes.length,
        this.isHeld ? spare : Math.max(spare, this.firstFrameBytes()),
      );
      if (!waits) this.parseInput();
      this.noteInput();
      this.adjustReading();
      return;
    }
    this.hasTenantBacklog = false;
    const { reader } = this;
    // A stream may pass the same object repeatedly.
    if (reader.bytes !== bytes) reader.reset(bytes, sharedViewOf(bytes), 0, 0);
    const { view } = reader;
    const at = this.parse(bytes, view, 0, bytes.length);
    if (at >= bytes.length || this.isClosing()) return;
    const expected = bytes.length - at >= 4 ? this.expectedBytes(view, at) : 0;
    input.append(bytes, at, bytes.length, expected);
    this.noteInput();
    this.adjustReading();
  }

  /** Tests all conditions again, and handles the requests that may run. */
  wake(): void {
    if (this.wait === null || this.wait === 'shutdown' || this.isHeld || this.isClosing()) return;
    const wasHeld = this.wait.startsWith('tenant-');
    this.hasTenantBacklog ||= wasHeld;
    // Buffered requests are checked at the current time, because the session may have expired
    // meanwhile. While the connection stays stalled, events sent to it do not count as activity.
    const nowMs = this.caller.context.replica.clock.monotonicMs();
    this.wait = wasHeld ? null : stallOf(this.caller, nowMs);
    if (this.wait === null) {
      const { length } = this.input;
      this.caller.nowMs = nowMs;
      if (length > 0) this.parseInput();
      // A tenant's backlog can take hours, and must not keep a dead client's session that long.
      if (!this.hasTenantBacklog && this.input.length < length) this.noteInput();
    }
    this.adjustReading();
  }

  waitForTurn(): void {
    if (this.isClosing()) return;
    this.beginWait('turn');
    this.adjustReading();
  }

  /** For a shutdown: answers the requests already read, and reads no more. */
  stop(): void {
    this.wait = 'shutdown';
    this.pause();
  }

  /**
   * Drops the request that began `bytesAgo` before the end of the input, if it is the next to run.
   * False if it has run, or awaits a read index, which a later request would take for its own.
   */
  withdraw(bytesAgo: number): boolean {
    const { input } = this;
    if (input.length !== bytesAgo || this.precheck?.awaitsIndex === true) return false;
    input.consume(input.from + 4 + input.view.getInt32(input.from));
    this.precheck?.reset();
    this.gate?.withdraw();
    this.waitForTurn();
    return true;
  }

  /** Drops the buffered input. */
  discard(): void {
    this.pings.stop();
    this.input.consume(this.input.to);
    this.large = null;
  }

  /** Handles complete frames; returns where the rest begins. */
  private parse(bytes: Uint8Array, view: DataView, from: number, to: number): number {
    if (CHECKS) check(!this.isHeld || this.isClosing(), 'no request overtakes a held one');
    let at = from;
    this.caller.followPolicy();
    while (to - at >= (this.large === null ? 4 : 1) && !this.isClosing()) {
      let stall = this.caller.phase === 'greeting' ? null : stallOf(this.caller, this.caller.nowMs);
      if (stall === 'leader') stall = this.stallOfUnconfirmed(view, at, to);
      if (stall !== null) {
        this.beginWait(stall);
        break;
      }
      if (this.large !== null) {
        at = this.continueLarge(this.large, bytes, at, to);
        if (this.large !== null) break;
        continue;
      }
      let length = view.getInt32(at);
      if (this.caller.phase === 'greeting') {
        const word = this.handshake.takeWord(view, at, to);
        if (word === 'answered') return to;
        if (word === 'incomplete') break;
        if (length >= 4 && to - at >= 8)
          length += this.handshake.uncountedBytes(view.getInt32(at + 4));
      }
      if (length > this.caller.context.limits.frameBytesMax && this.caller.hasReadKeeperFlags) {
        at = this.beginLarge(bytes, at, to, length);
        if (this.large === null) break;
        continue;
      }
      if (exceedsLimits(this.caller.context, length)) {
        this.rejectFrame(length, bytes.subarray(at + 8 + (this.framing?.xidHighBytes ?? 0), to));
        return to;
      }
      if (to - at - 4 < length) break;
      const { framing } = this.handshake;
      const end = at + 4 + length;
      const trailer = framing === null ? 0 : framing.trailerBytes(bytes, end, to);
      if (trailer === 'incomplete') break;
      if (trailer === 'tooLong') {
        this.refuseMalformed('long-trace');
        return to;
      }
      const opcodeAt = at + 8 + (framing === null ? 0 : framing.xidHighBytes);
      const wait = this.waitOf(bytes, view, opcodeAt, end, length);
      if (wait !== null) {
        this.beginWait(wait);
        break;
      }
      const { gate } = this;
      const isGated = gate !== null && this.caller.phase === 'ready' && opcodeAt + 4 <= end;
      this.requestBytes += length + REQUEST_COST_BYTES;
      at = end + trailer;
      if (isGated) this.handleCharged(gate, bytes, view, end - length, end);
      else this.handleFrame(bytes, view, end - length, end);
      if (length > SCREENED_BYTES_MIN) this.precheck?.reset();
      this.slice = 'no';
    }
    return at;
  }

  /**
   * Why a request that has arrived completely must wait; null if it may run. Its opcode is at `at`.
   * The conditions arrange their own wake-ups, so none is tested after one that holds. An
   * incomplete request does not wait for events, or each of its parts would begin a new wait.
   */
  private waitOf(
    bytes: Uint8Array,
    view: DataView,
    at: number,
    to: number,
    length: number,
  ): ConnectionWait | null {
    const { caller, gate } = this;
    // It shows no change, so it does not wait for events.
    if (caller.phase === 'greeting')
      return this.waitsForSlice(caller.context.handshakes, HANDSHAKE_COST) ? 'handshake' : null;
    // A request without an opcode is refused when it is handled.
    const opcode = caller.phase === 'ready' && at + 4 <= to ? view.getInt32(at) : null;
    if (opcode !== null && waitsForReads(caller, opcode)) return 'earlier-requests';
    if (opcode !== null && waitsForValues(caller, opcode)) return 'unread-replies';
    if (!passesPausedCommand(caller, bytes, at, to) && caller.waitsForEvents())
      return 'watch-events';
    if (this.hasUsedShare()) return 'turn';
    if (opcode === null) return null;
    if (length > RESTORE_BYTES_MIN && this.waitsToRestore(opcode, length)) return 'watch-restore';
    if (length > SCREENED_BYTES_MIN) {
      this.precheck ??= new WritePrecheck(caller);
      const wait = this.precheck.waitOf(bytes, view, at, to);
      if (wait !== null) return wait;
    }
    if (gate === null) return null;
    return gate.waitOf(opcode, bytes, at + 4, to) ?? gate.growthWaitOf(opcode, bytes, at + 4, to);
  }

  /** The request's frame begins at `at`. */
  private stallOfUnconfirmed(view: DataView, at: number, to: number): Stall | null {
    const end = at + 4 + (this.handshake.framing?.xidHighBytes ?? 0) + REQUEST_HEADER_BYTES;
    if (this.large !== null || end > to) return 'leader';
    return stallOfUnconfirmed(this.caller, view.getInt32(end - 4));
  }

  private beginWait(wait: ConnectionWait): void {
    if (this.wait !== 'shutdown') this.wait = wait;
    if (wait === 'turn') this.caller.markDirty();
  }

  private waitsToRestore(opcode: number, length: number): boolean {
    if (opcode !== Op.setWatches && opcode !== Op.setWatches2) return false;
    return this.waitsForSlice(this.caller.context.restores, length / RESTORE_BYTES_PER_UNIT);
  }

  /**
   * After a failover, thousands of clients send their handshakes in the same turn, and later their
   * watches. A request that comes alone gets its slice at once.
   */
  private waitsForSlice(queue: SlicedWorkQueue, cost: number): boolean {
    if (this.slice === 'no') {
      this.slice = 'waiting';
      queue.add(this.takeSlice(cost));
    }
    return this.slice === 'waiting';
  }

  /** The request runs when the connection wakes, at the end of the turn. */
  private *takeSlice(cost: number): Work {
    if (this.isClosing()) return;
    this.slice = 'allowed';
    if (this.wait !== null) this.caller.markDirty();
    yield cost;
  }

  private handleCharged(
    gate: TenantGate,
    bytes: Uint8Array,
    view: DataView,
    from: number,
    to: number,
  ): void {
    const { replies } = this.caller;
    const before = replies.encodedBytes;
    gate.chargeRequest(to - from);
    this.handleFrame(bytes, view, from, to);
    gate.chargeWork(to - from + REQUEST_COST_BYTES + replies.encodedBytes - before);
  }

  private noteInput(): void {
    const { attachment, context, nowMs } = this.caller;
    if (attachment !== null && this.wait !== null)
      context.replica.leases.noteInput(attachment, nowMs);
  }

  /** Pauses or resumes the stream, as the wait and the size of the backlog require. */
  private adjustReading(): void {
    const { wait } = this;
    if (this.isClosing()) return;
    // No ping can be answered without the leader, and most requests after a silence wait for it.
    if (wait !== 'leader' && this.backlog !== null) this.pings.watch();
    if (wait !== null && !this.mayReadAhead(wait)) this.pause();
    else if (this.isPaused) {
      this.isPaused = false;
      this.stream.resume();
    }
  }

  private mayReadAhead(wait: ConnectionWait): boolean {
    if (this.stream.inProcess !== undefined) return false;
    const { length } = this.input;
    if (this.gate?.isHolding === true)
      return this.gate.mayReadAhead(length, this.heldBytes) && wait !== 'shutdown';
    const bytesMax = wait === 'leader' ? UNCONFIRMED_BACKLOG_BYTES_MAX : BACKLOG_BYTES_MIN;
    return length < bytesMax && readsAhead(wait);
  }

  /** Takes the frame's header, unless that is incomplete or the frame must wait. */
  private beginLarge(bytes: Uint8Array, at: number, to: number, length: number): number {
    const end = at + 4 + (this.handshake.framing?.xidHighBytes ?? 0) + REQUEST_HEADER_BYTES;
    if (end > to) return at;
    const { gate } = this;
    const wait =
      gate?.waitOf(viewOf(bytes).getInt32(end - 4), bytes, end, to) ??
      (this.caller.pending.count > 0 ? 'earlier-requests' : null);
    if (wait === null) {
      const header = Uint8Array.from(bytes.subarray(at + 4, end));
      this.large = LargeFrame.begin(this.caller, header, length);
    }
    if (this.large === null) this.beginWait(wait ?? 'read-memory');
    else gate?.chargeRequest(length);
    return this.large === null ? at : end;
  }

  private continueLarge(frame: LargeFrame, bytes: Uint8Array, from: number, to: number): number {
    if (this.hasUsedShare()) {
      this.beginWait('turn');
      return from;
    }
    const at = frame.take(bytes, from, to);
    this.requestBytes += at - from;
    if (!frame.isComplete) return at;
    const { framing } = this.handshake;
    const trailer = framing === null ? 0 : framing.trailerBytes(bytes, at, to);
    if (trailer === 'incomplete') return at;
    if (trailer === 'tooLong') {
      this.refuseMalformed('long-trace');
      return to;
    }
    this.large = null;
    this.countPacket();
    const reader = new Reader(frame.header);
    framing?.beginRequest(reader);
    frame.handle(this.caller, reader);
    return at + trailer;
  }

  private countPacket(): void {
    this.caller.replies.traffic.packetsReceived++;
    this.caller.context.traffic.packetsReceived++;
  }

  private hasUsedShare(): boolean {
    const { replies, context } = this.caller;
    const { number } = context.replica.turn;
    if (number !== this.turnNumber) {
      this.turnNumber = number;
      this.requestBytes = replies.encodedBytes = 0;
    }
    return this.requestBytes + replies.encodedBytes >= CONNECTION_BYTES_PER_TURN;
  }

  private handleFrame(bytes: Uint8Array, view: DataView, from: number, to: number): void {
    this.countPacket();
    this.reader.reset(bytes, view, from, to);
    const { pushed } = this.caller.pending;
    try {
      if (this.caller.phase === 'greeting') this.handshake.receive(this.reader);
      else {
        this.handshake.framing?.beginRequest(this.reader);
        handleRequest(this.caller, this.reader);
        if (to - from > this.caller.context.limits.largeRequestBytes)
          this.trackLarge(pushed, to - from);
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.refuseMalformed('malformed-request');
    }
  }

  private refuseMalformed(code: RefusalCode): void {
    this.caller.context.counters.framesRefused++;
    this.caller.close(code);
  }

  /** A request that was answered at once holds no memory. */
  private trackLarge(pushedBefore: number, bytes: number): void {
    const { pending } = this.caller;
    if (pending.pushed > pushedBefore && pending.count > 0) pending.markLarge(bytes);
  }

  /** `start` is what has arrived of the frame, from its opcode on. */
  private rejectFrame(length: number, start: Uint8Array): void {
    const { context, phase } = this.caller;
    if (length < 0 || length > context.limits.frameBytesMax) context.counters.framesRefused++;
    else context.counters.largeRequestsRejected++;
    const request = noteRefusedFrame(this.caller, start, length);
    this.caller.close(...frameRefusal(length, phase === 'greeting', context.limits, request));
  }

  private parseInput(): void {
    const input = this.input;
    const at = this.isHeld ? input.from : this.parse(input.bytes, input.view, input.from, input.to);
    if (this.caller.phase === 'closed') return;
    input.consume(this.isClosing() ? input.to : at);
  }

  private pause(): void {
    if (this.isPaused) return;
    this.isPaused = true;
    this.stream.pause();
  }

  private isClosing(): boolean {
    const { phase } = this.caller;
    return phase === 'finishing' || phase === 'leaving' || phase === 'closed';
  }

  private firstFrameBytes(): number {
    return this.input.length >= 4 ? this.expectedBytes(this.input.view, this.input.from) : 0;
  }

  /** The buffer size for the frame at `at`, capped at the frame limit. */
  private expectedBytes(view: DataView, at: number): number {
    const length = view.getInt32(at);
    return Math.max(0, Math.min(length, this.caller.context.limits.frameBytesMax)) + 4;
  }
}
