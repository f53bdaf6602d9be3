import { isSameAcl } from './acl.ts';
import { compareNatural } from './order.ts';
import { mapPaced } from './pace.ts';
import { rebase } from './paths.ts';
import { isSameData, type Subtree } from './read.ts';
import type { Znode } from './tree.ts';

export interface Difference {
  /** Relative to the roots, which are `/`. */
  readonly path: string;
  /** Null if that side lacks the znode. */
  readonly left: Znode | null;
  readonly right: Znode | null;
  /** What differs if both have it. ACLs are compared only if both sides include them. */
  readonly fields: readonly ('data' | 'acl' | 'ephemeral')[];
}

/**
 * The znodes that differ. Both sides and the result are in natural order. Versions and times are
 * not compared.
 */
export function diffSubtrees(a: Subtree, b: Subtree): Promise<Difference[]> {
  return mapPaced(paired(a, b), (pair) => {
    const { left, right } = pair;
    const fields = left && right ? differingFields(left, right) : [];
    return left && right && fields.length === 0 ? null : { path: pair.path, left, right, fields };
  });
}

function* paired(a: Subtree, b: Subtree): Generator<Omit<Difference, 'fields'>, void> {
  for (let i = 0, j = 0; i < a.znodes.length || j < b.znodes.length; ) {
    const left = a.znodes[i] ?? null;
    const right = b.znodes[j] ?? null;
    const leftPath = left ? rebase(left.path, a.root, '/') : '';
    const rightPath = right ? rebase(right.path, b.root, '/') : '';
    if (leftPath === rightPath) {
      yield { path: leftPath, left, right };
      i++;
      j++;
    } else if (left && (!right || compareNatural(leftPath, rightPath) < 0)) {
      yield { path: leftPath, left, right: null };
      i++;
    } else {
      yield { path: rightPath, left: null, right };
      j++;
    }
  }
}

export function differingFields(left: Znode, right: Znode): Difference['fields'] {
  const fields: Difference['fields'][number][] = [];
  if (!isSameData(left.data, right.data)) fields.push('data');
  if (left.acl && right.acl && !isSameAcl(left.acl, right.acl)) fields.push('acl');
  if (left.isEphemeral !== right.isEphemeral) fields.push('ephemeral');
  return fields;
}
