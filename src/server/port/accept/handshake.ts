import type { Reader } from '../../../common/base/reader.ts';
import { utf8Length, utf8Write } from '../../../common/base/utf8.ts';
import type { Work } from '../../../common/io/slices.ts';
import { Op } from '../../../common/protocol/constants.ts';
import { isLoopbackHost } from '../../../common/protocol/server-line.ts';
import { sessionPassword } from '../../../common/protocol/session-password.ts';
import { shouldFailOver } from '../../../core/liveness/leaderless.ts';
import { mayBeRestored } from '../../../core/state/ensemble-commands.ts';
import type { SessionAttachment } from '../../replica/sessions/attachment.ts';
import { DERIVED_PASSWORD_MARKER, offeredPassword } from '../../replica/sessions/passwords.ts';
import type { Caller, SessionInfo } from '../caller.ts';
import { KeeperFraming, uncountedHandshakeBytes } from '../keeper/framing.ts';
import type { ResumeRequest } from '../output/disconnected-readers.ts';
import { readOperatorRequest } from './operator-request.ts';

const PASSWORD_BYTES = 16;
const WORD_BYTES = 4;
const MASK_BYTES = 8;
const NO_PASSWORD = new Uint8Array(PASSWORD_BYTES);

/** About one unit of `Work`. */
const LISTED_CHARS_PER_UNIT = 16;

/** A reply that grows with the clients, in short pieces. Anything may change between two pieces. */
export type WordResponse = Generator<string, void, void>;

/** `PortServices.fourLetterWord`, bound to one connection. */
export type WordHandler<T = string> = (word: string, traceMask?: bigint) => T | null | undefined;

/** The reply to the four-letter word at `at`. Null: not a word. Undefined: incomplete. */
export function readWord<T>(
  view: DataView,
  at: number,
  to: number,
  answer: WordHandler<T>,
): T | null | undefined {
  if (to - at < WORD_BYTES) return undefined;
  const word = String.fromCharCode(...[0, 1, 2, 3].map((i) => view.getUint8(at + i)));
  const hasMask = to - at >= WORD_BYTES + MASK_BYTES;
  return answer(word, hasMask ? view.getBigInt64(at + WORD_BYTES) : undefined);
}

/** ConnectRequest and ConnectResponse of one connection (see ZooKeeper's zookeeper.jute). */
export class ConnectHandshake {
  /** Null unless the client has used one of Keeper's handshakes. */
  framing: KeeperFraming | null = null;
  private readonly caller: Caller;
  private readonly answerWord: WordHandler<string | WordResponse>;
  /** Null while a new session awaits the id from which its password is derived. */
  private password: Uint8Array | null = NO_PASSWORD;
  /** Clients before 3.4 leave the read-only byte out, and get a response without it. */
  private readOnlyByte = false;
  private acceptsReadOnly = false;
  private askedAtMs = 0;
  /** An operator request is being answered; further input is ignored. */
  isOperator = false;
  /** The same for a `WordResponse`. */
  isListing = false;
  /** Null unless the client has asked for a session that needs a leader. */
  private timeoutMs: number | null = null;
  /** Unlike the caller's, it remains when the replica detaches the session. */
  private attachment: SessionAttachment | null = null;

  constructor(caller: Caller, answerWord: WordHandler<string | WordResponse>) {
    this.answerWord = answerWord;
    this.caller = caller;
  }

  get mustFailOver(): boolean {
    const { timeoutMs, acceptsReadOnly, caller } = this;
    if (timeoutMs === null) return false;
    const isEstablished = caller.phase !== 'greeting' && caller.phase !== 'opening';
    const client = { timeoutMs, acceptsReadOnly, isEstablished };
    return shouldFailOver(caller.context.isolation(), client);
  }

