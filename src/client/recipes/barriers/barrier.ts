import type { Client } from '../../client.ts';
import { NodeExistsError, NoNodeError, unless } from '../../errors.ts';
import type { CallOptions } from '../../session-driver.ts';
import { withOneDeadline } from '../../within.ts';
import { waitWithinLimits } from '../common/deadline.ts';
import type { EphemeralOptions } from '../common/ephemeral.ts';
import { NODE_KEYS, recipeOptions } from '../common/options.ts';
import { checkOrAwaitChange, retryAcrossSessions, UNLIMITED } from '../common/waiting.ts';

/**
 * Blocks all waiters from `set` until `remove`. The barrier is a persistent znode, so it outlives
 * the client that set it. Curator's DistributedBarrier and kazoo's Barrier have the same layout.
 */
export class Barrier {
  readonly path: string;
  private readonly zk: Client;
  private readonly options: EphemeralOptions;

  constructor(zk: Client, path: string, options: EphemeralOptions = {}) {
    this.zk = zk;
    this.path = path;
    this.options = recipeOptions('Barrier', options, NODE_KEYS);
  }

  /** Does nothing if the barrier is already set. */
  async set(options: CallOptions = {}): Promise<void> {
    const { data = '', ...acl } = this.options;
    const limits = withOneDeadline(this.zk, options);
    const how = { parents: 'container', ...acl } as const;
    const create = (): Promise<string> =>
      this.zk.createRecursive(this.path, data, { ...how, ...limits });
    await unless(retryAcrossSessions(create), NodeExistsError);
  }

  /** Releases all waiters. Does nothing if the barrier is not set. */
  async remove(options?: CallOptions): Promise<void> {
    const limits = withOneDeadline(this.zk, options);
    const remove = (): Promise<void> => this.zk.delete(this.path, limits);
    await unless(retryAcrossSessions(remove), NoNodeError);
  }

  /** Resolves when the barrier is not set. There is no default timeout. */
  wait(options: CallOptions = {}): Promise<void> {
    const { zk, path } = this;
    const question = { path, ask: (how: CallOptions) => zk.exists(path, how) };
    return waitWithinLimits(
      zk,
      options,
      { operation: 'wait', path, why: 'the barrier is still set', outlastsClose: true },
      async (signal) => {
        do {
          // Our server may not have applied the write that set the barrier yet.
          await retryAcrossSessions(() => zk.sync(path, { signal, ...UNLIMITED }));
        } while (!(await checkOrAwaitChange(zk, question, (stat) => stat === null, signal)));
      },
    );
  }
}
