import { CHECKS, check } from '../../common/base/check.ts';
import type { NamespaceTraffic } from '../../common/base/namespace-traffic.ts';
import type { LogFields } from '../../common/io/logger.ts';
import type { Stream, StreamHandler } from '../../common/io/network.ts';
import type { SlicedWorkQueue, Work } from '../../common/io/slices.ts';
import { Perm } from '../../common/protocol/constants.ts';
import type { Acl } from '../../core/state/acl.ts';
import { Identities } from '../../core/state/identities.ts';
import type { ApplyOutcome } from '../../core/state/outcome.ts';
import type { Policy, Tenant } from '../../core/state/policy/policy.ts';
import type { PolicyRefusal } from '../../core/state/policy/refusal.ts';
import type { RefusalCode } from '../refusals/reasons.ts';
import type { SessionAttachment } from '../replica/sessions/attachment.ts';
import { WatcherState } from '../replica/watches/watcher.ts';
import { ConnectHandshake } from './accept/handshake.ts';
import type { Certificate } from './auth/auth.ts';
import {
  type Caller,
  CLOSE_COST,
  type Phase,
  type PingCounts,
  type SaslProgress,
  type SessionInfo,
} from './caller.ts';
import { drainPending } from './dispatch/dispatch.ts';
import { elapsedMs, PendingKind, PendingRequests } from './dispatch/pending.ts';
import type { Closer } from './expiry/connection-end.ts';
import { recordEnd, type Silence } from './expiry/record-end.ts';
import { mustHoldOutput, recordReadProgress } from './input/back-pressure.ts';
import { FrameReader } from './input/frames.ts';
import { checkWaits } from './input/waits.checks.ts';
import type { ConnectionWait } from './input/waits.ts';
import { noteLargeOutcome } from './monitoring/large-message-hooks.ts';
import { LARGE_REPLY_BYTES_MIN } from './monitoring/large-messages.ts';
import type { TrafficStats } from './monitoring/stats.ts';
import { OutputQueue } from './output/output.ts';
import type { DropCause, ReplyHolder } from './output/reply-account.ts';
import { type ReplyOwner, ReplyWriter } from './output/reply-writer.ts';
import type { TenantAccount } from './policy/accounts.ts';
import { TenantGate } from './policy/gate.ts';
import { recordOutcome } from './policy/record-use.ts';
import type { ClientUseRecord } from './policy/use-record.ts';
import { PRECHECK_BARRIER, type WritePrecheck } from './policy/write-precheck.ts';
import type { PortServices } from './services.ts';

/** A client pings after a third of its session timeout, and gives up after two thirds. */
const EVENT_WAIT_TIMEOUT_SHARE = 1 / 4;

/**
 * One client connection: owns its state and lifecycle, and passes the events of the socket and the
 * replica to the request pipeline.
 */
