const BYTE_UNITS = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'];

export function bracketed(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

/** Formats an address as `host:port`, with an IPv6 address in brackets. */
export function addressText({ host, port }: { host: string; port: number }): string {
  return `${bracketed(host)}:${port}`;
}

/** A session id or digest as ZooKeeper prints it: hexadecimal, without leading zeros. */
export function longText(high: number, low: number): string {
  const lower = (low >>> 0).toString(16);
  return high === 0 ? `0x${lower}` : `0x${(high >>> 0).toString(16)}${lower.padStart(8, '0')}`;
}

/** A size for people, such as `1.5 MiB` or `256 MiB`. */
export function bytesText(bytes: number): string {
  if (bytes === 1) return '1 byte';
  let value = bytes;
  let power = 0;
  for (; Math.round(value) >= 1024 && power < BYTE_UNITS.length - 1; power++) value /= 1024;
  return `${Number(value.toFixed(value < 100 ? 1 : 0))} ${BYTE_UNITS[power]}`;
}
