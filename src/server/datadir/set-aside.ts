import { type DirectoryLock, type Disk, DiskError } from '../../common/io/disk.ts';
import { SPENT } from '../cluster/bootstrap/seeds.ts';
import type { LineageDirectory } from '../cluster/lineage/driver.ts';
import type { SetAsideCause } from '../cluster/start-over.ts';
import { readMarker, writeMarker } from '../storage/directory/marker.ts';
import { copyFile, listIfThere, pathsOf, removeIfThere } from '../storage/files.ts';
import type { Directories, OfflineIo } from './offline.ts';
import { readSeedMarker, writeSeed } from './seed.ts';

const FOLDER = 'set-aside';
/** In `quoll` from before the first file moves until the last one has; it holds the number. */
const PENDING = 'setting-aside';
/** In each numbered directory: `key=value` lines. */
const ABOUT = 'about';
const DETAIL_LENGTH_MAX = 150;
/** Besides the locks: what belongs to the process, the volume or the move, not to the history. */
const STAYING = [
  ...[FOLDER, PENDING, 'rescuing', 'log', 'snapshots', 'lost+found'],
  ...['local-access', 'addresses', 'addresses.tmp', 'joined', 'zookeeper-end'],
];

/** The reason for a standalone history without any transaction. It has nothing to inspect. */
export const UNUSED = 'unused-standalone';

/** A former data directory of this server. */
export interface SetAside extends Directories, Required<SetAsideCause> {
  readonly number: number;
  /** When it was set aside; 0 if unknown. */
  readonly timeMs: number;
}

/**
 * Moves a stopped server's data to `<dataDir>/quoll/set-aside/<number>`, a data directory that
 * nothing deletes. A separate log stays on its own volume, so the move needs no disk space. The
 * server is then empty and gets a new identity. Unless the history was `UNUSED`, it never creates an
 * ensemble with an empty tree.
 */
export function setAside(
  { disk, clock }: Pick<OfflineIo, 'disk' | 'clock'>,
  directories: Directories,
  { reason, detail = '' }: SetAsideCause,
): Promise<SetAside> {
  return withLocks(disk, directories, async () => {
    const interrupted = await pendingNumber(disk, directories);
    if (interrupted !== null) return moveAll(disk, directories, interrupted);
    const { own } = pathsOf(directories.dataDir);
    const number = await nextSetAsideNumber(disk, directories);
    const { dataDir, dataLogDir } = placeOf(directories, number);
    // On a full disk this makes space for the markers.
    await removeIfThere(disk, `${own}/reserve`);
    const fields = {
      reason,
      time: new Date(clock.wallMs()).toISOString(),
      detail: detail.slice(0, DETAIL_LENGTH_MAX).replace(/\s/g, ' '),
      ...(dataLogDir === dataDir ? {} : { dataLogDir }),
    };
    const lines = Object.entries(fields).map(([key, value]) => `${key}=${value}\n`);
    await writeMarker(disk, own, PENDING, [`number=${number}\n`, ...lines].join(''));
    return moveAll(disk, directories, number);
  });
}

export function lineageDirectory(
  io: Pick<OfflineIo, 'disk' | 'clock'>,
  directories: Directories,
): LineageDirectory {
  const { dataDir, dataLogDir = dataDir } = directories;
  const hasUnchosenSeed = async (): Promise<boolean> => {
    const seed = await readSeedMarker(io.disk, dataDir);
    return typeof seed === 'object' && seed !== null && seed.kind !== 'spent';
  };
  return {
    dataDir,
    dataLogDir,
    hasUnchosenSeed,
    setAside: (cause) => setAside(io, directories, cause),
  };
}

/** True if a move was interrupted. Until it is finished, the directory must not be opened. */
export async function isSettingAside(disk: Disk, dataDir: string): Promise<boolean> {
  return (await listIfThere(disk, pathsOf(dataDir).own)).includes(PENDING);
}

/** Finishes an interrupted move; null if there is none. */
export async function finishSettingAside(
  disk: Disk,
  directories: Directories,
): Promise<SetAside | null> {
  if (!(await isSettingAside(disk, directories.dataDir))) return null;
  return withLocks(disk, directories, async () => {
    const number = await pendingNumber(disk, directories);
    return number === null ? null : moveAll(disk, directories, number);
  });
}

/** What the operator has not removed yet, oldest first. Usually one or two directory listings. */
export async function listSetAside(disk: Disk, directories: Directories): Promise<SetAside[]> {
  const numbers = await numbersIn(disk, directories);
  return Promise.all(numbers.map((number) => describe(disk, directories, number)));
}

export async function nextSetAsideNumber(disk: Disk, directories: Directories): Promise<number> {
  return ((await numbersIn(disk, directories)).at(-1) ?? 0) + 1;
}

/** The given dataLogDir, or else the one that a directory recorded when it was set aside. */
export async function logDirOf(
  disk: Disk,
  { dataDir, dataLogDir = dataDir }: { dataDir: string; dataLogDir?: string | undefined },
): Promise<string> {
  if (dataLogDir !== dataDir) return dataLogDir;
  return fieldsOf(await readMarker(disk, dataDir, ABOUT)).get('dataLogDir') ?? dataDir;
}

function placeOf(directories: Directories, number: number): Required<Directories> {
  const { own, logParent } = pathsOf(directories.dataDir, directories.dataLogDir);
  return { dataDir: `${own}/${FOLDER}/${number}`, dataLogDir: `${logParent}/${FOLDER}/${number}` };
}

