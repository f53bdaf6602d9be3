import { kindOf, NodeKind } from '../../../core/state/node-kind.ts';
import type { Tree } from '../../../core/state/tree/tree.ts';

/**
 * ZooKeeper writes a snapshot with one Java call for each level. With 8,000 levels, 3.8 overflowed
 * its stack and granted no session. The exact limit depends on the JVM.
 */
const LEVELS_SAFE = 1_000;
const PATH_START_CHARS = 100;
/** Before each string. */
const LENGTH_BYTES = 4;
/** Looks at a row between two pauses. They take about a millisecond. */
const STEP_LOOKS = 16_384;

/** What takes a look at every znode. */
export interface TreeCensus {
  readonly kinds: ReadonlySet<number>;
  /**
   * The most that ZooKeeper reads in one piece, from a snapshot, its log or the leader: a znode's
   * path and value, or the paths of a session's ephemerals, which one transaction deletes.
   */
  readonly largestRecordBytes: number;
  /** The deepest path, if ZooKeeper may fail on it. */
  readonly deepPath: { readonly levels: number; readonly start: string } | null;
}

/**
 * The tree may change at each `yield`. A znode moves only to a lower row, so a scan from the
 * highest row visits every znode that exists throughout.
 */
export function* takeCensus(tree: Tree): Generator<void, TreeCensus> {
  const kinds = new Set<number>();
  const sessions = new Map<string, number>();
  let largestRecordBytes = 0;
  let deepPath: TreeCensus['deepPath'] = null;
  for (let row = tree.endRow - 1, looks = 0; row >= tree.firstRow; row--) {
    if (++looks > STEP_LOOKS) {
      looks = 0;
      yield;
    }
    if (!tree.isLive(row)) continue;
    let levels = 0;
    let pathBytes = 0;
    for (let at = row; tree.parent(at) > 0; at = tree.parent(at), levels++)
      pathBytes += 1 + tree.nameLength(at);
    looks += levels;
    if (levels > (deepPath?.levels ?? LEVELS_SAFE))
      deepPath = { levels, start: tree.pathString(row).slice(0, PATH_START_CHARS) };
    const dataBytes = Math.max(tree.dataLength(row), 0);
    largestRecordBytes = Math.max(largestRecordBytes, pathBytes + dataBytes);
    const high = tree.ownerHigh(row);
    const low = tree.ownerLow(row);
    const kind = kindOf(high, low);
    if (kind !== NodeKind.persistent) kinds.add(kind);
    if (kind !== NodeKind.ephemeral) continue;
    const id = `${high} ${low}`;
    const sessionBytes = (sessions.get(id) ?? 0) + LENGTH_BYTES + pathBytes;
    sessions.set(id, sessionBytes);
    largestRecordBytes = Math.max(largestRecordBytes, sessionBytes);
  }
  return { kinds, largestRecordBytes, deepPath };
}
