import type { Client } from '../client/client.ts';
import type { Codec } from '../client/data.ts';
import type { CallOptions } from '../client/engine.ts';
import {
  BadVersionError,
  ConnectionLossError,
  errorOf,
  NodeExistsError,
  NoNodeError,
  SessionExpiredError,
  type ZooKeeperError,
} from '../client/errors.ts';
import type { AclEntry } from '../client/reply.ts';
import { withOneDeadline } from '../client/within.ts';
import { Err } from '../protocol/constants.ts';
import { withinLimits } from './deadline.ts';
import { codecOf, numberArgument, recipeOptions } from './options.ts';
import { awaitStep, queueUpdate } from './update-queue.ts';
import { acrossSessions } from './waiting.ts';

export interface ValueOptions {
  /** Of the znode. Default: the client's ACL. */
  readonly acl?: readonly AclEntry[];
}

export interface Versioned<T> {
  readonly value: T;
  /** Of the znode's data, for `compareAndSet`. -1: there is no znode yet. */
  readonly version: number;
}

const NO_ZNODE = -1;
const CHANGED = [BadVersionError, NodeExistsError, NoNodeError];

/**
 * A value that many change, each on top of what was there before. Curator calls it
 * DistributedAtomicValue.
 */
export class AtomicValue<T> {
  readonly path: string;
  protected readonly zk: Client;
  protected readonly initial: T;
  protected readonly codec: Codec<T>;
  private readonly options: ValueOptions;

  /** It is `initial` as long as nobody has set it. */
  constructor(zk: Client, path: string, codec: Codec<T>, initial: T, options: ValueOptions = {}) {
    this.zk = zk;
    this.path = path;
    this.codec = codecOf('AtomicValue', codec);
    this.initial = initial;
    this.options = recipeOptions('AtomicValue', options, ['acl']);
  }

  async get(options?: CallOptions): Promise<Versioned<T>> {
    try {
      const { data, stat } = await this.zk.getData(this.path, { as: this.codec, ...options });
      return { value: data, version: stat.version };
    } catch (error) {
      if (!(error instanceof NoNodeError)) throw error;
      return { value: this.initial, version: NO_ZNODE };
    }
  }

  /** Sets it, whatever it was. */
  async set(value: T, options: CallOptions = {}): Promise<void> {
    const { zk, path, codec: as } = this;
    const limits = withOneDeadline(zk, options);
    for (;;) {
      try {
        await zk.setData(path, value, { as, ...limits });
        return;
      } catch (error) {
        if (!(error instanceof NoNodeError)) throw error;
      }
      if ((await this.write(value, NO_ZNODE, limits)) !== null) return;
    }
  }

  /**
   * Sets it if it has that version still, which `get` has told; null: it was changed in between.
   * Where the connection breaks and it can't be found out who has made the last change this throws
   * the error of the loss, `isOutcomeUnknown`.
   */
  async compareAndSet(
    version: number,
    value: T,
    options: CallOptions = {},
  ): Promise<Versioned<T> | null> {
    // Without a version, setData would overwrite any value.
    const expected = numberArgument('compareAndSet', 'version', version);
    const limits = withOneDeadline(this.zk, options);
    try {
      return await this.write(value, expected, limits);
    } catch (error) {
      const isLoss = error instanceof ConnectionLossError || error instanceof SessionExpiredError;
      if (!isLoss) throw error;
      if (error.isOutcomeUnknown) await this.findOut(value, expected, error, limits);
      return null;
    }
  }

  /**
   * Replaces it by what `change` makes of it, as often as others are faster; resolves with the new
   * value. Throws as {@link compareAndSet} does, and when time is over says whether a write was on
   * its way, by `isOutcomeUnknown`.
   */
  update(
    change: (value: T) => T | PromiseLike<T>,
    options: CallOptions = {},
  ): Promise<Versioned<T>> {
    const { zk, path } = this;
    let isOutcomeUnknown = false;
    const late = (): ZooKeeperError =>
      errorOf({ code: Err.operationTimeout, operation: 'update', path, isOutcomeUnknown });
    const apply = async (signal: AbortSignal): Promise<Versioned<T>> => {
      for (;;) {
        const { value, version } = await acrossSessions(() => this.get({ signal }));
        const next = await awaitStep(zk, path, change(value), { signal });
        isOutcomeUnknown = true;
        const after = await this.compareAndSet(version, next, { signal });
        if (after !== null) return after;
        isOutcomeUnknown = false;
      }
    };
    return withinLimits(zk, options, late, (signal) =>
      queueUpdate(zk, path, { signal }, () => apply(signal)),
    );
  }

  private async write(
    value: T,
    version: number,
    options: CallOptions,
  ): Promise<Versioned<T> | null> {
    const { zk, path, codec: as } = this;
    try {
      if (version !== NO_ZNODE) {
        const stat = await zk.setData(path, value, { as, version, ...options });
        return { value, version: stat.version };
      }
      const how = { as, parents: 'container', ...this.options, ...options } as const;
      await zk.createRecursive(path, value, how);
      return { value, version: 0 };
    } catch (error) {
      // Whichever it is, it is not the version that it had to be.
      if (CHANGED.some((one) => error instanceof one)) return null;
      throw error;
    }
  }

  /**
   * A write is in doubt. It was not carried out if the version is the old one, and not by us if the
   * next version has other data; anything else can't be told from somebody's who wrote the same.
   */
  private async findOut(
    value: T,
    version: number,
    doubt: ZooKeeperError,
    options: CallOptions,
  ): Promise<void> {
    const { zk, path, codec } = this;
    await acrossSessions(() => zk.sync(path, options));
    const now = await acrossSessions(() => this.get(options));
    if (now.version === version) return;
    const [ours, theirs] = [codec.encode(value), codec.encode(now.value)];
    if (now.version === version + 1 && String(ours) !== String(theirs)) return;
    throw doubt;
  }
}
