import { utf8Decode, utf8Encode } from '../base/utf8.ts';
import { type Disk, isDiskError } from '../io/disk.ts';
import { createAtomically, withFile, writeAll } from './files.ts';

const NAME = 'joined';
const FILE_BYTES_MAX = 65_536;

/**
 * The addresses through which a dynamic observer joined, one `host:port` per line. The file also
 * marks the directory as an observer's, so later starts need no `--join`. Null if it is missing.
 */
export async function readJoined(disk: Disk, dataDir: string): Promise<string[] | null> {
  try {
    return await withFile(disk, `${dataDir}/quoll/${NAME}`, async (file) => {
      const bytes = new Uint8Array(FILE_BYTES_MAX);
      const count = await file.read(bytes, 0);
      return utf8Decode(bytes, 0, count)
        .split('\n')
        .filter((line) => line !== '');
    });
  } catch (error) {
    if (isDiskError(error, 'ENOENT')) return null;
    // The file still marks an observer. Addresses can come from the log, or from --join.
    if (isDiskError(error, 'EIO')) return [];
    throw error;
  }
}

/** Call before formatting, so that a formatted observer directory always has this file. */
export async function writeJoined(
  disk: Disk,
  dataDir: string,
  addresses: readonly string[],
): Promise<void> {
  const directory = `${dataDir}/quoll`;
  await disk.makeDirectory(directory);
  const bytes = utf8Encode(addresses.map((address) => `${address}\n`).join(''));
  await createAtomically(disk, directory, NAME, (file) => writeAll(file, [bytes], 0));
}
