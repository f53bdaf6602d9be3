import { CHECKS, check } from '../../../common/base/check.ts';
import {
  OUTPUT_ALLOWANCE_BYTES,
  OUTPUT_HIGH_WATER_BYTES,
  OUTPUT_POOL_BUFFER_MAX_BYTES,
  TOKEN_BYTES,
} from '../../../common/base/limits.ts';
import type { Histogram } from '../../../common/base/summary.ts';
import type { Writer } from '../../../common/base/writer.ts';
import { XID_CHANGES } from '../../../common/protocol/changes.ts';
import { Err, Op, STATE_SYNC_CONNECTED, Xid } from '../../../common/protocol/constants.ts';
import type { ApplyOutcome, FixedLimit } from '../../../core/state/outcome.ts';
import type { BodyWriter } from '../../../core/state/state-reader.ts';
import type { SharedValue } from '../../../core/state/tree/large-blobs.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import type { RefusalLog } from '../../refusals/log.ts';
import type { RefusalCode } from '../../refusals/reasons.ts';
import { elapsedUs } from '../dispatch/pending.ts';
import type { KeeperFraming } from '../keeper/framing.ts';
import { TrafficStats } from '../monitoring/stats.ts';
import type { Services } from '../services.ts';
import type { OutputQueue } from './output.ts';
import type { DropCause } from './reply-account.ts';
import type { Sender } from './send-queue.ts';

/** Bytes of length, xid, zxid and err ahead of a reply's body. */
const REPLY_HEADER_BYTES = 20;
/** A frame's length excludes the length field. */
const LENGTH_BYTES = 4;
/** A shorter list is copied faster than it is passed to `writev`. */
export const SHARED_BYTES_MIN = 16_384;
/** What change streams may buffer for a connection when the server has much unread output. */
const SCARCE_PAGE_BYTES = 16_384;

export type WriteReply = Pick<ApplyOutcome, 'opcode' | 'zxid' | 'error' | 'body' | 'fixedLimit'>;

/** What `ReplyWriter` needs of its connection. */
export interface ReplyOwner extends Sender {
  readonly context: Services;
  readonly remoteAddress: string;
  readonly nowMs: number;
  readonly watched: { readonly isBehind: boolean };
  /** Null without a tenant policy. */
  readonly meter: {
    chargeReply(kind: 'reads' | 'writes', bytes: number, sharedBytes: number): void;
  } | null;
  /** Counts tokens for the record of use. */
  openUse(): { reads: number; writes: number } | null;
  /** True if watch events may wait for the client. A flush follows the end of their wait. */
  lacksEvents(): boolean;
  sendEvents(): void;
  /** Schedules a flush at the end of the turn. */
  markDirty(): void;
}

/** The reply stage: encodes a connection's replies and watch events and keeps their statistics. */
export class ReplyWriter implements BodyWriter {
  readonly output: OutputQueue;
  readonly traffic: TrafficStats = new TrafficStats();
  lastXid = -1;
  lastZxid = -1;
  lastReplyMs = 0;
  lastLatencyMs = 0;
  /** The length of the latest reply's frame. */
  lastBytes = 0;
  /** The work that replies took, as bytes encoded. The frame stage resets it in each turn. */
  encodedBytes = 0;
  /** The size with which the running read was admitted; any size if it could wait. */
  plannedBytes: number = Number.POSITIVE_INFINITY;
  /** A frame has begun and not ended. */
  isWriting = false;
  private readonly owner: ReplyOwner;
  /** Null unless xids have 64 bits. */
  private wideXids: KeeperFraming | null = null;
  private headerBytes = REPLY_HEADER_BYTES;
  private replyAt = 0;
  /** Bytes of the current reply that are not in the writer. */
  sharedBytes = 0;
  private isBulk = false;
  /** Replies of this turn whose latency is recorded at the flush. */
  private untimed = 0;
  /** The latest replies to writes, which share a latency that is not recorded yet. */
  private equalWrites = 0;
  private equalWritesUs = 0;

