import { errorOf } from '../../common/base/error-of.ts';
import { inTime, sleep } from '../../common/io/clock.ts';
import { withResolvers } from '../../common/io/resolvers.ts';
import { startTask } from '../../common/io/scheduler.ts';
import { Scope } from '../../common/io/scope.ts';
import { type ProcessSource, ProcessStatus } from '../admin/process-status.ts';
import { withArchiveKeys } from '../archive/open.ts';
import { LogPinClient } from '../cluster/catch-up/log-pin-client.ts';
import {
  RESTARTING,
  type SnapshotInstall,
  type StartOver,
  type StartOverRequest,
} from '../cluster/start-over.ts';
import { KeyFile } from '../cluster/transport/key-file.ts';
import { hasSecretFiles } from '../config/secret-files.ts';
import type { ServerConfig } from '../config/server-config.ts';
import type { Expiring } from '../replica/leader-duties.ts';
import { SaslService } from '../security/sasl/service.ts';
import { ClientListener } from './client-listener.ts';
import { HandBack } from './hand-back/hand-back.ts';
import type { ReplicaInstance } from './instance/replica-instance.ts';
import type { Io } from './io.ts';
import { clientCommands } from './operator/clients.ts';
import { ConnectionShedder } from './operator/connection-shedder.ts';
import { OperatorDispatcher } from './operator/dispatcher.ts';
import { handBackCommands } from './operator/hand-back-commands.ts';
import { LineageCommands } from './operator/lineage-commands.ts';
import { serverCommands } from './operator/server-commands.ts';
import { PreviousTree } from './previous-tree.ts';
import { type Started, startRole } from './roles/start-role.ts';
import { addSampledConditions } from './sampled-conditions.ts';
import { checkPackagedDirectories } from './seed/packaged-directories.ts';
import type { Carried } from './startup/carried.ts';
import { warnOfTemporaryVolumes } from './startup/volumes.ts';

const SERVING_POLL_MS = 10;
/** How long a shutdown waits for the installation of a snapshot, because the disk may hang. */
const INSTALL_MS_MAX = 10_000;

export interface RunningServer {
  readonly address: string;
  readonly port: number;
  /** Null without `secureClientPort`. */
  readonly securePort?: number | null;
  /** Null while the HTTP port is closed. */
  readonly httpUrl?: string | null;
  /** Answers the accepted requests, writes a snapshot and closes. `done` reports any failure. */
  close(): Promise<void>;
  /** Reloads the files that may change while the server runs: keys, certificates and passwords. */
  reload(): Promise<void>;
  /** True once the server can answer, which takes a leader and its log. False if it ends first. */
  serving(): Promise<boolean>;
  /** Ends a session as if it had timed out. */
  expireSession(high: number, low: number): Expiring;
  readonly startOver: StartOver;
  /**
   * Resolves when the server has ended: with null after `close`, or with the error that stopped it.
   */
  readonly done: Promise<Error | null>;
}

/** Owns the client and HTTP ports, the credentials and the status, and has one `Lifetime` at a time. */
export class ServerProcess implements RunningServer {
  private readonly ended = withResolvers<Error | null>();
  readonly done: Promise<Error | null> = this.ended.promise;
  private readonly config: ServerConfig;
  private io: Io;
  private readonly status: ProcessStatus;
  private readonly listener: ClientListener;
  private readonly lineage: LineageCommands;
  private readonly handBack: HandBack;
  private readonly ending = new AbortController();
  private readonly scope = new Scope();
  private readonly logPin: LogPinClient;
  private readonly previousTree = new PreviousTree();
  private installing: Promise<unknown> = Promise.resolve();
  /** Null during a start. */
  private current: Started | null = null;
  /** The start in progress. Never rejects. */
  private starting: Promise<unknown> = Promise.resolve();
  private httpOpened: Promise<void> | undefined;
  private isClosing = false;

