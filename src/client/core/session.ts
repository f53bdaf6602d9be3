import { assert } from '../../base/assert.ts';
import { Reader } from '../../base/reader.ts';
import type { Writer } from '../../base/writer.ts';
import type { Peer } from '../../io/network.ts';
import { Err, Op, Xid } from '../../protocol/constants.ts';
import { encodeRequest } from '../../protocol/frames.ts';
import { type Call, ERR_CLOSING } from './call.ts';
import { type Delivery, Ending, type SessionState, StateChange } from './deliveries.ts';
import { FrameInput } from './frame-input.ts';
import { Handshake } from './handshake.ts';
import { Hosts, isAmong } from './hosts.ts';
import { Liveness } from './liveness.ts';
import { Pipeline } from './pipeline.ts';
import { ReplyRouter } from './reply-router.ts';
import { encodeCall } from './request.ts';
import type { SessionOptions } from './session-options.ts';
import { Credentials } from './sign-in.ts';
import type { WatchKind } from './watch-table.ts';
import { Watching } from './watching.ts';

type Phase =
  /** For the time of the next attempt. */
  | 'waiting'
  | 'dialling'
  /** The connection stands, and the server has not said yet whether it takes the session. */
  | 'handshaking'
  /** A session is being closed that nobody here has any more. */
  | 'closingFormer'
  /** SASL: nothing else may be sent. */
  | 'authenticating'
  | 'attached'
  | 'closing'
  | 'closed';

/** A connection that has lasted so long was good; one that ends sooner counts as an attempt. */
const GOOD_AFTER_MS = 1_000;

/**
 * The session of one client, as a state machine: events in, obligations out. It knows no clock, no
 * socket and no promise. After each event its driver looks at `hangsUp`, `deliveries`, `dial`,
 * `hasOutput` and `wakeAtMs`, in this order, and does what they say.
 */
export class Session {
  readonly options: SessionOptions;
  readonly credentials: Credentials = new Credentials();
  /** What has to be told, oldest first; the driver empties it. */
  readonly deliveries: Delivery[] = [];
  /** The connection, or the attempt at one, has to end now. */
  hangsUp = false;
  /** Whom to dial. */
  dial: Peer | null = null;
  /** When `tick` has to be called, at the latest. */
  wakeAtMs: number = Number.POSITIVE_INFINITY;
  state: SessionState = 'connecting';
  /** Who is dialled, or has been. */
  server: Peer | null = null;
  readonly liveness: Liveness;
  readonly watching: Watching;
  /** While a call is delivered, at the body of its reply, in place. */
  readonly reader: Reader = new Reader();
  /** Whom it may dial. */
  readonly hosts: Hosts;

  private readonly input: FrameInput;
  private readonly pipeline: Pipeline;
  private phase: Phase = 'waiting';
  private readonly handshake: Handshake;
  private readonly replies: ReplyRouter;
  private dialAtMs = 0;
  private attemptUntilMs = 0;
  private attachedMs: number | null = null;
  private closeUntilMs = 0;
  private closeCall: Call | null = null;

