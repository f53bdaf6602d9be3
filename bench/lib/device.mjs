// The bytes that a block device has written. `write_bytes` of /proc/PID/io is no substitute: it
// counts a whole folio of the page cache each time that one becomes dirty.
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { promisify } from 'node:util';

/** The kernel counts in this unit, whatever the device's own sector size. */
const SECTOR_BYTES = 512;
const SECTORS_WRITTEN_FIELD = 6;

export function flushFileSystem(directory) {
  return promisify(execFile)('sync', ['--file-system', directory]);
}

export class BlockDevice {
  #directory;
  #statPath;

  /** The device that holds `directory`. */
  constructor(directory) {
    const { dev } = statSync(directory);
    const [major, minor] = [(dev >> 8) & 0xfff, (dev & 0xff) | ((dev >>> 12) & 0xfff00)];
    this.#directory = directory;
    this.#statPath = `/sys/dev/block/${major}:${minor}/stat`;
    if (!existsSync(this.#statPath))
      throw new Error(`${directory} is not on a block device; use one on ext4 or XFS`);
  }

  /** Flushes the file system first. The count includes the writes of all processes. */
  async bytesWritten() {
    await flushFileSystem(this.#directory);
    const fields = readFileSync(this.#statPath, 'latin1').trim().split(/\s+/);
    return Number(fields[SECTORS_WRITTEN_FIELD]) * SECTOR_BYTES;
  }
}
