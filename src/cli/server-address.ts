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