export class Connection implements StreamHandler, Caller, ReplyOwner, ReplyHolder {
  readonly context: PortServices<Connection>;
  readonly stream: Stream;
  readonly pending: PendingRequests;
  readonly replies: ReplyWriter;
  readonly pings: PingCounts;
  readonly deferredIdentities: Identities[] = [];
  readonly watched: WatcherState = new WatcherState();
  readonly establishedMs: number;
  readonly acceptedMs: number;
  acceptedZxid: number = Number.POSITIVE_INFINITY;
  /** When the phase became `leaving`, or the client last read some of its remaining output. */
  leftMs = 0;
  sentBytes = 0;
  opening = 0;
  identities: Identities;
  attachment: SessionAttachment | null = null;
  readOnlySession: SessionInfo | null = null;
  sasl: SaslProgress | null = null;
  account: TenantAccount | null = null;
  phase: Phase = 'greeting';
  nowMs = 0;
  lastOpcode = 0;
  hasReadKeeperFlags = false;
  isPrompt = false;
  isBulk = false;
  isInputEnded = false;
  lastSilence: Silence | null = null;
  private isEndNoted = false;
  /** Why it was abandoned, until `noteAbandoned` has recorded that. */
  private abandonReason: RefusalCode | null = null;
  /** The number of this connection's last applied write. */
  private appliedSequence = 0;
  /** The last flush did nothing, because the session may have expired. `onLeaseConfirmed` repeats it. */
  private owesFlush = false;
  /** Set while a request waits for earlier watch events. It cancels the limit on that wait. */
  private cancelEventWait: (() => void) | null = null;
  /**
   * How that wait has ended. Its requests then run even if newer events wait, which they send
   * first. Only after a timeout do they also finish the match of a paused command.
   */
  private eventWaitEnd: 'caughtUp' | 'timedOut' | null = null;
  /** The policy to whose account the connection belongs. */
  private followedPolicy: Policy | null = null;
  private knownTenant: Tenant | null = null;
  private knownTenantOf: Identities | null = null;
  /** What `use` has returned last. */
  knownUse: ClientUseRecord | null = null;
  private knownUseAt = 0;
  private knownUseOf: Identities | null = null;
  private readonly handshake: ConnectHandshake;
  private readonly frames: FrameReader;
  private readonly output: OutputQueue;
  private readonly onClosed: () => void;
  private readonly endings: SlicedWorkQueue;

  constructor(
    context: PortServices<Connection>,
    stream: Stream,
    endings: SlicedWorkQueue,
    onClosed: () => void,
  ) {
    this.endings = endings;
    this.context = context;
    this.onClosed = onClosed;
    this.stream = stream;
    this.pending = new PendingRequests(context.inFlight, context.replyMemory);
    this.handshake = new ConnectHandshake(this, (word, mask) =>
      context.fourLetterWord(word, this, mask),
    );
    this.frames = new FrameReader(this, stream, this.handshake);
    this.pings = this.frames.pings;
    this.output = new OutputQueue(context.pool, context.replyMemory, stream, this);
    this.replies = new ReplyWriter(this, this.output);
    this.identities = new Identities([{ scheme: 'ip', id: stream.remoteAddress }]);
    this.establishedMs = context.replica.clock.wallMs();
    this.nowMs = context.replica.clock.monotonicMs();
    this.acceptedMs = this.nowMs;
    this.followPolicy();
  }

  /** Requests that have been read and not answered yet. */
  get outstanding(): number {
    return this.pending.count;
  }

  /** Why its next request waits. A connection that is closing has no next request. */
  get wait(): ConnectionWait | null {
    if (this.phase !== 'opening' && this.phase !== 'ready') return null;
    const { wait, isHeld } = this.frames;
    // The flush that would wake it is skipped, so the reason that it last found is out of date.
    const awaitsFlush = this.owesFlush && wait !== null && wait !== 'shutdown' && !isHeld;
    return awaitsFlush ? 'leader' : wait;
  }

  get remoteAddress(): string {
    return this.stream.remoteAddress;
  }

  get usesTls(): boolean {
    return this.stream.credentials !== undefined;
  }

  get certificate(): Certificate | undefined {
    return this.stream.credentials;
  }

  /** Under the current policy and identities; null without a policy. Cached, so cheap to read. */
  get tenant(): Tenant | null {
    const { policy } = this.context.state;
    if (policy === null) return null;
    if (this.knownTenant?.policy !== policy || this.knownTenantOf !== this.identities) {
      this.knownTenant = policy.tenantOf(this.identities);
      this.knownTenantOf = this.identities;
    }
    return this.knownTenant;
  }

  get meter(): TenantGate | null {
    return this.frames.gate;
  }

  get precheck(): WritePrecheck | null {
    return this.frames.precheck;
  }

  openUse(): ClientUseRecord | null {
    const { knownUse } = this;
    const isValid = knownUse !== null && !knownUse.isDropped && this.knownUseOf === this.identities;
    return isValid ? knownUse : this.findUse();
  }

