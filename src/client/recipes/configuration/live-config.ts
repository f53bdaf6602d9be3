import { errorOf as asError } from '../../../common/base/error-of.ts';
import { ANY_VERSION } from '../../../common/base/znode-version.ts';
import { unlessAborted } from '../../../common/io/abort.ts';
import { Err } from '../../../common/protocol/constants.ts';
import type { Stat } from '../../../common/protocol/records.ts';
import { timeoutOf } from '../../call-errors.ts';
import type { Client } from '../../client.ts';
import type { Codec, Frozen } from '../../data.ts';
import { BadVersionError, errorOf, NodeExistsError, NoNodeError, unless } from '../../errors.ts';
import { inspectAsJson } from '../../inspect.ts';
import type { ListenOptions } from '../../listeners.ts';
import type { NodeData } from '../../reply.ts';
import type { CallOptions } from '../../session-driver.ts';
import { warnOf, warnOfRefusal } from '../../warnings.ts';
import { within, withOneDeadline } from '../../within.ts';
import type { Change } from '../caches/change-queue.ts';
import type { OnNodeError } from '../caches/followed-map.ts';
import { LiveMap } from '../caches/live-map.ts';
import { CacheSubscription } from '../caches/subscription.ts';
import { applyChange } from '../common/change.ts';
import { bytesOf, codecOf, type Data, type Edit, type RecipeCodec } from '../common/codecs.ts';
import { skipAnyVersion } from '../common/conditional-writes.ts';
import { type OnRead, retryOnConflict } from '../common/conflicts.ts';
import { copyOf } from '../common/copies.ts';
import { type RecipeState, warnUnlessStarted } from '../common/lifecycle.ts';
import { type AclOptions, numberArgument, recipeOptions } from '../common/options.ts';
import { awaitStep, queueUpdate } from '../common/update-queue.ts';
import { retryAcrossSessions, retryOnTransientError, UNLIMITED } from '../common/waiting.ts';
import { ConfigHistory, type StoredVersion } from './config-history.ts';
import { issueText, type SchemaIssue, type StandardSchema } from './standard-schema.ts';

/** The errors of a write after another client has written, created or deleted the znode. */
const RACES = [BadVersionError, NodeExistsError, NoNodeError] as const;
const OPTION_KEYS = ['fallback', 'as', 'onError', 'history', 'acl'] as const;

export interface LiveConfigOptions<Output> extends AclOptions {
  /** The value until a valid document exists. Without it, `start` throws if there is none. */
  readonly fallback?: Output | undefined;
  /** The document's format. Default: JSON. */
  readonly as?: Codec<unknown> | 'json' | 'string' | 'utf8' | 'bytes' | undefined;
  /**
   * Called when a document is rejected, with an {@link InvalidConfigError} or a client error.
   * Default: a warning.
   */
  readonly onError?: OnNodeError | undefined;
  /**
   * How many versions this client's writes keep, the current one included, as children of the
   * znode. Default: 0, which records none.
   */
  readonly history?: number | undefined;
}

/** One version of a configuration, as it was stored. */
export interface ConfigVersion<Input> extends StoredVersion {
  /** Decoded, but neither validated nor transformed. Undefined if `data` cannot be decoded. */
  readonly document: Input | undefined;
}

/** Makes the data to write from the znode's present state. */
type Make = (present: NodeData<Uint8Array> | null, limits: CallOptions) => Promise<Data>;

/** The document does not match the schema. */
export class InvalidConfigError extends Error {
  readonly path: string;
  readonly issues: readonly SchemaIssue[];

  constructor(path: string, issues: readonly SchemaIssue[]) {
    super(`the configuration ${path} is not valid: ${issues.map(issueText).join('; ')}`);
    this.name = 'InvalidConfigError';
    this.path = path;
    this.issues = issues;
  }
}

/**
 * A configuration document in one znode, validated by a Standard Schema and followed by every
 * client. An invalid document is reported to `onError`, and the last valid one stays in effect.
 * A client that starts meanwhile takes the newest valid one from the history.
 *
 * `await using config = await new LiveConfig(zk, path, schema).start()`
 */
