/** Finds data that a container would lose when it is removed, or would overlook when it starts. */
import { commandText } from '../../../common/base/command-text.ts';
import type { ContainerMounts } from '../../../common/io/mounts.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { unusable } from '../../datadir/unusable.ts';
import { VERSION_DIRECTORY } from '../../datadir/zookeeper/directory.ts';
import type { Condition } from '../../health/service-state.ts';
import { isZooKeeperFile } from '../../storage/directory/zookeeper-fence.ts';
import type { StorageError } from '../../storage/errors.ts';
import { pathsOf } from '../../storage/files.ts';
import { isSegmentName } from '../../storage/log/segment-file.ts';
import { isSuperblockName } from '../../storage/superblock/superblock.ts';
import type { Platform } from '../io.ts';

type Directories = Pick<ServerConfig, 'dataDir' | 'dataLogDir'>;

const TEMPORARY_LOG =
  'the transaction log is not on a persistent volume; a new container will not serve this data';
const TEMPORARY_DATA = 'the data is not on a persistent volume; it will be lost with the container';
/** Where images of ZooKeeper keep their data, such as wurstmeister's /opt/zookeeper-3.4.13/data. */
const DATA_MOUNT = /\/(bitnami|zookeeper|zookeeper\/log|[^/]*data(log)?|version-2)$/;
const OTHER_MOUNT = /^\/(dev|etc|proc|run|sys|var\/log)\//;
/** Bitnami's and Confluent's data directories, which the image has too. */
const OTHER_IMAGES = [
  '/bitnami/zookeeper/data',
  '/var/lib/zookeeper/data',
  '/var/lib/zookeeper/log',
];
const IMAGE_DIRECTORIES = [...OTHER_IMAGES, '/bitnami', '/bitnami/zookeeper', '/var/lib/zookeeper'];
/** The image falls back to this `dataDir` if those directories are empty. */
const DEFAULT_DATA_DIR = '/data';

/** A fault of the image or its volumes, so the exit code is that of a wrong configuration. */
export class MisplacedLinkError extends Error {
  override readonly name = 'MisplacedLinkError';
}

/** Logs the warning, and returns the note for `quoll status`. */
export async function warnOfTemporaryVolumes(
  { mounts, logger }: Pick<Platform, 'mounts' | 'logger'>,
  config: Directories,
): Promise<Condition[]> {
  if (mounts === undefined) return [];
  const directories = temporaryDirectories(mounts, config);
  if (directories.length === 0) return [];
  const paths = pathsOf(config.dataDir, config.dataLogDir);
  const used = [paths.own, paths.log].map((path) => mounts.holding(path));
  const others = mounts.all
    .filter((mount) => !mount.isTemporary && !used.includes(mount))
    .map(({ point }) => point)
    .filter((point) => !OTHER_MOUNT.test(`${point}/`));
  const isForData = await Promise.all(
    others.map((point) => DATA_MOUNT.test(point) || containsData(mounts, point)),
  );
  const unusedMounts = others.filter((_, i) => isForData[i]);
  const fields = {
    directories,
    ...(unusedMounts.length > 0 && { unusedMounts }),
    advice: preservingSteps(directories, config),
  };
  const losesData = directories.includes(config.dataDir);
  if (losesData) logger.warn(fields, TEMPORARY_DATA);
  else logger.warn(fields, TEMPORARY_LOG);
  return [{ code: 'temporary-volume', detail: losesData ? 'dataDir' : 'dataLogDir' }];
}

/** A take-over must not fence files that outlive the container in favour of files that do not. */
export function temporaryTakeOverError(
  mounts: ContainerMounts | undefined,
  config: Directories,
): StorageError | null {
  if (mounts === undefined) return null;
  const directories = temporaryDirectories(mounts, config);
  const mounted = directories
    .map((directory) => `${directory}/${VERSION_DIRECTORY}`)
    .find((path) => !mounts.holding(path).isTemporary);
  if (mounted === undefined) return null;
  return unusable(
    mounted,
    "the volume holds only ZooKeeper's files, so Quoll's files beside it would be lost with the container",
    `Keep this mount, and add a named volume or a host directory at ${directories.join(' and at ')}`,
  );
}

/**
 * Why a container must not begin a new tree. `ln -s /mnt DIRECTORY` is meant to put DIRECTORY on a
 * volume. If the image already has DIRECTORY, the command succeeds, but creates DIRECTORY/mnt, and
 * the server would serve an empty tree beside the data.
 */
export async function misplacedLinkError(
  mounts: ContainerMounts | undefined,
  { dataDir, dataLogDir }: Directories,
): Promise<MisplacedLinkError | null> {
  if (mounts === undefined) return null;
  const own = [dataDir, dataLogDir].map(mounts.realPathOf);
  const intended = new Set([...own, ...(own[0] === DEFAULT_DATA_DIR ? OTHER_IMAGES : [])]);
  return findLinkFor(mounts, [...intended], own);
}

