import { bytesText } from '../../common/base/format.ts';
import { checksIn } from '../../common/io/schedule.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { ALERT_THRESHOLDS } from '../health/alert-thresholds.ts';
import type { Volume } from '../health/report.ts';
import type { Condition } from '../health/service-state.ts';
import { pathsOf } from '../storage/files.ts';
import type { Storage } from '../storage/storage.ts';

const MIB = 2 ** 20;
const FREE_SHARE_MIN = 0.1;
const FREE_BYTES_MIN = 2 ** 30;
/** An idle server adds up the sizes of its files only this often. */
const IDLE_SAMPLES_PER_LISTING = checksIn('statusSample', 60_000);

/** Bytes below a directory, sampled beside the loop. */
export interface MeasuredDirectory {
  readonly bytes: number;
  readonly volume: Volume | null;
  sample(listsFiles: boolean): Promise<void>;
}

/** The size of a server's files and the free space of its volumes, as of the last sample. */
export class DiskUsage {
  readonly dataDir: MeasuredDirectory;
  readonly logDir: MeasuredDirectory;
  private readonly isShared: boolean;
  private position = '';
  /** The size of the history when the volumes were measured. */
  private undoBytes = { snapshots: 0, log: 0, total: 0 };
  /** The samples since the last write or snapshot. */
  private idleSamples = 0;

  constructor({ dataDir, dataLogDir }: ServerConfig, measure: (path: string) => MeasuredDirectory) {
    this.dataDir = measure(pathsOf(dataDir).own);
    this.isShared = dataLogDir === dataDir;
    this.logDir = this.isShared ? this.dataDir : measure(pathsOf(dataLogDir).own);
  }

  /** The size of the files in both directories. */
  get usedBytes(): number {
    return this.dataDir.bytes + (this.isShared ? 0 : this.logDir.bytes);
  }

  /** Of their volumes, the one with less free space. Null until it is measured. */
  get volume(): Volume | null {
    const volumes = [this.dataDir, this.logDir].flatMap(({ volume }) => volume ?? []);
    return volumes.sort((a, b) => a.freeBytes - b.freeBytes)[0] ?? null;
  }

  /** The history for undo is removed when space is short, so it counts as free. */
  conditions(treeBytes: number): Condition[] {
    const { dataDir, logDir, undoBytes: undo } = this;
    const [volume] = [
      ...withHistory(dataDir.volume, undo.snapshots),
      ...withHistory(logDir.volume, undo.log),
    ].sort((a, b) => a.freeBytes - b.freeBytes);
    if (volume === undefined) return [];
    const usedBytes = Math.max(0, this.usedBytes - undo.total);
    const { freeBytes, totalBytes, historyBytes } = volume;
    const free = `${bytesText(freeBytes - historyBytes)} free`;
    const detail =
      historyBytes < MIB ? free : `${free}, and ${bytesText(historyBytes)} of history for undo`;
    if (freeBytes < Math.min(FREE_SHARE_MIN * totalBytes, FREE_BYTES_MIN + usedBytes))
      return [{ code: 'low-disk', detail }];
    const isTight = freeBytes < 2 * treeBytes + ALERT_THRESHOLDS.snapshotMarginMiB * MIB;
    return isTight ? [{ code: 'low-snapshot-space', detail }] : [];
  }

  /** `slot` is the last that was applied. */
  sample(storage: Storage | undefined, slot: number): void {
    const position = `${slot} ${storage?.snapshots.newestSlot}`;
    const isSame = storage !== undefined && position === this.position;
    this.position = position;
    this.idleSamples = isSame ? this.idleSamples + 1 : 0;
    // Files are still created and deleted for a moment after a write or a snapshot.
    const listsFiles = this.idleSamples < 2 || this.idleSamples % IDLE_SAMPLES_PER_LISTING === 0;
    const samples = [...new Set([this.dataDir, this.logDir])].map((one) => one.sample(listsFiles));
    const undo = storage && { ...storage.reclaimableBytes, total: storage.undoBytes };
    void Promise.all(samples).then(() => {
      this.undoBytes = undo ?? this.undoBytes;
    });
  }
}

function withHistory(volume: Volume | null, historyBytes: number) {
  return volume ? [{ ...volume, freeBytes: volume.freeBytes + historyBytes, historyBytes }] : [];
}
