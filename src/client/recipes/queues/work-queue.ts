import { errorOf as asError } from '../../../common/base/error-of.ts';
import { childPath } from '../../../common/base/path.ts';
import { unlessAborted } from '../../../common/io/abort.ts';
import type { AclEntry } from '../../../common/protocol/acl.ts';
import { Err } from '../../../common/protocol/constants.ts';
import type { Client } from '../../client.ts';
import type { Codec, Frozen } from '../../data.ts';
import {
  errorOf,
  NodeExistsError,
  NoNodeError,
  SessionExpiredError,
  unless,
} from '../../errors.ts';
import { inspectAsJson } from '../../inspect.ts';
import type { Multi } from '../../multi.ts';
import type { ReadOptions } from '../../operations.ts';
import type { CreatedNode, NodeChildren } from '../../reply.ts';
import type { CallOptions } from '../../session-driver.ts';
import { withOneDeadline } from '../../within.ts';
import type { OnNodeError } from '../caches/followed-map.ts';
import { codecOf, type RecipeCodec } from '../common/codecs.ts';
import { awaitCleanup, waitWithinLimits } from '../common/deadline.ts';
import { createOnce, discard, makeDirectory, removeInBackground } from '../common/ephemeral.ts';
import { recipeOptions } from '../common/options.ts';
import { singleFlight } from '../common/single-flight.ts';
import {
  checkOrAwaitChange,
  childrenOf,
  retryOnConnectionLoss,
  retryOnTransientError,
  UNLIMITED,
} from '../common/waiting.ts';
import { ranksOf } from '../locks/arrival-order.ts';
import { awaitTurn, type Contest } from '../locks/contender.ts';
import { contenderQueueAt } from '../locks/contender-queue.ts';
import { discardIfLost, HeldNode, type Holding } from '../locks/held-node.ts';
import { MUTEX_NAMES } from '../locks/mutex.ts';
import { LockLostError } from '../locks/session-guard.ts';
import { ItemIndex } from './item-index.ts';
import { claimedItem, ITEM, KEY_DIGITS, keyOf } from './item-names.ts';

export interface QueueOptions {
  /** The ACL of all the queue's znodes. Default: the client's. */
  readonly acl?: readonly AclEntry[] | undefined;
  /**
   * Called for an item that cannot be decoded. This consumer then skips it, and it stays in the
   * queue for one that can. By default `take` throws, once per item.
   */
  readonly onError?: OnNodeError | undefined;
}

/** How often a consumer that waits for an index's events checks that it has missed none. */
const RECHECK_MS = 2_000;

/**
 * The base of all queues. Items are `items/item-KEY-NUMBER`, lowest first. A consumer claims one
 * with an ephemeral `items/taken-KEY-NUMBER-ID`. Only the holder of the consumer lock, `door`,
 * looks for the next item, so a new item wakes one consumer. It lists the items, or, in a long
 * queue, asks an {@link ItemIndex} that has just been checked against the server.
 */
export abstract class WorkQueue<T> {
  readonly path: string;
  protected readonly zk: Client;
  private readonly codec: RecipeCodec<T>;
  private readonly options: Pick<QueueOptions, 'acl'>;
  private readonly onError: OnNodeError;
  private readonly items: string;
  private readonly door: Contest;
  /** The names of items that could not be decoded. */
  private readonly unreadable = new Set<string>();

  constructor(zk: Client, path: string, codec: Codec<T>, options: QueueOptions = {}) {
    const { onError = refuse, ...acl } = recipeOptions('Queue', options, ['onError', 'acl']);
    this.zk = zk;
    this.path = path;
    this.codec = codecOf('Queue', codec);
    this.options = acl;
    this.onError = onError;
    this.items = childPath(path, 'items');
    this.door = contenderQueueAt(zk, childPath(path, 'locks'), MUTEX_NAMES.curator, acl);
  }

  /**
   * Waits for an item and claims it, with no default timeout. The item stays in the queue until
   * `done`, so another consumer gets it if this process crashes.
   */
  take(options: CallOptions = {}): Promise<Job<T>> {
    const wait = { operation: 'take', path: this.path, why: 'no item was available' };
    return waitWithinLimits(this.zk, options, wait, async (signal) => {
      for (;;) {
        const job = await this.takeOne(signal);
        if (job !== null) return job;
      }
    });
  }

  /** The number of items, including claimed ones. */
  async size(options?: CallOptions): Promise<number> {
    const names = await childrenOf(this.zk, this.items, withOneDeadline(this.zk, options));
    return names.filter((name) => ITEM.test(name)).length;
  }

