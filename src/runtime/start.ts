import { errorOf } from '../base/error-of.ts';
import { KeyFile } from '../cluster/transport/key-file.ts';
import {
  configurationOf,
  configurationIn as configurationOfMembers,
  LONE_CONFIGURATION,
  LONE_SERVER_ID,
} from '../cluster/voters.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { type Recovered, recover } from '../datadir/recover.ts';
import { type Disk, DiskError, isDiskError } from '../io/disk.ts';
import type { Logger } from '../io/logger.ts';
import { type Entry, EntryKind } from '../paxos/entry.ts';
import { encodeHardState, stateIn } from '../paxos/hard-state.ts';
import type { Expiring } from '../replica/leadership.ts';
import { openStorage, type Storage } from '../storage/storage.ts';
import { isFormatted } from '../storage/superblock.ts';
import { refuseUnfinished } from '../storage/unfinished.ts';
import type { Beginning, Bootstrap } from './bootstrap.ts';
import { takesPart } from './gossip-meta.ts';
import type { Io } from './io.ts';
import { MemberBootstrap } from './member-bootstrap.ts';
import { ObserverBootstrap } from './observer-bootstrap.ts';
import { ReplicaInstance } from './replica-instance.ts';
import {
  isIncomplete,
  isSoughtByOthers,
  refuseOtherPart,
  tellOtherVoters,
} from './startup-checks.ts';

export type { Io } from './io.ts';

/** How often a disk without space is tried again. */
const SPACE_RETRY_MS = 1_000;
const UNSEALED =
  'nothing between servers is encrypted: anybody who reaches their ports may take part';
const NO_SPACE = 'no space for the log: writes are refused, reads go on; make space';

export interface RunningServer {
  readonly address: string;
  readonly port: number;
  /** Answers what was accepted, writes a snapshot, closes. What fails meanwhile `done` tells. */
  close(): Promise<void>;
  /** Reads files again that may change while it runs: the keys that servers share. */
  reload(): Promise<void>;
  /** Resolves once the server can answer: an ensemble needs a leader first. */
  serving(): Promise<void>;
  /** Ends a session as if its client had been silent for too long. */
  expireSession(high: number, low: number): Expiring;
  /** Settles when the server has ended: with null after `close`, with the error that stopped it. */
  readonly done: Promise<Error | null>;
}

/** Recovers the data directory, then serves clients on it, alone or as one of an ensemble. */
export async function startReplica(config: ServerConfig, world: Io): Promise<RunningServer> {
  if (!config.dataDirAutocreate) await refuseMissingDirectories(world.disk, config);
  await refuseUnfinished(world.disk, config.dataDir);
  const ports = await withKeys(config, world);
  let place: Bootstrap | null = null;
  try {
    place = await standingOf(config, ports);
    const ensemble = place?.config ?? null;
    const server = new Server({ ...config, ensemble }, ports, place);
    await server.begin();
    return server;
  } catch (error) {
    await place?.close();
    ports.keyFile?.stop();
    throw error;
  }
}

async function withKeys(config: ServerConfig, ports: Io): Promise<Io> {
  const path = config.keyFile;
  if (path === null) return ports;
  const keyFile = new KeyFile({ ...ports, path });
  await keyFile.begin();
  return { ...ports, keyFile };
}

/** Null for a server alone. */
async function standingOf(config: ServerConfig, ports: Io): Promise<Bootstrap | null> {
  const { ensemble, join, dataDir } = config;
  if (ensemble !== null) return MemberBootstrap.take(ports, ensemble, dataDir);
  return ObserverBootstrap.take(ports, join, dataDir);
}

