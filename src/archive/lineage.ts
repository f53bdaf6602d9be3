/** A restore or rescue begins a new history. What happened before it is in the one it replaced. */
import type { LogPosition } from '../datadir/log/record.ts';
import { unusable } from '../datadir/unusable.ts';
import type { Archive } from './archive.ts';
import type { ArchivedHistory } from './history.ts';

/** The chosen history, after those that it has replaced. An explicit id stands alone. */
export function lineageOf(archive: Archive, id: string | undefined): ArchivedHistory[] {
  const lineage = [archive.choose(id)];
  while (id === undefined) {
    const earlier = archive.histories.findLast(
      (one) => one.ranges.length > 0 && archive.successorOf(one) === lineage[0],
    );
    if (earlier === undefined || lineage.includes(earlier)) break;
    lineage.unshift(earlier);
  }
  return lineage;
}

/** The index of the history that was in use at a position. Throws if a time is in two of them. */
export function indexAt(lineage: readonly ArchivedHistory[], position: LogPosition): number {
  // A first snapshot has the time of the data that was restored, so its origin gives the start.
  const hasBegun = ({ ranges, origins }: ArchivedHistory): boolean =>
    'zxid' in position
      ? (ranges[0]?.start.zxid ?? 0) <= position.zxid
      : origins.some(({ sinceMs }) => sinceMs <= position.timeMs);
  const index = Math.max(lineage.findLastIndex(hasBegun), 0);
  const overlapping = lineage
    .slice(0, index)
    .find(({ writtenMs }) => 'timeMs' in position && position.timeMs <= writtenMs);
  if (overlapping === undefined) return index;
  throw unusable(
    `history ${overlapping.id}`,
    `a clock was wrong, so that time is also in history ${lineage[index]?.id}`,
    'Give a zxid, or use --history',
  );
}
