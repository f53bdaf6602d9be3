import type { SessionId } from '../replica/sessions/session-ids.ts';

/** A session's id as ZooKeeper prints it. */
export function sessionText({ high, low }: SessionId): string {
  return `0x${((BigInt(high >>> 0) << 32n) | BigInt(low >>> 0)).toString(16)}`;
}
