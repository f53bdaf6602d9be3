import type { Stat } from '../protocol/records.ts';
import type { Acl } from './acl.ts';
import { isRedacted } from './digest.ts';
import { hasCode, RAISE_HEAP, SubtreeError, unless } from './errors.ts';
import { compareNatural } from './order.ts';
import { checkPath, childPath, isReserved } from './paths.ts';
import { type StepOptions, Steps } from './steps.ts';
import type { Data, Lifetime, Tree } from './tree.ts';

/** Estimates for a znode, its counterpart and their plan. Data is off the heap. */
export const ZNODE_HEAP_BYTES = 1_300;
const LISTED_HEAP_BYTES = 500;
const ACL_ENTRY_HEAP_BYTES = 200;
/** Source and destination, with two bytes per character. */
const PATH_COPIES = 4;

export interface Znode {
  readonly path: string;
  readonly data: Data;
  /** Null if ACLs are left out. */
  readonly acl: Acl | null;
  readonly isEphemeral: boolean;
  readonly lifetime?: Lifetime | undefined;
}

export interface LiveZnode extends Znode {
  readonly stat: Stat;
}

/** A znode and its descendants. `znodes` starts with the root, and lists parents before children. */
export interface Subtree<Z = Znode> {
  readonly root: string;
  readonly znodes: readonly Z[];
}

export interface ListOptions extends StepOptions {
  /** Fails with `tooLarge` beyond this many znodes. */
  readonly znodesMax?: number | undefined;
  /** Fails with `tooLarge` if the operation would need more heap than this. */
  readonly heapBytesMax?: number | undefined;
}

export interface ReadOptions extends ListOptions {
  /** Fails with `tooLarge` beyond this much data. */
  readonly bytesMax?: number | undefined;
  /** False leaves ACLs out. */
  readonly acl?: boolean | undefined;
}

export interface Listed {
  readonly path: string;
  readonly acl: Acl;
  readonly stat: Stat;
}

/**
 * Lists a subtree level by level, without `/zookeeper` unless it is the root. This is not a
 * snapshot: it skips znodes that are deleted meanwhile. An unreadable znode fails it.
 */
export function listSubtree(tree: Tree, root: string, options: ListOptions): Promise<Listed[]> {
  const visit = async (path: string): Promise<Listed> => ({ path, ...(await tree.getAcl(path)) });
  return walk(tree, root, options, LISTED_HEAP_BYTES, visit);
}

/** Reads the data and ACLs of what `listSubtree` lists, in natural order. */
export async function readSubtree(
  tree: Tree,
  root: string,
  options: ReadOptions = {},
): Promise<Subtree<LiveZnode>> {
  const { bytesMax = Number.POSITIVE_INFINITY, acl = true } = options;
  let bytes = 0;
  const znodes = await walk(tree, root, options, ZNODE_HEAP_BYTES, async (path) => {
    const znode = await readZnode(tree, path, acl);
    if (znode.acl?.some(isRedacted)) {
      const message = `the ACL of ${path} hides its password hashes from this user; authenticate with the admin permission, or leave ACLs out`;
      throw new SubtreeError('noAuth', message);
    }
    bytes += znode.stat.dataLength;
    if (bytes > bytesMax) {
      throw new SubtreeError('tooLarge', `${root} has more than ${bytesMax} bytes of data`);
    }
    return znode;
  });
  return { root, znodes: znodes.sort((a, b) => compareNatural(a.path, b.path)) };
}

export async function readZnode(tree: Tree, path: string, withAcl: boolean): Promise<LiveZnode> {
  const [{ data, stat }, access] = await Promise.all([
    tree.getData(path),
    withAcl ? tree.getAcl(path) : null,
  ]);
  // The stat is the older one, so a change between the two reads fails a later version check.
  return { path, data, acl: access?.acl ?? null, isEphemeral: stat.ephemeralOwner !== 0n, stat };
}

/** Null if the znode does not exist. */
export function findZnode(tree: Tree, path: string, withAcl: boolean): Promise<LiveZnode | null> {
  return unless(readZnode(tree, path, withAcl), 'noNode');
}

/** No data and empty data count as the same, because many clients cannot tell them apart. */
export function isSameData(a: Data, b: Data): boolean {
  return a === null || b === null ? !(a?.length || b?.length) : Buffer.compare(a, b) === 0;
}

function heapBytesOf(acl: Acl | null): number {
  return (acl ?? []).reduce((sum, { id }) => sum + ACL_ENTRY_HEAP_BYTES + 2 * id.length, 0);
}

async function walk<T extends { readonly stat: Stat; readonly acl: Acl | null }>(
  tree: Tree,
  root: string,
  options: ListOptions,
  bytesEach: number,
  visit: (path: string) => Promise<T>,
): Promise<T[]> {
  const { znodesMax = Number.POSITIVE_INFINITY, heapBytesMax = Number.POSITIVE_INFINITY } = options;
  checkPath(root);
  await tree.sync();
  const steps = new Steps(options, 'read', null);
  const found: T[] = [];
  let known = 1;
  let heapBytes = 0;
  const charge = (bytes: number): void => {
    heapBytes += bytes;
    if (heapBytes <= heapBytesMax) return;
    throw new SubtreeError(
      'tooLarge',
      `${root} is too large; take smaller subtrees, or ${RAISE_HEAP}`,
    );
  };
  for (let level = [root]; level.length > 0; ) {
    const next: string[] = [];
    await steps.each(level, async (path) => {
      if (path !== root && isReserved(tree, path) && !isReserved(tree, root)) return;
      try {
        const znode = await visit(path);
        const { numChildren } = znode.stat;
        known += numChildren;
        if (known > znodesMax) {
          throw new SubtreeError('tooLarge', `${root} has more than ${znodesMax} znodes`);
        }
        charge(numChildren * (bytesEach + PATH_COPIES * path.length) + heapBytesOf(znode.acl));
        const children = numChildren === 0 ? [] : (await tree.getChildren(path)).children;
        charge(PATH_COPIES * children.reduce((sum, name) => sum + name.length, 0));
        found.push(znode);
        for (const name of children) next.push(childPath(path, name));
      } catch (error) {
        if (path === root || !hasCode(error, 'noNode')) throw error;
      }
    });
    level = next;
  }
  return found;
}
