import type { HistoryRoom } from './space-budget.ts';

/** The log is divided into at most this many parts, each of which starts at a kept snapshot. */
const PARTS_MAX = 6;

/** A state from which the log can be replayed: a snapshot, or the empty tree at slot 0. */
export interface HistoryPoint {
  readonly slot: number;
  /** Of its last transaction; null if unknown. */
  readonly timeMs: number | null;
  readonly snapshotBytes: number;
  /** The segments that a replay from here to the present reads. */
  readonly logBytes: number;
}

export interface HistoryFacts {
  /** Those that a server without history would remove, oldest first. */
  readonly points: readonly HistoryPoint[];
  /** The oldest snapshot that `snapRetainCount` keeps. */
  readonly retained: HistoryPoint;
  /** The segments that a server without history keeps. */
  readonly neededLogBytes: number;
  /** The history should have the state at this time, and every later one. */
  readonly sinceMs: number;
  readonly room: HistoryRoom;
}

/**
 * The points to keep, oldest first. The log before the first is trimmed. The clock only selects
 * among the points, so a wrong one can neither exceed the room nor remove a retained snapshot.
 */
export function planHistory(facts: HistoryFacts): HistoryPoint[] {
  const kept = spaced(unexpired(facts), facts.retained);
  // Without its newest snapshot the history is as long, and the next one can take that place.
  if (kept.length > 2 && !fitsRoom(kept, facts) && fitsRoom(kept.slice(0, -1), facts)) kept.pop();
  while (kept.length > 0 && !fitsRoom(kept, facts)) kept.shift();
  return kept;
}

/** A point has expired once the next one is old enough to stand in for it. */
function unexpired({ points, retained, sinceMs }: HistoryFacts): readonly HistoryPoint[] {
  const first = points.findIndex((_, index) => {
    const { timeMs } = points[index + 1] ?? retained;
    return timeMs === null || timeMs > sinceMs;
  });
  return first < 0 ? [] : points.slice(first);
}

/**
 * One snapshot would do for any undo, but the history can only be shortened to a later one. Close
 * snapshots take the room of the log, and distant ones make each shortening lose much. The sum of
 * both losses is least at the geometric mean of a snapshot's size and the log's.
 */
function spaced(points: readonly HistoryPoint[], retained: HistoryPoint): HistoryPoint[] {
  const logBytes = (points[0] ?? retained).logBytes - retained.logBytes;
  const kept: HistoryPoint[] = [];
  for (const point of points) {
    const distance = (kept.at(-1)?.logBytes ?? Number.POSITIVE_INFINITY) - point.logBytes;
    const least = Math.max(logBytes / PARTS_MAX, Math.sqrt(logBytes * point.snapshotBytes));
    if (distance > least) kept.push(point);
  }
  return kept;
}

function fitsRoom(kept: readonly HistoryPoint[], { neededLogBytes, room }: HistoryFacts): boolean {
  const log = Math.max(0, (kept[0]?.logBytes ?? 0) - neededLogBytes);
  const snapshots = kept.reduce((sum, { snapshotBytes }) => sum + snapshotBytes, 0);
  return log <= room.log && snapshots <= room.snapshots && log + snapshots <= room.total;
}
