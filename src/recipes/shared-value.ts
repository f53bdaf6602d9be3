import type { Client } from '../client/client.ts';
import type { Codec } from '../client/data.ts';
import type { CallOptions } from '../client/engine.ts';
import { ClosedError } from '../client/errors.ts';
import { Listeners } from '../client/listeners.ts';
import type { ReadOptions } from '../client/operations.ts';
import { AtomicValue, type ValueOptions, type Versioned } from './atomic-value.ts';
import { Background } from './background.ts';
import { NUMBERS } from './counter.ts';
import { awaitCleanup } from './deadline.ts';
import type { OnNodeError } from './followed-map.ts';
import { numberArgument, recipeOptions } from './options.ts';
import { isSo } from './waiting.ts';

export interface SharedValueOptions extends ValueOptions {
  /** Called when the znode can no longer be read or decoded. `value` keeps the last good one. */
  readonly onError?: OnNodeError;
}

/**
 * An atomic value of which every process has a copy that follows: `value` is there without asking.
 * Curator has it under the same name.
 */
export class SharedValue<T> extends AtomicValue<T> {
  private readonly listeners = new Listeners<T>();
  private readonly background = new Background(this.zk, this.path, () => this.follow());
  private latest: Versioned<T> | null = null;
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
  }

  /** The newest that is known here; `initial` before it has started. */
  get value(): T {
    return this.latest === null ? this.initial : this.latest.value;
  }

  /** Of `value`, for `compareAndSet`. */
  get version(): number {
    return this.latest === null ? -1 : this.latest.version;
  }

  /** Resolves when `value` is what the server has. */
  async start(options?: CallOptions): Promise<this> {
    await this.background.start(options);
    return this;
  }

  /** Calls back with each new value; of several quick changes perhaps with the last one only. */
  onChange(listener: (value: T) => void): () => void {
    return this.listeners.add(listener);
  }

  /** `value` does not follow any more. */
  close(options?: CallOptions): Promise<void> {
    return awaitCleanup(this.zk, 'close', this.path, this.background.close(), options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async follow(): Promise<void> {
    const { path, background } = this;
    const ask = (how: ReadOptions): Promise<Versioned<T>> => this.read(how);
    const learn = (now: Versioned<T>): boolean => {
      const isOther = now.version !== this.version || now.value !== this.value;
      const isNews = background.isUp && isOther;
      this.latest = now;
      this.isFailing = false;
      background.up();
      if (isNews) this.listeners.tell(now.value);
      return false;
    };
    try {
      await isSo(this.zk, { path, ask }, learn, background.closing);
    } catch (error) {
      const isClosed = background.closing.aborted || error instanceof ClosedError;
      if (background.isUp && !isClosed && !this.isFailing) {
        this.isFailing = true;
        this.onError?.(error, path);
      }
      throw error;
    }
  }

  /** Where there is no znode its coming is watched. */
  private async read(how: ReadOptions): Promise<Versioned<T>> {
    for (;;) {
      const now = await this.get(how);
      if (now.version !== -1 || (await this.zk.exists(this.path, how)) === null) return now;
    }
  }
}

/**
 * A whole number that follows. Curator has it under the same name; kazoo's Counter can change it.
 */
export class SharedCount extends SharedValue<number> {
  constructor(zk: Client, path: string, initial = 0, options?: SharedValueOptions) {
    super(zk, path, NUMBERS.int, numberArgument('SharedCount', 'initial', initial), options);
  }
}
