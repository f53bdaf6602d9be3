import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/engine.ts';
import { NoNodeError } from '../client/errors.ts';
import { withOneDeadline } from '../client/within.ts';
import { childPath } from './paths.ts';

/** One of those that stand in a line: the first holds what the others wait for. */
export interface Participant {
  readonly path: string;
  /** What it says of itself. */
  readonly data: string;
  /** What its grant has, or will have. */
  readonly fencingToken: number;
}

/** Whoever has such a name, in the order in which they came. Not of one moment. */
export async function participantsOf(
  zk: Client,
  directory: string,
  names: RegExp,
  options?: CallOptions,
): Promise<Participant[]> {
  const limits = withOneDeadline(zk, options);
  const children = await zk.getChildren(directory, limits).catch(missing([]));
  const found = children
    .filter((name) => names.test(name))
    .map(async (name) => {
      const path = childPath(directory, name);
      const read = await zk.getData(path, { ...limits, as: 'string' }).catch(missing(null));
      return read === null ? [] : [{ path, data: read.data, fencingToken: read.stat.czxid }];
    });
  return (await Promise.all(found)).flat().sort((a, b) => a.fencingToken - b.fencingToken);
}

function missing<T>(instead: T): (error: unknown) => T {
  return (error) => {
    if (error instanceof NoNodeError) return instead;
    throw error;
  };
}
