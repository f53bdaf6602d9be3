import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { closeSync, mkdirSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { execute } from '../../lib/commands.mjs';
import { LoopVolume } from './loop-volume.mjs';

/** One disk that is mounted, filled and emptied again: a tmpfs, or a kind of `VOLUMES`. */
export class SmallDisk {
  constructor(path, megabytes = 96, volume = undefined) {
    this.volume = volume;
    this.path = path;
    this.megabytes = megabytes;
    this.ballast = join(path, 'ballast');
  }

  /** Null, or why it can't be had. */
  mount() {
    if (this.volume !== undefined) {
      new LoopVolume(this.path, this.volume, this.megabytes);
      return null;
    }
    mkdirSync(this.path, { recursive: true });
    const size = `size=${this.megabytes}m,mode=700`;
    const { error, status, stderr } = spawnSync('mount', [
      ...['-t', 'tmpfs', '-o', size, 'tmpfs', this.path],
    ]);
    if (error) return error.message;
    return status === 0 ? null : String(stderr).trim();
  }

  unmount() {
    spawnSync('umount', ['-l', this.path]);
  }

  /** Takes so many megabytes, or all that is left. */
  fill(megabytes = Number.POSITIVE_INFINITY) {
    const file = openSync(this.ballast, 'a');
    // Random, and as large as the unit in which btrfs compresses.
    const block = randomBytes(131_072);
    try {
      for (let left = megabytes * 8; left > 0; left -= 1) writeSync(file, block);
    } catch (error) {
      if (error.code !== 'ENOSPC') throw error;
    } finally {
      closeSync(file);
    }
  }

  /** Takes all that is left. That can take seconds, in which this process's clients must ping. */
  async fillWithoutBlocking() {
    await execute('dd', ['if=/dev/zero', `of=${this.ballast}`, 'bs=1M']);
    this.fill();
  }

  makeSpace() {
    rmSync(this.ballast, { force: true });
  }

  get freeMegabytes() {
    const { bavail, bsize } = statfsSync(this.path);
    return Math.round((bavail * bsize) / 1_048_576);
  }
}
