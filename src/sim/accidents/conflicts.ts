/** What one member of an ensemble has done, over all its processes. */
export interface MemberRecord {
  readonly name: string;
  /** The snapshot from which it first started. The volume may have no entry after it. */
  readonly first: { readonly slot: number; readonly hash: string } | null;
  readonly decided: readonly { readonly slot: number; readonly hash: string }[];
  /** It has logged the error that it sets a conflicting history aside. */
  readonly hasReported: boolean;
  /** Its disk has a log that was set aside. */
  readonly hasKeptLog: boolean;
}

/**
 * Conflicting history is reported and kept. The members that reported nothing have decided one
 * value per slot. Each member that did report had another value, and still has its old log.
 */
export function checkConflicts(members: readonly MemberRecord[]): string[] {
  const agreed = new Map<number, string>();
  for (const { name, decided } of members.filter(({ hasReported }) => !hasReported)) {
    for (const { slot, hash } of decided) {
      if ((agreed.get(slot) ?? hash) !== hash) {
        return [`${name} has another value for slot ${slot}, and reported no conflict`];
      }
      agreed.set(slot, hash);
    }
  }
  const lastSlot = [...agreed.keys()].reduce((a, b) => Math.max(a, b), 0);
  return members
    .filter(({ hasReported }) => hasReported)
    .flatMap(({ name, first, decided, hasKeptLog }) => {
      if (!hasKeptLog) return [`${name} has lost its conflicting log`];
      const isComparable = first !== null && (agreed.has(first.slot) || first.slot > lastSlot);
      const known = isComparable ? [first, ...decided] : decided;
      const agrees = known.every(({ slot, hash }) => agreed.get(slot) === hash);
      return agrees ? [`${name} set aside a history that does not conflict`] : [];
    });
}
