import type { Client } from '../client/client.ts';
import type { Codec } from '../client/data.ts';
import type { CallOptions } from '../client/engine.ts';
import { BadVersionError, errorOf, NodeExistsError, NoNodeError } from '../client/errors.ts';
import type { NodeData } from '../client/reply.ts';
import { unlessAborted, within, withOneDeadline } from '../client/within.ts';
import { Err } from '../protocol/constants.ts';
import type { Stat } from '../protocol/records.ts';
import type { Change } from './change-queue.ts';
import { bytesOf, codecOf, type Data, type Edit, type RecipeCodec } from './codecs.ts';
import { copyOf } from './copies.ts';
import { type RecipeState, warnUnlessStarted } from './lifecycle.ts';
import { LiveMap } from './live-map.ts';
import { type AclOptions, recipeOptions } from './options.ts';
import { issueText, type SchemaIssue, type StandardSchema } from './standard-schema.ts';
import { Subscription } from './subscription.ts';
import { awaitStep, queueUpdate } from './update-queue.ts';

/** What a write is told where another has written, created or deleted meanwhile. */
const RACES = [BadVersionError, NodeExistsError, NoNodeError] as const;

export interface LiveConfigOptions<Output> extends AclOptions {
  /** In force until there is a valid one. Without it, `start` throws if there is none. */
  readonly fallback?: Output;
  /** How the document is written. Default: JSON. */
  readonly as?: Codec<unknown> | 'json' | 'string' | 'bytes';
  /** Told why a document is not taken: an {@link InvalidConfigError}, or the client's error. */
  readonly onError?: (error: Error) => void;
}

/** The document is not what the schema asks for. */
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
 * A configuration that one znode holds, typed and checked by a schema of any validator, and in
 * force everywhere a moment after it was written. One that is not valid is not taken: the last good
 * one stays, and `onError` is told. `await using config = await new LiveConfig(zk, path, schema).start()`
 */
export class LiveConfig<Input, Output = Input> {
  readonly path: string;
  private readonly zk: Client;
  private readonly schema: StandardSchema<Input, Output>;
  private readonly codec: RecipeCodec<unknown>;
  private readonly onError: (error: Error) => void;
  private readonly acl: AclOptions;
  private readonly subscription: Subscription;
  private readonly inForce: Slot<Output>;
  private failure: Error | null = null;
  /** Validators may take their time: only the newest document counts. */
  private judging: Promise<void> = Promise.resolve();
  private documents = 0;

  constructor(
    zk: Client,
    path: string,
    schema: StandardSchema<Input, Output>,
    options: LiveConfigOptions<Output> = {},
  ) {
    const checked = recipeOptions('LiveConfig', options, ['fallback', 'as', 'onError', 'acl']);
    const { fallback, as = 'json', onError = () => {}, ...acl } = checked;
    if (typeof schema?.['~standard']?.validate !== 'function') {
      throw new TypeError('LiveConfig: `schema` must be a Standard Schema, such as a zod schema');
    }
    this.zk = zk;
    this.path = path;
    this.schema = schema;
    this.codec = codecOf('LiveConfig', as);
    this.acl = acl;
    this.onError = onError;
    this.inForce = new Slot(path);
    if (fallback !== undefined) this.inForce.fill(fallback);
    let readError: unknown = null;
    let previousFailure: Error | null = null;
    this.subscription = new Subscription(zk, path, 'node', {
      seen: (_, node) => this.take(node),
      gone: () => this.refuse(missing(path)),
      unreadable: (_, error) => {
        readError = error;
        this.refuse(error as Error);
      },
      loaded: async () => {
        await this.validated();
        if (this.failure === previousFailure && fallback !== undefined) this.failure = null;
        if (!this.inForce.has(path)) throw this.failure ?? missing(path);
        // A fallback must not silently hide a document that exists but cannot be read.
        const isUnreadable = readError !== null && this.failure === readError;
        if (isUnreadable && checked.onError === undefined) throw readError;
      },
      reset: () => {
        previousFailure = this.failure;
        this.documents += 1;
        this.judging = Promise.resolve();
      },
      ended: (error) => {
        if (error !== null) this.failure = error as Error;
        this.inForce.finish();
      },
    });
  }

