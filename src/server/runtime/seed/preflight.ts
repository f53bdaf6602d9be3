import type { Finding } from '../../../common/base/finding.ts';
import { bytesText } from '../../../common/base/format.ts';
import type { Disk } from '../../../common/io/disk.ts';
import { isVoter } from '../../../common/protocol/ensemble-text.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { OnProgress } from '../../datadir/progress.ts';
import { unusable } from '../../datadir/unusable.ts';
import { VERSION_DIRECTORY, zooKeeperDirectories } from '../../datadir/zookeeper/directory.ts';
import { ZooKeeperReader, type ZooKeeperStatus } from '../../datadir/zookeeper/reader.ts';
import { findZooKeeperData } from '../../storage/directory/inventory.ts';
import { ignoredZooKeeperFiles } from '../../storage/directory/unloaded-data.ts';
import type { StorageError } from '../../storage/errors.ts';
import { listIfThere } from '../../storage/files.ts';
import type { Platform } from '../io.ts';

const NEARLY_FULL = 0.8;

/** Such a job keeps succeeding after a take-over, so nothing else would show that it is useless. */
export const BACKUP_ADVICE: string =
  'Change backup jobs that copy version-2 to run "quoll backup", or set quoll.archive.url. ' +
  'Restore with "quoll restore", because a snapshot that is put into version-2 has no effect. ' +
  'See "After a take-over" in docs/migrating/from-zookeeper.md';

export function openReader(
  { dataDir, dataLogDir, maxTreeBytes, ignoresDigest }: ServerConfig,
  { disk, secrets, gunzip, memory }: Pick<Platform, 'disk' | 'secrets' | 'gunzip' | 'memory'>,
  onProgress: OnProgress,
): ZooKeeperReader {
  const directories = zooKeeperDirectories(dataDir, dataLogDir);
  return new ZooKeeperReader({
    disk,
    secrets,
    gunzip: gunzip ?? null,
    memory,
    directories,
    maxTreeBytes,
    ignoreDigest: ignoresDigest,
    onProgress,
  });
}

export function twoHistoriesError(dataDir: string): StorageError {
  return unusable(
    dataDir,
    'found both Quoll data and unfenced ZooKeeper files, and either may be newer',
    `Compare their last transactions, which "quoll restore ZOO.CFG --dry-run" prints for Quoll and "quoll import ZOO.CFG --dry-run" for ZooKeeper. Move away the one that is outdated: the "quoll" or the "version-2" directories`,
  );
}

export function unwritableError(directory: string): StorageError {
  return unusable(directory, 'the directory is not writable', "Run Quoll as ZooKeeper's user");
}

/** Compares ZooKeeper's data with what this configuration and machine can serve. */
export async function inspect(
  config: ServerConfig,
  disk: Disk,
  status: ZooKeeperStatus,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  const warn = (what: string, advice: string): void => {
    findings.push({ severity: 'warning', what, advice });
  };
  // ZooKeeper creates it at startup. Nothing in a snapshot shows that later transactions exist.
  if (!(await listIfThere(disk, config.dataLogDir)).includes(VERSION_DIRECTORY)) {
    const what = `ZooKeeper's transaction log is missing: ${config.dataLogDir} has no ${VERSION_DIRECTORY}`;
    findings.push({
      severity: 'error',
      what,
      advice: 'Check dataLogDir, and that its volume is mounted',
    });
  }
  const { files } = await findZooKeeperData(disk, config);
  for (const what of ignoredZooKeeperFiles(files))
    warn(what, 'If "quoll log" on its directory shows that it is outdated, move it away');
  const size = bytesText(status.bytesUsed);
  const { freeBytes } = await disk.space(config.dataDir);
  if (freeBytes < status.bytesUsed) {
    const what = `the first snapshot needs up to ${size}, but dataDir has ${bytesText(freeBytes)} free`;
    findings.push({ severity: 'error', what, advice: 'Free disk space' });
  }
  if (status.bytesUsed > config.maxTreeBytes * NEARLY_FULL) {
    warn(
      `the tree takes ${size}, close to the limit at which writes are rejected`,
      'Raise quoll.maxTreeBytes',
    );
  }
  for (const scheme of status.aclSchemes.filter((one) => !canAuthenticate(config, one))) {
    warn(
      `ACLs use the scheme ${JSON.stringify(scheme)}, with which no client could authenticate`,
      "Give Quoll ZooKeeper's JVM flags and JAAS file, or change these ACLs; Java plug-ins do not run",
    );
  }
  if (status.ttlZnodes > 0 && !config.extendedTypesEnabled) {
    warn(
      'the tree has TTL znodes, but clients could not create more',
      'Set extendedTypesEnabled=true',
    );
  }
  const stored = [...status.config.matchAll(/^server\.(\d+)=.*:participant/gm)].map(([, id]) =>
    Number(id),
  );
  const listed = config.ensemble?.servers.filter(isVoter).map(({ id }) => id) ?? [];
  const missing = stored.filter((id) => !listed.includes(id));
  if (missing.length > 0) {
    warn(
      `/zookeeper/config has voters that the configuration lacks (${missing.join(', ')}); they may have newer writes`,
      "Use ZooKeeper's current server lines",
    );
  }
  return findings;
}

function canAuthenticate(config: ServerConfig, scheme: string): boolean {
  const { sasl, clientTls } = config;
  if (scheme === 'digest') return config.digestEnabled;
  if (scheme === 'sasl') return sasl !== null && (sasl.users.size > 0 || sasl.kerberos !== null);
  if (scheme === 'x509') return clientTls !== null && clientTls.clientAuth !== 'none';
  return scheme === 'world' || scheme === 'ip';
}

export function takesOver({ takeOver, join }: ServerConfig): boolean {
  return takeOver !== 'false' && join.addresses.length === 0;
}
