import { type Acl, isSameAcl, OPEN_ACL } from './acl.ts';
import { lacksHash } from './digest.ts';
import { hasCode, SubtreeError, unless } from './errors.ts';
import { byLevel, checkPath, checkWritable, parentOf, rebase, somePaths } from './paths.ts';
import { findZnode, isSameData, type LiveZnode, type Subtree, type Znode } from './read.ts';
import { type StepOptions, Steps } from './steps.ts';
import { hasTemporaryEntry } from './temporary-acl.ts';
import { type Change, type Data, type Lifetime, requestBytes, type Tree } from './tree.ts';

export interface PlanOptions extends StepOptions {
  /**
   * What to do if the destination exists. Znodes that only the destination has always stay.
   * - `refuse`, the default: fail with `nodeExists`
   * - `merge`: add the missing znodes, but fail with `conflict` if an existing one differs
   * - `skip`: add the missing znodes, and keep those that differ
   * - `overwrite`: add the missing znodes, and replace the data and ACL of those that differ
   */
  readonly existing?: 'refuse' | 'merge' | 'skip' | 'overwrite' | undefined;
  /** The default is `skip`. `persist` copies ephemeral znodes as persistent ones. */
  readonly ephemerals?: 'skip' | 'persist' | undefined;
  /** False gives new znodes the open ACL, and leaves existing ACLs as they are. */
  readonly acl?: boolean | undefined;
}

/** What happens to one znode of the destination. */
export interface Target {
  readonly path: string;
  readonly action: 'create' | 'update' | 'unchanged' | 'skip';
  readonly data: Data;
  /** Null leaves an existing ACL as it is. */
  readonly acl: Acl | null;
  readonly current: LiveZnode | null;
  /** Only for a create. */
  readonly lifetime?: Lifetime | undefined;
}

export interface Plan {
  /** Parents before children, starting with the missing ancestors of the destination. */
  readonly targets: readonly Target[];
  /** The paths of the source's ephemeral znodes that are left out. */
  readonly skippedEphemerals: readonly string[];
}

/** Compares a subtree with its destination. It only reads, and throws if the write is refused. */
export async function planWrite(
  source: Subtree,
  tree: Tree,
  to: string,
  options: PlanOptions,
): Promise<Plan> {
  checkPath(to);
  const isSkipped = (znode: Znode): boolean =>
    znode.isEphemeral && options.ephemerals !== 'persist';
  const wanted = source.znodes
    .filter((znode) => !isSkipped(znode))
    .map((znode) => ({
      ...znode,
      path: rebase(znode.path, source.root, to),
      acl: options.acl === false ? null : znode.acl,
    }));
  for (const znode of wanted) checkZnode(tree, znode);
  await tree.sync();
  const current = await readExisting(tree, wanted, options);
  const ancestors = wanted[0] && !current.has(to) ? await missingAncestors(tree, wanted[0]) : [];
  const targets = [...ancestors, ...wanted].map((znode) =>
    targetOf(znode, current.get(znode.path) ?? null, options),
  );
  const conflicts = targets.filter(({ action }) => action === 'skip').map(({ path }) => path);
  if (conflicts.length > 0 && options.existing !== 'skip') {
    const message = `the destination has other data or ACLs at ${somePaths(conflicts)}; nothing was written`;
    throw new SubtreeError('conflict', message);
  }
  return { targets, skippedEphemerals: source.znodes.filter(isSkipped).map(({ path }) => path) };
}

/** The create or setData of a target, if it needs one. */
export function dataChanges({ path, action, data, acl, current, lifetime }: Target): Change[] {
  if (current === null) return [{ kind: 'create', path, data, acl: acl ?? OPEN_ACL, lifetime }];
  if (action !== 'update' || isSameData(data, current.data)) return [];
  return [{ kind: 'set', path, data, version: current.stat.version }];
}

export function needsSetAcl({ action, acl, current }: Target): boolean {
  return action === 'update' && acl !== null && !isSameAcl(acl, current?.acl ?? acl);
}

function checkZnode(tree: Tree, { path, data, acl }: Znode): void {
  checkWritable(tree, path);
  const entry = acl?.find(lacksHash);
  if (entry !== undefined) {
    const message = `the ACL for ${path} has no password hash for the digest user ${entry.id.split(':')[0]}, who would be locked out; correct it, or leave ACLs out`;
    throw new SubtreeError('invalidACL', message);
  }
  const bytes = requestBytes(tree, [{ kind: 'create', path, data, acl: acl ?? OPEN_ACL }]);
  if (bytes > tree.requestBytesMax) {
    const message = `${path} needs a request of ${bytes} bytes, and the limit is ${tree.requestBytesMax}`;
    throw new SubtreeError('tooLarge', message);
  }
}

async function readExisting(
  tree: Tree,
  wanted: readonly Znode[],
  options: PlanOptions,
): Promise<Map<string, LiveZnode>> {
  const { existing = 'refuse' } = options;
  const current = new Map<string, LiveZnode>();
  const steps = new Steps(options, 'compare', wanted.length);
  for (const [depth, level] of byLevel(wanted).entries()) {
    await steps.each(level, async ({ path, acl, isEphemeral }) => {
      if (depth > 0 && !current.has(parentOf(path))) return;
      const znode = await findZnode(tree, path, acl !== null);
      if (znode === null) return;
      if (existing === 'refuse') throw new SubtreeError('nodeExists', `${path} already exists`);
      // It would take the copy with it when its session ends.
      if (znode.isEphemeral && !isEphemeral && existing !== 'skip') {
        throw new SubtreeError('conflict', `${path} is ephemeral; nothing was written`);
      }
      current.set(path, znode);
    });
  }
  return current;
}

/** They get the ACL of the root, as with a recursive create. */
async function missingAncestors(tree: Tree, root: Znode): Promise<Znode[]> {
  const missing: Znode[] = [];
  for (let path = parentOf(root.path); path !== '/'; path = parentOf(path)) {
    if (await exists(tree, path)) break;
    missing.unshift({ ...root, path, data: new Uint8Array(), lifetime: undefined });
  }
  return missing;
}

async function exists(tree: Tree, path: string): Promise<boolean> {
  try {
    await unless(tree.getAcl(path), 'noAuth');
    return true;
  } catch (error) {
    if (hasCode(error, 'noNode')) return false;
    throw error;
  }
}

function targetOf(znode: Znode, current: LiveZnode | null, { existing }: PlanOptions): Target {
  const { path, data, acl } = znode;
  const target = { path, data, acl, current };
  if (current === null) return { ...target, action: 'create', lifetime: znode.lifetime };
  if (isSameData(data, current.data)) {
    if (!acl || !current.acl || isSameAcl(acl, current.acl)) {
      return { ...target, action: 'unchanged' };
    }
    if (hasTemporaryEntry(current.acl, acl)) return { ...target, action: 'update' };
  }
  return { ...target, action: existing === 'overwrite' ? 'update' : 'skip' };
}
