import { IDENTITIES_BYTES_MAX } from '../../../common/base/limits.ts';
import type { Reader } from '../../../common/base/reader.ts';
import type { Identity } from '../../../common/protocol/acl.ts';
import { Err } from '../../../common/protocol/constants.ts';
import { ANY_SASL_USER, type Identities, URI_SCHEME } from '../../../core/state/identities.ts';
import type { Caller } from '../caller.ts';
import { visibleUser } from './auth.ts';

const SCHEMES = ['digest', 'ip', 'local', 'sasl', 'x509'];

/** A URI name means something only to a tenant policy, and ZooKeeper does not show it. */
export function ownIdentities({ identities, tenant }: Caller): Identity[] {
  return identities.list.filter(({ scheme }) => scheme !== URI_SCHEME || tenant !== null);
}

export function whoAmI(caller: Caller): number {
  const { writer } = caller.replies;
  const shown = ownIdentities(caller).filter(({ scheme }) => scheme !== ANY_SASL_USER);
  writer.i32(shown.length);
  for (const identity of shown) {
    writer.ustring(identity.scheme);
    writer.ustring(visibleUser(identity));
  }
  return Err.ok;
}

/**
 * An auth packet is answered at once; its reply may overtake those of earlier requests. Most
 * clients send xid -4, but Go's numbers it like any request and expects that xid back.
 */
export function authenticate(caller: Caller, reader: Reader, xid: number): void {
  const { context } = caller;
  reader.i32();
  const scheme = reader.ustring();
  const credentials = reader.buffer();
  const { identities, remoteAddress } = caller;
  const added = context.authenticator.authenticate(scheme, credentials, identities, remoteAddress);
  const excess = added === null ? null : identityExcess(caller, added);
  if (added === null || excess !== null) {
    const reason = excess ?? 'invalid credentials or unavailable scheme';
    reportAuthFailure(caller, SCHEMES.find((known) => known === scheme) ?? 'unknown', reason);
    caller.replies.control(xid, 0, Err.authFailed);
    caller.leave('unauthenticated');
    return;
  }
  caller.identities = added;
  caller.replies.control(xid, 0, Err.ok);
}

/** Why a connection may not have these identities, with the remedy; null if it may. */
export function identityExcess({ context }: Caller, { list, encoded }: Identities): string | null {
  if (encoded.length > IDENTITIES_BYTES_MAX)
    return 'the identities are too long together; spread them over several connections';
  const isTooMany = list.length > context.limits.identitiesMax;
  return isTooMany ? 'too many identities; raise quoll.maxIdentities' : null;
}

/** `scheme` and `name` must be known to the server: other client input may hold a password. */
export function reportAuthFailure(
  caller: Caller,
  scheme: string,
  reason: string,
  name?: string,
): void {
  const { counters, refusalLog, audit } = caller.context;
  counters.authFailed++;
  const { attachment: session, remoteAddress: ip } = caller;
  audit?.authenticationFailed({ session, user: name, ip, scheme, reason });
  refusalLog.note('auth-failed', ip, { scheme, user: name, reason });
}
