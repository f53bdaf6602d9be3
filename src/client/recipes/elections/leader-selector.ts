import type { Client } from '../../client.ts';
import { inspectAsJson } from '../../inspect.ts';
import type { CallOptions } from '../../session-driver.ts';
import type { OnNodeError } from '../caches/followed-map.ts';
import type { BackgroundLoop } from '../common/background.ts';
import { awaitCleanup } from '../common/deadline.ts';
import { LOCK_KEYS, recipeOptions } from '../common/options.ts';
import { contenderQueueAt } from '../locks/contender-queue.ts';
import type { Holding } from '../locks/held-node.ts';
import { type LockOptions, MUTEX_NAMES } from '../locks/mutex.ts';
import { type Participant, participantsOf } from '../locks/participants.ts';
import { runInBackground, tell } from '../locks/task.ts';
import { candidacy } from './candidacy.ts';

export interface LeaderSelectorOptions extends LockOptions {
  /**
   * Called when the task throws or ignores its signal, or the selector cannot rejoin the election.
   * Without it, an error of the task's own code is uncaught unless the signal has fired, and other
   * failures cause a warning.
   */
  readonly onError?: OnNodeError | undefined;
}

/**
 * Runs a task in one process at a time. The leader runs it, steps down when it returns, and queues
 * again. `data` identifies the candidate. Curator's LeaderSelector and kazoo's Election can share
 * the path.
 */
export class LeaderSelector {
  readonly path: string;
  private readonly zk: Client;
  private readonly candidacy: BackgroundLoop;

  /**
   * `task` must return when the leadership's signal fires, because another process may lead or
   * `close` is waiting. After an error, the selector steps down and rejoins a second later.
   */
  constructor(
    zk: Client,
    path: string,
    task: (leadership: Holding) => Promise<void>,
    options: LeaderSelectorOptions = {},
  ) {
    const checked = recipeOptions('LeaderSelector', options, [...LOCK_KEYS, 'onError']);
    const { names = 'curator', onError, ...node } = checked;
    if (typeof task !== 'function')
      throw new TypeError('LeaderSelector: `task` must be a function');
    this.zk = zk;
    this.path = path;
    const contest = contenderQueueAt(zk, path, MUTEX_NAMES[names], node);
    const owner = { zk, path, onError };
    const report = onError && ((error: unknown): void => tell(owner, error));
    const lead = (leadership: Holding): Promise<boolean> =>
      runInBackground(owner, leadership, task);
    this.candidacy = candidacy(zk, contest, lead, { report });
  }

  /** Resolves when the selector has joined the election, and rejects if it cannot. */
  async start(options?: CallOptions): Promise<this> {
    await this.candidacy.start(options);
    return this;
  }

  /** The leader, then the waiting candidates in order. */
  participants(options?: CallOptions): Promise<Participant[]> {
    return participantsOf(this.zk, this.path, MUTEX_NAMES.curator.rivals, options);
  }

  /** Leaves the election. If it leads, the signal fires and this waits for the task to return. */
  close(options?: CallOptions): Promise<void> {
    return awaitCleanup(this.zk, 'close', this.path, this.candidacy.close(), options);
  }

  toJSON(): object {
    return { path: this.path, state: this.candidacy.state };
  }

  static {
    inspectAsJson(LeaderSelector);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
