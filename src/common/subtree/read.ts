import { childPath, isWithin, parentPath } from '../base/path.ts';
import { Err } from '../protocol/constants.ts';
import { incompleteText } from '../protocol/exact.ts';
import type { Stat } from '../protocol/records.ts';
import type { AclList } from './acl.ts';
import { isRedacted } from './digest.ts';
import { hasCode, RAISE_HEAP, requestError, SubtreeError, unless } from './errors.ts';
import { guardedError, guardsOf, overlapping } from './guard.ts';
import { isKeeper, KEEPER_ROOT, withKeeperCounters } from './keeper-source.ts';
import { eachPaced, mapPaced, sortByPath } from './pace.ts';
import { checkPath, isReserved, somePaths } from './paths.ts';
import { PhaseRunner, type StepOptions } from './phase-runner.ts';
import { recheck } from './recheck.ts';
import { counterOf, type Data, type LiveZnode, type TreeClient, type Znode } from './tree.ts';

/** Estimates for a znode, its counterpart and their plan. Data is off the heap. */
export const ZNODE_HEAP_BYTES = 1_300;
const LISTED_HEAP_BYTES = 500;
const ACL_ENTRY_HEAP_BYTES = 200;
/** Source and destination, with two bytes per character. */
const PATH_COPIES = 4;
const PROGRESS_ZNODES = 1_000;

/**
 * A znode and its descendants. `znodes` starts with the root, and lists parents before children.
 */
export interface Subtree<Z = Znode> {
  readonly root: string;
  readonly znodes: readonly Z[];
  /** The source does not say which znodes are containers or have a TTL. */
  readonly hidesKinds?: boolean | undefined;
  /** With `rechecks`: the znodes that changed during the read. */
  readonly changed?: readonly string[] | undefined;
}

export interface ListOptions extends StepOptions {
  /** Fails with `tooLarge` beyond this many znodes. */
  readonly znodesMax?: number | undefined;
  /** Fails with `tooLarge` if the operation would need more heap than this. */
  readonly heapBytesMax?: number | undefined;
}

/** Spares the read of a single znode that the caller knows. Null if it must be read. */
export type Recall = (path: string) => Promise<LiveZnode | null>;

export interface ReadOptions extends ListOptions {
  /** Fails with `tooLarge` beyond this much data. */
  readonly bytesMax?: number | undefined;
  /** False leaves ACLs out. */
  readonly acl?: boolean | undefined;
  /** Accepts ACLs with hidden password hashes, for a caller that does not copy them. */
  readonly ignoresHashes?: boolean | undefined;
  /** Finds and notes the znodes that change during a read that is not as of one zxid. */
  readonly rechecks?: boolean | undefined;
  /** Also reads a subtree that an undo has left half-restored, and warns of no guard. */
  readonly ignoresGuards?: boolean | undefined;
  /** Gets the znodes whose data or password hashes are hidden, which are then left out. */
  readonly unreadable?: Set<string> | undefined;
  readonly recall?: Recall | undefined;
}

export interface Listed {
  readonly path: string;
  readonly acl: AclList;
  readonly stat: Stat;
}

/**
 * Lists a subtree level by level, without `/zookeeper` unless it is the root. This is not a
 * snapshot: it skips znodes that are deleted meanwhile. An unreadable znode fails it.
 */
export async function listSubtree(
  tree: TreeClient,
  root: string,
  options: ListOptions,
): Promise<Listed[]> {
  checkPath(root);
  await tree.sync();
  const visit = async (path: string): Promise<Listed> => ({ path, ...(await tree.getAcl(path)) });
  const leavesOut = (path: string): boolean => isLeftOut(tree, root, path);
  return walk(tree, new ReadBudget(root, options, LISTED_HEAP_BYTES), visit, leavesOut, false);
}

