import { childPath, nameOf } from '../../../common/base/path.ts';
import { ANY_VERSION } from '../../../common/base/znode-version.ts';
import type { Client } from '../../client.ts';
import { failedOnExisting } from '../../create-if-absent.ts';
import type { Codec, Frozen } from '../../data.ts';
import { BadVersionError, NodeExistsError, NoNodeError, unless } from '../../errors.ts';
import type { CallOptions } from '../../session-driver.ts';
import { withOneDeadline } from '../../within.ts';
import { FollowedMap, type OnNodeError } from '../caches/followed-map.ts';
import { applyChange } from '../common/change.ts';
import { codecOf, type Data, type Edit, isSameData, type RecipeCodec } from '../common/codecs.ts';
import { addVersionBump, skipAnyVersion } from '../common/conditional-writes.ts';
import { type OnRead, retryOnConflict } from '../common/conflicts.ts';
import { keyOfName, nameOfKey } from '../common/key-names.ts';
import { type AclOptions, recipeOptions } from '../common/options.ts';
import { awaitStep, queueUpdate } from '../common/update-queue.ts';

export interface SharedMapOptions<V> extends AclOptions {
  /** The format of the values. Default: JSON. */
  readonly as?: Codec<V> | 'json' | 'string' | 'bytes' | undefined;
  /** Called for a znode that cannot be read or decoded; it is left out. */
  readonly onError?: OnNodeError | undefined;
}

type Replacement<V> = V | Frozen<V> | undefined;

/** A key's state on the server. */
interface Current {
  /** Null if the key has no value. */
  readonly data: Uint8Array | null;
  readonly version: number;
  /** Null if the key has no value. */
  readonly mzxid: number | null;
  /** The parent's version, which every deletion increments. */
  readonly deletions: number;
}

/**
 * A map that every process keeps a live copy of. Each value is the data of a child of the path,
 * named after its key.
 *
 * `await using map = await new SharedMap<number>(zk, '/limits').start()`
 *
 * A recreated znode restarts at version 0, so its version alone does not prove that a value is
 * unchanged. Each deletion therefore increments the parent's version, and conditional writes check
 * that too.
 */
export class SharedMap<V> extends FollowedMap<Frozen<V>> {
  private readonly codec: RecipeCodec<V>;
  private readonly acl: AclOptions;
  /** Deletions in flight, by path. They start with a read, which later calls must not overtake. */
  private readonly deletions = new Map<string, Promise<unknown>>();

  constructor(zk: Client, path: string, options: SharedMapOptions<V> = {}) {
    const {
      as = 'json',
      onError,
      ...acl
    } = recipeOptions('SharedMap', options, ['as', 'onError', 'acl']);
    const codec = codecOf<V>('SharedMap', as);
    const view = {
      reach: 'children',
      keyOf: (found: string) => (found === path ? null : keyOfName(nameOf(found))),
      valueOf: ({ data }: { readonly data: Uint8Array }) => codec.decode(data) as Frozen<V>,
    } as const;
    super(zk, path, view, onError);
    this.codec = codec;
    this.acl = acl;
  }

  /** Writes a value unconditionally. This map shows it when the promise resolves. */
  async set(key: string, value: V | Frozen<V>, options?: CallOptions): Promise<void> {
    const path = this.pathOf(key);
    const limits = withOneDeadline(this.zk, options);
    const data = this.codec.encode(value);
    if (this.deletions.has(path)) await this.afterDeletion(path, limits);
    for (;;) {
      try {
        const { mzxid } = await this.zk.setData(path, data, limits);
        await this.subscription.caughtUp(path, mzxid, limits);
        return;
      } catch (error) {
        if (!(error instanceof NoNodeError)) throw error;
      }
      if (await this.create(path, data, limits)) return;
    }
  }