  constructor(options: SessionOptions) {
    this.options = options;
    this.hosts = new Hosts(options.hosts, options.prng, options.backOff);
    this.input = new FrameInput(options.frameBytesMax);
    this.liveness = new Liveness(options.timeoutMs);
    this.pipeline = new Pipeline(options.chroot, options.requestBytesMax, this.deliveries);
    this.watching = new Watching(options.chroot, this.deliveries);
    this.handshake = new Handshake(options, this.pipeline);
    const { pipeline, watching, liveness, credentials } = this;
    this.replies = new ReplyRouter({ pipeline, watching, liveness, credentials });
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

  get isClosed(): boolean {
    return this.phase === 'closed';
  }

  get hasOutput(): boolean {
    return this.pipeline.outgoing.at > 0;
  }

  /** Calls without an answer. */
  get pendingCalls(): number {
    return this.pipeline.length;
  }

  start(nowMs: number): void {
    this.dialAtMs = nowMs;
    this.tick(nowMs);
  }

  /** What has to be written, in a buffer that is the driver's until it is given as a spare. */
  takeOutput(spare: Writer): Writer {
    return this.pipeline.takeOutput(spare);
  }

  /** The connection stands. */
  opened(nowMs: number): void {
    assert(this.phase === 'dialling', 'connection opened without a dial');
    this.phase = 'handshaking';
    this.input.clear();
    this.liveness.sentMs = nowMs;
    this.handshake.sendRequest(this.lastZxid);
  }

  /** Bytes have come; they stay where they are until `step` says that nothing is left. */
  arrived(bytes: Uint8Array, nowMs: number): void {
    if (this.isAttached()) this.liveness.heard(nowMs);
    this.input.push(bytes);
  }

  /** Takes the next frame; false: there is none. Throws DecodeError at what is not ZooKeeper's. */
  step(nowMs: number): boolean {
    if (this.hangsUp || !this.input.next(this.reader)) return false;
    if (this.isAttached()) this.receive(nowMs);
    else if (this.phase === 'handshaking') this.receiveConnectResponse(nowMs);
    else if (this.phase === 'authenticating') this.continueSasl(nowMs);
    else if (this.phase === 'closingFormer') this.dialAgain(nowMs);
    return true;
  }

  /** The connection has gone, or could not be made, or has to go. */
  lostConnection(nowMs: number): void {
    if (this.phase === 'waiting' || this.phase === 'closed') return;
    const wasClosing = this.phase === 'closing';
    this.phase = 'waiting';
    this.hangsUp = true;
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
    // Sessions of a read-only server are its own: no other would know them.
    if (this.isReadOnly) this.forgetSession();
    this.dialAtMs = nowMs + this.hosts.delayMs();
    this.planDetached();
  }

  /**
   * These are the servers beside those of the connect string, and the preferred ones are dialled
   * first. If the present one is none of those it is left, unless calls are under way: writes would
   * be in doubt, where there are any, which is not so on a read-only server.
   */
  learnHosts(members: readonly Peer[], preferred: readonly Peer[], nowMs: number): void {
    this.hosts.learn(members, preferred);
    const { server, phase } = this;
    if (phase !== 'attached' || server === null) return;
    if (this.pendingCalls > 0 && !this.isReadOnly) return;
    if (preferred.length === 0 || isAmong(preferred, server)) return;
    this.dialAgain(nowMs);
  }

  /** A call of the caller's. It is settled now or later, by a delivery. */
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
    if (isReady) this.liveness.sentMs = nowMs;
    if (call.deadlineMs < this.wakeAtMs) this.wakeAtMs = call.deadlineMs;
  }

