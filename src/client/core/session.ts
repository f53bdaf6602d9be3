import { assert } from '../../common/base/assert.ts';
import { Reader } from '../../common/base/reader.ts';
import type { Writer } from '../../common/base/writer.ts';
import type { Peer } from '../../common/io/network.ts';
import { Err, Op, Xid } from '../../common/protocol/constants.ts';
import { encodeRequest } from '../../common/protocol/frames.ts';
import { type Call, ERR_CLOSING } from './call.ts';
import { Credentials } from './credentials.ts';
import {
  type Delivery,
  type DropReason,
  type SessionState,
  StateDelivery,
  WatchEndDelivery,
} from './deliveries.ts';
import { FrameInput } from './frame-input.ts';
import { ClientHandshake } from './handshake.ts';
import { HostProvider, isAmong } from './hosts.ts';
import { RequestPipeline } from './pipeline.ts';
import { ReplyRouter } from './reply-router.ts';
import { encodeCall } from './request.ts';
import type { SessionOptions } from './session-options.ts';
import { SessionTimeouts } from './session-timeouts.ts';
import { ClientWatchManager } from './watch-manager.ts';
import type { WatchKind } from './watch-table.ts';

type Phase =
  /** Waiting for the next connection attempt. */
  | 'waiting'
  | 'dialling'
  /** Connected, and waiting for the connect response. */
  | 'handshaking'
  /** Closing a session that this client has abandoned. */
  | 'closingFormer'
  /** In the SASL exchange, during which nothing else may be sent. */
  | 'authenticating'
  | 'attached'
  | 'closing'
  | 'closed';

/** A connection that lasts this long resets the backoff. A shorter one counts as a failure. */
const GOOD_AFTER_MS = 1_000;

/**
 * A client's session as a pure state machine, with no clock, socket or promise. After each event
 * the driver acts on `hangsUp`, `deliveries`, `dial`, `hasOutput` and `wakeAtMs`, in this order.
 */
export class ClientSession {
  readonly options: SessionOptions;
  readonly credentials: Credentials = new Credentials();
  /** Results, events and state changes, oldest first. The driver empties it. */
  readonly deliveries: Delivery[] = [];
  /** The driver must close the connection or cancel the attempt. */
  hangsUp = false;
  /** Why `hangsUp` was last set. Null if the driver reported the loss, or nothing has failed. */
  dropReason: DropReason | null = null;
  /** The server that the driver must dial. */
  dial: Peer | null = null;
  /** The latest time at which the driver must call `tick`. */
  wakeAtMs: number = Number.POSITIVE_INFINITY;
  state: SessionState = 'connecting';
  /** The server of the current connection or attempt. */
  server: Peer | null = null;
  readonly timeouts: SessionTimeouts;
  readonly watching: ClientWatchManager;
  /** Points at the body of a call's reply while that call is delivered. */
  readonly reader: Reader = new Reader();
  readonly replies: ReplyRouter;
  /** The servers that it may dial. */
  readonly hosts: HostProvider;

  private readonly input: FrameInput;
  private readonly pipeline: RequestPipeline;
  private phase: Phase = 'waiting';
  private readonly handshake: ClientHandshake;
  private dialAtMs = 0;
  private attemptUntilMs = 0;
  private attachedMs: number | null = null;
  private closeUntilMs = 0;
  private closeCall: Call | null = null;

  constructor(options: SessionOptions) {
    this.options = options;
    this.hosts = new HostProvider(options.hosts, options.prng, options.backOff);
    const isExempt = (): boolean => this.pipeline.inFlight.head?.isUnlimited === true;
    this.input = new FrameInput(options.frameBytesMax, isExempt);
    this.timeouts = new SessionTimeouts(options.timeoutMs);
    this.pipeline = new RequestPipeline(options.chroot, options.requestBytesMax, this.deliveries);
    this.watching = new ClientWatchManager(options.chroot, this.deliveries);
    this.handshake = new ClientHandshake(options, this.pipeline);
    const { pipeline, watching, timeouts, credentials } = this;
    this.replies = new ReplyRouter({ pipeline, watching, timeouts, credentials });
  }

  get sessionId(): bigint {
    return this.handshake.sessionId;
  }

  get isReadOnly(): boolean {
    return this.handshake.isReadOnly;
  }

  get lastZxid(): number {
    return this.replies.lastZxid;
  }

  /** A number that differs for each connection. */
  get connection(): number {
    return this.pipeline.connection;
  }

  get isClosed(): boolean {
    return this.phase === 'closed';
  }

  get hasOutput(): boolean {
    return this.pipeline.outgoing.at > 0;
  }

