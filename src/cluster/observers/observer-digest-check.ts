import { DigestVotes, type StateDigest } from '../../replica/digests/digest-votes.ts';

/** Among the votes of the voters, this observer's own. */
const SELF = 0;

/**
 * Whether an observer's state is the one that the voters have. The leader compares the voters' and
 * knows of no observer that joined, so each of those looks for itself: its voter tells the digests
 * of its own state. Where they differ either may be wrong, and the next voter is asked, until a
 * majority of them says who it is.
 */
export class ObserverDigestCheck {
  private readonly votes = new DigestVotes();

  /** Of the state here. */
  own(digests: readonly StateDigest[]): void {
    this.record(SELF, digests);
  }

  record(voter: number, digests: readonly StateDigest[]): void {
    for (const digest of digests) this.votes.note(voter, digest);
  }

  /** Whether that voter has another state than this observer, at some slot. */
  differs(voter: number): boolean {
    return this.votes.differ(SELF, voter);
  }

  /** What a majority of the voters has where this observer has something else; null: nothing. */
  judge(voters: readonly number[]): StateDigest | null {
    const { mismatches } = this.votes.judge(voters);
    return mismatches.find(({ id }) => id === SELF)?.digest ?? null;
  }
}
