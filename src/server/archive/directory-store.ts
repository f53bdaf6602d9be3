import { errorOf } from '../../common/base/error-of.ts';
import { type Disk, type DiskFile, isDiskError } from '../../common/io/disk.ts';
import { type NamePage, type ObjectStore, ObjectStoreError } from '../../common/io/object-store.ts';
import { removeIfThere, replaceFile, withFile, writeAll } from '../storage/files.ts';

/** So many names are sorted at once. */
const UNSORTED_MAX = 2_048;
/** On a volume that the server uses too, the archive leaves this much free, or a quarter of it. */
const SHARED_VOLUME_FREE_BYTES = 2_147_483_648;
/** A directory has no order, so it is read once for each so many names that a listing returns. */
const SCAN_NAMES = 65_536;
const PAGE_NAMES = 1_000;

/**
 * An archive in a directory, which must exist: creating it would hide a volume that is not mounted.
 * Calls run one at a time, so a hung network file system blocks only one of the disk's threads.
 */
export class DirectoryStore implements ObjectStore {
  readonly name: string;
  private readonly disk: Disk;
  private readonly serverDirectories: readonly string[];
  /** Directories that existed. If one disappears, its volume has probably been unmounted. */
  private readonly known = new Set<string>();
  /** The scans in progress, with their directories. */
  private readonly scans = new Map<LowestNamesSelector, string>();
  private queue: Promise<unknown> = Promise.resolve();
  private isClosed = false;

  constructor(disk: Disk, root: string, serverDirectories: readonly string[] = []) {
    this.disk = disk;
    this.name = root;
    this.serverDirectories = serverDirectories;
  }

  put(key: string, bytes: Uint8Array): Promise<void> {
    const names = key.split('/');
    const name = names.pop() as string;
    const directory = names.join('/');
    return this.call('write', key, async () => {
      await this.requireSpace(bytes.length);
      const create = async (): Promise<void> => {
        await replaceFile(this.disk, `${this.name}/${key}`, async (file) => {
          await writeAll(file, [bytes], 0);
          await file.sync();
          // Its writer has stopped, and could no longer link it to a peer's gap.
          if (this.isClosed) throw new Error('the store is closed');
        });
        await this.disk.syncDirectory([this.name, ...names].join('/'));
      };
      if ((await this.unlessMissing(create)) === null) {
        if (await this.hasLostDirectory(names.slice(0, 2).join('/')))
          throw new Error('a directory of the archive has disappeared; check that it is mounted');
        await this.makeDirectories(names);
        await create();
      }
      this.known.add(directory);
      // A scan that missed this file but found a later one would show a loss.
      for (const [scan, scanned] of this.scans) if (scanned === directory) scan.add(name);
    });
  }

  get(key: string): Promise<Uint8Array | null> {
    const read = (): Promise<Uint8Array> => withFile(this.disk, `${this.name}/${key}`, readWhole);
    return this.call('read', key, () => this.unlessMissing(read));
  }

  remove(key: string): Promise<void> {
    return this.call('delete', key, () => removeIfThere(this.disk, `${this.name}/${key}`));
  }

  async syncRemovals(directory: string): Promise<void> {
    const sync = (): Promise<void> => this.disk.syncDirectory(`${this.name}/${directory}`);
    await this.call('sync', directory, () => this.unlessMissing(sync));
  }

  async *list(directory: string, after = ''): AsyncGenerator<NamePage> {
    for (let last: string | undefined = after; last !== undefined; ) {
      const names = await this.scan(directory, last);
      for (let start = 0; start < names.length; start += PAGE_NAMES) {
        // Waiting for the disk gives the event loop a turn, as a bucket's next page does.
        if (start > 0) await this.call('list', directory, () => this.disk.idOf(this.name));
        yield { names: names.slice(start, start + PAGE_NAMES) };
      }
      last = names[SCAN_NAMES - 1];
    }
  }

  close(): void {
    this.isClosed = true;
  }

  /** The first names after `after`. Uploads run between the batches that it reads. */
  private async scan(directory: string, after: string): Promise<string[]> {
    const lowest = new LowestNamesSelector(after, SCAN_NAMES);
    const batches = listInBatches(this.disk, `${this.name}/${directory}`);
    const next = (): Promise<IteratorResult<string[], void> | null> =>
      this.call('list', directory, () => this.unlessMissing(() => batches.next()));
    this.scans.set(lowest, directory);
    try {
      let batch = await next();
      for (; batch !== null && !batch.done; batch = await next()) {
        for (const name of batch.value) lowest.add(name);
      }
      if (batch !== null) this.known.add(directory);
      // The caller now knows of the loss, and decides whether to write again.
      else if (this.known.has(directory)) this.known.clear();
      return lowest.finish();
    } finally {
      this.scans.delete(lowest);
      await batches.return();
    }
  }

