import type { AclEntry } from '../../../common/protocol/acl.ts';
import { timeoutOf } from '../../call-errors.ts';
import type { Client } from '../../client.ts';
import type { Codec, Frozen } from '../../data.ts';
import {
  BadVersionError,
  ConnectionLossError,
  NodeExistsError,
  NoNodeError,
  SessionExpiredError,
  unless,
  type ZooKeeperError,
} from '../../errors.ts';
import { checkLimits } from '../../options.ts';
import type { CallOptions } from '../../session-driver.ts';
import { withOneDeadline } from '../../within.ts';
import { applyChange } from '../common/change.ts';
import {
  bytesOf,
  codecOf,
  type Data,
  type Edit,
  isSameData,
  type RecipeCodec,
} from '../common/codecs.ts';
import { skipAnyVersion } from '../common/conditional-writes.ts';
import { type OnRead, retryOnConflict } from '../common/conflicts.ts';
import { copyOf, isCopyable } from '../common/copies.ts';
import { withinLimits } from '../common/deadline.ts';
import { numberArgument, recipeOptions } from '../common/options.ts';
import { awaitStep, queueUpdate } from '../common/update-queue.ts';
import { retryAcrossSessions } from '../common/waiting.ts';

export interface ValueOptions {
  /** The znode's ACL. Default: the client's. */
  readonly acl?: readonly AclEntry[] | undefined;
}

export interface Versioned<T> {
  readonly value: T;
  /** The znode's data version, for `compareAndSet`; -1 if the znode does not exist. */
  readonly version: number;
}

const NO_ZNODE = -1;
const CHANGED = [BadVersionError, NodeExistsError, NoNodeError];

/** A value with atomic updates from any number of clients: Curator's DistributedAtomicValue. */
export class AtomicValue<T> {
  readonly path: string;
  protected readonly zk: Client;
  protected readonly codec: RecipeCodec<T>;
  private readonly makeInitial: () => T;
  private readonly options: ValueOptions;
  /**
   * The last read found a znode at version -1, which ZooKeeper before 3.10 reaches after 2^32 - 1
   * writes. Quoll skips it, but may hold such a znode from an import or from below feature level 5.
   */
  private isAtAnyVersion = false;

  /** The value is `initial` while the znode does not exist. */
  constructor(zk: Client, path: string, codec: Codec<T>, initial: T, options: ValueOptions = {}) {
    this.zk = zk;
    this.path = path;
    this.codec = codecOf('AtomicValue', codec);
    this.makeInitial = copier<T>(initial, this.codec);
    this.options = recipeOptions('AtomicValue', options, ['acl']);
  }

  /** A new copy each time, because an update's callback may modify it. */
  protected get initial(): T {
    return this.makeInitial();
  }

  async get(options?: CallOptions): Promise<Versioned<T>> {
    const { value: data, version } = await this.stored(checkLimits(options));
    return { value: this.decode(data), version };
  }

  /** Writes the value unconditionally. */
  async set(value: T | Frozen<T>, options: CallOptions = {}): Promise<void> {
    const { zk, path } = this;
    const limits = withOneDeadline(zk, options);
    const data = this.codec.encode(value);
    for (;;) {
      if ((await unless(zk.setData(path, data, limits), NoNodeError)) !== null) return;
      if ((await this.write(data, NO_ZNODE, limits)) !== null) return;
    }
  }

  /**
   * Writes the value if the znode still has the version that `get` returned, and returns null
   * otherwise. If the reply is lost and a read cannot determine the outcome, this throws the
   * connection or session error with `isOutcomeUnknown`.
   */
  async compareAndSet(
    version: number,
    value: T | Frozen<T>,
    options: CallOptions = {},
  ): Promise<Versioned<T> | null> {
    // Without a version, setData would overwrite any value.
    const expected = numberArgument('compareAndSet', 'version', version);
    const limits = withOneDeadline(this.zk, options);
    const after = await this.swap(this.codec.encode(value), expected, limits);
    return after === null ? null : { value: value as T, version: after };
  }

