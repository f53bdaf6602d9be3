/** Keeps a destination equal to its source, given the paths that have changed on either side. */

import { parentPath } from '../base/path.ts';
import { Perm } from '../protocol/constants.ts';
import type { Stat } from '../protocol/records.ts';
import { versionsAfter, type WriteTarget } from './changes.ts';
import { shrinkingFirst } from './check.ts';
import { type Comparison, canBecome, compare, targetOf } from './compare.ts';
import { isRedacted } from './digest.ts';
import { ConcurrentWriteError, hasCode, SubtreeError, unless } from './errors.ts';
import { keeperCounterOf } from './keeper-source.ts';
import { overlapError } from './overlap.ts';
import { byPath, eachPaced, mapPaced, sortByPath } from './pace.ts';
import { absolutePath, isReserved, rebase, somePaths } from './paths.ts';
import { PhaseRunner } from './phase-runner.ts';
import type { CopyPlan } from './plan.ts';
import { findZnode, isLeftOut, type ReadOptions, type Recall, readSubtree } from './read.ts';
import type { CopyChoices } from './rules.ts';
import { counterOf, type LiveZnode, type Stamps, type SubtreeLocation } from './tree.ts';
import { applyRound } from './write.ts';

/** The server removes containers and TTL znodes by itself, which can fail a round or two. */
const CONFLICTS_MAX = 5;

export const FOLLOWING: CopyChoices = { command: 'cp --follow', existing: 'overwrite' };

/** A znode of the destination, as it was read or as the mirror has written it. */
interface Copy extends LiveZnode {
  counter: number;
}

type Stamped = { readonly stat: Stamps } | null | undefined;

/** A path, with what it has now. */
interface Found {
  readonly path: string;
  readonly znode: LiveZnode | null;
}

export interface SubtreeMirrorOptions extends ReadOptions {
  readonly isSourceExact: boolean;
  readonly isFromKeeper: boolean;
  readonly acceptsTtls: boolean;
  readonly hasQuota: boolean;
  readonly onLoss?: (note: string) => void;
}

/** Unless a member says otherwise, its paths are those of the destination. */
export class SubtreeMirror {
  /** The source's paths to read again. The caller adds those that change. */
  readonly stale: Set<string> = new Set();
  /** The source's ephemeral znodes, which are not copied. */
  readonly ephemerals: Set<string> = new Set();
  private readonly from: SubtreeLocation;
  private readonly to: SubtreeLocation;
  private readonly options: SubtreeMirrorOptions & CopyChoices;
  /** What the destination has, unless another client has written to it. */
  private readonly copies = new Map<string, Copy>();
  private readonly children = new Map<string, Set<string>>();
  /** What the paths of a round had before it, if it has failed and may be partly applied. */
  private failed: Map<string, Copy | undefined> | null = null;
  private conflicts = 0;
  private rootCzxid = -1;

  constructor(from: SubtreeLocation, to: SubtreeLocation, options: SubtreeMirrorOptions) {
    this.from = from;
    this.to = to;
    this.options = { ...options, ...FOLLOWING };
  }

  get size(): number {
    return this.copies.size;
  }

  /** With `isFollowed`, no event has been missed, so a stat shows whether a value is still right. */
  readSource(isFollowed = false): Promise<readonly LiveZnode[]> {
    const recall = async (path: string): Promise<LiveZnode | null> => {
      const copy = this.copies.get(this.copyPath(path));
      const stat = copy && (await this.from.tree.stat(path));
      if (stat?.ephemeralOwner !== 0n || !copy || !hasSameStamps(copy.stat, stat)) return null;
      return { ...copy, path, stat, counter: counterOf(stat) };
    };
    return this.readAll(this.from, isFollowed && !this.options.isSourceExact ? recall : undefined);
  }

