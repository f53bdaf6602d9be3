import { hasCode, type SubtreeError, type SubtreeErrorCode } from './errors.ts';
import type { PlannedChange, TreeClient } from './tree.ts';

/** How a request that cannot succeed may fail although the server would accept its kind. */
const ENDS: readonly SubtreeErrorCode[] = [
  'nodeExists',
  'noNode',
  'badVersion',
  'notEmpty',
  'noChildrenForEphemerals',
  'quotaExceeded',
  'guarded',
  'noAuth',
];

/**
 * Lets the server judge changes without applying them: a multi that repeats a change always fails.
 * Returns the error if it has one of the codes.
 */
export function probe(
  tree: Pick<TreeClient, 'commit'>,
  changes: readonly PlannedChange[],
  ...codes: SubtreeErrorCode[]
): Promise<SubtreeError | null> {
  const judge = (error: unknown): SubtreeError | null => {
    if (!hasCode(error, ...codes, ...ENDS)) throw error;
    return codes.includes(error.code) ? error : null;
  };
  return tree.commit([...changes, ...changes.slice(-1)]).then(() => null, judge);
}
