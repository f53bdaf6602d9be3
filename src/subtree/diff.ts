import { isSameAcl } from './acl.ts';
import { compareNatural } from './order.ts';
import { rebase } from './paths.ts';
import { isSameData, type Subtree, type Znode } from './read.ts';

export interface Difference {
  /** Relative to the roots, which are `/`. */
  readonly path: string;
  /** Null if that side lacks the znode. */
  readonly left: Znode | null;
  readonly right: Znode | null;
  /** What differs if both have it. ACLs are compared only if both sides include them. */
  readonly fields: readonly ('data' | 'acl' | 'ephemeral')[];
  /** What the reader should know besides. */
  readonly note?: string | undefined;
}

/** The znodes that differ, in natural order. Versions and times are not compared. */
export function diffSubtrees(a: Subtree, b: Subtree): Difference[] {
  const index = ({ root, znodes }: Subtree): Map<string, Znode> =>
    new Map(znodes.map((znode) => [rebase(znode.path, root, '/'), znode]));
  const lefts = index(a);
  const rights = index(b);
  const differences: Difference[] = [];
  for (const path of new Set([...lefts.keys(), ...rights.keys()])) {
    const left = lefts.get(path) ?? null;
    const right = rights.get(path) ?? null;
    const fields = left && right ? differingFields(left, right) : [];
    if (!left || !right || fields.length > 0) differences.push({ path, left, right, fields });
  }
  return differences.sort((x, y) => compareNatural(x.path, y.path));
}

function differingFields(left: Znode, right: Znode): Difference['fields'] {
  const fields: Difference['fields'][number][] = [];
  if (!isSameData(left.data, right.data)) fields.push('data');
  if (left.acl && right.acl && !isSameAcl(left.acl, right.acl)) fields.push('acl');
  if (left.isEphemeral !== right.isEphemeral) fields.push('ephemeral');
  return fields;
}
