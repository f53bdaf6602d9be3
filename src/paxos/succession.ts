import { isVoter } from './configuration.ts';
import type { Core } from './core.ts';
import type { Progress } from './progress.ts';

/** A voter that could take over from the leader. */
export interface Successor {
  readonly id: number;
  /** It acknowledges entries within half an election timeout. */
  readonly keepsUp: boolean;
}

/**
 * The voters among the leader's responsive `peers`, best first: those that keep up, then by rank,
 * then by the length of their log.
 */
export function successorsAmong(
  peers: readonly Progress[],
  core: Core,
  ranks: ReadonlyMap<number, number>,
): Successor[] {
  const rankOf = (id: number): number => ranks.get(id) ?? 0;
  const keepsUp = ({ lagTicks, isDamaged }: Progress): boolean =>
    !isDamaged && lagTicks < core.options.electionTicks / 2;
  return peers
    .filter(
      ({ id, isCounted, isSynced }) => isCounted && isSynced && isVoter(core.configuration, id),
    )
    .sort(
      (a, b) =>
        Number(keepsUp(b)) - Number(keepsUp(a)) || rankOf(b.id) - rankOf(a.id) || b.match - a.match,
    )
    .map((peer) => ({ id: peer.id, keepsUp: keepsUp(peer) }));
}