  /** Reads the destination, and fails unless it is what the first copy has made it. */
  async start({ targets, skippedEphemerals }: CopyPlan): Promise<readonly LiveZnode[]> {
    for (const path of skippedEphemerals) this.ephemerals.add(path);
    const znodes = await this.readAll(this.to);
    await eachPaced(znodes, (znode) => this.remember(znode));
    const unexpected = new Set(this.copies.keys());
    await eachPaced(targets, ({ path, stat, lifetime, current }) => {
      const copy = this.copies.get(path);
      unexpected.delete(path);
      if (path.length <= this.to.path.length || (copy === undefined && lifetime)) return;
      // Without the admin permission, an existing znode keeps a lower version.
      if (current ? !copy : !isSameZnode(copy, stat && { stat })) throw this.foreignWrite(path);
    });
    for (const path of unexpected) throw this.foreignWrite(path);
    this.rootCzxid = znodes[0]?.stat.czxid ?? -1;
    return znodes;
  }

  /** Fails if another client has written to one of these paths. */
  async verify(paths: Iterable<string>): Promise<void> {
    await this.settle();
    const own = await mapPaced(paths, (path) => (isReserved(this.to.tree, path) ? null : path));
    await new PhaseRunner(this.options, 'compare', null).each(
      withParents(own, this.to),
      async (path) => this.checkCopy(path, await this.readCopy(path)),
    );
  }

  /** The application is stopped meanwhile, so this builds no index unless a znode is missing. */
  async verifyAll(): Promise<void> {
    await this.settle();
    const znodes = await this.readAll(this.to);
    await eachPaced(znodes, (znode) => this.checkCopy(znode.path, znode));
    this.rootCzxid = znodes[0]?.stat.czxid ?? -1;
    if (znodes.length === this.copies.size) return;
    const found = await byPath(znodes);
    await eachPaced(this.copies.keys(), (path) => found.has(path) || this.checkCopy(path, null));
  }

  /** Copies the stale paths. Returns the number of znodes written. */
  async update(): Promise<number> {
    await this.settle();
    const { from } = this;
    const paths = withParents(this.stale, from).filter(
      (at) => !isLeftOut(from.tree, from.path, at),
    );
    this.stale.clear();
    try {
      const read: Found[] = [];
      await new PhaseRunner(this.options, 'read', null).each(paths, async (path) =>
        read.push({ path, znode: await this.readOriginal(path) }),
      );
      return await this.write(await sortByPath(read));
    } catch (error) {
      for (const path of paths) this.stale.add(path);
      throw error;
    }
  }

  /** Makes the destination equal to a whole source. Returns the number of znodes written. */
  async updateAll(source: readonly LiveZnode[]): Promise<number> {
    await this.settle();
    this.ephemerals.clear();
    let copied = 0;
    const changed = await mapPaced(source, (znode): Found | null => {
      const copy = this.copies.get(this.copyPath(znode.path));
      if (copy !== undefined) copied++;
      return copy && isCurrent(copy, znode) ? null : { path: znode.path, znode };
    });
    if (copied === this.copies.size) return this.write(changed);
    const found = await byPath(source);
    const gone = await mapPaced(this.copies.keys(), (path) =>
      found.has(this.sourcePath(path)) ? null : { path: this.sourcePath(path), znode: null },
    );
    return this.write(await sortByPath(changed.concat(gone)));
  }

  private async readAll(
    { tree, path }: SubtreeLocation,
    recall?: Recall,
  ): Promise<readonly LiveZnode[]> {
    return (
      (await unless(readSubtree(tree, path, { ...this.options, recall }), 'noNode'))?.znodes ?? []
    );
  }

  private sourcePath(path: string): string {
    return rebase(path, this.to.path, this.from.path);
  }

  private copyPath(path: string): string {
    return rebase(path, this.from.path, this.to.path);
  }

  private async readOriginal(sourcePath: string): Promise<LiveZnode | null> {
    const { acl = true, isSourceExact, isFromKeeper } = this.options;
    const znode = await findZnode(this.from.tree, sourcePath, acl, isSourceExact);
    if (znode === null || !isFromKeeper) return znode;
    // The copy's counter may come from the names of its children, which are not read here.
    const copy = this.copies.get(this.copyPath(sourcePath));
    const least = copy?.stat.ctime === znode.stat.ctime ? copy.counter : 0;
    return { ...znode, counter: Math.max(keeperCounterOf(znode.stat), least) };
  }