  /** A full record is asked again only in the next second. */
  private findUse(): ClientUseRecord | null {
    const { record } = this.context.policyMonitor;
    const isAsked = this.knownUseOf === this.identities && this.knownUseAt === record.second;
    if (isAsked && this.knownUse === null) return null;
    this.knownUseOf = this.identities;
    this.knownUseAt = record.second;
    this.knownUse = record.of(this.identities, this.remoteAddress);
    return this.knownUse;
  }

  followPolicy(): void {
    const { policy } = this.context.state;
    if (policy === this.followedPolicy || this.phase === 'closed') return;
    this.followedPolicy = policy;
    this.moveGate(this.tenant);
  }

  private moveGate(tenant: Tenant | null): void {
    const { frames } = this;
    if (tenant === null) {
      frames.gate?.close();
      frames.gate = null;
    } else if (frames.gate === null) frames.gate = new TenantGate(this, frames, tenant);
    else frames.gate.follow(tenant);
  }

  refused(refusal: PolicyRefusal): void {
    this.context.policyMonitor.refused(refusal, this);
  }

  get traffic(): TrafficStats {
    return this.replies.traffic;
  }

  /** True once its session has waited too long for a leader. */
  get mustFailOver(): boolean {
    return this.phase !== 'leaving' && this.handshake.mustFailOver;
  }

  /** On a server whose writes do not reach the leader: true if this client must try another. */
  get isBlockedWriter(): boolean {
    if (this.phase === 'opening' || this.frames.wait === 'write-check') return true;
    const sinceUs = this.pending.awaitsLogSinceUs;
    if (sinceUs === null) return false;
    const { clock, liveness } = this.context.replica;
    const waitedMs = elapsedMs(clock.monotonicMs(), sinceUs);
    return liveness.writePath.mustDisconnect(waitedMs, this.attachment?.timeoutMs ?? 0);
  }

  /** True while the reply to its four-letter word is written in slices. */
  get isListing(): boolean {
    return this.handshake.isListing;
  }

  onData(bytes: Uint8Array): void {
    const { frames, attachment } = this;
    const previousMs = frames.receivedMs;
    frames.receive(bytes);
    const lengthMs = frames.receivedMs - previousMs;
    if (attachment !== null && lengthMs >= attachment.timeoutMs)
      this.lastSilence = { lengthMs, endedAtMs: frames.receivedMs };
    if (CHECKS) checkWaits(this, this.frames);
  }

  onDrain(): void {
    this.recordProgress();
    this.output.drained();
    // Output that has accumulated meanwhile goes through the usual end-of-turn checks.
    this.markDirty();
  }

  /** Thousands of clients end at once when their application stops. */
  onEnd(): void {
    this.endings.add(this.endInput());
  }

  /** A probe closes its output after the request, and still reads. */
  private *endInput(): Work {
    if (this.phase === 'closed') return;
    this.isInputEnded = true;
    this.noteEnd('client');
    const { leases, clock } = this.context.replica;
    if (this.attachment !== null) leases.noteInputEnded(this.attachment, clock.monotonicMs());
    // Without a leader, the client has more likely given up. It must not count against the limits.
    const hasSession = this.phase === 'opening' || this.attachment !== null;
    if (hasSession && this.context.isolation() !== null) this.stream.destroy();
    else this.endIfAnswered();
    yield CLOSE_COST;
  }

  onClose(): void {
    if (this.phase === 'closed') return;
    if (this.phase !== 'leaving') this.context.counters.connectionsDropped++;
    if (this.phase === 'ready') this.context.largeMessages.noteDisconnect(this);
    this.noteEnd('client');
    this.markClosed();
    this.release();
  }

  /** Only the first step towards the close is its cause. */
  private noteEnd(closer: Closer, reason?: RefusalCode): void {
    if (this.isEndNoted || this.attachment === null || this.phase === 'closed') return;
    this.isEndNoted = true;
    recordEnd(this, this.frames, closer, reason);
  }

