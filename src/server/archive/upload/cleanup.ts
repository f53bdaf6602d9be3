import { LogRateLimiter } from '../../../common/io/log-rate-limiter.ts';
import { ObjectStoreError } from '../../../common/io/object-store.ts';
import { type Condition, conditionIf } from '../../health/service-state.ts';
import { StorageError } from '../../storage/errors.ts';
import type { Catalog, Chain } from '../catalog.ts';
import { encodeLog, type LogObjectContent, NO_DIGEST, readLog } from '../log-object.ts';
import { type IndexObject, partKeys, pointText } from '../names.ts';
import { type IndexEntry, keyCount, listSpan, StaleListingError } from '../span.ts';
import { type CleanupInput, type CleanupPlan, planBatch, planCleanup } from './cleanup-plan.ts';
import type { UploadParts } from './parts.ts';
import { RetentionClockCheck } from './retention-clock-check.ts';

const WARN_EVERY_MS = 3_600_000;
/** In periods of maintenance. After that, a new listing must show whether a clone has appeared. */
const PLAN_PERIODS = 12;
/** In periods of maintenance. The mark of an earlier uploader delays expiry by one. */
const OVERDUE_PERIODS = 6;
/** So many objects of a span are planned at once. */
const BATCH_OBJECTS = 1_024;

type OnUnreadable = (run: readonly IndexObject[]) => void;

class CleanupPlanExpiredError extends Error {}

/** Deletes the obsolete objects of this server's history, and merges the small ones. */
export class ArchiveCleanup {
  /** What the last run would have deleted, had the store allowed it. */
  undeleted = 0;
  /** For how long the first of those objects had been past the retention. */
  private undeletedMs = 0;
  /** For how long the objects that the last run had to keep were past the retention. */
  overdueMs = 0;
  /** The last run has found a date that another source contradicts. */
  private isDateInDoubt = false;
  /**
   * Where the objects began that the last run removed. If a clone removed its side of a fork at the
   * same time, only this shows whose the objects before the fork are.
   */
  cutPoints: ReadonlySet<string> = new Set();
  private readonly options: UploadParts;
  private readonly clockCheck: RetentionClockCheck;
  private readonly warnings: LogRateLimiter;
  private deadlineMs = 0;

  constructor(options: UploadParts) {
    this.options = options;
    this.clockCheck = new RetentionClockCheck(options.clock, options.retentionMs);
    this.warnings = new LogRateLimiter(options.clock, WARN_EVERY_MS);
  }

  get conditions(): Condition[] {
    const limitMs = OVERDUE_PERIODS * this.options.tuning.maintenanceMs;
    return [
      ...conditionIf(this.overdueMs > limitMs, 'archive-retention-overdue'),
      ...conditionIf(this.undeletedMs > limitMs, 'archive-objects-undeletable'),
      ...conditionIf(this.isDateInDoubt, 'archive-date-in-doubt'),
    ];
  }

  /** False if work remains that needs a new listing. */
  async run(catalog: Catalog, chain: Chain, onUnreadable: OnUnreadable): Promise<boolean> {
    const { objects, clock, retentionMs, tuning, logger } = this.options;
    const { keyId, io } = objects;
    await io.pause?.();
    const ages = this.clockCheck.measure(chain.objects, catalog.listing.storeNowMs);
    const input = {
      catalog,
      chain,
      writer: this.options.writer.id,
      keyId,
      ages,
      retentionMs,
      tuning,
    };
    const plan = planCleanup(input);
    await io.pause?.();
    this.overdueMs = plan.overdueMs;
    this.isDateInDoubt = ages.isSkewed || plan.isDelayedByDoubt;
    this.cutPoints = new Set(plan.remove.map(({ from }) => pointText(from)));
    this.deadlineMs = clock.monotonicMs() + PLAN_PERIODS * tuning.maintenanceMs;
    try {
      this.undeleted = (await this.remove(plan.remove)) + (await this.removeKeys(plan.abandoned));
      await this.mergeAll(plan.merge, onUnreadable);
      for (const span of plan.fragmented) await this.compact(span, input, onUnreadable);
    } catch (error) {
      if (error instanceof CleanupPlanExpiredError || error instanceof StaleListingError)
        return false;
      throw error;
    }
    logger.debug({ removed: plan.remove.length, merged: plan.merge.length }, 'archive maintained');
    return true;
  }

