/**
 * Finds a write that an ACL or the tenant policy would deny. What is plainly allowed costs no
 * request. The server judges the rest, in a request that cannot succeed.
 */

import { isWithin, parentPath } from '../base/path.ts';
import { OPEN_ACL } from '../protocol/acl.ts';
import { Perm } from '../protocol/constants.ts';
import { type AclList, entryText, isOpenFor } from './acl.ts';
import { SubtreeError, unless } from './errors.ts';
import { eachPaced } from './pace.ts';
import { PhaseRunner, type StepOptions } from './phase-runner.ts';
import { rulesOf } from './policy.ts';
import { probe } from './probe.ts';
import type { LiveZnode, PlannedChange, TreeClient } from './tree.ts';

const FAR_VERSION = 2 ** 30;

const ACTIONS = {
  create: { perm: Perm.create, verb: 'create' },
  delete: { perm: Perm.delete, verb: 'delete' },
  set: { perm: Perm.write, verb: 'set' },
  acl: { perm: Perm.admin, verb: 'set the ACL of' },
} as const;

interface Need {
  readonly kind: keyof typeof ACTIONS;
  readonly path: string;
}

/** Planned writes in one subtree. */
export interface PlannedAccess {
  readonly root: string;
  /** In the order in which they are sent. It is iterated more than once. */
  readonly changes: Iterable<PlannedChange>;
  /** The znodes whose ACL is set afterwards. */
  readonly acls?: readonly string[];
  /** The existing znodes that the changes touch, and their parents within the subtree. */
  readonly current: ReadonlyMap<string, Pick<LiveZnode, 'acl' | 'stat' | 'perms'>>;
}

/** Throws `noAuth`, with any `outcome` at the end of the message. */
export async function checkAccess(
  tree: TreeClient,
  work: PlannedAccess,
  outcome: string | null,
  { signal }: StepOptions,
): Promise<void> {
  const rules = await rulesOf(tree, work.root);
  const access = new PermissionChecker(tree, work, rules?.writes.permsThroughout);
  const doubtful: Need[] = [];
  const add = (need: Need): unknown => access.isPlainlyAllowed(need) || doubtful.push(need);
  await eachPaced(work.changes, ({ kind, path }) => {
    if (kind === 'create' || kind === 'delete' || kind === 'set') add({ kind, path });
  });
  await eachPaced(work.acls ?? [], (path) => add({ kind: 'acl', path }));
  await new PhaseRunner({ signal }, 'compare', null).each(doubtful, async (need) => {
    const denier = await access.denierOf(need);
    if (denier === null) return;
    const problem = `cannot ${ACTIONS[need.kind].verb} ${need.path}: ${denier} denies it`;
    throw new SubtreeError('noAuth', outcome === null ? problem : `${problem}; ${outcome}`);
  });
}

class PermissionChecker {
  private readonly tree: TreeClient;
  private readonly work: PlannedAccess;
  /** The policy's permissions throughout the root's subtree. Undefined without a policy. */
  private readonly granted: number | undefined;
  private readonly grantedBelow = new Map<string, Promise<number>>();
  private readonly acls = new Map<string, Promise<AclList | 'missing' | 'hidden'>>();
  /** An ACL gives the same answer wherever it is. */
  private readonly denials = new Map<string, Promise<boolean>>();

  constructor(tree: TreeClient, work: PlannedAccess, granted: number | undefined) {
    this.tree = tree;
    this.work = work;
    this.granted = granted;
  }

  isPlainlyAllowed(need: Need): boolean {
    const { perm } = ACTIONS[need.kind];
    const isGranted =
      this.granted === undefined || (this.granted & perm && isWithin(need.path, this.work.root));
    return Boolean(isGranted) && this.isAllowedByKnownAcl(need);
  }

  /** Null if the write is allowed. */
  async denierOf(need: Need): Promise<string | null> {
    const { perm } = ACTIONS[need.kind];
    const acl = this.isAllowedByKnownAcl(need) ? 'missing' : await this.aclAt(subjectOf(need));
    const isOpen = acl === 'missing' || (acl !== 'hidden' && isOpenFor(acl, perm));
    if (!(await this.isGranted(need))) {
      if (!(await this.isDenied(need))) return null;
      return isOpen ? 'the tenant policy' : 'the tenant policy or the ACL';
    }
    if (isOpen) return null;
    const key = `${perm} ${acl === 'hidden' ? subjectOf(need) : acl.map(entryText).join()}`;
    return (await cached(this.denials, key, () => this.isDenied(need))) ? 'the ACL' : null;
  }

  /** A znode that the plan creates gets a temporary ACL entry if it needs one. */
  private isAllowedByKnownAcl(need: Need): boolean {
    const { perm } = ACTIONS[need.kind];
    const subject = subjectOf(need);
    const znode = this.work.current.get(subject);
    if (znode === undefined) return subject !== '/' && isWithin(subject, this.work.root);
    return ((znode.perms ?? 0) & perm) !== 0 || isOpenFor(znode.acl ?? [], perm);
  }

  private async aclAt(path: string): Promise<AclList | 'missing' | 'hidden'> {
    const read = async (): Promise<AclList | 'missing' | 'hidden'> => {
      const reply = unless(this.tree.getAcl(path), 'noAuth', 'guarded');
      const acl = reply.then((one) => one?.acl ?? ('hidden' as const));
      return (await unless(acl, 'noNode')) ?? 'missing';
    };
    return this.work.current.get(path)?.acl ?? cached(this.acls, path, read);
  }

  /** Whether the policy grants the permission throughout some subtree that has the path. */
  private async isGranted({ kind, path }: Need): Promise<boolean> {
    if (this.granted === undefined) return true;
    const { tree, work } = this;
    const tops = [path];
    for (let at = path; at !== work.root && isWithin(at, work.root); at = parentPath(at))
      tops.unshift(parentPath(at));
    for (const top of tops) {
      const ask = async (): Promise<number> =>
        (await rulesOf(tree, top))?.writes.permsThroughout ?? 0;
      if ((await cached(this.grantedBelow, top, ask)) & ACTIONS[kind].perm) return true;
    }
    return false;
  }

  /** Servers check permissions first. */
  private async isDenied({ kind, path }: Need): Promise<boolean> {
    const { tree } = this;
    const stat = this.work.current.get(path)?.stat;
    const create: PlannedChange = { kind: 'create', path, data: null, acl: OPEN_ACL };
    if (kind === 'acl') {
      const wrongAversion = (stat?.aversion ?? 0) < 0 ? FAR_VERSION : -FAR_VERSION;
      const commit = (): Promise<void> => tree.setAcl(path, OPEN_ACL, wrongAversion);
      return (await probe({ commit }, [], 'noAuth')) !== null;
    }
    const change = kind === 'create' ? create : { kind, path, data: null, version: 0 };
    const first = kind === 'delete' && stat === undefined ? [create] : [];
    return (await probe(tree, [...first, change], 'noAuth')) !== null;
  }
}

/** The znode whose ACL decides. */
function subjectOf({ kind, path }: Need): string {
  return kind === 'create' || kind === 'delete' ? parentPath(path) : path;
}

function cached<T>(cache: Map<string, T>, key: string, compute: () => T): T {
  const value = cache.get(key) ?? compute();
  cache.set(key, value);
  return value;
}