  private markClosed(): void {
    this.phase = 'closed';
    this.context.connections.delete(this);
    this.handshake.noteClosed();
  }

  private release(): void {
    this.moveGate(null);
    this.pending.clear();
    this.sasl?.finish();
    this.cancelEventWait?.();
    this.cancelEventWait = null;
    this.output.discard();
    this.frames.discard();
    this.context.subscriptions?.drop(this);
    this.context.largeReads.drop(this);
    this.context.replica.detach(this, this.attachment);
    this.onClosed();
  }

  onAttached(attachment: SessionAttachment | null): void {
    // An abandoned connection still has to detach it.
    if (this.phase === 'closed') this.attachment = attachment;
    if (this.phase !== 'opening') return;
    this.attachment = attachment;
    const { clock, leases, liveness } = this.context.replica;
    const nowMs = clock.monotonicMs();
    if (attachment !== null) {
      // A client that has given up a late handshake must not get a new grant.
      if (this.isInputEnded ? !attachment.covers(nowMs) : attachment.hasLapsed(nowMs)) {
        this.close('slow-handshake');
        return;
      }
      // `onLeaseConfirmed` answers once the session is confirmed.
      if (!liveness.mayAnswer(attachment, nowMs)) return;
      if (this.isInputEnded) leases.noteInputEnded(attachment, nowMs);
      else leases.noteInput(attachment, nowMs);
    }
    this.handshake.answer(attachment);
    if (attachment === null) this.leave('session-unknown');
    else this.phase = 'ready';
  }

  /**
   * A write follows in the log whatever was decided before it was submitted, so it passes the
   * barriers ahead of it. A duplicate of an earlier write may be older than they are.
   */
  beforeWrite(sequence: number): void {
    if (this.phase === 'closed' || this.pending.barriers === 0) return;
    if (sequence <= this.appliedSequence) return;
    this.pending.passBarriersBeforeWrite();
    drainPending(this, this.frames.reader, this.context.replica.appliedMs);
  }

  onOutcome(outcome: ApplyOutcome): void {
    this.sendEvents();
    // A connection that is closing has had its last reply, and has nothing pending.
    if (this.phase === 'closed' || this.phase === 'leaving') return;
    if (CHECKS) check(this.pending.kind === PendingKind.write, 'outcomes arrive in order');
    const { xid, extra: arrivedUs } = this.pending;
    const { appliedMs } = this.context.replica;
    this.appliedSequence = outcome.sequence;
    this.frames.gate?.applied(outcome);
    this.pending.pop();
    recordOutcome(this, outcome);
    this.replies.outcome(xid, arrivedUs, this.frames.precheck?.replyTo(outcome) ?? outcome);
    if (this.replies.lastBytes >= LARGE_REPLY_BYTES_MIN) noteLargeOutcome(this, outcome);
    if (outcome.refusals.length > 0) for (const refusal of outcome.refusals) this.refused(refusal);
    if (outcome.closedSession) {
      // A session that its client has closed cannot expire.
      this.isEndNoted = true;
      this.finish();
    } else drainPending(this, this.frames.reader, appliedMs);
  }

  get isPipelining(): boolean {
    return this.pending.count > 1 || this.frames.isPaused || this.frames.isWaiting;
  }

  onBarrier(id: number): void {
    if (this.phase === 'closed' || this.phase === 'leaving') return;
    const { replica } = this.context;
    // Reads that a write follows cannot pause, and would make a paused command match all its
    // watches at once. A new read index covers that command.
    if (this.pending.hasWrite && this.watched.size > 0 && replica.watches.holds(this)) {
      replica.requestBarrier(this, id);
      return;
    }
    if (id === PRECHECK_BARRIER) this.frames.precheck?.passBarrier();
    else this.pending.passBarrier(id);
    drainPending(this, this.frames.reader, replica.clock.monotonicMs());
    // A write that follows it can be read now, at the end of the turn.
    this.markDirty();
  }