  /** Answers a four-letter word or an operator request, if the connection starts with one. */
  takeWord(view: DataView, at: number, to: number): 'none' | 'incomplete' | 'answered' {
    if (this.isOperator || this.isListing) return 'answered';
    const { caller } = this;
    const { answerOperator } = caller.context;
    const request = readOperatorRequest(view, at, to);
    if (request === undefined) return 'incomplete';
    if (request !== null) {
      this.isOperator = true;
      void answerOperator(request, caller).then((reply) => this.sendText(reply));
      return 'answered';
    }
    const answer = readWord(view, at, to, this.answerWord);
    if (answer === null) return 'none';
    if (answer === undefined) return 'incomplete';
    if (typeof answer === 'string') this.sendText(answer);
    else {
      this.isListing = true;
      caller.context.replica.slices.run(this.sendListing(answer));
    }
    return 'answered';
  }

  private sendText(text: string): void {
    const { caller } = this;
    if (caller.phase !== 'greeting') return;
    this.write(text);
    caller.finish();
  }

  /** After a close the replica may have stopped, so the listing must not read its state again. */
  private *sendListing(listing: WordResponse): Work {
    const { caller } = this;
    while (caller.phase === 'greeting') {
      const { done, value: text } = listing.next();
      if (done === true) break;
      if (text !== '') this.write(text);
      yield 1 + text.length / LISTED_CHARS_PER_UNIT;
    }
    listing.return();
    this.isListing = false;
    caller.finish();
  }

  private write(text: string): void {
    const writer = this.caller.replies.raw();
    writer.reserve(utf8Length(text));
    writer.at = utf8Write(text, writer.bytes, writer.at);
  }

  /** The bytes of a ConnectRequest of this version that its length does not count. */
  uncountedBytes(version: number): number {
    return this.caller.context.limits.keeperExtensions ? uncountedHandshakeBytes(version) : 0;
  }

  /** Returns false for a request for compression. ClickHouse then connects again without it. */
  private acceptVersion(reader: Reader): boolean {
    const version = reader.i32();
    if (this.uncountedBytes(version) === 0) return true;
    this.framing = new KeeperFraming(version, reader);
    this.caller.replies.useFraming(this.framing);
    return !this.framing.wantsCompression;
  }

  receive(reader: Reader): void {
    const { caller } = this;
    const { replica, state, limits, secrets, counters, throttle } = caller.context;
    counters.connectRequests++;
    if (!caller.usesTls)
      counters[isLoopbackHost(caller.remoteAddress) ? 'plaintextLocal' : 'plaintextRemote']++;
    const { clients, reasons } = caller.context.service();
    if (clients === 'disconnected' || !this.acceptVersion(reader)) {
      counters.connectionsRejected++;
      if (clients === 'disconnected') caller.close('not-serving', { reason: reasons[0]?.code });
      else caller.close('wants-compression');
      return;
    }
    this.askedAtMs = caller.nowMs;
    const { authenticator } = caller.context;
    caller.identities = authenticator.withCertificate(caller.identities, caller.certificate);
    const lastZxidSeen = reader.i64();
    const wantedMs = reader.i32();
    const high = reader.i32();
    const low = reader.i32();
    const password = reader.buffer() ?? NO_PASSWORD;
    this.readOnlyByte = reader.remaining > 0;
    this.acceptsReadOnly = this.readOnlyByte && reader.bool();
    const isNew = high === 0 && low === 0;
    const admitted = throttle.admits(isNew, caller.nowMs);
    counters.tokenDeficit.record(throttle.deficit);
    if (!admitted) {
      counters.sessionsThrottled++;
      counters.connectionsRejected++;
      caller.close('throttled');
      return;
    }
    const readOnly = clients === 'read-only';
    if (readOnly && this.acceptsReadOnly && !isNew) {
      this.refuseResume({
        high,
        low,
        lastZxidSeen,
        ...offeredPassword(secrets, high, low, password),
      });
      return;
    }
    const isRefused = readOnly ? !this.acceptsReadOnly : clients === 'existing-only';
    // A second restore of one backup repeats the epochs of the first. The log then decides: it
    // either expires the session, or brings this server up to date before it answers.
    const isAhead = lastZxidSeen > state.zxid && (isNew || !mayBeRestored(state.zxid));
    const { minSessionTimeoutMs: min, maxSessionTimeoutMs: max } = limits;
    const timeoutMs = Math.min(Math.max(wantedMs, min), max);
    if (!readOnly) this.timeoutMs = timeoutMs;
    if (isAhead) {
      caller.context.aheadClients.refuse(caller, lastZxidSeen);
      return;
    }
    if (isRefused || this.mustFailOver) {
      caller.close('not-serving', { reason: isRefused ? reasons[0]?.code : 'no-leader' });
      return;
    }
    if (readOnly) {
      this.password = secrets.randomBytes(PASSWORD_BYTES);
      caller.readOnlySession = { ...replica.newSessionId(), timeoutMs };
      this.respond(caller.readOnlySession, true);
      caller.phase = 'ready';
      return;
    }
    caller.phase = 'opening';
    if (isNew) this.open(timeoutMs);
    else this.resume(high, low, timeoutMs, password);
  }

