/**
 * Sends the requests that concurrent steps make in one turn of the event loop as one request. What
 * the server refuses is sent again alone, so each step gets the answer to its own request. The
 * requests must not depend on each other's order.
 */
import { setImmediate } from 'node:timers/promises';
import { Op } from '../protocol/constants.ts';
import type { RecordOf } from '../protocol/records.ts';
import { batchBytesOf, groupsOf } from './batches.ts';
import { isInDoubt, SubtreeError } from './errors.ts';
import {
  type PlannedChange,
  type PlannedRead,
  readBytes,
  requestBytes,
  type TreeClient,
} from './tree.ts';

/** Larger results gain little, and a window of them would make the server warn of a large reply. */
const MERGED_DATA_BYTES_MAX = 4_096;
const MERGED_CHILDREN_MAX = 16;
/**
 * ZooKeeper closes the connection on a request above its `jute.maxbuffer`, which it does not tell.
 * Larger requests would gain little, and fail on a server whose limit is below the assumed one.
 */
const MERGED_REQUEST_BYTES_MAX = 65_536;

/** Each call is still applied as a whole or not at all. */
export function mergedCommit(tree: TreeClient): TreeClient['commit'] {
  return gathering(async (requests: readonly (readonly PlannedChange[])[]) => {
    const groups = await mergeable(tree, requests, (changes) => requestBytes(tree, changes));
    return groups.flatMap((group) => {
      const together = group.length > 1 ? unlessRefused(tree.commit(group.flat())) : null;
      return group.map(async (changes) => {
        if ((await together) === null) await tree.commit(changes);
      });
    });
  });
}

/** `dataBytes` and `childCount` are the sizes that the caller expects. */
export interface MergedReads {
  sync(): Promise<void>;
  getData(path: string, dataBytes: number): ReturnType<TreeClient['getData']>;
  getChildren(path: string, childCount: number): Promise<readonly string[]>;
}

/**
 * Only Quoll gets a multiRead. ZooKeeper before 3.6 closes the connection on one and does not tell
 * its version, and ClickHouse Keeper has a form of its own.
 */
export function mergedReads(tree: TreeClient, isQuoll: boolean): MergedReads {
  const sync = gathering(async (calls: readonly null[]) => {
    const synced = tree.sync();
    return calls.map(() => synced);
  });
  const readTogether = gathering(async (reads: readonly PlannedRead[]) => {
    const groups = await mergeable(tree, reads, (read) => readBytes(tree, read));
    return groups.flatMap((group) => {
      const request = isQuoll && group.length > 1 ? tree.multiRead?.(group) : undefined;
      const results = request && unlessRefused(request);
      return group.map(async (_, index) => (await results)?.[index] ?? null);
    });
  });
  return {
    sync: () => sync(null),
    async getData(path, dataBytes) {
      if (dataBytes > MERGED_DATA_BYTES_MAX) return tree.getData(path);
      const reply = await readTogether({ type: Op.getData, path });
      return (reply as RecordOf<'GetDataResponse'> | null) ?? tree.getData(path);
    },
    async getChildren(path, childCount) {
      if (childCount > MERGED_CHILDREN_MAX) return (await tree.getChildren(path)).children;
      const reply = await readTogether({ type: Op.getChildren, path });
      if (reply === null) return (await tree.getChildren(path)).children;
      return ((reply as RecordOf<'GetChildrenResponse'>).children ?? []) as string[];
    },
  };
}

function mergeable<T>(
  tree: TreeClient,
  requests: readonly T[],
  bytesOf: (request: T) => number,
): Promise<T[][]> {
  return groupsOf(requests, bytesOf, Math.min(batchBytesOf(tree), MERGED_REQUEST_BYTES_MAX));
}

/** Passes the items of one turn to `send`, which returns a result for each. */
function gathering<T, R>(
  send: (items: readonly T[]) => Promise<Promise<R>[]>,
): (item: T) => Promise<R> {
  const waiting: T[] = [];
  let results: Promise<Promise<R>[]>;
  return async (item) => {
    if (waiting.length === 0) results = setImmediate().then(() => send(waiting.splice(0)));
    const index = waiting.push(item) - 1;
    return (await results)[index] as Promise<R>;
  };
}

/** Null if the request certainly had no effect. */
export function unlessRefused<T>(request: Promise<T>): Promise<T | null> {
  return request.catch((error: unknown) => {
    if (error instanceof SubtreeError && !isInDoubt(error)) return null;
    throw error;
  });
}