  /**
   * Replaces the value with the result of `change`, and retries if another client wrote first.
   * `change` may modify its argument, and must then return it. Returns the new value.
   * Throws like {@link compareAndSet}. A timeout has `isOutcomeUnknown` if a write was in flight.
   */
  update(
    change: (value: T) => T | Frozen<T> | PromiseLike<T | Frozen<T>>,
    options: CallOptions = {},
  ): Promise<Versioned<T>> {
    const { zk, path, codec } = this;
    let isOutcomeUnknown = false;
    const late = (): ZooKeeperError =>
      timeoutOf(zk, { operation: 'update', path, isOutcomeUnknown });
    const attempt = async (signal: AbortSignal, onRead: OnRead): Promise<Versioned<T> | null> => {
      const { value: stored, version } = await retryAcrossSessions(() => this.stored({ signal }));
      onRead(version);
      const open = (): Edit<T> =>
        stored === null ? { value: this.initial, encode: codec.encode } : codec.edit(stored);
      const changed = applyChange(codec, open, change);
      const { value, encode } = await awaitStep(zk, path, changed, { signal });
      const data = encode(value);
      isOutcomeUnknown = true;
      const after = await this.swap(data, version, { signal });
      if (after !== null) return { value: value as T, version: after };
      isOutcomeUnknown = false;
      return null;
    };
    return withinLimits(zk, options, late, (signal) => {
      const limits = withOneDeadline(zk, options);
      const apply = (): Promise<Versioned<T>> =>
        retryOnConflict(zk, limits, (onRead) => attempt(signal, onRead));
      return queueUpdate(zk, path, { signal }, apply);
    });
  }

  protected decode(data: Uint8Array | null): T {
    return data === null ? this.initial : this.codec.decode(data);
  }

  /** The data is null if there is no znode. */
  protected async stored(options?: CallOptions): Promise<Versioned<Uint8Array | null>> {
    try {
      const { data, stat } = await this.zk.getData(this.path, options);
      this.isAtAnyVersion = stat.version === NO_ZNODE;
      return { value: data, version: stat.version };
    } catch (error) {
      if (!(error instanceof NoNodeError)) throw error;
      this.isAtAnyVersion = false;
      return { value: null, version: NO_ZNODE };
    }
  }

  /** Like `write`, but determines the outcome after a lost reply. */
  private async swap(data: Data, version: number, limits: CallOptions): Promise<number | null> {
    try {
      return await this.write(data, version, limits);
    } catch (error) {
      const isLoss = error instanceof ConnectionLossError || error instanceof SessionExpiredError;
      if (!isLoss) throw error;
      if (error.isOutcomeUnknown) await this.findOut(data, version, error, limits);
      return null;
    }
  }

  /** Returns the new version, or null if the znode did not have `version`. */
  private async write(data: Data, version: number, options: CallOptions): Promise<number | null> {
    const { zk, path } = this;
    try {
      if (version !== NO_ZNODE)
        return (await zk.setData(path, data, { version, ...options })).version;
      if (this.isAtAnyVersion) {
        this.isAtAnyVersion = false;
        await skipAnyVersion(zk, path, options);
      }
      await zk.createRecursive(path, data, { parents: 'container', ...this.options, ...options });
      return 0;
    } catch (error) {
      // Each of these errors means that the znode did not have the expected version.
      if (CHANGED.some((one) => error instanceof one)) return null;
      throw error;
    }
  }

  /**
   * Returns if a write whose reply was lost has not been applied: the version is unchanged, or the
   * next version has other data. Otherwise throws `doubt`, because our write cannot be told apart
   * from another client's write of the same data.
   */
  private async findOut(
    data: Data,
    version: number,
    doubt: ZooKeeperError,
    options: CallOptions,
  ): Promise<void> {
    const { zk, path } = this;
    await retryAcrossSessions(() => zk.sync(path, options));
    const now = await retryAcrossSessions(() => this.stored(options));
    if (now.version === version) return;
    if (now.version === ((version + 1) | 0) && !isSameData(data, now.value ?? '')) return;
    throw doubt;
  }
}

/** Returns a function that makes copies of `value` as it is now. */
function copier<T>(value: T, codec: Codec<T>): () => T {
  const kept = copyOf(value);
  if (typeof value !== 'object' || value === null || isCopyable(value)) return () => copyOf(kept);
  // Only the codec can copy an instance of a class, and only if it restores that class.
  try {
    const data = codec.encode(value);
    const decode = (): T => codec.decode(bytesOf(data));
    return decode() instanceof Object(value).constructor ? decode : () => value;
  } catch {
    return () => value;
  }
}