  /** What is in force. Throws before `start` has resolved, unless there is a fallback. */
  get value(): Output {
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

  /** Why the newest document is not in force; null: it is, or there never was one. */
  get error(): Error | null {
    return this.failure;
  }

  /**
   * Begins to follow, and resolves with itself when a configuration is in force. Throws
   * InvalidConfigError or NoNodeError where there is none, and no fallback. An unreadable znode
   * fails the start unless there are both a fallback and `onError`.
   */
  async start(options: CallOptions = {}): Promise<this> {
    await this.subscription.start(options);
    return this;
  }

  /** Calls back when another configuration is in force; returns the way to stop. */
  onChange(listener: (change: Change<Output>) => void): () => void {
    return this.inForce.onChange(listener);
  }

  /** The changes from now on; a loop that is slow gets several as one. */
  changes(): AsyncIterableIterator<Change<Output>, undefined> {
    return this.inForce.changes();
  }

  /** Checks a configuration and writes it, whatever was there. It is in force here on return. */
  set(value: Input, options?: CallOptions): Promise<void> {
    const document = copyOf(value);
    return this.write(() => this.encode(document, this.codec), options);
  }

  /**
   * Makes a new document of the present one, checks it and writes it, unless somebody was faster:
   * then it begins again with theirs. Undefined: there is none. Throws InvalidConfigError.
   */
  update(
    change: (document: Input | undefined) => Input | PromiseLike<Input>,
    options?: CallOptions,
  ): Promise<void> {
    const make = async (data: Uint8Array | null): Promise<Data> => {
      const edit = data === null ? null : this.edit(data);
      return this.encode(await change(edit?.value as Input | undefined), edit ?? this.codec);
    };
    return this.write(make, options);
  }

  /** Follows no longer. What was in force can still be read. */
  close(options?: CallOptions): Promise<void> {
    return this.subscription.close(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async write(
    make: (data: Uint8Array | null) => Promise<Data>,
    options: CallOptions | undefined,
  ): Promise<void> {
    const { zk, path } = this;
    const limits = withOneDeadline(zk, options);
    const { mzxid } = await queueUpdate(zk, path, limits, async () => {
      for (;;) {
        const stat = await this.tryWrite(make, limits);
        if (stat !== null) return stat;
      }
    });
    await this.subscription.caughtUp(path, mzxid, limits);
    const late = (): Error =>
      errorOf({ code: Err.operationTimeout, operation: 'update', path, isOutcomeUnknown: true });
    await within(zk, limits, late, (signal) => unlessAborted(this.validated(), signal));
  }

  /** Waits for a validation that counts: one is discarded if a newer document arrives during it. */
  private async validated(): Promise<void> {
    let awaited: Promise<void>;
    do {
      awaited = this.judging;
      await awaited;
    } while (awaited !== this.judging);
  }

  /** Null: somebody was faster. */
  private async tryWrite(
    make: (data: Uint8Array | null) => Promise<Data>,
    options: CallOptions,
  ): Promise<Pick<Stat, 'mzxid'> | null> {
    const { path, zk } = this;
    const present = await zk.getData(path, options).catch((error: unknown) => {
      if (error instanceof NoNodeError) return null;
      throw error;
    });
    const data = await awaitStep(zk, path, make(present?.data ?? null), options);
    try {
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

  private take({ data }: NodeData<Uint8Array>): void {
    this.documents += 1;
    const number = this.documents;
    const judge = async (): Promise<void> => {
      try {
        const value = await this.check(this.edit(data).value);
        if (number !== this.documents) return;
        this.failure = null;
        this.inForce.fill(value);
      } catch (error) {
        if (number === this.documents) this.refuse(error as Error);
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
    this.documents += 1;
    this.failure = error;
    this.onError(error);
  }
}

/** A live map of one entry. */
class Slot<V> extends LiveMap<V> {
  private readonly key: string;

  constructor(key: string) {
    super();
    this.key = key;
  }

  fill(value: V): void {
    this.put(this.key, value);
  }

  finish(): void {
    this.end();
  }
}

function missing(path: string): Error {
  return errorOf({ code: Err.noNode, operation: 'getData', path });
}