  constructor(config: ServerConfig, io: Io) {
    this.config = config;
    this.io = io;
    this.logPin = new LogPinClient(io.clock);
    this.lineage = new LineageCommands(config, io, () => this.status.serving());
    const source: ProcessSource = {
      tls: (service) => io.security?.status(service) ?? null,
      lineage: this.lineage,
      listener: () => this.listener,
      actions: () => dispatcher,
    };
    this.status = new ProcessStatus(config, io.clock, source, io.process, io.logger);
    addSampledConditions(this.status, config, () => this.io);
    this.listener = new ClientListener(config, io, this.status, (text, caller) =>
      dispatcher.answer(text, caller),
    );
    this.handBack = new HandBack(io, this.status);
    const dispatcher: OperatorDispatcher = new OperatorDispatcher(config, io, {
      ...this.lineage.table,
      ...handBackCommands(this.handBack),
      ...new ConnectionShedder(io, this.status).table,
      ...clientCommands(this.status),
      ...serverCommands(this.status, () => this.instance?.connected.member?.leaderTransfer ?? null),
    });
    this.status.report(() => this.lineage.conditions);
    this.scope.add(() => Promise.all([this.listener.close(), io.http?.close()]));
    this.scope.add(() => this.logPin.end());
    this.scope.own(this.lineage.setAsideWatch);
  }

