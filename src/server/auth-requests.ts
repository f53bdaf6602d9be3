import { IDENTITIES_BYTES_MAX, IDENTITIES_PER_CONNECTION_MAX } from '../base/limits.ts';
import type { Reader } from '../base/reader.ts';
import { Err } from '../protocol/constants.ts';
import type { Identities } from '../state/identities.ts';
import { visibleUser } from './auth.ts';
import type { Caller } from './caller.ts';

export function whoAmI(caller: Caller): number {
  const { writer } = caller.replies;
  writer.i32(caller.identities.list.length);
  for (const identity of caller.identities.list) {
    writer.ustring(identity.scheme);
    writer.ustring(visibleUser(identity));
  }
  return Err.ok;
}

/**
 * An auth packet is answered at once; its reply may overtake those of earlier requests. Most
 * clients number it -4, but not all: Go's counts it like any request, and waits for that number.
 */
export function authenticate(caller: Caller, reader: Reader, xid: number): void {
  const { context } = caller;
  reader.i32();
  const scheme = reader.ustring();
  const credentials = reader.buffer();
  const { identities, remoteAddress } = caller;
  const added = context.authenticator.authenticate(scheme, credentials, identities, remoteAddress);
  if (added === null || exceedsIdentityLimits(added)) {
    context.counters.authFailed++;
    caller.replies.header(xid, 0, Err.authFailed);
    caller.leave();
    return;
  }
  caller.identities = added;
  caller.replies.header(xid, 0, Err.ok);
}

function exceedsIdentityLimits({ list, encoded }: Identities): boolean {
  return list.length > IDENTITIES_PER_CONNECTION_MAX || encoded.length > IDENTITIES_BYTES_MAX;
}

/** Without SASL the answer to a token is a null token, and the client goes on unauthenticated. */
export function declineSasl(caller: Caller, _reader: Reader, xid: number): void {
  caller.replies.begin().buffer(null);
  caller.replies.end(xid, 0, Err.ok);
}
