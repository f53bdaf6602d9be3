import { DiskError } from '../../../common/io/disk.ts';
import { type JoinAddress, parseJoinAddress } from '../../../common/protocol/join-address.ts';
import type { Seed } from '../../cluster/bootstrap/seeds.ts';
import type { EnsembleConfig, ServerConfig } from '../../config/server-config.ts';
import { exportedError } from '../../datadir/export-fence.ts';
import type { Directories } from '../../datadir/offline.ts';
import type { InterruptedSeedStep } from '../../datadir/seed.ts';
import { unusable } from '../../datadir/unusable.ts';
import { describeMisplaced } from '../../datadir/zookeeper/misplaced.ts';
import { unfinishedError } from '../../storage/directory/unfinished.ts';
import { orphanError, zooKeeperDataError } from '../../storage/directory/unloaded-data.ts';
import type { StorageError } from '../../storage/errors.ts';
import { pathsOf } from '../../storage/files.ts';
import { takesOver, twoHistoriesError } from '../seed/preflight.ts';
import type { DirectoryContents } from './inspect.ts';

export type RolePlan =
  | { readonly kind: 'standalone' }
  | { readonly kind: 'member'; readonly ensemble: EnsembleConfig }
  | { readonly kind: 'observer'; readonly addresses: readonly JoinAddress[] };

/** Where the server's data comes from. */
export type DataSource =
  /** Its own snapshots and log. */
  | { readonly kind: 'stored' }
  /** Nowhere: a standalone server formats the directory, and any other asks its peers. */
  | { readonly kind: 'empty' }
  /** A take-over has found nothing. A member may join its peers, but never begins an empty tree. */
  | { readonly kind: 'no-zookeeper-data' }
  /** A history that began with existing data. It must never begin again with an empty tree. */
  | { readonly kind: 'spent-seed' }
  /** An import or restore that has not been served yet. */
  | { readonly kind: 'seed'; readonly seed: Seed }
  | { readonly kind: 'take-over'; readonly preloads: boolean };

export interface StartRefusal {
  readonly kind: 'refuse';
  readonly error: Error;
}

export type StartPlan =
  | StartRefusal
  /** Finish the step that a crash interrupted, then inspect again. */
  | { readonly kind: 'finish-setting-aside' | 'finish-rescue' }
  | { readonly kind: 'finish-seed-step'; readonly step: InterruptedSeedStep }
  /** The way back to ZooKeeper has been given up. Fence it, then inspect again. */
  | { readonly kind: 'fence-export'; readonly zooKeeper: Required<Directories> }
  | { readonly kind: 'start'; readonly role: RolePlan; readonly source: DataSource };

/**
 * The first decision of a start, from the configuration and the marker files. A server that has
 * installed a snapshot keeps its `runningRole`. Pure.
 */
export function planStart(
  config: ServerConfig,
  found: DirectoryContents,
  runningRole?: RolePlan,
): StartPlan {
  const { dataDir } = config;
  const { missingDirectory, unfinishedCommand, seed } = found;
  if (missingDirectory !== null) return refuse(missingDirectoryError(missingDirectory));
  if (found.isRescuing) return { kind: 'finish-rescue' };
  if (found.isSettingAside) return { kind: 'finish-setting-aside' };
  if (found.isExported) return refuse(exportedError(dataDir));
  if (unfinishedCommand !== null) return refuse(unfinishedError(dataDir, unfinishedCommand));
  if (typeof seed === 'string') return { kind: 'finish-seed-step', step: seed };
  if (found.isFormatted && found.installedExport !== null)
    return { kind: 'fence-export', zooKeeper: found.installedExport };
  const orphan = orphanError(pathsOf(dataDir, config.dataLogDir), found.orphans);
  if (orphan !== null) return refuse(orphan);
  const source = planSource(config, found, seed);
  if (source.kind === 'refuse') return source;
  const role = runningRole ?? planRole(config, found);
  if (role.kind === 'refuse') return role;
  const lost = role.kind === 'standalone' ? lostDataError(dataDir, source, found) : undefined;
  if (lost !== undefined && config.archive?.restoresAtBootstrap !== true) return refuse(lost);
  return { kind: 'start', role, source };
}