  private readCopy(path: string): Promise<LiveZnode | null> {
    return findZnode(this.to.tree, path, this.options.acl !== false, true);
  }

  private foreignWrite(path: string): ConcurrentWriteError {
    return new ConcurrentWriteError(`another client wrote to ${path} in the destination`);
  }

  /** Keeps what it has found, so that the source is compared with what the destination stores. */
  private checkCopy(path: string, found: LiveZnode | null): void {
    const copy = this.copies.get(path);
    if (found === null && copy === undefined) return;
    if (found === null && copy?.lifetime !== undefined) {
      this.forget(path);
      this.stale.add(this.sourcePath(path));
      return;
    }
    const isCounted = path === '/' || (found?.counter ?? 0) <= (copy?.counter ?? 0);
    if (!found || !copy || !hasSameStamps(found.stat, copy.stat) || !isCounted)
      throw this.foreignWrite(path);
    this.copies.set(path, found);
  }

  /** Finds out how far a failed round got. */
  private async settle(): Promise<void> {
    const { failed } = this;
    if (failed === null) return;
    await this.to.tree.sync();
    const read: Found[] = [];
    const paths = withParents(failed.keys(), this.to);
    await new PhaseRunner(this.options, 'compare', null).each(paths, async (path) => {
      const znode = await this.readCopy(path);
      const after = this.copies.get(path);
      const states = [after, failed.has(path) ? failed.get(path) : after];
      const mayBeGone = states.some(
        (one) => !one || one.lifetime || one.stat.ctime !== after?.stat.ctime,
      );
      if (znode === null ? !mayBeGone : !states.some((one) => isSameZnode(znode, one)))
        throw this.foreignWrite(path);
      read.push({ path, znode });
    });
    for (const { path, znode } of read) {
      if (znode === null) this.forget(path);
      else this.remember(znode);
      this.stale.add(this.sourcePath(path));
    }
    this.failed = null;
  }

  /** Plans these paths of the source again, and writes them. Parents come before children. */
  private async write(read: readonly Found[]): Promise<number> {
    const { options } = this;
    const { targets, current } = await this.sidesOf(read);
    const { tree, path: root } = this.to;
    const to = { ...options, tree, root, current, hasExactWrites: true };
    const round = await compare(targets, to, options);
    if (round.lostTtls.size > 0)
      options.onLoss?.(
        `TTLs need extendedTypesEnabled=true on the destination, so these znodes become persistent: ${somePaths([...round.lostTtls.keys()])}`,
      );
    const { hasQuota } = options;
    const changes = hasQuota ? await shrinkingFirst(round.changes, current) : round.changes;
    const before = await this.expect(round);
    try {
      await applyRound({ ...round, changes, tree, hasQuota }, options);
      this.conflicts = 0;
    } catch (error) {
      this.failed = before;
      if (!hasCode(error, 'nodeExists', 'badVersion', 'noNode', 'notEmpty')) throw error;
      if (++this.conflicts > CONFLICTS_MAX)
        throw new ConcurrentWriteError(`${error.message}; another client wrote to the destination`);
      await this.settle();
    }
    return before.size;
  }

  /** The part of the source and of the destination that the planner must see for these paths. */
  private async sidesOf(
    read: readonly Found[],
  ): Promise<{ targets: WriteTarget[]; current: Map<string, Copy> }> {
    const targets = new Map<string, WriteTarget>();
    const current = new Map<string, Copy>();
    // Only the server denies a write: with fewer permissions, the copy could not stay equal.
    const add = (path: string): unknown =>
      current.set(path, { ...(this.copies.get(path) as Copy), perms: Perm.all });
    await eachPaced(read, ({ path: sourcePath, znode }) => {
      const path = this.copyPath(sourcePath);
      const isRoot = path === this.to.path;
      const copy = this.copies.get(path);
      if (znode?.isEphemeral) this.ephemerals.add(sourcePath);
      else this.ephemerals.delete(sourcePath);
      const target =
        znode && !znode.isEphemeral && targetOf(this.checked(znode), path, this.options);
      if (copy !== undefined && !current.has(path)) {
        const paths = [path];
        // A znode goes with its descendants, which may exist again below a new one.
        if (!target || !(isRoot || canBecome(copy, target)))
          for (const at of paths)
            for (const child of this.children.get(at) ?? []) paths.push(child);
        paths.forEach(add);
        for (const at of paths.slice(1)) this.stale.add(this.sourcePath(at));
      }
      if (!target) return;
      const parent = parentPath(path);
      if (isRoot || targets.has(parent) || (this.copies.has(parent) && !current.has(parent)))
        targets.set(path, target);
      // The reads were at different times. The next round has the parent.
      else this.stale.add(sourcePath).add(parentPath(sourcePath));
    });
    return { targets: [...targets.values()], current };
  }

