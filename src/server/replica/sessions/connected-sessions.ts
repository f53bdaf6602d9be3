import { OPENINGS_IN_FLIGHT_MAX } from '../../../common/base/limits.ts';
import { PairMap } from '../../../common/base/pair-map.ts';
import type { Writer } from '../../../common/base/writer.ts';
import { Err } from '../../../common/protocol/constants.ts';
import type { SessionExpiryQueue, Timer } from '../../../core/liveness/expiry.ts';
import type { SessionLeases } from '../../../core/liveness/leases.ts';
import { PendingResumes, type Resume } from '../../../core/liveness/pending-resumes.ts';
import { CommandKind } from '../../../core/state/command.ts';
import { type ApplyOutcome, ApplyVerdict } from '../../../core/state/outcome.ts';
import type { State } from '../../../core/state/state.ts';
import { type AttachedClient, SessionAttachment } from './attachment.ts';
import type { OpeningPace } from './opening-pace.ts';
import {
  DERIVED_PASSWORD_MARKER,
  isPasswordOf,
  needsMarker,
  type OfferedPassword,
} from './passwords.ts';
import type { SessionId, SessionIdGenerator } from './session-ids.ts';

/** A connection's request to open or attach a session. */
export interface OpeningRequest extends OfferedPassword {
  readonly timeoutMs: number;
  /** When the client asked for the session, on the monotonic clock. */
  readonly askedMs: number;
}

/** Kept until its command has been applied. */
interface Opening extends OpeningRequest {
  readonly client: AttachedClient;
  askedMs: number;
  /** Set if the session is kept alive meanwhile. */
  resume?: Resume;
  /** The command carries the marker of a derived password instead of its hash. */
  sendsMarker?: boolean;
}

/** Where commands that open or attach a session go. */
export interface OpeningSink {
  begin(kind: number, high: number, low: number, generation: number, number: number): Writer;
  end(): void;
}

/** The sessions that are connected to this replica, and those being opened or attached. */
export class ConnectedSessions {
  readonly resumes: PendingResumes = new PendingResumes();
  private readonly leases: SessionLeases<SessionAttachment>;
  private readonly state: State;
  private readonly ids: SessionIdGenerator;
  private readonly sink: OpeningSink;
  private readonly pace: Pick<OpeningPace, 'take'>;
  private readonly attachments = new PairMap<SessionAttachment>();
  /** The sessions that are being opened or attached, by the sequence number of their command. */
  private readonly openings = new Map<number, Opening>();
  /**
   * Functions that submit the openings once there is a leader and capacity. Without a leader,
   * clients keep connecting and giving up. Submitting their openings immediately would use
   * unbounded memory, and later create sessions that no client uses.
   */
  private readonly unsent = new Map<number, () => void>();
  /** Openings that are submitted but not yet applied here. */
  private readonly inFlight = new Set<number>();
  private hasLeader = false;
  private lastNumber: number;

  /** `firstNumber` must differ between replicas, and between instances of one. See `Outbox`. */
  constructor(
    state: State,
    ids: SessionIdGenerator,
    sink: OpeningSink,
    firstNumber: number,
    leases: SessionLeases<SessionAttachment>,
    pace: Pick<OpeningPace, 'take'>,
  ) {
    this.pace = pace;
    this.leases = leases;
    this.state = state;
    this.ids = ids;
    this.sink = sink;
    this.lastNumber = firstNumber;
  }

  get(high: number, low: number): SessionAttachment | undefined {
    return this.attachments.get(high, low);
  }

  /** An id that no session here has. */
  newId(): SessionId {
    let id = this.ids.next();
    while (this.state.sessions.get(id.high, id.low) !== undefined) id = this.ids.next();
    return id;
  }

  /** Opens a new session for `client`, which gets the result through `onAttached`. */
  open(client: AttachedClient, request: OpeningRequest): void {
    const { high, low } = this.newId();
    this.submit({ client, ...request }, CommandKind.openSession, high, low, 0);
  }

  /** Attaches a known session to `client`; an older local connection of it is closed at apply. */
  attach(client: AttachedClient, high: number, low: number, request: OpeningRequest): void {
    const session = this.state.sessions.get(high, low);
    const opening: Opening = { client, ...request };
    opening.sendsMarker = session !== undefined && needsMarker(request, session);
    if (session !== undefined && isPasswordOf(request, session))
      opening.resume = {
        high,
        low,
        timeoutMs: session.timeoutMs,
        askedMs: request.askedMs,
        client,
        bucket: null,
        bucketIndex: 0,
      };
    this.submit(opening, CommandKind.attachSession, high, low, session?.generation ?? 0);
  }

  leaderIs(leaderId: number | null, nowMs: number): void {
    this.hasLeader = leaderId !== null;
    this.sendWaiting(nowMs);
  }

  /** Called when a connection closes. Its session remains until it expires. */
  detach(client: AttachedClient, attachment: SessionAttachment | null): void {
    this.takeOpening(client.opening);
    this.unsent.delete(client.opening);
    if (attachment !== null) this.remove(attachment);
  }

  /** Whether a client of this server waits for the open or attach command with this number. */
  isOpening(sequence: number): boolean {
    return this.openings.has(sequence);
  }

