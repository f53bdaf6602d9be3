/** The voters and the quorum sizes. */
export interface QuorumSpec {
  readonly voters: readonly Voter[];
  /** How many promises elect a leader, how many acceptances choose an entry; 0: a majority. */
  readonly electionSize: number;
  readonly writeSize: number;
  /** Groups and weights decide instead of sizes (ZooKeeper's QuorumHierarchical). */
  readonly hierarchical: boolean;
}

export interface Voter {
  readonly id: number;
  readonly weight: number;
  readonly group: number;
}

/**
 * Quorum arithmetic. A chosen entry survives because every election quorum intersects every write
 * quorum (Flexible Paxos). Two quorums of the same kind need not intersect.
 */
export class Quorums {
  readonly spec: QuorumSpec;
  private readonly electionSize: number;
  private readonly writeSize: number;
  /** The weight of each group that has any. */
  private readonly groups: ReadonlyMap<number, number>;
  /** Scratch space of `highestWritten`, in descending order. */
  private readonly reached: number[] = [];

  constructor(spec: QuorumSpec) {
    const majority = Math.floor(spec.voters.length / 2) + 1;
    this.spec = spec;
    this.electionSize = spec.electionSize === 0 ? majority : spec.electionSize;
    this.writeSize = spec.writeSize === 0 ? majority : spec.writeSize;
    this.groups = groupWeights(spec);
  }

  /** True if any two election quorums share a voter. */
  get electionsOverlap(): boolean {
    return this.spec.hierarchical || 2 * this.electionSize > this.spec.voters.length;
  }

  /** Ids of non-voters are ignored. */
  isElectionQuorum(ids: ReadonlySet<number>): boolean {
    return this.decides(ids, this.electionSize);
  }

  isWriteQuorum(ids: ReadonlySet<number>): boolean {
    return this.decides(ids, this.writeSize);
  }

  /**
   * The highest number that a write quorum has reached, given each voter's number. It runs for
   * every acknowledgement, so it does not allocate unless the quorums are hierarchical.
   */
  highestWritten(reachedBy: (id: number) => number): number {
    const { reached, spec } = this;
    const { voters } = spec;
    // Insertion sort, because there are few voters.
    for (let i = 0; i < voters.length; i++) {
      const number = reachedBy((voters[i] as Voter).id);
      let at = i;
      for (; at > 0 && (reached[at - 1] as number) < number; at--) {
        reached[at] = reached[at - 1] as number;
      }
      reached[at] = number;
    }
    if (!spec.hierarchical) return reached[this.writeSize - 1] ?? 0;
    const isReached = (number: number): boolean =>
      this.decidesByGroups(
        new Set(voters.filter(({ id }) => reachedBy(id) >= number).map(({ id }) => id)),
      );
    return reached.find(isReached) ?? 0;
  }

  /** Returns why no quorum can form or why quorums may not intersect; null if they are valid. */
  check(): string | null {
    const { voters, hierarchical } = this.spec;
    if (voters.length === 0) return 'there is no voter';
    if (new Set(voters.map((voter) => voter.id)).size < voters.length) {
      return 'two voters have one id';
    }
    return hierarchical ? this.checkGroups() : this.checkSizes();
  }

  private checkGroups(): string | null {
    const { voters, electionSize, writeSize } = this.spec;
    if (voters.some(({ weight }) => !Number.isSafeInteger(weight) || weight < 0)) {
      return 'a weight is not a whole number from 0';
    }
    if (electionSize !== 0 || writeSize !== 0) return 'quorum sizes cannot be combined with groups';
    return this.groups.size === 0 ? 'no group has any weight' : null;
  }

  private checkSizes(): string | null {
    const count = this.spec.voters.length;
    for (const size of [this.electionSize, this.writeSize]) {
      if (!Number.isSafeInteger(size) || size < 1 || size > count) {
        return `${size} of ${count} voters is not a valid quorum size`;
      }
    }
    if (this.electionSize + this.writeSize > count) return null;
    return (
      `election quorum ${this.electionSize} and write quorum ${this.writeSize} ` +
      `may not intersect among ${count} voters`
    );
  }

  private decides(ids: ReadonlySet<number>, size: number): boolean {
    if (this.spec.hierarchical) return this.decidesByGroups(ids);
    let count = 0;
    for (const voter of this.spec.voters) if (ids.has(voter.id)) count++;
    return count >= size;
  }

  /**
   * A majority of the groups, each by a majority of its weight. Any two quorums share a group, and
   * in it, being majorities, a voter of positive weight.
   */
  private decidesByGroups(ids: ReadonlySet<number>): boolean {
    let decided = 0;
    for (const [group, total] of this.groups) {
      let weight = 0;
      for (const voter of this.spec.voters) {
        if (voter.group === group && ids.has(voter.id)) weight += voter.weight;
      }
      if (weight * 2 > total) decided++;
    }
    return decided * 2 > this.groups.size;
  }
}

/** A group of weight 0, such as a read-only site, is ignored, as in ZooKeeper. */
function groupWeights(spec: QuorumSpec): ReadonlyMap<number, number> {
  const weights = new Map<number, number>();
  if (!spec.hierarchical) return weights;
  for (const { group, weight } of spec.voters) {
    if (weight > 0) weights.set(group, (weights.get(group) ?? 0) + weight);
  }
  return weights;
}

/** Whether these voters can both elect a leader and decide writes. */
export function canServe(spec: QuorumSpec, ids: Iterable<number>): boolean {
  const quorums = new Quorums(spec);
  const present = new Set(ids);
  return quorums.isElectionQuorum(present) && quorums.isWriteQuorum(present);
}