  /** Returns false if the key did not exist. */
  async delete(key: string, options?: CallOptions): Promise<boolean> {
    const path = this.pathOf(key);
    const limits = withOneDeadline(this.zk, options);
    const deletion = this.inTurn(limits, () => this.deleteAnyVersion(path, limits));
    const settled = deletion.catch(() => {});
    this.deletions.set(path, settled);
    const wasThere = await deletion.finally(() => {
      if (this.deletions.get(path) === settled) this.deletions.delete(path);
    });
    await this.subscription.caughtUp(path, null, limits);
    return wasThere;
  }

  /**
   * Writes or deletes a value if the server has the expected one; undefined means no value. Values
   * are equal if their encodings are. Returns false if the server has another value, which this map
   * then shows.
   */
  async compareAndSet(
    key: string,
    expected: V | Frozen<V> | undefined,
    value: V | Frozen<V> | undefined,
    options?: CallOptions,
  ): Promise<boolean> {
    const path = this.pathOf(key);
    const limits = withOneDeadline(this.zk, options);
    const wanted = expected === undefined ? null : this.codec.encode(expected);
    const data = value === undefined ? null : this.codec.encode(value);
    return retryOnConflict(this.zk, limits, async (onRead) => {
      const current = await this.read(path, limits);
      onRead(current.version);
      if (!this.matches(current.data, wanted)) {
        await this.subscription.caughtUp(path, current.mzxid, limits);
        return false;
      }
      return (await this.replace(path, current, data, limits)) ? true : null;
    });
  }

  /**
   * Replaces a value with the result of `change`, and retries if another client wrote first.
   * `change` may modify its argument, and must then return it. Undefined means no value, in both
   * directions. Returns the new value. `R` makes the compiler refuse a function without a `return`,
   * which it accepts where the return type itself includes undefined.
   */
  async update<R extends Replacement<V> | PromiseLike<Replacement<V>>>(
    key: string,
    change: (current: V | undefined) => R,
    options?: CallOptions,
  ): Promise<V | undefined> {
    const path = this.pathOf(key);
    const limits = withOneDeadline(this.zk, options);
    const attempt = async (onRead: OnRead): Promise<{ readonly value: Replacement<V> } | null> => {
      const current = await this.read(path, limits);
      onRead(current.version);
      const codec: RecipeCodec<V | undefined> = this.codec;
      const open = (): Edit<V | undefined> =>
        current.data === null
          ? { value: undefined, encode: codec.encode }
          : codec.edit(current.data);
      const changed = applyChange<V | undefined, Replacement<V>>(codec, open, change, {
        canDelete: true,
      });
      const { value, encode } = await awaitStep(this.zk, path, changed, limits);
      const data = value === undefined ? null : encode(value);
      return (await this.replace(path, current, data, limits)) ? { value } : null;
    };
    const written = queueUpdate(this.zk, path, limits, () =>
      retryOnConflict(this.zk, limits, attempt),
    );
    return (await written).value as V | undefined;
  }

  private pathOf(key: string): string {
    this.subscription.warnIfClosed();
    return childPath(this.path, nameOfKey(key));
  }

  /** Encodes the stored value again, because another program may format it differently. */
  private matches(stored: Uint8Array | null, expected: Data | null): boolean {
    if (stored === null || expected === null) return stored === expected;
    return isSameData(this.codec.encode(this.codec.decode(stored)), expected);
  }

  private async afterDeletion(path: string, limits: CallOptions): Promise<void> {
    await awaitStep(this.zk, path, this.deletions.get(path), limits);
  }

  /** Runs this client's writes that depend on the parent's version one at a time. */
  private inTurn<T>(limits: CallOptions, write: () => Promise<T>): Promise<T> {
    // Not the parent's own queue: an update of its data may be waiting for this call.
    return queueUpdate(this.zk, `${this.path}/`, limits, write);
  }

