import { FINDINGS } from '../health/ensemble/findings.ts';
import type { ClientHandling, Row } from '../health/reasons/row.ts';
import { REASONS } from '../health/reasons.ts';
import { ARCHIVE } from './entries/archive.ts';
import { CLIENT_ERRORS } from './entries/client-errors.ts';
import { CLIENTS } from './entries/clients.ts';
import { CONNECTIONS } from './entries/connections.ts';
import { DISKS } from './entries/disks.ts';
import { COPIES_AND_CONFLICTS, ELECTIONS, STATUS } from './entries/ensemble.ts';
import { GOSSIP } from './entries/gossip.ts';
import { SHARED_LIMITS } from './entries/limits.ts';
import { MONITORING } from './entries/monitoring.ts';
import { SECURITY } from './entries/security.ts';
import { MIGRATION, STARTUP } from './entries/startup.ts';
import { keyOf, keysOf } from './names.ts';
import { entryOfPasted } from './pasted.ts';
import {
  type Entries,
  type Problem,
  type ProblemDetails,
  type Severity,
  UNAFFECTED,
} from './problem.ts';

export interface CatalogueSection {
  readonly title: string;
  readonly problems: readonly Problem[];
}

const ENTRIES: Readonly<Record<string, Entries>> = {
  'Checks of the whole ensemble': STATUS,
  'Startup and bootstrap': STARTUP,
  'Elections, failover and partitions': ELECTIONS,
  'Copied volumes and second ensembles': COPIES_AND_CONFLICTS,
  'Disks and corruption': DISKS,
  'Continuous backup': ARCHIVE,
  'Clients and tenants': CLIENTS,
  'Lost connections and large messages': CONNECTIONS,
  'Shared limits': SHARED_LIMITS,
  'TLS, authentication and encryption': SECURITY,
  'Gossip and dynamic observers': GOSSIP,
  'Take-over from ZooKeeper': MIGRATION,
  'HTTP, metrics and logs': MONITORING,
};

const CLIENTS_SEE: Readonly<Record<ClientHandling, string>> = {
  served: UNAFFECTED,
  waiting: 'This server opens no session and completes no write.',
  'existing-only': 'Connected clients can read, but this server opens no session.',
  'read-only': 'Only clients that accept read-only mode get a session, and their writes fail.',
  disconnected: 'This server disconnects its clients, which then try the other servers.',
};

const reasons = new Map<string, Row>(Object.entries(REASONS));
const findings = new Map<string, readonly [Severity, string]>(Object.entries(FINDINGS));

/** Joins an entry with the row that the server or `quoll status` has for the same code. */
function problemOf([code, details]: [string, ProblemDetails]): Problem {
  const reason = reasons.get(code);
  const [findingSeverity, findingAdvice] = findings.get(code) ?? [];
  const advice = reason?.advice ?? findingAdvice;
  const severity = findingSeverity ?? reason?.severity ?? details.severity;
  const title = reason?.message ?? details.title;
  const clients = details.clients ?? (reason && CLIENTS_SEE[reason.clients]);
  if (severity === undefined || title === undefined || clients === undefined)
    throw new Error(`the problem ${code} needs a severity, a title and what clients see`);
  const { steps = [], causes, alerts = [], logs = [], see = [] } = details;
  return {
    code,
    severity,
    title,
    steps: advice === undefined ? steps : [advice, ...steps],
    clients,
    causes,
    alerts,
    logs: reason?.isLogged || details.logsMessage ? [title, ...logs] : logs,
    see,
  };
}

export const SECTIONS: readonly CatalogueSection[] = Object.entries(ENTRIES).map(
  ([title, entries]) => ({
    title,
    problems: Object.entries(entries).map(problemOf),
  }),
);

export const PROBLEMS: readonly Problem[] = SECTIONS.flatMap(({ problems }) => problems);

/** Also those that only `quoll explain` has. */
export const EXPLAINED: readonly Problem[] = [
  ...PROBLEMS,
  ...Object.entries(CLIENT_ERRORS).map(problemOf),
];

const DETAILS: Entries = Object.fromEntries(
  Object.values(ENTRIES).flatMap((entries) => Object.entries(entries)),
);

/** The problem with this code, keyword, client's error or log line, or those of this alert. */
export function problemsNamed(name: string): Problem[] {
  const pasted = entryOfPasted(name);
  // A server's own log line may quote an error such as ECONNREFUSED, which clients print too.
  // A message of one word, such as `configuration`, also occurs in clients' errors.
  const isQuoted = (message: string): boolean => message.includes(' ') && name.includes(message);
  const logged = PROBLEMS.filter(({ logs }) => logs.some(isQuoted));
  if (pasted !== undefined && logged.length > 0) return logged;
  const keys = [keyOf(name), keyOf(pasted ?? ''), ...keysOf(name)];
  const matches = keys.map((wanted) =>
    EXPLAINED.filter(({ code, alerts }) =>
      [code, ...alerts, ...(DETAILS[code]?.keywords ?? [])].some((one) => keyOf(one) === wanted),
    ),
  );
  return matches.find((problems) => problems.length > 0) ?? logged;
}

/** The problems whose code, title, alert or log message contains the text. */
export function problemsMentioning(text: string): Problem[] {
  const wanted = text.toLowerCase().split('; ')[0] ?? '';
  return PROBLEMS.filter(({ code, title, alerts, logs }) =>
    [code, title, ...alerts, ...logs].some((one) => one.toLowerCase().includes(wanted)),
  );
}
