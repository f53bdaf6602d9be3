import { parseHost, type UploaderHost } from './hosts.ts';
import { IndexSummary } from './index-summary.ts';
import {
  indexDirectory,
  type LogPoint,
  listIndex,
  parseIndexName,
  partsDirectory,
  pointText,
  samePoint,
  slotText,
} from './names.ts';
import type { ArchiveObjects } from './objects.ts';
import { SnapshotPartList } from './part-list.ts';
import type { IndexEntry } from './span.ts';
import { ARCHIVE_TUNING } from './tuning.ts';

const TEMPORARY = '.tmp';
/** A whole page at once would block a server's clients for too long. */
const SLICE_NAMES = 100;

export interface ArchiveListingOptions {
  /** Leaves out the objects that end before this slot. */
  readonly fromSlot?: number;
  /** The last objects up to this slot stay out of spans, even if a clone's names follow them. */
  readonly tipSlot?: number;
  /** The listing fails with a `ListingTooLargeError` if it needs more entries than this. */
  readonly entriesMax?: number;
}

/** What the directory of one cluster id holds. */
export interface ArchiveListing {
  /** In the order of their last slots. */
  readonly entries: IndexEntry[];
  readonly parts: SnapshotPartList;
  readonly hosts: readonly UploaderHost[];
  /** Files that an interrupted write has left in a directory. */
  readonly temporaries: readonly IndexEntry[];
  /** The number of names that were read. */
  readonly nameCount: number;
  /** The store's clock at the end of the listing, if the store reports it. */
  readonly storeNowMs: number | undefined;
}

/** An archive has more snapshots, writers or heads than a running server may keep in memory. */
export class ListingTooLargeError extends Error {
  /** The number of names that were read until then. */
  readonly nameCount: number;

  constructor(nameCount: number) {
    super('the archive has too many snapshots, uploaders or histories');
    this.nameCount = nameCount;
  }
}

/** Reads all names page by page, and keeps a summary of them. */
export async function listCluster(
  objects: ArchiveObjects,
  cluster: string,
  options: ArchiveListingOptions,
): Promise<ArchiveListing> {
  const { windowNames } = objects.io.archiveTuning ?? ARCHIVE_TUNING;
  const keptPoints = new Set<string>();
  for (;;) {
    const summary = new IndexSummary(windowNames, keptPoints);
    const listing = await listOnce(objects, cluster, options, summary);
    // A span that hides a fork would hide what a clone needs, so the listing is then repeated.
    const known = keptPoints.size;
    for (const point of summary.lateReferences) {
      if (await endsObject(objects, cluster, point)) keptPoints.add(pointText(point));
    }
    if (keptPoints.size === known) return listing;
  }
}

async function listOnce(
  { store, io }: ArchiveObjects,
  cluster: string,
  { fromSlot = 0, tipSlot = Infinity, entriesMax = Infinity }: ArchiveListingOptions,
  summary: IndexSummary,
): Promise<ArchiveListing> {
  const parts = new SnapshotPartList(cluster);
  const hosts: UploaderHost[] = [];
  const temporaries: IndexEntry[] = [];
  let nameCount = 0;
  let storeNowMs: number | undefined;
  let isPastTip = false;
  const addToIndex = (name: string, storedMs: number | undefined): void => {
    const isTemporary = name.endsWith(TEMPORARY);
    const object = parseIndexName(cluster, isTemporary ? name.slice(0, -TEMPORARY.length) : name);
    if (object === null) {
      const host = parseHost(cluster, name);
      if (host !== null) hosts.push({ ...host, storedMs });
    } else if (isTemporary) {
      temporaries.push({ ...object, key: object.key + TEMPORARY });
    } else {
      if (!isPastTip && object.to.slot > tipSlot) summary.keepWindow();
      isPastTip = object.to.slot > tipSlot;
      summary.add(Object.assign(object, { storedMs }));
    }
  };
  const read = async (directory: string, after: string, add: typeof addToIndex): Promise<void> => {
    for await (const { names, storedMs, nowMs } of store.list(directory, after)) {
      // Decoding the page has used this turn of the event loop.
      await io.pause?.();
      for (const [index, name] of names.entries()) {
        add(name, storedMs?.[index]);
        if ((index + 1) % SLICE_NAMES === 0) await io.pause?.();
      }
      storeNowMs = nowMs;
      nameCount += names.length;
      if (summary.size + parts.size + hosts.length + temporaries.length > entriesMax)
        throw new ListingTooLargeError(nameCount);
      io.onListed?.(nameCount);
    }
  };
  await read(indexDirectory(cluster), fromSlot === 0 ? '' : slotText(fromSlot), addToIndex);
  // Parts are written before their snapshot's object, so they are listed after it.
  await read(partsDirectory(cluster), '', (name, storedMs) => parts.add(name, storedMs));
  return { entries: summary.finish(), parts, hosts, temporaries, nameCount, storeNowMs };
}

async function endsObject(
  { store }: ArchiveObjects,
  cluster: string,
  point: LogPoint,
): Promise<boolean> {
  for await (const { to } of listIndex(store, cluster, point.slot)) {
    if (samePoint(to, point)) return true;
    if (to.slot > point.slot) break;
  }
  return false;
}
