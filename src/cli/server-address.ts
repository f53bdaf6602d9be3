import { errorOf } from '../base/error-of.ts';
import { parseConnectString } from '../client/connect-string.ts';
import { addressText } from '../cluster/gossip/address.ts';
import { InvocationError } from './exit-code.ts';

/** Parses the value of `--server`. */
export function parseServer(text: string): { host: string; port: number } {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3] ?? 0);
  if (match === null || port < 1 || port > 65_535) {
    throw new InvocationError('--server must be host:port, such as 127.0.0.1:2181');
  }
  return { host: match[1] ?? match[2] ?? '', port };
}

/** The first server in QUOLL_SERVER, for the commands that contact only one. */
export function environmentServer(): string | undefined {
  const { QUOLL_SERVER } = process.env;
  if (QUOLL_SERVER === undefined || QUOLL_SERVER === '') return undefined;
  try {
    return parseConnectString(QUOLL_SERVER).hosts.map(addressText)[0];
  } catch (error) {
    throw new InvocationError(`QUOLL_SERVER is invalid: ${errorOf(error).message}`);
  }
}