/** Reads what `listSubtree` lists, in natural order. From Quoll, it is the state at one zxid. */
export async function readSubtree(
  tree: TreeClient,
  root: string,
  options: ReadOptions = {},
): Promise<Subtree<LiveZnode>> {
  checkPath(root);
  await tree.sync();
  const announcement = await tree.announcement();
  const isExact = announcement !== null;
  const guards = options.ignoresGuards ? [] : overlapping(guardsOf(tree, announcement), root);
  const blocking = guards.find(({ blocksReads }) => blocksReads);
  if (blocking !== undefined) throw guardedError(blocking);
  const budget = (): ReadBudget => new ReadBudget(root, options, ZNODE_HEAP_BYTES);
  const listed = isExact ? await unless(snapshot(tree, budget()), 'noAuth') : null;
  const { znodes: read, ...facts } =
    listed === null ? await readSingly(tree, budget(), isExact) : { znodes: listed };
  // Another command may have started or finished during the read.
  if (isExact && !options.ignoresGuards && options.onNote !== undefined)
    guards.push(...overlapping(guardsOf(tree, await tree.announcement()), root));
  for (const note of new Set(guards.map(incompleteText))) options.onNote?.(note);
  const znodes = await mapPaced(read, (znode) => {
    if (options.ignoresHashes || !znode.acl?.some(isRedacted)) return znode;
    if (options.unreadable?.add(znode.path)) return null;
    const message = `the ACL of ${znode.path} hides its password hashes from this user; authenticate with the admin permission, or leave ACLs out`;
    throw new SubtreeError('noAuth', message);
  });
  return { root, znodes: await sortByPath(znodes), hidesKinds: !isExact, ...facts };
}

/** For a side of a copy. Its preview needs the ACLs even if it leaves them out. */
export function withAcls(options: ReadOptions): ReadOptions {
  return { ...options, acl: true, ignoresHashes: options.acl === false };
}

async function readSingly(
  tree: TreeClient,
  budget: ReadBudget,
  isExact: boolean,
): Promise<Omit<Subtree<LiveZnode>, 'root'>> {
  const { root, options } = budget;
  const isFromKeeper = !isExact && (await isKeeper(tree));
  const hidesKeeper = isFromKeeper && root === '/' && tree.chroot === '';
  const leavesOut = (path: string): boolean =>
    isLeftOut(tree, root, path) || (hidesKeeper && isWithin(path, KEEPER_ROOT));
  const visit = async (path: string): Promise<LiveZnode> =>
    (await options.recall?.(path)) ?? readZnode(tree, path, options.acl ?? true, isExact);
  const zxid = tree.lastZxid();
  const read = await walk(tree, budget, visit, leavesOut, isExact);
  const mayBeTorn = options.rechecks && (zxid === null || zxid !== tree.lastZxid());
  const { znodes, changed } = mayBeTorn
    ? await recheck(tree, read, leavesOut, options)
    : { znodes: read, changed: [] };
  if (changed.length > 0)
    options.onNote?.(`the source changed while it was read: ${somePaths(changed)}`);
  return { znodes: isFromKeeper ? await withKeeperCounters(znodes) : znodes, changed };
}

/** `isExact` uses Quoll's own request, which no guard blocks. */
export async function readZnode(
  tree: TreeClient,
  path: string,
  withAcl: boolean,
  isExact = false,
): Promise<LiveZnode> {
  if (isExact) {
    const znode = await tree.getExact(path);
    return withAcl ? znode : { ...znode, acl: null };
  }
  const [{ data, stat }, access] = await Promise.all([
    tree.getData(path),
    withAcl ? tree.getAcl(path) : null,
  ]);
  const isEphemeral = stat.ephemeralOwner !== 0n;
  // The stat is the older one, so a change between the two reads fails a later version check.
  return { path, data, acl: access?.acl ?? null, isEphemeral, counter: counterOf(stat), stat };
}

/** Null if the znode does not exist. */
export function findZnode(...args: Parameters<typeof readZnode>): Promise<LiveZnode | null> {
  return unless(readZnode(...args), 'noNode');
}

/** No data and empty data count as the same, because many clients cannot tell them apart. */
export function isSameData(a: Data, b: Data): boolean {
  return a === null || b === null ? !(a?.length || b?.length) : Buffer.compare(a, b) === 0;
}

/** The `/zookeeper` subtree is not part of its parent's. */
export function isLeftOut(tree: TreeClient, root: string, path: string): boolean {
  return root === '/' && isReserved(tree, path) && !isReserved(tree, root);
}

type Visited = Pick<LiveZnode, 'path' | 'stat' | 'acl'>;

/** Fails a read as soon as it is known to pass a limit. */
class ReadBudget {
  readonly root: string;
  readonly options: ReadOptions;
  private readonly bytesEach: number;
  private znodes = 1;
  private dataBytes = 0;
  private heapBytes = 0;
  private lastAcl: AclList | null = null;

