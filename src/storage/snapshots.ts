import type { Checksums } from '../io/checksums.ts';
import { type Disk, isDiskError } from '../io/disk.ts';
import { StorageError } from './errors.ts';
import { createWhole, listIfThere, numberInName, withFile } from './files.ts';
import type { Reserve } from './reserve.ts';
import {
  encodeSnapshotHeader,
  readSnapshotInfo,
  SNAPSHOT_EXTENSION,
  type SnapshotHeader,
  snapshotName,
} from './snapshot-file.ts';
import { readSlices, verifySnapshot } from './snapshot-reader.ts';
import { writeChunks } from './snapshot-writer.ts';
import type { SliceSource, SnapshotContent, SnapshotHandle, SnapshotInfo } from './types.ts';

export interface SnapshotsOptions {
  readonly disk: Disk;
  readonly checksums: Checksums;
  readonly directory: string;
  readonly clusterId: Uint8Array;
  readonly reserve: Reserve;
  readonly onWarning: (warning: string) => void;
}

/** The snapshots of one directory. One is written at a time. */
export class Snapshots {
  private readonly options: SnapshotsOptions;
  /** Oldest first. */
  private known: SnapshotInfo[] = [];
  /** Files that are being read by peers, and how often. */
  private readonly pins = new Map<string, number>();
  /** The newest that the device did not give, and why. */
  private unreadable: { readonly slot: number; readonly error: Error } | null = null;

  constructor(options: SnapshotsOptions) {
    this.options = options;
  }

  /** Those that can be used, oldest first. */
  list(): readonly SnapshotInfo[] {
    return this.known;
  }

  get newestSlot(): number {
    return this.known[this.known.length - 1]?.slot ?? 0;
  }

  /** Looks at what is there; a file that fails the quick check is left alone, with a warning. */
  async open(): Promise<void> {
    const { disk, checksums, directory, clusterId, onWarning } = this.options;
    this.known = [];
    for (const name of await listIfThere(disk, directory)) {
      const slot = numberInName(name, SNAPSHOT_EXTENSION);
      if (slot < 0) continue;
      const path = `${directory}/${name}`;
      try {
        this.known.push(
          await withFile(disk, path, (file) => readSnapshotInfo(file, checksums, clusterId)),
        );
      } catch (error) {
        if (!this.isLost(slot, error)) throw error;
        onWarning(`skipping unreadable snapshot: ${error.message}`);
      }
    }
    this.known.sort((a, b) => a.slot - b.slot);
  }

  /** Whether what went wrong with the snapshot of `slot` concerns that one alone. */
  isLost(slot: number, error: unknown): error is Error {
    if (error instanceof StorageError) return error.kind !== 'version';
    if (!isDiskError(error, 'EIO')) return false;
    if (slot > (this.unreadable?.slot ?? 0)) this.unreadable = { slot, error: error as Error };
    return true;
  }

  /**
   * Why the device gave nothing of a snapshot that is newer than that of `slot`. It may be a cable:
   * that is reason enough to do without it, and none to cut a log that does not reach back to the
   * one before. A bad sector in it is damage like any other (see `readAround`).
   */
  whyUnreadableBehind(slot: number): Error | null {
    return this.unreadable !== null && this.unreadable.slot > slot ? this.unreadable.error : null;
  }

  /** A snapshot that turned out to be damaged counts no more, and may be replaced. */
  forget(info: SnapshotInfo): void {
    this.known = this.known.filter((other) => other.file !== info.file);
  }

  /** The newest snapshot, which stays until the handle is closed; null if there is none. */
  async openNewest(): Promise<SnapshotHandle | null> {
    const info = this.known[this.known.length - 1];
    if (info === undefined) return null;
    this.pin(info.file, 1);
    try {
      const file = await this.options.disk.open(info.file, 'read');
      const { slot, hash, zxid, bytes } = info;
      const close = async (): Promise<void> => {
        this.pin(info.file, -1);
        await file.close();
      };
      const read = (target: Uint8Array, at: number): Promise<number> => file.read(target, at);
      return { slot, hash, zxid, bytes, read, isWhole: () => this.isWhole(info), close };
    } catch (error) {
      this.pin(info.file, -1);
      if (!isDiskError(error, 'ENOENT')) throw error;
      // As with files of the log: the directory entry is lost, or somebody was short of space.
      this.forget(info);
      return this.openNewest();
    }
  }

  private async isWhole(info: SnapshotInfo): Promise<boolean> {
    try {
      await this.verify(info);
      return true;
    } catch (error) {
      const isLost = this.isLost(info.slot, error);
      if (isLost) this.forget(info);
      return !isLost;
    }
  }

  private pin(file: string, change: 1 | -1): void {
    const count = (this.pins.get(file) ?? 0) + change;
    if (count === 0) this.pins.delete(file);
    else this.pins.set(file, count);
  }

  /** Somebody reads it: it must not be removed. */
  isPinned(info: SnapshotInfo): boolean {
    return this.pins.has(info.file);
  }

  /** Gives a file that is whole, checked and synced the name of a snapshot. */
  async take(temporary: string, header: SnapshotHeader): Promise<SnapshotInfo> {
    const { disk, directory } = this.options;
    await disk.rename(temporary, `${directory}/${snapshotName(header.slot)}`);
    await disk.syncDirectory(directory);
    return this.note(header.slot);
  }

  private async note(slot: number): Promise<SnapshotInfo> {
    const { disk, checksums, directory, clusterId } = this.options;
    const path = `${directory}/${snapshotName(slot)}`;
    const { footer: _, ...info } = await withFile(disk, path, (file) =>
      readSnapshotInfo(file, checksums, clusterId),
    );
    this.known = [...this.known.filter((other) => other.file !== path), info];
    this.known.sort((a, b) => a.slot - b.slot);
    return info;
  }

  /** Opens a snapshot for `use`; damage found while slices are read is thrown from the iteration. */
  read<T>(info: SnapshotInfo, use: (content: SnapshotContent) => Promise<T>): Promise<T> {
    const { disk, checksums, clusterId } = this.options;
    return withFile(disk, info.file, async (file) => {
      const { footer, ...fresh } = await readSnapshotInfo(file, checksums, clusterId);
      let keeps = true;
      const slices = readSlices(file, checksums, fresh.bytes, footer, () => keeps);
      const reuseMemory = (): void => {
        keeps = false;
      };
      return use({ ...fresh, slices, reuseMemory });
    });
  }

  /** Throws what is wrong with the bytes of a snapshot. */
  async verify(info: SnapshotInfo): Promise<void> {
    const { disk, checksums, clusterId } = this.options;
    await withFile(disk, info.file, (file) => verifySnapshot(file, checksums, clusterId));
  }

  /**
   * Writes a snapshot, syncs it, reads it back and checks it, and only then gives it its name.
   * The loop is free between slices. ENOSPC first takes the reserve, then is thrown,
   * and nothing is left behind. `beforeNaming` makes durable what the snapshot must not outlive.
   */
  async write(
    header: SnapshotHeader,
    source: SliceSource,
    beforeNaming: () => Promise<void> = async () => {},
  ): Promise<SnapshotInfo> {
    const { disk, directory, reserve, checksums, clusterId } = this.options;
    const name = snapshotName(header.slot);
    await createWhole(disk, directory, name, async (file) => {
      await reserve.write(file, [encodeSnapshotHeader(checksums, clusterId, header)], 0);
      await writeChunks(file, source, this.options);
      await file.sync();
      await verifySnapshot(file, checksums, clusterId, () => source.throwIfCancelled?.());
      await beforeNaming();
    });
    return this.note(header.slot);
  }
}