  private get instance(): ReplicaInstance | null {
    return this.current?.life.instance ?? null;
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

  async start(): Promise<void> {
    try {
      this.io.onStatus?.(this.status);
      const volumeNotes = await warnOfTemporaryVolumes(this.io, this.config);
      this.status.sampler.add(() => volumeNotes);
      await this.loadCredentials();
      const unusedData = await checkPackagedDirectories(this.config, this.io);
      this.status.sampler.add(() => unusedData);
      if (hasSecretFiles(this.config))
        this.scope.add(startTask(this.io.clock, 'secretReload', () => void this.reload()));
      const started = this.startRole(this.io);
      this.starting = started.catch(() => {});
      await started;
      // A hand-back has ended the process in place of a start.
      if (this.current === null && this.ending.signal.aborted) return;
      this.listener.announce();
      this.io.audit?.start();
      this.closeOnFailure();
      await this.syncLocalAccess();
    } catch (error) {
      this.status.stop();
      await this.scope.end();
      throw error;
    }
  }

  serving(): Promise<boolean> {
    // The clock of a simulated server stops when the server ends.
    return Promise.race([this.untilInSync(), this.done.then(() => false)]);
  }

  private async untilInSync(): Promise<boolean> {
    // Each check looks the instance up, because a start over replaces it.
    const isInSync = (): boolean =>
      this.status.phase === 'running' && this.instance?.isInSync === true;
    while (!this.ending.signal.aborted && !isInSync()) await sleep(this.io.clock, SERVING_POLL_MS);
    return isInSync();
  }

  async reload(): Promise<void> {
    const { keyFile, archiveKeys, security, http } = this.io;
    await Promise.all([
      keyFile?.reload(),
      archiveKeys?.reload(),
      security?.reload(),
      http?.reload(),
    ]);
  }

  expireSession(high: number, low: number): Expiring {
    return this.status.instance?.replica.expireSession(high, low) ?? 'notLeading';
  }

  startOver(request: StartOverRequest | SnapshotInstall): Promise<void> {
    return (
      this.instance?.startOver(request) ?? Promise.reject(new Error('the server is restarting'))
    );
  }

  close(): Promise<void> {
    return this.closeWith(null);
  }

  private async closeWith(cause: Error | null): Promise<void> {
    if (this.isClosing) return;
    this.isClosing = true;
    this.ending.abort();
    this.status.enter('stopping');
    const failure = await this.shutDown().then(() => null, errorOf);
    await this.io.audit?.stop();
    // The instance may have failed before the shutdown began.
    this.end(this.instance?.failure ?? cause ?? failure ?? this.io.failed?.reason ?? null);
  }

  /** The log is intact, so the server can still hand over its leadership and write a snapshot. */
  private closeOnFailure(): void {
    const { failed } = this.io;
    if (failed?.aborted) void this.close();
    else failed?.addEventListener('abort', () => void this.close());
  }

  private async loadCredentials(): Promise<void> {
    const { sasl, keyFile: path } = this.config;
    const { secrets, gssapi, security } = this.io;
    if (sasl !== null) {
      const service = await SaslService.open(sasl, secrets, gssapi);
      security?.onClientPasswords((users) => service.setUsers(users));
      this.io = { ...this.io, sasl: service };
    }
    this.io = await withArchiveKeys(this.config, this.io);
    if (path === null) return;
    const keyFile = new KeyFile({ ...this.io, path });
    await keyFile.begin();
    this.io = { ...this.io, keyFile };
  }

  private async startRole(
    io: Io,
    config = this.config,
    carried: Carried | null = null,
  ): Promise<void> {
    const { status, listener, logPin, previousTree, handBack } = this;
    const openHttp = async (): Promise<void> => {
      this.httpOpened ??= io.http?.open(status);
      await this.httpOpened;
    };
    const mayStart = await handBack.mayStart(io, async () => {
      await listener.ensureOpen();
      await Promise.all([listener.writeLocalAccess(), openHttp(), previousTree.release(io)]);
    });
    if (!mayStart) return this.end(null);
    this.current = await startRole(
      config,
      io,
      {
        status,
        listener,
        logPin,
        previousTree,
        lineage: this.lineage,
        handBack,
        openHttp,
        onFatal: (error) => this.end(error),
        closeWith: (error) => void this.closeWith(error),
        onStartOver: (request, quiesced) => this.restart(request, quiesced),
      },
      carried,
    );
    // The instance may have failed already.
    if (status.phase === 'stopped') void this.current.life.scope.end();
  }

  /** `quiesced` resolves when the instance has stopped serving and writing. */
  private restart(
    request: StartOverRequest | SnapshotInstall,
    quiesced: Promise<void>,
  ): Promise<void> {
    if ('install' in request) {
      const installed = quiesced.then(request.install).then(() => {});
      this.installing = Promise.allSettled([installed]);
      this.startNext(Promise.all([this.starting, this.installing]).then(() => this.resume()));
      return installed;
    }
    this.io.logger.warn({ reason: request.reason }, RESTARTING);
    this.logPin.end();
    const stopped = Promise.all([this.starting, quiesced]).then(() => this.stopRole('starting'));
    const changed = stopped.then(request.change);
    this.startNext(stopped.then(() => Promise.allSettled([changed])).then(() => this.startAgain()));
    return changed;
  }

  private startNext(started: Promise<void>): void {
    this.starting = started.catch((error: unknown) => {
      if (error !== this.ending.signal.reason) this.end(errorOf(error));
    });
  }

  /** Returns what a start from a peer's snapshot needs. */
  private async stopRole(phase: 'starting' | 'installing-snapshot') {
    const { current, instance, status } = this;
    const next = { config: current?.life.config, carried: current?.carry() };
    this.current = null;
    if (status.instance !== null) this.previousTree.note(status.instance.replica.state.tree);
    status.detach(phase);
    await current?.life.abandon();
    // After a failed write, only another process may touch the directory.
    if (instance?.failure != null) throw instance.failure;
    return next;
  }

  /** The server has been running, so it waits for disk space instead of exiting. */
  private async resume(): Promise<void> {
    this.io.logger.info({}, 'restarting the replica from the received snapshot');
    const { config, carried } = await this.stopRole('installing-snapshot');
    const io = { ...this.io, stopped: this.ending.signal, waitsForSpace: true };
    if (!io.stopped.aborted) await this.startRole(io, config, carried);
  }

  private async startAgain(): Promise<void> {
    const { signal } = this.ending;
    if (signal.aborted) return;
    if (this.lineage.cannotRejoin) {
      // It has nothing to serve, but its ports stay open to report the lines that it needs.
      this.lineage.attach(null);
      void this.lineage.setAsideWatch.refresh();
      this.status.enter('bootstrapping');
      return;
    }
    await this.startRole({ ...this.io, stopped: signal });
    await this.syncLocalAccess();
  }

  /** Storage's disk may give the file the space of the history. */
  private syncLocalAccess(): Promise<void> {
    return this.listener.syncLocalAccess(this.current?.life.directory.storage?.disk);
  }

  private async shutDown(): Promise<void> {
    try {
      const isStuck = (await inTime(this.io.clock, INSTALL_MS_MAX, this.installing)) === null;
      // An instance that has just started may start over again.
      for (let awaited: unknown; !isStuck && awaited !== this.starting; await awaited)
        awaited = this.starting;
      await this.current?.life.shutDown();
    } finally {
      await this.scope.end();
    }
  }

  private end(error: Error | null): void {
    this.ending.abort();
    this.status.stop();
    // Not awaited, because the disk may be what has failed.
    void this.current?.life.scope.end();
    void Promise.all([this.scope.end(), this.io.audit?.stop()]).then(() =>
      this.ended.resolve(error),
    );
  }
}