  constructor(root: string, options: ReadOptions, bytesEach: number) {
    this.root = root;
    this.options = options;
    this.bytesEach = bytesEach;
  }

  /** Counts a znode's children ahead, so that a huge parent is refused before they are read. */
  add({ path, stat, acl }: Visited): void {
    const { root, options, bytesEach } = this;
    const { znodesMax = Number.POSITIVE_INFINITY, bytesMax = Number.POSITIVE_INFINITY } = options;
    this.znodes += stat.numChildren;
    if (this.znodes > znodesMax)
      throw new SubtreeError('tooLarge', `${root} has more than ${znodesMax} znodes`);
    if (bytesEach === ZNODE_HEAP_BYTES) this.dataBytes += stat.dataLength;
    if (this.dataBytes > bytesMax)
      throw new SubtreeError('tooLarge', `${root} has more than ${bytesMax} bytes of data`);
    const entries = acl === this.lastAcl ? [] : (acl ?? []);
    this.lastAcl = acl;
    const aclBytes = entries.reduce((sum, { id }) => sum + ACL_ENTRY_HEAP_BYTES + 2 * id.length, 0);
    this.charge(stat.numChildren * (bytesEach + PATH_COPIES * path.length) + aclBytes);
  }

  addName(length: number): void {
    this.charge(PATH_COPIES * length);
  }

  private charge(bytes: number): void {
    this.heapBytes += bytes;
    if (this.heapBytes <= (this.options.heapBytesMax ?? Number.POSITIVE_INFINITY)) return;
    const message = `${this.root} is too large; take smaller subtrees, or ${RAISE_HEAP}`;
    throw new SubtreeError('tooLarge', message);
  }
}

/** Null if the server has no change streams, or hides a znode: a walk then names that one. */
async function snapshot(tree: TreeClient, first: ReadBudget): Promise<LiveZnode[] | null> {
  const { root, options } = first;
  let budget = first;
  let done = 0;
  let top: LiveZnode | undefined;
  const onZnode = (znode: LiveZnode): void => {
    const { path } = znode;
    // The listing has started again on another connection.
    if (path === root && top !== undefined)
      budget = new ReadBudget(root, options, ZNODE_HEAP_BYTES);
    if (path === root) top = znode;
    if (isLeftOut(tree, root, path)) return;
    budget.add(znode);
    budget.addName(path.length - path.lastIndexOf('/'));
    if (done++ % PROGRESS_ZNODES === 0) options.onProgress?.({ phase: 'read', done, total: null });
  };
  options.signal?.throwIfAborted();
  const listed = await tree.list(root, { signal: options.signal, acl: options.acl, onZnode });
  if (listed === null) return null;
  if (!listed.has(root)) throw requestError(Err.noNode, 'read', root);
  const znodes: LiveZnode[] = [];
  let missing = 0;
  await eachPaced(listed.values(), (znode) => {
    const { path } = znode;
    if (isLeftOut(tree, root, path)) return;
    znodes.push(znode);
    missing += znode.stat.numChildren - (path !== root && listed.has(parentPath(path)) ? 1 : 0);
  });
  return missing === (isLeftOut(tree, root, '/zookeeper') ? 1 : 0) ? znodes : null;
}

async function walk<T extends Visited>(
  tree: TreeClient,
  budget: ReadBudget,
  visit: (path: string) => Promise<T>,
  leavesOut: (path: string) => boolean,
  isExact: boolean,
): Promise<T[]> {
  const { root, options } = budget;
  const runner = new PhaseRunner(options, 'read', null);
  const found: T[] = [];
  const childrenOf = async (path: string): Promise<readonly string[]> =>
    isExact ? tree.getExactChildren(path) : (await tree.getChildren(path)).children;
  for (let level = [root]; level.length > 0; ) {
    const next: string[] = [];
    await runner.each(level, async (path) => {
      if (leavesOut(path)) return;
      try {
        const znode = await visit(path);
        budget.add(znode);
        const children = znode.stat.numChildren === 0 ? [] : await childrenOf(path);
        budget.addName(children.reduce((sum, name) => sum + name.length, 0));
        found.push(znode);
        for (const name of children) next.push(childPath(path, name));
      } catch (error) {
        if (hasCode(error, 'noAuth') && options.unreadable?.add(path)) return;
        if (path === root || !hasCode(error, 'noNode')) throw error;
      }
    });
    level = next;
  }
  return found;
}