  /** The session decides which password is right, never `zooKeeperSessionPasswords`. */
  private resume(high: number, low: number, timeoutMs: number, password: Uint8Array): void {
    const { caller } = this;
    const { replica, secrets, counters } = caller.context;
    counters.revalidations++;
    this.password = password;
    const offered = offeredPassword(secrets, high, low, password);
    replica.attachSession(caller, high, low, timeoutMs, offered);
  }

  /** A logged session cannot be resumed without a quorum. */
  private refuseResume(request: ResumeRequest): void {
    const { caller } = this;
    const { context } = caller;
    if (context.disconnectedReaders?.mayReportExpiry(request, context.isolation()) === true) {
      this.respond(null, true);
      caller.leave('session-unknown');
    } else caller.close('not-serving', { reason: 'read-only' });
  }

  /** Call it once the connection can submit no more writes. */
  noteClosed(): void {
    const { context } = this.caller;
    if (this.attachment === null) return;
    context.disconnectedReaders?.noteClosed(this.attachment, context.replica.clock.monotonicMs());
  }

  private open(timeoutMs: number): void {
    const { caller } = this;
    const { replica, limits, secrets } = caller.context;
    const password = limits.zooKeeperSessionPasswords ? null : secrets.randomBytes(PASSWORD_BYTES);
    const passwordHash = password === null ? DERIVED_PASSWORD_MARKER : secrets.sha256(password);
    this.password = password;
    const delayMs = caller.meter?.opening(timeoutMs) ?? 0;
    const open = (): void => {
      if (caller.phase === 'opening') replica.openSession(caller, timeoutMs, passwordHash);
    };
    if (delayMs > 0) replica.clock.after(Math.ceil(delayMs), open);
    else open();
  }

  /** Sends the client its session, or reports that it has expired. */
  answer(attachment: SessionAttachment | null): void {
    const { caller } = this;
    this.attachment = attachment;
    if (attachment?.generation === 1) {
      caller.lastOpcode = Op.createSession;
      caller.replies.recordSessionCreated(this.askedAtMs);
    }
    this.respond(attachment, false);
  }

  private respond(session: SessionInfo | null, readOnly: boolean): void {
    const { caller } = this;
    // When it accepted the socket, a server that was catching up still had an old state.
    caller.acceptedZxid = caller.context.state.zxid;
    const writer = caller.replies.raw();
    caller.replies.traffic.packetsSent++;
    caller.context.traffic.packetsSent++;
    const at = writer.at;
    writer.i32(0);
    writer.i32(this.framing?.version ?? 0);
    writer.i32(session?.timeoutMs ?? 0);
    writer.i64Halves(session?.high ?? 0, session?.low ?? 0);
    if (session === null) writer.buffer(NO_PASSWORD);
    else writer.buffer(this.password ?? sessionPassword(session.high, session.low));
    if (this.readOnlyByte) writer.bool(readOnly);
    writer.patchI32(at, writer.at - at - 4);
    this.password = NO_PASSWORD;
  }
}
