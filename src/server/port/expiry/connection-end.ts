import type { RefusalCode } from '../../refusals/reasons.ts';
import type { ConnectionWait } from '../input/waits.ts';

/** A client waits at least a third of its timeout for a reply, so it outlasts a shorter delay. */
const DELAY_TIMEOUT_SHARE = 1 / 4;

/** Who ends a connection. The replica does if the session has ended, or may have. */
export type Closer = 'client' | 'server' | 'replica';

/** What a server knows at the moment when a session's connection ends. */
export interface ConnectionEndFacts {
  readonly closer: Closer;
  /** Given by the code that closes the connection. */
  readonly reason: string | undefined;
  readonly timeoutMs: number;
  /** The time since the last input. */
  readonly silentMs: number;
  /** The length of a silence beyond the timeout that has only just ended; otherwise 0. */
  readonly endedSilenceMs: number;
  readonly wait: ConnectionWait | null;
  /** How long ago the leader's last confirmed grant ran out. Negative while it lasts. */
  readonly unconfirmedMs: number;
  /** How long its oldest request has waited for the log. */
  readonly logWaitMs: number;
  /** The length of a recent pause of the server's process. */
  readonly serverPauseMs: number;
  readonly hasLeader: boolean;
}

/** These are fields of the log line. */
export interface ConnectionEnd {
  readonly ended: 'silent' | 'closed by the client' | 'closed by the server';
  /** Absent if the server had no part in the end. */
  readonly reason?: string;
  readonly silentMs: number;
}

const NO_LEADER = 'this server had no leader';
const SIZE_LIMIT = 'a request exceeded a size limit';
const MALFORMED = 'a request was malformed';
const LARGE_OUTPUT = 'its output was too large';

/** The `reason` in the line of a session's expiry, for the refusals that can end its connection. */
export const END_REASONS: Readonly<Partial<Record<RefusalCode, string>>> = {
  displaced: 'too many connections',
  'slow-large-read': 'its large read kept others waiting',
  'slow-handshake': 'the handshake took too long',
  'frame-too-long': SIZE_LIMIT,
  'large-requests-full': SIZE_LIMIT,
  'not-a-request': SIZE_LIMIT,
  'long-trace': MALFORMED,
  'malformed-request': MALFORMED,
  'unsupported-opcode': 'a request had an unsupported opcode',
  'output-stalled': 'the client did not read its replies',
  'output-outgrown': LARGE_OUTPUT,
  'output-behind': LARGE_OUTPUT,
  'watches-not-restored': 'its watches could not be restored',
  'watches-evicted': 'it had too many watches',
  'sasl-full': 'too many SASL exchanges',
  'sasl-timeout': 'the SASL exchange timed out',
  unauthenticated: 'authentication failed',
  'auth-required': 'authentication is required',
  'tenant-sessions': 'the tenant had too many sessions',
  'tenant-backlog': "its requests waited too long for the tenant's limit",
  'access-revoked': 'a new tenant policy took away read access',
  'no-leader': NO_LEADER,
  'writes-blocked': 'writes did not reach the leader',
  'left-read-only': 'this server left read-only mode',
  'stopped-serving': 'this server stopped serving',
  shed: 'an operator shed the connection',
};

export function describeEnd(facts: ConnectionEndFacts): ConnectionEnd {
  const { closer, timeoutMs } = facts;
  const silentMs = Math.round(Math.max(facts.silentMs, facts.endedSilenceMs));
  const reason = facts.reason ?? serverDelayOf(facts);
  const details = reason === undefined ? { silentMs } : { reason, silentMs };
  if (closer === 'server') return { ended: 'closed by the server', ...details };
  if (silentMs >= timeoutMs && reason === undefined) return { ended: 'silent', silentMs };
  if (closer === 'client') return { ended: 'closed by the client', ...details };
  return {
    ended: 'closed by the server',
    reason: 'the session ended while its client was active',
    ...details,
  };
}

/** A client that gets no replies falls silent or closes its connection although it is healthy. */
function serverDelayOf(facts: ConnectionEndFacts): string | undefined {
  const delayMs = facts.timeoutMs * DELAY_TIMEOUT_SHARE;
  if (facts.serverPauseMs >= delayMs) return 'this server was paused';
  // The request of a client that wakes too late is held, because its session is expiring.
  if (facts.endedSilenceMs > 0) return undefined;
  if (facts.wait === 'shutdown') return 'this server was stopping or shedding clients';
  if (!facts.hasLeader) return NO_LEADER;
  if (facts.logWaitMs >= delayMs) return 'a request was waiting for the transaction log';
  if (facts.wait === 'leader' && facts.unconfirmedMs >= delayMs)
    return 'the leader did not confirm the session';
  return facts.wait === 'tenant-rate' || facts.wait === 'tenant-growth'
    ? "a request was waiting for the tenant's limit"
    : undefined;
}