export class LiveConfig<Input, Output = Input> {
  readonly path: string;
  private readonly zk: Client;
  private readonly schema: StandardSchema<Input, Output>;
  private readonly codec: RecipeCodec<unknown>;
  private readonly onError: OnNodeError | undefined;
  private readonly acl: AclOptions;
  private readonly subscription: CacheSubscription;
  private readonly inForce: SingleEntryMap<Output>;
  private readonly versions: ConfigHistory;
  private versionInForce: number | null = null;
  private failure: Error | null = null;
  /** The validation of the newest document. Validators may be async and finish out of order. */
  private judging: Promise<void> = Promise.resolve();
  private documents = 0;
  /** The number of the last document that was accepted or rejected. */
  private judged = 0;

  constructor(
    zk: Client,
    path: string,
    schema: StandardSchema<Input, Output>,
    options: LiveConfigOptions<Output> = {},
  ) {
    const checked = recipeOptions('LiveConfig', options, OPTION_KEYS);
    const { fallback, as = 'json', onError, history = 0, ...acl } = checked;
    if (typeof schema?.['~standard']?.validate !== 'function') {
      throw new TypeError('LiveConfig: `schema` must be a Standard Schema, such as a zod schema');
    }
    this.zk = zk;
    this.path = path;
    this.schema = schema;
    this.codec = codecOf('LiveConfig', as);
    this.acl = acl;
    this.versions = new ConfigHistory(zk, path, history, acl);
    this.onError = onError;
    this.inForce = new SingleEntryMap(path);
    if (fallback !== undefined) this.inForce.fill(fallback);
    let readError: unknown = null;
    let previousFailure: Error | null = null;
    this.subscription = new CacheSubscription(zk, path, 'node', {
      seen: (_, node) => this.take(node),
      gone: () => this.refuse(missing(path)),
      unreadable: (_, error) => {
        readError = error;
        this.refuse(asError(error));
      },
      loaded: async (stop) => {
        await this.validated(stop);
        if (this.failure === previousFailure && fallback !== undefined) this.failure = null;
        if (this.failure !== null && this.failure !== readError) await this.recall(stop);
        if (!this.inForce.has(path)) throw this.failure ?? missing(path);
        // A fallback must not silently hide a document that exists but cannot be read.
        const isUnreadable = readError !== null && this.failure === readError;
        if (isUnreadable && onError === undefined) throw readError;
        this.warn();
      },
      reset: () => {
        previousFailure = this.failure;
        this.judged = ++this.documents;
        this.judging = Promise.resolve();
      },
      ended: (error) => {
        if (error !== null) this.failure = error as Error;
        this.inForce.finish();
      },
    });
  }

  /** The current configuration. Throws before `start` has resolved, unless there is a fallback. */
  get value(): Frozen<Output> {
    const value = this.inForce.get(this.path);
    if (value === undefined)
      throw new Error(`configuration ${this.path} is not loaded; await start() first`);
    if (this.state === 'closed') warnUnlessStarted(this.state, this.path);
    return value;
  }

  /** Reading `value` warns once if this is `closed`. */
  get state(): RecipeState {
    return this.subscription.state;
  }

  /** The znode's data version when it held the document in effect; -1 if none is in effect. */
  get version(): number {
    return this.versionInForce ?? -1;
  }

  /** As for a live map. The newest document is then in effect, or `error` says why not. */
  get isCurrent(): boolean {
    return this.subscription.isCurrent && this.judged === this.documents;
  }

  /** Why the newest document is not in effect; null if it is, or if there never was one. */
  get error(): Error | null {
    return this.failure;
  }

  /**
   * Starts following the znode, and resolves when `value` is available. Throws InvalidConfigError
   * or NoNodeError if there is no valid document, not even in the history, and no fallback. An
   * unreadable znode fails the start unless there are both a fallback and `onError`.
   */
  async start(options: CallOptions = {}): Promise<this> {
    await this.subscription.start(options);
    return this;
  }

  /** Resolves when `value` or `error` reflects every write acknowledged before the call. */
  sync(options?: CallOptions): Promise<void> {
    return this.subscription.sync(options, (signal) => this.validated(signal));
  }