  constructor(owner: ReplyOwner, output: OutputQueue) {
    this.owner = owner;
    this.output = output;
  }

  /** From now on, xids have the width that Keeper's handshake asked for. */
  useFraming(framing: KeeperFraming): void {
    if (framing.xidHighBytes === 0) return;
    this.wideXids = framing;
    this.headerBytes = REPLY_HEADER_BYTES + framing.xidHighBytes;
  }

  /** The writer for the body of the current reply. */
  get writer(): Writer {
    return this.output.writer;
  }

  /**
   * Starts a reply frame; the caller writes the body and ends with `end`. Watch events that wait go
   * first, because the reply may show their changes.
   */
  begin(): Writer {
    this.owner.sendEvents();
    return this.beginFrame();
  }

  private beginFrame(): Writer {
    let { writer } = this.output;
    if (writer.at > OUTPUT_POOL_BUFFER_MAX_BYTES) writer = this.output.nextWriter();
    this.replyAt = writer.at;
    this.isWriting = true;
    this.sharedBytes = 0;
    this.isBulk = false;
    writer.reserve(this.headerBytes + 96);
    writer.at += this.headerBytes;
    return writer;
  }

  writeData(row: Row, out: Writer): void {
    const { tree } = this.owner.context.state;
    const value = tree.sharedData(row);
    if (value === null) tree.writeData(row, out);
    else this.share(value, row);
  }

  writeChildren(row: Row, out: Writer): void {
    const { state, childLists } = this.owner.context;
    const before = childLists.encodedBytes;
    const names = childLists.namesOf(row);
    if (names === null) {
      state.tree.writeChildren(row, out);
      return;
    }
    this.encodedBytes += childLists.encodedBytes - before;
    out.i32(state.tree.childCount(row));
    if (names.bytes.length < SHARED_BYTES_MIN) out.raw(names.bytes);
    else {
      names.readers++;
      this.share(names, row);
    }
  }

  /** The current reply waits for the bulk budget, however short it is. */
  sendAsBulk(): void {
    this.isBulk = true;
  }

  /** Ends the reply. An error discards any body that was written. */
  end(xid: number, zxid: number, error: number): void {
    this.untimed++;
    this.closeReply(xid, zxid, error);
  }

  /** Ends a reply whose body of `bodyBytes` was passed to the output directly. */
  endShared(xid: number, zxid: number, error: number, bodyBytes: number): void {
    this.sharedBytes += bodyBytes;
    this.end(xid, zxid, error);
  }

  /** Takes back a reply that has begun and has no shared body. */
  abandon(): void {
    this.output.writer.at = this.replyAt;
    this.isWriting = false;
  }

  /** Java reads the token even after an error. Without one it would reconnect forever. */
  saslToken(xid: number, token: Uint8Array | null, error: number = Err.ok): void {
    this.begin().buffer(token);
    this.untimed++;
    this.recordReply(xid, 0);
    this.owner.markDirty();
    this.finishFrame(xid, 0, error, 'reads');
  }

  /** A reply that is only a header. */
  header(xid: number, zxid: number, error: number): void {
    this.begin();
    this.end(xid, zxid, error);
  }

  /** The reply to an auth packet. ZooKeeper does not record its latency. */
  control(xid: number, zxid: number, error: number): void {
    this.begin();
    this.closeReply(xid, zxid, error);
    this.owner.context.counters.controlBytes += REPLY_HEADER_BYTES - LENGTH_BYTES;
  }

  /** The reply to a ping. It has a fixed xid, whatever the request had. */
  ping(zxid: number): void {
    this.untimed++;
    this.wideXids?.beginPingReply();
    this.control(Xid.ping, zxid, Err.ok);
  }

  /** Text of a four-letter word or raw bytes of the handshake. */
  raw(): Writer {
    this.owner.markDirty();
    return this.output.writer;
  }