  onLeaseConfirmed(): void {
    if (this.phase === 'opening') this.onAttached(this.attachment);
    else this.frames.wake();
    this.frames.pings.answer();
    if (this.owesFlush || this.output.bytes > 0) this.markDirty();
    if (CHECKS) checkWaits(this, this.frames);
  }

  onDetached(): void {
    this.noteAbandoned();
    this.noteEnd('replica');
    this.attachment = null;
    this.close('session-detached');
  }

  get readTraffic(): NamespaceTraffic {
    return this.context.counters.readTraffic;
  }

  /** The command flags that apply to this connection's reads. */
  get flags(): number {
    return this.context.replica.flags;
  }

  aclAllowsRead(acl: Acl): boolean {
    return this.context.state.permits(acl, Perm.read, this.identities, this.flags);
  }

  notify(type: number, path: Uint8Array, from: number, to: number, zxid: number): void {
    if (this.phase !== 'ready' && this.phase !== 'finishing') return;
    this.replies.event(type, path, from, to, zxid);
  }

  sendEvents(): void {
    this.context.replica.watches.settle(this);
  }

  lacksEvents(): boolean {
    const { watched } = this;
    return (watched.size > 0 && this.context.replica.watches.holds(this)) || watched.isBehind;
  }

  waitsForEvents(): boolean {
    if (this.eventWaitEnd === 'timedOut') return false;
    const isBehind = this.watched.isBehind && this.eventWaitEnd === null;
    if (!this.context.replica.watches.holds(this) && !isBehind) return false;
    this.context.replica.watches.prioritize(this);
    const timeoutMs = (this.attachment ?? this.readOnlySession)?.timeoutMs ?? 0;
    const waitMs = Math.ceil(timeoutMs * EVENT_WAIT_TIMEOUT_SHARE);
    this.cancelEventWait ??= this.context.replica.clock.after(waitMs, () =>
      this.endEventWait('timedOut'),
    );
    return true;
  }

  onCaughtUp(): void {
    if (!this.context.replica.watches.holds(this)) this.endEventWait('caughtUp');
    // Events that the client may not read have scheduled no flush.
    if (this.phase !== 'closed') this.context.sendQueue.addBulk(this);
  }

  private endEventWait(how: 'caughtUp' | 'timedOut'): void {
    if (this.cancelEventWait === null) return;
    this.cancelEventWait();
    this.cancelEventWait = null;
    this.eventWaitEnd = how;
    this.markDirty();
  }

  leave(code: RefusalCode, fields?: LogFields): void {
    this.noteRefusal(code, fields);
    this.finish();
  }

  finish(): void {
    this.noteEnd('server');
    this.sendEvents();
    if (this.phase === 'closed') return;
    this.phase = 'leaving';
    this.leftMs = this.context.replica.clock.monotonicMs();
    this.pending.clear();
    this.context.subscriptions?.drop(this);
    this.context.largeReads.drop(this);
    this.markDirty();
  }

  close(code: RefusalCode, fields?: LogFields, cause?: string): void {
    this.noteRefusal(code, fields, cause);
    if (this.phase !== 'closed') this.phase = 'leaving';
    this.stream.destroy();
    this.onClose();
  }

  private noteRefusal(code: RefusalCode, fields?: LogFields, cause?: string): void {
    if (this.phase === 'closed') return;
    this.context.refusalLog.note(code, this.remoteAddress, fields, cause);
    this.noteEnd('server', code);
  }

  /**
   * Stops serving an open connection now. The result closes its stream and releases it. The caller
   * logs the reason, because it may abandon thousands of connections in one turn.
   */
  abandon(reason: RefusalCode): Work {
    if (!this.isEndNoted) this.abandonReason = reason;
    this.markClosed();
    return this.destroy();
  }

