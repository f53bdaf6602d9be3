/** Finds the data directories that a container would lose when it is removed. */
import { shellWord } from '../../base/shell-word.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { unusable } from '../../datadir/unusable.ts';
import { VERSION_DIRECTORY } from '../../datadir/zookeeper/directory.ts';
import type { ContainerMounts } from '../../io/mounts.ts';
import type { Condition } from '../../server/service/state.ts';
import type { StorageError } from '../../storage/errors.ts';
import { pathsOf } from '../../storage/files.ts';
import type { Platform } from '../io.ts';

type Directories = Pick<ServerConfig, 'dataDir' | 'dataLogDir'>;

const TEMPORARY_LOG =
  'the transaction log is not on a persistent volume; a new container will not serve this data';
const TEMPORARY_DATA = 'the data is not on a persistent volume; it will be lost with the container';
/** Where images of ZooKeeper keep their data, such as wurstmeister's /opt/zookeeper-3.4.13/data. */
const DATA_MOUNT = /\/(bitnami|zookeeper|zookeeper\/log|[^/]*data(log)?|version-2)$/;
const OTHER_MOUNT = /^\/(etc|run|var\/log)\//;

/** Logs the warning, and returns the note for `quoll status`. */
export function warnOfTemporaryVolumes(
  { mounts, logger }: Pick<Platform, 'mounts' | 'logger'>,
  config: Directories,
): Condition[] {
  if (mounts === undefined) return [];
  const directories = temporaryDirectories(mounts, config);
  if (directories.length === 0) return [];
  const paths = pathsOf(config.dataDir, config.dataLogDir);
  const used = [paths.own, paths.log].map((path) => mounts.holding(path));
  const unusedMounts = mounts.all
    .filter((mount) => !mount.isTemporary && !used.includes(mount))
    .map(({ point }) => point)
    .filter((point) => DATA_MOUNT.test(point) && !OTHER_MOUNT.test(point));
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
    `mkdir NEW ${directories.map(copyOf).join(' ')}`,
    ...directories.map((one) => `docker cp CONTAINER:${shellWord(one)}/. ${copyOf(one)}`),
    'sudo chown -R UID NEW',
  ];
  const mounts = directories.map((one) => `${copyOf(one)} at ${one}`).join(' and ');
  return (
    'A pod or an auto-removed container loses these files when it stops, so take a backup first. ' +
    `To keep the files, run: ${commands.join(' && ')} (the server's uid is 1000 by default). ` +
    `Then create the container again, and mount ${mounts}`
  );
}