  /** Signs in, on this connection and on all that follow. */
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
    this.liveness.sentMs = nowMs;
  }

  /** Ends watches of these kinds on a path; those whose request is under way will not be set. */
  dropWatches(path: string, kinds: readonly WatchKind[]): void {
    this.pipeline.dropWatchers(path, kinds);
    this.watching.drop(path, kinds);
  }

  /** Whether anybody watches the path, or has asked to. */
  isWatched(path: string): boolean {
    const tables = Object.values(this.watching.table.tables);
    return tables.some((table) => table.has(path)) || this.pipeline.hasWatcher(path);
  }

  /** Its caller does not wait any more. What was sent may be carried out all the same. */
  abandon(call: Call, code: number): void {
    if (call.isSettled) return;
    this.credentials.fresh.remove(call);
    this.pipeline.abandon(call, code);
    this.watching.failed(call);
  }

  /** Ends the session; `call` is settled when it has ended, as far as anybody can tell. */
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
    this.liveness.machineResumed(missedMs, nowMs);
    this.wakeAtMs = nowMs;
  }

  /** Time has passed. */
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
    const verdict = this.liveness.check(nowMs);
    const isOver = this.phase === 'closing' && nowMs >= this.closeUntilMs;
    if (verdict === 'dead' || isOver) {
      this.lostConnection(nowMs);
      return;
    }
    if (verdict === 'ping') {
      encodeRequest(this.pipeline.outgoing, { xid: Xid.ping, type: Op.ping, body: null });
      this.liveness.pinged(nowMs);
    }
    this.wakeAtMs = Math.min(this.liveness.nextCheckMs(nowMs), this.pipeline.earliestDeadlineMs);
    if (this.phase === 'closing') this.wakeAtMs = Math.min(this.wakeAtMs, this.closeUntilMs);
  }

  private tickDetached(nowMs: number): void {
    const isLost = this.sessionId !== 0n && nowMs >= this.liveness.lostAtMs;
    if (isLost) {
      this.handshake.abandonSession();
      this.loseSession(nowMs);
    }
    // A greeting that is under way names the session that was given up. Were it to succeed, the
    // ephemerals that nobody here knows any more would live as long as this client does.
    if (isLost || (this.phase !== 'waiting' && nowMs >= this.attemptUntilMs)) {
      this.lostConnection(nowMs);
    }
    if (this.phase === 'waiting' && nowMs >= this.dialAtMs) {
      this.phase = 'dialling';
      this.server = this.hosts.next(nowMs);
      this.dial = this.server;
      this.attemptUntilMs = nowMs + this.hosts.attemptMs(this.liveness.timeoutMs);
    }
    this.planDetached();
  }

  private dialAgain(nowMs: number): void {
    this.lostConnection(nowMs);
    this.dialAtMs = nowMs;
    this.planDetached();
  }

  private planDetached(): void {
    const nextMs = this.phase === 'waiting' ? this.dialAtMs : this.attemptUntilMs;
    this.wakeAtMs = Math.min(nextMs, this.pipeline.earliestDeadlineMs);
    if (this.sessionId !== 0n) this.wakeAtMs = Math.min(this.wakeAtMs, this.liveness.lostAtMs);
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
      this.lostConnection(nowMs);
    }
  }

  private attach(nowMs: number): void {
    this.liveness.timeoutMs = this.handshake.grantedTimeoutMs;
    // The greeting was sent last of all.
    this.liveness.answered(this.liveness.sentMs);
    this.liveness.connected(nowMs);
    this.attachedMs = nowMs;
    this.hosts.greeted(nowMs);
    if (this.handshake.startSasl()) this.phase = 'authenticating';
    else this.resume(nowMs);
  }

  /**
   * Identities first, then watches, then what waits: so every request finds what it relies on. A
   * server that refuses the watches is left, and writes would be in doubt there: so they wait until
   * it has set them.
   */
  private resume(nowMs: number): void {
    this.phase = 'attached';
    const { outgoing } = this.pipeline;
    for (const call of this.credentials.forNewConnection()) encodeCall(outgoing, call, '');
    this.watching.resume(outgoing, this.lastZxid);
    this.enter('connected', 0);
    if (!this.watching.isResuming) this.pipeline.sendWaiting(nowMs);
    this.liveness.connected(nowMs);
    this.wakeAtMs = Math.min(this.liveness.nextCheckMs(nowMs), this.pipeline.earliestDeadlineMs);
  }

  private continueSasl(nowMs: number): void {
    const result = this.handshake.continueSasl(this.reader);
    if (result === 'refused') this.finish(Err.authFailed);
    else if (result === 'proved') this.resume(nowMs);
  }

  private receive(nowMs: number): void {
    const effect = this.replies.route(this.reader, this.input.isCut, nowMs);
    if (effect === null) return;
    if (effect === 'closed') this.finish(0);
    else if (effect === 'authFailed') this.finish(Err.authFailed);
    // A client without its watches would wait forever; another server may have capacity for them.
    else if (effect !== 'watchesRefused' || this.phase === 'attached') this.lostConnection(nowMs);
    if (effect !== 'expired' || this.isClosed) return;
    this.loseSession(nowMs);
    this.planDetached();
  }

  /** The session has expired, by the server's word or by the clock. */
  private loseSession(nowMs: number): void {
    this.forgetSession();
    // Nothing is promised from one session to the next: an ensemble whose data was replaced by an
    // older state would never take in a client that has seen more.
    this.replies.lastZxid = 0;
    this.enter('lost', Err.sessionExpired);
    this.dialAtMs = nowMs;
    for (const call of this.pipeline.failAll(Err.sessionExpired)) this.watching.failed(call);
  }

  private forgetSession(): void {
    this.handshake.forgetSession();
    this.liveness.forgetSession(this.options.timeoutMs);
  }

  private enter(state: SessionState, code: number): void {
    if (this.state === state) return;
    this.state = state;
    this.deliveries.push(new StateChange(state, this.sessionId, code));
  }

  /** The end, for good; 0: the caller's wish. */
  private finish(code: number): void {
    this.phase = 'closed';
    this.hangsUp = true;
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
    this.deliveries.push(new Ending(this.watching.table.takeAll()));
  }
}
