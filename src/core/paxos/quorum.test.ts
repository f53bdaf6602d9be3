import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { canServe, type QuorumSpec, Quorums, type Voter } from './quorum.ts';

function voters(count: number): Voter[] {
  return Array.from({ length: count }, (_, i) => ({ id: i + 1, weight: 1, group: 0 }));
}

function sized(count: number, electionSize = 0, writeSize = 0): QuorumSpec {
  return { voters: voters(count), electionSize, writeSize, hierarchical: false };
}

/** [group, weight] of the voters 1, 2, 3... */
function grouped(...members: readonly (readonly [number, number])[]): QuorumSpec {
  const list = members.map(([group, weight], i) => ({ id: i + 1, weight, group }));
  return { voters: list, electionSize: 0, writeSize: 0, hierarchical: true };
}

function subsets(spec: QuorumSpec): Set<number>[] {
  const ids = spec.voters.map((voter) => voter.id);
  return Array.from(
    { length: 2 ** ids.length },
    (_, bits) => new Set(ids.filter((_id, i) => ((bits >> i) & 1) === 1)),
  );
}

function intersect(a: ReadonlySet<number>, b: ReadonlySet<number>): boolean {
  return [...a].some((id) => b.has(id));
}

/** Both kinds of quorum exist, and each of one kind meets each of the other. */
function isSound(spec: QuorumSpec): boolean {
  const quorums = new Quorums(spec);
  const election = subsets(spec).filter((ids) => quorums.isElectionQuorum(ids));
  const write = subsets(spec).filter((ids) => quorums.isWriteQuorum(ids));
  return (
    election.length > 0 &&
    write.length > 0 &&
    election.every((a) => write.every((b) => intersect(a, b)))
  );
}

const anySized = fc
  .tuple(fc.integer({ min: 1, max: 7 }), fc.integer({ min: 0, max: 8 }), fc.nat({ max: 8 }))
  .map(([count, election, write]) => sized(count, election, write));

const anyGrouped = fc
  .array(fc.tuple(fc.nat({ max: 3 }), fc.nat({ max: 4 })), { minLength: 1, maxLength: 7 })
  .map((members) => grouped(...members));

describe('quorums', () => {
  it('report the highest slot that a whole write quorum has reached', () => {
    fc.assert(
      fc.property(
        fc.oneof(anySized, anyGrouped),
        fc.array(fc.nat({ max: 9 }), { minLength: 7, maxLength: 7 }),
        (spec, slots) => {
          const quorums = new Quorums(spec);
          const slotOf = (id: number): number => slots[id - 1] as number;
          const isWritten = (slot: number): boolean =>
            quorums.isWriteQuorum(
              new Set(spec.voters.map(({ id }) => id).filter((id) => slotOf(id) >= slot)),
            );
          const written = [9, 8, 7, 6, 5, 4, 3, 2, 1].find(isWritten) ?? 0;
          expect(quorums.highestWritten(slotOf)).toBe(written);
        },
      ),
    );
  });

  it('are majorities unless the configuration says otherwise', () => {
    const three = new Quorums(sized(3));
    expect(three.isElectionQuorum(new Set([1]))).toBe(false);
    expect(three.isWriteQuorum(new Set([1, 3]))).toBe(true);
    const four = new Quorums(sized(4));
    expect(four.isWriteQuorum(new Set([1, 2]))).toBe(false);
    expect(four.isElectionQuorum(new Set([1, 2, 4]))).toBe(true);
    expect(new Quorums(sized(1)).isWriteQuorum(new Set([1]))).toBe(true);
  });

  it('count voters only', () => {
    const quorums = new Quorums(sized(3));
    expect(quorums.isWriteQuorum(new Set([1, 4, 5, 6]))).toBe(false);
  });

  it('have the sizes that the configuration gives', () => {
    const quorums = new Quorums(sized(5, 4, 2));
    expect(quorums.check()).toBeNull();
    expect(quorums.isWriteQuorum(new Set([2, 5]))).toBe(true);
    expect(quorums.isElectionQuorum(new Set([1, 2, 5]))).toBe(false);
    expect(quorums.isElectionQuorum(new Set([1, 2, 3, 5]))).toBe(true);
  });

  it('are refused when an election quorum could miss a write quorum', () => {
    expect(new Quorums(sized(5, 0, 2)).check()).toContain('may not intersect among 5 voters');
    expect(new Quorums(sized(4, 2, 2)).check()).toContain('may not intersect among 4 voters');
  });

  it('are refused when no quorum can form', () => {
    expect(new Quorums(sized(3, 4, 1)).check()).toContain('4 of 3 voters');
    expect(new Quorums(sized(0)).check()).toContain('no voter');
    expect(new Quorums(grouped([1, 0], [2, 0])).check()).toContain('no group has any weight');
    const negative = grouped([1, 1], [1, -1], [1, 3]);
    expect(new Quorums(negative).check()).toContain('not a whole number');
  });

  it('are refused when one voter would count twice', () => {
    const one = { id: 1, weight: 1, group: 0 };
    const spec = { ...sized(0), voters: [one, one, { ...one, id: 2 }] };
    expect(new Quorums(spec).check()).toContain('one id');
  });

  it('do not take sizes and groups together', () => {
    const spec = { ...grouped([1, 1], [1, 1], [1, 1]), writeSize: 2 };
    expect(new Quorums(spec).check()).toContain('cannot be combined with groups');
  });

  it('intersect if and only if the check passes', () => {
    fc.assert(
      fc.property(fc.oneof(anySized, anyGrouped), (spec) => {
        expect(new Quorums(spec).check() === null).toBe(isSound(spec));
      }),
      { numRuns: 300 },
    );
  });

  it('stay quorums when a voter joins in', () => {
    fc.assert(
      fc.property(fc.oneof(anySized, anyGrouped), fc.integer({ min: 1, max: 7 }), (spec, id) => {
        const quorums = new Quorums(spec);
        for (const ids of subsets(spec)) {
          const more = new Set([...ids, id]);
          expect(quorums.isWriteQuorum(ids) && !quorums.isWriteQuorum(more)).toBe(false);
          expect(quorums.isElectionQuorum(ids) && !quorums.isElectionQuorum(more)).toBe(false);
        }
      }),
    );
  });
});

