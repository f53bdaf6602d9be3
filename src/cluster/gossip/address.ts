import type { Peer } from '../../io/network.ts';

const HOST_CHARS_MAX = 255;

/** Formats an address as `host:port`, with an IPv6 address in brackets. */
export function addressText({ host, port }: Peer): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Parses an untrusted `host:port`. Returns null if it is invalid. */
export function parseAddress(text: string): Peer | null {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^:[\]\s]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2] ?? '';
  const port = Number(match?.[3] ?? 0);
  if (host === '' || host.length > HOST_CHARS_MAX || port < 1 || port > 65_535) return null;
  return { host, port };
}
