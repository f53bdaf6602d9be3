import type { QuorumSpec, Voter } from '../../../core/paxos/quorum.ts';
import { type BrokenLink, electorates } from './vote-links.ts';

/**
 * How many more voters can fail in the worst case. Negative if `up` is not a quorum. N failures
 * leave a leader if N + 1 voters each have an electorate that survives N failures. With several
 * broken links, the ensemble may survive more. The `unready` voters run but acknowledge no write.
 * They still vote, so they can elect a leader that reaches too few of the others to commit.
 */
export function failureTolerance(
  spec: QuorumSpec,
  up: ReadonlySet<number>,
  broken: readonly BrokenLink[] = [],
  unready: readonly number[] = [],
): number {
  if (broken.length === 0) return quorumTolerance(spec, up);
  const voters = spec.voters.map(({ id }) => id).filter((id) => up.has(id));
  const toleranceOf = (ids: readonly number[]): number => quorumTolerance(spec, new Set(ids));
  const candidates = electorates(voters, broken);
  const tolerances = candidates.map(toleranceOf).sort((a, b) => b - a);
  const withLeader = tolerances.filter((tolerance, rank) => tolerance >= rank).length - 1;
  if (unready.length === 0) return withLeader;
  const electable = candidates.filter((ids) => toleranceOf([...ids, ...unready]) >= 0);
  return Math.min(withLeader, ...electable.map((ids) => Math.max(0, toleranceOf(ids))));
}

function quorumTolerance(spec: QuorumSpec, up: ReadonlySet<number>): number {
  const { voters } = spec;
  if (!spec.hierarchical) {
    const majority = Math.floor(voters.length / 2) + 1;
    const needed = Math.max(spec.electionSize || majority, spec.writeSize || majority);
    return voters.filter(({ id }) => up.has(id)).length - needed;
  }
  const groups = new Set(voters.filter(({ weight }) => weight > 0).map(({ group }) => group));
  const costs = [...groups]
    .map((group) =>
      failuresToLose(
        voters.filter((voter) => voter.group === group),
        up,
      ),
    )
    .sort((a, b) => a - b);
  return sum(costs.slice(0, Math.ceil(groups.size / 2))) - 1;
}

/** A group is lost soonest if its heaviest voters fail first. */
function failuresToLose(group: readonly Voter[], up: ReadonlySet<number>): number {
  const total = sum(group.map(({ weight }) => weight));
  const weights = group
    .filter(({ id }) => up.has(id))
    .map(({ weight }) => weight)
    .sort((a, b) => b - a);
  let failures = 0;
  while (2 * sum(weights.slice(failures)) > total) failures++;
  return failures;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