  /** The number of unanswered calls. */
  get pendingCalls(): number {
    return this.pipeline.length;
  }

  start(nowMs: number): void {
    this.dialAtMs = nowMs;
    this.tick(nowMs);
  }

  /** The bytes to write. The driver owns the buffer until it returns it as a spare. */
  takeOutput(spare: Writer): Writer {
    return this.pipeline.takeOutput(spare);
  }

  /** The connection is established. */
  opened(nowMs: number): void {
    assert(this.phase === 'dialling', 'connection opened without a dial');
    this.phase = 'handshaking';
    this.input.clear();
    this.timeouts.sentMs = nowMs;
    this.handshake.sendRequest(this.lastZxid);
  }

  /** Adds received bytes, which must stay valid until `step` returns false. */
  arrived(bytes: Uint8Array, nowMs: number): void {
    if (this.isAttached()) this.timeouts.heard(nowMs);
    this.input.push(bytes);
  }

  /** Handles the next frame, or returns false. Throws DecodeError on a protocol violation. */
  step(nowMs: number): boolean {
    if (this.hangsUp || !this.input.next(this.reader)) return false;
    if (this.isAttached()) this.receive(nowMs);
    else if (this.phase === 'handshaking') this.receiveConnectResponse(nowMs);
    else if (this.phase === 'authenticating') this.continueSasl(nowMs);
    else if (this.phase === 'closingFormer') this.dialAgain(nowMs);
    return true;
  }

  /** The connection was lost, could not be established, or must be dropped. */
  lostConnection(nowMs: number, reason: DropReason | null = null): void {
    if (this.phase === 'waiting' || this.phase === 'closed') return;
    const wasClosing = this.phase === 'closing';
    this.phase = 'waiting';
    this.hangsUp = true;
    this.dropReason = wasClosing ? null : reason;
    this.dial = null;
    this.server = null;
    const wasResuming = this.watching.isResuming;
    this.watching.connectionLost();
    const { attachedMs } = this;
    if (attachedMs !== null && nowMs - attachedMs > GOOD_AFTER_MS) this.hosts.settled();
    this.attachedMs = null;
    if (this.state === 'connected' && !wasClosing) this.enter('suspended', Err.connectionLoss);
    for (const call of this.pipeline.connectionLost(wasResuming)) this.watching.failed(call);
    if (wasClosing) {
      this.finish(0);
      return;
    }
    // A session of a read-only server is local to that server.
    if (this.isReadOnly) this.forgetSession();
    this.dialAtMs = nowMs + this.hosts.delayMs();
    this.planDetached();
  }

  /**
   * Sets the discovered servers; the preferred ones are dialled first. It leaves a server that is
   * not preferred, unless calls are in flight, because writes would be left in doubt. A read-only
   * server applies no writes, so it is left regardless.
   */
  learnHosts(members: readonly Peer[], preferred: readonly Peer[], nowMs: number): void {
    this.hosts.learn(members, preferred);
    const { server, phase } = this;
    if (phase !== 'attached' || server === null) return;
    if (this.pendingCalls > 0 && !this.isReadOnly) return;
    if (preferred.length === 0 || isAmong(preferred, server)) return;
    this.dialAgain(nowMs, 'preference');
  }

  /** Submits a call. A delivery settles it, now or later. */
  submit(call: Call, nowMs: number): void {
    call.startedMs = nowMs;
    if (this.phase === 'closed' || this.phase === 'closing') {
      this.pipeline.fail(call, ERR_CLOSING, 'notSent');
      return;
    }
    const isReady = this.phase === 'attached' && !this.watching.isResuming;
    const isTaken = isReady ? this.pipeline.send(call, nowMs) : this.pipeline.keep(call);
    if (!isTaken) {
      this.pipeline.fail(call, Err.badArguments, 'notSent');
      return;
    }
    this.watching.submitted(call);
    if (isReady) this.timeouts.sentMs = nowMs;
    if (call.deadlineMs < this.wakeAtMs) this.wakeAtMs = call.deadlineMs;
  }

  /** Authenticates this connection and every later one. */
  submitCredential(call: Call, nowMs: number): void {
    if (this.phase === 'closed' || this.phase === 'closing') {
      this.pipeline.fail(call, ERR_CLOSING, 'notSent');
      return;
    }
    this.credentials.add(call);
    this.pipeline.noteDeadline(call);
    if (call.deadlineMs < this.wakeAtMs) this.wakeAtMs = call.deadlineMs;
    if (this.phase !== 'attached') return;
    this.credentials.sentNow(call);
    encodeCall(this.pipeline.outgoing, call, '');
    this.timeouts.sentMs = nowMs;
  }

