import { equalBytes } from '../../base/bytes.ts';
import { compareBallots } from '../../paxos/ballot.ts';
import type { Anchor, Entry } from '../../paxos/entry.ts';
import type { Paxos } from '../../paxos/paxos.ts';
import type { PeerMemory } from './peer-memory.ts';
import type { DecidedBallot } from './report.ts';

export interface HistoryOptions {
  readonly paxos: Pick<Paxos, 'storedSlot' | 'hashAt'>;
  readonly memory: Pick<PeerMemory, 'openingUpTo'>;
  readonly readLog: (fromSlot: number, maxBytes: number) => Promise<Entry[] | null>;
}

/**
 * A decided entry at or before `slot` for a peer to compare. Two histories part at the first entry
 * of some leader, so the latest of those is as good as `slot` itself once the log is trimmed.
 */
export function anchorUpTo({ paxos, memory }: HistoryOptions, slot: number): Anchor | null {
  const last = Math.min(slot, paxos.storedSlot);
  const hash = paxos.hashAt(last);
  return hash === null ? memory.openingUpTo(last) : { slot: last, hash };
}

/** True if another entry than `theirs` is decided here. Null if that cannot be told. */
export async function contradicts(
  history: HistoryOptions,
  theirs: Anchor,
): Promise<boolean | null> {
  const { slot } = theirs;
  if (slot === 0 || slot > history.paxos.storedSlot) return null;
  const known = anchorUpTo(history, slot);
  const own = known?.slot === slot ? known : (await history.readLog(slot, 1))?.[0];
  return own === undefined ? null : !equalBytes(own.hash, 0, theirs.hash, 0, own.hash.length);
}

/**
 * Finds a conflict without a hash, for a log that is trimmed beyond a peer's last decided entry.
 * A later entry with a lower ballot belongs to another history. The exception, a reconfiguration
 * to voters that never saw the higher ballot, makes the lagging peer rejoin as an empty server.
 */
export async function contradictsBallot(
  { paxos: { storedSlot }, readLog }: HistoryOptions,
  theirs: DecidedBallot | null,
): Promise<boolean> {
  if (theirs === null || storedSlot < theirs.slot) return false;
  const [last] = (await readLog(storedSlot, 1)) ?? [];
  return last !== undefined && compareBallots(last, theirs) < 0;
}