  /** Null if a path below the root is missing. Throws if the root is. */
  private async unlessMissing<T>(run: () => Promise<T>): Promise<T | null> {
    try {
      return await run();
    } catch (error) {
      if (!isDiskError(error, 'ENOENT')) throw error;
      await this.disk.list(this.name);
      return null;
    }
  }

  /** Looks only within and above one cluster's directory: an operator may delete another's. */
  private async hasLostDirectory(own: string): Promise<boolean> {
    for (const directory of this.known) {
      if (!`${directory}/`.startsWith(`${own}/`) && !own.startsWith(`${directory}/`)) continue;
      if ((await this.disk.idOf(`${this.name}/${directory}`)) === null) return true;
    }
    return false;
  }

  private async makeDirectories(names: readonly string[]): Promise<void> {
    let parent = this.name;
    for (const name of names) {
      await this.disk.makeDirectory(`${parent}/${name}`);
      await this.disk.syncDirectory(parent);
      parent = `${parent}/${name}`;
    }
  }

  private async requireSpace(bytes: number): Promise<void> {
    const { device, totalBytes, freeBytes } = await this.disk.space(this.name);
    if (freeBytes - bytes >= Math.min(SHARED_VOLUME_FREE_BYTES, totalBytes / 4)) return;
    for (const directory of this.serverDirectories) {
      if ((await this.disk.space(directory)).device === device)
        throw new Error(`its volume is nearly full, and also holds ${directory}`);
    }
  }

  private call<T>(verb: string, key: string, run: () => Promise<T>): Promise<T> {
    const result = this.queue.then(async () => {
      try {
        if (this.isClosed) throw new Error('the store is closed');
        return await run();
      } catch (error) {
        const reason = isDiskError(error, 'ENOENT')
          ? `directory ${this.name} does not exist; create or mount it`
          : errorOf(error).message;
        // A network file system fails like this while its server is unreachable.
        const isTransient =
          /\b(ESTALE|ETIMEDOUT|EAGAIN)\b/.test(reason) || isDiskError(error, 'EIO');
        const message = `cannot ${verb} ${this.name}/${key}: ${reason}`;
        const isDenied = /\b(EPERM|EACCES)\b/.test(reason);
        throw new ObjectStoreError(message, isDenied && verb === 'delete', isTransient, isDenied);
      }
    });
    this.queue = result.then(ignore, ignore);
    return result;
  }
}

async function* listInBatches(disk: Disk, path: string): AsyncGenerator<string[], void> {
  yield* disk.listInBatches?.(path) ?? [await disk.list(path)];
}

async function readWhole(file: DiskFile): Promise<Uint8Array> {
  const bytes = file.allocate(await file.size());
  return bytes.subarray(0, await file.read(bytes, 0));
}

function ignore(): void {}

/** Selects the first names in ascending order from an unordered stream, in short steps. */
export class LowestNamesSelector {
  private readonly after: string;
  private readonly count: number;
  private sorted: string[] = [];
  private unsorted: string[] = [];

  /** Keeps at most `count` of the names that sort after `after`. */
  constructor(after: string, count: number) {
    this.after = after;
    this.count = count;
  }

  add(name: string): void {
    const limit = this.sorted[this.count - 1];
    if (name <= this.after || (limit !== undefined && name >= limit)) return;
    if (this.unsorted.push(name) >= UNSORTED_MAX) this.merge();
  }

  /** The names in ascending order, without duplicates. */
  finish(): string[] {
    this.merge();
    return this.sorted;
  }

  private merge(): void {
    const { sorted } = this;
    const merged: string[] = [];
    let next = 0;
    for (const name of this.unsorted.sort()) {
      while (next < sorted.length && (sorted[next] as string) <= name)
        merged.push(sorted[next++] as string);
      if (name !== merged.at(-1)) merged.push(name);
    }
    this.sorted = merged.concat(sorted.slice(next)).slice(0, this.count);
    this.unsorted = [];
  }
}
