import { ALERT_THRESHOLDS } from './alert-thresholds.ts';
import type { Row } from './reasons/row.ts';

/** The limits that several clients share. */
export type LimitName =
  | 'tree'
  | 'acls'
  | 'guards'
  | 'watches'
  | 'change-streams'
  | 'change-history'
  | 'connections'
  | 'address-connections'
  | 'session-rate'
  | 'tls-handshakes'
  | 'pending-requests'
  | 'pending-writes'
  | 'large-requests'
  | 'large-reads'
  | 'unread-output'
  | 'http-requests'
  | 'http-sessions'
  | 'http-streams';

/** Each limit has a reason for its approach and one for its effect. */
export type LimitReasonCode = `${LimitName}-nearly-full` | `${LimitName}-full`;

export interface LimitRow {
  /** Completes "near the limit of". */
  readonly subject: string;
  /** What happens at the limit. */
  readonly effect: string;
  readonly advice: string;
  /** The log names the clients that the limit refuses, so it names none before it is reached. */
  readonly logsClients?: true;
  /** The share of the limit from which it is nearly full. */
  readonly nearShare: number;
  /** A note if clients normally come close, or only wait at the limit. */
  readonly near: Row['severity'];
  readonly full: Row['severity'];
}

/** Fills up and stays full until someone acts. */
const LASTING = {
  nearShare: ALERT_THRESHOLDS.treeShare,
  near: 'warning',
  full: 'warning',
} as const;
/** One client alone is refused at three quarters (`admitsMore`). */
const DIVIDED = { ...LASTING, nearShare: 0.65 } as const;
const BURSTS = { ...LASTING, near: 'note' } as const;
const BACK_PRESSURE = { ...BURSTS, full: 'note' } as const;

/** `memoryBudget` counts the heap only up to half of the memory. */
const RAISE_HEAP =
  'raise the heap with NODE_OPTIONS=--max-old-space-size=<MiB> and the memory to twice that';
const IN_LOG = 'The server log has the address of a refused client.';
const IN_TOP = '"quoll top --by address" shows the sessions and watches of each client.';

export const LIMITS: Readonly<Record<LimitName, LimitRow>> = {
  tree: {
    ...LASTING,
    subject: 'memory for the tree',
    effect: 'writes that enlarge the tree are refused',
    advice:
      'Delete znodes ("quoll du --memory" finds the largest subtrees, and "quoll find PATH --older-than 90d --delete --dry-run" old znodes), or add memory and raise quoll.maxTreeBytes.',
  },
  acls: {
    ...LASTING,
    subject: 'memory for distinct ACLs',
    effect: 'writes with a new ACL are refused',
    advice: `Delete znodes that have an ACL of their own, or ${RAISE_HEAP}.`,
  },
  guards: {
    ...LASTING,
    subject: 'guards for one client',
    effect: 'its large undos, copies and moves are refused',
    advice: 'Run fewer at a time, or remove abandoned guards with "quoll undo --release PATH".',
    logsClients: true,
  },
  watches: {
    ...DIVIDED,
    subject: 'memory for watches',
    effect: 'connections with many watches get no more',
    advice: `Restart the client that leaks watches, add memory (up to 24 GiB), or spread the clients over more servers. ${IN_TOP}`,
    logsClients: true,
  },
  'change-streams': {
    ...DIVIDED,
    subject: 'memory for change streams',
    effect: 'connections with many streams get no more',
    advice: `Restart the client that leaks streams, or ${RAISE_HEAP}.`,
    logsClients: true,
  },
  'change-history': {
    ...BACK_PRESSURE,
    subject: 'the change buffer',
    effect: 'change streams that lag have to start over',
    advice: 'Speed up the reader, slow down the busiest writer, or raise quoll.historyBytes.',
  },
  connections: {
    ...LASTING,
    subject: 'client connections',
    effect: 'new connections are closed',
    advice: `Restart the client that leaks connections, or raise maxCnxns and ulimit -n. ${IN_TOP}`,
    logsClients: true,
  },
  'address-connections': {
    ...BURSTS,
    subject: 'connections from one address',
    effect: 'new connections from that address are closed',
    advice: `Restart the client that leaks connections, or raise maxClientCnxns. ${IN_TOP}`,
    logsClients: true,
  },
  'session-rate': {
    ...BURSTS,
    subject: 'sessions opened per second',
    effect: 'some new connections are closed',
    advice:
      'If this lasts, find the client that keeps reconnecting, or raise connection_throttle_tokens.',
  },
  'tls-handshakes': {
    ...BURSTS,
    subject: 'pending TLS handshakes',
    effect: 'clients give up or are closed before their turn',
    advice:
      'If this lasts, find the client that keeps reconnecting, add CPU or observers, or raise netty.server.outstandingHandshake.limit.',
  },
  'pending-requests': {
    ...BACK_PRESSURE,
    subject: 'pending requests',
    effect: 'connections with pending requests are paused',
    advice: 'If this lasts, find the busiest client, or raise globalOutstandingLimit.',
  },
  'pending-writes': {
    ...BACK_PRESSURE,
    subject: 'writes that wait for the disk',
    effect: 'connections with pending requests are paused',
    advice: 'If this lasts, find the busiest client, or use a faster disk.',
  },
  'large-requests': {
    ...BURSTS,
    subject: 'large requests in flight',
    effect: 'connections that send another are closed',
    advice: 'Send less data at a time, or raise largeRequestMaxBytes.',
    logsClients: true,
  },
  'large-reads': {
    ...BACK_PRESSURE,
    subject: "memory for Keeper's large reads",
    effect: 'further ones wait',
    advice: 'If this lasts, read less at a time, or add memory.',
  },
  'unread-output': {
    ...BURSTS,
    subject: 'replies and events that clients have not read',
    effect: 'large reads wait, and clients that do not read are disconnected',
    advice:
      'Fix the client that stalls, or add memory and raise quoll.maxUnreadBytes if it is set.',
    logsClients: true,
  },
  'http-requests': {
    ...BURSTS,
    subject: 'HTTP requests in flight',
    effect: 'callers with many get status 429',
    advice: 'Send fewer requests at a time, or use the client port.',
    logsClients: true,
  },
  'http-sessions': {
    ...DIVIDED,
    near: 'note',
    subject: 'HTTP sessions',
    effect: 'addresses with many get status 429',
    advice: 'Use fewer logins, or the client port.',
    logsClients: true,
  },
  'http-streams': {
    ...DIVIDED,
    near: 'note',
    subject: 'HTTP watches',
    effect: 'callers with many get status 429',
    advice: 'Close unused watches, or use the client port.',
    logsClients: true,
  },
};

/** A limit can hit all servers at once, so none of these takes a server out of service. */
export function limitReasons(): Record<LimitReasonCode, Row> {
  const rows = Object.entries(LIMITS).flatMap(([name, limit]) => {
    const { subject, effect, advice, near, full } = limit;
    const row = { advice, clients: 'served', acceptsWrites: true, countsForQuorum: true } as const;
    // Passing load would fill the log.
    const nearRow = { ...row, severity: near, isLogged: near === 'warning' };
    const fullRow = {
      ...row,
      advice: limit.logsClients ? `${advice} ${IN_LOG}` : advice,
      severity: full,
      isLogged: true,
      acceptsWrites: name !== 'tree',
    };
    return [
      [`${name}-nearly-full`, { ...nearRow, message: `near the limit of ${subject}` }],
      [`${name}-full`, { ...fullRow, message: `at the limit of ${subject}: ${effect}` }],
    ];
  });
  return Object.fromEntries(rows);
}
