/** The ancestors of a destination that a write creates, or that an interrupted one has created. */

import { ancestorPaths } from '../base/path.ts';
import type { GuardInfo } from '../protocol/exact.ts';
import { unless } from './errors.ts';
import { PhaseRunner } from './phase-runner.ts';
import { hasTemporaryEntry } from './temporary-acl.ts';
import type { LiveZnode, PlannedAcl, TreeClient, Znode } from './tree.ts';

/** An undo knows its stat and `czxid` at the earlier point. */
export type Ancestor = Znode & { readonly czxid?: number };

/**
 * `missing` starts at the top. Unknown ones get the ACL of the root, as with a recursive create.
 * `unclosed` still have the temporary ACL entry of an interrupted run. A user's own entry can look
 * the same, so the ancestor must have been created with the root, or during that run's guard.
 */
export async function planAncestors(
  tree: TreeClient,
  root: Znode,
  known: readonly Ancestor[],
  existing: LiveZnode | undefined,
  guard: GuardInfo | undefined,
): Promise<{ missing: Znode[]; unclosed: PlannedAcl[] }> {
  const ancestors = ancestorPaths(root.path).map((path): Ancestor => {
    const plain = { path, data: new Uint8Array(), acl: root.acl, isEphemeral: false };
    return known.find((one) => one.path === path) ?? plain;
  });
  const absent = new Set<Ancestor>();
  const unclosed: PlannedAcl[] = [];
  await new PhaseRunner({}, 'compare', null).each(ancestors, async (ancestor) => {
    const { path, acl, stat: earlier } = ancestor;
    const reading = unless(tree.getAcl(path), 'noAuth').then((reply) => ({ reply }));
    const current = (await unless(reading, 'noNode'))?.reply;
    if (current === undefined) absent.add(ancestor);
    if (!acl || !current || current.acl.length === acl.length) return;
    const { czxid, ctime, aversion } = current.stat;
    const isNew = earlier ? czxid !== ancestor.czxid : ctime >= (guard?.sinceMs ?? 0);
    const isOfRun = czxid === existing?.stat.czxid || (guard !== undefined && isNew);
    const isUnedited = aversion === 0 || aversion + 1 === earlier?.aversion;
    if (isOfRun && isUnedited && hasTemporaryEntry(current.acl, acl))
      unclosed.push({ path, acl, aversion });
  });
  return {
    missing: ancestors.slice(ancestors.findLastIndex((one) => !absent.has(one)) + 1),
    unclosed,
  };
}
