/** Quotas are znodes below `/zookeeper/quota`, so a copy of a subtree does not include them. */

import { childPath, nameOf, parentPath } from '../base/path.ts';
import { OPEN_ACL } from '../protocol/acl.ts';
import type { SubtreeLimit } from '../protocol/policy.ts';
import { SubtreeError, unless } from './errors.ts';
import { absolutePath, rebase } from './paths.ts';
import { PhaseRunner, type StepOptions } from './phase-runner.ts';
import { probe } from './probe.ts';
import { findZnode, readSubtree } from './read.ts';
import type { LiveZnode, PlannedChange, SubtreeLocation, TreeClient } from './tree.ts';

const QUOTAS = '/zookeeper/quota';
const LIMITS = 'zookeeper_limits';
const STATS = 'zookeeper_stats';
const NO_USAGE = Buffer.from('count=0,bytes=0');

export interface SubtreeQuota {
  /** Of the znode that it limits. */
  readonly path: string;
  readonly limits: LiveZnode;
}

function mirrorOf({ tree, path }: SubtreeLocation): string {
  return rebase(absolutePath(tree, path), '/', QUOTAS);
}

/** The quotas of a subtree's znodes. A client that may not read them sees none. */
export async function readQuotas(place: SubtreeLocation): Promise<SubtreeQuota[]> {
  const mirror = mirrorOf(place);
  const read = readSubtree(place.tree.unrooted(), mirror, { acl: false, ignoresGuards: true });
  const znodes = (await unless(read, 'noNode', 'noAuth'))?.znodes ?? [];
  return znodes
    .filter(({ path }) => nameOf(path) === LIMITS)
    .map((limits) => ({ path: rebase(parentPath(limits.path), mirror, place.path), limits }));
}

/** `mirror` and its ancestors below `/zookeeper/quota`, nearest first. */
function pathsUpFrom(mirror: string): string[] {
  const paths: string[] = [];
  for (let at = mirror; at.length > QUOTAS.length; at = parentPath(at)) paths.push(at);
  return paths;
}

/** With absolute paths. */
async function readQuotasAbove(place: SubtreeLocation): Promise<SubtreeQuota[]> {
  const tree = place.tree.unrooted();
  const reads = pathsUpFrom(parentPath(mirrorOf(place))).map(async (at) => {
    const limits = await unless(findZnode(tree, childPath(at, LIMITS), false), 'noAuth');
    return limits === null ? [] : [{ path: rebase(at, QUOTAS, '/'), limits }];
  });
  return (await Promise.all(reads)).flat();
}

/** The quotas above, at and below a path, with their hard limits and absolute paths. */
export async function readQuotaUsage(place: SubtreeLocation): Promise<SubtreeLimit[]> {
  const tree = place.tree.unrooted();
  const quotas = (await readQuotasAbove(place)).concat(await readQuotas(place));
  const usage: SubtreeLimit[] = [];
  await new PhaseRunner({}, 'read', null).each(quotas, async ({ limits }) => {
    const mirror = parentPath(limits.path);
    // Servers ignore a quota on the root, and one without its stats.
    const stats = await unless(findZnode(tree, childPath(mirror, STATS), false), 'noAuth');
    if (stats === null || mirror === QUOTAS) return;
    usage.push({
      path: rebase(mirror, QUOTAS, '/'),
      znodes: fieldOf(stats, 'count') ?? 0,
      bytes: fieldOf(stats, 'bytes') ?? 0,
      znodesMax: fieldOf(limits, 'countHardLimit'),
      bytesMax: fieldOf(limits, 'byteHardLimit'),
    });
  });
  return usage;
}

/** From a text such as `count=5,bytes=-1=;byteHardLimit=-1`. Null if it is absent or negative. */
function fieldOf({ data }: LiveZnode, name: string): number | null {
  const field = new RegExp(`(?:^|[,;])${name}=\\+?(\\d+)(?:$|[,;=])`);
  const [, digits] = field.exec(Buffer.from(data ?? []).toString()) ?? [];
  return digits === undefined ? null : Number(digits);
}

/** The znodes from `mirror` upwards that are empty once it has lost so many children. */
async function emptiedParents(tree: TreeClient, mirror: string, lost: number): Promise<string[]> {
  const paths = pathsUpFrom(mirror);
  const znodes = await Promise.all(paths.map((at) => unless(findZnode(tree, at, false), 'noAuth')));
  const kept = znodes.findIndex((znode, i) => znode?.stat.numChildren !== (i === 0 ? lost : 1));
  return kept < 0 ? paths : paths.slice(0, kept);
}

