import type { Client } from '../../client/client.ts';
import type { ClientOptions } from '../../client/open.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { readFile } from '../../common/io/node/process/machine.ts';
import { adviceIfDeleted } from '../../server/health/lost-directory-advice.ts';
import {
  type LocalAccess,
  localAccessPath,
  parseLocalAccess,
} from '../../server/runtime/local-access.ts';
import { InvocationError } from '../exit-code.ts';
import { connectOnce } from './connect-once.ts';
import { type ConnectionSettings, loadConnection } from './load.ts';
import type { ConnectionArguments } from './options.ts';
import { addressesOf } from './server-address.ts';

export interface TargetArguments extends ConnectionArguments {
  /** A connect string; undefined: the one of `dataDir`. */
  readonly server?: string | undefined;
  /** Of a server that runs on this machine. Read access to it authorizes the command. */
  readonly dataDir?: string | undefined;
}

/** Where a privileged command connects, and with which credentials. */
export interface Target extends ConnectionSettings {
  /** It may list several addresses. A command about one server takes the first. */
  readonly server: string;
  /** The local-access token. Only one server accepts it, so `server` is then one address. */
  readonly token: string | null;
}

/** The server is stopped, or belongs to another user. */
export class NoLocalAccessError extends InvocationError {}

export async function loadTarget(args: TargetArguments): Promise<Target> {
  return resolveTarget(args, await loadConnection(args));
}

export function resolveTarget(
  { server, dataDir }: TargetArguments,
  connection: ConnectionSettings,
): Target {
  if (dataDir !== undefined) {
    const local = readLocalAccess(dataDir);
    const token = connection.authentication.auth?.length ? null : local.token;
    const address = server === undefined ? local.server : (addressesOf(server)[0] as string);
    return { ...connection, server: address, token };
  }
  // Only without dataDir: the local token must not go to a server that the user did not name.
  const remote = addressesOf(server);
  if (remote.length > 0) return { ...connection, server: remote.join(','), token: null };
  throw new InvocationError(
    'no server given: pass --config ZOO.CFG or --data-dir DIR of a server that runs on this machine, or --server host:port',
  );
}

/** Runs `use` in a new session that has logged in with the target's credentials. */
export async function withSession<T>(
  target: Target,
  options: ClientOptions,
  use: (zk: Client) => Promise<T>,
): Promise<T> {
  const zk = await connectOnce(target.server, target, options);
  try {
    if (target.token !== null) await zk.addAuth('local', target.token);
    return await use(zk);
  } finally {
    await zk.close();
  }
}

function readLocalAccess(dataDir: string): LocalAccess {
  const path = localAccessPath(dataDir);
  let text: string;
  try {
    text = readFile(path);
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    const advice = isMissing ? `. ${adviceIfDeleted('quoll status --server HOST:PORT')}` : '';
    throw new NoLocalAccessError(
      `cannot read ${path}: ${errorOf(error).message}. The file exists only while the server runs, and only the server's user can read it${advice}`,
    );
  }
  const access = parseLocalAccess(text);
  if (access === null)
    throw new NoLocalAccessError(`${path} is malformed; restart the server to recreate it`);
  return access;
}
