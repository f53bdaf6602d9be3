import type { Client } from '../client/client.ts';
import type { Encodable } from '../client/data.ts';
import type { CallOptions } from '../client/engine.ts';
import {
  ClosedError,
  ConnectionLossError,
  NodeExistsError,
  NoNodeError,
} from '../client/errors.ts';
import type { AclEntry, CreatedNode } from '../client/reply.ts';
import { childPath } from './paths.ts';
import { insistently, persistently, UNLIMITED } from './waiting.ts';

export interface EphemeralOptions {
  /** What the znode says of its owner to people and to other clients. */
  readonly data?: Encodable<'bytes'>;
  /** Of the znode, and of parents that have to be made. Default: the client's ACL. */
  readonly acl?: readonly AclEntry[];
}

/**
 * Creates a sequential ephemeral znode `directory/nameN`, exactly once, though connections break:
 * a create whose answer is lost may have been carried out, and a second one would take a second
 * place in the line, in front of which its owner waits for ever. So the name has to hold an id that
 * nobody else has (`zk.newId()`; Curator calls it protection), and after a loss the znode is looked
 * for. The look is conclusive: a server that still has the request can't pass it on any more, since
 * the session has moved, and `sync` brings ours up to the leader.
 *
 * Nothing new is sent once the signal has fired; what has been sent is still waited for.
 */
export async function createOnce(
  zk: Client,
  directory: string,
  name: string,
  options: EphemeralOptions,
  signal: AbortSignal,
): Promise<CreatedNode> {
  const { data } = options;
  const acl = options.acl === undefined ? {} : { acl: options.acl };
  const path = childPath(directory, name);
  for (;;) {
    signal.throwIfAborted();
    try {
      const how = { mode: 'ephemeral', sequential: true, ...acl, ...UNLIMITED } as const;
      return await zk.createWithStat(path, data, how);
    } catch (error) {
      if (error instanceof NoNodeError) await makeDirectory(zk, directory, acl);
      else if (!(error instanceof ConnectionLossError)) throw error;
      else if (error.isOutcomeUnknown) {
        const found = await insistently(zk, () => find(zk, directory, name));
        if (found !== null) return found;
      }
    }
  }
}

/** The znode of this session whose name begins so. */
async function find(zk: Client, directory: string, name: string): Promise<CreatedNode | null> {
  try {
    await zk.sync(directory, UNLIMITED);
    const names = await zk.getChildren(directory, UNLIMITED);
    const found = names.find((one) => one.startsWith(name));
    if (found === undefined) return null;
    const path = childPath(directory, found);
    const stat = await zk.exists(path, UNLIMITED);
    return stat?.ephemeralOwner === zk.sessionId ? { path, stat } : null;
  } catch (error) {
    if (error instanceof NoNodeError) return null;
    throw error;
  }
}

/** Behind the scenes: deletes what `createOnce` makes, for somebody who does not want it any more. */
export function discard(zk: Client, creation: Promise<CreatedNode>): void {
  creation.then((created) => removeEphemeral(zk, created)).catch(() => {});
}

/** Creates containers by default, as Curator does: the server removes them once they are empty. */
export async function makeDirectory(
  zk: Client,
  directory: string,
  options: Pick<EphemeralOptions, 'acl'> & CallOptions = {},
  mode: 'container' | 'persistent' = 'container',
): Promise<void> {
  const how = { mode, parents: mode, ...UNLIMITED, ...options };
  try {
    await persistently(() => zk.createRecursive(directory, '', how));
  } catch (error) {
    if (!(error instanceof NodeExistsError)) throw error;
  }
}

/**
 * Deletes an ephemeral znode that this client has made, however many connections that takes, and
 * however long the server has no room for it: others may wait for that. Resolves when it is gone,
 * or goes by itself because its session is over.
 */
export function removeEphemeral(zk: Client, { path, stat }: CreatedNode): Promise<void> {
  return untilGone(zk, stat.ephemeralOwner, () => zk.delete(path, UNLIMITED));
}

/** As {@link removeEphemeral}, with another way to delete it, which may be taken several times. */
export async function untilGone(
  zk: Client,
  owner: bigint,
  remove: () => Promise<void>,
): Promise<void> {
  try {
    await insistently(zk, remove, owner);
  } catch (error) {
    // Once its session is over it goes whatever we are told, as by who may not delete it any more.
    const isGone = error instanceof NoNodeError || zk.sessionId !== owner;
    if (!isGone && !(error instanceof ClosedError)) throw error;
  }
}
