/**
 * The history that a clean shutdown saved. It is derived state: a file that is missing, corrupt or
 * from another log only makes earlier positions too old.
 *
 * ```
 * file := crc:i32 version:i32 slot:i64 identity:buffer oldestZxid:i64 oldestCheck:i32 records
 * ```
 */

import type { Anchor } from '../../common/base/anchor.ts';
import { sameBytes } from '../../common/base/bytes.ts';
import { Reader } from '../../common/base/reader.ts';
import { Writer } from '../../common/base/writer.ts';
import type { BasicIo } from '../../common/io/basic-io.ts';
import { DiskError, isDiskError } from '../../common/io/disk.ts';
import type { ChangeBuffer } from '../changes/change-buffer.ts';
import { pathsOf, removeIfThere, withFile, writeAll } from '../storage/files.ts';

const VERSION = 1;
const CRC_BYTES = 4;
const HEADER_BYTES_MIN = 32;

export interface ChangeFilePlace extends Pick<BasicIo, 'disk' | 'checksums' | 'logger'> {
  readonly dataDir: string;
  readonly clusterId: Uint8Array;
}

export interface SavedChanges {
  /** The last slot that it covers. */
  readonly slot: number;
  /** Call it when the state is at `slot`. It loads nothing if the file is from another log. */
  loadInto(changeBuffer: ChangeBuffer, applied: Anchor): void;
}

/**
 * Saves the newest records that fit in `bytesMax`. The state must stay at `applied` meanwhile.
 * There is no fsync, since the file has a checksum.
 */
export async function saveChangeFile(
  place: ChangeFilePlace,
  changeBuffer: ChangeBuffer,
  applied: Anchor,
  bytesMax: number,
): Promise<void> {
  const { disk, checksums, logger } = place;
  const oldest = changeBuffer.oldestWithin(bytesMax);
  const header = new Writer();
  header.i32(0);
  header.i32(VERSION);
  header.i64(applied.slot);
  header.buffer(identityOf(place, changeBuffer, applied));
  header.i64(oldest.zxid);
  header.i32(oldest.check);
  const records = changeBuffer.save(oldest.at).filter((part) => part.length > 0);
  let crc = checksums.crc32(header.bytes, CRC_BYTES, header.at, 0);
  for (const part of records) crc = checksums.crc32(part, 0, part.length, crc);
  header.patchI32(0, crc | 0);
  const path = pathOf(place);
  try {
    await removeIfThere(disk, path);
    if (records.length === 0) return;
    const file = await disk.open(path, 'create');
    await writeAll(file, [header.written(), ...records], 0).finally(() => file.close());
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    logger.warn({ reason: error.message }, 'cannot save the change buffer');
    await removeIfThere(disk, path).catch(() => {});
  }
}

/** Frees the file's space. A start reads it only if no snapshot is newer. */
export function discardChangeFile(place: Pick<ChangeFilePlace, 'disk' | 'dataDir'>): Promise<void> {
  return removeIfThere(place.disk, pathOf(place));
}

/** Null if there is no file that could be used. */
export async function readChangeFile(place: ChangeFilePlace): Promise<SavedChanges | null> {
  const ignore = (reason: string): null => {
    place.logger.info({ reason }, 'ignoring the saved change buffer');
    return null;
  };
  let bytes: Uint8Array;
  try {
    bytes = await withFile(place.disk, pathOf(place), async (file) => {
      const whole = file.allocate(await file.size());
      return whole.subarray(0, await file.read(whole, 0));
    });
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return isDiskError(error, 'ENOENT') ? null : ignore(error.message);
  }
  if (bytes.length < HEADER_BYTES_MIN) return ignore('the file is truncated');
  const reader = new Reader(bytes);
  const crc = place.checksums.crc32(bytes, CRC_BYTES, bytes.length, 0);
  if (reader.i32() !== (crc | 0)) return ignore('the file is corrupt');
  if (reader.i32() !== VERSION) return ignore('the file is from another version');
  const slot = reader.i64();
  const identity = reader.buffer() ?? bytes;
  const oldest = { zxid: reader.i64(), check: reader.i32() };
  const loadInto = (changeBuffer: ChangeBuffer, applied: Anchor): void => {
    const own = identityOf(place, changeBuffer, applied);
    if (sameBytes(own, identity)) {
      changeBuffer.load(oldest, bytes.subarray(reader.at));
    } else ignore('the file belongs to another log');
  };
  return { slot, loadInto };
}

/** A rescue keeps the slot and its hash, but changes the cluster id and the zxid. */
function identityOf(
  { clusterId }: ChangeFilePlace,
  changeBuffer: ChangeBuffer,
  { hash }: Anchor,
): Uint8Array {
  const writer = new Writer();
  writer.raw(clusterId);
  writer.raw(hash);
  writer.i64(changeBuffer.state.zxid);
  return writer.written();
}

function pathOf({ dataDir }: Pick<ChangeFilePlace, 'dataDir'>): string {
  return `${pathsOf(dataDir).own}/change-history`;
}
