import { sleep } from '../../../common/io/clock.ts';
import { isDiskError } from '../../../common/io/disk.ts';
import type { Logger } from '../../../common/io/logger.ts';
import type { Configuration } from '../../../core/paxos/configuration.ts';
import type { State } from '../../../core/state/state.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { readChangeFile } from '../../datadir/change-file.ts';
import { type Recovered, recover } from '../../datadir/recover.ts';
import { CONTENT_TIMES } from '../../datadir/times.ts';
import { unusable } from '../../datadir/unusable.ts';
import { pathsOf } from '../../storage/files.ts';
import type { Storage } from '../../storage/storage.ts';
import { isFormatted } from '../../storage/superblock/superblock.ts';
import type { RoleIo } from '../io.ts';
import { DISK_FULL_RETRY_MS } from './policy.ts';

const NO_SPACE = 'disk full: rejecting writes, still serving reads; free disk space';
const REPLACED = 'the directory was removed or replaced while the server waited for disk space';

export interface ServerIdentity {
  /** An `observer` is a dynamic one. A configured observer is a `member`. */
  readonly kind: 'standalone' | 'member' | 'observer';
  readonly serverId: number;
  /** For formatting an empty data directory. */
  readonly replicaId: Uint8Array;
  /** Applies until the log contains a configuration. */
  readonly configuration: Configuration;
}

export interface RecoveredData {
  readonly storage: Storage;
  readonly recovered: Recovered;
}

/** Opens, recovers and closes the server's storage. */
export class DataDirectory {
  /** Null while it is closed. */
  storage: Storage | null = null;
  private readonly config: ServerConfig;
  private readonly io: RoleIo;

  constructor(config: ServerConfig, io: RoleIo) {
    this.config = config;
    this.io = io;
  }

  /**
   * Locks the directory and recovers it. An empty one is formatted with `clusterId`, or with a new
   * id if that is null. `written` is the state of the newest snapshot, if it is still in memory.
   */
  async recover(
    self: ServerIdentity,
    clusterId: Uint8Array | null,
    written?: State,
  ): Promise<RecoveredData> {
    const { config, io } = this;
    const { clock, secrets, logger, hooks, prepare, stopped } = io;
    const { historyBytes: bytes, dataDir } = config;
    const storage = await this.open(self, clusterId);
    this.storage = storage;
    const place = { ...io, dataDir, clusterId: storage.identity.clusterId };
    const recovered = await recover({
      changeBuffer: bytes === 0 ? undefined : { bytes, saved: await readChangeFile(place) },
      storage,
      stopped,
      written,
      checksums: io.checksums,
      clock,
      secrets,
      serverId: self.serverId,
      maxTreeBytes: config.maxTreeBytes,
      isMember: self.kind !== 'standalone',
      ...(hooks === undefined ? {} : { hooks }),
      ...(prepare === undefined ? {} : { prepare }),
      firstConfiguration: self.configuration,
    });
    logRecovery(logger, recovered);
    return { storage, recovered };
  }

  /**
   * Recovers a formatted directory. Recovery repeats the last writes, which needs space on a
   * copy-on-write file system. See `Platform.waitsForSpace`.
   */
  async recoverWhenSpace(self: ServerIdentity, written?: State): Promise<RecoveredData> {
    const { clock, disk, logger, stopped, waitsForSpace = false } = this.io;
    const { own } = pathsOf(this.config.dataDir);
    const id = await disk.idOf(own);
    for (let isFirst = true; ; isFirst = false) {
      try {
        // A failed attempt may have applied entries to that state.
        return await this.recover(self, null, isFirst ? written : undefined);
      } catch (error) {
        if (!waitsForSpace || !isDiskError(error, 'ENOSPC')) throw error;
        await this.close();
        if (isFirst) logger.error({ error }, 'disk full: waiting to start; free disk space');
      }
      await sleep(clock, DISK_FULL_RETRY_MS);
      stopped?.throwIfAborted();
      // No file is open during the wait, so the volume can be unmounted. The next attempt would
      // then format the mount point, and serve an empty tree.
      if ((await disk.idOf(own)) !== id || !(await isFormatted(disk, own)))
        throw unusable(
          own,
          REPLACED,
          'Check that its volume is mounted, and start the server again',
        );
    }
  }

  async close(): Promise<void> {
    const { storage } = this;
    this.storage = null;
    await storage?.close();
  }

  private open(
    { kind, replicaId }: ServerIdentity,
    clusterId: Uint8Array | null,
  ): Promise<Storage> {
    const { config, io } = this;
    const { logger, clock, secrets, checksums } = io;
    return io.disk.openStorage({
      ...io.storageSizes,
      clock,
      checksums,
      dataDir: config.dataDir,
      ...(config.dataLogDir === config.dataDir ? {} : { dataLogDir: config.dataLogDir }),
      logger,
      identityIfEmpty: { clusterId: clusterId ?? secrets.randomBytes(16), replicaId },
      forceSync: config.forceSync,
      repair: kind === 'observer',
      snapRetainCount: config.purge ? config.snapRetainCount : Number.POSITIVE_INFINITY,
      undo: { bytesMax: config.undoBytes, keepMs: config.undoMs, times: CONTENT_TIMES },
      onDiskSpace: (hasDiskSpace) => {
        if (hasDiskSpace) logger.info({}, 'disk space available: accepting writes');
        else logger.error({ directory: config.dataLogDir }, NO_SPACE);
      },
    });
  }
}

function logRecovery(logger: Logger, recovered: Recovered): void {
  const { snapshotSlot, applied, loadMs, replayMs, replayedCommands, state } = recovered;
  const znodes = state.tree.count;
  const times = { loadMs: Math.round(loadMs), replayMs: Math.round(replayMs) };
  logger.info(
    { snapshotSlot, slot: applied.slot, znodes, ...times, replayedCommands },
    'recovered',
  );
}
