import {
  type FirstVersions,
  type ObjectStore,
  ObjectStoreError,
  type VersionPosition,
} from '../io/object-store.ts';
import { ROOT } from './names.ts';

/**
 * A versioned bucket as if nothing had been deleted or overwritten. No key of an archive is written
 * twice with different content, so the first version of each object is the right one.
 */
export class RevealedStore implements ObjectStore {
  readonly name: string;
  readonly firstVersions: FirstVersions;
  /** Whether a delete marker hides any object. */
  hasHidden = false;
  /** If set, a version that may not be read counts as missing. */
  skipsForbidden = false;
  private readonly store: ObjectStore;
  private readonly ids = new Map<string, string>();
  private readonly directories = new Map<string, Set<string>>();

  private constructor(store: ObjectStore, versions: FirstVersions) {
    this.name = store.name;
    this.store = store;
    this.firstVersions = versions;
  }

  /** Null if the store cannot list versions. Rejects with `isForbidden` if it forbids that. */
  static async read(store: ObjectStore): Promise<RevealedStore | null> {
    if (store.firstVersions === undefined) return null;
    const revealed = new RevealedStore(store, store.firstVersions);
    let from: VersionPosition | null = null;
    do {
      const page = await store.firstVersions.list(ROOT, from);
      if (page === null) return null;
      for (const { key, id } of page.versions) revealed.add(key, id);
      revealed.hasHidden ||= page.hasMarkers;
      from = page.next;
    } while (from !== null);
    return revealed;
  }

  put(key: string, bytes: Uint8Array): Promise<void> {
    return this.store.put(key, bytes);
  }

  async get(key: string): Promise<Uint8Array | null> {
    const id = this.ids.get(key);
    try {
      return id === undefined ? null : await this.firstVersions.get(key, id);
    } catch (error) {
      if (this.skipsForbidden && error instanceof ObjectStoreError && error.isForbidden)
        return null;
      throw error;
    }
  }

  remove(key: string): Promise<void> {
    return this.store.remove(key);
  }

  async *list(directory: string, after = ''): AsyncGenerator<string[]> {
    yield [...(this.directories.get(directory) ?? [])].filter((name) => name > after).sort();
  }

  close(): void {
    this.store.close();
  }

  /** The versions of one key are listed from the newest to the oldest. */
  private add(key: string, id: string): void {
    this.ids.set(key, id);
    const names = key.split('/');
    for (let name = names.pop(); name !== undefined && names.length > 0; name = names.pop()) {
      const directory = names.join('/');
      this.directories.set(directory, (this.directories.get(directory) ?? new Set()).add(name));
    }
  }
}
