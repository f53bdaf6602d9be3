import { sleep } from '../../../common/io/clock.ts';
import type { Archiver } from '../../archive/upload/archiver.ts';
import { createArchiver } from '../../archive/upload/create-archiver.ts';
import type { SnapshotInstall, StartOverRequest } from '../../cluster/start-over.ts';
import { ClientService } from './client-service.ts';
import { ShutdownDrain } from './drain.ts';
import type { Connected } from './peering.ts';
import type { ReplicaCore } from './replica-core.ts';

const SERVING_POLL_MS = 1;
const RESOLVE_POLL_MS = 50;

export interface InstanceHost {
  readonly onFatal: (error: Error) => void;
  /** The process must start over once `quiesced` resolves. Settles as the request does. */
  readonly onStartOver: (
    request: StartOverRequest | SnapshotInstall,
    quiesced: Promise<void>,
  ) => Promise<void>;
}

/** A replica that serves, and the three ways in which it stops. */
export class ReplicaInstance {
  readonly connected: Connected;
  archiver: Archiver | null = null;
  /** The error that stopped the instance. */
  failure: Error | null = null;
  private readonly core: ReplicaCore;
  private readonly host: InstanceHost;
  private readonly clients: ClientService;
  private readonly drain: ShutdownDrain;
  private phase: 'running' | 'shutting-down' | 'restarting' | 'abandoned' = 'running';

  constructor(core: ReplicaCore, connected: Connected, host: InstanceHost) {
    this.core = core;
    this.connected = connected;
    this.host = host;
    this.drain = new ShutdownDrain(core.replica, core.options.io);
    this.clients = new ClientService(core, connected, () => this.archiver);
  }

  async open(): Promise<void> {
    const { core } = this;
    const { replica, snapshotter, options } = core;
    const { peering, member, gossip } = this.connected;
    core.watchSpace();
    // A standalone server leads as soon as its first fsync completes.
    while (peering === null && this.phase === 'running' && !this.isInSync)
      await sleep(options.io.clock, SERVING_POLL_MS);
    if (this.phase !== 'running') return;
    this.clients.open();
    gossip?.start();
    core.startUpkeep();
    const appliedHash = () => core.applied.hash;
    this.archiver = createArchiver(options, { replica, member, appliedHash, snapshotter });
    core.onApplied(({ slot, hash }) => this.archiver?.applied(slot, hash));
    this.archiver?.start();
  }

  /** True while this server reaches a leader and has its log. */
  get isInSync(): boolean {
    const { availability } = this.clients;
    if (this.phase !== 'running' || !this.core.replica.hasLeader) return false;
    return availability.isolation === null && availability.facts.hasLeadersLog;
  }

  /** An installation disconnects the clients, and discards entries that the archive may lack. */
  get prefersSnapshot(): boolean {
    if (this.archiver !== null && this.core.applied.slot > 1) return false;
    return ![...this.clients.context.connections].some(({ phase }) => phase === 'ready');
  }

  /**
   * An instance that needs a snapshot during shutdown can never learn the outcome of its writes in
   * flight, so it stops waiting for them.
   */
  mayRestart(): boolean {
    if (this.phase === 'shutting-down') this.drain.cancel();
    // The next start would create the directory again.
    return this.phase === 'running' && !this.core.files.isDetached;
  }

  /** See `StartOver`. */
  startOver(request: StartOverRequest | SnapshotInstall): Promise<void> {
    if (!this.mayRestart())
      return Promise.reject(new Error('the server is stopping or restarting'));
    // `quoll resolve` ends within seconds. A refusal would waste the transfer of the snapshot.
    if ('install' in request && this.connected.lineage?.mayDepart === false)
      return sleep(this.core.options.io.clock, RESOLVE_POLL_MS).then(() => this.startOver(request));
    this.phase = 'restarting';
    this.core.options.status.enter('install' in request ? 'installing-snapshot' : 'starting');
    return this.host.onStartOver(request, this.stopForRestart());
  }

  /**
   * Answers what was accepted, hands leadership over, writes a snapshot if time allows, and closes.
   * It stops new work first, then the peers, then the tasks that use the disk, and the clients
   * last, so that their replies can leave meanwhile.
   */
  async shutDown(): Promise<void> {
    if (this.phase !== 'running') return;
    this.phase = 'shutting-down';
    const { core, drain } = this;
    const { io, storage } = core.options;
    core.snapshotter.beginShutdown();
    this.clients.port.quiesce();
    void core.timers.end();
    const isDrained = await this.finishRequests();

    void core.links.end();
    const left = this.connected.gossip?.leave();

    // Entries that peers sent before the links were cut may still be on their way to the disk.
    const isWritten = isDrained && (await drain.diskWrites());
    const archived = this.archiver?.flush().finally(() => this.archiver?.stop());
    if (isWritten) await core.writeLastSnapshot();
    else if (core.files.isDetached) await core.files.finish();
    else void core.files.stop();
    core.snapshotter.stop();

    await io.clientNetwork?.whenSent?.();
    this.clients.port.close();

    if (isWritten) await core.saveHistory();
    await left;
    await archived;
    core.replica.writes.stopwatch.close();
    if (isWritten && (await drain.diskWrites())) await storage.close();
  }

  /** Disconnects clients and peers at once. Resolves when the next start may use the disk. */
  private async stopForRestart(): Promise<void> {
    this.clients.port.quiesce();
    await this.stopAtOnce();
    await this.core.settleDisk();
    this.core.replica.writes.stopwatch.close();
  }

  /** Stops at once, after a failure or a restart. It answers and writes nothing more. */
  async abandon(): Promise<void> {
    if (this.phase === 'abandoned' || this.phase === 'shutting-down') return;
    this.phase = 'abandoned';
    // No `quiesce`: a failed instance must not send the watch events that are due.
    await this.stopAtOnce();
    this.core.replica.writes.stopwatch.close();
  }

  /** Stops answering clients and peers, because the log can no longer be trusted. */
  fail(error: Error): void {
    this.failure ??= error;
    if (this.phase === 'shutting-down') {
      // Accepted requests stay unanswered, so the shutdown must report the failure.
      this.drain.cancel();
      this.host.onFatal(error);
    } else if (this.phase !== 'abandoned') {
      void this.abandon().finally(() => this.host.onFatal(error));
    }
  }

  /** Closes the clients before it returns: a new instance would lack their watches and replies. */
  private async stopAtOnce(): Promise<void> {
    const { core } = this;
    // A peer's snapshot may take the place of a new one.
    core.snapshotter.stop();
    void core.timers.end();
    void core.links.end();
    const gossipStopped = this.connected.gossip?.stop();
    this.archiver?.stop();
    void core.files.stop();
    core.options.listener.detach();
    this.clients.port.close();
    await gossipStopped;
  }

  /** Answers the accepted requests and hands leadership over. False if a write is stuck. */
  private async finishRequests(): Promise<boolean> {
    const { clock } = this.core.options.io;
    const isDrained = await this.drain.requests();
    if (this.connected.member !== null) await this.drain.leadership();
    // One turn more, so that the last replies leave before their connections are closed.
    await new Promise<void>((resolve) => clock.afterTurn(() => clock.afterTurn(resolve)));
    return isDrained;
  }
}
