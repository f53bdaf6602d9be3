import type { Client } from '../client/client.ts';
import type { Codec } from '../client/data.ts';
import type { CallOptions } from '../client/engine.ts';
import { BadVersionError, NodeExistsError, NoNodeError } from '../client/errors.ts';
import { withOneDeadline } from '../client/within.ts';
import { codecOf, type Data, isSameData, type RecipeCodec } from './codecs.ts';
import { FollowedMap, type OnNodeError } from './followed-map.ts';
import { keyOfName, nameOfKey } from './key-names.ts';
import { type AclOptions, recipeOptions } from './options.ts';
import { childPath, nameOf } from './paths.ts';
import { awaitStep, queueUpdate } from './update-queue.ts';
import { addVersionBump } from './version-bump.ts';

export interface SharedMapOptions<V> extends AclOptions {
  /** How values become data. Default: JSON. */
  readonly as?: Codec<V> | 'json' | 'string' | 'bytes';
  /** Told of a znode whose data is no value. */
  readonly onError?: OnNodeError;
}

/** A value as a server has it now. */
interface Current {
  /** Null if the key has no value. */
  readonly data: Uint8Array | null;
  readonly version: number;
  /** Null: there is none. */
  readonly mzxid: number | null;
  /** The parent's version, which counts them. */
  readonly deletions: number;
}

/**
 * A map that is the same in every process: each has a copy in memory, which follows the others'
 * changes. `await using map = await new SharedMap<number>(zk, '/limits').start()`
 *
 * A value is the data of one znode below the path, named after its key.
 *
 * A znode that is deleted and created again starts at version 0, so that a version alone does not
 * tell whether a value is still the one that was read. So each deletion increments the parent's
 * version, and whoever changes a value on condition names the parent's version too.
 */
export class SharedMap<V> extends FollowedMap<V> {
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
      valueOf: ({ data }: { readonly data: Uint8Array }) => codec.decode(data),
    } as const;
    super(zk, path, view, onError);
    this.codec = codec;
    this.acl = acl;
  }

  /** Sets a value, whatever was there. This map shows it when the promise resolves. */
  async set(key: string, value: V, options?: CallOptions): Promise<void> {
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

  /** False: there was none. */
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
   * Sets a value, or deletes it, if it is what you expect; undefined stands for none. What the
   * server has counts, not what this map shows, and two values are the same if they are encoded
   * alike. False: it is another, which this map shows when the promise resolves.
   */
  async compareAndSet(
    key: string,
    expected: V | undefined,
    value: V | undefined,
    options?: CallOptions,
  ): Promise<boolean> {
    const path = this.pathOf(key);
    const limits = withOneDeadline(this.zk, options);
    const wanted = expected === undefined ? null : this.codec.encode(expected);
    const data = value === undefined ? null : this.codec.encode(value);
    for (;;) {
      const current = await this.read(path, limits);
      if (!this.matches(current.data, wanted)) {
        await this.subscription.caughtUp(path, current.mzxid, limits);
        return false;
      }
      if (await this.replace(path, current, data, limits)) return true;
    }
  }

  /**
   * Makes a new value of the present one and sets it, unless somebody was faster: then it begins
   * again, with theirs. Undefined stands for no value, before and after. Returns the new value.
   */
  async update(
    key: string,
    change: (current: V | undefined) => V | undefined | PromiseLike<V | undefined>,
    options?: CallOptions,
  ): Promise<V | undefined> {
    const path = this.pathOf(key);
    const limits = withOneDeadline(this.zk, options);
    return queueUpdate(this.zk, path, limits, async () => {
      for (;;) {
        const current = await this.read(path, limits);
        const edit = current.data === null ? null : this.codec.edit(current.data);
        const value = await awaitStep(this.zk, path, change(edit?.value), limits);
        const data = value === undefined ? null : (edit ?? this.codec).encode(value);
        if (await this.replace(path, current, data, limits)) return value;
      }
    });
  }

  private pathOf(key: string): string {
    this.subscription.throwIfClosed('write');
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
  private async deleteAnyVersion(path: string, limits: CallOptions): Promise<boolean> {
    for (;;) {
      try {
        const deletion = this.zk.multi().delete(path);
        await addVersionBump(this.zk, deletion, this.path, limits);
        await deletion.commit(limits);
        return true;
      } catch (error) {
        if (error instanceof NoNodeError) return false;
        if (!(error instanceof BadVersionError)) throw error;
      }
    }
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

  /** False if the value has changed, or some key was deleted. */
  private async write(
    path: string,
    { mzxid, version, deletions }: Current,
    data: Data | null,
    options: CallOptions,
  ): Promise<boolean> {
    if (mzxid === null) return data === null || this.create(path, data, options);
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

  /** False: there is a value already. */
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
      if (error instanceof NodeExistsError) return false;
      if (!(error instanceof NoNodeError)) throw error;
    }
    await this.makeParent(options);
    return this.create(path, data, options);
  }

  private async makeParent(options: CallOptions | undefined): Promise<void> {
    try {
      await this.zk.createRecursive(this.path, '', { ...this.acl, ...options });
    } catch (error) {
      if (!(error instanceof NodeExistsError)) throw error;
    }
  }
}

/** Null: what it was to happen to has changed, or gone. */
async function unlessChanged<T>(commit: Promise<T>): Promise<T | null> {
  try {
    return await commit;
  } catch (error) {
    if (error instanceof BadVersionError || error instanceof NoNodeError) return null;
    throw error;
  }
}
