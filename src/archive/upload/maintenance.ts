import { hexOf } from '../../base/bytes.ts';
import { readAncestors } from '../../datadir/ancestors.ts';
import { ObjectStoreError } from '../../io/object-store.ts';
import { Seldom } from '../../io/seldom.ts';
import { StorageError } from '../../storage/errors.ts';
import { Catalog, type Chain } from '../catalog.ts';
import { hostKey } from '../hosts.ts';
import { encodeLog, type LogContent, NO_DIGEST, readLog } from '../log-object.ts';
import { type IndexObject, listOrigins, originKey, type Point, pointText } from '../names.ts';
import { type Range, rangesOf } from '../ranges.ts';
import { planCleanup } from './cleanup-plan.ts';
import { linkStrayHeads } from './links.ts';
import type { Presence } from './presence.ts';
import { RestoreCheck } from './restore-check.ts';
import type { UploadOptions } from './source.ts';
import type { Trail } from './trail.ts';
import type { ObjectWriter } from './writer.ts';

/** Fewer snapshots would keep much more log than the retention asks for. */
const SNAPSHOTS_PER_RETENTION = 4;
const WARN_EVERY_MS = 3_600_000;

/** What the archive lacks. */
export interface SnapshotNeed {
  /** The snapshot must be of this slot or a later one. */
  readonly minSlot: number;
  /** The tip cannot be restored without it. */
  readonly isUrgent: boolean;
}

/** Checks that the tip can be restored, applies the retention, and merges small objects. */
export class Maintenance {
  /** The size of the last listing. */
  objectCount = 0;
  /** What the last run would have deleted, had the store allowed it. */
  undeleted = 0;
  /** For how long the objects that the last run had to keep were past the retention. */
  overdueMs = 0;
  readonly restoreCheck: RestoreCheck;
  private readonly options: UploadOptions;
  private readonly trail: Trail;
  private readonly writer: ObjectWriter;
  private readonly presence: Presence;
  private readonly warnings: Seldom;
  private hasOrigins = false;
  /**
   * Where the objects began that the last run removed. If a clone removed its side of a fork at the
   * same time, only this shows whose the objects before the fork are.
   */
  private cutPoints: ReadonlySet<string> = new Set();

  constructor(options: UploadOptions, trail: Trail, writer: ObjectWriter, presence: Presence) {
    this.options = options;
    this.trail = trail;
    this.writer = writer;
    this.presence = presence;
    this.restoreCheck = new RestoreCheck(options);
    this.warnings = new Seldom(options.clock, WARN_EVERY_MS);
  }

