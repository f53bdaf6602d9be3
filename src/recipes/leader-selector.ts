import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/engine.ts';
import type { Background } from './background.ts';
import { candidacy, isAbortOf } from './candidacy.ts';
import { lineAt } from './contender.ts';
import { awaitCleanup } from './deadline.ts';
import type { Holding } from './grant.ts';
import { type LockOptions, MUTEX_NAMES } from './mutex.ts';
import { LOCK_KEYS, recipeOptions } from './options.ts';
import { type Participant, participantsOf } from './participants.ts';

/**
 * Runs a task on one of several processes at a time. Who is elected runs it, gives the leadership
 * up when it returns, and stands again at the end of the line. `data` is what others see of it.
 * Programs with Curator's LeaderSelector or kazoo's Election can stand on the same path.
 */
export class LeaderSelector {
  readonly path: string;
  private readonly zk: Client;
  private readonly candidacy: Background;

  /**
   * `task` has to return when the signal of the leadership fires: another may lead then, or `close`
   * waits for it. An error that it throws ends up where uncaught errors do, unless it is what the
   * signal has made of a call.
   */
  constructor(
    zk: Client,
    path: string,
    task: (leadership: Holding) => Promise<void>,
    options: LockOptions = {},
  ) {
    const { names = 'curator', ...node } = recipeOptions('LeaderSelector', options, LOCK_KEYS);
    if (typeof task !== 'function')
      throw new TypeError('LeaderSelector: `task` must be a function');
    this.zk = zk;
    this.path = path;
    const contest = lineAt(zk, path, MUTEX_NAMES[names], node);
    this.candidacy = candidacy(zk, contest, async (leadership) => {
      try {
        await task(leadership);
      } catch (error) {
        if (isAbortOf(leadership.signal, error)) return;
        queueMicrotask(() => {
          throw error;
        });
      }
    });
  }

  /** Resolves when it stands for election, and rejects if it can't. */
  async start(options?: CallOptions): Promise<this> {
    await this.candidacy.start(options);
    return this;
  }

  /** The leader first, then those that stand in line. */
  participants(options?: CallOptions): Promise<Participant[]> {
    return participantsOf(this.zk, this.path, MUTEX_NAMES.curator.rivals, options);
  }

  /** Gives up its place. If it leads, the signal fires and this waits until the task returns. */
  close(options?: CallOptions): Promise<void> {
    return awaitCleanup(this.zk, 'close', this.path, this.candidacy.close(), options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
