import { execFileSync, spawnSync } from 'node:child_process';
import {
  closeSync,
  copyFileSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';

const BLOCK_BYTES = 4096;
const SECTOR_BYTES = 512;

/** `ignoresDirect`: it accepts O_DIRECT, and may answer from the page cache nevertheless. */
export const VOLUMES = {
  ext4: { type: 'ext4', options: 'loop' },
  'ext4-journal': { type: 'ext4', options: 'loop,data=journal', ignoresDirect: true },
  btrfs: { type: 'btrfs', options: 'loop' },
  'btrfs-zstd': { type: 'btrfs', options: 'loop,compress=zstd:1', ignoresDirect: true },
};

const run = (program, ...args) => execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' });

/** Why this machine's kernel cannot mount that kind of volume, or false. */
export function lackOfKernel(kind) {
  const { type } = VOLUMES[kind];
  const isKnown = () => readFileSync('/proc/filesystems', 'utf8').includes(`\t${type}\n`);
  if (!isKnown()) spawnSync('modprobe', [type]);
  return !isKnown() && `the kernel has no ${type}`;
}

/** A volume on a loop device, whose sectors can change under the page cache. */
export class LoopVolume {
  /** `megabytes` is roughly the space for files. Btrfs sets much more aside for its metadata. */
  constructor(path, kind = 'ext4', megabytes = 48) {
    const { type, options } = VOLUMES[kind];
    this.path = path;
    this.image = `${path}.img`;
    this.isBtrfs = type === 'btrfs';
    this.options = options;
    mkdirSync(path, { recursive: true });
    writeFileSync(this.image, '');
    truncateSync(this.image, (megabytes + (this.isBtrfs ? 80 : 0)) * 2 ** 20);
    run(`mkfs.${type}`, '-q', this.isBtrfs ? '-s' : '-b', String(BLOCK_BYTES), this.image);
    run('mount', '-o', options, this.image, path);
  }

  /** Overwrites the sector of the device that holds byte `at` of the file. */
  corrupt(file, at) {
    // Fills the page cache, in case the scrubber has evicted the file.
    readFileSync(file);
    // A freeze moves the blocks in a journal to their places.
    for (const flag of ['-f', '-u']) run('fsfreeze', flag, this.path);
    const offset = this.#offsetOf(file, at);
    const fd = openSync(this.image, 'r+');
    writeSync(fd, Buffer.alloc(SECTOR_BYTES, 0x5a), 0, SECTOR_BYTES, offset);
    closeSync(fd);
  }

  /** In compressed data, that is the start of the extent. */
  #offsetOf(file, at) {
    const block = Math.floor(at / BLOCK_BYTES);
    const extents = run('filefrag', '-sv', file).matchAll(/^ *\d+: *(\d+)\.\. *(\d+): *(\d+).*/gm);
    const [line, first, , start] = [...extents].find(([, , last]) => block <= Number(last));
    const inExtent = line.includes('encoded') ? 0 : at - (at % SECTOR_BYTES) - first * BLOCK_BYTES;
    const address = start * BLOCK_BYTES + inExtent;
    if (!this.isBtrfs) return address;
    // The addresses of btrfs are logical. Its chunk tree maps them to the device.
    const tree = run('btrfs', 'inspect-internal', 'dump-tree', '-t', 'chunk', this.image);
    const chunks = [...tree.matchAll(/CHUNK_ITEM (\d+)\).*?stripe 0 devid 1 offset (\d+)/gs)];
    const [, logical, physical] = chunks.findLast(([, from]) => Number(from) <= address);
    return address - logical + Number(physical);
  }

  /** Mounts a copy of the device from before the unmount, which would write the cache back. */
  losePower() {
    copyFileSync(this.image, `${this.image}.copy`);
    this.unmount();
    renameSync(`${this.image}.copy`, this.image);
    run('mount', '-o', this.options, this.image, this.path);
  }

  unmount() {
    spawnSync('umount', ['-l', this.path]);
  }
}
