import { errorOf as asError } from '../../../common/base/error-of.ts';
import { childPath } from '../../../common/base/path.ts';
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
import { checkValue, Option } from '../../options.ts';
import type { CallOptions } from '../../session-driver.ts';
import { withOneDeadline } from '../../within.ts';
import type { OnNodeError } from '../caches/followed-map.ts';
import { cleanUp } from '../common/cleanup.ts';
import { codecOf, type RecipeCodec } from '../common/codecs.ts';
import { waitWithinLimits } from '../common/deadline.ts';
import { makeDirectory } from '../common/ephemeral.ts';
import { type AclOptions, recipeOptions } from '../common/options.ts';
import { retryAcrossSessions, retryOnConnectionLoss, UNLIMITED } from '../common/waiting.ts';
import { HeldNode } from '../locks/held-node.ts';
import type { Claim } from './claim.ts';
import { Consumer, type Wanted } from './consumer.ts';
import { ITEM, idPrefix, itemName } from './item-names.ts';
import { type Claimed, Delivery, Job } from './job.ts';
import { type QueueRunOptions, type Source, Worker } from './worker.ts';

export interface QueueOptions {
  /** The ACL of all the queue's znodes. Default: the client's. */
  readonly acl?: readonly AclEntry[] | undefined;
  /**
   * Called for an item that cannot be decoded. This consumer then skips it, and it stays in the
   * queue for one that can. By default `take` throws, once per item, and `run` reports it.
   */
  readonly onError?: OnNodeError | undefined;
}

/** Only an operator deletes a claim, so its holder may notice that this much later. */
const WATCH_AFTER_MS = 50;

type Kind<Q, T> = new (zk: Client, path: string, codec: Codec<T>, options: QueueOptions) => Q;

/** The base of all queues. Items are `items/item-KEY-NUMBER`, and the lowest is delivered first. */
export abstract class WorkQueue<T> {
  readonly path: string;
  protected readonly zk: Client;
  private readonly codec: RecipeCodec<T>;
  private readonly options: AclOptions;
  private readonly onError: OnNodeError | undefined;
  private readonly items: string;
  /** Skips the items that could not be decoded. */
  private readonly wanted: Wanted = { skipped: new Set(), delayMs: (key) => this.delayMs(key) };
  private readonly openAt: (path: string) => this;

  constructor(zk: Client, path: string, codec: Codec<T>, options: QueueOptions = {}) {
    const { onError, ...acl } = recipeOptions('Queue', options, ['onError', 'acl']);
    this.zk = zk;
    this.path = path;
    this.codec = codecOf('Queue', codec);
    this.options = acl;
    this.onError = onError;
    this.items = childPath(path, 'items');
    const OwnKind = new.target as unknown as Kind<this, T>;
    this.openAt = (other) => new OwnKind(zk, other, codec, { onError, ...acl });
  }

  /** The jobs that `run` has given up: a queue of the same kind, at `failed` below this one. */
  get failed(): this {
    return this.openAt(this.failedPath);
  }

  /**
   * Waits for an item and claims it, with no default timeout. The item stays in the queue until
   * `done`, so another consumer gets it if this process crashes. The client's `close` rejects a
   * call that waits, and waits for a job that is neither done nor released.
   */
  async take(options: CallOptions = {}): Promise<Job<T>> {
    return new Job(await this.deliver(options, this.onError ?? refuse));
  }

  /**
   * Runs `task` for each job, and completes the job when the task returns. If it throws, the job
   * goes behind the others, and after its last attempt to {@link failed}. Resolves when the client
   * closes or the signal fires, and the jobs in hand have ended.
   */
  async run(task: (job: Job<T>) => unknown, options: QueueRunOptions = {}): Promise<void> {
    const { zk, path, failedPath } = this;
    checkValue('Queue.run', 'task', task, Option.function);
    const keys = ['concurrency', 'attempts', 'onError', 'signal'] as const;
    const settings = recipeOptions('Queue.run', options, keys);
    const source: Source<T> = {
      zk,
      path,
      failedPath,
      take: (signal, onUndecodable) => this.deliver({ signal }, this.onError ?? onUndecodable),
      sendBehind: ({ claimed: { claim } }) => claim.sendBehind(this.keyOfRetry(claim.item.key)),
      moveToFailed: (delivery) => this.moveToFailed(delivery),
    };
    await new Worker(source, task, settings).run();
  }