/** Whether a misplaced link may have kept the image from choosing another directory. */
export async function linkHidesOtherDirectory(
  mounts: ContainerMounts,
  { dataDir, dataLogDir }: Directories,
): Promise<boolean> {
  const own = [dataDir, dataLogDir].map(mounts.realPathOf);
  const unused = OTHER_IMAGES.filter((path) => !own.includes(path));
  return (await findLinkFor(mounts, unused, own)) !== null;
}

async function findLinkFor(
  mounts: ContainerMounts,
  intended: readonly string[],
  own: readonly string[],
): Promise<MisplacedLinkError | null> {
  const searches = intended.flatMap((path) =>
    [path, ...IMAGE_DIRECTORIES.filter((parent) => path.startsWith(`${parent}/`))].map(
      (directory) => findLinkToData(mounts, directory, path, own),
    ),
  );
  return (await Promise.all(searches)).find((error) => error !== null) ?? null;
}

/** Looks for a link in `directory` with which `path` would hold data, were it in place of it. */
async function findLinkToData(
  mounts: ContainerMounts,
  directory: string,
  path: string,
  own: readonly string[],
): Promise<MisplacedLinkError | null> {
  const below = path.slice(directory.length);
  const candidates = (await mounts.linksIn(directory)).flatMap(({ name, target }) => {
    // A relative target may have been written for the intended place of the link, one level up.
    const starts = target.startsWith('/') ? [''] : [`${directory}/`, `${directory}/../`];
    return starts.map((start) => ({ name, data: normalize(start + target + below) }));
  });
  // The inventory has judged the server's own directories, where an unused log file is no data.
  const others = candidates.filter(({ data }) => !own.includes(data));
  const hasData = await Promise.all(others.map(({ data }) => containsData(mounts, data)));
  const found = others[hasData.indexOf(true)];
  if (found === undefined) return null;
  return new MisplacedLinkError(
    `the link ${directory}/${found.name} is inside ${directory} instead of in its place, so the server would ignore the data in ${found.data} and start with an empty tree. ` +
      `To use that data, remove ${directory} from the image before you create the link, or mount the data at ${path}. To start without it, remove the link`,
  );
}

/** Whether a server of Quoll or ZooKeeper has used this as its `dataDir` or `dataLogDir`. */
export async function containsData(mounts: ContainerMounts, directory: string): Promise<boolean> {
  const { own, log } = pathsOf(directory);
  const isDataIn = new Map([
    [own, isSuperblockName],
    [log, isSegmentName],
    [`${directory}/${VERSION_DIRECTORY}`, isZooKeeperFile],
  ]);
  return (await mounts.peek([...isDataIn.keys()])).some((path) => {
    const slash = path.lastIndexOf('/');
    return isDataIn.get(path.slice(0, slash))?.(path.slice(slash + 1));
  });
}

/** Resolves `.` and `..` without asking the file system, whose mount may be dead. */
function normalize(absolute: string): string {
  const names: string[] = [];
  for (const name of absolute.split('/')) {
    if (name === '..') names.pop();
    else if (name !== '' && name !== '.') names.push(name);
  }
  return `/${names.join('/')}`;
}

function temporaryDirectories(mounts: ContainerMounts, config: Directories): string[] {
  const { dataDir, dataLogDir, own, log } = pathsOf(config.dataDir, config.dataLogDir);
  const directories = new Set<string>();
  if (mounts.holding(own).isTemporary) directories.add(dataDir);
  if (mounts.holding(log).isTemporary) directories.add(dataLogDir);
  return [...directories];
}

/** A new mount alone would hide the files that the server has written so far. */
function preservingSteps(directories: readonly string[], { dataDir }: Directories): string {
  const copyOf = (directory: string): string => (directory === dataDir ? 'NEW/data' : 'NEW/log');
  const commands = [
    'docker stop CONTAINER',
    // Podman copies a volume correctly only into a directory that exists.
    commandText`mkdir NEW ${directories.map(copyOf)}`,
    ...directories.map((one) => commandText`docker cp CONTAINER:${one}/. ${copyOf(one)}`),
    'sudo chown -R UID NEW',
  ];
  const mounts = directories.map((one) => `${copyOf(one)} at ${one}`).join(' and ');
  return (
    'A pod or an auto-removed container loses these files when it stops, so take a backup first. ' +
    `To keep the files, run: ${commands.join(' && ')} (the server's uid is 1000 by default). ` +
    `Then create the container again, and mount ${mounts}`
  );
}