  /** Reports each new configuration. Returns a function that unsubscribes. */
  onChange(
    listener: (change: Change<Frozen<Output>>) => void,
    options?: ListenOptions,
  ): () => void {
    return this.inForce.onChange(listener, options);
  }

  /** The changes from now on. A slow loop gets them merged. */
  changes(options?: ListenOptions): AsyncIterableIterator<Change<Frozen<Output>>, undefined> {
    return this.inForce.changes(options);
  }

  /** Validates a document and writes it unconditionally. `value` shows it afterwards. */
  set(value: Input | Frozen<Input>, options?: CallOptions): Promise<void> {
    const document = copyOf(value);
    return this.write(() => this.encode(document, this.codec), options);
  }

  /**
   * Validates and writes the result of `change`, and retries if another client wrote first.
   * `change` may modify its argument, and must then return it. The argument is undefined if there
   * is no document. Throws InvalidConfigError.
   */
  update(
    change: (
      document: Input | undefined,
    ) => Input | Frozen<Input> | PromiseLike<Input | Frozen<Input>>,
    options?: CallOptions,
  ): Promise<void> {
    const make = async (present: NodeData<Uint8Array> | null): Promise<Data> => {
      const open = (): Edit<unknown> =>
        present === null
          ? { value: undefined, encode: this.codec.encode }
          : this.edit(present.data);
      const changed = await applyChange(this.codec, open, (document) =>
        change(document as Input | undefined),
      );
      return this.encode(changed.value, changed);
    };
    return this.write(make, options);
  }

  /** Reads the current version and the recorded ones from the server, newest first. */
  async history(options?: CallOptions): Promise<ConfigVersion<Input>[]> {
    const versions = await this.versions.readAll(withOneDeadline(this.zk, options));
    return versions.map((stored) => {
      try {
        return { ...stored, document: this.codec.decode(copyOf(stored.data)) as Input };
      } catch {
        return { ...stored, document: undefined };
      }
    });
  }

  /**
   * Writes the stored bytes of an earlier version as a new version. The default is the newest
   * recorded version before the current one. Throws NoNodeError if it is not recorded, and
   * InvalidConfigError if the schema rejects it.
   */
  async rollback(version?: number, options?: CallOptions): Promise<void> {
    const wanted = version === undefined ? null : numberArgument('rollback', 'version', version);
    // A retry keeps its target, or two simultaneous rollbacks would cancel each other.
    let data: Uint8Array | undefined;
    await this.write(async (present, limits) => {
      data ??= await this.versions.read(wanted, present, limits);
      await this.check(this.edit(copyOf(data)).value);
      return data;
    }, options);
  }

