import type { ServerResponse } from 'node:http';
import type { AdminConfig } from '../../config/http-config.ts';
import { Err, Op } from '../../protocol/constants.ts';
import type { AccessRequirement } from '../../security/access.ts';
import { reportAuthFailure } from '../../server/auth-requests.ts';
import type { ConcurrencyLimit } from './concurrency-limit.ts';
import { HttpError, httpFailureOf } from './errors.ts';
import { checkHost, checkOrigin, principalOf } from './guards.ts';
import type { HttpHost } from './host.ts';
import type { InProcessSession, Principal } from './session.ts';
import type { SessionPool } from './session-pool.ts';
import type { HttpSocket } from './socket.ts';

/** Limits the memory of bodies, scans and unsent responses. Probes and metrics do not count. */
export const IN_FLIGHT_MAX = 64;
/** Always admitted, so that a slow upload does not block ordinary writes. */
export const SMALL_BODY_BYTES = 65_536;

/** What the requests of one admin port share. */
export interface AdminPort extends HttpHost {
  readonly admin: AdminConfig;
  readonly pool: SessionPool;
  readonly inFlight: ConcurrencyLimit<HttpCall>;
}

/** One HTTP request. */
export class HttpCall {
  readonly port: AdminPort;
  readonly request: Request;
  readonly outgoing: ServerResponse;
  readonly socket: HttpSocket;
  /** Of its body, so far. */
  private bodyBytes = 0;
  private authorized: InProcessSession | null = null;

  constructor(port: AdminPort, request: Request, outgoing: ServerResponse) {
    this.port = port;
    this.request = request;
    this.outgoing = outgoing;
    this.socket = outgoing.req.socket as unknown as HttpSocket;
  }

  get principal(): Principal {
    return principalOf(this.request, this.socket.stream, this.port);
  }

  get session(): InProcessSession {
    if (this.authorized === null) throw new Error('an open route has no session');
    return this.authorized;
  }

  /** Runs the handler if the caller has the access that the default-deny table requires. */
  async authorize<T>(access: AccessRequirement, handler: () => T | Promise<T>): Promise<T> {
    if (access === 'denied') throw new HttpError(403, 'denied', 'this route is disabled');
    if (access !== 'open') this.admit();
    if (access === 'open' || access === 'whitelist') return handler();
    checkHost(this.request, this.port.config);
    checkOrigin(this.request);
    return this.port.pool.use(this.principal, async (session) => {
      if (access === 'admin' && !session.connection.identities.isSuper) {
        reportAuthFailure(session.connection, 'none', 'the request requires a super user');
        throw new HttpError(403, 'noAuth', 'Not authorized');
      }
      // A partitioned server stops answering, which keeps handlers from reading stale state.
      if (access !== 'acl') await session.call(Op.ping, null);
      this.authorized = session;
      return handler();
    });
  }

  /** Counts received bytes. One body may exceed the budget, so that every valid one can pass. */
  chargeBody(bytes: number): void {
    this.bodyBytes += bytes;
    let total = 0;
    for (const call of this.port.inFlight) total += call.bodyBytes;
    const limit = this.session.connection.context.limits.memory.bodyBytes;
    if (total <= limit || total === this.bodyBytes || this.bodyBytes <= SMALL_BODY_BYTES) return;
    this.bodyBytes = 0;
    throw new HttpError(429, 'tooManyRequests', 'too many large request bodies are in flight');
  }

  private admit(): void {
    const { inFlight } = this.port;
    if (this.socket.destroyed) throw httpFailureOf(Err.connectionLoss);
    if (!inFlight.add(this, this.socket.stream.remoteAddress)) {
      throw new HttpError(429, 'tooManyRequests', `${IN_FLIGHT_MAX} requests are in flight`);
    }
    // A pipelined response that never got its turn does not emit `close`.
    const release = (): void => {
      inFlight.delete(this);
      this.socket.off('close', release);
    };
    this.outgoing.once('close', release);
    this.socket.once('close', release);
  }
}
