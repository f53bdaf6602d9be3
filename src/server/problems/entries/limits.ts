import { LIMITS, type LimitName } from '../../health/limits.ts';
import type { Entries, ProblemDetails } from '../problem.ts';

/**
 * The causes hold for both reasons of a limit. The alerts and log messages belong to `NAME-full`.
 */
const DETAILS: Readonly<Record<LimitName, ProblemDetails>> = {
  tree: {
    steps: [
      'If that command lists a session that leaks ephemerals, restart that client, or run `quoll sessions end ID`.',
    ],
    causes:
      "Large values, many znodes, long names or distinct ACLs. The console's page Top paths shows where they are.",
    alerts: ['QuollTreeFull'],
    logs: ['write rejected: the tree is at its memory limit'],
  },
  acls: {
    causes: 'Many znodes have an ACL that no other znode has. `quoll du --memory` finds them.',
    logs: ['write rejected: too many distinct ACLs'],
  },
  guards: {
    causes: 'One client has many undos, copies or moves that are running or were interrupted.',
    logs: ['guard refused: too many guards'],
  },
  watches: {
    causes: 'Clients watch very many paths, or never remove their watches.',
    logs: [
      'watch rejected: too many watches',
      'connection closed: no memory to restore its watches',
      "connection closed: its watches take the memory that another client's need",
    ],
  },
  'change-streams': {
    causes: 'Clients open very many change streams, or never close them.',
    logs: ['subscription refused: too many change streams'],
  },
  'change-history': { causes: 'A change stream reads more slowly than clients write.' },
  connections: {
    causes: 'There are more clients than `maxCnxns` or the limit of open files allows.',
    logs: [
      'connection rejected: too many connections',
      'connection closed: too many connections, and its address holds nearly all',
    ],
  },
  'address-connections': {
    causes: 'One client leaks connections, or many clients share an address behind NAT or a proxy.',
    logs: ['connection rejected: too many connections from this address'],
  },
  'session-rate': {
    causes: 'Many clients connect at once, or one connects in a loop.',
    logs: ['connection rejected: too many new connections per second'],
  },
  'tls-handshakes': { causes: 'Many TLS clients connect at once, or one connects in a loop.' },
  'pending-requests': { causes: 'Clients send requests faster than the server completes them.' },
  'pending-writes': { causes: 'Clients write faster than the disks store the writes.' },
  'large-requests': {
    causes: 'Many clients send large requests at the same time.',
    logs: ['connection closed: too many large requests in flight'],
  },
  'large-reads': { causes: 'ClickHouse clients read many znodes in each request.' },
  'unread-output': {
    causes:
      'A client has stalled, or reads more slowly than its events arrive. Or many large values were replaced while they were being sent. Or a client has sent reads and then a write, and the values have grown while the reads waited, most often on a follower that lags.',
    logs: [
      'connection closed: output buffer limit exceeded by replies to reads that a write follows',
      'connection closed: output buffer limit exceeded because the client is not reading its replies',
      'connection closed: output buffer limit exceeded by unsent events, or by unsent values that have since been replaced',
    ],
  },
  'http-requests': {
    causes: 'Callers of the HTTP API send many requests at the same time.',
    logs: ['HTTP request rejected: too many requests or sessions'],
  },
  'http-sessions': {
    causes: 'Callers of the HTTP API use many logins or addresses.',
    logs: ['HTTP request rejected: too many requests or sessions'],
  },
  'http-streams': {
    causes: 'Callers of the HTTP API keep many watches open.',
    logs: ['HTTP request rejected: too many requests or sessions'],
  },
};

const see = ['docs/reference/limits.md'];

function entriesOf(name: LimitName): [string, ProblemDetails][] {
  const { effect, nearShare } = LIMITS[name];
  const near: ProblemDetails = {
    clients: `No change yet. At the limit, ${effect}.`,
    causes: `${DETAILS[name].causes} At least ${Math.round(100 * nearShare)} % of the limit is in use.`,
    alerts: name === 'tree' ? ['QuollTreeNearLimit'] : [],
  };
  const clients = `${effect.charAt(0).toUpperCase()}${effect.slice(1)}.`;
  return [
    [`${name}-nearly-full`, near],
    [`${name}-full`, { ...DETAILS[name], clients, see }],
  ];
}

export const SHARED_LIMITS: Entries = Object.fromEntries(
  (Object.keys(LIMITS) as LimitName[]).flatMap(entriesOf),
);