  /** Handles an applied open or attach command of any replica. `nowMs` is approximate. */
  deliverAttachment(outcome: ApplyOutcome, timer: Timer | null, nowMs: number): void {
    if (this.inFlight.delete(outcome.sequence)) this.sendWaiting(nowMs);
    // A duplicate sent to a new leader finds no opening. The session that it creates is unused.
    const opening = this.takeOpening(outcome.sequence);
    if (opening !== undefined) opening.client.opening = 0;
    if (opening !== undefined && outcome.error === Err.sessionMoved) {
      this.attachAgain(opening, outcome.sessionHigh, outcome.sessionLow, outcome.generation);
      return;
    }
    if (timer === null) {
      if (opening !== undefined) this.handleRefusal(opening, outcome);
      return;
    }
    const { sessionHigh: high, sessionLow: low } = outcome;
    const before = this.attachments.get(high, low);
    if (opening === undefined) {
      if (before !== undefined) before.noteMoved();
      return;
    }
    if (before !== undefined) this.disconnect(before);
    const attachment = new SessionAttachment(outcome, opening.client, timer, opening.askedMs);
    this.leases.add(attachment);
    this.attachments.set(high, low, attachment);
    opening.client.onAttached(attachment);
  }

  /** Switches to the timers of a new leadership. */
  follow(expiry: SessionExpiryQueue): void {
    for (const attachment of this.attachments.values()) {
      const timer = expiry.get(attachment.high, attachment.low);
      if (timer !== undefined) attachment.follow(timer);
    }
  }

  deliverReply(outcome: ApplyOutcome): void {
    const { sessionHigh: high, sessionLow: low, verdict, sequence } = outcome;
    const attachment = this.attachments.get(high, low);
    if (attachment === undefined) return;
    if (attachment.generation !== outcome.generation) {
      if (outcome.closedSession) this.cutOff(high, low);
      return;
    }
    // A duplicate sent to a new leader. The first copy has already been answered.
    if (verdict === ApplyVerdict.repeat) return;
    // The session has moved, or a peer writes in its name, which is possible without a cluster key.
    // Outcomes can no longer be matched to this client's requests.
    if (verdict !== ApplyVerdict.applied || sequence > attachment.sequence) {
      this.cutOff(high, low);
      return;
    }
    if (outcome.closedSession) this.remove(attachment);
    attachment.client.onOutcome(outcome);
  }

  /** Closes the attachment's connection, if it still has one. Its client may resume the session. */
  disconnect(attachment: SessionAttachment): void {
    if (this.remove(attachment)) attachment.client.onDetached();
  }

  /** Disconnects a session that has ended, or may have, without its client closing it. */
  cutOff(high: number, low: number): void {
    const attachment = this.attachments.get(high, low);
    if (attachment !== undefined) this.disconnect(attachment);
  }

  private remove(attachment: SessionAttachment): boolean {
    const { high, low } = attachment;
    if (this.attachments.get(high, low) !== attachment) return false;
    this.attachments.delete(high, low);
    this.leases.close(attachment);
    return true;
  }

  private takeOpening(number: number): Opening | undefined {
    const opening = this.openings.get(number);
    this.openings.delete(number);
    if (opening?.resume !== undefined) this.resumes.delete(opening.resume);
    return opening;
  }

  /**
   * A server that lagged did not know the session when it sent the hash of the password. It knows
   * the session now, because it has applied the refusal, and may find that the marker was needed.
   */
  private handleRefusal(opening: Opening, { sessionHigh, sessionLow }: ApplyOutcome): void {
    const session = this.state.sessions.get(sessionHigh, sessionLow);
    if (session === undefined || opening.sendsMarker || !needsMarker(opening, session)) {
      opening.client.onAttached(null);
      return;
    }
    opening.sendsMarker = true;
    this.attachAgain(opening, sessionHigh, sessionLow, session.generation);
  }

  /**
   * Another connection attached the session since this one asked; the later one wins. But a client
   * that has given up this handshake would lose the session on the connection that it uses now.
   */
  private attachAgain(opening: Opening, high: number, low: number, generation: number): void {
    if (opening.client.isInputEnded === true) {
      opening.client.onDetached();
      return;
    }
    this.submit(opening, CommandKind.attachSession, high, low, generation);
  }

  private submit(
    opening: Opening,
    kind: number,
    high: number,
    low: number,
    generation: number,
  ): void {
    const number = ++this.lastNumber;
    this.openings.set(number, opening);
    opening.client.opening = number;
    if (opening.resume !== undefined) this.resumes.add(opening.resume);
    this.unsent.set(number, () => {
      const writer = this.sink.begin(kind, high, low, generation, number);
      writer.i32(opening.timeoutMs);
      writer.buffer(opening.sendsMarker ? DERIVED_PASSWORD_MARKER : opening.passwordHash);
      this.sink.end();
    });
    this.sendWaiting(opening.askedMs);
  }

  /** Submits the openings that wait, as far as the limits allow. */
  sendWaiting(nowMs: number): void {
    for (const [number, send] of this.unsent) {
      if (!this.hasLeader || this.inFlight.size >= OPENINGS_IN_FLIGHT_MAX) return;
      const opening = this.openings.get(number);
      if (opening !== undefined) {
        if (!this.pace.take(nowMs - opening.askedMs, opening.timeoutMs)) return;
        // The leader cannot start its timer before the command is sent, however long it waited.
        opening.askedMs = nowMs;
      }
      this.unsent.delete(number);
      this.inFlight.add(number);
      send();
    }
  }
}
