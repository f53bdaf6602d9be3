import type { Client } from '../client/client.ts';
import type { Codec } from '../client/data.ts';
import type { CallOptions } from '../client/engine.ts';
import { ClosedError } from '../client/errors.ts';
import { Listeners } from '../client/listeners.ts';
import type { ReadOptions } from '../client/operations.ts';
import { unlessAborted, within, withOneDeadline } from '../client/within.ts';
import { AtomicValue, type ValueOptions, type Versioned } from './atomic-value.ts';
import { Background } from './background.ts';
import { isSameData } from './codecs.ts';
import { copyOf, Guarded } from './copies.ts';
import { NUMBERS } from './counter.ts';
import { awaitCleanup } from './deadline.ts';
import type { OnNodeError } from './followed-map.ts';
import { notShownError, type RecipeState, warnUnlessStarted } from './lifecycle.ts';
import { numberArgument, recipeOptions } from './options.ts';
import { isSo } from './waiting.ts';

type Stored = Versioned<Uint8Array | null>;

export interface SharedValueOptions extends ValueOptions {
  /** Called when the znode can no longer be read or decoded. `value` keeps the last good one. */
  readonly onError?: OnNodeError;
}

/** An atomic value with a live local copy in `value`: Curator's SharedValue. */
export class SharedValue<T> extends AtomicValue<T> {
  private readonly listeners = new Listeners<T>();
  private readonly background = new Background(this.zk, this.path, () => this.follow());
  private latest: (Versioned<Guarded<T>> & { readonly data: Uint8Array | null }) | null = null;
  /** Writers that wait for a read which starts after their write. */
  private readonly writers = new Set<() => void>();
  private wake: () => void = () => {};
  private readonly onError: OnNodeError | undefined;
  /** The read is retried every second, but only its first failure is reported. */
  private isFailing = false;

  constructor(
    zk: Client,
    path: string,
    codec: Codec<T>,
    initial: T,
    options: SharedValueOptions = {},
  ) {
    const { onError, ...acl } = recipeOptions('SharedValue', options, ['onError', 'acl']);
    super(zk, path, codec, initial, acl);
    this.onError = onError;
    this.background.stops.add(() => this.resume(this.writers));
  }

  /** Reading `value` warns once unless this is `started`. */
  get state(): RecipeState {
    return this.background.state;
  }

  /** The last known value; `initial` before the start. */
  get value(): T {
    warnUnlessStarted(this.state, this.path);
    return this.latest === null ? this.initial : this.latest.value.read();
  }

  /** The version of `value`, for `compareAndSet`. */
  get version(): number {
    return this.latest === null ? -1 : this.latest.version;
  }

  /** Resolves when `value` has been loaded. */
  async start(options?: CallOptions): Promise<this> {
    await this.background.start(options);
    return this;
  }

  override set(value: T, options?: CallOptions): Promise<void> {
    return this.showing(options, (limits) => super.set(value, limits));
  }

  override compareAndSet(
    version: number,
    value: T,
    options?: CallOptions,
  ): Promise<Versioned<T> | null> {
    return this.showing(options, (limits) => super.compareAndSet(version, value, limits));
  }

  override update(
    change: (value: T) => T | PromiseLike<T>,
    options?: CallOptions,
  ): Promise<Versioned<T>> {
    return this.showing(options, (limits) => super.update(change, limits));
  }

  /** Reports each new value. Short-lived values may be skipped. */
  onChange(listener: (value: T) => void): () => void {
    return this.listeners.add(listener);
  }

  /** Stops updating `value`. */
  close(options?: CallOptions): Promise<void> {
    return awaitCleanup(this.zk, 'close', this.path, this.background.close(), options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Runs a write, and waits until `value` shows its result or a later one. */
  private async showing<R>(
    options: CallOptions | undefined,
    write: (limits: CallOptions) => Promise<R>,
  ): Promise<R> {
    const { zk, path } = this;
    const limits = withOneDeadline(zk, options);
    const result = await write(limits);
    if (this.state !== 'started') return result;
    const shown = new Promise<void>((resolve) => this.writers.add(resolve));
    this.wake();
    await within(
      zk,
      limits,
      () => notShownError(path),
      (signal) => unlessAborted(shown, signal),
    );
    return result;
  }

  private resume(writers: Iterable<() => void>): void {
    for (const resolve of writers) {
      this.writers.delete(resolve);
      resolve();
    }
  }

  private async follow(): Promise<void> {
    const { path, background } = this;
    const writers = [...this.writers];
    const listen = (wake: () => void): (() => void) => {
      this.wake = wake;
      return () => {};
    };
    const ask = (how: ReadOptions): Promise<Stored> => this.read(how);
    const learn = ({ value: data, version }: Stored): boolean => {
      // A znode that was deleted and created again can have the same version.
      const isSame =
        version === this.latest?.version && isSameData(data ?? '', this.latest.data ?? '');
      if (!isSame)
        this.latest = { data: copyOf(data), value: new Guarded(this.decode(data)), version };
      const isNews = background.isUp && !isSame;
      this.isFailing = false;
      background.up();
      if (isNews) this.listeners.tellEach(() => this.value);
      this.resume(writers);
      return false;
    };
    try {
      await isSo(this.zk, { path, ask, listen }, learn, background.closing);
    } catch (error) {
      this.resume(writers);
      const isClosed = background.closing.aborted || error instanceof ClosedError;
      if (background.isUp && !isClosed && !this.isFailing) {
        this.isFailing = true;
        this.onError?.(error, path);
      }
      throw error;
    }
  }

  /** `getData` sets no watch on a missing znode, so `exists` does that. */
  private async read(how: ReadOptions): Promise<Stored> {
    for (;;) {
      const now = await this.stored(how);
      if (now.version !== -1 || (await this.zk.exists(this.path, how)) === null) return now;
    }
  }
}

/** A shared integer: Curator's SharedCount. kazoo's Counter can also change it. */
export class SharedCount extends SharedValue<number> {
  constructor(zk: Client, path: string, initial = 0, options?: SharedValueOptions) {
    super(zk, path, NUMBERS.int, numberArgument('SharedCount', 'initial', initial), options);
  }
}
