import type { Logger } from '../../../common/io/logger.ts';
import type { State } from '../../../core/state/state.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { readChangeFile } from '../../datadir/change-file.ts';
import { type Recovered, recover } from '../../datadir/recover.ts';
import { CONTENT_TIMES } from '../../datadir/times.ts';
import type { Storage } from '../../storage/storage.ts';
import type { RoleIo } from '../io.ts';
import type { ServerRole } from '../roles/role.ts';

const NO_SPACE = 'disk full: rejecting writes, still serving reads; free disk space';

/** Opens and recovers the server's storage, once for each replica instance. */
export class DataDirectory {
  private storage: Storage | null = null;
  private readonly config: ServerConfig;
  private readonly io: RoleIo;
  private readonly role: ServerRole;

  constructor(config: ServerConfig, io: RoleIo, role: ServerRole) {
    this.config = config;
    this.io = io;
    this.role = role;
  }

  /** False while the log's disk is full. */
  get hasDiskSpace(): boolean {
    return this.storage?.log.hasDiskSpace ?? true;
  }

  /** Formats an empty directory with `clusterId`, or with a new id if that is null. */
  async open(clusterId: Uint8Array | null): Promise<Storage> {
    const { config, io, role } = this;
    const { logger, clock, secrets, checksums } = io;
    const storage = await io.disk.openStorage({
      ...io.storageSizes,
      clock,
      checksums,
      dataDir: config.dataDir,
      ...(config.dataLogDir === config.dataDir ? {} : { dataLogDir: config.dataLogDir }),
      logger,
      identityIfEmpty: {
        clusterId: clusterId ?? secrets.randomBytes(16),
        replicaId: role.replicaId(),
      },
      forceSync: config.forceSync,
      repair: role.isDynamic,
      snapRetainCount: config.purge ? config.snapRetainCount : Number.POSITIVE_INFINITY,
      undo: { bytesMax: config.undoBytes, keepMs: config.undoMs, times: CONTENT_TIMES },
      onDiskSpace: (hasDiskSpace) => {
        if (hasDiskSpace) logger.info({}, 'disk space available: accepting writes');
        else logger.error({ directory: config.dataLogDir }, NO_SPACE);
      },
    });
    this.storage = storage;
    return storage;
  }

  async recover(storage: Storage, stopped?: AbortSignal, written?: State): Promise<Recovered> {
    const { config, io, role } = this;
    const { clock, secrets, logger, hooks, prepare } = io;
    const { historyBytes: bytes, dataDir } = config;
    const place = { ...io, dataDir, clusterId: storage.identity.clusterId };
    const recovered = await recover({
      changeBuffer: bytes === 0 ? undefined : { bytes, saved: await readChangeFile(place) },
      storage,
      stopped,
      written,
      checksums: io.checksums,
      clock,
      secrets,
      serverId: role.serverId,
      maxTreeBytes: config.maxTreeBytes,
      isMember: role.isReplicated,
      ...(hooks === undefined ? {} : { hooks }),
      ...(prepare === undefined ? {} : { prepare }),
      firstConfiguration: role.initialConfiguration,
    });
    logRecovery(logger, recovered);
    return role.withConfiguration(recovered);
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
