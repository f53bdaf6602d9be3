import { sameBytes } from '../../../common/base/bytes.ts';
import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import type { Writer } from '../../../common/base/writer.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { schedulerOf, startTask } from '../../../common/io/scheduler.ts';
import type { Scope } from '../../../common/io/scope.ts';
import type { Confirmation, SessionReport } from '../../../core/liveness/messages.ts';
import type { Ballot } from '../../../core/paxos/ballot.ts';
import { decodeMessage, encodeMessage, putBallot } from '../../../core/paxos/codec.ts';
import type { Message } from '../../../core/paxos/messages.ts';
import { LEVEL_SUPPORTED } from '../../../core/state/ensemble.ts';
import type { StateDigest } from '../../replica/digests/digest-votes.ts';
import type { PeerPort } from '../../replica/peer-port.ts';
import type { Chunk } from '../../replica/pipeline/outbox.ts';
import type { Replica } from '../../replica/replica.ts';
import { putDigest, putDigests, takeBallot, takeDigest, takeDigests, takeRest } from './fields.ts';
import { type FrameHandler, type FrameStream, FrameType } from './frames.ts';
import type { AdmissionGate, Connections, Welcome } from './gate.ts';
import { type Greeting, type Hello, type MemberGreeting, namesProcess, Purpose } from './hello.ts';
import type { PeerIo, PeerListener } from './listener.ts';
import { OutLink } from './out-link.ts';
import {
  receiveSessionFrame,
  sendConfirmation,
  sendEndorsementFrame,
  sendReport,
} from './session-frames.ts';

/** Another member, as this replica may reach it. */
export interface PeerAddress {
  readonly serverId: number;
  readonly addresses: readonly Peer[];
  readonly identity: Uint8Array | null;
}

export interface PeerConnectionsOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly replica: Replica;
  readonly scope: Scope;
  readonly listener: PeerListener;
  readonly serverId: number;
  readonly identity: Uint8Array;
  readonly process: Uint8Array;
  readonly clusterId: Uint8Array;
  /** Where others reach this replica, as `Hello.line` has it. */
  readonly line: string;
  readonly serverLines: Hello['serverLines'];
  readonly gate: AdmissionGate;
  /** A replica has connected, or its connection has closed. */
  readonly onCaller: (hello: Hello, isHere: boolean) => void;
  readonly fetch: (from: number) => void;
  /** False while the disk of this replica's log is full. */
  readonly hasDiskSpace: () => boolean;
  /** By how much the election timeout has grown. A link must not time out before it. */
  readonly extraMs: () => number;
  /** Addresses at which a member has been seen, besides its configured ones. */
  readonly seenAt: (member: PeerAddress) => readonly Peer[];
  /** Receives the name of each object that a peer has added to its archive. */
  readonly onArchived: (name: string) => void;
}

interface Caller {
  readonly hello: MemberGreeting;
  readonly frames: FrameStream;
  /** `frames.partialReads` at the last tick. */
  partialReads: number;
}

/** The connections to and from the other replicas of the ensemble. */
export class PeerConnections implements PeerPort, Connections {
  private readonly options: PeerConnectionsOptions;
  private readonly outgoing = new Map<number, OutLink>();
  private readonly incoming = new Map<number, Caller>();
  /** Whether each peer's last keepalive on its current connection reported space for the log. */
  private readonly diskSpace = new Map<number, boolean>();
  /** Peers whose outgoing connection was silent beyond the normal limit at the last check. */
  private readonly overdue = new Set<number>();
  private readonly replica: Replica;

  /** Accepts connections and passes their messages to the replica, until the scope ends. */
  constructor(options: PeerConnectionsOptions) {
    const { listener, clock, scope } = options;
    this.options = options;
    this.replica = options.replica;
    listener.serve(Purpose.messages, (hello, frames) => this.accept(hello, frames));
    scope.add(() => this.close());
    scope.add(startTask(clock, 'peerKeepalives', (stalledMs) => this.check(stalledMs > 0)));
  }

