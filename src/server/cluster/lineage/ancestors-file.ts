import type { BasicIo } from '../../../common/io/basic-io.ts';
import type { Disk } from '../../../common/io/disk.ts';
import { decodeCheckedFile, writeCheckedFile } from '../../storage/directory/checked-file.ts';
import { missingOrUnreadable, pathsOf, readStart, removeIfThere } from '../../storage/files.ts';
import {
  type Ancestor,
  putAncestorDetails,
  putAncestors,
  takeAncestors,
  withDetails,
} from './ancestor.ts';

/** `crc32:i32 version:u8 ancestors [details]`; the checksum covers the rest. */
const NAME = 'ancestors';
const VERSION = 1;
const FILE_BYTES_MAX = 8_192;

type Io = Pick<BasicIo, 'disk' | 'checksums'>;

/** None if the file is missing or corrupt: a member then learns them from its peers again. */
export async function readAncestors({ disk, checksums }: Io, dataDir: string): Promise<Ancestor[]> {
  const path = `${pathsOf(dataDir).own}/${NAME}`;
  const bytes = await readStart(disk, path, FILE_BYTES_MAX).catch(missingOrUnreadable);
  const ancestors = decodeCheckedFile(checksums, bytes, (reader) =>
    reader.u8() === VERSION ? withDetails(reader, takeAncestors(reader)) : null,
  );
  return ancestors ?? [];
}

export function removeAncestors(disk: Disk, dataDir: string): Promise<void> {
  return removeIfThere(disk, `${pathsOf(dataDir).own}/${NAME}`);
}

export async function writeAncestors(
  { disk, checksums }: Io,
  dataDir: string,
  ancestors: readonly Ancestor[],
): Promise<void> {
  if (ancestors.length === 0) return removeAncestors(disk, dataDir);
  await writeCheckedFile({ disk, checksums, dataDir }, NAME, (writer) => {
    writer.u8(VERSION);
    putAncestors(writer, ancestors);
    putAncestorDetails(writer, ancestors);
  });
}
