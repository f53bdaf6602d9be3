import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/engine.ts';
import { NodeExistsError, NoNodeError } from '../client/errors.ts';
import { withOneDeadline } from '../client/within.ts';
import { tooLate, withinLimits } from './deadline.ts';
import type { EphemeralOptions } from './ephemeral.ts';
import { NODE_KEYS, recipeOptions } from './options.ts';
import { acrossSessions, isSo, UNLIMITED } from './waiting.ts';

/**
 * Keeps everybody waiting from `set` until `remove`. It is a znode that is there, and outlives
 * whoever has set it. Curator calls it DistributedBarrier; kazoo's Barrier is the same.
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

  /** Nothing happens if it is set already. */
  async set(options: CallOptions = {}): Promise<void> {
    const { data = '', ...acl } = this.options;
    const limits = withOneDeadline(this.zk, options);
    const how = { parents: 'container', ...acl } as const;
    try {
      await acrossSessions(() => this.zk.createRecursive(this.path, data, { ...how, ...limits }));
    } catch (error) {
      if (!(error instanceof NodeExistsError)) throw error;
    }
  }

  /** All that wait go on. Nothing happens if it is not set. */
  async remove(options?: CallOptions): Promise<void> {
    const limits = withOneDeadline(this.zk, options);
    try {
      await acrossSessions(() => this.zk.delete(this.path, limits));
    } catch (error) {
      if (!(error instanceof NoNodeError)) throw error;
    }
  }

  /** Resolves when it is not set, by default however long that takes. */
  wait(options: CallOptions = {}): Promise<void> {
    const { zk, path } = this;
    const question = { path, ask: (how: CallOptions) => zk.exists(path, how) };
    return withinLimits(
      zk,
      options,
      () => tooLate(zk, 'wait', path, 'the barrier is still set'),
      async (signal) => {
        do {
          // Our server may not have heard yet of whoever has set it.
          await acrossSessions(() => zk.sync(path, { signal, ...UNLIMITED }));
        } while (!(await isSo(zk, question, (stat) => stat === null, signal)));
      },
    );
  }
}