  private close(): void {
    this.options.listener.serve(Purpose.messages, null);
    for (const link of this.outgoing.values()) link.close();
    for (const { frames } of this.incoming.values()) frames.destroy();
    this.outgoing.clear();
    this.incoming.clear();
    this.diskSpace.clear();
  }

  /** Sets the peers. Links to removed members and to outdated addresses are closed. */
  setMembers(members: readonly PeerAddress[]): void {
    const wanted = new Map(members.map((member) => [member.serverId, member]));
    wanted.delete(this.options.serverId);
    for (const [id, link] of this.outgoing) {
      const member = wanted.get(id);
      if (member !== undefined && link.leadsTo(member.addresses, member.identity)) continue;
      this.outgoing.delete(id);
      link.close();
    }
    for (const member of wanted.values()) {
      if (!this.outgoing.has(member.serverId)) this.dial(member);
    }
  }

  /** Closes a peer's incoming connection. If it reconnects, it is checked again. */
  letGo(id: number): void {
    this.incoming.get(id)?.frames.drop('peer-dismissed', { server: id });
  }

  /** Closes all connections, which discards what is queued on them. They are dialled again. */
  reset(): void {
    for (const link of this.outgoing.values()) link.frames?.destroy();
    for (const { frames } of [...this.incoming.values()]) frames.destroy();
  }

  /** Reports the peers from which a long frame is arriving. Call it before each consensus tick. */
  noteArrivals(onArriving: (id: number, frames: FrameStream) => void): void {
    for (const [id, caller] of this.incoming) {
      caller.frames.noteRawBytes();
      if (caller.partialReads === caller.frames.partialReads) continue;
      caller.partialReads = caller.frames.partialReads;
      this.replica.inbox.onBytes(id);
      onArriving(id, caller.frames);
    }
  }

  isReceivingLongFrame(id: number): boolean {
    return this.incoming.get(id)?.frames.isReceivingLongFrame === true;
  }

  redial(id: number): void {
    this.outgoing.get(id)?.redial();
  }

  sendKeepalive(id: number): void {
    this.outgoing.get(id)?.sendKeepalive();
  }

  sendKeepalives(): void {
    this.queueKeepalives();
    for (const { frames } of this.incoming.values()) frames.flush();
  }

  private queueKeepalives(): void {
    for (const link of this.outgoing.values()) link.sendKeepalive();
    for (const { frames } of this.incoming.values()) {
      frames.begin(FrameType.alive);
      frames.end();
    }
  }

  callerOf(id: number): MemberGreeting | null {
    return this.incoming.get(id)?.hello ?? null;
  }

  isCallerAlive(id: number): boolean {
    const frames = this.incoming.get(id)?.frames;
    const { nowMs, timeouts } = this.options.io;
    return frames !== undefined && nowMs() - frames.heardMs < timeouts.configured.callerAliveMs;
  }

  welcomeOf(id: number): Welcome | null {
    return this.outgoing.get(id)?.welcome ?? null;
  }

  refusalOf(id: number): string | null {
    return this.outgoing.get(id)?.refusal ?? null;
  }

  hasTried(id: number): boolean {
    return this.outgoing.get(id)?.hasTried ?? true;
  }

  isConnected(id: number): boolean {
    return this.outgoing.get(id)?.frames != null;
  }

  /** Like `isConnected`, but false for a silent connection that only a raised limit keeps open. */
  reaches(id: number): boolean {
    return this.isConnected(id) && !this.overdue.has(id);
  }

  /** True if the peer has reported free disk space; false before its first report. */
  hasDiskSpace(id: number): boolean {
    return this.diskSpace.get(id) === true;
  }

  /** True if the peer has reported a full disk; false before its first report. */
  isFull(id: number): boolean {
    return this.diskSpace.get(id) === false;
  }

