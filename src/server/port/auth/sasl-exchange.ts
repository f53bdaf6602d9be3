import type { Reader } from '../../../common/base/reader.ts';
import { Err } from '../../../common/protocol/constants.ts';
import { ANY_SASL_USER, type Identities } from '../../../core/state/identities.ts';
import { failure, type SaslStep, type ServerMechanism } from '../../security/sasl/mechanism.ts';
import type { SaslService } from '../../security/sasl/service.ts';
import type { Caller, SaslProgress } from '../caller.ts';
import { identityExcess, reportAuthFailure } from './auth-requests.ts';

/** Active Directory's largest ticket fits. */
const TOKEN_BYTES_MAX = 65_536;

/** Without SASL the answer to a token is a null token, and the client goes on unauthenticated. */
export function receiveSaslToken(caller: Caller, reader: Reader, xid: number): void {
  const { sasl, refusalLog, limits } = caller.context;
  if (sasl === null) {
    refusalLog.note('sasl-not-configured', caller.remoteAddress);
    caller.replies.saslToken(xid, null);
  } else if (caller.sasl === null && sasl.exchanges >= limits.memory.saslExchanges) {
    // Clients treat AuthFailed as final, but retry a closed connection.
    caller.close('sasl-full', { limit: limits.memory.saslExchanges });
  } else {
    caller.sasl ??= new SaslExchange(caller, sasl);
    caller.sasl.receive(reader.buffer() ?? new Uint8Array(0), xid);
  }
}

/** A connection gets one exchange, and so one guess at a password. */
class SaslExchange implements SaslProgress {
  isBusy = false;
  private isFinished = false;
  private mechanism: ServerMechanism | null = null;
  private readonly caller: Caller;
  private readonly service: SaslService;
  private readonly cancelTimeout: () => void;

  constructor(caller: Caller, service: SaslService) {
    this.caller = caller;
    this.service = service;
    service.exchanges++;
    const { replica, limits } = caller.context;
    this.cancelTimeout = replica.clock.after(limits.handshakeTimeoutMs, () => {
      reportAuthFailure(caller, 'sasl', 'the SASL exchange timed out');
      caller.close('sasl-timeout');
    });
  }

  receive(token: Uint8Array, xid: number): void {
    if (this.isFinished) {
      this.caller.replies.saslToken(xid, null);
      return;
    }
    const step = this.step(token);
    if (!(step instanceof Promise)) {
      this.answer(step, xid);
      return;
    }
    this.isBusy = true;
    void step.then((result) => {
      // The flush of the reply resumes the connection's input.
      this.isBusy = false;
      if (this.caller.phase === 'ready') this.answer(result, xid);
    });
  }

  finish(): void {
    if (this.isFinished) return;
    this.isFinished = true;
    this.service.exchanges--;
    this.cancelTimeout();
    this.mechanism?.dispose();
    this.mechanism = null;
  }

  private step(token: Uint8Array): SaslStep | Promise<SaslStep> {
    if (token.length > TOKEN_BYTES_MAX)
      return failure(`the token exceeds ${TOKEN_BYTES_MAX} bytes`);
    this.mechanism ??= this.service.mechanismFor(token);
    return this.mechanism?.step(token) ?? failure("the client's SASL mechanism is not configured");
  }

  private answer(step: SaslStep, xid: number): void {
    const { caller } = this;
    if (step.kind !== 'challenge') this.finish();
    if (step.kind === 'failure') {
      this.reject(xid, step.reason, step.name);
      return;
    }
    const identities = step.kind === 'success' ? this.identitiesOf(step.name) : caller.identities;
    const excess = identityExcess(caller, identities);
    if (excess !== null) {
      this.reject(xid, excess);
      return;
    }
    // Earlier changes are checked against the earlier identities.
    caller.sendEvents();
    caller.identities = identities;
    caller.replies.saslToken(xid, step.token);
  }

  private identitiesOf(name: string): Identities {
    const { superUsers, anyUserId } = this.service.config;
    const id = this.service.idOf(name);
    const own = this.caller.identities.with({ scheme: 'sasl', id });
    if (superUsers.includes(id)) return own.with({ scheme: 'super', id: '' });
    if (anyUserId === null) return own;
    return own.with({ scheme: ANY_SASL_USER, id: anyUserId });
  }

  private reject(xid: number, reason: string, name?: string): void {
    const { caller } = this;
    reportAuthFailure(caller, 'sasl', reason, name);
    const isRequired = caller.context.limits.enforceAuthSchemes?.includes('sasl') === true;
    if (this.service.config.allowsFailure && !isRequired) {
      caller.replies.saslToken(xid, null);
      return;
    }
    const error = isRequired ? Err.sessionClosedRequireSaslAuth : Err.authFailed;
    caller.replies.saslToken(xid, null, error);
    caller.leave('unauthenticated');
  }
}