/** An empty directory in place of one whose disk is not mounted would look like a fresh start. */
async function refuseMissingDirectories(disk: Disk, config: ServerConfig): Promise<void> {
  for (const directory of [config.dataDir, config.dataLogDir]) {
    try {
      await disk.list(directory);
    } catch (error) {
      if (!isDiskError(error, 'ENOENT')) throw error;
      const message =
        `${directory} does not exist, and datadir.autocreate=false forbids to create it: ` +
        'mount its disk, or create it';
      throw new DiskError('ENOENT', directory, message);
    }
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

/** One life after the other on the same directory: a snapshot from a peer begins the next. */
class Server implements RunningServer {
  readonly done: Promise<Error | null>;
  private settle: (error: Error | null) => void = () => {};
  private readonly config: ServerConfig;
  private readonly ports: Io;
  private readonly place: Bootstrap | null;
  private readonly room = { isThere: true };
  private life: ReplicaInstance | null = null;
  private storage: Storage | null = null;
  private clientPort: number;
  private closing = false;
  private hasFailed = false;
  private renewal: Promise<void> = Promise.resolve();

  constructor(config: ServerConfig, ports: Io, place: Bootstrap | null) {
    this.config = config;
    this.ports = ports;
    this.place = place;
    this.clientPort = config.clientPort;
    this.done = new Promise((resolve) => {
      this.settle = resolve;
    });
  }

  get address(): string {
    return this.life?.address ?? '';
  }

  get port(): number {
    return this.clientPort;
  }

  async begin(): Promise<void> {
    const { place, config, ports } = this;
    const gossips = ports.datagrams !== undefined && takesPart(config, place);
    if ((gossips || place !== null) && config.keyFile === null) {
      ports.logger.warn({}, UNSEALED);
    }
    const isBlank = !(await isFormatted(ports.disk, `${config.dataDir}/quoll`));
    let beginning = place !== null && isBlank ? await this.findOthers(place, null) : null;
    const storage = await this.openStorage(beginning?.clusterId ?? null);
    this.storage = storage;
    try {
      let recovered = await this.recover(storage);
      refuseOtherPart(place, recovered, config.dataDir);
      const isEmpty = recovered.applied.slot === 0 && recovered.undecided.length === 0;
      // Whoever joins knows the members from what it has applied, and from nowhere else.
      const isLost = place?.isOutside === true && recovered.state.membership === null;
      const mustAsk = isEmpty && place !== null && !isSoughtByOthers(place, recovered);
      if (place !== null && (mustAsk || isLost)) {
        beginning ??= await this.findOthers(place, storage.identity.clusterId);
        recovered = await this.found(storage, recovered, beginning);
      }
      if (place !== null) tellOtherVoters(ports.logger, place, recovered);
      await this.live(storage, recovered);
    } catch (error) {
      await storage.close();
      throw error;
    }
  }

  /** Whoever ends meanwhile has promised nothing to anybody, and leaves nothing behind. */
  private findOthers(place: Bootstrap, clusterId: Uint8Array | null): Promise<Beginning> {
    const { stopped } = this.ports;
    return new Promise((resolve, reject) => {
      const stop = () => reject(stopped?.reason);
      if (stopped?.aborted === true) stop();
      stopped?.addEventListener('abort', stop, { once: true });
      place.begin(clusterId).then(resolve, reject);
    });
  }

  async serving(): Promise<void> {
    await this.life?.serving();
  }

  async reload(): Promise<void> {
    await this.ports.keyFile?.look();
  }

  expireSession(high: number, low: number): Expiring {
    return this.life?.expireSession(high, low) ?? 'notLeading';
  }

  async close(): Promise<void> {
    if (this.closing) return;
    this.closing = true;
    const failure = await this.end().then(() => null, errorOf);
    this.ports.keyFile?.stop();
    // It may have failed before its end could begin.
    this.settle(this.life?.failure ?? failure);
  }

  private async end(): Promise<void> {
    try {
      await this.renewal;
      await this.life?.close();
      // A life that was giving way has begun one meanwhile, which ends before the next life.
      await this.renewal;
    } finally {
      await this.place?.close();
    }
  }

  private openStorage(clusterId: Uint8Array | null): Promise<Storage> {
    const { config, ports, room, place } = this;
    const { logger, disk, clock, secrets, checksums } = ports;
    return openStorage(disk, {
      ...ports.storageSizes,
      clock,
      checksums,
      dataDir: config.dataDir,
      ...(config.dataLogDir === config.dataDir ? {} : { dataLogDir: config.dataLogDir }),
      logger,
      identityIfBlank: {
        clusterId: clusterId ?? secrets.randomBytes(16),
        replicaId: place?.identity ?? secrets.randomBytes(16),
      },
      forceSync: config.forceSync,
      repair: place?.isOutside ?? false,
      snapRetainCount: config.purge ? config.snapRetainCount : Number.POSITIVE_INFINITY,
      onRoom: (hasRoom) => {
        room.isThere = hasRoom;
        if (hasRoom) logger.info({}, 'there is space again: writes are accepted');
        else logger.error({ directory: config.dataLogDir }, NO_SPACE);
      },
    });
  }

  private async recover(storage: Storage): Promise<Recovered> {
    const { config, ports, place } = this;
    const { clock, secrets, logger, observer, prepare, levelSupported } = ports;
    const recovered = await recover({
      storage,
      clock,
      secrets,
      serverId: place?.config.serverId ?? LONE_SERVER_ID,
      maxTreeBytes: config.maxTreeBytes,
      isMember: place !== null,
      ...(observer === undefined ? {} : { observer }),
      ...(prepare === undefined ? {} : { prepare }),
      ...(levelSupported === undefined ? {} : { levelSupported }),
      firstConfiguration: place === null ? LONE_CONFIGURATION : configurationOf(place.config),
    });
    logRecovery(logger, recovered);
    return this.configured(recovered);
  }

  /**
   * Who decides and the first entry are durable before this replica says anything to anybody. In
   * this order: with the entry alone, after a crash, the next start would go by the files, which
   * may name this server where the ensemble does not yet.
   */
  private async found(
    storage: Storage,
    recovered: Recovered,
    { genesis, configuration }: Beginning,
  ): Promise<Recovered> {
    if (configuration === null) return this.configured(recovered);
    // What it has saved stays. One that lost its log and its snapshots, and had accepted slot 448
    // in configuration 3, would else begin in 1, learn of 3 anew, believe that it has accepted
    // nothing there, and be elected without the entry that its acceptance had made chosen.
    const hardState = stateIn(configuration, recovered.hardState);
    if (recovered.undecided.length > 0) return { ...recovered, hardState };
    await carriedOut((done) => storage.saveState(encodeHardState(hardState), done));
    if (genesis === null) return { ...recovered, hardState };
    await carriedOut((done) => storage.log.append([genesis], 0, done));
    return { ...recovered, hardState, undecided: [genesis] };
  }

  /**
   * Whoever joins has no server lines. Until the log brings another configuration, its members are
   * those that the state names, and before it has one, those that whoever was asked named.
   */
  private configured(recovered: Recovered): Recovered {
    const { hardState, state } = recovered;
    const isKnown = hardState.configuration.quorums.voters.length > 0;
    if (this.place?.isOutside !== true || isKnown) return recovered;
    const { membership } = state;
    const configuration =
      membership === null ? configurationOf(this.place.config) : configurationOfMembers(membership);
    return { ...recovered, hardState: { ...hardState, configuration } };
  }

  private async live(storage: Storage, recovered: Recovered): Promise<void> {
    const { config, ports, place, room } = this;
    const life = new ReplicaInstance({
      config,
      ports,
      storage,
      recovered,
      place,
      isIncomplete: place !== null && isIncomplete(place, recovered),
      clientPort: this.clientPort,
      hasRoom: () => room.isThere,
      onFatal: (error) => {
        this.hasFailed = true;
        this.settle(error);
      },
      onNext: () => {
        const message = 'takes over the snapshot of another server, and begins anew with it';
        ports.logger.info({}, message);
        this.renewal = this.renew();
      },
    });
    this.life = life;
    const { state } = recovered;
    const genesis = await genesisOf(storage);
    const { clusterId } = storage.identity;
    place?.serveBootstrap(clusterId, genesis, () => state.membership);
    await life.open();
    this.clientPort = life.port;
  }

  /** After an error nobody serves from this disk before it is recovered by another process. */
  private get isOver(): boolean {
    return this.closing || this.hasFailed;
  }

  /** The next life, from what is on disk now; a full disk is waited for (rule 29). */
  private async renew(): Promise<void> {
    try {
      await this.life?.abandon();
      await this.storage?.close();
      while (!this.isOver && !(await this.reopened())) {
        await new Promise<void>((resolve) => this.ports.clock.after(SPACE_RETRY_MS, resolve));
      }
    } catch (error) {
      this.settle(errorOf(error));
    }
  }

  /** False if there is no space for what has to be put in order first. */
  private async reopened(): Promise<boolean> {
    let storage: Storage | null = null;
    try {
      storage = await this.openStorage(null);
      await this.live(storage, await this.recover(storage));
      this.storage = storage;
      return true;
    } catch (error) {
      await storage?.close();
      if (!isDiskError(error, 'ENOSPC')) throw error;
      this.ports.logger.error({}, 'no space to begin anew with what others sent: make space');
      return false;
    }
  }
}

/**
 * Slot 1, for replicas that are to enter; null once the log no longer reaches back to it, and where
 * it was a server's alone in the beginning.
 */
async function genesisOf(storage: Storage): Promise<Entry | null> {
  const [first] = (await storage.readLog(1, 1)) ?? [];
  if (first === undefined || first.kind !== EntryKind.configuration) return null;
  return { ...first, body: first.body.slice() };
}

function carriedOut(task: (done: (error: Error | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    task((error) => (error === null ? resolve() : reject(error)));
  });
}
