import { visitQuollLog } from '../datadir/log/quoll-records.ts';
import type { LogFilter, LogPosition, RecordVisitor } from '../datadir/log/record.ts';
import type { Archive } from './archive.ts';
import { ArchivedLog } from './archived-log.ts';
import type { ArchivedHistory } from './history.ts';
import { indexAt, lineageOf } from './lineage.ts';
import type { IndexObject } from './names.ts';
import { breakText, gapOf, type Range, type RestorePoint } from './ranges.ts';

/** Visits a history, and before it those that a restore has replaced with it. */
export async function visitLineage(
  archive: Archive,
  id: string | undefined,
  filter: Pick<LogFilter, 'since' | 'until' | 'zxid'>,
  visitor: RecordVisitor,
): Promise<void> {
  const lineage = lineageOf(archive, id);
  const exact = filter.zxid === undefined ? undefined : { zxid: filter.zxid };
  const since = exact ?? filter.since;
  const until = exact ?? filter.until;
  const first = since === undefined ? 0 : indexAt(lineage, since);
  const last = until === undefined ? lineage.length - 1 : indexAt(lineage, until);
  for (const [index, history] of lineage.slice(first, last + 1).entries()) {
    if (index > 0) visitor.onWarning(`a restore or rescue began history ${history.id} here`);
    await visitArchive(archive, history, filter, visitor);
  }
}

/** Visits a history's transactions, and downloads only what the filter's positions need. */
export async function visitArchive(
  archive: Archive,
  history: ArchivedHistory,
  filter: Pick<LogFilter, 'since' | 'until' | 'zxid'>,
  visitor: RecordVisitor,
): Promise<void> {
  const exact = filter.zxid === undefined ? undefined : { zxid: filter.zxid };
  const since = exact ?? filter.since;
  const until = exact ?? filter.until;
  const all = archive.requireRanges(history);
  const isBefore = (point: RestorePoint): boolean => since !== undefined && sign(point, since) < 0;
  const isAfter = (point: RestorePoint): boolean => until !== undefined && sign(point, until) > 0;
  const endsAfter = ({ to, zxid, timeMs }: IndexObject): boolean =>
    isAfter({ ...to, zxid, timeMs });
  const first = Math.max(
    0,
    all.findLastIndex(({ start }) => isBefore(start)),
  );
  for (const range of all.slice(first)) {
    const bases = range.bases.slice(Math.max(0, range.bases.findLastIndex(isBefore)));
    const last = range.logs.findIndex(endsAfter);
    const logs = last < 0 ? range.logs : range.logs.slice(0, last + 1);
    const gap = last < 0 ? gapOf(range) : null;
    const part: Range = { ...range, bases, logs, break: last < 0 && !gap ? range.break : null };
    const log = new ArchivedLog(archive.objects, history, [part], () => {});
    if (last >= 0)
      log.isLast = (object) => object.to.slot > (logs[last]?.from.slot ?? 0) && endsAfter(object);
    // A later snapshot was chosen on purpose, so its start needs no warning.
    const fromZxid = isBefore(bases[0] as RestorePoint) ? (bases[0]?.zxid ?? 0) + 1 : 0;
    await visitQuollLog(log, { ...visitor, fromZxid: Math.max(visitor.fromZxid, fromZxid) });
    if (last >= 0) return;
    if (gap !== null) visitor.onWarning(breakText(gap));
  }
}

function sign(point: RestorePoint, position: LogPosition): number {
  return 'zxid' in position ? point.zxid - position.zxid : point.timeMs - position.timeMs;
}
