import { ANY_VERSION } from '../base/znode-version.ts';
import type { AclEntry } from '../protocol/acl.ts';
import { Err, Perm } from '../protocol/constants.ts';
import { checkAccess } from './access.ts';
import { type AclList, isPublic, isSameAcl } from './acl.ts';
import { isRedacted } from './digest.ts';
import { hasCode, requestError, SubtreeError, uncheckedAclError, unless } from './errors.ts';
import { byPath, mapPaced, sortByPath } from './pace.ts';
import { checkPath } from './paths.ts';
import { PhaseRunner } from './phase-runner.ts';
import { type Listed, type ListOptions, listSubtree } from './read.ts';
import type { TreeClient } from './tree.ts';
import { needsCredentials } from './unreadable.ts';
import { asConflict } from './write.ts';

export interface AclEdit {
  /**
   * - `set` replaces the ACL
   * - `add` grants these permissions, and keeps the others
   * - `remove` revokes these permissions, and drops an entry that has none left
   */
  readonly mode: 'set' | 'add' | 'remove';
  /** Pass users' entries through `hashPasswords` first. */
  readonly acl: AclList;
}

export interface AclOptions extends ListOptions {
  /** The default is true. */
  readonly recursive?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
  /** Awaited before the first write, with all present ACLs and all new ones. It may refuse them. */
  readonly review?: ((stored: AclList[], resulting: AclList[]) => Promise<void>) | undefined;
  /** Awaited before the first write, and in a dry run. It may refuse the changes. */
  readonly onPlan?: ((madePublic: readonly string[]) => Promise<void>) | undefined;
  /** Awaited before the first write, if no entry would grant ADMIN on these znodes any more. */
  readonly onLockOut?: ((paths: readonly string[]) => Promise<void>) | undefined;
}

export interface AclChange {
  readonly path: string;
  readonly before: AclList;
  readonly after: AclList;
}

export interface AclReport {
  readonly changed: readonly AclChange[];
  readonly unchanged: number;
  /** The znodes that only their new ACL lets everyone read. */
  readonly madePublic: readonly string[];
}

/** In natural order. */
export async function listAcls(
  tree: TreeClient,
  root: string,
  options: AclOptions,
): Promise<Listed[]> {
  checkPath(root);
  if (options.recursive === false) return [{ path: root, ...(await tree.getAcl(root)) }];
  return sortByPath(await listSubtree(tree, root, options));
}

/** Reads every ACL before it changes one, because the new ACL may deny reading. */
export async function changeAcls(
  tree: TreeClient,
  root: string,
  edit: AclEdit,
  options: AclOptions = {},
): Promise<AclReport> {
  // An interrupted run may have taken this client's permissions from some of the znodes.
  const refuse = (error: unknown, znodes: readonly Listed[] = []): never => {
    if (!hasCode(error, 'noAuth') || options.recursive === false) throw error;
    throw needsCredentials(error.message, edit.mode === 'remove' ? znodes : [edit, ...znodes]);
  };
  const listed = await listAcls(tree, root, options).catch(refuse);
  const editsDigests = edit.acl.some(({ scheme }) => scheme === 'digest');
  const changes = await mapPaced(listed, ({ path, acl, stat }) => {
    const after = edited(acl, edit);
    if (acl.some(isRedacted) && edit.mode !== 'set' && (editsDigests || !isSameAcl(after, acl)))
      refuse(requestError(Err.noAuth, 'set the ACL of', path), listed);
    if (after.length === 0) {
      throw new SubtreeError(
        'invalidACL',
        `the ACL of ${path} would be empty; nothing was changed`,
      );
    }
    if (isSameAcl(after, acl)) return null;
    // The result of `set` does not depend on the ACL that was read.
    if (stat.aversion === ANY_VERSION && edit.mode !== 'set') throw uncheckedAclError(path);
    return { path, before: acl, after, aversion: stat.aversion };
  });
  if (options.recursive !== false) {
    const acls = changes.map(({ path }) => path);
    const work = { root, changes: [], acls, current: await byPath(listed) };
    await checkAccess(tree, work, null, options).catch((error) => refuse(error, listed));
  }
  await options.review?.(
    listed.map(({ acl }) => acl),
    changes.map(({ after }) => after),
  );
  const madePublic = await mapPaced(changes, ({ path, before, after }) =>
    isPublic(after) && !isPublic(before) ? path : null,
  );
  await options.onPlan?.(madePublic);
  const lockedOut = await mapPaced(changes, ({ path, before, after }) =>
    grantsAdmin(before) && !grantsAdmin(after) ? path : null,
  );
  if (lockedOut.length > 0) await options.onLockOut?.(lockedOut);
  const unchanged = listed.length - changes.length;
  // Children go first, so that the rest of an interrupted change can still be listed.
  const childrenFirst = options.dryRun ? [] : [...changes].reverse();
  await new PhaseRunner(options, 'acl', changes.length).each(
    childrenFirst,
    ({ path, after, aversion }) =>
      unless(tree.setAcl(path, after, aversion), 'noNode').catch((error: unknown) => {
        throw asConflict(error);
      }),
  );
  return { changed: changes.map(({ aversion: _, ...change }) => change), unchanged, madePublic };
}

function grantsAdmin(acl: AclList): boolean {
  return acl.some(({ perms }) => (perms & Perm.admin) !== 0);
}

function edited(current: AclList, { mode, acl }: AclEdit): AclList {
  if (mode === 'set') return acl;
  const isSameId = (a: AclEntry, b: AclEntry): boolean => a.scheme === b.scheme && a.id === b.id;
  const kept = current.flatMap((entry) => {
    const given = acl.filter((one) => isSameId(one, entry));
    const bits = given.reduce((all, { perms }) => all | perms, 0);
    const perms = mode === 'add' ? entry.perms | bits : entry.perms & ~bits;
    return perms === 0 && given.length > 0 ? [] : [{ ...entry, perms }];
  });
  if (mode === 'remove') return kept;
  return [...kept, ...acl.filter((one) => !kept.some((entry) => isSameId(one, entry)))];
}
