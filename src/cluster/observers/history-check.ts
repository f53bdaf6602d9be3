import { equalBytes, viewOf } from '../../base/bytes.ts';
import type { Anchor } from '../../paxos/entry.ts';
import type { StateDigest } from '../../replica/digests/digest-votes.ts';
import { ObserverDigestCheck } from './observer-digest-check.ts';

/**
 * Whether the log of an observer is still the voters'. They may have been set back: all were
 * restored from an old copy, or their disks had called durable what a power cut took. Who had it
 * already is ahead of them in a history of its own, and no entry will ever fit again; nor will a
 * digest of the state tell, for it never gets to the next slot that has one.
 */
export class HistoryCheck {
  private readonly digestCheck = new ObserverDigestCheck();

  /**
   * What this one has of a voter's log follows `theirs`, and the log here ends with `ours`. True if
   * a majority of the voters has another entry there.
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

/** An entry's hash covers all that came before it: a part of it tells two logs apart. */
function digestOf({ slot, hash }: Anchor): StateDigest {
  const view = viewOf(hash);
  return { slot, high: view.getInt32(0), low: view.getInt32(4) };
}
