import { SERVERS_MAX } from '../../protocol/server-id.ts';
import {
  areDisjoint,
  isForeign,
  NEVER_USED,
  type UsedAddresses,
} from '../admission/used-addresses.ts';
import { type Ancestor, findAncestor } from './ancestor.ts';
import { isOfEnsemble, type LineageNote } from './note.ts';

/** What another server's volume is to this server's. */
export type Relation =
  | 'empty'
  | 'member'
  /** It was last used at the listed addresses, and this volume of the same cluster id was not. */
  | 'resident'
  | 'successor'
  | 'ancestor'
  /** Made from the same ancestor. */
  | 'sibling'
  /** It was last used at other addresses, whatever its cluster id. */
  | 'clone'
  | 'unrelated';

export interface OwnVolume {
  readonly note: LineageNote;
  /** The addresses in the files. */
  readonly listed: readonly string[];
  /** The same, with those in a trusted log and those that the volume was used with. */
  readonly known: readonly string[];
}

/** Where a note was fetched. */
export interface Contact {
  readonly address: string;
  /** This server lists that address, and a server of that ensemble lists this one. */
  readonly isMutual: boolean;
}

export function relationOf(own: OwnVolume, peer: LineageNote, contact: Contact): Relation {
  if (peer.clusterId === null) return 'empty';
  const { note, listed, known } = own;
  const relation = kinshipOf(note, peer);
  if (relation === 'unrelated') return relation;
  if (relation !== 'member') return sharesAddress(own, peer, contact) ? relation : 'clone';
  const { current, former } = usedBy(peer);
  if (isForeign(current, [contact.address], known)) return 'clone';
  const isResident = current.some((one) => listed.includes(one));
  const isGuest = areDisjoint(usedBy(note).current, [...listed, ...current, ...former]);
  return isResident && isGuest ? 'resident' : relation;
}

/**
 * Whether a relative's volume was used at one of this ensemble's addresses, or the reverse. Members
 * share a log, and so one spelling of their addresses; relatives do not. Equal text is proof, but
 * other text is none: one of the two has reached the other at a listed address, so that address is
 * the other's own, in any spelling, unless its volume has been brought there from elsewhere.
 */
function sharesAddress({ note, known }: OwnVolume, peer: LineageNote, contact: Contact): boolean {
  const ours = findAncestor(note.ancestors, peer.clusterId)?.addresses ?? [];
  const theirs = findAncestor(peer.ancestors, note.clusterId)?.addresses ?? [];
  const { current } = usedBy(peer);
  if (!areDisjoint(current, [...known, ...ours])) return true;
  // One stale DNS record may lead to a clone of the ancestor, which has none of its addresses.
  const isCloneOfAncestor = areDisjoint(ours, current) || areDisjoint(theirs, usedBy(note).current);
  return peer.details?.isAtHome === true && (contact.isMutual || !isCloneOfAncestor);
}

export function usedBy({ details }: LineageNote): UsedAddresses {
  return details?.used ?? NEVER_USED;
}

function kinshipOf(
  own: LineageNote,
  peer: LineageNote,
): Exclude<Relation, 'empty' | 'resident' | 'clone'> {
  if (isOfEnsemble(peer, own.clusterId)) return 'member';
  const theirs = findAncestor(peer.ancestors, own.clusterId);
  const ours = findAncestor(own.ancestors, peer.clusterId);
  // The operator has chosen each of two siblings, and the later choice holds.
  if (theirs && ours)
    return (theirs.choice?.timeMs ?? 0) > (ours.choice?.timeMs ?? 0) ? 'successor' : 'ancestor';
  if (theirs || ours) return theirs ? 'successor' : 'ancestor';
  const isSibling = own.ancestors.some(({ clusterId }) => findAncestor(peer.ancestors, clusterId));
  return isSibling ? 'sibling' : 'unrelated';
}

/**
 * Of siblings, only one with a higher rank than all others serves. It must hold a quorum of its
 * listed voters. If their files differ and both do, several voters outrank one. Next comes the one
 * at its ancestor's addresses, because the other may be a staging copy that a stale DNS record
 * leads to, and then the one that holds more.
 */
export function siblingRank(
  held: { readonly voters: number; readonly isQuorum: boolean },
  [parent]: readonly Ancestor[],
  listed: readonly string[],
): number {
  if (!held.isQuorum) return 0;
  const isInPlace = parent?.addresses?.some((one) => listed.includes(one)) === true;
  return (2 * Number(held.voters > 1) + Number(isInPlace)) * SERVERS_MAX + held.voters;
}

export function hasQuorum({ hasLeader, details }: LineageNote): boolean {
  return hasLeader || details?.hasQuorum === true;
}
