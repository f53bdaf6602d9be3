/** A queue's `run`: it takes jobs, runs the task for each, and ends the claim by the outcome. */

import { errorOf } from '../../../common/base/error-of.ts';
import { onAbort } from '../../../common/io/abort.ts';
import type { Client } from '../../client.ts';
import { ClosedError } from '../../errors.ts';
import { warnOf } from '../../warnings.ts';
import type { OnNodeError } from '../caches/followed-map.ts';
import { cleanUp } from '../common/cleanup.ts';
import { firstOf } from '../common/waiting.ts';
import { LockLostError } from '../locks/session-guard.ts';
import { isAbortOf, runTask, tell } from '../locks/task.ts';
import { type Delivery, Job } from './job.ts';

const PAUSE_MIN_MS = 1_000;
const PAUSE_MAX_MS = 30_000;

export interface QueueRunOptions {
  /** How many jobs run at once. Default: 1. */
  readonly concurrency?: number | undefined;
  /** After this many attempts, a job moves to the queue's `failed`. Default: 5. */
  readonly attempts?: number | undefined;
  /**
   * Called with an item's path for each failure, and when the item has moved to `failed`. Default:
   * a warning. The queue's `onError` is not called, because it may delete the item that it is given.
   */
  readonly onError?: OnNodeError | undefined;
  /** Ends `run` once the jobs in hand have ended. It does not fire their signals. */
  readonly signal?: AbortSignal | undefined;
}

/** What a worker needs of its queue. */
export interface Source<T> {
  readonly zk: Client;
  readonly path: string;
  readonly failedPath: string;
  take(signal: AbortSignal, onUndecodable: OnNodeError): Promise<Delivery<T>>;
  sendBehind(delivery: Delivery<T>): Promise<void>;
  moveToFailed(delivery: Delivery<T>): Promise<void>;
}

export class Worker<T> {
  private readonly zk: Client;
  private readonly source: Source<T>;
  private readonly task: (job: Job<T>) => unknown;
  private readonly options: QueueRunOptions;
  private readonly stopping = new AbortController();
  /** Ends the `take` calls when a pause begins or the worker stops. */
  private taking = new AbortController();
  private pausing: Promise<void> | null = null;
  private pauseMs = PAUSE_MIN_MS;

  constructor(source: Source<T>, task: (job: Job<T>) => unknown, options: QueueRunOptions) {
    this.zk = source.zk;
    this.source = source;
    this.task = task;
    this.options = options;
  }

  /** Resolves when the client has begun to close or the signal has fired, and no job is in hand. */
  async run(): Promise<void> {
    const { concurrency = 1, signal } = this.options;
    const stop = (): void => {
      this.stopping.abort();
      this.taking.abort();
    };
    if (signal?.aborted === true) return;
    const endings = [onAbort(signal, stop), this.zk.onClosing(stop)];
    try {
      await Promise.all(Array.from({ length: concurrency }, () => this.loop()));
    } finally {
      stop();
      for (const end of endings) end();
    }
  }

  private async loop(): Promise<void> {
    while (!this.stopping.signal.aborted) {
      if (this.pausing !== null) await this.pausing;
      else await this.takeAndRun(this.taking.signal);
    }
  }

  private async takeAndRun(signal: AbortSignal): Promise<void> {
    let delivery: Delivery<T>;
    try {
      delivery = await this.source.take(signal, (error, path) =>
        this.report(error, path, 'QUOLL_TASK_FAILED', `${path} cannot be decoded and is skipped`),
      );
    } catch (error) {
      if (signal.aborted) return;
      // The client has closed by itself, as after a refused login, so no retry can succeed.
      if (this.zk.state === 'closed' || error instanceof ClosedError) throw error;
      this.report(error, this.source.path, 'QUOLL_RETRYING', 'no job could be taken');
      return this.pause();
    }
    const { claim, held } = delivery.claimed;
    try {
      if (signal.aborted || !held.isHeld) await delivery.endBy(() => claim.giveBack());
      else await this.handle(delivery);
    } catch (error) {
      this.report(error, claim.itemPath, 'QUOLL_TASK_FAILED', 'a job may be delivered again');
      // A claim that stayed would keep the item from every consumer until the session ends.
      const sendBehind = (): Promise<void> => this.source.sendBehind(delivery);
      void cleanUp(this.zk, claim.path, () => delivery.endBy(sendBehind));
      if (!(error instanceof LockLostError)) await this.pause();
    }
  }

  private async handle(delivery: Delivery<T>): Promise<void> {
    const { zk, source } = this;
    const { attempts = 5, onError } = this.options;
    const { claim, held } = delivery.claimed;
    // Its last attempt has ended in a crash, which running it again could repeat.
    if (claim.attempt > attempts) return this.giveUp(delivery, claim.attempt - 1);
    const owner = { zk, path: source.path, onError };
    const task = (): unknown => this.task(new Job(delivery));
    const [outcome] = await Promise.allSettled([runTask(owner, held, task)]);
    const cause = outcome.status === 'rejected' ? { cause: outcome.reason } : null;
    // A task that has lost its job may have returned early, so the job is not complete.
    if (held.loss !== null && !delivery.isEnding) {
      throw new LockLostError(claim.path, held.loss, cause ?? {});
    }
    if (cause === null) {
      this.pauseMs = PAUSE_MIN_MS;
      return delivery.isEnding ? delivery.release() : delivery.done();
    }
    if (!isAbortOf(held.signal, cause.cause)) {
      this.report(cause.cause, claim.itemPath, 'QUOLL_TASK_FAILED', 'a job has failed');
    }
    if (zk.isClosing) return delivery.release();
    const paused = this.pause();
    if (claim.attempt >= attempts && !delivery.isEnding) {
      return this.giveUp(delivery, claim.attempt, cause);
    }
    // Idle workers would otherwise use up the job's attempts at once, one after another.
    await paused;
    await delivery.endBy(() => source.sendBehind(delivery));
  }

  private async giveUp(
    delivery: Delivery<T>,
    attempts: number,
    cause?: ErrorOptions,
  ): Promise<void> {
    const { itemPath } = delivery.claimed.claim;
    await this.source.moveToFailed(delivery);
    const problem = `${itemPath} has moved to ${this.source.failedPath} after ${attempts} attempts`;
    this.report(new Error(problem, cause), itemPath, 'QUOLL_TASK_FAILED', 'a job was given up');
  }

  /** Takes no job for a while. Jobs that fail meanwhile share the cause, and so the pause. */
  private pause(): Promise<void> {
    if (this.pausing !== null) return this.pausing;
    const over = new AbortController();
    const stopTimer = this.zk.clock.after(this.pauseMs, () => over.abort());
    this.pauseMs = Math.min(2 * this.pauseMs, PAUSE_MAX_MS);
    this.taking.abort();
    this.taking = new AbortController();
    this.pausing = firstOf([over.signal, this.stopping.signal]).then(() => {
      stopTimer();
      this.pausing = null;
    });
    return this.pausing;
  }

  private report(error: unknown, path: string, code: string, what: string): void {
    const { zk, source, options } = this;
    if (options.onError !== undefined) tell({ zk, path, onError: options.onError }, error);
    else {
      const key = `${code} ${source.path} ${what} ${errorOf(error).name}`;
      warnOf(zk, code, `${source.path}: ${what}: ${errorOf(error)}`, key);
    }
  }
}
