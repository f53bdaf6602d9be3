import { Err } from '../protocol/constants.ts';
import { ERR_GUARDED } from '../protocol/exact.ts';

/**
 * The name of a ZooKeeper error, or:
 * - `badFile`: a dump is malformed
 * - `tooLarge`: a limit of the options or of a request is exceeded
 * - `conflict`: the destination has other content, or another client changed a znode
 * - `hasEphemerals`: a move would have to leave znodes behind
 * - `guarded`: an unfinished undo, copy or move guards the subtree
 * - `lowCounter`, `lostKind`, `lostQuota`: a copy cannot keep a sequence counter, a TTL or a quota
 */
export type SubtreeErrorCode =
  | keyof typeof Err
  | 'badFile'
  | 'tooLarge'
  | 'conflict'
  | 'hasEphemerals'
  | 'guarded'
  | 'lowCounter'
  | 'lostKind'
  | 'lostQuota';

export class SubtreeError extends Error {
  override readonly name = 'SubtreeError';
  readonly code: SubtreeErrorCode;

  constructor(code: SubtreeErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** Another client wrote during the operation. */
export class ConcurrentWriteError extends SubtreeError {
  constructor(message: string) {
    super('conflict', message);
  }
}

/** A request takes -1 for any version, and no multi can set an ACL and check afterwards. */
export function uncheckedAclError(path: string): SubtreeError {
  return new SubtreeError(
    'conflict',
    `the ACL of ${path} has version -1, at which another client's change cannot be detected; nothing was changed. Give that znode its new ACL with "quoll acl --set", and try again`,
  );
}

const EXPLANATIONS: Partial<Record<SubtreeErrorCode, string>> = {
  noNode: 'the znode or its parent does not exist',
  noAuth: 'the ACL or the tenant policy denies it',
  nodeExists: 'the znode already exists',
  badVersion: 'the znode has another version',
  notEmpty: 'the znode has children',
  noChildrenForEphemerals: 'its parent is ephemeral',
  invalidACL: 'the server rejects the ACL',
  guarded: 'an unfinished undo, copy or move guards it; "quoll status" names the guard',
  quotaExceeded: 'a quota would be exceeded',
  connectionLoss: 'the connection was lost, and the server may have applied the request',
  operationTimeout: 'the request timed out, and the server may have applied it',
};

const NAMES = new Map(Object.entries(Err).map(([name, err]) => [err as number, name]));

export function codeOf(err: number): SubtreeErrorCode {
  return (NAMES.get(err) as SubtreeErrorCode | undefined) ?? 'apiError';
}

/** The error for a request that failed with `err`. Only a guard makes a server answer a timeout. */
export function requestError(
  err: number,
  operation: string,
  path: string,
  isUnanswered = false,
): SubtreeError {
  const code = err === ERR_GUARDED && !isUnanswered ? 'guarded' : codeOf(err);
  return new SubtreeError(code, `cannot ${operation} ${path}: ${EXPLANATIONS[code] ?? code}`);
}

/** Whether the server may have applied the request that failed. */
export function isInDoubt(error: unknown): boolean {
  return hasCode(error, 'connectionLoss', 'operationTimeout', 'sessionExpired', 'sessionMoved');
}

export function hasCode(error: unknown, ...codes: SubtreeErrorCode[]): error is SubtreeError {
  return error instanceof SubtreeError && codes.includes(error.code);
}

/** Resolves to null if the request fails with one of the codes. */
export function unless<T>(request: Promise<T>, ...codes: SubtreeErrorCode[]): Promise<T | null> {
  return request.catch((error: unknown) => {
    if (hasCode(error, ...codes)) return null;
    throw error;
  });
}

export const RAISE_HEAP = 'raise the heap with NODE_OPTIONS=--max-old-space-size=MIB';
