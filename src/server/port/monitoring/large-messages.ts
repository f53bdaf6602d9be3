import { JUTE_MAXBUFFER_DEFAULT } from '../../../common/base/limits.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Logger } from '../../../common/io/logger.ts';
import { FIND_PATH } from '../../health/reasons/clients.ts';
import type { Condition } from '../../health/service-state.ts';
import type { SessionId } from '../../replica/sessions/session-ids.ts';
import { sessionText } from '../session-text.ts';
import type { RequestSummary } from './request-summary.ts';

const REPLY =
  'large reply: it is near or above the size that clients accept; follow the advice, or raise jute.maxbuffer on the clients';
const CLOSED =
  'client disconnected right after a reply above 1 MiB; if it reports ConnectionLoss, raise jute.maxbuffer on the client, or follow the advice';
const REQUEST =
  'large request: it is near the size limit; send less data, or raise jute.maxbuffer on all servers and clients';

const NEAR_SHARE = 0.75;
/** No shorter reply is reported, whatever the settings. */
export const LARGE_REPLY_BYTES_MIN: number = Math.floor(NEAR_SHARE * JUTE_MAXBUFFER_DEFAULT);
/** A client closes as soon as it reads the reply's length, which may follow earlier output. */
const CLOSED_WITHIN_MS = 5_000;
const SHOWN_MS = 300_000;
const LOG_EVERY_MS = 60_000;
/** The paths of each kind that are kept. An application may have thousands of large values. */
const PATHS_MAX = 8;
/** Only a clearly larger message displaces a recent one, which bounds the lines in the log. */
const DISPLACING_RATIO = 1.125;

/** `closed` is a reply after which the client disconnected, and `refused` an oversized request. */
export type LargeMessageKind = 'reply' | 'closed' | 'request' | 'refused';

/** Other versions read it from their peers, so only add fields. */
export interface LargeMessage extends RequestSummary {
  readonly kind: LargeMessageKind;
  readonly bytes: number;
  /** The client's address. */
  readonly from: string;
  readonly session: string | null;
}

interface Client {
  readonly remoteAddress: string;
  readonly attachment: SessionId | null;
}

interface Sighting {
  readonly message: LargeMessage;
  readonly seenAtMs: number;
}

interface LoggedSighting extends Sighting {
  readonly loggedAtMs: number;
}

/**
 * Logs and remembers the replies and requests that approach `jute.maxbuffer`. Beyond it, one side
 * closes the connection at every attempt, and the application sees only ConnectionLoss.
 */
export class LargeMessageMonitor {
  readonly requestBytesMin: number;
  private readonly replyBytesMin: number;
  private readonly clock: Clock;
  private readonly logger: Logger;
  private sightings: LoggedSighting[] = [];
  /** Each connection's largest recent reply that a Java client refuses by default. */
  private readonly lastReplies = new WeakMap<Client, Sighting>();

  constructor(clock: Clock, logger: Logger, frameBytesMax: number) {
    this.clock = clock;
    this.logger = logger;
    this.requestBytesMin = Math.floor(NEAR_SHARE * frameBytesMax);
    this.replyBytesMin = Math.max(this.requestBytesMin, LARGE_REPLY_BYTES_MIN);
  }

  noteReply(client: Client, request: RequestSummary, bytes: number): void {
    const message = messageOf('reply', client, request, bytes);
    if (bytes >= this.replyBytesMin && this.keep(message))
      this.logger.warn({ ...fieldsOf(message), advice: adviceFor(message) }, REPLY);
    if (bytes > JUTE_MAXBUFFER_DEFAULT && bytes >= (this.lastReplyTo(client)?.bytes ?? 0))
      this.lastReplies.set(client, { message, seenAtMs: this.clock.monotonicMs() });
  }

  /** The client has closed its connection, but not its session. */
  noteDisconnect(client: Client): void {
    const reply = this.lastReplyTo(client);
    if (reply !== null && this.keep({ ...reply, kind: 'closed' }))
      this.logger.warn({ ...fieldsOf(reply), advice: adviceFor(reply) }, CLOSED);
  }

