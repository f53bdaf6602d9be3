import type { Catalog, Chain } from '../catalog.ts';
import { type IndexObject, partKeys, partWrittenMs, pointText, samePoint } from '../names.ts';
import { rangesOf } from '../ranges.ts';
import type { Tuning } from '../tuning.ts';

/** No upload that is still running began this long ago. */
const ABANDONED_MS = 86_400_000;
const MERGED_OBJECTS_MAX = 512;
/** A shorter object is merged again however little follows it. */
const REWRITE_SHARE = 64;

export interface CleanupInput {
  readonly catalog: Catalog;
  /** The chain whose head is in this server's history. */
  readonly chain: Chain;
  readonly writer: string;
  readonly keyId: string;
  readonly nowMs: number;
  readonly retentionMs: number;
  readonly tuning: Tuning;
}

export interface CleanupPlan {
  /** Oldest first, so that every interruption leaves the remaining objects connected. */
  readonly remove: readonly string[];
  /** Nothing depends on these. */
  readonly abandoned: readonly string[];
  /** Runs of consecutive log objects, each to be replaced by one. */
  readonly merge: readonly (readonly IndexObject[])[];
  /** For how long an object that stays has been past the retention; 0 if there is none. */
  readonly overdueMs: number;
}

/** Chooses only among objects that the hash chain assigns to this history and to no other. */
export function planCleanup(input: CleanupInput): CleanupPlan {
  const { catalog, chain, nowMs, retentionMs, tuning } = input;
  const marks = recentMarksOfOthers(input);
  const shared = sharedObjects(input);
  // A copy of a stopped ensemble continues its history, and may have a shorter retention.
  const isHeld = (one: IndexObject): boolean =>
    one.retentionMs > retentionMs && nowMs - one.writtenMs < one.retentionMs;
  const heldSlot = chain.objects.find(isHeld)?.to.slot ?? Number.POSITIVE_INFINITY;
  const expired = rangesOf(catalog, chain)
    .flatMap((range) => range.bases.flatMap(({ snapshot }) => snapshot ?? []))
    .filter((one) => one.from.slot < heldSlot && one.writtenMs <= nowMs - retentionMs);
  // The newest snapshot before the window restores all of it. Without one, nothing has expired.
  const oldest = expired.findLast((one) => marks.every((mark) => restores(one, mark, input.keyId)));
  const covered = coveredLogs(chain.objects, marks);
  const isObsolete = (object: IndexObject): boolean => {
    if (isHeld(object)) return false;
    if (object.kind === 'mark') return nowMs - object.writtenMs > tuning.maintenanceMs;
    if (covered.has(object)) return true;
    if (oldest === undefined) return false;
    if (object.kind !== 'snapshot') return object.to.slot <= oldest.from.slot;
    return (object.from.slot - oldest.from.slot || object.writtenMs - oldest.writtenMs) < 0;
  };
  const obsolete = new Set(chain.objects.filter((one) => !shared.has(one) && isObsolete(one)));
  const remove = [...obsolete]
    .sort((a, b) => removalRank(a) - removalRank(b) || a.from.slot - b.from.slot)
    .flatMap((one) => [
      one.key,
      ...(one.kind === 'snapshot' ? partKeys(catalog.cluster, one) : []),
    ]);
  const kept = chain.objects.filter((one) => !obsolete.has(one));
  const firstLog = kept.find((one) => one.kind === 'log' && !shared.has(one));
  const due = expired.find(({ from }) => from.slot >= (firstLog?.to.slot ?? Infinity));
  return {
    overdueMs: due === undefined ? 0 : nowMs - retentionMs - due.writtenMs,
    remove,
    abandoned: abandonedKeys(catalog, nowMs),
    merge: mergeRuns(input, kept, shared),
  };
}

/** An object goes before every log that it needs to reach the head, or to be replayed. */
function removalRank({ kind, from, to }: IndexObject): number {
  return kind === 'snapshot' ? from.slot + 0.5 : to.slot;
}

/**
 * The writer of such a mark is usually an earlier uploader of this ensemble, but may belong to an
 * idle ensemble of which this one is a clone. So the state at the mark must stay restorable.
 */
function recentMarksOfOthers({ chain, writer, nowMs, tuning }: CleanupInput): IndexObject[] {
  return chain.objects.filter(
    (one) =>
      one.kind === 'mark' && one.writer !== writer && nowMs - one.writtenMs <= tuning.maintenanceMs,
  );
}