  /** Records the latency of a new session that was requested at `askedMs`. */
  recordSessionCreated(askedMs: number): void {
    const { replica, state, counters } = this.owner.context;
    this.recordReply(0, state.zxid);
    counters.operations.add(Op.createSession);
    const latencyMs = replica.clock.monotonicMs() - askedMs;
    this.addLatencies(latencyMs, 1, counters.updateLatencyMs);
  }

  /** The reply to a write that arrived at `arrivedUs` and has just been applied. */
  outcome(xid: number, arrivedUs: number, outcome: WriteReply): void {
    const { replica, counters } = this.owner.context;
    if (outcome.error === Err.ok || outcome.opcode === Op.multi)
      counters.operations.add(outcome.opcode);
    else if (outcome.opcode === Op.guard && outcome.error === Err.quotaExceeded) {
      counters.guardsRefused++;
      this.owner.context.refusalLog.note('guards-full', this.owner.remoteAddress);
    }
    if (outcome.fixedLimit !== null)
      logFixedLimit(this.owner.context.refusalLog, this.owner.remoteAddress, outcome.fixedLimit);
    this.begin().copy(outcome.body.view, 0, outcome.body.at);
    this.closeReply(xid, outcome.zxid, outcome.error, 'writes');
    this.timeWrite(elapsedUs(replica.appliedMs, arrivedUs));
  }

  /** A watch notification. */
  event(type: number, path: Uint8Array, from: number, to: number, zxid: number): void {
    const writer = this.beginFrame();
    writer.i32(type);
    writer.i32(STATE_SYNC_CONNECTED);
    writer.i32(to - from);
    writer.raw(path, from, to);
    const { counters, sendQueue } = this.owner.context;
    const bytes = writer.at - this.replyAt - LENGTH_BYTES;
    counters.watchBytes += bytes;
    sendQueue.addEvent(this.owner, bytes);
    this.finishFrame(Xid.notification, zxid, Err.ok, 'events');
  }

  /** Change streams stay below the output at which the connection's requests would pause. */
  askForRoom(): number {
    if (this.owner.lacksEvents()) return 0;
    const { isScarce } = this.owner.context.replyMemory;
    return (isScarce ? SCARCE_PAGE_BYTES : OUTPUT_HIGH_WATER_BYTES / 2) - this.output.bytes;
  }

  /** Ends a page of a change stream, which `begin` has started. */
  endPage(subscription: number, error: number): void {
    this.owner.context.sendQueue.addBulk(this.owner);
    this.finishFrame(XID_CHANGES, subscription, error, 'events');
  }

  /** Records the latency of the reply just ended, whose request was deferred for `waitedMs`. */
  recordDeferred(waitedMs: number): void {
    this.untimed--;
    this.recordWrites();
    this.addLatencies(waitedMs, 1, this.owner.context.counters.readLatencyMs);
  }

  flush(budgetBytes: number): number {
    this.recordWrites();
    if (this.untimed > 0) this.timeReplies();
    return this.output.flush(budgetBytes);
  }

  resetStats(): void {
    this.traffic.reset();
    this.lastXid = -1;
    this.lastZxid = -1;
    this.lastReplyMs = 0;
    this.lastLatencyMs = 0;
  }

  /** A shared body cannot be taken back, so its reply must succeed. */
  private share(value: SharedValue, row: Row): void {
    this.output.share(value, row);
    this.sharedBytes += value.bytes.length;
  }

  private closeReply(
    xid: number,
    zxid: number,
    error: number,
    kind: 'reads' | 'writes' = 'reads',
  ): void {
    if (CHECKS) check(!this.owner.watched.isBehind, 'an event precedes a reply that may show it');
    if (error !== Err.ok) this.output.writer.at = this.replyAt + this.headerBytes;
    this.recordReply(xid, zxid);
    const bytes = this.output.writer.at - this.replyAt - LENGTH_BYTES;
    this.encodedBytes += bytes;
    this.lastBytes = bytes + this.sharedBytes;
    if (this.lastBytes >= TOKEN_BYTES) this.chargeLargeReply(kind, bytes);
    if (this.isBulk) this.owner.context.sendQueue.addBulk(this.owner);
    else this.owner.markDirty();
    this.finishFrame(xid, zxid, error, kind);
    this.owner.context.counters.responseBytes.record(bytes + this.sharedBytes);
  }

