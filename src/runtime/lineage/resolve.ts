import { type Ancestor, findAncestor, Succession } from '../../cluster/lineage/ancestor.ts';
import { isOfEnsemble, type LineageNote } from '../../cluster/lineage/note.ts';
import { hasQuorum } from '../../cluster/lineage/relatives.ts';
import { isClaimant, type Neighbor } from '../../cluster/lineage/service-plan.ts';
import { type Member, type Side, sideOf } from '../../cluster/lineage/sides.ts';
import { GENESIS_HASH } from '../../storage/record.ts';
import type { Lineage } from './lineage.ts';

export type Keep = 'old' | 'new' | 'this';
type OwnSide = 'old' | 'new' | 'sibling';

export function selfIn({ self, note }: Lineage): Member {
  const [own] = self.servers.find(({ id }) => id === self.serverId)?.addresses ?? [];
  const address = { host: own?.host ?? '', port: own?.quorumPort ?? 0 };
  return { serverId: self.serverId, address, reply: note };
}

/** This server's side first, then each other ensemble that answers. */
export function sidesOf(lineage: Lineage, side: OwnSide): Side[] {
  const rivals = rivalsOf(lineage, side);
  const groups = rivals.map(({ reply }) =>
    rivals.filter((one) => isOfEnsemble(one.reply, reply.clusterId)),
  );
  const name = { old: 'new', new: 'old', sibling: 'other' }[side];
  return [
    sideOf(side === 'sibling' ? 'this' : side, [
      selfIn(lineage),
      ...lineage.neighbors.answering('member'),
    ]),
    ...groups.filter((group, i) => group[0] === rivals[i]).map((group) => sideOf(name, group)),
  ];
}

function rivalsOf(lineage: Lineage, side: OwnSide): Neighbor[] {
  const { neighbors, plan } = lineage;
  if (plan.isClaimed) return neighbors.all.filter(isClaimant);
  return neighbors.answering(
    ({ old: 'successor', new: 'ancestor', sibling: 'sibling' } as const)[side],
  );
}

/** Carries out the operator's choice. Returns the reason if it cannot. */
export async function resolve(lineage: Lineage, side: OwnSide, keep: Keep): Promise<string | null> {
  const rivals = rivalsOf(lineage, side);
  const isOwn = keep === 'this' || keep === side;
  if (side === 'sibling' && !isOwn)
    return 'both ensembles were made from the same one, so neither is old or new; run "quoll resolve --keep this" on a server of the one to keep';
  // A released successor does not say whether it has a quorum before it has served.
  const isFit = ({ reply }: Neighbor) => hasQuorum(reply) || (side === 'old' && !reply.details);
  if (isOwn ? rivals.length > 0 && !hasQuorum(lineage.note) : !rivals.some(isFit))
    return `the ${keep === 'this' ? 'chosen' : keep} ensemble has no reachable quorum, so no server gives way to it; start its servers, or keep the other one`;
  if (side === 'old') return chooseFromOld(lineage, rivals, isOwn ? 'old' : 'new');
  const { ancestry } = lineage;
  if (lineage.plan.isClaimed) {
    if (isOwn)
      return 'this ensemble was not made from the other one; correct the server lines of that one, then restart this server';
    lineage.startOverSoon(lineage.abandon());
    return null;
  }
  // The next round tells the other members, and sets the data aside if it is given up.
  const recordOf = ({ reply }: Neighbor) =>
    findAncestor(ancestry.ancestors, reply.clusterId) ?? asAncestor(reply);
  const siblings = lineage.neighbors.all.filter(({ relation }) => relation === 'sibling');
  const losers = side === 'sibling' ? siblings : rivals;
  if (side === 'sibling' && losers.length === 0)
    return 'this server is not in contact with the other ensemble; run the command on a server that "quoll status" names';
  if (!isOwn) ancestry.choose(rivals.filter(isFit).map(recordOf), Succession.keptOld);
  else
    for (const one of [...ancestry.in(Succession.contested), ...losers.map(recordOf)])
      ancestry.choose([one], Succession.keptNew);
  if (isOwn) await ancestry.save();
  lineage.review();
  return null;
}

/** A sibling that is given up is recorded as an ancestor, so that it gives way like one. */
function asAncestor({ clusterId }: LineageNote): Ancestor {
  const start = { end: { slot: 0, hash: GENESIS_HASH }, decidedSlot: 0, position: null };
  return { ...start, clusterId: clusterId as Uint8Array, succession: Succession.served };
}

async function chooseFromOld(
  lineage: Lineage,
  rivals: readonly Neighbor[],
  keep: 'old' | 'new',
): Promise<string | null> {
  if (rivals.length === 0)
    return 'the new ensemble does not answer; start it, or if it is gone for good, restart the servers of this one';
  if (lineage.keeps !== null) return 'another "quoll resolve" is running on this server';
  const { clusterId } = lineage.note;
  const choice = keep === 'old' ? Succession.keptOld : Succession.keptNew;
  const earlier = rivals.map(
    ({ reply }) => findAncestor(reply.ancestors, clusterId)?.choice?.timeMs,
  );
  const knows = ({ ancestors }: LineageNote): boolean => {
    const record = findAncestor(ancestors, clusterId);
    // A server without this ancestor has given way already.
    if (record === undefined) return keep === 'old';
    return (
      record.succession === choice && (keep === 'old' || !earlier.includes(record.choice?.timeMs))
    );
  };
  const peers = lineage.neighbors.peersThatAre('successor');
  lineage.keeps = keep;
  const told = await Promise.all(peers.map((peer) => lineage.neighbors.tell(peer, knows)));
  lineage.keeps = null;
  if (told.includes(true)) return null;
  return 'the new ensemble did not confirm the choice, which it takes only from servers that it lists; run this command on one of its servers';
}
