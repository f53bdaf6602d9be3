import { Op } from '../common/protocol/constants.ts';
import { isByteStream, type Sendable } from './byte-stream.ts';
import { Call } from './core/call.ts';
import { type As, encodeData } from './data.ts';
import { NoAuthError, NodeExistsError, unless } from './errors.ts';
import type { KeeperExtensions } from './extensions.ts';
import { newCreate } from './node-options.ts';
import type { CreateOptions, Operations } from './operations.ts';
import type { CallOptions } from './options.ts';
import { nothing } from './reply.ts';

/** `limits` is the deadline for all requests together. */
export async function createIfAbsent<A extends As>(
  zk: Operations,
  extensions: KeeperExtensions,
  path: string,
  data: Sendable<A> | undefined,
  options: CreateOptions<A>,
  limits: CallOptions,
): Promise<void> {
  try {
    await sendCreate(zk, extensions, path, data, options);
  } catch (error) {
    if (!(await failedOnExisting(zk, path, error, limits))) throw error;
  }
}

/**
 * Whether the znode of a failed create exists. Servers check the parent's ACL first, so they answer
 * NoAuth for an existing znode too. A refusal of `exists` proves nothing, because a tenant policy
 * also refuses that for missing znodes.
 */
export async function failedOnExisting(
  zk: Operations,
  path: string,
  error: unknown,
  limits: CallOptions | undefined,
): Promise<boolean> {
  if (!(error instanceof NoAuthError)) return error instanceof NodeExistsError;
  return (await unless(zk.exists(path, limits), NoAuthError)) !== null;
}

/**
 * Never waits for discovery, so that it keeps its place among the client's calls. A plain create
 * has the same effect on the tree, but the server counts and audits it as a failure, and this
 * function then throws NodeExistsError.
 */
export async function sendCreate<A extends As>(
  zk: Operations,
  extensions: KeeperExtensions,
  path: string,
  data: Sendable<A> | undefined,
  options: CreateOptions<A>,
): Promise<void> {
  const fitsExtension = options.ttlMs === undefined && !isByteStream(data, options.as);
  if (fitsExtension && extensions.has('createIfNotExists')) {
    const { acl, argument } = newCreate(path, options, false, zk.defaultAcl);
    const call = new Call(Op.createIfNotExists, path, nothing);
    call.acl = acl;
    call.argument = argument;
    call.data = encodeData(data, options.as);
    return extensions.send(call, options);
  }
  await zk.create(path, data, options);
}
