/** What one member of an ensemble has decided and logged, over all its processes. */
export interface MemberRecord {
  readonly server: { readonly name: string };
  readonly decided: { readonly slot: number; readonly hash: string }[];
  readonly errors: string[];
}

export function checkConflicts(members: readonly MemberRecord[]): string[] {
  const agreed = new Map<number, string>();
  for (const { server, decided } of members.filter(({ errors }) => errors.length === 0)) {
    for (const { slot, hash } of decided) {
      if ((agreed.get(slot) ?? hash) !== hash) {
        return [`${server.name} has another value for slot ${slot}, and logged no error`];
      }
      agreed.set(slot, hash);
    }
  }
  return [];
}