  private chargeLargeReply(kind: 'reads' | 'writes', bytes: number): void {
    const use = this.owner.openUse();
    this.owner.meter?.chargeReply(kind, bytes, this.sharedBytes);
    if (use !== null) use[kind] += Math.floor((bytes + this.sharedBytes) / TOKEN_BYTES);
  }

  private recordReply(xid: number, zxid: number): void {
    if (xid >= 0) this.lastXid = xid;
    this.lastZxid = zxid;
    this.lastReplyMs = this.owner.nowMs;
  }

  /** Records the latency of immediate replies: from the arrival of their input to this flush. */
  private timeReplies(): void {
    const { replica, counters } = this.owner.context;
    const latencyMs = Math.max(replica.turn.nowMs - this.owner.nowMs, 0);
    this.addLatencies(latencyMs, this.untimed, counters.readLatencyMs);
    this.untimed = 0;
  }

  /** Pipelined writes arrive together and are applied together, so they are recorded together. */
  private timeWrite(latencyUs: number): void {
    if (latencyUs !== this.equalWritesUs) this.recordWrites();
    this.equalWritesUs = latencyUs;
    this.equalWrites++;
  }

  private recordWrites(): void {
    if (this.equalWrites === 0) return;
    const { updateLatencyMs } = this.owner.context.counters;
    this.addLatencies(this.equalWritesUs / 1000, this.equalWrites, updateLatencyMs);
    this.equalWrites = 0;
  }

  private addLatencies(latencyMs: number, count: number, histogram: Histogram): void {
    this.lastLatencyMs = latencyMs;
    this.traffic.addLatencies(latencyMs, count);
    this.owner.context.traffic.addLatencies(latencyMs, count);
    histogram.recordTimes(latencyMs, count);
  }

  private finishFrame(
    xid: number,
    zxid: number,
    error: number,
    kind: 'reads' | 'writes' | 'events',
  ): void {
    const { writer } = this.output;
    const { at: end, view } = writer;
    let at = this.replyAt;
    view.setInt32(at, end - at - LENGTH_BYTES + this.sharedBytes);
    if (this.wideXids !== null) {
      at += 4;
      view.setInt32(at, kind === 'events' ? -1 : this.wideXids.takeXidHigh(xid));
    }
    view.setInt32(at + 4, xid);
    writer.at = at + 8;
    writer.i64(zxid);
    view.setInt32(at + 16, error);
    writer.at = end;
    this.isWriting = false;
    this.traffic.packetsSent++;
    this.owner.context.traffic.packetsSent++;
    if (kind === 'events') this.output.countEvent(end - this.replyAt);
    if (this.sharedBytes === 0 && this.output.bytes <= OUTPUT_ALLOWANCE_BYTES) return;
    const plannedBytes = kind === 'reads' ? this.plannedBytes : 0;
    this.output.countFrame(end - this.replyAt, this.sharedBytes, plannedBytes);
  }

  /** Logs that the connection is closed for its output, and returns the reason of the close. */
  reportDrop(cause: DropCause): RefusalCode {
    const { context, remoteAddress } = this.owner;
    const code =
      cause === 'stalled'
        ? 'output-stalled'
        : cause === 'outgrown'
          ? 'output-outgrown'
          : 'output-behind';
    context.counters.slowConsumersDropped++;
    context.refusalLog.note(code, remoteAddress, { unreadBytes: this.output.bytes });
    return code;
  }
}

/** Logs a write that apply has refused. Replicas must agree, so no setting raises these limits. */
function logFixedLimit(refusalLog: RefusalLog, from: string, limit: FixedLimit): void {
  if (limit === 'authEntries') refusalLog.note('auth-entries', from);
  else if (limit === 'acls') refusalLog.note('acl-count', from);
  else refusalLog.note('recursive-delete', from);
}
