/** What `cp --follow` checks and shows before it writes to its destination. */

import { isWithin } from '../../common/base/path.ts';
import { printable } from '../../common/base/printable.ts';
import type { CheckedPlan } from '../../common/subtree/check.ts';
import { somePaths } from '../../common/subtree/paths.ts';
import type { LiveZnode } from '../../common/subtree/tree.ts';
import { confirm } from '../connection/operator.ts';
import { CommandError } from '../exit-code.ts';
import { count } from './format.ts';
import type { Run } from './run.ts';

/** The question must stay on the screen. */
const ASKED_SUBTREES_MAX = 20;

export function checkDestination(
  existing: readonly LiveZnode[],
  overwrites: boolean,
  finishing: string,
): void {
  const isInUse = existing.length > 1 || (existing[0]?.stat.dataLength ?? 0) > 0;
  if (isInUse && !overwrites)
    throw new CommandError(
      `${existing[0]?.path} is not empty; the destination is the new path of the root. If that is right, --overwrite makes it equal to the source and deletes what the source lacks; add --dry-run to see that first. If an interrupted run has written it, continue with ${finishing}`,
      { code: 'nodeExists' },
    );
  const held = existing.filter(({ isEphemeral }) => isEphemeral).map(({ path }) => path);
  if (held.length > 0)
    throw new CommandError(
      `the destination is in use: it has the ephemeral znodes ${somePaths(held)}`,
      { code: 'hasEphemerals' },
    );
}

/** Each subtree with its size. Each path comes right before its descendants. */
export function subtreeTexts(paths: readonly string[]): string[] {
  const tops: { path: string; size: number }[] = [];
  for (const path of paths) {
    const last = tops.at(-1);
    if (last !== undefined && isWithin(path, last.path)) last.size++;
    else tops.push({ path, size: 1 });
  }
  return tops.map(({ path, size }) => `${path} (${count(size, 'znode')})`);
}

/** On a terminal, throws unless the user agrees. */
export async function confirmDeletion(
  { terminal, stdin, output, sessions }: Run,
  plan: CheckedPlan,
): Promise<void> {
  const { surplus } = plan.report;
  const isInShell = sessions.isBorrowed && output.isTerminal;
  if (surplus.length === 0 || !(stdin.isTTY || isInShell)) return;
  const texts = subtreeTexts(surplus);
  const shown = texts.slice(0, ASKED_SUBTREES_MAX).map(printable);
  if (texts.length > shown.length)
    shown.push(`and ${texts.length - shown.length} more, which --dry-run lists`);
  terminal.err(`The source lacks these subtrees of ${printable(plan.root)}:\n`);
  for (const text of shown) terminal.err(`  ${text}\n`);
  // The shell keeps standard input for itself.
  if (isInShell) throw new CommandError('nothing was written; add --yes to delete them');
  await confirm(`Delete ${count(surplus.length, 'znode')}?`, terminal, stdin);
}