  /** Stops at an object that is locked, as the younger ones then are. Returns how many are left. */
  private async remove(entries: readonly IndexEntry[]): Promise<number> {
    const { objects, clock, retentionMs } = this.options;
    const { cluster } = this.options.writer;
    let left = entries.reduce((sum, one) => sum + keyCount(one), 0);
    for (const entry of entries) {
      for await (const object of listSpan(objects.store, cluster, entry)) {
        this.requireFreshPlan();
        const keys = [object.key, ...(object.kind === 'snapshot' ? partKeys(cluster, object) : [])];
        left = Math.max(0, left - keys.length);
        const undeleted = await this.removeKeys(keys, left);
        if (undeleted === 0) continue;
        this.undeletedMs = Math.max(0, clock.wallMs() - object.writtenMs - retentionMs);
        return undeleted;
      }
    }
    this.undeletedMs = 0;
    return 0;
  }

  /** Returns 0, or after a refusal the number of keys that are left, plus `following`. */
  private async removeKeys(keys: readonly string[], following = 0): Promise<number> {
    const { objects, logger } = this.options;
    for (const [done, key] of keys.entries()) {
      try {
        await objects.store.remove(key);
      } catch (error) {
        if (!(error instanceof ObjectStoreError && error.isForbidden)) throw error;
        const fields = { error: error.message, objects: keys.length - done + following };
        if (this.warnings.ask() !== null)
          logger.warn(fields, 'the store forbids deleting obsolete archive objects');
        return fields.objects;
      }
    }
    return 0;
  }

  private async compact(
    span: IndexEntry,
    input: CleanupInput,
    onUnreadable: OnUnreadable,
  ): Promise<void> {
    if (this.undeleted > 0) return;
    const batch: IndexObject[] = [];
    for await (const object of listSpan(
      this.options.objects.store,
      this.options.writer.cluster,
      span,
    )) {
      if (batch.push(object) < BATCH_OBJECTS && object.key !== span.key) continue;
      const { remove, merge } = planBatch(input, batch.splice(0));
      this.undeleted = await this.remove(remove);
      await this.mergeAll(merge, onUnreadable);
      if (this.undeleted > 0) return;
    }
  }

  private async mergeAll(runs: CleanupPlan['merge'], onUnreadable: OnUnreadable): Promise<void> {
    for (const run of runs) {
      // While the sources cannot be deleted, merging would only add objects.
      if (this.undeleted > 0) return;
      this.requireFreshPlan();
      try {
        await this.merge(run);
        this.undeleted = await this.removeKeys(run.map(({ key }) => key));
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
        this.options.logger.warn({ error: error.finding }, 'cannot read an archived object');
        onUnreadable(run);
      }
    }
  }

  private async merge(run: readonly IndexObject[]): Promise<void> {
    const { objects } = this.options;
    const contents: LogObjectContent[] = [];
    for (const object of run) contents.push(await readLog(objects, object));
    const content = encodeLog({
      previous: (contents[0] as LogObjectContent).previous,
      digest: contents.findLast(({ digest }) => digest.slot > 0)?.digest ?? NO_DIGEST,
      entries: contents.flatMap(({ entries }) => entries),
    });
    const { from } = run[0] as IndexObject;
    const { to, writer, serverId, writtenMs } = run.at(-1) as IndexObject;
    const { zxid, timeMs } = run.reduce((best, one) => (one.zxid >= best.zxid ? one : best));
    const fields = { from, to, zxid, timeMs, writer, serverId, writtenMs };
    await this.options.writer.putIndex({ kind: 'log', ...fields }, content);
  }

  private requireFreshPlan(): void {
    if (this.options.clock.monotonicMs() > this.deadlineMs) throw new CleanupPlanExpiredError();
  }
}
