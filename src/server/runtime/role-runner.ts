import { sleep } from '../../common/io/clock.ts';
import type { Disk } from '../../common/io/disk.ts';
import { isDiskError } from '../../common/io/disk.ts';
import type { State } from '../../core/state/state.ts';
import type { ProcessStatus } from '../admin/process-status.ts';
import type { LogPinClient } from '../cluster/catch-up/log-pin-client.ts';
import type { ServerConfig } from '../config/server-config.ts';
import type { Recovered } from '../datadir/recover.ts';
import { unusable } from '../datadir/unusable.ts';
import { pathsOf } from '../storage/files.ts';
import type { Storage } from '../storage/storage.ts';
import { isFormatted } from '../storage/superblock/superblock.ts';
import type { ClientListener } from './client-listener.ts';
import { DataDirectory } from './disk/data-directory.ts';
import { DISK_FULL_RETRY_MS } from './disk/policy.ts';
import type { PreviousTree } from './previous-tree.ts';
import { ReplicaInstance, type ReplicaInstanceOptions } from './instance/replica-instance.ts';
import type { RoleIo } from './io.ts';
import { genesisOf } from './roles/bootstrap.ts';
import type { ServerRole } from './roles/role.ts';
import type { LateZooKeeperWriteDetector } from './seed/late-writes.ts';

const REPLACED = 'the directory was removed or replaced while the server waited for disk space';

/** What the process gives to each of its roles. */
export interface RoleHost extends Pick<ReplicaInstanceOptions, 'onFatal' | 'onStartOver'> {
  readonly status: ProcessStatus;
  readonly listener: ClientListener;
  readonly logPin: LogPinClient;
  readonly previousTree: PreviousTree;
  /** Aborted when the process shuts down or fails. */
  readonly ending: AbortSignal;
  /** Shuts the process down gracefully, and ends it with this error. */
  readonly closeWith: (error: Error) => void;
}

/** Runs one role and its replica instance. */
export class RoleRunner {
  instance: ReplicaInstance | null = null;
  readonly config: ServerConfig;
  private readonly io: RoleIo;
  readonly role: ServerRole;
  private readonly host: RoleHost;
  private readonly directory: DataDirectory;
  private storage: Storage | null = null;
  private lateWrites: LateZooKeeperWriteDetector | null = null;

  constructor(config: ServerConfig, io: RoleIo, role: ServerRole, host: RoleHost) {
    this.config = config;
    this.io = io;
    this.role = role;
    this.host = host;
    this.directory = new DataDirectory(config, io, role);
  }

  /** For new files, which may take the space of the history. Undefined while storage is closed. */
  get disk(): Disk | undefined {
    return this.storage?.disk;
  }

  /**
   * Locks the directory and recovers it. `clusterId` formats an empty one. `written` is the state
   * of the newest snapshot, if it is still in memory.
   */
  async recover(
    clusterId: Uint8Array | null,
    written?: State,
  ): Promise<{ storage: Storage; recovered: Recovered }> {
    const storage = await this.directory.open(clusterId);
    this.storage = storage;
    return { storage, recovered: await this.directory.recover(storage, this.io.stopped, written) };
  }

  /**
   * Recovers a formatted directory. Recovery repeats the last writes, which needs space on a
   * copy-on-write file system. See `Platform.waitsForSpace`.
   */
  async recoverWhenSpace(written?: State): ReturnType<RoleRunner['recover']> {
    const { clock, disk, logger, stopped, waitsForSpace = false } = this.io;
    const { own } = pathsOf(this.config.dataDir);
    const id = await disk.idOf(own);
    for (let isFirst = true; ; isFirst = false) {
      try {
        // A failed attempt may have applied entries to that state.
        return await this.recover(null, isFirst ? written : undefined);
      } catch (error) {
        if (!waitsForSpace || !isDiskError(error, 'ENOSPC')) throw error;
        await this.closeStorage();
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

  /** Starts the first instance. */
  async start(storage: Storage, recovered: Recovered): Promise<void> {
    let current = { storage, recovered };
    // Bootstrap has installed the snapshot of a peer.
    if (storage.snapshots.newestSlot > recovered.applied.slot) {
      await this.closeStorage();
      current = await this.recover(null);
    }
    await this.host.listener.ensureOpen();
    // A script may run a local command as soon as the server is ready.
    await this.host.listener.writeLocalAccess(current.storage.disk);
    await this.startInstance(current.storage, current.recovered);
  }

  /** Watches for writes to ZooKeeper after a take-over, for as long as the role runs. */
  watch(lateWrites: LateZooKeeperWriteDetector): void {
    this.lateWrites = lateWrites;
    this.host.status.lateWrites = lateWrites;
    lateWrites.start(this.host.closeWith);
  }

  /** A graceful shutdown. Call it after `ending` has been aborted. */
  async close(): Promise<void> {
    try {
      await this.instance?.close();
    } finally {
      this.stopTimers();
      await this.role.close();
    }
  }

  /** Closes the instance, storage and the role, without answering or writing anything more. */
  async abandon(): Promise<void> {
    try {
      await this.abandonInstance();
    } finally {
      this.stopTimers();
      await this.role.close();
    }
  }

  stopTimers(): void {
    this.lateWrites?.stop();
    this.host.status.lateWrites = { isDetected: false };
    this.io.peerSecurity?.stop();
  }

  private async abandonInstance(): Promise<void> {
    await this.instance?.abandon();
    this.io.audit?.abandonWrites();
    await this.closeStorage();
  }

  private async closeStorage(): Promise<void> {
    const { storage } = this;
    this.storage = null;
    await storage?.close();
  }

  private async startInstance(storage: Storage, recovered: Recovered): Promise<void> {
    const { config, io, role, directory } = this;
    const { status, listener, onFatal, onStartOver } = this.host;
    const instance = new ReplicaInstance({
      config,
      io,
      storage,
      recovered,
      role,
      status,
      listener,
      hasDiskSpace: () => directory.hasDiskSpace,
      onFatal,
      onStartOver,
    });
    this.instance = instance;
    const genesis = await genesisOf(storage);
    const { state } = recovered;
    const { clusterId } = storage.identity;
    io.peerSecurity?.setMembership(() => state.membership);
    role.serveBootstrap(clusterId, genesis, () => state.membership);
    await instance.open();
    status.enter('running');
  }
}
