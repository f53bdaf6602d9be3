import { Dialer } from '../../io/node/dialer.ts';
import { readFile } from '../../io/node/machine.ts';
import { type Authentication, loadAuthentication } from './authentication.ts';
import type { ConnectionArguments, Environment } from './options.ts';
import { loadTls } from './tls.ts';

/** How a command reaches servers: pass it to `connectOnce`, or its network to `askWord`. */
export interface Connection {
  readonly network: Pick<Dialer, 'connect'>;
  readonly authentication: Authentication;
}

/** Reads the files and variables that the connection options name. */
export async function loadConnection(
  args: ConnectionArguments,
  env: Environment = process.env,
): Promise<Connection> {
  const authentication = loadAuthentication(args, env, readFile);
  return { network: new Dialer(await loadTls(args, env)), authentication };
}