/** Whether the mark's writer can restore its state from the snapshot. It may lack our key. */
function restores(snapshot: IndexObject, mark: IndexObject, ownKeyId: string): boolean {
  return (
    snapshot.to.slot <= mark.to.slot && (snapshot.keyId !== ownKeyId || mark.keyId === ownKeyId)
  );
}

/** What another history needs: everything before a fork. */
function sharedObjects({ catalog, chain }: CleanupInput): Set<IndexObject> {
  const others = catalog.chains().filter(({ head }) => !samePoint(head, chain.head));
  return new Set(others.flatMap(({ objects }) => objects));
}

/** Logs within another one. The order is total, so two servers never remove each other's copy. */
function coveredLogs(
  objects: readonly IndexObject[],
  marks: readonly IndexObject[],
): Set<IndexObject> {
  const logs = objects
    .filter(({ kind }) => kind === 'log')
    .sort((a, b) => a.from.slot - b.from.slot || b.to.slot - a.to.slot || (a.key < b.key ? -1 : 1));
  const covered = new Set<IndexObject>();
  let endSlot = 0;
  for (const log of logs) {
    // A log that continues beyond a mark may not belong to the history of the mark's writer.
    const isNeeded = marks.some(({ to }) => log.to.slot <= to.slot && to.slot < endSlot);
    if (log.to.slot <= endSlot && !isNeeded) covered.add(log);
    endSlot = Math.max(endSlot, log.to.slot);
  }
  return covered;
}

/** Parts without a snapshot, temporary files, and the hosts of writers without objects. */
function abandonedKeys(catalog: Catalog, nowMs: number): string[] {
  const { cluster, objects, parts, temporaries, hosts } = catalog;
  const writers = new Set(objects.map(({ writer }) => writer));
  const snapshots = objects.filter(({ kind }) => kind === 'snapshot');
  const used = new Set(snapshots.flatMap((one) => partKeys(cluster, one)));
  const isOld = (writtenMs: number | null): boolean => nowMs - (writtenMs ?? nowMs) > ABANDONED_MS;
  return [
    ...[...parts].filter((key) => !used.has(key) && isOld(partWrittenMs(key))),
    ...[...temporaries, ...hosts.filter(({ writer }) => !writers.has(writer))]
      .filter(({ writtenMs }) => isOld(writtenMs))
      .map(({ key }) => key),
  ];
}

function mergeRuns(
  { nowMs, tuning, keyId, retentionMs }: CleanupInput,
  kept: readonly IndexObject[],
  shared: ReadonlySet<IndexObject>,
): IndexObject[][] {
  // Other objects are tied to the log by these points, so each stays the end of an object.
  const named = kept.filter(({ kind }) => kind !== 'log').flatMap(({ from, to }) => [from, to]);
  const ends = new Set(named.map(pointText));
  const runs: IndexObject[][] = [];
  let bytes = 0;
  for (const log of kept) {
    const isSettled = nowMs - log.writtenMs > tuning.maintenanceMs;
    if (log.kind !== 'log' || !isSettled || shared.has(log) || log.keyId !== keyId) continue;
    // A merged object has this server's retention.
    if (log.retentionMs > retentionMs) continue;
    const run = runs.at(-1) ?? [];
    const last = run.at(-1);
    const fits = bytes + log.bytes <= tuning.objectBytes && run.length < MERGED_OBJECTS_MAX;
    if (last && fits && samePoint(last.to, log.from) && !ends.has(pointText(log.from))) {
      run.push(log);
      bytes += log.bytes;
    } else {
      runs.push([log]);
      bytes = log.bytes;
    }
  }
  const rewriteBytes = tuning.objectBytes / REWRITE_SHARE;
  return runs.map((run) => worthMerging(run, rewriteBytes)).filter(({ length }) => length > 1);
}

/** Skips a long first object while it outweighs the rest, so that each byte is rewritten seldom. */
function worthMerging(run: IndexObject[], rewriteBytes: number): IndexObject[] {
  const [first, ...rest] = run;
  const restBytes = rest.reduce((sum, { bytes }) => sum + bytes, 0);
  if (first === undefined || first.bytes <= Math.max(rewriteBytes, restBytes)) return run;
  return worthMerging(rest, rewriteBytes);
}