  /** Not part of `abandon`, which runs for all of a server's connections in one turn. */
  noteAbandoned(): void {
    if (this.abandonReason === null) return;
    recordEnd(this, this.frames, 'server', this.abandonReason);
    this.abandonReason = null;
  }

  private *destroy(): Work {
    this.noteAbandoned();
    this.stream.destroy();
    this.release();
    yield CLOSE_COST;
  }

  /** For a graceful shutdown: requests already read are answered, and no more are read. */
  stopReading(): void {
    this.frames.stop();
  }

  /** See `FrameReader.withdraw`. */
  withdraw(bytesAgo: number): boolean {
    return this.frames.withdraw(bytesAgo);
  }

  resetStats(): void {
    this.lastOpcode = 0;
    this.replies.resetStats();
  }

  get unsentBytes(): number {
    return this.output.bytes;
  }

  send(budgetBytes: number): number {
    if (this.phase === 'closed') return 0;
    this.owesFlush = mustHoldOutput(this);
    if (this.owesFlush) return 0;
    const sent = this.replies.flush(budgetBytes);
    this.sentBytes += sent;
    if (this.output.canSend) {
      this.recordProgress();
      this.context.sendQueue.addBulk(this);
    }
    if (this.phase === 'leaving' && this.output.bytes === 0) this.stream.end();
    if (this.pending.isHeld)
      drainPending(this, this.frames.reader, this.context.replica.turn.nowMs);
    this.frames.wake();
    if (this.eventWaitEnd !== null && !this.frames.isHeld) this.eventWaitEnd = null;
    this.context.subscriptions?.resume(this);
    if (this.isInputEnded) this.endIfAnswered();
    if (CHECKS) checkWaits(this, this.frames);
    return sent;
  }

  resumeReads(): void {
    if (this.phase === 'closed') return;
    drainPending(this, this.frames.reader, this.context.replica.turn.nowMs);
  }

  get receivedMs(): number {
    return this.frames.receivedMs;
  }

  checkProgress(): boolean {
    const hasRead = this.output.checkProgress();
    if (hasRead) this.recordProgress();
    return hasRead;
  }

  /** Another connection's reply or event may be unfinished, so this one is released later. */
  dropForMemory(cause: DropCause): void {
    if (this.phase !== 'closed') {
      const closing = this.abandon(this.replies.reportDrop(cause));
      this.context.replica.clock.afterTurn(() => this.endings.add(closing));
    }
    if (this.replies.isWriting) this.output.discardExceptWriter();
    else this.output.discard();
  }

  private endIfAnswered(): void {
    if (this.phase !== 'closed' && !this.owesReplies) this.stream.end();
  }

  /** Requests that a tenant's limit holds do not count: their client may be gone. */
  private get owesReplies(): boolean {
    const { phase, frames } = this;
    if (phase === 'opening' || this.handshake.isOperator || this.sasl?.isBusy === true) return true;
    if (this.watched.isBehind || this.isListing) return true;
    return this.pending.count > 0 || this.output.bytes > 0 || frames.isWaiting;
  }

  markDirty(): void {
    if (this.phase !== 'closed') this.context.sendQueue.add(this);
  }

  /** The client has taken some of its output. */
  private recordProgress(): void {
    const nowMs = this.context.replica.clock.monotonicMs();
    if (this.phase === 'leaving') this.leftMs = nowMs;
    if (this.phase !== 'closed') recordReadProgress(this, this.frames.wait, nowMs);
  }

  /** As a selector's interest set: 1 reading, 4 waiting to write. */
  get interestOps(): number {
    if (this.phase === 'closed') return 0;
    return (this.frames.isPaused ? 0 : 1) | (this.output.bytes > 0 ? 4 : 0);
  }

  /** All bytes this connection holds: requests not complete or not executed, replies not sent. */
  get heldBytes(): number {
    return this.frames.heldBytes + this.pending.byteCount + this.output.bytes;
  }
}