  /** Sends the token of a SASL step that answered `later`. */
  sendSasl(token: Uint8Array): void {
    if (this.phase === 'authenticating') this.handshake.sendSasl(token);
  }

  /** Closes the client, because it cannot produce its credentials. */
  failAuthentication(): void {
    if (!this.isClosed) this.finish(Err.authFailed);
  }

  /** Removes the watches of these kinds on a path, including those whose request is in flight. */
  dropWatches(path: string, kinds: readonly WatchKind[]): void {
    this.pipeline.dropWatchers(path, kinds);
    this.watching.drop(path, kinds);
  }

  /** Whether the path has a watch, or an unanswered request for one. */
  isWatched(path: string): boolean {
    const tables = Object.values(this.watching.table.tables);
    return tables.some((table) => table.has(path)) || this.pipeline.hasWatcher(path);
  }

  /** The caller has stopped waiting. A request that was sent may still be applied. */
  abandon(call: Call, code: number): void {
    if (call.isSettled) return;
    this.credentials.fresh.remove(call);
    this.pipeline.abandon(call, code);
    this.watching.failed(call);
  }

  /** Closes the session. `call` settles when a server confirms that, or none can be reached. */
  close(call: Call, nowMs: number): void {
    if (this.phase === 'closed' || this.phase === 'closing') {
      this.pipeline.answer(call);
      return;
    }
    if (this.phase !== 'attached') {
      this.finish(0);
      this.pipeline.answer(call);
      return;
    }
    this.pipeline.sendWaiting(nowMs);
    this.pipeline.send(call, nowMs);
    this.closeCall = call;
    this.phase = 'closing';
    this.closeUntilMs = nowMs + this.options.closeWithinMs;
    this.wakeAtMs = Math.min(this.wakeAtMs, this.closeUntilMs);
  }

  /** The machine was suspended for `missedMs`, which the monotonic clock did not count. */
  machineResumed(missedMs: number, nowMs: number): void {
    this.timeouts.machineResumed(missedMs, nowMs);
    this.wakeAtMs = nowMs;
  }

  /** Handles timeouts, pings and reconnection. */
  tick(nowMs: number): void {
    if (this.phase === 'closed') return;
    for (const call of this.pipeline.overdue(nowMs, this.credentials.fresh)) {
      this.abandon(call, Err.operationTimeout);
    }
    if (this.isAttached()) this.tickAttached(nowMs);
    else this.tickDetached(nowMs);
  }

  private isAttached(): boolean {
    return this.phase === 'attached' || this.phase === 'closing';
  }

  private tickAttached(nowMs: number): void {
    const verdict = this.timeouts.check(nowMs);
    const isOver = this.phase === 'closing' && nowMs >= this.closeUntilMs;
    if (verdict === 'dead' || isOver) {
      this.lostConnection(nowMs, 'silent');
      return;
    }
    if (verdict === 'ping') {
      encodeRequest(this.pipeline.outgoing, { xid: Xid.ping, type: Op.ping, body: null });
      this.timeouts.pinged(nowMs);
    }
    this.wakeAtMs = Math.min(this.timeouts.nextCheckMs(nowMs), this.pipeline.earliestDeadlineMs);
    if (this.phase === 'closing') this.wakeAtMs = Math.min(this.wakeAtMs, this.closeUntilMs);
  }

  private tickDetached(nowMs: number): void {
    const isLost = this.sessionId !== 0n && nowMs >= this.timeouts.lostAtMs;
    if (isLost) {
      this.handshake.abandonSession();
      this.loseSession(nowMs);
    }
    // A handshake in flight resumes the abandoned session. If it succeeded, that session's
    // forgotten ephemerals would last as long as this client.
    if (isLost || (this.phase !== 'waiting' && nowMs >= this.attemptUntilMs)) {
      this.lostConnection(nowMs, isLost ? null : 'slow');
    }
    if (this.phase === 'waiting' && nowMs >= this.dialAtMs) {
      this.phase = 'dialling';
      this.server = this.hosts.next(nowMs);
      this.dial = this.server;
      this.attemptUntilMs = nowMs + this.hosts.attemptMs(this.timeouts.timeoutMs);
    }
    this.planDetached();
  }

  private dialAgain(nowMs: number, reason: DropReason | null = null): void {
    this.lostConnection(nowMs, reason);
    this.dialAtMs = nowMs;
    this.planDetached();
  }

  private planDetached(): void {
    const nextMs = this.phase === 'waiting' ? this.dialAtMs : this.attemptUntilMs;
    this.wakeAtMs = Math.min(nextMs, this.pipeline.earliestDeadlineMs);
    if (this.sessionId !== 0n) this.wakeAtMs = Math.min(this.wakeAtMs, this.timeouts.lostAtMs);
  }