  /** Stops following. The last `value` stays readable, with a warning. */
  close(options?: CallOptions): Promise<void> {
    return this.subscription.close(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  toJSON(): object {
    const { path, state, version } = this;
    return { path, state, version, value: this.inForce.get(path) };
  }

  static {
    inspectAsJson(LiveConfig);
  }

  private async write(make: Make, options: CallOptions | undefined): Promise<void> {
    const { zk, path } = this;
    const limits = withOneDeadline(zk, options);
    const { mzxid } = await queueUpdate(zk, path, limits, () =>
      retryOnConflict(zk, limits, (onRead) => this.tryWrite(make, limits, onRead)),
    );
    await this.subscription.caughtUp(path, mzxid, limits);
    const late = (): Error => timeoutOf(zk, { operation: 'update', path, isOutcomeUnknown: true });
    await within(zk, limits, late, (signal) => this.validated(signal));
  }

  /** Waits for a validation that counts: one is discarded if a newer document arrives during it. */
  private async validated(signal: AbortSignal): Promise<void> {
    let awaited: Promise<void>;
    do {
      awaited = this.judging;
      await unlessAborted(awaited, signal);
    } while (awaited !== this.judging);
  }

  /** Returns null if the version has changed since the read, as when another client wrote first. */
  private async tryWrite(
    make: Make,
    options: CallOptions,
    onRead: OnRead,
  ): Promise<Pick<Stat, 'mzxid'> | null> {
    const { path, zk } = this;
    const present = await unless(zk.getData(path, options), NoNodeError);
    onRead(present?.stat.version ?? 0);
    const data = await awaitStep(zk, path, make(copyOf(present), options), options);
    try {
      if (present?.stat.version === ANY_VERSION) {
        await skipAnyVersion(zk, path, options);
        return null;
      }
      if (this.versions.isKept) return await this.versions.write(present, data, options);
      if (present !== null) {
        return await zk.setData(path, data, { ...options, version: present.stat.version });
      }
      await zk.createRecursive(path, data, { ...this.acl, ...options });
      return { mzxid: 0 };
    } catch (error) {
      if (RACES.some((race) => error instanceof race)) return null;
      throw error;
    }
  }

  /** Also validates what readers will decode, which can differ: JSON turns a Date into a string. */
  private async encode(value: unknown, codec: Pick<Edit<unknown>, 'encode'>): Promise<Data> {
    await this.check(copyOf(value));
    const data = codec.encode(value);
    await this.check(this.edit(bytesOf(data)).value);
    return data;
  }

  private async check(document: unknown): Promise<Output> {
    const result = await this.schema['~standard'].validate(document);
    if (result.issues !== undefined) throw new InvalidConfigError(this.path, result.issues);
    return result.value;
  }

  private take({ data, stat }: NodeData<Uint8Array>): void {
    this.documents += 1;
    const number = this.documents;
    const judge = async (): Promise<void> => {
      try {
        const value = await this.check(this.edit(data).value);
        if (number !== this.documents) return;
        this.judged = number;
        this.failure = null;
        this.versionInForce = stat.version;
        this.inForce.fill(value);
      } catch (error) {
        if (number === this.documents) this.refuse(asError(error));
      }
    };
    this.judging = judge();
  }

  private edit(data: Uint8Array): Edit<unknown> {
    try {
      return this.codec.edit(data);
    } catch (error) {
      throw new InvalidConfigError(this.path, [{ message: String(error) }]);
    }
  }

  private refuse(error: Error): void {
    this.judged = ++this.documents;
    this.failure = error;
    if (this.onError !== undefined) this.onError(error, this.path);
    else if (this.subscription.isStarted) this.warn();
  }

  private warn(): void {
    const { failure, path, versionInForce: version } = this;
    if (failure === null || this.onError !== undefined) return;
    const inEffect = version === null ? 'the fallback' : `version ${version}`;
    warnOf(this.zk, 'QUOLL_INVALID_DATA', `${failure.message}; ${path} uses ${inEffect}`);
  }

  /** Puts the newest valid recorded document into effect, as running clients have kept it. */
  private async recall(signal: AbortSignal): Promise<void> {
    const { zk, versions } = this;
    const search = async (): Promise<void> => {
      for await (const { data, version } of versions.recorded({ signal, ...UNLIMITED })) {
        const valid = await this.validValue(data);
        signal.throwIfAborted();
        // A valid document may have arrived meanwhile.
        if (this.versionInForce !== null) return;
        if (valid === null) continue;
        this.versionInForce = version;
        this.inForce.fill(valid.value);
        return;
      }
    };
    if (this.versionInForce !== null) return;
    try {
      await retryAcrossSessions(() => retryOnTransientError(zk, search));
    } catch (error) {
      signal.throwIfAborted();
      warnOfRefusal(
        this.zk,
        this.path,
        error,
        'its recorded versions cannot supply the last valid document',
      );
    }
    await this.validated(signal);
  }

  /** Null if the document is invalid. */
  private async validValue(data: Uint8Array): Promise<{ readonly value: Output } | null> {
    try {
      return { value: await this.check(this.edit(data).value) };
    } catch {
      return null;
    }
  }
}

/** A live map of one entry. */
class SingleEntryMap<V> extends LiveMap<Frozen<V>> {
  private readonly key: string;

  constructor(key: string) {
    super();
    this.key = key;
  }

  fill(value: V): void {
    this.put(this.key, value as Frozen<V>);
  }

  finish(): void {
    this.end();
  }
}

function missing(path: string): Error {
  return errorOf({ code: Err.noNode, operation: 'getData', path });
}
