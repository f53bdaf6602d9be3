import { assert } from '../../../common/base/assert.ts';
import type { ProcessMemory } from '../../../common/base/memory-budget.ts';
import { EndOfFileError } from '../../../common/base/reader.ts';
import { type Disk, type DiskFile, isDiskError } from '../../../common/io/disk.ts';
import type { Gunzip } from '../../../common/io/gunzip.ts';
import type { Secrets } from '../../../common/io/secrets.ts';
import type { State, StateOptions } from '../../../core/state/state.ts';
import type { StorageError } from '../../storage/errors.ts';
import { withFile } from '../../storage/files.ts';
import type { OnProgress } from '../progress.ts';
import { randomSeedOf } from '../recover.ts';
import { unusable } from '../unusable.ts';
import { withDecompression } from './compression.ts';
import { checkAcls, checkSessions, configText, convert } from './conversion.ts';
import {
  listFiles,
  logsFrom,
  readEpoch,
  type ZooKeeperDirectories,
  type ZooKeeperFile,
} from './directory.ts';
import { corruption, EPOCH_MAX, epochOf, isCorruption } from './format.ts';
import { HeapLimit } from './heap.ts';
import { fileSource } from './input.ts';
import type { LogEnd } from './log-append-detector.ts';
import { LogCursor, type LogVisitor } from './log-cursor.ts';
import { TransactionReplayer } from './replay.ts';
import { SnapshotReader } from './snapshot-reader.ts';
import { TreeBuilder } from './tree-builder.ts';

/** Autopurge may remove a file between the listing and the read. */
const LOAD_ATTEMPTS = 3;

export interface ZooKeeperReaderOptions {
  readonly disk: Disk;
  readonly secrets: Secrets;
  /** Null in the simulator. */
  readonly gunzip: Gunzip | null;
  readonly directories: ZooKeeperDirectories;
  readonly maxTreeBytes: number;
  readonly memory?: ProcessMemory | undefined;
  /** Makes a digest mismatch a warning, as it is in ZooKeeper. */
  readonly ignoreDigest?: boolean;
  readonly dropSessions?: boolean;
  readonly onProgress?: OnProgress;
}

export interface ZooKeeperStatus {
  /** The last transaction, or the snapshot's name, whose counter may be 0. */
  readonly zxid: number;
  /** From the epoch files; at least the epoch of `zxid`. */
  readonly currentEpoch: number;
  readonly acceptedEpoch: number;
  /** The last zxid at which the tree had ZooKeeper's digest; null if the files have none. */
  readonly verifiedZxid: number | null;
  readonly snapshot: string | null;
  readonly transactions: number;
  readonly znodes: number;
  readonly bytesUsed: number;
  readonly sessions: number;
  readonly shortestSessionTimeoutMs: number | null;
  readonly ttlZnodes: number;
  readonly aclSchemes: readonly string[];
  /** The content of /zookeeper/config. */
  readonly config: string;
  readonly warnings: readonly string[];
}

export interface ZooKeeperData extends ZooKeeperStatus {
  /**
   * At `zxid`, slot 0 and time 0, without a membership. Before it is served, its zxid must move to
   * an epoch above every server's `acceptedEpoch`: clients may have seen the start of that epoch.
   */
  readonly state: State;
}

/** What has been read since a snapshot was chosen. */
interface Load {
  readonly replay: TransactionReplayer;
  /** The name and size of the newest snapshot at that time. */
  readonly newestSnapshot: string;
  readonly skipped: readonly StorageError[];
  readonly warnings: string[];
  log: { readonly zxid: number; readonly cursor: LogCursor } | null;
}

/** `poll` trusts the end of the newest log, `verify` checks it, and `final` expects no more. */
type Pass = 'poll' | 'verify' | 'final';

/**
 * Reads a ZooKeeper data directory, live or stopped, and never writes to it. Calls must not
 * overlap. No file stays open between them, and after a failure the next one starts over.
 */
export class ZooKeeperReader {
  /** How often a snapshot was loaded. */
  loads = 0;
  private readonly options: ZooKeeperReaderOptions;
  private readonly stateOptions: StateOptions;
  private readonly directories: ZooKeeperDirectories;
  private readonly heap: HeapLimit;
  private load: Load | null = null;

  constructor(options: ZooKeeperReaderOptions) {
    const { secrets, maxTreeBytes } = options;
    this.options = options;
    this.heap = new HeapLimit(options.memory);
    this.directories = options.directories;
    this.stateOptions = {
      seed: randomSeedOf(secrets),
      maxBytes: maxTreeBytes,
    };
  }

  /** Loads the directory, or reads what was appended since the last call. Returns the last zxid. */
  async follow(): Promise<number> {
    return (await this.catchUp('poll')).replay.zxid;
  }