  send(to: number, message: Message): void {
    const frames = this.outgoing.get(to)?.frames;
    if (frames == null) return;
    let bytes = 0;
    if (message.type === 'accept') for (const { body } of message.entries) bytes += body.length;
    encodeMessage(frames.begin(FrameType.message, bytes), message, frames);
    frames.end();
  }

  takesCommands(to: number): boolean {
    return this.outgoing.get(to)?.frames?.takesCommands() ?? true;
  }

  forward(to: number, ballot: Ballot, { number, commands }: Chunk): void {
    const encode = (writer: Writer): void => {
      putBallot(writer, ballot);
      writer.f64(number);
      writer.raw(commands.bytes, 0, commands.at);
    };
    this.write(to, FrameType.forward, encode, commands.at);
  }

  relay(to: number, ballot: Ballot, origin: number, number: number, bytes: Uint8Array): void {
    this.write(to, FrameType.relayed, (writer) => {
      writer.i32(origin);
      putBallot(writer, ballot);
      writer.f64(number);
      writer.raw(bytes);
    });
  }

  report(to: number, ballot: Ballot, report: SessionReport, isEndorsed = false): void {
    const returnPath = this.returnPathTo(to);
    const frames = returnPath ?? this.outgoing.get(to)?.frames;
    const type = isEndorsed && returnPath !== null ? FrameType.endorsedReport : FrameType.report;
    if (frames != null) sendReport(frames, type, ballot, report);
  }

  confirmReport(to: number, confirmation: Confirmation): void {
    const frames = this.returnPathTo(to) ?? this.outgoing.get(to)?.frames;
    // A member whose own connection has closed sends its reports again on the next one.
    const heardMs = this.incoming.get(to)?.frames.heardMs;
    if (frames != null && heardMs !== undefined) sendConfirmation(frames, confirmation, heardMs);
  }

  requestEndorsement(to: number, ballot: Ballot, request: number): void {
    sendEndorsementFrame(this.returnPathTo(to), FrameType.requestEndorsement, ballot, request);
  }

  endorse(to: number, ballot: Ballot, request: number): void {
    sendEndorsementFrame(this.returnPathTo(to), FrameType.endorsement, ballot, request);
  }

  requestReadIndex(to: number, ballot: Ballot, number: number, isEndorsed = false): void {
    this.write(to, FrameType.requestReadIndex, (writer) => {
      putBallot(writer, ballot);
      writer.f64(number);
      if (isEndorsed) writer.bool(true);
    });
  }

  sendReadIndex(to: number, number: number, slot: number): void {
    this.write(to, FrameType.readIndex, (writer) => {
      writer.f64(number);
      writer.f64(slot);
    });
  }

  sendDigests(to: number, ballot: Ballot, digests: readonly StateDigest[]): void {
    this.write(to, FrameType.digests, (writer) => {
      putBallot(writer, ballot);
      putDigests(writer, digests);
    });
  }

  sendDigestMismatch(to: number, ballot: Ballot, digest: StateDigest): void {
    this.write(to, FrameType.digestMismatch, (writer) => {
      putBallot(writer, ballot);
      putDigest(writer, digest);
    });
  }

  sendArchived(name: string): void {
    for (const to of this.incoming.keys()) {
      if (!this.options.gate.isExcluded(to))
        this.write(to, FrameType.archived, (writer) => writer.ustring(name));
    }
  }

  fetch(from: number): void {
    this.options.fetch(from);
  }

  flush(): void {
    for (const { frames } of this.outgoing.values()) frames?.flush();
  }

  /**
   * The peer's own connection, whose direction to the peer carries no entries or commands, so that
   * nothing waits behind them. It is used only if it leads to the same process as the open outgoing
   * connection, so that the gate's checks of both apply.
   */
  private returnPathTo(id: number): FrameStream | null {
    const caller = this.incoming.get(id);
    return caller !== undefined && this.isOneProcess(id) ? caller.frames : null;
  }

