import type { DirectoryLock, Disk, DiskFile, DiskSpace, OpenMode } from '../common/io/disk.ts';
import type { VirtualProcess } from './virtual-process.ts';

type WriteDone = (error: Error | null, written: number) => void;

/**
 * One program's view of a disk. After a kill the program gets no more completions. Like the kernel,
 * this then closes its files and releases its directory locks, once no I/O is in flight.
 */
export class PausableDisk implements Disk {
  private readonly inner: Disk;
  private readonly program: VirtualProcess;
  private readonly held = new Set<() => Promise<void>>();
  private underWay = 0;
  private onIdle: () => void = () => {};

  constructor(inner: Disk, program: VirtualProcess) {
    this.inner = inner;
    this.program = program;
  }

  /** After a kill, resolves when another program may use the directories. */
  async released(): Promise<void> {
    if (this.underWay > 0) {
      await new Promise<void>((resolve) => {
        this.onIdle = resolve;
      });
    }
    await Promise.all([...this.held].map((release) => release()));
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    const file = await this.hear(this.holding(this.inner.open(path, mode), (one) => one.close()));
    return {
      path,
      write: (buffers, position, done) => this.write(file.value, buffers, position, done),
      preallocate: (bytes) => this.hear(file.value.preallocate(bytes)),
      allocate: (bytes) => file.value.allocate(bytes),
      read: (target, position) => this.hear(file.value.read(target, position)),
      sync: () => this.hear(file.value.sync()),
      size: () => this.hear(file.value.size()),
      isAtPath: () => this.hear(file.value.isAtPath()),
      close: () => this.hear(file.release()),
    };
  }

  list(directory: string): Promise<string[]> {
    return this.hear(this.inner.list(directory));
  }

  makeDirectory(directory: string): Promise<void> {
    return this.hear(this.inner.makeDirectory(directory));
  }

  rename(from: string, to: string): Promise<void> {
    return this.hear(this.inner.rename(from, to));
  }

  remove(path: string): Promise<void> {
    return this.hear(this.inner.remove(path));
  }

  syncDirectory(directory: string): Promise<void> {
    return this.hear(this.inner.syncDirectory(directory));
  }

  space(directory: string): Promise<DiskSpace> {
    return this.hear(this.inner.space(directory));
  }

  idOf(path: string): Promise<string | null> {
    return this.hear(this.inner.idOf(path));
  }

  versionOf(directory: string): Promise<string | null> {
    return this.hear(this.inner.versionOf(directory));
  }

  isWritable(path: string): Promise<boolean> {
    return this.hear(this.inner.isWritable(path));
  }

  async lock(directory: string): Promise<DirectoryLock> {
    const lock = this.holding(this.inner.lock(directory), (one) => one.release());
    const { release } = await this.hear(lock);
    return { release: () => this.hear(release()) };
  }

  private write(
    file: DiskFile,
    buffers: readonly Uint8Array[],
    position: number,
    done: WriteDone,
  ): void {
    this.underWay++;
    file.write(buffers, position, (error, written) => {
      this.ended();
      this.program.run(() => done(error, written));
    });
  }

  /**
   * Records a file or lock before the program receives it, so that a kill in between releases it.
   */
  private async holding<T>(
    taking: Promise<T>,
    free: (value: T) => Promise<void>,
  ): Promise<{ readonly value: T; readonly release: () => Promise<void> }> {
    const value = await taking;
    const release = (): Promise<void> => {
      this.held.delete(release);
      return free(value);
    };
    this.held.add(release);
    return { value, release };
  }

  private hear<T>(work: Promise<T>): Promise<T> {
    this.underWay++;
    return new Promise((resolve) => {
      const passOn = (): void => {
        this.ended();
        this.program.run(() => resolve(work));
      };
      work.then(passOn, passOn);
    });
  }

  private ended(): void {
    this.underWay--;
    if (this.underWay === 0) this.onIdle();
  }
}
