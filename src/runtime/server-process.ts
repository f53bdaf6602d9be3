import type { ProcessStatus } from '../admin/process-status.ts';
import { errorOf } from '../base/error-of.ts';
import type { ServerConfig } from '../config/server-config.ts';
import type { Recovered } from '../datadir/recover.ts';
import { sleep } from '../io/clock.ts';
import { isDiskError } from '../io/disk.ts';
import type { Expiring } from '../replica/leadership.ts';
import type { State } from '../state/state.ts';
import type { Storage } from '../storage/storage.ts';
import { isFormatted } from '../storage/superblock.ts';
import type { ClientListener } from './client-listener.ts';
import { DataDirectory } from './disk/data-directory.ts';
import { DISK_FULL_RETRY_MS } from './disk/policy.ts';
import { ReplicaInstance } from './instance/replica-instance.ts';
import type { Io } from './io.ts';
import { genesisOf } from './roles/bootstrap.ts';
import type { ServerRole } from './roles/role.ts';

export interface RunningServer {
  readonly address: string;
  readonly port: number;
  /** Null without `secureClientPort`. */
  readonly securePort?: number | null;
  /** Null while the HTTP port is closed. */
  readonly httpUrl?: string | null;
  /** Answers what was accepted, writes a snapshot, closes. What fails meanwhile `done` tells. */
  close(): Promise<void>;
  /** Reads files again that may change while it runs: cluster keys and certificates. */
  reload(): Promise<void>;
  /** Resolves once the server can answer: an ensemble needs a leader first. */
  serving(): Promise<void>;
  /** Ends a session as if its client had been silent for too long. */
  expireSession(high: number, low: number): Expiring;
  /** Settles when the server has ended: with null after `close`, with the error that stopped it. */
  readonly done: Promise<Error | null>;
}

/** Runs one replica instance at a time; installing the snapshot of a peer starts the next. */
export class ServerProcess implements RunningServer {
  readonly done: Promise<Error | null>;
  private settle: (error: Error | null) => void = () => {};
  private readonly config: ServerConfig;
  private readonly io: Io;
  private readonly role: ServerRole;
  private readonly status: ProcessStatus;
  private readonly directory: DataDirectory;
  private instance: ReplicaInstance | null = null;
  private storage: Storage | null = null;
  private readonly listener: ClientListener;
  private readonly closing = new AbortController();
  private hasFailed = false;
  private pendingRestart: Promise<void> = Promise.resolve();

  constructor(
    config: ServerConfig,
    io: Io,
    role: ServerRole,
    status: ProcessStatus,
    listener: ClientListener,
  ) {
    this.config = config;
    this.io = io;
    this.role = role;
    this.status = status;
    this.directory = new DataDirectory(config, io, role);
    this.listener = listener;
    this.done = new Promise((resolve) => {
      this.settle = (error) => {
        status.stop();
        void Promise.all([listener.close(), io.audit?.stop(), io.http?.close()]).then(() =>
          resolve(error),
        );
        io.peerSecurity?.stop();
      };
    });
  }

  get address(): string {
    return this.listener.address;
  }

  get port(): number {
    return this.listener.port;
  }

  get securePort(): number | null {
    return this.listener.securePort;
  }

  get httpUrl(): string | null {
    return this.io.http?.url ?? null;
  }

  /** `written` is the state of the newest snapshot, if it is still in memory. */
  async start(written?: State): Promise<void> {
    const { role, config, io, status, directory } = this;
    const hasData = await isFormatted(io.disk, `${config.dataDir}/quoll`);
    if (!hasData) status.enter('bootstrapping');
    const clusterId = hasData ? null : await role.discoverClusterId();
    status.enter('recovering');
    let storage = await directory.open(clusterId);
    this.storage = storage;
    try {
      const recovered = await directory.recover(storage, io.stopped, written);
      status.enter('bootstrapping');
      let bootstrapped = await role.bootstrap(storage, recovered);
      // Bootstrap has installed the snapshot of a peer.
      if (storage.snapshots.newestSlot > bootstrapped.applied.slot) {
        this.storage = null;
        await storage.close();
        storage = await directory.open(null);
        this.storage = storage;
        bootstrapped = await directory.recover(storage, io.stopped);
      }
      await this.listener.ensureOpen();
      await this.startInstance(storage, bootstrapped);
    } catch (error) {
      await this.storage?.close();
      throw error;
    }
  }

  async serving(): Promise<void> {
    await this.instance?.serving();
  }

  async reload(): Promise<void> {
    await Promise.all([
      this.io.keyFile?.reload(),
      this.io.security?.reload(),
      this.io.http?.reload(),
    ]);
  }

  expireSession(high: number, low: number): Expiring {
    return this.instance?.expireSession(high, low) ?? 'notLeading';
  }

  async close(): Promise<void> {
    if (this.closing.signal.aborted) return;
    this.closing.abort();
    this.status.enter('stopping');
    const failure = await this.shutDown().then(() => null, errorOf);
    this.io.keyFile?.stop();
    await this.io.audit?.stop();
    // It may have failed before its end could begin.
    this.settle(this.instance?.failure ?? failure);
  }

  private async shutDown(): Promise<void> {
    try {
      await this.pendingRestart;
      await this.instance?.close();
      // A snapshot install may have started a restart meanwhile; it opens no new instance.
      await this.pendingRestart;
    } finally {
      await Promise.all([this.listener.close(), this.role.close(), this.io.http?.close()]);
    }
  }

  private async startInstance(storage: Storage, recovered: Recovered): Promise<void> {
    const { config, io, role, status, directory } = this;
    const instance = new ReplicaInstance({
      config,
      io,
      storage,
      recovered,
      role,
      status,
      listener: this.listener,
      hasRoom: () => directory.hasRoom,
      onFatal: (error) => {
        this.hasFailed = true;
        this.settle(error);
      },
      onRestart: () => {
        const message = 'restarting the replica from the received snapshot';
        io.logger.info({}, message);
        this.pendingRestart = this.restart();
      },
    });
    this.instance = instance;
    const { state } = recovered;
    const genesis = await genesisOf(storage);
    const { clusterId } = storage.identity;
    io.peerSecurity?.setMembership(() => state.membership);
    role.serveBootstrap(clusterId, genesis, () => state.membership);
    await instance.open();
    status.enter('running');
  }

  /** After an error nobody serves from this disk before it is recovered by another process. */
  private get isStopped(): boolean {
    return this.closing.signal.aborted || this.hasFailed;
  }

  /** Starts the next instance from disk. A full disk is retried, since space may be freed. */
  private async restart(): Promise<void> {
    try {
      await this.instance?.abandon();
      this.io.audit?.abandonWrites();
      await this.storage?.close();
      while (!this.isStopped && !(await this.tryReopen())) {
        await sleep(this.io.clock, DISK_FULL_RETRY_MS);
      }
    } catch (error) {
      if (error !== this.closing.signal.reason) this.settle(errorOf(error));
    }
  }

  /** False if there is no space for what has to be put in order first. */
  private async tryReopen(): Promise<boolean> {
    let storage: Storage | null = null;
    try {
      storage = await this.directory.open(null);
      await this.startInstance(storage, await this.directory.recover(storage, this.closing.signal));
      this.storage = storage;
      return true;
    } catch (error) {
      await storage?.close();
      if (!isDiskError(error, 'ENOSPC')) throw error;
      this.io.logger.error(
        {},
        'disk full: cannot restart from the received snapshot; free disk space',
      );
      return false;
    }
  }
}