async function numbersIn(disk: Disk, { dataDir, dataLogDir }: Directories): Promise<number[]> {
  const { own, logParent } = pathsOf(dataDir, dataLogDir);
  const parents = [...new Set([own, logParent])];
  const names = await Promise.all(parents.map((one) => listIfThere(disk, `${one}/${FOLDER}`)));
  const numbers = names.flat().filter((name) => /^[1-9]\d{0,8}$/.test(name));
  return [...new Set(numbers.map(Number))].sort((a, b) => a - b);
}

async function describe(disk: Disk, directories: Directories, number: number): Promise<SetAside> {
  const place = placeOf(directories, number);
  // The operator may be removing it, or may have removed a part.
  const fields = fieldsOf(await readMarker(disk, place.dataDir, ABOUT).catch(() => null));
  return {
    ...place,
    number,
    reason: fields.get('reason') ?? 'unknown',
    detail: fields.get('detail') ?? '',
    timeMs: Date.parse(fields.get('time') ?? '') || 0,
  };
}

function fieldsOf(text: string | null): Map<string, string> {
  const pairs = [...(text ?? '').matchAll(/^(\w+)=(.*)$/gm)];
  return new Map(pairs.map(([, key = '', value = '']) => [key, value]));
}

async function pendingNumber(disk: Disk, directories: Directories): Promise<number | null> {
  const text = await readMarker(disk, pathsOf(directories.dataDir).own, PENDING);
  if (text === null) return null;
  return Number(fieldsOf(text).get('number')) || nextSetAsideNumber(disk, directories);
}

/** Every step can be repeated. */
async function moveAll(disk: Disk, directories: Directories, number: number): Promise<SetAside> {
  const from = pathsOf(directories.dataDir, directories.dataLogDir);
  const place = placeOf(directories, number);
  const to = pathsOf(place.dataDir, place.dataLogDir);
  // The process that wrote the marker may have failed before this fsync.
  await disk.syncDirectory(from.own);
  // One level at a time, so that root gives each to the owner of the data directory.
  for (const parent of new Set([from.own, from.logParent])) {
    for (const path of [FOLDER, `${FOLDER}/${number}`, pathsOf(`${FOLDER}/${number}`).own])
      await disk.makeDirectory(`${parent}/${path}`);
  }
  const about = (await readMarker(disk, from.own, PENDING)) ?? '';
  await writeMarker(disk, to.dataDir, ABOUT, about);
  const myid = await readMarker(disk, from.dataDir, 'myid');
  if (myid !== null) await writeMarker(disk, to.dataDir, 'myid', myid);
  // A version that does not know the marker must never find the identity without its promises.
  await moveFiles(disk, from.own, to.own, (name) => name === 'identity');
  await moveFiles(disk, from.own, to.own, (name) => name.startsWith('superblock.'));
  await moveFiles(disk, from.snapshots, to.snapshots);
  await moveFiles(disk, from.log, to.log);
  if (from.logParent !== from.own) {
    await moveFiles(disk, `${from.own}/log`, `${to.own}/log`);
    // Stray snapshots would keep the emptied server from starting.
    await moveFiles(disk, `${from.logParent}/snapshots`, `${to.logParent}/snapshots`);
    await removeIfThere(disk, `${from.logParent}/reserve`);
    await moveFiles(disk, from.logParent, to.logParent);
  }
  await moveFiles(disk, from.own, to.own, (name) => name !== 'seed');
  if ((await disk.list(to.own)).includes('log-location'))
    await writeMarker(disk, to.own, 'log-location', to.dataLogDir);
  if (fieldsOf(about).get('reason') !== UNUSED) await writeSeed(disk, from.dataDir, SPENT);
  await disk.remove(`${from.own}/${PENDING}`);
  await disk.syncDirectory(from.own);
  return describe(disk, directories, number);
}

/** File by file, because a directory may be a mount point, which cannot be renamed. */
async function moveFiles(
  disk: Disk,
  from: string,
  to: string,
  isWanted: (name: string) => boolean = () => true,
): Promise<void> {
  const present = await listIfThere(disk, from);
  const names = present.filter(
    (name) => !STAYING.includes(name) && !name.startsWith('lock-') && isWanted(name),
  );
  if (names.length > 0) await disk.makeDirectory(to);
  for (const name of names) {
    await disk.rename(`${from}/${name}`, `${to}/${name}`).catch(async (error: unknown) => {
      if (!crossesFileSystems(error)) throw error;
      await copyFile(disk, from, to, name);
      await disk.remove(`${from}/${name}`);
    });
  }
  // Also without names: an earlier attempt may have moved them, and failed before these.
  if ((await listIfThere(disk, to)).length === 0) return;
  await disk.syncDirectory(to);
  await disk.syncDirectory(from);
}

function crossesFileSystems(error: unknown): boolean {
  const cause = error instanceof DiskError ? error.cause : undefined;
  return cause instanceof Error && 'code' in cause && cause.code === 'EXDEV';
}

async function withLocks<T>(
  disk: Disk,
  { dataDir, dataLogDir }: Directories,
  use: () => Promise<T>,
): Promise<T> {
  const { own, logParent } = pathsOf(dataDir, dataLogDir);
  const locks: DirectoryLock[] = [];
  try {
    for (const directory of new Set([own, logParent])) {
      await disk.makeDirectory(directory);
      locks.push(await disk.lock(directory));
    }
    return await use();
  } finally {
    for (const lock of locks) await lock.release();
  }
}