  /** Items are ordered by key, then by age. */
  protected async putAt(
    key: number,
    data: T | Frozen<T>,
    options: CallOptions = {},
  ): Promise<void> {
    const name = `item-${String(key).padStart(KEY_DIGITS, '0')}-`;
    const limits = withOneDeadline(this.zk, options);
    const encoded = this.codec.encode(data);
    const how = { sequential: true, ...this.options };
    for (;;) {
      try {
        await this.zk.create(childPath(this.items, name), encoded, { ...how, ...limits });
        return;
      } catch (error) {
        if (error instanceof NodeExistsError) throw outOfNumbers(this.items);
        if (!(error instanceof NoNodeError)) throw error;
      }
      await makeDirectory(this.zk, this.items, { ...this.options, ...limits });
    }
  }

  /** The time until an item with this key is due. */
  protected delayMs(_key: number): number {
    return 0;
  }

  /** Null if the consumer lock or the claim was lost, or the item is undecodable or done. */
  private async takeOne(signal: AbortSignal): Promise<Job<T> | null> {
    const door = await awaitTurn(this.zk, this.door, signal);
    try {
      const name = await this.nextItem(door, signal);
      return name === null ? null : await this.claim(name, door, signal);
    } catch (error) {
      if (error instanceof SessionExpiredError) return null;
      throw error;
    } finally {
      removeInBackground(this.zk, door);
    }
  }

  /** Null if the session that holds the consumer lock has ended. */
  private async nextItem(door: CreatedNode, signal: AbortSignal): Promise<string | null> {
    while (this.zk.sessionId === door.stat.ephemeralOwner) {
      const found = await this.findOrAwaitChange(signal);
      if (found !== null) return found;
    }
    return null;
  }

  /** Returns the first item if it is due. Otherwise waits until that may have changed. */
  private async findOrAwaitChange(signal: AbortSignal): Promise<string | null> {
    const { zk, items: path } = this;
    const index = ItemIndex.of(zk, path);
    let found: string | null = null;
    let waitMs = Number.POSITIVE_INFINITY;
    let wake = (): void => {};
    let stopTimer = (): void => {};
    const listen = (ring: () => void): (() => void) => {
      wake = ring;
      const stopEvents = index?.onChange(ring);
      return () => {
        stopEvents?.();
        stopTimer();
      };
    };
    const ask = async (how: ReadOptions): Promise<string | null> => {
      const items = (await index?.current(signal)) ?? null;
      if (items === null) return this.firstListed(how);
      waitMs = RECHECK_MS;
      this.forget((name) => items.has(name));
      return items.firstFree(this.unreadable);
    };
    const choose = (first: string | null): boolean => {
      if (first !== null) waitMs = Math.min(waitMs, this.delayMs(keyOf(first)));
      if (waitMs <= 0) found = first;
      else if (Number.isFinite(waitMs)) stopTimer = zk.clock.after(waitMs, () => wake());
      return found !== null;
    };
    await checkOrAwaitChange(zk, { path, ask, listen }, choose, signal);
    return found;
  }

  /** The first item without a claim, according to a new listing. */
  private async firstListed(how: ReadOptions): Promise<string | null> {
    const { zk, items: path } = this;
    const listing = await this.list(how);
    const names = listing.children;
    ItemIndex.noteListing(zk, path, listing);
    this.forget((name) => names.includes(name));
    // At the end of the sequence counter, each rank costs a request.
    const candidates = withLowestKey(freeItems(names, this.unreadable));
    return firstOf(await ranksOf(zk, path, candidates, ITEM));
  }

  /** Forgets deleted items, because names are reused after the empty container is removed. */
  private forget(exists: (name: string) => boolean): void {
    for (const name of this.unreadable) if (!exists(name)) this.unreadable.delete(name);
  }

  private async claim(
    name: string,
    door: CreatedNode,
    signal: AbortSignal,
  ): Promise<Job<T> | null> {
    const { zk } = this;
    const item = childPath(this.items, name);
    // The id keeps a consumer that lost its claim from mistaking the next one's for its own.
    const prefix = `${name.replace('item', 'taken')}-${zk.newId()}-`;
    const creation = createOnce(zk, this.items, prefix, this.options, signal);
    let held: HeldNode | null = null;
    try {
      const claim = await unlessAborted(creation, signal);
      const limits = { signal, ...UNLIMITED };
      const [isOurs, { data }] = await Promise.all([
        this.isBehind(door, claim, limits),
        retryOnConnectionLoss(() => zk.getData(item, limits)),
      ]);
      const found = isOurs ? this.decode(name, data) : null;
      if (found === null) return null;
      held = new HeldNode(zk, claim);
      return discardIfLost(zk, held) ? null : new Job(zk, item, found.value, held);
    } catch (error) {
      if (error instanceof NoNodeError) return null;
      throw error;
    } finally {
      if (held === null) discard(zk, creation);
    }
  }

  /** Null if the item cannot be decoded. */
  private decode(name: string, data: Uint8Array): { readonly value: T } | null {
    try {
      return { value: this.codec.decode(data) };
    } catch (error) {
      this.unreadable.add(name);
      this.onError(asError(error), childPath(this.items, name));
      return null;
    }
  }

