/**
 * The file that says where an export comes from. It is in `version-2`, so that every copy of the
 * export has it. ZooKeeper ignores it.
 */

import type { Disk } from '../../../common/io/disk.ts';
import type { ReplicaPosition } from '../../cluster/lineage/position.ts';
import { readMarker, writeMarker } from '../../storage/directory/marker.ts';
import { listIfThere, withFile } from '../../storage/files.ts';
import type { OfflineIo } from '../offline.ts';
import { listFiles, readEpoch, type ZooKeeperDirectories } from './directory.ts';
import { epochOf } from './format.ts';

export const RECORD_NAME = 'quoll-export';
export const EPOCH_FILES: readonly string[] = ['acceptedEpoch', 'currentEpoch'];
const BLOCK_BYTES = 1_048_576;
const RECORD =
  /^ensemble=(\w+)\nposition=(\d+) (\d+) (\d+) (\d+)\nzxid=0x(\w+)\ncrc32=(\d+)\nflags=([ -~]*)\n/;

export interface ExportRecord extends ReplicaPosition {
  /** The cluster id in hex. Positions compare only within one ensemble. */
  readonly ensemble: string;
  readonly zxid: number;
  /** Of the snapshot file. */
  readonly crc32: number;
  /** JVM flags without which ZooKeeper would misread the data. */
  readonly requiredFlags: readonly string[];
}

export function snapshotNameOf(zxid: number): string {
  return `snapshot.${zxid.toString(16)}`;
}

export function writeRecord(disk: Disk, directory: string, record: ExportRecord): Promise<void> {
  const { configurationId, ballot, slot } = record;
  const text =
    `ensemble=${record.ensemble}\n` +
    `position=${configurationId} ${ballot.round} ${ballot.replica} ${slot}\n` +
    `zxid=0x${record.zxid.toString(16)}\n` +
    `crc32=${record.crc32}\n` +
    `flags=${record.requiredFlags.join(' ')}\n`;
  return writeMarker(disk, directory, RECORD_NAME, text);
}

/** Null if the file is missing or incomplete. */
export async function readRecord(disk: Disk, directory: string): Promise<ExportRecord | null> {
  const fields = RECORD.exec((await readMarker(disk, directory, RECORD_NAME)) ?? '');
  if (fields === null) return null;
  const [, ensemble = '', configurationId, round, replica, slot, zxid, crc32, flags = ''] = fields;
  return {
    ensemble,
    configurationId: Number(configurationId),
    ballot: { round: Number(round), replica: Number(replica) },
    slot: Number(slot),
    zxid: Number(`0x${zxid}`),
    crc32: Number(crc32),
    requiredFlags: flags === '' ? [] : flags.split(' '),
  };
}

export async function writeEpochs(disk: Disk, directory: string, zxid: number): Promise<void> {
  for (const name of EPOCH_FILES) await writeMarker(disk, directory, name, String(epochOf(zxid)));
}

/** Whether the directory has the snapshot exactly as it was exported. */
export async function hasIntactSnapshot(
  { disk, checksums }: Pick<OfflineIo, 'disk' | 'checksums'>,
  directory: string,
  record: ExportRecord,
): Promise<boolean> {
  const name = snapshotNameOf(record.zxid);
  if (!(await listIfThere(disk, directory)).includes(name)) return false;
  return withFile(disk, `${directory}/${name}`, async (file) => {
    const block = new Uint8Array(BLOCK_BYTES);
    let crc32 = 0;
    for (let at = 0, count = block.length; count === block.length; at += count) {
      count = await file.read(block, at);
      crc32 = checksums.crc32(block, 0, count, crc32) >>> 0;
    }
    return crc32 === record.crc32;
  });
}

/** ZooKeeper may keep its log elsewhere, so the lack of a log proves nothing. */
export async function isUntouched(
  io: Pick<OfflineIo, 'disk' | 'checksums'>,
  directories: ZooKeeperDirectories,
  record: ExportRecord,
): Promise<boolean> {
  if (await hasZooKeeperWritten(io.disk, directories, record.zxid)) return false;
  // A standalone ZooKeeper writes the snapshot again when it starts.
  return hasIntactSnapshot(io, directories.snapshots, record);
}

/** Whether ZooKeeper has added a log, a snapshot or an epoch to the export of `zxid`. */
export async function hasZooKeeperWritten(
  disk: Disk,
  { snapshots, logs }: ZooKeeperDirectories,
  zxid: number,
): Promise<boolean> {
  if ((await listFiles(disk, logs, 'log')).length > 0) return true;
  if ((await listFiles(disk, snapshots, 'snapshot')).some((one) => one.zxid > zxid)) return true;
  return ((await readEpoch(disk, `${snapshots}/acceptedEpoch`)) ?? 0) > epochOf(zxid);
}
