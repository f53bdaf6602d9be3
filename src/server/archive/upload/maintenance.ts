import { hexOf } from '../../../common/base/bytes.ts';
import { readAncestors } from '../../cluster/lineage/ancestors-file.ts';
import { type Condition, conditionIf } from '../../health/service-state.ts';
import { Catalog, type Chain } from '../catalog.ts';
import { hostKey } from '../hosts.ts';
import { ListingTooLargeError } from '../listing.ts';
import { type IndexObject, type LogPoint, listOrigins, originKey, pointText } from '../names.ts';
import { type Range, rangesOf } from '../ranges.ts';
import { currentSightingKey } from '../sighting.ts';
import type { IndexEntry } from '../span.ts';
import { restAfterListingMs } from '../tuning.ts';
import { ArchiveCleanup } from './cleanup.ts';
import { findMissingKeys, keyIdsOf } from './missing-keys.ts';
import type { UploadParts } from './parts.ts';
import { RestoreCheck } from './restore-check.ts';
import type { UploadProgress } from './upload-progress.ts';
import type { ObjectWriter } from './writer.ts';

/** Fewer snapshots would keep much more log than the retention asks for. */
const SNAPSHOTS_PER_RETENTION = 4;
/** The least pause after a listing that was too long, in periods of maintenance. */
const SUSPENSION_PERIODS = 12;

/** What the archive lacks. */
export interface SnapshotNeed {
  /** The snapshot must be of this slot or a later one. */
  readonly minSlot: number;
  /** The tip cannot be restored without it. */
  readonly isUrgent: boolean;
}

type OnNeed = (need: SnapshotNeed | null) => void;

/**
 * Checks that the tip can be restored, applies the retention, and merges small objects. Deleting
 * needs every name, so a long archive gets that full run seldom, and `checkTip` in between.
 */
export class ArchiveMaintenance {
  /** The last full run needed more memory than its budget. */
  isSuspended = false;
  /** A snapshot of this slot or a later one is archived; 0 if none is known. */
  snapshotSlot = 0;
  /** Monotonic time before which no full run begins; 0 while the archive is short. */
  restsUntilMs = 0;
  /** As of the last listing. */
  private missingKeys: Condition[] = [];
  readonly cleanup: ArchiveCleanup;
  readonly restoreCheck: RestoreCheck;
  private readonly options: UploadParts;
  /** The keys of the last full listing, and of the shorter ones since. */
  private readonly retainedKeyIds = new Set<string>();
  private hasOrigins = false;
  /** Monotonic time at which `checkTip` last requested a snapshot because it was over budget. */
  private uncheckedSnapshotMs = Number.NEGATIVE_INFINITY;

  constructor(options: UploadParts) {
    this.options = options;
    this.cleanup = new ArchiveCleanup(options);
    this.restoreCheck = new RestoreCheck(options);
  }

  get conditions(): Condition[] {
    const suspended = conditionIf(this.isSuspended, 'archive-maintenance-suspended');
    return [...this.missingKeys, ...this.cleanup.conditions, ...suspended];
  }

  async run(tip: LogPoint, onNeed: OnNeed): Promise<void> {
    const { clock, tuning } = this.options;
    try {
      await this.runWithinBudget(tip, onNeed);
    } catch (error) {
      if (!(error instanceof ListingTooLargeError)) throw error;
      const restMs = restAfterListingMs(error.nameCount, tuning);
      const suspensionMs = SUSPENSION_PERIODS * tuning.maintenanceMs;
      this.restsUntilMs = clock.monotonicMs() + Math.max(restMs, suspensionMs);
      this.isSuspended = true;
    }
  }

  /** Lists only what follows the newest snapshot. Returns the number of names that it has read. */
  async checkTip(tip: LogPoint, onNeed: OnNeed): Promise<number> {
    try {
      if (!this.isSuspended || this.snapshotSlot > 0) {
        const catalog = await this.list(tip, this.snapshotSlot);
        onNeed(this.needOf(catalog, await this.ownChain(catalog, tip), tip));
        return catalog.listing.nameCount;
      }
    } catch (error) {
      if (!(error instanceof ListingTooLargeError)) throw error;
      // The excess may be a clone's, and another snapshot would then not shorten the listing.
      const { clock, tuning } = this.options;
      if (clock.monotonicMs() - this.uncheckedSnapshotMs < tuning.snapshotMs)
        return error.nameCount;
      this.uncheckedSnapshotMs = clock.monotonicMs();
    }
    onNeed({ minSlot: tip.slot, isUrgent: false });
    return 0;
  }

  private async runWithinBudget(tip: LogPoint, onNeed: OnNeed): Promise<void> {
    const { clock, tuning } = this.options;
    const catalog = await this.list(tip, 0);
    const restMs = restAfterListingMs(catalog.listing.nameCount, tuning);
    this.restsUntilMs = restMs === 0 ? 0 : clock.monotonicMs() + restMs;
    this.isSuspended = false;
    await linkStrayHeads(
      catalog,
      this.options.progress,
      this.options.writer,
      this.cleanup.cutPoints,
    );
    const chain = await this.ownChain(catalog, tip);
    this.retainedKeyIds.clear();
    const need = this.needOf(catalog, chain, tip);
    onNeed(need);
    if (chain === null) return;
    // A failure of either must not keep the other from running.
    const [check, cleanup] = await Promise.allSettled([
      this.restoreCheck.run(catalog, need?.isUrgent !== true),
      this.cleanup.run(catalog, chain, (run) => onNeed(this.needAfterLoss(chain, run, tip))),
    ]);
    if (cleanup.status === 'rejected') throw cleanup.reason;
    if (!cleanup.value) this.restsUntilMs = Math.min(this.restsUntilMs, clock.monotonicMs());
    if (check.status === 'rejected') throw check.reason;
  }

