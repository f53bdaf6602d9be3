import type { Peer } from '../../../common/io/network.ts';

const HOST_CHARS_MAX = 255;

/** Parses an untrusted `host:port`. Returns null if it is invalid. */
export function parseAddress(text: string): Peer | null {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^:[\]\s]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2] ?? '';
  const port = Number(match?.[3] ?? 0);
  if (host === '' || host.length > HOST_CHARS_MAX || port < 1 || port > 65_535) return null;
  return { host, port };
}
