import { isLoopbackHost } from '../../../common/protocol/server-line.ts';
import { NOTHING_WITHHELD } from '../../changes/replay-rule.ts';
import type { ProcessStatus } from '../process-status.ts';
import { ConcurrencyLimit } from './concurrency-limit.ts';
import { HttpError, notServing } from './errors.ts';
import type { HttpHost } from './host.ts';
import { InProcessSession, type Principal, type SessionUse } from './session.ts';

export const POOLED_SESSIONS_MAX = 128;
export const STREAMS_MAX = 128;
/** Of one login at one address, unless `maxClientCnxns` allows more. */
export const CALLER_STREAMS_MAX = 64;
const IDLE_MS = 10_000;

interface Shared {
  readonly session: Promise<InProcessSession>;
  users: number;
  idleTimer?: NodeJS.Timeout;
}

/** Opening a session is a replicated write, so the requests of one principal share theirs. */
export class SessionPool {
  private readonly status: ProcessStatus;
  /** Only this machine reaches the port, so its callers are exempt from the rule on replay. */
  private readonly isOnLoopback: boolean;
  private readonly shared = new Map<string, Shared>();
  private readonly limits: Record<SessionUse, ConcurrencyLimit<object>>;

  constructor({ status, config }: HttpHost) {
    const callerMax = Math.max(config.maxClientCnxns || STREAMS_MAX, CALLER_STREAMS_MAX);
    this.status = status;
    this.isOnLoopback = config.http.admin !== null && isLoopbackHost(config.http.admin.host);
    this.limits = {
      requests: new ConcurrencyLimit(status, 'http-sessions', POOLED_SESSIONS_MAX),
      events: new ConcurrencyLimit(status, 'http-streams', STREAMS_MAX, callerMax),
    };
  }

  /** An unshared session, which the caller closes. */
  async open(principal: Principal, use: SessionUse = 'requests'): Promise<InProcessSession> {
    const { clients } = this.status;
    if (clients === null || !this.status.serving()) throw notServing(this.status.service());
    const slot = {};
    const release = (): void => this.limits[use].delete(slot);
    const holder = { address: principal.address, login: JSON.stringify(principal) };
    if (!this.limits[use].add(slot, holder)) {
      const what = use === 'events' ? 'watches' : 'sessions';
      throw new HttpError(429, 'tooManySessions', `too many HTTP ${what} are open`);
    }
    let session: InProcessSession | undefined;
    try {
      session = new InProcessSession(clients, principal, use);
      void session.closed.then(release);
      await session.open(principal);
      if (this.isOnLoopback) session.connection.acceptedZxid = NOTHING_WITHHELD;
      return session;
    } catch (error) {
      if (session === undefined) release();
      else session.close();
      throw error;
    }
  }

  async use<T>(principal: Principal, run: (session: InProcessSession) => Promise<T>): Promise<T> {
    // The open sessions would hold the request until they are closed.
    if (this.status.phase === 'stopping') throw notServing(this.status.service());
    const key = JSON.stringify(principal);
    const entry = this.shared.get(key) ?? this.share(key, principal);
    const session = await entry.session;
    clearTimeout(entry.idleTimer);
    entry.users++;
    try {
      return await run(session);
    } finally {
      if (--entry.users === 0) {
        entry.idleTimer = setTimeout(() => {
          this.forget(key, entry);
          session.close();
        }, IDLE_MS).unref();
      }
    }
  }

  private share(key: string, principal: Principal): Shared {
    const entry = { session: this.open(principal), users: 0 };
    const forget = (): void => this.forget(key, entry);
    entry.session.then(({ closed }) => closed).then(forget, forget);
    this.shared.set(key, entry);
    return entry;
  }

  private forget(key: string, entry: Shared): void {
    if (this.shared.get(key) === entry) this.shared.delete(key);
  }
}