  /** Follows, and describes the data. Takes time in proportion to the sessions and ACLs. */
  async status(): Promise<ZooKeeperStatus> {
    return this.describe(await this.catchUp('poll'));
  }

  /** What has been read so far; another object once the reader has started over. */
  get replay(): TransactionReplayer | null {
    return this.load?.replay ?? null;
  }

  get logEnd(): LogEnd {
    const log = this.load?.log;
    return { log: log?.zxid ?? 0, offset: log?.cursor.offset ?? 0 };
  }

  /** Reads the rest after ZooKeeper has stopped. */
  async readToEnd(): Promise<ZooKeeperStatus> {
    return this.describe(await this.catchUp('final'));
  }

  /** Converts the data, given the result of `readToEnd` if that has been called already. */
  async finish(atEnd?: ZooKeeperStatus): Promise<ZooKeeperData> {
    const { secrets, dropSessions = false } = this.options;
    const status = atEnd ?? (await this.readToEnd());
    const { replay } = this;
    assert(replay !== null, 'no data is loaded');
    this.load = null;
    const { state, warnings } = convert(replay.builder, replay.zxid, secrets, dropSessions);
    const counts = { znodes: state.tree.count, sessions: state.sessions.size };
    return { ...status, ...counts, warnings: [...status.warnings, ...warnings], state };
  }

  /** Loads one snapshot, for a caller that reads the logs itself. */
  open({ path, zxid }: ZooKeeperFile): Promise<TransactionReplayer> {
    return withFile(this.options.disk, path, (file) => this.readSnapshot(file, zxid));
  }

  private async catchUp(pass: Pass): Promise<Load> {
    for (let attempt = 1; ; attempt++) {
      const isResumed = this.load !== null;
      try {
        this.load ??= await this.loadSnapshot();
        await this.readLogs(this.load, isResumed || pass === 'final' ? pass : 'verify');
        return this.load;
      } catch (error) {
        const skipped = this.load?.skipped[0];
        this.load = null;
        // A log holds proposals: a new leader may have replaced what was read earlier.
        if (isResumed && isCorruption(error)) continue;
        if (isDiskError(error, 'ENOENT') && attempt < LOAD_ATTEMPTS) continue;
        if (skipped === undefined || !isCorruption(error)) throw error;
        throw corruption(
          skipped,
          `${skipped.what}; older files cannot replace it (${error.finding})`,
        );
      }
    }
  }

  private async loadSnapshot(): Promise<Load> {
    const { disk } = this.options;
    this.loads++;
    const snapshots = await listFiles(disk, this.directories.snapshots, 'snapshot');
    const newestSnapshot = await this.signatureOf(snapshots.at(-1));
    const skipped: StorageError[] = [];
    const rest = { newestSnapshot, skipped, warnings: [], log: null };
    for (const snapshot of snapshots.toReversed()) {
      try {
        return { replay: await this.open(snapshot), ...rest };
      } catch (error) {
        if (!isCorruption(error)) throw error;
        skipped.push(error);
      }
    }
    return {
      replay: new TransactionReplayer(
        new TreeBuilder({ ...this.stateOptions, heap: this.heap }),
        null,
      ),
      ...rest,
    };
  }

  private async readSnapshot(file: DiskFile, zxid: number): Promise<TransactionReplayer> {
    const { gunzip, onProgress } = this.options;
    const { path } = file;
    const total = await file.size();
    const raw = fileSource(file, 0, (done) =>
      onProgress?.({ step: `reading ${path}`, done, total }),
    );
    const builder = new TreeBuilder({ ...this.stateOptions, heap: this.heap });
    const summary = await withDecompression(path, raw, gunzip, (source) =>
      new SnapshotReader(path, source, builder).read(),
    );
    return new TransactionReplayer(builder, { path, zxid, ...summary });
  }

  private async signatureOf(snapshot: ZooKeeperFile | undefined): Promise<string> {
    if (snapshot === undefined) return '';
    return `${snapshot.zxid} ${await withFile(this.options.disk, snapshot.path, (file) => file.size())}`;
  }

  private async readLogs(load: Load, pass: Pass): Promise<void> {
    const { disk, ignoreDigest } = this.options;
    const { replay } = load;
    // Logs first: every log but the last is then complete, and no earlier snapshot is overlooked.
    const all = await listFiles(disk, this.directories.logs, 'log');
    replay.snapshots = await listFiles(disk, this.directories.snapshots, 'snapshot');
    const logs = logsFrom(all, load.log?.zxid ?? replay.zxid + 1);
    if (pass !== 'verify' && (await this.isSuperseded(load, logs)))
      throw changed(this.directories.logs);
    for (const log of logs) {
      if (load.log?.zxid !== log.zxid)
        load.log = { zxid: log.zxid, cursor: new LogCursor(this.heap) };
      await withFile(disk, log.path, (file) =>
        this.readLog(load, file, log === logs.at(-1) ? pass : 'final'),
      );
    }
    if (pass === 'final') {
      if (await this.stoppedWhileSyncing(load)) replay.snapshots = replay.snapshots.slice(0, -1);
      replay.checkComplete();
    }
    if (replay.isFuzzy) return;
    if (replay.mismatch !== null && !ignoreDigest) throw replay.mismatch;
    checkAcls(replay.builder, replay.snapshot?.path ?? this.directories.snapshots);
  }

