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
}

/** Chooses only among objects that the hash chain assigns to this history and to no other. */
export function planCleanup(input: CleanupInput): CleanupPlan {
  const { catalog, chain, nowMs, retentionMs, tuning } = input;
  const mark = recentMarkOfAnother(input);
  const shared = sharedObjects(input, mark);
  const bases = rangesOf(catalog, chain).flatMap((range) => range.bases);
  // A copy of a stopped ensemble continues its history, and may have a shorter retention.
  const isHeld = (one: IndexObject): boolean =>
    one.retentionMs > retentionMs && nowMs - one.writtenMs < one.retentionMs;
  const heldSlot = Math.min(
    chain.objects.find(isHeld)?.to.slot ?? Number.POSITIVE_INFINITY,
    // What precedes the mark stays, so removing later objects would look like a loss.
    mark?.to.slot ?? Number.POSITIVE_INFINITY,
  );
  // The newest snapshot before the window restores all of it. Without one, nothing has expired.
  const oldest = bases.findLast(
    ({ slot, snapshot }) =>
      snapshot !== null && slot < heldSlot && snapshot.writtenMs <= nowMs - retentionMs,
  )?.snapshot;
  const covered = coveredLogs(chain.objects);
  const isObsolete = (object: IndexObject): boolean => {
    if (isHeld(object)) return false;
    if (object.kind === 'mark') return nowMs - object.writtenMs > tuning.maintenanceMs;
    if (covered.has(object)) return true;
    if (oldest == null) return false;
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
  return {
    remove,
    abandoned: abandonedKeys(catalog, nowMs),
    merge: mergeRuns(input, kept, shared),
  };
}

/** An object goes before every log that it needs to reach the head, or to be replayed. */
function removalRank({ kind, from, to }: IndexObject): number {
  return kind === 'snapshot' ? from.slot + 0.5 : to.slot;
}

/** Its writer may belong to an idle ensemble of which this one is a clone. */
function recentMarkOfAnother({ chain, writer, nowMs, tuning }: CleanupInput): IndexObject | null {
  const isRecent = ({ writtenMs }: IndexObject): boolean =>
    nowMs - writtenMs <= tuning.maintenanceMs;
  return (
    chain.objects.findLast(
      (one) => one.kind === 'mark' && one.writer !== writer && isRecent(one),
    ) ?? null
  );
}

/** What another history needs: everything before a fork, and everything before the mark. */
function sharedObjects(
  { catalog, chain }: CleanupInput,
  mark: IndexObject | null,
): Set<IndexObject> {
  const others = catalog.chains().filter(({ head }) => !samePoint(head, chain.head));
  const marked = mark === null ? [] : catalog.leadingTo(mark.to);
  return new Set([...others.flatMap(({ objects }) => objects), ...marked]);
}

/** Logs within another one. The order is total, so two servers never remove each other's copy. */
function coveredLogs(objects: readonly IndexObject[]): Set<IndexObject> {
  const logs = objects
    .filter(({ kind }) => kind === 'log')
    .sort((a, b) => a.from.slot - b.from.slot || b.to.slot - a.to.slot || (a.key < b.key ? -1 : 1));
  const covered = new Set<IndexObject>();
  let endSlot = 0;
  for (const log of logs) {
    if (log.to.slot <= endSlot) covered.add(log);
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