/** Gives the quotas of a subtree to its copy. */
export class QuotaTransfer {
  private readonly from: SubtreeLocation;
  private readonly to: SubtreeLocation;
  private quotas: SubtreeQuota[] = [];

  constructor(from: SubtreeLocation, to: SubtreeLocation) {
    this.from = from;
    this.to = to;
  }

  get isEmpty(): boolean {
    return this.quotas.length === 0;
  }

  /** Changes nothing. Unless forced, it throws if this client may not set them. */
  async plan({ onNote, force }: StepOptions & { force?: boolean | undefined }): Promise<void> {
    const { from, to } = this;
    const quotas = await readQuotas(from);
    const own = quotas.length === 0 ? [] : await readQuotas(to);
    const isCopy = ({ path }: SubtreeQuota): boolean =>
      quotas.some((one) => this.copyOf(one) === path);
    // The nearest quota alone counts a znode, so a nested one would lift the outer limit.
    if (quotas.length > 0 && ((await readQuotasAbove(to)).length > 0 || !own.every(isCopy))) {
      onNote?.(
        `the quota of ${quotas[0]?.path} is not carried over, because the destination has one`,
      );
      return;
    }
    for (const quota of quotas) {
      const changes = await this.creation(quota);
      const error =
        changes[0] && (await probe(to.tree.unrooted(), changes, 'noAuth', 'noNode', 'guarded'));
      if (!error) {
        this.quotas.push(quota);
        continue;
      }
      const problem = `the quota of ${quota.path} cannot be set at the destination: ${error.message}`;
      if (!force) throw new SubtreeError('lostQuota', `${problem}; nothing was written`);
      onNote?.(problem);
    }
  }

  /** Call after the copy: the server counts the usage when the quota is created. */
  async copy(): Promise<void> {
    for (const quota of this.quotas) {
      const changes = await this.creation(quota);
      if (changes.length > 0) await this.to.tree.unrooted().commit(changes);
    }
  }

  /** Removes the copied quotas of source znodes that are gone. */
  async removeUnused({ onNote }: StepOptions): Promise<void> {
    const tree = this.from.tree.unrooted();
    for (const { path, limits } of this.quotas) {
      if ((await findZnode(this.from.tree, path, false)) !== null) continue;
      const mirror = parentPath(limits.path);
      const remove = (paths: readonly string[]): Promise<void> =>
        tree.commit(paths.map((one) => ({ kind: 'delete', path: one })));
      const stats = await findZnode(tree, childPath(mirror, STATS), false);
      const own = stats === null ? [limits.path] : [limits.path, stats.path];
      // In one transaction, because a rerun finds a quota only by its limits.
      const all = own.concat(await emptiedParents(tree, mirror, own.length));
      if ((await unless(remove(all), 'notEmpty', 'noAuth', 'noNode')) !== null) continue;
      if ((await unless(unless(remove(own), 'noNode').then(Boolean), 'noAuth')) === null)
        onNote?.(`the ACL of ${mirror} keeps the old quota of ${path}, which limits no znode`);
    }
  }

  private copyOf({ path }: SubtreeQuota): string {
    return rebase(path, this.from.path, this.to.path);
  }

  /** Empty if the copy has a quota already, which stays. */
  private async creation(quota: SubtreeQuota): Promise<PlannedChange[]> {
    const tree: TreeClient = this.to.tree.unrooted();
    const mirror = mirrorOf({ tree: this.to.tree, path: this.copyOf(quota) });
    const create = (path: string, data: Uint8Array | null): PlannedChange[] => [
      { kind: 'create', path, data, acl: OPEN_ACL },
    ];
    const isMissing = async (path: string): Promise<boolean> =>
      (await findZnode(tree, path, false)) === null;
    if (mirror === QUOTAS || !(await isMissing(childPath(mirror, LIMITS)))) return [];
    const changes = create(childPath(mirror, LIMITS), quota.limits.data);
    const stats = childPath(mirror, STATS);
    if (await isMissing(stats)) changes.push(...create(stats, NO_USAGE));
    const parents = pathsUpFrom(mirror);
    // A znode that this client may not read exists.
    const missing = await Promise.all(parents.map((at) => unless(isMissing(at), 'noAuth')));
    for (const at of parents.filter((_, i) => missing[i]))
      changes.unshift(...create(at, new Uint8Array()));
    return changes;
  }
}
