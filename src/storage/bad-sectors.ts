import { isDiskError, type ReadableFile } from '../io/disk.ts';

/** What a page has: the least that a file system gives or refuses. */
const PIECE_BYTES = 4096;
/** Not zeros, which could pass for the end of the log or for a write that was torn. */
const UNREADABLE = 0xff;

/**
 * Reads as `file.read` does; but what the device refuses reads as bytes that no checksum lets pass.
 * So it is damage like any other: peers repair it, or its loss can be accepted. That is more than
 * bad sectors: Btrfs and ZFS answer EIO wherever a bit has flipped.
 *
 * Where neither the beginning nor the end of the file can be read it is the device that fails, or
 * its cable, and so does this: nothing must be cut for that.
 */
export async function readAround(
  file: ReadableFile,
  target: Uint8Array,
  position: number,
): Promise<number> {
  try {
    return await file.read(target, position);
  } catch (error) {
    if (!isDiskError(error, 'EIO')) throw error;
  }
  const size = await file.size();
  const byte = new Uint8Array(1);
  await file.read(byte, 0).catch(() => file.read(byte, size - 1));
  const length = Math.min(target.length, size - position);
  for (let at = 0; at < length; ) {
    const end = Math.min(length, at + PIECE_BYTES - ((position + at) % PIECE_BYTES));
    await readPiece(file, target.subarray(at, end), position + at);
    at = end;
  }
  return length;
}

async function readPiece(file: ReadableFile, piece: Uint8Array, position: number): Promise<void> {
  try {
    await file.read(piece, position);
  } catch (error) {
    if (!isDiskError(error, 'EIO')) throw error;
    piece.fill(UNREADABLE);
  }
}