/** Why a standalone server must not start with an empty tree, if it must not. */
export function lostDataError(
  dataDir: string,
  source: DataSource,
  found: DirectoryContents,
): Error | undefined {
  if (source.kind === 'no-zookeeper-data') return noZooKeeperDataError(dataDir, found);
  if (source.kind !== 'spent-seed' || found.isFormatted) return undefined;
  const what = 'the directory had Quoll data, which is now missing';
  return unusable(
    dataDir,
    what,
    'Check the mount first. Restore a backup ("quoll restore SOURCE --dry-run" shows which is the newest), or use an empty directory. To join an ensemble, add its server lines',
  );
}

export function noZooKeeperDataError(
  dataDir: string,
  { misplaced }: DirectoryContents,
): StorageError {
  const firstInstall =
    misplaced.inside.length > 0
      ? 'To start an empty tree instead, move those files away'
      : 'If this is a first installation, set quoll.firstInstall=true on every server';
  const advice = `${describeMisplaced(misplaced)}. ${firstInstall}`;
  return unusable(dataDir, 'directory contains no ZooKeeper data to take over', advice);
}

function planSource(
  config: ServerConfig,
  found: DirectoryContents,
  seed: Seed | null,
): DataSource | StartRefusal {
  const { fence, file, isInLogDirectory } = found.zooKeeper;
  if (seed !== null || found.isFormatted) {
    // Only dataLogDir counts: if the log has been moved, the fence is in the previous one.
    const isUnfenced = fence === null && isInLogDirectory;
    if (isUnfenced && (seed !== null || takesOver(config))) {
      return refuse(twoHistoriesError(config.dataDir));
    }
    if (seed === null) return { kind: 'stored' };
    return seed.kind === 'spent' ? { kind: 'spent-seed' } : { kind: 'seed', seed };
  }
  if (fence === 'complete') return { kind: 'spent-seed' };
  if (found.unloadedZooKeeperData !== null) return refuse(found.unloadedZooKeeperData);
  if (file === null) {
    if (found.misplacedLink !== null) return refuse(found.misplacedLink);
    // Files on its own volume contradict a first installation. Others may be another service's.
    const isFirstInstall = config.isFirstInstall && found.misplaced.inside.length === 0;
    return { kind: takesOver(config) && !isFirstInstall ? 'no-zookeeper-data' : 'empty' };
  }
  if (!takesOver(config)) return refuse(zooKeeperDataError(file, config.dataDir));
  if (fence === null && found.temporaryTakeOver !== null) return refuse(found.temporaryTakeOver);
  // A pending fence shows that ZooKeeper has been stopped, so there is nothing to follow.
  return { kind: 'take-over', preloads: config.takeOver === 'preload' && fence === null };
}

function planRole(
  { ensemble, join, dataDir }: ServerConfig,
  found: DirectoryContents,
): RolePlan | StartRefusal {
  if (ensemble !== null) return { kind: 'member', ensemble };
  const { joined } = found;
  if (join.addresses.length === 0) {
    if (joined === null) return { kind: 'standalone' };
    const addresses = joined.map(parseJoinAddress).filter((one) => typeof one !== 'string');
    return { kind: 'observer', addresses };
  }
  if (joined !== null || !found.isFormatted) return { kind: 'observer', addresses: join.addresses };
  return refuse(
    unusable(
      dataDir,
      'data directory belongs to a server that was not started with --join',
      'A dynamic observer needs an empty directory: use --join with another --data-dir',
    ),
  );
}

/** An empty directory in place of one whose disk is not mounted would look like a first start. */
function missingDirectoryError(directory: string): DiskError {
  const message =
    `${directory} does not exist, and datadir.autocreate=false prevents creating it: ` +
    'mount its disk, or create it';
  return new DiskError('ENOENT', directory, message);
}

export function refuse(error: Error): StartRefusal {
  return { kind: 'refuse', error };
}
