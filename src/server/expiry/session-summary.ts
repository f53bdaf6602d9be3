import type { LogFields } from '../../io/logger.ts';
import type { ConnectionEnd } from './connection-end.ts';

/** Keeps a line below the 16 KiB at which container runtimes split it, even with IPv6 addresses. */
const SESSIONS_MAX = 200;

interface SessionFields extends Partial<ConnectionEnd> {
  readonly session: string;
  readonly timeoutMs: number;
  readonly ephemerals: number;
  readonly from?: string;
}

interface Group {
  readonly shared: LogFields;
  readonly names: string[];
  ephemerals: number;
}

/** Puts sessions that ended alike into one line. It names each, so that a search finds it. */
export class SessionSummary {
  private readonly log: (fields: LogFields) => void;
  private readonly groups = new Map<string, Group>();
  private count = 0;

  constructor(log: (fields: LogFields) => void) {
    this.log = log;
  }

  add({ session, from, ephemerals, silentMs: _, ...shared }: SessionFields): void {
    const key = `${shared.timeoutMs} ${shared.ended} ${shared.reason}`;
    const group: Group = this.groups.get(key) ?? { shared, names: [], ephemerals: 0 };
    this.groups.set(key, group);
    group.names.push(from === undefined ? session : `${session}@${from}`);
    group.ephemerals += ephemerals;
    if (++this.count === SESSIONS_MAX) this.flush();
  }

  flush(): void {
    if (this.count === 0) return;
    for (const { shared, names, ephemerals } of this.groups.values())
      this.log({ count: names.length, ephemerals, ...shared, sessions: names.join(' ') });
    this.groups.clear();
    this.count = 0;
  }
}