  /** The number of items, including claimed ones. */
  async size(options?: CallOptions): Promise<number> {
    const limits = withOneDeadline(this.zk, options);
    const listing = await unless(this.zk.getChildrenUnlimited(this.items, limits), NoNodeError);
    return listing?.children.filter((name) => ITEM.test(name)).length ?? 0;
  }

  /** Items are ordered by key, then by age. */
  protected async putAt(
    key: number,
    data: T | Frozen<T>,
    options: CallOptions = {},
  ): Promise<void> {
    const name = itemName(idPrefix(key));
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

  /** The key that a failed item is ordered by. */
  protected keyOfRetry(key: number): number {
    return key;
  }

  private get failedPath(): string {
    return childPath(this.path, 'failed');
  }

  private deliver(options: CallOptions, onUndecodable: OnNodeError): Promise<Delivery<T>> {
    const { zk, path } = this;
    const wait = { operation: 'take', path, why: 'no item was available' };
    return waitWithinLimits(zk, options, wait, async (signal) => {
      const consumer = Consumer.of(zk, path, this.options);
      const unuse = consumer.use();
      // The session must outlast the call, which gives back a claim that `close` interrupts.
      const returned = zk.tasks.begin(path);
      try {
        for (;;) {
          const claim = await retryAcrossSessions(() => consumer.claim(this.wanted, signal));
          const claimed = await this.read(claim, onUndecodable, signal);
          if (claimed === null) continue;
          const { held } = claimed;
          if (held.isHeld) return new Delivery(zk, path, claimed, consumer.use());
          // It is lost on arrival, as after a pause of the process, but the session may survive.
          void cleanUp(zk, claim.path, () => held.releaseBy(() => claim.giveBack()));
        }
      } finally {
        unuse();
        returned();
      }
    });
  }

  /** Null, with the claim undone, if it is lost, or the item is gone or cannot be decoded. */
  private async read(
    claim: Claim,
    onUndecodable: OnNodeError,
    signal: AbortSignal,
  ): Promise<Claimed<T> | null> {
    const { zk } = this;
    const limits = { signal, ...UNLIMITED };
    let held: HeldNode | null = null;
    try {
      const [{ data: bytes, stat: item }, stat] = await Promise.all([
        retryOnConnectionLoss(() => zk.getData(claim.itemPath, limits)),
        claim.stat ?? retryOnConnectionLoss(() => zk.exists(claim.path, limits)),
      ]);
      const found = stat === null ? null : this.decode(claim, bytes, onUndecodable);
      if (stat === null || found === null) return null;
      held = new HeldNode(zk, { path: claim.path, stat }, WATCH_AFTER_MS);
      return { claim, held, value: found.value, bytes, created: item.czxid };
    } catch (error) {
      if (error instanceof NoNodeError || error instanceof SessionExpiredError) return null;
      throw error;
    } finally {
      if (held === null) claim.abandon();
    }
  }

  private decode(
    claim: Claim,
    bytes: Uint8Array,
    onUndecodable: OnNodeError,
  ): { readonly value: T } | null {
    try {
      // The task may modify what a codec returns, and a failed job must move unchanged.
      return { value: this.codec.decode(new Uint8Array(bytes)) };
    } catch (error) {
      this.wanted.skipped.add(claim.item.id);
      onUndecodable(asError(error), claim.itemPath);
      return null;
    }
  }

  private moveToFailed(delivery: Delivery<T>): Promise<void> {
    const { zk, options } = this;
    const { claim, bytes, created } = delivery.claimed;
    const directory = childPath(this.failedPath, 'items');
    const path = childPath(directory, itemName(idPrefix(claim.item.key)));
    return delivery.endBy(async () => {
      for (;;) {
        try {
          return await claim.remove(created, { path, bytes });
        } catch (error) {
          if (!(error instanceof NoNodeError)) throw error;
        }
        await makeDirectory(zk, directory, options);
      }
    });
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
