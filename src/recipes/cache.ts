import type { Client } from '../client/client.ts';
import { type As, type Decoded, decodeBytes } from '../client/data.ts';
import type { NodeData } from '../client/reply.ts';
import { FollowedMap, type OnNodeError } from './followed-map.ts';
import type { Reach } from './mirror.ts';
import { type AclOptions, recipeOptions } from './options.ts';

/** A cache creates no znodes, so `acl` has no effect on it. */
export interface CacheOptions<A extends As> extends AclOptions {
  /** What the data is, as for `getData`. A znode whose data is something else is left out. */
  readonly as?: A;
  /**
   * - `tree`, the default: the znode and all below it
   * - `children`: its children, without itself
   * - `node`: nothing but itself
   */
  readonly reach?: Reach;
  /** Told of a znode that is there and can't be read or decoded. */
  readonly onError?: OnNodeError;
}

/**
 * Data and stat of znodes by path, kept up with what is on the server, whether there are any yet or
 * not: of one znode, of its children, or of a tree. The stat is of the moment when the data was
 * written. `await using cache = await new Cache(zk, '/app', { as: 'json' }).start()`
 */
export class Cache<const A extends As = 'bytes'> extends FollowedMap<NodeData<Decoded<A>>> {
  constructor(zk: Client, path: string, options: CacheOptions<A> = {}) {
    const {
      as,
      reach = 'tree',
      onError,
    } = recipeOptions('Cache', options, ['as', 'reach', 'onError', 'acl']);
    const view = {
      reach,
      keyOf: (found: string) => (reach === 'children' && found === path ? null : found),
      valueOf: ({ data, stat }: NodeData<Uint8Array>) => ({
        data: decodeBytes(data, as) as Decoded<A>,
        stat,
      }),
    };
    super(zk, path, view, onError);
  }
}