  private async list(tip: LogPoint, fromSlot: number): Promise<Catalog> {
    const { objects, tuning } = this.options;
    const options = { fromSlot, tipSlot: tip.slot, entriesMax: tuning.entriesMax };
    const catalog = await Catalog.read(objects, this.options.writer.cluster, options);
    await this.options.missingDetector.check(catalog.objects);
    await this.recordOrigins();
    await this.recordHost(catalog);
    return catalog;
  }

  /** Null if the archive continues beyond this replica: it lags, or a clone has written that. */
  private async ownChain(catalog: Catalog, tip: LogPoint): Promise<Chain | null> {
    await catalog.traceChains(this.options.objects);
    for (const chain of catalog.chains()) {
      if (chain.head.slot >= tip.slot && (await this.options.progress.has(chain.head)))
        return chain;
    }
    // A clone's log looks like the continuation of an idle source, until that has another entry.
    if (tip.slot === this.options.progress.newest?.slot) this.options.source.requestEntry();
    return null;
  }

  private needOf(catalog: Catalog, own: Chain | null, tip: LogPoint): SnapshotNeed | null {
    const { objects, clock, retentionMs, tuning, source } = this.options;
    const chain = own ?? { head: tip, objects: catalog.leadingTo(tip) };
    const ranges = rangesOf(catalog, chain);
    for (const id of keyIdsOf(ranges)) this.retainedKeyIds.add(id);
    this.missingKeys = findMissingKeys(objects, ranges, this.retainedKeyIds);
    const range = ranges.at(-1);
    const fresh = { minSlot: tip.slot, isUrgent: false };
    if (range === undefined || range.break !== null) return { ...fresh, isUrgent: true };
    if (own === null) return null;
    const { slot, snapshot } = range.bases.at(-1) as Range['bases'][number];
    this.snapshotSlot = slot;
    const logs = range.logs.filter(({ to }) => to.slot > slot);
    const first = (snapshot ?? logs[0]) as IndexEntry;
    // The newest state should depend neither on an old key nor on another history.
    if ([first, ...logs].some(({ keyId }) => keyId !== objects.keyId)) return fresh;
    const owners = catalog.chains().filter((other) => other.objects.includes(first));
    if (owners.length > 1) return fresh;
    const periodMs = Math.min(tuning.snapshotMs, retentionMs / SNAPSHOTS_PER_RETENTION);
    // A date in the future must not stop the snapshots until that date.
    const ageMs = Math.abs(clock.wallMs() - (first.span?.first ?? first).writtenMs);
    if (logs.length > 0 && ageMs > periodMs) return fresh;
    const bytes = logs.reduce((sum, log) => sum + log.bytes, 0);
    if (bytes < Math.max(tuning.logBytesPerSnapshot, 2 * (snapshot?.bytes ?? 0))) return null;
    const { newestSlot } = source.storage.snapshots;
    return newestSlot > slot ? { ...fresh, minSlot: newestSlot } : fresh;
  }

  private needAfterLoss(
    chain: Chain,
    run: readonly IndexObject[],
    tip: LogPoint,
  ): SnapshotNeed | null {
    const { to } = run.at(-1) as IndexObject;
    const isCovered = chain.objects.some((o) => o.kind === 'snapshot' && o.from.slot >= to.slot);
    return isCovered ? null : { minSlot: tip.slot, isUrgent: true };
  }

  private async recordHost({ cluster, listing }: Catalog): Promise<void> {
    const { hostName: name, clock } = this.options;
    const writer = this.options.writer.id;
    if (name === '' || listing.hosts.some((host) => host.writer === writer)) return;
    await this.options.writer.put(hostKey(cluster, { writer, writtenMs: clock.wallMs(), name }));
  }

  /** Tells readers which histories this ensemble was restored or rescued from. */
  private async recordOrigins(): Promise<void> {
    if (this.hasOrigins) return;
    const { objects, disk, dataDir, clock } = this.options;
    const { cluster } = this.options.writer;
    const ancestors = await readAncestors({ disk, checksums: objects.io.checksums }, dataDir);
    const known = ancestors.length === 0 ? [] : await listOrigins(objects.store, cluster);
    for (const { clusterId, end } of ancestors) {
      const parent = hexOf(clusterId);
      if (known.some((origin) => origin.parent === parent)) continue;
      const sinceMs = clock.wallMs();
      // This comes first, because readers judge an origin without a sighting by its date alone.
      await this.options.writer.put(
        await currentSightingKey(objects.store, cluster, parent, end.slot),
      );
      await this.options.writer.put(originKey(cluster, { parent, sinceMs }));
    }
    // A member that has just joined may not have learned them yet.
    this.hasOrigins = ancestors.length > 0;
  }
}

/**
 * Records the ancestry that the names do not show yet. Two servers that uploaded at once leave a
 * stray head, which would count as another history, and keep what precedes it from expiring.
 */
async function linkStrayHeads(
  catalog: Catalog,
  progress: UploadProgress,
  writer: ObjectWriter,
  ancestors: ReadonlySet<string>,
): Promise<void> {
  const own: LogPoint[] = [];
  for (const head of catalog.heads)
    if (ancestors.has(pointText(head)) || (await progress.has(head))) own.push(head);
  const last = own.sort((a, b) => a.slot - b.slot).pop();
  if (last === undefined) return;
  const links = [...catalog.overlaps, ...own.map((from) => ({ from, to: last }))];
  for (const { from, to } of links) {
    // An overlap in a clone's history is for its servers to record.
    if (!catalog.leadsTo(to, last)) continue;
    catalog.include(await writer.putIndex({ kind: 'link', from, to }));
  }
}
