import type { DropReason } from './core/deliveries.ts';

/** Why a connection ended, or could not be made. */
export type ConnectionErrorKind =
  | 'dns'
  | 'refused'
  | 'unreachable'
  | 'tls'
  | 'authentication'
  | 'timeout'
  /** The server, a proxy or the network closed the connection. */
  | 'closed'
  /** The server answered, and cannot serve this client now. */
  | 'rejected'
  /** The server reported that the session has expired. */
  | 'expired'
  /** The client left for a server that `followMembers` prefers. */
  | 'moved'
  /** The response is not ZooKeeper's protocol. */
  | 'protocol'
  | 'other';

/** The `cause` of a state change. Its own `cause` is the underlying error, such as the socket's. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError';
  readonly kind: ConnectionErrorKind;
  /** As `host:port`. */
  readonly server: string;
  declare readonly cause: Error;

  constructor(kind: ConnectionErrorKind, server: string, cause: Error) {
    super(`${server}: ${cause.message}`, { cause });
    this.kind = kind;
    this.server = server;
  }

  toJSON(): object {
    const { name, kind, server, message } = this;
    return { name, kind, server, message };
  }
}

/** The client could not produce a token, for example because it has no ticket. */
export class LoginError extends Error {
  override readonly name = 'LoginError';
}

/** The kind and the description of each reason for which a session drops its connection. */
export const DROPS: Readonly<Record<DropReason, readonly [ConnectionErrorKind, string]>> = {
  silent: ['timeout', 'no response from the server for two thirds of the session timeout'],
  slow: ['timeout', 'no usable response from the server'],
  declined: ['rejected', 'the server does not accept new sessions'],
  watchesRefused: ['rejected', "the server refused to restore the client's watches"],
  sessionMoved: ['rejected', 'the session has moved to another server'],
  expired: ['expired', 'the server reported that the session has expired'],
  authentication: ['authentication', 'the server refused the credentials'],
  preference: ['moved', 'the client is moving to a preferred server'],
};

const KINDS_BY_CODE: readonly (readonly [RegExp, ConnectionErrorKind])[] = [
  [/^(ENOTFOUND|ENODATA|ESERVFAIL|EAI_\w+)$/, 'dns'],
  [/^ECONNREFUSED$/, 'refused'],
  [/^E(HOST|NET)(UNREACH|DOWN)$|^EADDRNOTAVAIL$/, 'unreachable'],
  [/^ETIMEDOUT$/, 'timeout'],
];

/** Classifies the error of a dial. */
export function kindOf(error: Error, usesTls: boolean): ConnectionErrorKind {
  if (error instanceof LoginError) return 'authentication';
  const { code = '', syscall } = error as { code?: string; syscall?: string };
  const known = KINDS_BY_CODE.find(([pattern]) => pattern.test(code));
  if (known !== undefined) return known[1];
  if (syscall === 'getaddrinfo') return 'dns';
  // The codes of certificate errors have no common prefix, but they all come after the TCP connect.
  return usesTls && syscall !== 'connect' ? 'tls' : 'other';
}

export function isTlsAlert(error: Error): boolean {
  return String((error as { code?: string }).code).startsWith('ERR_SSL_');
}
