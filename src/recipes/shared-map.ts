import type { Client } from '../client/client.ts';
import type { Codec } from '../client/data.ts';
import type { CallOptions } from '../client/engine.ts';
import { BadVersionError, NodeExistsError, NoNodeError } from '../client/errors.ts';
import { withOneDeadline } from '../client/within.ts';
import { FollowedMap, type OnNodeError } from './followed-map.ts';
import { keyOfName, nameOfKey } from './key-names.ts';
import { type AclOptions, codecOf, recipeOptions } from './options.ts';
import { childPath, nameOf } from './paths.ts';
import { awaitStep, queueUpdate } from './update-queue.ts';

export interface SharedMapOptions<V> extends AclOptions {
  /** How values become data. Default: JSON. */
  readonly as?: Codec<V> | 'json' | 'string' | 'bytes';
  /** Told of a znode whose data is no value. */
  readonly onError?: OnNodeError;
}

/** A value as a server has it now. */
interface Current<V> {
  /** Undefined: there is none. */
  readonly value: V | undefined;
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
 * tell whether a value is still the one that was read. So each deletion writes the parent as well,
 * and whoever changes a value on condition names the parent's version too.
 */
export class SharedMap<V> extends FollowedMap<V> {
  private readonly codec: Codec<V>;
  private readonly acl: AclOptions;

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
    const deletion = this.zk.multi().delete(path).setData(this.path, '');
    const results = await unlessChanged(deletion.commit(limits));
    await this.subscription.caughtUp(path, null, limits);
    return results !== null;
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
    for (;;) {
      const current = await this.read(path, limits);
      if (this.textOf(current.value) !== this.textOf(expected)) {
        await this.subscription.caughtUp(path, current.mzxid, limits);
        return false;
      }
      if (await this.replace(path, current, value, limits)) return true;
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
        const value = await awaitStep(this.zk, path, change(current.value), limits);
        if (await this.replace(path, current, value, limits)) return value;
      }
    });
  }

  private pathOf(key: string): string {
    return childPath(this.path, nameOfKey(key));
  }

  private textOf(value: V | undefined): string | undefined {
    return value === undefined ? undefined : String(this.codec.encode(value));
  }

  /** The value and its parent's version, of one moment. */
  private async read(path: string, options: CallOptions | undefined): Promise<Current<V>> {
    const reads = this.zk.multiRead().getData(path).getData(this.path);
    const [node, parent] = await reads.run(options);
    const deletions = parent.status === 'fulfilled' ? parent.value.stat.version : 0;
    if (node.status === 'fulfilled') {
      const { data, stat } = node.value;
      const { version, mzxid } = stat;
      return { value: this.codec.decode(data), version, mzxid, deletions };
    }
    if (!(node.reason instanceof NoNodeError)) throw node.reason;
    return { value: undefined, version: 0, mzxid: null, deletions };
  }

  /** False: the value is no longer `current`. */
  private async replace(
    path: string,
    current: Current<V>,
    value: V | undefined,
    limits: CallOptions,
  ): Promise<boolean> {
    if (await this.write(path, current, value, limits)) return true;
    // Deleting any key fails the conditional writes of all others, so their retries take turns.
    return queueUpdate(this.zk, this.path, limits, async () => {
      const latest = await this.read(path, limits);
      return latest.mzxid === current.mzxid && this.write(path, latest, value, limits);
    });
  }

  /** False: the value has changed, or some key was deleted. */
  private async write(
    path: string,
    { mzxid, version, deletions }: Current<V>,
    value: V | undefined,
    options: CallOptions | undefined,
  ): Promise<boolean> {
    if (mzxid === null) {
      if (value === undefined) return true;
      return this.create(path, this.codec.encode(value), options);
    }
    const multi = this.zk.multi().check(this.path, { version: deletions });
    if (value === undefined) {
      const deletion = multi.delete(path, { version }).setData(this.path, '');
      if ((await unlessChanged(deletion.commit(options))) === null) return false;
      await this.subscription.caughtUp(path, null, options);
      return true;
    }
    const write = multi.setData(path, this.codec.encode(value), { version });
    const results = await unlessChanged(write.commit(options));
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