  noteRequest(client: Client, request: RequestSummary, bytes: number): void {
    const message = messageOf('request', client, request, bytes);
    if (this.keep(message)) this.logger.warn(fieldsOf(message), REQUEST);
  }

  /** The caller logs the refusal. */
  noteRefused(client: Client, request: RequestSummary, bytes: number): void {
    this.keep(messageOf('refused', client, request, bytes));
  }

  /** Only for operators, because they name paths and clients. */
  recent(): LargeMessage[] {
    const sinceMs = this.clock.monotonicMs() - SHOWN_MS;
    return this.sightings.flatMap(({ message, seenAtMs }) => (seenAtMs > sinceMs ? message : []));
  }

  conditions(): Condition[] {
    if (this.sightings.length === 0) return [];
    const recent = this.recent();
    if (recent.length === 0) this.sightings = [];
    return (['large-reply', 'large-request'] as const).flatMap((code) => {
      const messages = recent.filter(({ kind }) => codeOf(kind) === code);
      if (messages.length === 0) return [];
      const detail = `up to ${Math.max(...messages.map(({ bytes }) => bytes))} bytes`;
      if (code === 'large-request') return { code, detail };
      return { code, detail, advice: [FIND_PATH, ...new Set(messages.map(adviceFor))].join(' ') };
    });
  }

  private lastReplyTo(client: Client): LargeMessage | null {
    const last = this.lastReplies.get(client);
    if (last === undefined) return null;
    return this.clock.monotonicMs() - last.seenAtMs <= CLOSED_WITHIN_MS ? last.message : null;
  }

  /** Returns whether to log the message. */
  private keep(message: LargeMessage): boolean {
    const nowMs = this.clock.monotonicMs();
    const ofKind = this.sightings.filter((one) => one.message.kind === message.kind);
    const known = ofKind.find((one) => one.message.path === message.path);
    const isFull = known === undefined && ofKind.length >= PATHS_MAX;
    const replaced = isFull ? displacedBy(message, ofKind, nowMs) : known;
    if (isFull && replaced === undefined) return false;
    const isLogged = known === undefined || nowMs - known.loggedAtMs >= LOG_EVERY_MS;
    const at = replaced === undefined ? this.sightings.length : this.sightings.indexOf(replaced);
    const loggedAtMs = isLogged ? nowMs : known.loggedAtMs;
    // A path whose size varies would otherwise be displaced, and logged again when it returns.
    const largest = isLogged || message.bytes >= known.message.bytes ? message : known.message;
    this.sightings[at] = { message: largest, seenAtMs: nowMs, loggedAtMs };
    return isLogged;
  }
}

/** One that has not recurred lately, or else the smallest. */
function displacedBy(
  { bytes }: LargeMessage,
  sightings: readonly LoggedSighting[],
  nowMs: number,
): LoggedSighting | undefined {
  const stale = sightings.find(({ seenAtMs }) => nowMs - seenAtMs >= LOG_EVERY_MS);
  const smallest = sightings.reduce((a, b) => (b.message.bytes < a.message.bytes ? b : a));
  return stale ?? (bytes > DISPLACING_RATIO * smallest.message.bytes ? smallest : undefined);
}

/** What makes the reply to this operation smaller. */
function adviceFor({ operation }: RequestSummary): string {
  if (operation === 'getData') return 'Store less in that znode, or split its value among several.';
  if (/children|list/i.test(operation))
    return 'Delete unused children; "quoll find PATH --older-than 90d --delete --dry-run" lists old ones.';
  return 'Ask for less in one request.';
}

function codeOf(kind: LargeMessageKind): Condition['code'] {
  return kind === 'reply' || kind === 'closed' ? 'large-reply' : 'large-request';
}

function messageOf(
  kind: LargeMessageKind,
  { remoteAddress, attachment }: Client,
  { operation, path }: RequestSummary,
  bytes: number,
): LargeMessage {
  const session = attachment === null ? null : sessionText(attachment);
  return { kind, from: remoteAddress, session, operation, path, bytes };
}

function fieldsOf({ kind: _, ...fields }: LargeMessage): Omit<LargeMessage, 'kind'> {
  return fields;
}