  /**
   * A follower writes acceptedEpoch, then the leader's snapshot, then currentEpoch. It has
   * acknowledged nothing that is only in a snapshot which it did not finish in between.
   */
  private async stoppedWhileSyncing({ replay, skipped: [newest] }: Load): Promise<boolean> {
    if (newest === undefined || !(newest.cause instanceof EndOfFileError)) return false;
    const snapshot = replay.snapshots.at(-1);
    if (snapshot?.path !== newest.file || snapshot.zxid <= replay.zxid) return false;
    const currentEpoch = await this.epoch('currentEpoch', epochOf(replay.zxid));
    return (await this.epoch('acceptedEpoch', 0)) > currentEpoch;
  }

  /** A new leader's snapshot can drop proposals that remain in the old log. */
  private async isSuperseded(
    { replay, log, newestSnapshot }: Load,
    logs: readonly ZooKeeperFile[],
  ): Promise<boolean> {
    if (log !== null && log.zxid !== logs[0]?.zxid) return true;
    const newest = replay.snapshots.at(-1);
    if (epochOf(newest?.zxid ?? 0) <= epochOf(replay.snapshot?.zxid ?? 0)) return false;
    return (await this.signatureOf(newest)) !== newestSnapshot;
  }

  private async readLog(
    { replay, log, warnings }: Load,
    file: DiskFile,
    pass: Pass,
  ): Promise<void> {
    assert(log !== null, 'no log is selected');
    const { cursor } = log;
    if (!(await cursor.isCurrent(file))) throw changed(file.path);
    const total = await file.size();
    const visitor: LogVisitor = {
      onTransaction: (transaction) => replay.apply(transaction),
      onBlock: (done) => {
        replay.builder.checkMemory(file.path);
        this.options.onProgress?.({ step: `replaying ${file.path}`, done, total });
      },
    };
    if (pass === 'poll') await cursor.read(file, visitor);
    else if ((await cursor.readToEnd(file, visitor)) && pass === 'final') {
      warnings.push(`${file.path}, byte ${cursor.offset}: ignored an incomplete last entry`);
    }
  }

  private async describe({ replay, skipped, warnings }: Load): Promise<ZooKeeperStatus> {
    const { builder, zxid, verifiedZxid, transactions, mismatch } = replay;
    const { tree, acls, lists } = builder.context;
    if (!this.options.dropSessions) checkSessions(builder, this.directories.snapshots);
    const timeouts = [...builder.owners.values()].flatMap(({ timeoutMs }) => timeoutMs ?? []);
    const schemes = acls.capture().flatMap(({ acl }) => acl.entries.map(({ scheme }) => scheme));
    const currentEpoch = await this.epoch('currentEpoch', epochOf(zxid));
    return {
      zxid,
      currentEpoch,
      acceptedEpoch: await this.epoch('acceptedEpoch', currentEpoch),
      verifiedZxid,
      snapshot: replay.snapshot?.path ?? null,
      transactions,
      znodes: tree.count,
      bytesUsed: tree.bytesUsed + acls.bytesUsed,
      sessions: timeouts.length,
      shortestSessionTimeoutMs:
        timeouts.length === 0 ? null : timeouts.reduce((a, b) => Math.min(a, b)),
      ttlZnodes: tree.listSize(lists.ttls),
      aclSchemes: [...new Set(schemes)].sort(),
      config: configText(tree),
      warnings: [
        ...skipped.map(({ finding }) => `skipped snapshot ${finding}`),
        ...warnings,
        ...(mismatch === null ? [] : [mismatch.finding]),
      ],
    };
  }

  private async epoch(name: string, minimum: number): Promise<number> {
    const path = `${this.directories.snapshots}/${name}`;
    const epoch = Math.max((await readEpoch(this.options.disk, path)) ?? 0, minimum);
    if (epoch <= EPOCH_MAX) return epoch;
    throw unusable(
      path,
      `epoch ${epoch} exceeds the limit of ${EPOCH_MAX}`,
      'Copy the znodes with a client instead',
    );
  }
}

function changed(file: string): StorageError {
  return corruption({ file, offset: -1 }, 'ZooKeeper replaced data while it was read', 'Try again');
}
