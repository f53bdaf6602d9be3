import { type Edit, edit } from '../bugs/bug.ts';

const PLAN = 'server/cluster/lineage/service-plan.ts';

/**
 * Switches each rule of `spec/lineage.pml` off in the source text. The rules are expressions in pure
 * functions, which a test cannot replace. `OFF` is true while the rule is switched off.
 */
const EDITS: Readonly<Record<string, readonly Edit[]>> = {
  SUCCESSOR_HOLDS: [edit(PLAN, 'return hasLeader ? begins', 'return hasLeader && !OFF ? begins')],
  HOLD_EXPIRES: [edit(PLAN, 'return hold.isNamed', 'return OFF || hold.isNamed')],
  HOLD_ENDS_WITH_RIVAL: [
    edit(PLAN, "=== null) return 'ends'", "=== null) return OFF ? 'stays' : 'ends'"),
  ],
  HELD_HOLDS_NOBODY: [edit(PLAN, 'if (heldBy.some(', 'if (!OFF && heldBy.some(')],
  SUCCESSOR_HAS_FORMED: [edit(PLAN, 'return hasFormed', 'return OFF || hasFormed')],
  RECOVER_COUNTS: [edit(PLAN, 'reply.isRecovering', '!OFF && reply.isRecovering')],
  ONLY_WITHOUT_LEADER: [
    edit(
      PLAN,
      '&& isLeaderless(facts)',
      '&& (OFF ? !facts.summary.hasLeader : isLeaderless(facts))',
    ),
  ],
  TIE_BREAK: [edit('server/cluster/lineage/relatives.ts', 'idOf(a) >', '!OFF && idOf(a) >')],
  KEEPS_LATER_WRITES: [
    edit('server/cluster/lineage/later-writes.ts', '? null : why', '&& !OFF ? null : why'),
  ],
  COMPARES_AGAIN: [edit('server/cluster/lineage/driver.ts', '!isDue()', '!OFF && !isDue()')],
  SERVING_KEEPS_DATA: [edit(PLAN, "'successor' || !isListed", "'successor' || !(isListed || OFF)")],
  LEADER_KEEPS_DATA: [edit(PLAN, '=> isNamed ||', '=> OFF || isNamed ||')],
  ORDER_NEEDS_NAME: [
    edit(PLAN, 'isRelative && one.isNamed', 'isRelative && (OFF || one.isNamed)'),
    edit('server/runtime/operator/resolve.ts', '!isNamed ||', '!(isNamed || OFF) ||'),
  ],
};

/** The edits of one build in which the global `ruleOff` names the rule to switch off. */
export const SWITCHES: readonly Edit[] = [
  ...Object.entries(EDITS).flatMap(([rule, edits]) =>
    edits.map((one) => ({
      ...one,
      replace: one.replace.replace('OFF', `(globalThis.ruleOff === '${rule}')`),
    })),
  ),
  // The checks would end a replay before the harm is done.
  edit('server/cluster/lineage/driver.ts', 'if (CHECKS) ', 'if (!globalThis.skipsChecks) '),
];