  private checked(znode: LiveZnode): LiveZnode {
    const { path, acl, stat } = znode;
    if (
      stat.czxid === this.rootCzxid &&
      path !== this.from.path &&
      absolutePath(this.from.tree, path) === absolutePath(this.to.tree, this.to.path)
    )
      throw overlapError();
    if (this.options.acl === false || !acl?.some(isRedacted)) return znode;
    throw new SubtreeError('noAuth', `the ACL of ${path} hides its password hashes from this user`);
  }

  /** Records the result of a round, and returns what the paths that it writes had before. */
  private async expect(round: Comparison): Promise<Map<string, Copy | undefined>> {
    const before = new Map<string, Copy | undefined>();
    for (const writes of [round.changes, round.acls])
      await eachPaced<{ path: string }>(writes, ({ path }) =>
        before.set(path, this.copies.get(path)),
      );
    await eachPaced(round.replaced, ({ path }) => this.forget(path));
    await eachPaced(round.targets, (target) => {
      if (!before.has(target.path)) return;
      this.remember(resultOf(target));
      // The server keeps a counter at or above the number of children.
      const parent = target.current ? undefined : this.copies.get(parentPath(target.path));
      if (parent && parent.counter < (this.children.get(parent.path)?.size ?? 0)) parent.counter++;
    });
    await eachPaced(round.surplus, ({ path }) => this.forget(path));
    return before;
  }

  private remember(copy: Copy): void {
    const { path } = copy;
    this.copies.set(path, copy);
    if (path === this.to.path) return;
    const siblings = this.children.get(parentPath(path)) ?? new Set();
    this.children.set(parentPath(path), siblings.add(path));
  }

  private forget(path: string): void {
    this.copies.delete(path);
    const siblings = this.children.get(parentPath(path));
    siblings?.delete(path);
    if (siblings?.size === 0) this.children.delete(parentPath(path));
  }
}

/** A create or delete changes the parent's counter, which has no event of its own. */
function withParents(paths: Iterable<string>, { path: root }: SubtreeLocation): string[] {
  const all = new Set(paths);
  for (const path of [...all]) if (path !== root) all.add(parentPath(path));
  return [...all];
}

function isSameZnode(a: Stamped, b: Stamped): boolean {
  return Boolean(a) && a?.stat.ctime === b?.stat.ctime && a?.stat.version === b?.stat.version;
}

function hasSameStamps(a: Stamps, b: Stamps): boolean {
  return a.ctime === b.ctime && a.version === b.version && a.aversion === b.aversion;
}

/** Spares the planner the znodes that have not changed. */
function isCurrent(copy: Copy, znode: LiveZnode): boolean {
  const isSame = hasSameStamps(copy.stat, znode.stat) && copy.counter === znode.counter;
  return isSame && !znode.isEphemeral && canBecome(copy, znode);
}

/** The source is live, so a target has its whole stat. */
function resultOf(target: WriteTarget): Copy {
  const { path, data, acl, lifetime, counter = 0, current } = target;
  if (current === null)
    return { path, data, acl, isEphemeral: false, lifetime, counter, stat: target.stat as Stat };
  const { version, acl: steps } = versionsAfter(target, current);
  const stat = { ...current.stat, version, aversion: steps.result };
  return { ...current, data, acl, counter: Math.max(current.counter, counter), stat };
}
