import { Err, Op } from '../protocol/constants.ts';
import { isByteStream, type Sendable } from './byte-stream.ts';
import { Call } from './core/call.ts';
import { type As, encodeData } from './data.ts';
import { errorOf, NodeExistsError } from './errors.ts';
import type { KeeperExtensions } from './extensions.ts';
import { newCreate } from './node-options.ts';
import type { CreateOptions, Operations } from './operations.ts';
import { nothing } from './reply.ts';

/**
 * Never waits for discovery, so that it keeps its place among the client's calls. A plain create
 * has the same effect on the tree, but the server counts and audits it as a failure.
 */
export async function createIfAbsent<A extends As>(
  zk: Operations,
  extensions: KeeperExtensions,
  path: string,
  data: Sendable<A> | undefined,
  options: CreateOptions<A>,
): Promise<void> {
  if (options.sequential === true) {
    const note = 'a sequential znode is always new; use create';
    throw errorOf({ code: Err.badArguments, operation: 'createIfAbsent', path, note });
  }
  const fitsExtension = options.ttlMs === undefined && !isByteStream(data, options.as);
  if (fitsExtension && extensions.has('createIfNotExists')) {
    const { acl, argument } = newCreate(path, options, false, zk.defaultAcl);
    const call = new Call(Op.createIfNotExists, path, nothing);
    call.acl = acl;
    call.argument = argument;
    call.data = encodeData(data, options.as);
    return extensions.send(call, options);
  }
  try {
    await zk.create(path, data, options);
  } catch (error) {
    if (!(error instanceof NodeExistsError)) throw error;
  }
}