  private receiveConnectResponse(nowMs: number): void {
    const result = this.handshake.readResponse(this.reader);
    if (result === 'accepted') this.attach(nowMs);
    else if (result === 'closingFormer' || result === 'formerExpired') {
      this.hosts.again();
      if (result === 'closingFormer') this.phase = 'closingFormer';
      else this.dialAgain(nowMs);
    } else {
      if (result === 'expired' && this.sessionId !== 0n) this.loseSession(nowMs);
      this.lostConnection(nowMs, result === 'expired' ? 'expired' : 'declined');
    }
  }

  private attach(nowMs: number): void {
    this.timeouts.timeoutMs = this.handshake.grantedTimeoutMs;
    // The connect request was the last one sent.
    this.timeouts.answered(this.timeouts.sentMs);
    this.timeouts.connected(nowMs);
    this.attachedMs = nowMs;
    this.hosts.greeted(nowMs);
    if (this.handshake.startSasl()) this.phase = 'authenticating';
    else this.resume(nowMs);
  }

  /**
   * Sends credentials, then watches, then waiting calls, so that each finds what it relies on.
   * Calls wait for the setWatches replies: the client leaves a server that refuses its watches,
   * which would leave writes in doubt.
   */
  private resume(nowMs: number): void {
    this.phase = 'attached';
    const { outgoing } = this.pipeline;
    for (const call of this.credentials.forNewConnection()) encodeCall(outgoing, call, '');
    this.watching.resume(outgoing, this.lastZxid);
    this.enter('connected', 0);
    if (!this.watching.isResuming) this.pipeline.sendWaiting(nowMs);
    this.timeouts.connected(nowMs);
    this.wakeAtMs = Math.min(this.timeouts.nextCheckMs(nowMs), this.pipeline.earliestDeadlineMs);
  }

  private continueSasl(nowMs: number): void {
    const result = this.handshake.continueSasl(this.reader);
    if (result === 'refused') this.finish(Err.authFailed);
    else if (result === 'retry') this.lostConnection(nowMs, 'authentication');
    else if (result === 'proved') this.resume(nowMs);
  }

  private receive(nowMs: number): void {
    const effect = this.replies.route(this.reader, this.input.isCut, nowMs);
    // The reply to a ping allows the next one, which may be due before the planned check.
    this.wakeAtMs = Math.min(this.wakeAtMs, this.timeouts.nextCheckMs(nowMs));
    if (effect === null) return;
    if (effect === 'closed') this.finish(0);
    else if (effect === 'authFailed') this.finish(Err.authFailed);
    // A client without its watches would wait forever; another server may have capacity for them.
    else if (effect !== 'watchesRefused' || this.phase === 'attached')
      this.lostConnection(nowMs, effect === 'moved' ? 'sessionMoved' : effect);
    if (effect !== 'expired' || this.isClosed) return;
    this.loseSession(nowMs);
    this.planDetached();
  }

  /** The session has expired, as reported by a server or by the local clock. */
  private loseSession(nowMs: number): void {
    this.forgetSession();
    // There is no ordering guarantee between sessions. An ensemble that was restored to an older
    // state would never accept a client that has seen a newer one.
    this.replies.lastZxid = 0;
    this.enter('lost', Err.sessionExpired);
    this.dialAtMs = nowMs;
    for (const call of this.pipeline.failAll(Err.sessionExpired)) this.watching.failed(call);
  }

  private forgetSession(): void {
    this.handshake.forgetSession();
    this.timeouts.forgetSession(this.options.timeoutMs);
  }

  private enter(state: SessionState, code: number): void {
    if (this.state === state) return;
    this.state = state;
    this.deliveries.push(new StateDelivery(state, this.sessionId, code));
  }

  /** Closes the client permanently. `code` is 0 if the caller asked for it. */
  private finish(code: number): void {
    this.phase = 'closed';
    this.hangsUp = true;
    this.dropReason = code === 0 ? null : 'authentication';
    this.dial = null;
    this.server = null;
    this.wakeAtMs = Number.POSITIVE_INFINITY;
    const { closeCall, pipeline } = this;
    if (closeCall !== null && !closeCall.isSettled) {
      pipeline.inFlight.remove(closeCall);
      pipeline.answer(closeCall);
    }
    const reason = code === 0 ? ERR_CLOSING : code;
    for (const call of this.credentials.fresh.takeAll()) pipeline.fail(call, reason, 'notSent');
    pipeline.failAll(reason);
    this.enter('closed', code);
    this.deliveries.push(new WatchEndDelivery(this.watching.table.takeAll()));
  }
}
