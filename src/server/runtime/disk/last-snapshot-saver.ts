import { commandText } from '../../../common/base/command-text.ts';
import { DiskError } from '../../../common/io/disk.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import {
  adviceToRestore,
  adviceToSave,
  COPY_AWAY,
  COPY_OUT,
} from '../../health/lost-directory-advice.ts';
import type { Condition } from '../../health/service-state.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Snapshotter } from '../../replica/snapshotter.ts';
import { pathsOf, type StoragePaths } from '../../storage/files.ts';
import type {
  LastSnapshotFile,
  SnapshotPlace,
} from '../../storage/snapshots/last-snapshot-file.ts';
import type { Platform } from '../io.ts';

/** The pause after a failed attempt, which may have filled the volume. */
const RETRY_MS = 30_000;

export interface LastSnapshotSaverOptions {
  readonly io: Pick<Platform, 'clock' | 'logger' | 'userId' | 'absolutePath'>;
  readonly dataDir: string;
  /** Null on a standalone server. */
  readonly serverId: number | null;
  readonly file: LastSnapshotFile;
  readonly replica: Replica;
  readonly snapshotter: Snapshotter;
  readonly appliedHash: () => Uint8Array;
}

/** Saves the memory of a server whose data directory is lost, and reports the next step. */
export class LastSnapshotSaver {
  private readonly options: LastSnapshotSaverOptions;
  /** Absolute, because the operator's shell has another working directory. */
  private readonly dataPaths: StoragePaths;
  private place: SnapshotPlace = 'missing';
  /** Null unless the last attempt has failed. */
  private retryAtMs: number | null = null;

  constructor(options: LastSnapshotSaverOptions) {
    const { io, dataDir } = options;
    this.options = options;
    this.dataPaths = pathsOf(io.absolutePath?.(dataDir) ?? dataDir);
  }

  /** It names no outdated file, because the operator would restore that one. */
  get condition(): Condition {
    const { file, replica, serverId } = this.options;
    const { saved } = file;
    const code = 'data-directory-lost';
    if (saved?.slot !== replica.state.slot)
      return { code, detail: 'its data is not saved yet', advice: adviceToSave(this.nextStep) };
    const { dataDir, snapshots } = this.paths;
    const detail = `its data at zxid ${zxidText(saved.zxid)} is saved in ${snapshots}/${saved.name}`;
    const advice = adviceToRestore(dataDir, serverId);
    if (file.fallback === null) return { code, detail, advice };
    return {
      code,
      detail,
      advice: `${file.fallback.isInContainer ? COPY_OUT : COPY_AWAY} ${advice}`,
    };
  }

  async inspect(): Promise<void> {
    const place = await this.options.file.inspect();
    if (place !== this.place) this.retryAtMs = null;
    this.place = place;
  }

  /**
   * Call it after each `inspect`, because a member still applies what its peers decide. No failure
   * is fatal. `isLast` is set at shutdown.
   */
  async save(isLast: boolean): Promise<void> {
    const { io, file, replica, snapshotter, appliedHash } = this.options;
    const { place, paths } = this;
    if (place !== 'original' && place !== 'new') return;
    if (!isLast && io.clock.monotonicMs() < (this.retryAtMs ?? Number.NEGATIVE_INFINITY)) return;
    // An ordinary snapshot may be waiting for the log, whose writes are suspended.
    replica.runAhead.rejectWaiters(new DiskError('ENOENT', paths.own, `${paths.own} is lost`));
    await snapshotter.settled();
    const { slot, zxid } = replica.state;
    if (slot === 0 || slot === file.saved?.slot || replica.isApplying) return;
    const header = { slot, zxid, hash: appliedHash() };
    const isStored = slot <= replica.paxos.status.storedSlot;
    try {
      await snapshotter.writeLast((source) => file.write(place, header, source, isStored));
      this.retryAtMs = null;
      if (file.saved === null) return;
      const saved = { file: `${paths.snapshots}/${file.saved.name}`, zxid: zxidText(zxid) };
      const { advice } = this.condition;
      io.logger.warn({ ...saved, advice }, 'saved the data in memory as a last snapshot');
    } catch (error) {
      this.retryAtMs = io.clock.monotonicMs() + RETRY_MS;
      io.logger.error({ error }, 'cannot save the data in memory as a last snapshot');
    }
  }

  /** Call it after the last `save` of a shutdown. */
  logIfUnsaved(): void {
    const { io, file, replica } = this.options;
    const { slot, zxid } = replica.state;
    if (slot === 0 || slot === file.saved?.slot) return;
    io.logger.error(
      { dataDir: this.dataPaths.dataDir, zxid: zxidText(zxid) },
      'stopping while the data directory is lost: the data in memory was not saved',
    );
  }

  private get paths(): StoragePaths {
    return { ...this.dataPaths, ...this.options.file.fallback };
  }

  private get nextStep(): string {
    const { place, paths } = this;
    const { fallback } = this.options.file;
    if (place === 'original' || place === 'new') {
      if (this.retryAtMs === null) return 'wait until it has saved its data';
      return `fix the error in its log, such as a full disk, so that it can write to ${paths.snapshots}`;
    }
    if (place === 'occupied' && fallback !== null)
      return `move the other files out of ${paths.own}`;
    // `install` also changes the owner and mode of a directory that exists.
    const directories = [paths.snapshots];
    if (fallback === null) directories.unshift(paths.own);
    if (place === 'no-data-dir') directories.unshift(paths.dataDir);
    // A number, because the purge of a package also deletes its user.
    const { userId } = this.options.io;
    const create =
      userId === undefined
        ? `create the directory ${paths.snapshots}`
        : `run "${commandText`install -d -m 700 -o ${userId} ${directories}`}"`;
    const clear = place === 'occupied' ? `move ${paths.own}, which has other files, away and ` : '';
    const where = fallback?.isInContainer ? 'in its container' : 'on its machine';
    return `${clear}${create} ${where}, so that it saves its data there`;
  }
}
