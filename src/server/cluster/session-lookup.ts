// The log does not record where a session is connected, so the console asks the other servers.

import { DecodeError, type Reader } from '../../common/base/reader.ts';
import type { Writer } from '../../common/base/writer.ts';
import type { Peer } from '../../common/io/network.ts';
import type { SessionId } from '../replica/sessions/session-ids.ts';
import { putList } from './transport/fields.ts';
import type { PeerAddress } from './transport/peers.ts';
import type { PeerQuestions } from './transport/questions.ts';

const SESSIONS_MAX = 1_000;
/** Lookups must not crowd out the handshakes of consensus connections at a peer. */
const IN_FLIGHT_PER_PEER_MAX = 4;

/** The client connection of a session. */
export interface ConnectedSession extends SessionId {
  readonly host: string;
  readonly port: number;
  readonly establishedMs: number;
  readonly requests: number;
  readonly watches: number;
}

/** Finds the servers to which sessions are connected. */
export class SessionLookup {
  private readonly questions: PeerQuestions;
  private readonly members: () => readonly PeerAddress[];
  private readonly inFlight = new Set<{ readonly toServerId: number }>();

  constructor(questions: PeerQuestions, members: () => readonly PeerAddress[]) {
    this.questions = questions;
    this.members = members;
  }

  /**
   * Asks a configured server, or the dynamic observer at `observer`. Resolves to an empty list if
   * the peer does not answer.
   */
  async ask(
    toServerId: number,
    ids: readonly SessionId[],
    observer: Peer | null,
  ): Promise<ConnectedSession[]> {
    const pending = [...this.inFlight].filter((one) => one.toServerId === toServerId);
    if (pending.length >= IN_FLIGHT_PER_PEER_MAX) return [];
    const request = (writer: Writer) => putList(writer, ids, (id) => putId(writer, id));
    const decode = (reply: Reader) => takeList(reply, takeSession);
    const member = this.members().find((one) => one.serverId === toServerId);
    const lookup = { toServerId };
    this.inFlight.add(lookup);
    try {
      for (const address of observer === null ? (member?.addresses ?? []) : [observer]) {
        const answer = await this.questions.ask('sessions', toServerId, address, decode, request);
        if (answer.kind === 'reply') return answer.reply;
      }
      return [];
    } finally {
      this.inFlight.delete(lookup);
    }
  }
}

/** `findLocal` returns those of the sessions that are connected to this server. */
export function answerLookups(
  questions: PeerQuestions,
  findLocal: (ids: readonly SessionId[]) => ConnectedSession[],
): void {
  questions.answer('sessions', (request) => {
    const found = findLocal(takeList(request, takeId));
    return (writer) => putList(writer, found, (one) => putSession(writer, one));
  });
}

function takeList<T>(reader: Reader, take: (reader: Reader) => T): T[] {
  const length = reader.i32();
  if (length < 0 || length > SESSIONS_MAX) throw new DecodeError(`invalid session count ${length}`);
  return Array.from({ length }, () => take(reader));
}

function putId(writer: Writer, { high, low }: SessionId): void {
  writer.i32(high);
  writer.i32(low);
}

function takeId(reader: Reader): SessionId {
  return { high: reader.i32(), low: reader.i32() };
}

function putSession(writer: Writer, session: ConnectedSession): void {
  putId(writer, session);
  writer.ustring(session.host);
  writer.i32(session.port);
  writer.f64(session.establishedMs);
  writer.f64(session.requests);
  writer.i32(session.watches);
}

function takeSession(reader: Reader): ConnectedSession {
  return {
    ...takeId(reader),
    host: reader.ustring() ?? '',
    port: reader.i32(),
    establishedMs: reader.f64(),
    requests: reader.f64(),
    watches: reader.i32(),
  };
}