  /** Returns false if the znode does not exist. */
  private deleteAnyVersion(path: string, limits: CallOptions): Promise<boolean> {
    return retryOnConflict(this.zk, limits, async (onRead) => {
      try {
        const deletion = this.zk.multi().delete(path);
        onRead(await addVersionBump(this.zk, deletion, this.path, limits));
        await deletion.commit(limits);
        return true;
      } catch (error) {
        if (error instanceof NoNodeError) return false;
        if (error instanceof BadVersionError) return null;
        throw error;
      }
    });
  }

  private async read(path: string, limits: CallOptions): Promise<Current> {
    if (this.deletions.has(path)) await this.afterDeletion(path, limits);
    return this.readNow(path, limits);
  }

  /** Reads the value and its parent's version atomically. */
  private async readNow(path: string, limits: CallOptions): Promise<Current> {
    const reads = this.zk.multiRead().getData(path).getData(this.path);
    const [node, parent] = await reads.run(limits);
    const deletions = parent.status === 'fulfilled' ? parent.value.stat.version : 0;
    if (node.status === 'fulfilled') {
      const { data, stat } = node.value;
      return { data, version: stat.version, mzxid: stat.mzxid, deletions };
    }
    if (!(node.reason instanceof NoNodeError)) throw node.reason;
    return { data: null, version: 0, mzxid: null, deletions };
  }

  /** Writes `data`, or deletes the key if it is null. False if the value is no longer `current`. */
  private async replace(
    path: string,
    current: Current,
    data: Data | null,
    limits: CallOptions,
  ): Promise<boolean> {
    if (await this.write(path, current, data, limits)) return true;
    // Deleting any key fails the conditional writes of all others, so their retries take turns.
    return this.inTurn(limits, async () => {
      const latest = await this.readNow(path, limits);
      return latest.mzxid === current.mzxid && this.write(path, latest, data, limits);
    });
  }

  /** False if the version of the key or of the parent has changed, as after any deletion. */
  private async write(
    path: string,
    { mzxid, version, deletions }: Current,
    data: Data | null,
    options: CallOptions,
  ): Promise<boolean> {
    if (mzxid === null) return data === null || this.create(path, data, options);
    if (version === ANY_VERSION || deletions === ANY_VERSION) {
      const unchecked = version === ANY_VERSION ? path : this.path;
      await unlessChanged(skipAnyVersion(this.zk, unchecked, options));
      return false;
    }
    const multi = this.zk.multi().check(this.path, { version: deletions });
    if (data === null) {
      const bumped = addVersionBump(this.zk, multi.delete(path, { version }), this.path, options);
      if ((await unlessChanged(bumped.then(() => multi.commit(options)))) === null) return false;
      await this.subscription.caughtUp(path, null, options);
      return true;
    }
    const results = await unlessChanged(multi.setData(path, data, { version }).commit(options));
    if (results === null) return false;
    await this.subscription.caughtUp(path, results[1].mzxid, options);
    return true;
  }

  /** Returns false if the key already exists. */
  private async create(
    path: string,
    data: Uint8Array | string,
    options: CallOptions | undefined,
  ): Promise<boolean> {
    try {
      const { stat } = await this.zk.createWithStat(path, data, { ...this.acl, ...options });
      await this.subscription.caughtUp(path, stat.mzxid, options);
      return true;
    } catch (error) {
      if (await failedOnExisting(this.zk, path, error, options)) return false;
      if (!(error instanceof NoNodeError)) throw error;
    }
    await this.makeParent(options);
    return this.create(path, data, options);
  }

  private async makeParent(options: CallOptions | undefined): Promise<void> {
    const creation = this.zk.createRecursive(this.path, '', { ...this.acl, ...options });
    await unless(creation, NodeExistsError);
  }
}

/** Returns null if a znode of the transaction has changed or been deleted. */
function unlessChanged<T>(commit: Promise<T>): Promise<T | null> {
  return unless(commit, BadVersionError, NoNodeError);
}