  async run(tip: Point, onNeed: (need: SnapshotNeed | null) => void): Promise<void> {
    const { writer } = this;
    const catalog = await Catalog.read(this.options.objects, writer.cluster);
    await this.presence.check(catalog.objects);
    await this.recordOrigins();
    await this.recordHost(catalog);
    this.objectCount = catalog.objects.length;
    await linkStrayHeads(catalog, this.trail, writer, this.cutPoints);
    const chain = await this.ownChain(catalog, tip);
    const need = this.needOf(catalog, chain, tip);
    onNeed(need);
    if (chain === null) {
      // A clone's log looks like the continuation of an idle source, until that has another entry.
      if (tip.slot === this.trail.newest?.slot) this.options.source.requestEntry();
      return;
    }
    // A failure of either must not keep the other from running.
    const results = await Promise.allSettled([
      need?.isUrgent ? null : this.restoreCheck.run(catalog),
      this.cleanUp(catalog, chain, (run) => onNeed(this.needAfterLoss(chain, run, tip))),
    ]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  private async cleanUp(
    catalog: Catalog,
    chain: Chain,
    onUnreadable: (run: readonly IndexObject[]) => void,
  ): Promise<void> {
    const { objects, clock, retentionMs, tuning, logger } = this.options;
    const { keyId } = objects;
    const settings = { writer: this.writer.id, keyId, nowMs: clock.wallMs(), retentionMs, tuning };
    const { remove, abandoned, merge, overdueMs } = planCleanup({ catalog, chain, ...settings });
    this.overdueMs = overdueMs;
    const removed = new Set(remove);
    const cut = chain.objects.filter(({ key }) => removed.has(key));
    this.cutPoints = new Set(cut.map(({ from }) => pointText(from)));
    this.undeleted = (await this.removeInOrder(remove)) + (await this.removeInOrder(abandoned));
    for (const run of merge) {
      // While the sources cannot be deleted, merging would only add objects.
      if (this.undeleted > 0) break;
      try {
        await this.merge(run);
        this.undeleted = await this.removeInOrder(run.map(({ key }) => key));
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
        logger.warn({ error: error.finding }, 'cannot read an archived object');
        onUnreadable(run);
      }
    }
    logger.debug({ removed: remove.length, merged: merge.length }, 'archive maintained');
  }

  /** Stops at an object that is locked, as the younger ones then are. Returns how many are left. */
  private async removeInOrder(keys: readonly string[]): Promise<number> {
    const { objects, logger } = this.options;
    for (const [done, key] of keys.entries()) {
      try {
        await objects.store.remove(key);
      } catch (error) {
        if (!(error instanceof ObjectStoreError && error.isForbidden)) throw error;
        const fields = { error: error.message, objects: keys.length - done };
        if (this.warnings.ask() !== null)
          logger.warn(fields, 'the store forbids deleting obsolete archive objects');
        return fields.objects;
      }
    }
    return 0;
  }

  /** Null if the archive continues beyond this replica: it lags, or a clone has written that. */
  private async ownChain(catalog: Catalog, tip: Point): Promise<Chain | null> {
    for (const chain of catalog.chains()) {
      if (chain.head.slot >= tip.slot && (await this.trail.has(chain.head))) return chain;
    }
    return null;
  }

  private needOf(catalog: Catalog, own: Chain | null, tip: Point): SnapshotNeed | null {
    const { objects, clock, retentionMs, tuning, source } = this.options;
    const chain = own ?? { head: tip, objects: catalog.leadingTo(tip) };
    const range = rangesOf(catalog, chain).at(-1);
    const fresh = { minSlot: tip.slot, isUrgent: false };
    if (range === undefined || range.break !== null) return { ...fresh, isUrgent: true };
    if (own === null) return null;
    const { slot, snapshot } = range.bases.at(-1) as Range['bases'][number];
    const logs = range.logs.filter(({ to }) => to.slot > slot);
    const first = (snapshot ?? logs[0]) as IndexObject;
    // The newest state should depend neither on an old key nor on another history.
    if ([first, ...logs].some(({ keyId }) => keyId !== objects.keyId)) return fresh;
    const owners = catalog.chains().filter((other) => other.objects.includes(first));
    if (owners.length > 1) return fresh;
    const periodMs = Math.min(tuning.snapshotMs, retentionMs / SNAPSHOTS_PER_RETENTION);
    if (logs.length > 0 && clock.wallMs() - first.writtenMs > periodMs) return fresh;
    const bytes = logs.reduce((sum, log) => sum + log.bytes, 0);
    if (bytes < Math.max(tuning.logBytesPerSnapshot, 2 * (snapshot?.bytes ?? 0))) return null;
    const { newestSlot } = source.storage.snapshots;
    return newestSlot > slot ? { ...fresh, minSlot: newestSlot } : fresh;
  }

  private needAfterLoss(
    chain: Chain,
    run: readonly IndexObject[],
    tip: Point,
  ): SnapshotNeed | null {
    const { to } = run.at(-1) as IndexObject;
    const isCovered = chain.objects.some((o) => o.kind === 'snapshot' && o.from.slot >= to.slot);
    return isCovered ? null : { minSlot: tip.slot, isUrgent: true };
  }

  private async merge(run: readonly IndexObject[]): Promise<void> {
    const { objects } = this.options;
    const contents: LogContent[] = [];
    for (const object of run) contents.push(await readLog(objects, object));
    const content = encodeLog({
      previous: (contents[0] as LogContent).previous,
      digest: contents.findLast(({ digest }) => digest.slot > 0)?.digest ?? NO_DIGEST,
      entries: contents.flatMap(({ entries }) => entries),
    });
    const { from } = run[0] as IndexObject;
    const { to, writer, serverId, writtenMs } = run.at(-1) as IndexObject;
    const { zxid, timeMs } = run.reduce((best, one) => (one.zxid >= best.zxid ? one : best));
    const fields = { from, to, zxid, timeMs, writer, serverId, writtenMs };
    await this.writer.putIndex({ kind: 'log', ...fields }, content);
  }

  private async recordHost({ cluster, hosts }: Catalog): Promise<void> {
    const { hostName: name, clock } = this.options;
    const writer = this.writer.id;
    if (name === '' || hosts.some((host) => host.writer === writer)) return;
    await this.writer.put(hostKey(cluster, { writer, writtenMs: clock.wallMs(), name }));
  }

  /** Tells readers which histories this ensemble was restored or rescued from. */
  private async recordOrigins(): Promise<void> {
    if (this.hasOrigins) return;
    const { objects, disk, dataDir, clock } = this.options;
    const { cluster } = this.writer;
    const ancestors = await readAncestors({ disk, checksums: objects.io.checksums }, dataDir);
    const known = ancestors.length === 0 ? [] : await listOrigins(objects.store, cluster);
    for (const parent of ancestors.map(({ clusterId }) => hexOf(clusterId))) {
      if (known.some((origin) => origin.parent === parent)) continue;
      await this.writer.put(originKey(cluster, { parent, sinceMs: clock.wallMs() }));
    }
    // A member that has just joined may not have learned them yet.
    this.hasOrigins = ancestors.length > 0;
  }
}
