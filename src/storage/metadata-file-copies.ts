import type { Disk } from '../io/disk.ts';
import { createAtomically, listIfThere, type StoragePaths, withFile, writeAll } from './files.ts';

/**
 * A start or a local command reads them. They are seldom written, so a cleaner of old files takes
 * them first. Do not add a file that a running server removes, because it would be put back.
 */
const NAMES: readonly string[] = [
  'ancestors',
  'identity',
  'inherited-lines',
  'joined',
  'local-access',
  'log-location',
  'peers',
  'published-line',
  'rescued-by',
  'seed',
];
const FILE_BYTES_MAX = 262_144;

interface Copy {
  readonly directory: string;
  readonly name: string;
  readonly id: string;
  readonly bytes: Uint8Array;
}

/** Keeps copies of a data directory's small files in memory. */
export class MetadataFileCopies {
  private readonly disk: Disk;
  private readonly names: ReadonlyMap<string, readonly string[]>;
  private readonly copies = new Map<string, Copy>();

  constructor(disk: Disk, { dataDir, own }: StoragePaths) {
    this.disk = disk;
    this.names = new Map([
      [dataDir, ['myid']],
      [own, NAMES],
    ]);
  }

  /** Copies the files that are new or rewritten, and returns the paths of those that are gone. */
  async missing(): Promise<string[]> {
    const paths: string[] = [];
    for (const [directory, names] of this.names) {
      const present = await listIfThere(this.disk, directory);
      for (const name of names) {
        if (present.includes(name)) await this.copy(directory, name);
        else if (this.copies.has(`${directory}/${name}`)) paths.push(`${directory}/${name}`);
      }
    }
    return paths;
  }

  async restore(): Promise<void> {
    for (const path of await this.missing()) {
      const { directory, name, bytes } = this.copies.get(path) as Copy;
      await createAtomically(this.disk, directory, name, async (file) => {
        if (bytes.length > 0) await writeAll(file, [bytes], 0);
      });
    }
  }

  private async copy(directory: string, name: string): Promise<void> {
    const path = `${directory}/${name}`;
    try {
      const id = await this.disk.idOf(path);
      if (id === null || id === this.copies.get(path)?.id) return;
      await withFile(this.disk, path, async (file) => {
        const size = await file.size();
        if (size > FILE_BYTES_MAX) return;
        const bytes = new Uint8Array(size);
        const length = await file.read(bytes, 0);
        this.copies.set(path, { directory, name, id, bytes: bytes.subarray(0, length) });
      });
    } catch {
      // An unreadable file must not end the checks of all others. The next check tries again.
    }
  }
}
