import type { Disk } from '../../common/io/disk.ts';
import type { State } from '../../core/state/state.ts';
import { type Seed, SPENT, seedOf } from '../cluster/bootstrap/seeds.ts';
import type { Ancestor } from '../cluster/lineage/ancestor.ts';
import { removeAncestors, writeAncestors } from '../cluster/lineage/ancestors-file.ts';
import { removeIdentity } from '../storage/directory/identity.ts';
import { findQuollData, findZooKeeperData } from '../storage/directory/inventory.ts';
import { readMarker, writeMarker } from '../storage/directory/marker.ts';
import {
  markFinished,
  markUnfinished,
  unfinishedCommand,
} from '../storage/directory/unfinished.ts';
import { StorageError } from '../storage/errors.ts';
import { listIfThere, pathsOf } from '../storage/files.ts';
import { SNAPSHOT_EXTENSION, snapshotName } from '../storage/snapshots/snapshot-file.ts';
import type { StagedSnapshot } from '../storage/snapshots/staged-snapshot.ts';
import type { Storage } from '../storage/storage.ts';
import type { ReplicaIdentity } from '../storage/types.ts';
import { type Directories, type OfflineIo, openLog, withStorage } from './offline.ts';
import { withTargetLock } from './target-lock.ts';
import { unusable, WrongSourceError } from './unusable.ts';

const MARKER = 'seed';
/** The marker's text while the directory is being filled or emptied by a starting server. */
const DISCARD = 'discard';
export const SEED_SLOT = 1;

export interface SeedContent {
  /** Without a membership. */
  readonly state: State;
  /** Absent: a member that starts on the directory is the sole voter, and waits for no peer. */
  readonly seed?: Seed;
  readonly ancestors?: readonly Ancestor[];
}

/** A state whose snapshot is already written, except for its header. */
export interface StagedState {
  readonly state: State;
  readonly file: StagedSnapshot;
  /** The hash of slot 1, which all servers must share. */
  readonly hash: Uint8Array;
}

/**
 * Makes a new data directory whose history starts with a snapshot. It can be served standalone or
 * offered to a new ensemble. After a failure no server starts on it, and a second call replaces it.
 * If `load` refuses its source, the directory stays as it was. `isRefusal` adds to those errors.
 */
export async function seedDirectory<T extends SeedContent>(
  io: OfflineIo,
  target: Directories,
  command: 'import' | 'restore' | 'rescue',
  load: () => Promise<T>,
  isRefusal: (error: unknown) => boolean = () => false,
): Promise<T> {
  const { dataDir } = target;
  await refuseZooKeeperTarget(io.disk, target, command);
  // Also before the lock, which creates a file, and fails on a full or read-only volume.
  await refuseData(io, target);
  return withTargetLock(io.disk, pathsOf(dataDir).own, async (disk) => {
    await refuseData({ ...io, disk }, target);
    const wasUnfinished = (await unfinishedCommand(disk, dataDir)) !== null;
    // Before the source is read: that takes longest, and can fail or be interrupted too.
    await markUnfinished(disk, dataDir, command);
    const content = await load().catch(async (error: unknown) => {
      if (!wasUnfinished && (error instanceof WrongSourceError || isRefusal(error)))
        await markFinished(disk, dataDir);
      throw error;
    });
    await writeContent({ ...io, disk }, target, content);
    await markFinished(disk, dataDir);
    return content;
  });
}

async function refuseData(io: OfflineIo, target: Directories): Promise<void> {
  if (!(await containsData(io, target))) return;
  const advice = `Specify a directory that is empty or does not exist, or stop its server and move ${pathsOf(target.dataDir).own} out of it`;
  throw unusable(target.dataDir, 'target directory already contains data', advice);
}

async function writeContent(
  io: OfflineIo,
  target: Directories,
  content: SeedContent,
): Promise<void> {
  const { disk, secrets } = io;
  const { dataDir } = target;
  await removeSeedFiles(disk, dataDir);
  await removeIdentity(disk, dataDir);
  const identity = { clusterId: secrets.randomBytes(16), replicaId: secrets.randomBytes(16) };
  await writeAncestors(io, dataDir, content.ancestors ?? []);
  await formatWith(io, target, identity, content.state);
  await writeSeed(disk, dataDir, content.seed ?? SPENT);
}

/** Refuses a target whose files ZooKeeper may still use. An import also refuses fenced ones. */
export async function refuseZooKeeperTarget(
  disk: Disk,
  { dataDir, dataLogDir }: Directories,
  command: 'import' | 'restore' | 'rescue',
): Promise<void> {
  const { files, fence } = await findZooKeeperData(disk, pathsOf(dataDir, dataLogDir));
  const [file] = files;
  if (file === undefined || (fence !== null && command !== 'import')) return;
  // A take-over may have happened although no fence is found: it is in the dataLogDir of that time.
  const away = file.placement === 'top-level' ? 'them' : file.folder;
  throw unusable(
    dataDir,
    `target directory contains ZooKeeper's files (${file.path})`,
    command === 'import'
      ? 'Specify a new directory, or convert in place with "quoll serve --take-over"'
      : `Specify another directory or, if Quoll has taken them over, move ${away} away`,
  );
}

/**
 * The same as `seedDirectory` for a starting server, which discards a partial result at its next
 * start.
 */
export async function seedOwnDirectory(
  io: OfflineIo,
  target: Directories,
  identity: ReplicaIdentity,
  content: State | StagedState,
  ancestors: readonly Ancestor[] = [],
): Promise<void> {
  await mark(io.disk, target.dataDir, DISCARD);
  if (ancestors.length > 0) await writeAncestors(io, target.dataDir, ancestors);
  await formatWith(io, target, identity, content);
  await writeSeed(io.disk, target.dataDir, SPENT);
}

