import { Err } from '../../../common/protocol/constants.ts';
import { SubtreeError } from '../../../common/subtree/errors.ts';
import { reasonText, type ServiceState } from '../../health/service-state.ts';
import type { ApiFailure } from './api-types.ts';

/** A request that fails with a status and a JSON reason. */
export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly status: number;
  readonly code: string;

  constructor(status: number, code: string, message: string) {
    super(message);
    this.status = status;
    this.code = code;
  }

  toJSON(): ApiFailure {
    return { code: this.code, error: this.message };
  }
}

export const FAILURES: Partial<Record<keyof typeof Err, [status: number, message: string]>> = {
  noNode: [404, 'the znode or its parent does not exist'],
  noAuth: [403, 'the ACL or the tenant policy does not allow this operation'],
  badVersion: [409, 'the znode has a different version; read it again'],
  nodeExists: [409, 'the znode already exists'],
  notEmpty: [409, 'the znode has children'],
  noChildrenForEphemerals: [409, 'an ephemeral znode cannot have children'],
  quotaExceeded: [409, 'a quota or the memory limit would be exceeded'],
  invalidACL: [400, 'the ACL is invalid'],
  badArguments: [400, 'the path or an argument is not allowed'],
  marshallingError: [400, 'the request is malformed'],
  unimplemented: [400, 'the operation is disabled; TTL znodes require extendedTypesEnabled=true'],
  authFailed: [401, 'authentication failed'],
  sessionClosedRequireSaslAuth: [
    401,
    'the server requires authentication; HTTP supports digest and x509, but not SASL',
  ],
  throttledOp: [429, 'too many watches or requests'],
  operationTimeout: [409, 'an unfinished undo, copy or move guards the znode'],
  notReadOnly: [503, 'the server is in read-only mode'],
  systemError: [503, 'the server rejects writes; check its disk space'],
  connectionLoss: [503, 'the session was rejected or lost; a write may have been applied'],
};

/** The response for a ZooKeeper error code. */
export function httpFailureOf(err: number): HttpError {
  const names = Object.keys(Err) as (keyof typeof Err)[];
  const name = names.find((one) => Err[one] === err) ?? 'apiError';
  const [status, message] = FAILURES[name] ?? [503, `the request failed with ${name}`];
  return new HttpError(status, name, message);
}

const SUBTREE_STATUS = {
  badFile: 400,
  tooLarge: 413,
  conflict: 409,
  hasEphemerals: 409,
  guarded: 409,
  lowCounter: 409,
  lostKind: 409,
  lostQuota: 403,
};

/** Null for an error that no request should cause. */
export function asHttpError(error: unknown): HttpError | null {
  if (!(error instanceof SubtreeError)) return error instanceof HttpError ? error : null;
  const { code, message } = error;
  const status =
    SUBTREE_STATUS[code as keyof typeof SUBTREE_STATUS] ?? FAILURES[code as keyof typeof Err]?.[0];
  return new HttpError(status ?? 503, code, message);
}

export function badRequest(message: string): HttpError {
  return new HttpError(400, 'badRequest', message);
}

export function notServing({ reasons: [reason] }: ServiceState): HttpError {
  const why = reason === undefined ? 'starting' : reasonText(reason);
  return new HttpError(503, 'notServing', `the server is not serving: ${why}`);
}
