// The change buffer holds deleted and overwritten values, which ZooKeeper shows to no later client.
// Every reader of the buffer, on the client port or over HTTP, gets its limit from this file.
import { NO_CHECK, type StreamPosition } from '../../common/protocol/changes.ts';
import type { Identities } from '../../core/state/identities.ts';

/** As a limit: no change is withheld. */
export const NOTHING_WITHHELD = -1;

export interface ReplayingClient {
  readonly identities: Pick<Identities, 'isSuper' | 'isLocal'>;
  /** The zxid when its handshake ended, or `NOTHING_WITHHELD` if its port is exempt. */
  readonly acceptedZxid: number;
}

/** Whether the client may read changes from before its connection without knowing a position. */
export function mayReplay({ identities, acceptedZxid }: ReplayingClient): boolean {
  return identities.isSuper || identities.isLocal || acceptedZxid === NOTHING_WITHHELD;
}

/** A checksum proves that the client was present at its position, but anyone can guess a zxid. */
export function withheldToZxid(client: ReplayingClient, from: StreamPosition | null): number {
  return from?.check === NO_CHECK && !mayReplay(client) ? client.acceptedZxid : NOTHING_WITHHELD;
}
