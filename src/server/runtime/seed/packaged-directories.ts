// The checks between a take-over in the directories of ZooKeeper's package and the move to Quoll's.
import type { Finding } from '../../../common/base/finding.ts';
import { type Disk, DiskError } from '../../../common/io/disk.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { unusable } from '../../datadir/unusable.ts';
import { VERSION_DIRECTORY } from '../../datadir/zookeeper/directory.ts';
import { USUAL_DIRECTORIES } from '../../datadir/zookeeper/misplaced.ts';
import type { Condition } from '../../health/service-state.ts';
import { readMarker } from '../../storage/directory/marker.ts';
import { pathsOf } from '../../storage/files.ts';
import { isFormatted } from '../../storage/superblock/superblock.ts';
import type { Platform } from '../io.ts';

/** Debian's script, which stays after `apt remove`. A purge runs it, and it deletes `PURGED`. */
const PURGE_SCRIPT = '/var/lib/dpkg/info/zookeeper.postrm';
const ZOOKEEPER_HOME = '/var/lib/zookeeper';
export const PURGED: readonly string[] = [ZOOKEEPER_HOME, '/var/log/zookeeper'];
/** As in tools/packages/files/zoo.cfg. A second server on the machine has another port. */
const SAMPLE = { dataDir: '/var/lib/quoll', clientPort: 2_181 };
/** In /run. quoll.service writes it as root, because only ZooKeeper's user can read its home. */
const UNIT_LIST = 'quoll-taken-over';
const MOVE_ADVICE =
  'Move the data after the take-over: see "Replace Debian\'s package" in docs/migrating/debian.md';
const UNUSED_ADVICE =
  'To serve that data, stop this service, and follow "Replace Debian\'s package" in docs/migrating/debian.md from step 2. To start an empty tree instead, set quoll.firstInstall=true';

interface UnusedTakeOver {
  readonly directory: string;
  /** False if the server cannot read the directory. */
  readonly isFound: boolean;
}

/**
 * Call before the data directory is formatted. Throws if an empty tree would take the place of
 * taken-over data. The conditions last until the process ends.
 */
export async function checkPackagedDirectories(
  config: ServerConfig,
  { disk, logger }: Pick<Platform, 'disk' | 'logger'>,
): Promise<Condition[]> {
  for (const { what, advice } of await findPurgedDirectories(config, disk))
    logger.warn({ what, advice }, 'take-over warning');
  const unused = await findUnusedTakeOver(config, disk).catch(nullIfUnreadable);
  if (unused === null) return [];
  const { directory, isFound } = unused;
  const { dataDir, isFirstInstall } = config;
  // Clients may depend on a tree that already exists.
  if (isFound && !isFirstInstall && !(await isFormatted(disk, pathsOf(dataDir).own))) {
    const what = `refusing to start an empty tree: the data that was taken over is in ${directory}`;
    throw unusable(dataDir, what, UNUSED_ADVICE);
  }
  const detail = isFound ? `in ${directory}` : `possibly in ${directory}, which it cannot read`;
  return [{ code: 'taken-over-data-unused', detail }];
}

/** A warning for each data directory that a purge of ZooKeeper's package would delete. */
export async function findPurgedDirectories(
  { dataDir, dataLogDir }: ServerConfig,
  disk: Disk,
): Promise<Finding[]> {
  if ((await idIfVisible(disk, PURGE_SCRIPT)) === null) return [];
  const purged = await Promise.all(PURGED.map((path) => idIfVisible(disk, path)));
  const findings: Finding[] = [];
  for (const directory of new Set([dataDir, dataLogDir])) {
    if (!(await idsUpToRoot(disk, directory)).some((id) => purged.includes(id))) continue;
    const what = `${directory} belongs to ZooKeeper's package, so "apt purge zookeeper" would delete Quoll's data`;
    findings.push({ severity: 'warning', what, advice: MOVE_ADVICE });
  }
  return findings;
}

/** Ids also match if the path is relative, or leads through a link. */
async function idsUpToRoot(disk: Disk, directory: string): Promise<string[]> {
  const ids: string[] = [];
  for (let path = directory; ; path += '/..') {
    const id = await idIfVisible(disk, path);
    if (id === null || ids.includes(id)) return ids;
    ids.push(id);
  }
}

/** Says where taken-over data is, unless the sample configuration is unused or has that data. */
async function findUnusedTakeOver(
  config: ServerConfig,
  disk: Disk,
): Promise<UnusedTakeOver | null> {
  const { dataDir, clientPort, ensemble, join, takeOver } = config;
  if (dataDir !== SAMPLE.dataDir || clientPort !== SAMPLE.clientPort) return null;
  if (ensemble !== null || join.addresses.length > 0 || takeOver !== 'false') return null;
  const { own } = pathsOf(dataDir);
  if ((await disk.idOf(`${own}/seed`)) !== null) return null;
  const listed = await readMarker(disk, '/run', UNIT_LIST).catch(nullIfUnreadable);
  if (listed) return { directory: listed.replace(/\n.*/s, ''), isFound: true };
  for (const directory of USUAL_DIRECTORIES) {
    const isFound = await isTakenOver(disk, directory).catch(nullIfUnreadable);
    if (isFound) return { directory, isFound };
    // The package may be installed only for its client, so doubt affects only a first start.
    const isInDoubt = isFound === null && listed === null && directory === ZOOKEEPER_HOME;
    if (isInDoubt && (await disk.idOf(own)) === null) return { directory, isFound: false };
  }
  return null;
}

async function isTakenOver(disk: Disk, directory: string): Promise<boolean> {
  const paths = [pathsOf(directory).own, `${directory}/${VERSION_DIRECTORY}`];
  return !(await Promise.all(paths.map((path) => disk.idOf(path)))).includes(null);
}

function idIfVisible(disk: Disk, path: string): Promise<string | null> {
  return disk.idOf(path).catch(nullIfUnreadable);
}

function nullIfUnreadable(error: unknown): null {
  if (error instanceof DiskError) return null;
  throw error;
}
