/** The voters with which one voter exchanges votes (`AdmissionStatus.votesWith`). */
export interface VoteLinks {
  readonly id: number;
  /** If the server does not report it, its links count unless the other end denies them. */
  readonly votesWith?: readonly number[] | undefined;
}

/** Two voters that may follow the same leader, but of which neither can elect the other. */
export type BrokenLink = readonly [number, number];

const LINKS_NAMED_MAX = 5;

export function brokenLinks(
  voters: readonly number[],
  reports: readonly VoteLinks[],
): BrokenLink[] {
  const links = new Map(reports.map(({ id, votesWith }) => [id, votesWith]));
  const lacks = (id: number, peer: number): boolean => links.get(id)?.includes(peer) === false;
  return voters.flatMap((a, i) =>
    voters
      .slice(i + 1)
      .filter((b) => lacks(a, b) || lacks(b, a))
      .map((b): BrokenLink => [a, b]),
  );
}

/**
 * For each voter, the voters that it can lead, including itself. Followers need no link to each
 * other, so a leader can be elected if any of these lists is a quorum.
 */
export function electorates(voters: readonly number[], broken: readonly BrokenLink[]): number[][] {
  return voters.map((candidate) => {
    const unlinked = new Set(broken.filter((link) => link.includes(candidate)).flat());
    return voters.filter((id) => id === candidate || !unlinked.has(id));
  });
}

/** True also for a server that has not answered, because its peers may still reach it. */
export function isVoting(id: number, reports: readonly VoteLinks[]): boolean {
  return reports.some(({ votesWith }) => votesWith?.includes(id));
}

export function brokenLinksText(broken: readonly BrokenLink[]): string {
  const named = broken.slice(0, LINKS_NAMED_MAX).map(([a, b]) => `${a} and ${b}`);
  const more = broken.length > named.length ? ', and others' : '';
  return `servers ${named.join(', ')}${more} do not exchange votes`;
}
