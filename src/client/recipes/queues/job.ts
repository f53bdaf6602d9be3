import { onAbort } from '../../../common/io/abort.ts';
import type { Client } from '../../client.ts';
import { inspectAsJson } from '../../inspect.ts';
import type { Multi } from '../../multi.ts';
import type { CallOptions } from '../../session-driver.ts';
import { awaitCleanup } from '../common/deadline.ts';
import { singleFlight } from '../common/single-flight.ts';
import type { HeldNode, Holding } from '../locks/held-node.ts';
import { LockLostError } from '../locks/session-guard.ts';
import type { Claim } from './claim.ts';

/** A claim whose item has been read. */
export interface Claimed<T> {
  readonly claim: Claim;
  readonly held: HeldNode;
  readonly value: T;
  readonly bytes: Uint8Array;
  /** The item's czxid. */
  readonly created: number;
}

/** The life of a job. The client's `close` waits for it, as for a task. */
export class Delivery<T> {
  readonly zk: Client;
  readonly claimed: Claimed<T>;
  /** Whether something has begun to end the claim. */
  isEnding = false;
  private isRemoved = false;
  private readonly endings: (() => void)[];

  /** `onEnd` is called once, when the job is no longer in hand. */
  constructor(zk: Client, queue: string, claimed: Claimed<T>, onEnd: () => void) {
    const { claim, held } = claimed;
    this.zk = zk;
    this.claimed = claimed;
    const finishIfLost = (): void => {
      if (held.loss !== null) this.finish();
    };
    this.endings = [
      onEnd,
      zk.tasks.begin(queue, () => claim.refundBeforeClose()),
      onAbort(held.signal, finishIfLost),
      // After `close` has fired the signal, only this tells of a loss.
      zk.onState(finishIfLost),
    ];
  }

  readonly done: () => Promise<void> = singleFlight(async () => {
    const { claim, created } = this.claimed;
    await this.endBy(async () => {
      await claim.remove(created);
      this.isRemoved = true;
    });
    if (!this.isRemoved) throw new LockLostError(claim.path, 'the job was released');
  });

  release(): Promise<void> {
    const { claim } = this.claimed;
    return this.endBy(() => (this.zk.isClosing ? claim.giveBack() : claim.release()));
  }

  /** Ends the claim, unless something else has ended it or is doing so. */
  endBy(end: () => Promise<void>): Promise<void> {
    this.isEnding = true;
    return this.claimed.held.releaseBy(() => end().finally(() => this.finish()));
  }

  private finish(): void {
    for (const end of this.endings.splice(0)) end();
  }
}

/** A claimed item. No other consumer gets it unless it is released or the session is lost. */
export class Job<T> implements Omit<Holding, 'path'> {
  readonly data: T;
  /**
   * The number of this delivery, from 1. Earlier ones count if they failed, were released or ended
   * in a crash, but not if a closing client gave them back.
   */
  readonly attempt: number;
  /** Starts a transaction that requires the claim; see {@link Holding.multi}. */
  readonly multi: () => Multi;
  readonly #delivery: Delivery<T>;
  readonly #held: HeldNode;
  readonly #item: string;

  /** @internal */
  constructor(delivery: Delivery<T>) {
    const { claim, held, value } = delivery.claimed;
    this.#delivery = delivery;
    this.#held = held;
    this.#item = claim.itemPath;
    this.data = value;
    this.attempt = claim.attempt;
    this.multi = held.multi;
  }

  /**
   * Fires when another consumer may take the item, and when the client begins to close. A task of
   * `run` that stops early must throw, because returning completes the job.
   */
  get signal(): AbortSignal {
    return this.#held.signal;
  }

  /** Resolves when the signal fires, or the job is done or released. */
  get ended(): Promise<void> {
    return this.#held.ended;
  }

  /** Whether the claim is certainly held now. Checks the clock. */
  get isHeld(): boolean {
    return this.#held.isHeld;
  }

  /** Greater than that of every earlier claim of the item; see {@link Holding.fencingToken}. */
  get fencingToken(): number {
    return this.#held.fencingToken;
  }

  /**
   * Removes the item. Throws LockLostError if the job was lost or released. If the session ends
   * while the reply is missing, throws SessionExpiredError with `isOutcomeUnknown`.
   */
  done(options?: CallOptions): Promise<void> {
    return awaitCleanup(this.#delivery.zk, 'done', this.#item, this.#delivery.done(), options);
  }

  /** Makes the item available again, in its old place. Does nothing after `done`. */
  release(options?: CallOptions): Promise<void> {
    const released = this.#delivery.release();
    return awaitCleanup(this.#delivery.zk, 'release', this.#held.path, released, options);
  }

  toJSON(): object {
    const { data, attempt, fencingToken, isHeld } = this;
    return { path: this.#item, data, attempt, fencingToken, isHeld };
  }

  static {
    inspectAsJson(Job);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
