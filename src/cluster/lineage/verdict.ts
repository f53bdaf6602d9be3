import { Succession } from './ancestor.ts';

const HAS_ALL_WRITES = 'the new ensemble has all writes of this server';
const ENDS_EARLIER =
  'the new ensemble was made from a later point, which cannot be compared with this log';

/** What a member knows after it has found its ensemble's successor at one of its own addresses. */
export interface Encounter {
  readonly succession: Succession;
  /** The successor's server lines name this member. */
  readonly isListed: boolean;
  /** This member's log has, or may have, a client's write that the successor lacks. */
  readonly hasLaterWrites: boolean;
  /** Hashes show that its log is part of the successor's history. */
  readonly isProven: boolean;
  /** This process saw the successor before the choice, which was thus about its ensemble. */
  readonly sawContest: boolean;
  /** This member's log continues after the time of the operator's choice. */
  readonly ranAfterChoice: boolean;
  /** These two hold if they hold for any reachable member of the old ensemble. */
  readonly hasLeader: boolean;
  readonly hasHadClients: boolean;
}

export type Verdict =
  /** Set the data aside and join the successor. */
  | { readonly kind: 'yield'; readonly why: string }
  /** Keep the data, alert, and stay out of elections until the operator has chosen. */
  | { readonly kind: 'wait'; readonly why: string }
  /** Keep the data and go on serving; the successor refuses clients. */
  | { readonly kind: 'contest'; readonly why: string }
  /** As `contest`, although an operator has chosen the successor. */
  | { readonly kind: 'reopen'; readonly why: string }
  /** The successor is about to give way. */
  | { readonly kind: 'stay' };

/** Decides what a member of a replaced ensemble does. */
export function judgeSuccessor(encounter: Encounter): Verdict {
  const { succession, isProven, hasLeader } = encounter;
  if (succession === Succession.keptOld) return { kind: 'stay' };
  if (succession === Succession.keptNew) return judgeChoice(encounter);
  const why = objectionOf(encounter);
  if (why === null) return { kind: 'yield', why: isProven ? HAS_ALL_WRITES : ENDS_EARLIER };
  // Only an ensemble that serves already may stop its successor.
  return { kind: hasLeader || succession === Succession.contested ? 'contest' : 'wait', why };
}

function objectionOf(encounter: Encounter): string | null {
  const { succession, isListed, hasLaterWrites, hasLeader, hasHadClients } = encounter;
  if (hasLaterWrites) return 'this server has writes that the new ensemble lacks';
  if (!isListed) return 'the server lines of the new ensemble do not list this server';
  // Old members that start before the successor elect a leader, which alone serves no client.
  if (hasLeader && (hasHadClients || succession === Succession.unserved))
    return 'this ensemble is serving';
  return succession === Succession.contested ? 'another server has not given way' : null;
}

/**
 * A choice gives up what the old ensemble held when it was made. It may have been made between two
 * copies of an ensemble that has served all along.
 */
function judgeChoice(encounter: Encounter): Verdict {
  const { sawContest, ranAfterChoice, hasLaterWrites, hasLeader, hasHadClients } = encounter;
  const isInUse = (hasLeader && hasHadClients) || (hasLaterWrites && ranAfterChoice);
  if (!isInUse || sawContest) return { kind: 'yield', why: 'the operator chose the new ensemble' };
  const why = 'this ensemble has run since the operator chose the new one';
  return { kind: hasLeader ? 'reopen' : 'wait', why };
}
