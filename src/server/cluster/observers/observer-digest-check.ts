import type { Anchor } from '../../../common/base/anchor.ts';
import { equalBytes, viewOf } from '../../../common/base/bytes.ts';
import { DigestVotes, type StateDigest } from '../../replica/digests/digest-votes.ts';

/** The id under which this observer's own digests are recorded. */
const SELF = 0;

/**
 * Compares a dynamic observer's state with the voters'. The leader does not know these observers,
 * so each checks itself against its voter's digests. After a mismatch either could be wrong, so it
 * asks further voters until a majority decides.
 */
export class ObserverDigestCheck {
  private readonly votes = new DigestVotes();

  /** Records the local state's digests. */
  own(digests: readonly StateDigest[]): void {
    this.record(SELF, digests);
  }

  record(voter: number, digests: readonly StateDigest[]): void {
    for (const digest of digests) this.votes.note(voter, digest);
  }

  /** Whether that voter's digest differs from this observer's at any slot. */
  differs(voter: number): boolean {
    return this.votes.differ(SELF, voter);
  }

  /** The majority's digest at a slot where this observer differs, or null. */
  judge(voters: readonly number[]): StateDigest | null {
    const { mismatches } = this.votes.judge(voters);
    return mismatches.find(({ id }) => id === SELF)?.digest ?? null;
  }
}

/**
 * Detects an observer whose log has diverged from the voters'. That happens if they were rolled
 * back: all were restored from an old copy, or lost synced data in a power failure. No further
 * entry then fits the observer's log, so it never reaches the next slot with a state digest.
 */
export class LogDivergenceCheck {
  private readonly digestCheck = new ObserverDigestCheck();

  /**
   * Entries from `voter` follow `theirs`, and the local log ends at `ours`. Returns true if a
   * majority of the voters has a different entry at that slot.
   */
  compare(voter: number, theirs: Anchor, ours: Anchor, voters: readonly number[]): boolean {
    if (theirs.slot !== ours.slot) return false;
    if (equalBytes(theirs.hash, 0, ours.hash, 0, ours.hash.length)) return false;
    this.digestCheck.own([digestOf(ours)]);
    this.digestCheck.record(voter, [digestOf(theirs)]);
    return this.digestCheck.judge(voters) !== null;
  }

  differs(voter: number): boolean {
    return this.digestCheck.differs(voter);
  }
}

/** An entry's hash covers the whole log before it, so 64 bits of it can serve as a digest. */
function digestOf({ slot, hash }: Anchor): StateDigest {
  const view = viewOf(hash);
  return { slot, high: view.getInt32(0), low: view.getInt32(4) };
}