describe('groups', () => {
  /** ZooKeeper's example: three groups of three, of which two decide by two each. */
  const nine = grouped(
    ...([1, 1, 1, 2, 2, 2, 3, 3, 3] as const).map((group) => [group, 1] as const),
  );

  it('decide by a majority of groups, each by a majority of its weight', () => {
    const quorums = new Quorums(nine);
    expect(quorums.isWriteQuorum(new Set([1, 2, 4, 5]))).toBe(true);
    expect(quorums.isWriteQuorum(new Set([1, 4, 7, 2]))).toBe(false);
    expect(quorums.isElectionQuorum(new Set([1, 2, 3, 4, 7]))).toBe(false);
  });

  it('of weight 0 take no part', () => {
    const quorums = new Quorums(grouped([1, 1], [1, 1], [1, 1], [2, 0], [3, 0]));
    expect(quorums.check()).toBeNull();
    expect(quorums.isWriteQuorum(new Set([1, 3]))).toBe(true);
    expect(quorums.isWriteQuorum(new Set([1, 4, 5]))).toBe(false);
  });

  it('need more than half of an even weight', () => {
    const quorums = new Quorums(grouped([1, 2], [1, 1], [1, 1]));
    expect(quorums.isWriteQuorum(new Set([1]))).toBe(false);
    expect(quorums.isWriteQuorum(new Set([2, 3]))).toBe(false);
    expect(quorums.isWriteQuorum(new Set([1, 2]))).toBe(true);
  });

  it('agree with a direct count', () => {
    fc.assert(
      fc.property(anyGrouped, (spec) => {
        const quorums = new Quorums(spec);
        const groups = [...new Set(spec.voters.map((voter) => voter.group))];
        const sum = (list: readonly Voter[]) => list.reduce((total, v) => total + v.weight, 0);
        const members = (group: number) => spec.voters.filter((v) => v.group === group);
        const taking = groups.filter((group) => sum(members(group)) > 0);
        for (const ids of subsets(spec)) {
          const won = taking.filter(
            (group) => sum(members(group).filter((v) => ids.has(v.id))) > sum(members(group)) / 2,
          );
          expect(quorums.isWriteQuorum(ids)).toBe(won.length > taking.length / 2);
          expect(quorums.isElectionQuorum(ids)).toBe(won.length > taking.length / 2);
        }
      }),
    );
  });
});

it.each([
  ['2 of 3', sized(3), true],
  ['2 of 4', sized(4, 2, 3), false],
  ['groups', grouped([1, 1], [1, 1], [2, 1]), true],
])('election quorums overlap only if they are majorities: %s', (_, spec, overlap) => {
  expect(new Quorums(spec).electionsOverlap).toBe(overlap);
});

it.each([
  ['a fraction of a weight', grouped([1, 0.5]), 'a weight is not a whole number'],
  ['groups and an election size', { ...grouped([1, 1]), electionSize: 1 }, 'cannot be combined'],
  ['a fraction of a voter', sized(3, 2.5), 'not a valid quorum size'],
  ['a negative size', sized(3, -1), 'not a valid quorum size'],
])('quorums with %s are refused for that reason', (_, spec, reason) => {
  expect(new Quorums(spec).check()).toContain(reason);
});

it.each([
  [4, 2],
  [2, 4],
])('with quorums of %i and %i, only the larger one can serve', (electionSize, writeSize) => {
  expect(canServe(sized(5, electionSize, writeSize), [1, 2, 3])).toBe(false);
  expect(canServe(sized(5, electionSize, writeSize), [1, 2, 3, 4])).toBe(true);
});
