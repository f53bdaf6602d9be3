import { equalBytes, hexOf } from '../../base/bytes.ts';
import { DecodeError, Reader } from '../../base/reader.ts';
import { Writer } from '../../base/writer.ts';
import { takeBytes } from '../../cluster/transport/fields.ts';
import { isDiskError } from '../../io/disk.ts';
import { createWhole, pathsOf, removeIfThere, withFile, writeAll } from '../../storage/files.ts';
import { POINT_HASH_BYTES } from '../names.ts';
import type { UploadOptions } from './source.ts';
import type { Trail } from './trail.ts';

/** `crc32:i32 version:u8 clusterId:16 replicaId:16 slot:i64 tipHash:ustring hash:8*` */
const NAME = 'archive-position';
const VERSION = 1;
const CHECKSUM_BYTES = 4;

/**
 * Saves where the archive ended when its store failed, and the hashes that follow. If the log is
 * trimmed and the server restarts before the store returns, only this shows that the archived
 * history is its own, and may be continued and expired.
 */
export async function saveOutageNote(options: UploadOptions, trail: Trail): Promise<void> {
  const { tip } = trail;
  if (tip === null) return;
  const writer = new Writer();
  writer.i32(0);
  writer.raw(headerOf(options));
  writer.i64(tip.slot);
  writer.ustring(tip.hash);
  for (let slot = tip.slot + 1; trail.hashAt(slot) !== null; slot++)
    writer.raw(trail.hashAt(slot) as Uint8Array);
  const { checksums } = options.objects.io;
  writer.patchI32(0, checksums.crc32(writer.bytes, CHECKSUM_BYTES, writer.at, 0) | 0);
  const { own } = pathsOf(options.dataDir);
  await createWhole(options.disk, own, NAME, (file) => writeAll(file, [writer.written()], 0));
}

/** Ignores a note that is corrupt or another replica's. Returns whether there is a file. */
export async function loadOutageNote(options: UploadOptions, trail: Trail): Promise<boolean> {
  try {
    const bytes = await withFile(options.disk, pathOf(options), async (file) => {
      const content = new Uint8Array(await file.size());
      return content.subarray(0, await file.read(content, 0));
    });
    const reader = new Reader(bytes);
    const expected = headerOf(options);
    const crc = reader.i32();
    if (crc !== (options.objects.io.checksums.crc32(bytes, CHECKSUM_BYTES, bytes.length, 0) | 0))
      return true;
    if (!equalBytes(takeBytes(reader, expected.length), 0, expected, 0, expected.length))
      return true;
    const tip = { slot: reader.i64(), hash: reader.ustring() ?? '' };
    const appliedSlot = trail.newest?.slot ?? 0;
    // A log that was rolled back may have gone another way since.
    const stored = await trail.storedAt(tip.slot);
    if (tip.slot > appliedSlot || (stored && !hexOf(stored.hash).startsWith(tip.hash))) return true;
    trail.advance(tip);
    for (let slot = tip.slot + 1; reader.remaining > 0 && slot <= appliedSlot; slot++) {
      const hash = takeBytes(reader, POINT_HASH_BYTES);
      if (trail.hashAt(slot) === null) trail.applied(slot, hash);
    }
    return true;
  } catch (error) {
    if (isDiskError(error, 'ENOENT')) return false;
    if (error instanceof DecodeError || isDiskError(error, 'EIO')) return true;
    throw error;
  }
}

export function removeOutageNote(options: UploadOptions): Promise<void> {
  return removeIfThere(options.disk, pathOf(options));
}

function pathOf({ dataDir }: UploadOptions): string {
  return `${pathsOf(dataDir).own}/${NAME}`;
}

function headerOf({ source }: UploadOptions): Uint8Array {
  const { clusterId, replicaId } = source.storage.identity;
  return Uint8Array.of(VERSION, ...clusterId, ...replicaId);
}
