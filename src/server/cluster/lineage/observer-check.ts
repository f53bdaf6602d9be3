/** Compares the log of a survivor with the writes that dynamic observers have reported to it. */

import type { LineageInstance } from './history-reporter.ts';
import { contains } from './later-writes.ts';

/** The observers with a write that a recovery would drop. The one with the latest comes first. */
export async function leadingObservers({
  replica,
  storage,
  peering,
}: LineageInstance): Promise<LeadingObserver[]> {
  const { decidedSlot } = replica.paxos.status;
  const leading: LeadingObserver[] = [];
  for (const { serverId, address, write } of peering?.observers.laterWrites ?? []) {
    // A recovery keeps the survivor's undecided entries too.
    const isKept =
      write.slot <= decidedSlot || (await contains({ storage, decidedSlot, openings: [] }, write));
    if (!isKept) leading.push({ serverId, address, slot: write.slot });
  }
  return leading.sort((a, b) => b.slot - a.slot);
}

/** Why a recovery must not go on without `--accept-loss`, or null if it may. */
export function observerRefusal([first]: readonly LeadingObserver[]): string | null {
  if (first === undefined) return null;
  // Without quotes, or the command would get the survivor's --config, which the observer may lack.
  return `dynamic observer ${first.serverId} at ${first.address} has later writes; add --accept-loss to recover with the older data, or keep them: stop all servers, and run this with the data directory of that observer: quoll recover DIR --into NEW`;
}

/** A dynamic observer that has a client's write which the survivor lacks. */
export interface LeadingObserver {
  readonly serverId: number;
  readonly address: string;
  /** Of its last such write. */
  readonly slot: number;
}
