import type { Disk } from '../io/disk.ts';
import { SimDisk } from '../io/memory/disk.ts';
import type { StorageSizes } from '../runtime/io.ts';
import { setImmediate } from './clock.ts';
import { ProgramDisk } from './disk.ts';
import type { Program } from './program.ts';
import { world } from './world.ts';

/** Where a server for tests keeps its data, over all the programs that serve it. */
export interface Store {
  readonly dataDir: string;
  /** The files are where others can see them. */
  readonly isReal: boolean;
  readonly sizes: StorageSizes;
  /** The disk as the next program has it. */
  mount(program: Program): Disk;
  /** The program has been killed: resolves when another one may begin. */
  released(): Promise<void>;
  remove(): Promise<void>;
}

/** Small, for a test writes little, and what is prepared has to be filled with zeros. */
const SIZES: StorageSizes = {
  segmentBytesFirst: 16_384,
  segmentBytesMax: 1_048_576,
  reserveBytes: 16_384,
};

/** In memory. A killed program loses what it had not synced, which is more than SIGKILL takes. */
export class MemoryStore implements Store {
  readonly dataDir = '/data';
  readonly isReal = false;
  readonly sizes: StorageSizes = SIZES;
  private disk = new SimDisk();

  mount(program: Program): Disk {
    this.disk.schedule = (task) => void setImmediate(program.run, task);
    return this.disk;
  }

  released(): Promise<void> {
    this.disk.crashed = true;
    this.disk = this.disk.reboot(() => 0);
    return Promise.resolve();
  }

  remove(): Promise<void> {
    this.disk = new SimDisk();
    return Promise.resolve();
  }
}

/** In a temporary directory, as in production. */
export class DirectoryStore implements Store {
  readonly dataDir: string;
  readonly isReal = true;
  readonly sizes: StorageSizes = SIZES;
  private disk: ProgramDisk | null = null;

  private constructor(dataDir: string) {
    this.dataDir = dataDir;
  }

  static async create(): Promise<DirectoryStore> {
    return new DirectoryStore(await world.newDirectory('quoll-test-'));
  }

  mount(program: Program): Disk {
    this.disk = new ProgramDisk(world.disk, program);
    return this.disk;
  }

  async released(): Promise<void> {
    await this.disk?.released();
  }

  remove(): Promise<void> {
    return world.removeDirectory(this.dataDir);
  }
}
