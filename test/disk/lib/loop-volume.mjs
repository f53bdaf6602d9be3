import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, copyFileSync, mkdirSync, openSync, renameSync, writeSync } from 'node:fs';

const BLOCK_BYTES = 4096;
const SECTOR_BYTES = 512;

const run = (program, ...args) => execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' });

/** An ext4 volume on a loop device, whose sectors can change under the page cache. */
export class LoopVolume {
  constructor(path) {
    this.path = path;
    this.image = `${path}.img`;
    mkdirSync(path, { recursive: true });
    run('mkfs.ext4', '-q', '-b', String(BLOCK_BYTES), this.image, '48M');
    run('mount', '-o', 'loop', this.image, path);
  }

  /** Overwrites the sector of the device that holds byte `at` of the file. */
  corrupt(file, at) {
    const block = Math.floor(at / BLOCK_BYTES);
    const extents = run('filefrag', '-sv', file).matchAll(/^ *\d+: *(\d+)\.\. *(\d+): *(\d+)/gm);
    const [, first, , physical] = [...extents].find(([, , last]) => block <= Number(last));
    const offset = (physical - first) * BLOCK_BYTES + at - (at % SECTOR_BYTES);
    const fd = openSync(this.image, 'r+');
    writeSync(fd, Buffer.alloc(SECTOR_BYTES, 0x5a), 0, SECTOR_BYTES, offset);
    closeSync(fd);
  }

  /** Mounts a copy of the device from before the unmount, which would write the cache back. */
  losePower() {
    copyFileSync(this.image, `${this.image}.copy`);
    this.unmount();
    renameSync(`${this.image}.copy`, this.image);
    run('mount', '-o', 'loop', this.image, this.path);
  }

  unmount() {
    spawnSync('umount', ['-l', this.path]);
  }
}
