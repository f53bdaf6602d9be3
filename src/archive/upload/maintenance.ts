import { hexOf } from '../../base/bytes.ts';
import { readAncestors } from '../../datadir/ancestors.ts';
import { StorageError } from '../../storage/errors.ts';
import { Catalog, type Chain } from '../catalog.ts';
import { encodeLog, type LogContent, NO_DIGEST, readLog } from '../log-object.ts';
import { type IndexObject, listOrigins, originKey, type Point, pointText } from '../names.ts';
import { type Range, rangesOf } from '../ranges.ts';
import { planCleanup } from './cleanup-plan.ts';
import { linkStrayHeads } from './links.ts';
import type { UploadOptions } from './source.ts';
import type { Trail } from './trail.ts';
import type { ObjectWriter } from './writer.ts';

/** Fewer snapshots would keep much more log than the retention asks for. */
const SNAPSHOTS_PER_RETENTION = 4;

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
  private readonly options: UploadOptions;
  private readonly trail: Trail;
  private readonly writer: ObjectWriter;
  private hasOrigins = false;
  /**
   * Where the objects began that the last run removed. If a clone removed its side of a fork at the
   * same time, only this shows whose the objects before the fork are.
   */
  private cutPoints: ReadonlySet<string> = new Set();

  constructor(options: UploadOptions, trail: Trail, writer: ObjectWriter) {
    this.options = options;
    this.trail = trail;
    this.writer = writer;
  }

  async run(tip: Point, onNeed: (need: SnapshotNeed | null) => void): Promise<void> {
    const { objects, clock, retentionMs, tuning, logger } = this.options;
    const { writer } = this;
    await this.recordOrigins();
    const catalog = await Catalog.read(objects, writer.cluster);
    this.objectCount = catalog.objects.length;
    await linkStrayHeads(catalog, this.trail, writer, this.cutPoints);
    const chain = await this.ownChain(catalog, tip);
    onNeed(this.needOf(catalog, chain, tip));
    if (chain === null) {
      // A clone's log looks like the continuation of an idle source, until that has another entry.
      if (tip.slot === this.trail.newest?.slot) this.options.source.requestEntry();
      return;
    }
    const { keyId } = objects;
    const settings = { writer: writer.id, keyId, nowMs: clock.wallMs(), retentionMs, tuning };
    const { remove, merge } = planCleanup({ catalog, chain, ...settings });
    const removed = new Set(remove);
    const cut = chain.objects.filter(({ key }) => removed.has(key));
    this.cutPoints = new Set(cut.map(({ from }) => pointText(from)));
    for (const key of remove) await objects.store.remove(key);
    for (const run of merge) {
      await this.merge(run).catch((error: unknown) => {
        if (!(error instanceof StorageError)) throw error;
        logger.warn({ error: error.finding }, 'cannot read an archived object');
        onNeed(this.needAfterLoss(chain, run, tip));
      });
    }
    logger.debug({ removed: remove.length, merged: merge.length }, 'archive maintained');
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
    for (const { key } of run) await objects.store.remove(key);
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