  /**
   * Whether the claim's session still held the consumer lock after the claim, so that the next
   * consumer is certain to see it. The lock may have been deleted or have expired, and in a new
   * session the item may have been read from a lagging server.
   */
  private async isBehind(
    door: CreatedNode,
    claim: CreatedNode,
    limits: CallOptions,
  ): Promise<boolean> {
    const stat = await retryOnConnectionLoss(() => this.zk.exists(door.path, limits));
    return stat?.ephemeralOwner === claim.stat.ephemeralOwner;
  }

  private async list(options?: ReadOptions): Promise<NodeChildren> {
    for (;;) {
      const listing = await unless(this.zk.getChildrenWithStat(this.items, options), NoNodeError);
      if (listing !== null) return listing;
      const { watch: _, ...limits } = options ?? {};
      await makeDirectory(this.zk, this.items, { ...this.options, ...limits });
    }
  }
}

function refuse(cause: unknown, path: string): never {
  throw new Error(`queue item ${path} cannot be decoded and is skipped: ${cause}`, { cause });
}

/** At the end of the sequence counter, every item with the same key would get the same name. */
function outOfNumbers(path: string): Error {
  const note =
    'the sequence counter of the queue has reached 2147483647; ' +
    'let the queue run empty and delete this znode, or use another path';
  return errorOf({ code: Err.nodeExists, operation: 'put', path, note });
}

function freeItems(names: readonly string[], unreadable: ReadonlySet<string>): string[] {
  const taken = new Set(names.map(claimedItem));
  return names.filter((name) => ITEM.test(name) && !taken.has(name) && !unreadable.has(name));
}

function withLowestKey(items: readonly string[]): string[] {
  const lowest = items.reduce((first, one) => (one < first ? one : first), items[0] ?? '');
  const prefix = lowest.slice(0, 'item-'.length + KEY_DIGITS);
  return items.filter((name) => name.startsWith(prefix));
}

function firstOf(ranks: ReadonlyMap<string, number | null>): string | null {
  let first: { readonly name: string; readonly rank: number } | null = null;
  for (const [name, rank] of ranks) {
    if (rank === null || (first !== null && first.rank <= rank)) continue;
    first = { name, rank };
  }
  return first?.name ?? null;
}

/** A claimed item. No other consumer gets it unless it is released or the session is lost. */
export class Job<T> implements Omit<Holding, 'path'> {
  readonly data: T;
  /** Starts a transaction that requires the claim; see {@link Holding.multi}. */
  readonly multi: () => Multi;
  private readonly zk: Client;
  private readonly item: string;
  private readonly held: HeldNode;
  private isRemoved = false;
  private readonly removeOnce = singleFlight(() => this.remove());

  constructor(zk: Client, item: string, data: T, held: HeldNode) {
    this.zk = zk;
    this.item = item;
    this.data = data;
    this.held = held;
    this.multi = held.multi;
  }

  /** Fires when another consumer may take the item. */
  get signal(): AbortSignal {
    return this.held.signal;
  }

  /** Resolves when the signal fires, or the job is done or released. */
  get ended(): Promise<void> {
    return this.held.ended;
  }

  /** Whether the claim is certainly held now. Checks the clock. */
  get isHeld(): boolean {
    return this.held.isHeld;
  }

  /** Greater than that of every earlier claim of the item; see {@link Holding.fencingToken}. */
  get fencingToken(): number {
    return this.held.fencingToken;
  }

  /** Removes the item. Throws LockLostError if another consumer may have taken it. */
  done(options?: CallOptions): Promise<void> {
    return awaitCleanup(this.zk, 'done', this.item, this.removeOnce(), options);
  }

  private async remove(): Promise<void> {
    const { zk, item, held } = this;
    await held.releaseBy(async () => {
      try {
        const removal = zk.multi().delete(item).delete(held.path);
        await retryOnTransientError(zk, () => removal.commit(UNLIMITED), held.owner);
      } catch (error) {
        const isOver = error instanceof NoNodeError || error instanceof SessionExpiredError;
        if (!isOver) throw error;
        // If the item is gone, our earlier attempt or another consumer has completed it.
        if ((await retryOnConnectionLoss(() => zk.exists(item, UNLIMITED))) !== null) {
          throw new LockLostError(held.path, 'the session that claimed the item has ended');
        }
      }
      this.isRemoved = true;
    });
    if (!this.isRemoved) throw new LockLostError(held.path, 'the job was released');
  }

  toJSON(): object {
    const { item: path, data, fencingToken, isHeld } = this;
    return { path, data, fencingToken, isHeld };
  }

  static {
    inspectAsJson(Job);
  }

  /** Makes the item available again. Does nothing after `done`. */
  release(options?: CallOptions): Promise<void> {
    return this.held.release(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