function formatWith(
  io: OfflineIo,
  target: Directories,
  identity: ReplicaIdentity,
  content: State | StagedState,
): Promise<void> {
  return withStorage(io, target, identity, async (storage) => {
    await openLog(storage);
    await beginHistory(io, storage, content);
  });
}

/** Atomically replaces the history by a snapshot of `content`, in the next slot. */
export async function beginHistory(
  { secrets }: OfflineIo,
  storage: Storage,
  content: State | StagedState,
): Promise<void> {
  const slot = storage.log.tail.slot + 1;
  const state = 'file' in content ? content.state : content;
  const { zxid } = state;
  state.applied(slot);
  if ('file' in content) return storage.beginWith({ slot, hash: content.hash, zxid }, content.file);
  const snapshot = state.beginSnapshot();
  const header = { slot, hash: secrets.randomBytes(32), zxid };
  await storage.beginWith(header, snapshot).finally(() => snapshot.end());
}

export function writeSeed(
  disk: Disk,
  dataDir: string,
  { kind, epoch, acceptedEpoch, zxid }: Seed,
): Promise<void> {
  return mark(disk, dataDir, `${kind} ${epoch} ${acceptedEpoch} ${zxid}`);
}

/** Empties a seeded directory, because the ensemble was created from the seed of a peer. */
export async function discardSeed(disk: Disk, dataDir: string): Promise<void> {
  await mark(disk, dataDir, `${DISCARD} ${SPENT.kind}`);
  await finishSeedStep(disk, dataDir, 'discard-unused');
}

/** Removes whatever an unserved take-over has written, so that it can be repeated or cancelled. */
export async function discardPartialSeed(disk: Disk, dataDir: string): Promise<void> {
  await mark(disk, dataDir, DISCARD);
  await finishSeedStep(disk, dataDir, 'discard-partial');
}

export type InterruptedSeedStep =
  /** A take-over has written part of its result, and must be repeated. */
  | 'discard-partial'
  /** The ensemble was created from the seed of a peer. */
  | 'discard-unused'
  /** The ensemble was created from this seed, and the marker does not say so yet. */
  | 'mark-spent';

export type SeedMarker = Seed | InterruptedSeedStep;

/** Null if the directory never had a seed. */
export async function readSeedMarker(disk: Disk, dataDir: string): Promise<SeedMarker | null> {
  const text = await readMarker(disk, pathsOf(dataDir).own, MARKER);
  if (text === null) return null;
  const [kind, ...fields] = text.trim().split(' ');
  if (kind === DISCARD) return fields.length === 0 ? 'discard-partial' : 'discard-unused';
  const seed = seedOf(kind, fields.map(Number));
  if (seed === null || seed.kind === 'spent') return SPENT;
  const isNewest = (await snapshotsIn(disk, dataDir)).at(-1) === snapshotName(SEED_SLOT);
  return isNewest ? seed : 'mark-spent';
}

export async function finishSeedStep(
  disk: Disk,
  dataDir: string,
  step: InterruptedSeedStep,
): Promise<void> {
  const { own } = pathsOf(dataDir);
  // The process that wrote the marker may have failed before this fsync.
  await disk.syncDirectory(own);
  if (step !== 'mark-spent') await removeSeedFiles(disk, dataDir);
  if (step !== 'discard-partial') return writeSeed(disk, dataDir, SPENT);
  await removeAncestors(disk, dataDir);
  await disk.syncDirectory(own);
  await disk.remove(`${own}/${MARKER}`);
  await disk.syncDirectory(own);
}

async function mark(disk: Disk, dataDir: string, text: string): Promise<void> {
  const { own } = pathsOf(dataDir);
  await disk.makeDirectory(own);
  await writeMarker(disk, own, MARKER, `${text}\n`);
}

async function snapshotsIn(disk: Disk, dataDir: string): Promise<string[]> {
  const names = await listIfThere(disk, pathsOf(dataDir).snapshots);
  return names.filter((name) => name.endsWith(SNAPSHOT_EXTENSION));
}

/** Leaves the log: formatting replaces empty segments, and refuses any that have entries. */
async function removeSeedFiles(disk: Disk, dataDir: string): Promise<void> {
  const { own, snapshots } = pathsOf(dataDir);
  const lock = await disk.lock(own);
  try {
    await disk.makeDirectory(snapshots);
    for (const name of await snapshotsIn(disk, dataDir)) await disk.remove(`${snapshots}/${name}`);
    await disk.syncDirectory(snapshots);
    const superblocks = (await disk.list(own)).filter((name) => name.startsWith('superblock.'));
    for (const name of superblocks) await disk.remove(`${own}/${name}`);
    await disk.syncDirectory(own);
  } finally {
    await lock.release();
  }
}

/** False for an empty directory, and for what an interrupted `seedDirectory` has left. */
export async function containsData(io: OfflineIo, target: Directories): Promise<boolean> {
  const files = await findQuollData(io, pathsOf(target.dataDir, target.dataLogDir));
  if (files.some(({ kind, placement }) => kind === 'log' || placement !== 'in-place')) return true;
  if (files.length === 0 || (await unfinishedCommand(io.disk, target.dataDir)) !== null)
    return false;
  if (files.some(({ kind }) => kind === 'snapshot')) return true;
  try {
    return await withStorage(io, target, null, async (storage) => {
      await openLog(storage);
      return storage.log.tail.slot > 0 || storage.state.length > 0;
    });
  } catch (error) {
    // Corrupt data is data too.
    if (error instanceof StorageError) return true;
    throw error;
  }
}