  private isOneProcess(id: number): boolean {
    const calling = this.callerOf(id)?.process;
    const called = this.welcomeOf(id)?.process;
    return calling !== undefined && called !== undefined && sameBytes(calling, called);
  }

  private write(to: number, type: number, encode: (writer: Writer) => void, bytes = 0): void {
    const frames = this.outgoing.get(to)?.frames;
    if (frames == null) return;
    encode(frames.begin(type, bytes));
    frames.end();
  }

  private dial(member: PeerAddress): void {
    const { io, clock, serverId, identity, process, clusterId, line, gate } = this.options;
    const id = member.serverId;
    const hello = {
      purpose: Purpose.messages,
      clusterId,
      serverId,
      identity,
      toServerId: id,
      line,
      serverLines: this.options.serverLines,
      process,
    };
    const link = new OutLink({
      io,
      clock,
      addresses: member.addresses,
      hello,
      identity: member.identity,
      seenAt: () => this.options.seenAt(member),
      check: (welcome) => gate.checkWelcome(id, welcome),
      beforeOpen: (welcome) => gate.beforeSending(id, welcome),
      keepalive: (writer) => {
        writer.bool(this.options.hasDiskSpace());
        writer.i32(LEVEL_SUPPORTED);
        gate.report(writer, id);
      },
      onFrame: (type, payload) => this.receiveReturned(id, type, payload),
      onOpen: () => {
        gate.changed(id);
        this.replica.inbox.onConnected(id);
      },
      onClosed: () => {
        gate.changed(id);
        this.replica.inbox.onDisconnected(id);
      },
    });
    this.outgoing.set(id, link);
  }

  private accept(hello: Greeting, frames: FrameStream): FrameHandler | string {
    const { gate, identity, process, onCaller } = this.options;
    if (!namesProcess(hello)) return 'the hello names no process';
    this.dropPredecessor(hello);
    const reason = gate.checkCaller(hello);
    if (reason !== null) return reason;
    const id = hello.serverId;
    const older = this.incoming.get(id);
    const caller = { hello, frames, partialReads: 0 };
    this.incoming.set(id, caller);
    // Frames that are still in the older connection must not arrive between the new ones.
    older?.frames.destroy();
    gate.changed(id);
    const writer = frames.begin(FrameType.welcome);
    writer.raw(identity);
    writer.raw(process);
    gate.welcome(writer, hello);
    frames.end();
    onCaller(hello, true);
    this.outgoing.get(id)?.hurry(hello.process);
    this.replica.inbox.onReturnPathChanged(id);
    return {
      poolsFrames: true,
      onFrame: (type, payload, buffer) => this.receive(caller, type, payload, buffer),
      onLongMessage: (message, buffer) => this.replica.inbox.onMessage(id, message, buffer),
      onClose: () => {
        if (this.incoming.get(id) !== caller) return;
        this.incoming.delete(id);
        this.diskSpace.delete(id);
        gate.changed(id);
        onCaller(hello, false);
        this.replica.inbox.onReturnPathChanged(id);
        this.replica.inbox.onDisconnected(id);
      },
    };
  }

  /** A raised limit must not keep a restarted server out for longer than `duplicateGraceMs`. */
  private dropPredecessor({ serverId, process }: MemberGreeting): void {
    const { nowMs, timeouts } = this.options.io;
    const caller = this.incoming.get(serverId);
    const link = this.outgoing.get(serverId);
    const connections = [
      { frames: caller?.frames, owner: caller?.hello.process },
      { frames: link?.frames, owner: link?.welcome?.process },
    ];
    for (const { frames, owner } of connections) {
      const isSame = owner !== undefined && sameBytes(owner, process);
      if (frames == null || isSame) continue;
      if (nowMs() - frames.heardMs > timeouts.configured.linkSilence.normalMs)
        frames.drop('peer-silent', { server: serverId });
    }
  }

