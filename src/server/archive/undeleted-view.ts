import {
  type FirstVersions,
  type NamePage,
  type ObjectStore,
  ObjectStoreError,
  type VersionPage,
  type VersionPosition,
} from '../../common/io/object-store.ts';
import { ROOT } from './names.ts';

/** The ids of at least so many of the versions that were listed last stay in memory. */
const RECENT_IDS = 4_096;
/** The character after `/`. */
const AFTER_SLASH = '0';

type Version = VersionPage['versions'][number];

/**
 * A versioned bucket as if nothing had been deleted or overwritten. No key of an archive is written
 * twice with different content, so the first version of each object is the right one.
 */
export class UndeletedBucketView implements ObjectStore {
  readonly name: string;
  readonly firstVersions: FirstVersions;
  /** Whether any listing so far has had a delete marker. */
  hasHidden = false;
  /** False if the first page has shown the whole archive, and no delete marker. */
  readonly mayHaveHidden: boolean;
  /** If set, a version that may not be read counts as missing. */
  skipsForbidden = false;
  private readonly store: ObjectStore;
  private ids = new Map<string, string>();
  private earlierIds = new Map<string, string>();
  private lookups: Promise<unknown> = Promise.resolve();

  private constructor(store: ObjectStore, versions: FirstVersions, firstPage: VersionPage) {
    this.name = store.name;
    this.store = store;
    this.firstVersions = versions;
    this.mayHaveHidden = firstPage.hasMarkers || firstPage.next !== null;
  }

  /** Null if the store cannot list versions. Rejects with `isForbidden` if it forbids that. */
  static async open(store: ObjectStore): Promise<UndeletedBucketView | null> {
    if (store.firstVersions === undefined) return null;
    const page = await store.firstVersions.list(ROOT, null);
    return page === null ? null : new UndeletedBucketView(store, store.firstVersions, page);
  }

  put(key: string, bytes: Uint8Array): Promise<void> {
    return this.store.put(key, bytes);
  }

  async get(key: string): Promise<Uint8Array | null> {
    // One lookup at a time, because its page usually has the keys of the next ones too.
    const lookup = this.lookups.then(() => this.idOf(key));
    this.lookups = lookup.catch(() => {});
    const id = await lookup;
    try {
      return id === null ? null : await this.firstVersions.get(key, id);
    } catch (error) {
      if (this.skipsForbidden && error instanceof ObjectStoreError && error.isForbidden)
        return null;
      throw error;
    }
  }

  remove(key: string): Promise<void> {
    return this.store.remove(key);
  }

  async *list(directory: string, after = ''): AsyncGenerator<NamePage> {
    if (!`${directory}/`.startsWith(`${ROOT}/`)) return;
    let last = '';
    for await (const { versions, nowMs } of this.listFirstVersions(directory, after)) {
      const names: string[] = [];
      const storedMs: (number | undefined)[] = [];
      for (const version of versions) {
        const name = nameIn(directory, version.key);
        if (name !== last && name > after) {
          names.push(name);
          storedMs.push(version.storedMs);
        }
        last = name;
      }
      yield { names, storedMs, nowMs };
    }
  }

  close(): void {
    this.store.close();
  }

  private async idOf(key: string): Promise<string | null> {
    const known = this.ids.get(key) ?? this.earlierIds.get(key);
    if (known !== undefined) return known;
    const slash = key.lastIndexOf('/');
    const pages = this.listFirstVersions(key.slice(0, slash), key.slice(slash + 1, -1));
    for await (const { versions } of pages) {
      const found = versions.find((one) => one.key >= key);
      if (found !== undefined) return found.key === key ? found.id : null;
    }
    return null;
  }

  /** The oldest version of each key in a directory, and some keys of each subdirectory. */
  private async *listFirstVersions(
    directory: string,
    after: string,
  ): AsyncGenerator<Pick<VersionPage, 'versions' | 'nowMs'>> {
    const prefix = `${directory}/`;
    let from: VersionPosition | null = after === '' ? null : { key: prefix + after, id: undefined };
    /** The versions of the last key of a page may continue on the next page. */
    let unfinished: Version[] = [];
    do {
      const page: VersionPage | null = await this.firstVersions.list(directory, from);
      if (page === null)
        throw new ObjectStoreError(`cannot list the versions of ${this.name}/${directory}`);
      this.hasHidden ||= page.hasMarkers;
      const versions = [...unfinished, ...page.versions];
      const nextKey: string = page.next?.key ?? '';
      if (nextKey.startsWith(prefix) && nextKey.includes('/', prefix.length)) {
        // Only the name of a subdirectory is needed. It counts even if the page has nothing but
        // delete markers from it, because versions may follow after any number of those.
        versions.push({ key: nextKey, id: '' });
        from = afterSubdirectory(directory, nextKey, from);
      } else {
        from = page.next;
      }
      const oldest = versions.filter(
        ({ key }, index, all) => key.startsWith(prefix) && key !== all[index + 1]?.key,
      );
      unfinished = from === null ? [] : oldest.splice(-1);
      this.remember(oldest.filter(({ key }) => !key.includes('/', prefix.length)));
      yield { versions: oldest, nowMs: page.nowMs };
    } while (from !== null);
  }

  private remember(versions: readonly Version[]): void {
    if (this.ids.size >= RECENT_IDS) {
      this.earlierIds = this.ids;
      this.ids = new Map();
    }
    for (const { key, id } of versions) this.ids.set(key, id);
  }
}

/** The name of the object in `directory`, or of the subdirectory with its `/`, that has a key. */
function nameIn(directory: string, key: string): string {
  const slash = key.indexOf('/', directory.length + 1);
  return key.slice(directory.length + 1, slash < 0 ? key.length : slash + 1);
}

/** The position after the subdirectory that has `innerKey`. */
function afterSubdirectory(
  directory: string,
  innerKey: string,
  from: VersionPosition | null,
): VersionPosition {
  const key = `${directory}/${nameIn(directory, innerKey).slice(0, -1)}${AFTER_SLASH}`;
  if (key === from?.key)
    throw new ObjectStoreError('the store ignores where a listing of versions should continue');
  return { key, id: undefined };
}