  private receive(caller: Caller, type: number, payload: Reader, buffer?: Writer): void {
    const { replica } = this;
    const { gate } = this.options;
    const from = caller.hello.serverId;
    switch (type) {
      case FrameType.alive:
        this.noteDiskSpace(from, payload.bool());
        // The sender's feature level, which only version 0.11.0 uses.
        payload.skip(4);
        if (payload.remaining > 0) gate.onReport(from, payload);
        return;
      case FrameType.message: {
        const message = decodeMessage(payload);
        if (message.type === 'accepted') gate.onAccepted(from, message);
        replica.inbox.onMessage(from, message);
        return;
      }
      case FrameType.forward:
        receiveChunk(replica, from, payload, buffer);
        return;
      case FrameType.relayed:
        receiveChunk(replica, payload.i32(), payload, buffer);
        return;
      case FrameType.report:
      case FrameType.confirmReport:
        receiveSessionFrame(replica.inbox, from, type, payload, false);
        return;
      case FrameType.requestReadIndex: {
        const ballot = takeBallot(payload);
        const number = payload.f64();
        // A clone of the voter knows nothing of the original's promises.
        const isEndorsed = payload.remaining > 0 && payload.bool() && this.isOneProcess(from);
        replica.inbox.onReadIndexRequest(from, ballot, number, isEndorsed);
        return;
      }
      case FrameType.readIndex:
        replica.inbox.onReadIndex(payload.f64(), payload.f64());
        return;
      case FrameType.digests:
        if (gate.isExcluded(from)) return;
        replica.inbox.onDigests(from, takeBallot(payload), takeDigests(payload));
        return;
      case FrameType.digestMismatch:
        replica.inbox.onDigestMismatch(from, takeBallot(payload), takeDigest(payload));
        return;
      case FrameType.archived:
        this.options.onArchived(payload.ustring() ?? '');
        return;
      default:
        throw new DecodeError(`unexpected frame type ${type} from a member`);
    }
  }

  private noteDiskSpace(id: number, hasSpace: boolean): void {
    if (hasSpace !== this.diskSpace.get(id)) schedulerOf(this.options.clock).noteChange();
    this.diskSpace.set(id, hasSpace);
  }

  private receiveReturned(from: number, type: number, payload: Reader): void {
    receiveSessionFrame(this.replica.inbox, from, type, payload, this.isOneProcess(from));
  }

  private check(wasStalled: boolean): void {
    const { io, clock, listener, extraMs } = this.options;
    const nowMs = io.nowMs();
    this.queueKeepalives();
    // After a local stall, keepalives are waiting in the sockets. Read them before any timeout.
    if (wasStalled) return;
    const { normalMs } = io.timeouts.configured.linkSilence;
    // Servers that are short of CPU time need seconds for the handshakes of new connections.
    const stallMarginMs = schedulerOf(clock).stallsOften ? normalMs : 0;
    const leastMs = normalMs + Math.max(extraMs(), stallMarginMs);
    for (const [id, { frames }] of [...this.incoming]) {
      const silentMs = nowMs - frames.heardMs;
      if (io.timeouts.hasExpired('linkSilence', id, silentMs, leastMs))
        frames.drop('peer-silent', { server: id });
    }
    this.overdue.clear();
    for (const [id, link] of this.outgoing) {
      link.checkSilence(nowMs, leastMs);
      const silentMs = nowMs - (link.frames?.heardMs ?? nowMs);
      if (silentMs > normalMs) this.overdue.add(id);
    }
    if (this.overdue.size > 0) schedulerOf(clock).noteChange();
    listener.sweep();
  }
}

function receiveChunk(replica: Replica, origin: number, payload: Reader, buffer?: Writer): void {
  const ballot = takeBallot(payload);
  const number = payload.f64();
  if (replica.inbox.onForward(origin, ballot, number, takeRest(payload), buffer)) return;
  throw new DecodeError('chunk contains invalid commands');
}
