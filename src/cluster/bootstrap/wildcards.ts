import type { NamedServer } from '../../protocol/ensemble-text.ts';
import {
  hasWildcard,
  parseServerLine,
  printServerLine,
  type ServerLine,
  withHost,
} from '../../protocol/server-line.ts';

/** Compares two bootstrap texts. A server's own line may have 0.0.0.0, which matches any host. */
export function sameBootstrapText(a: string, b: string): boolean {
  const [ours, theirs] = [a.split('\n'), b.split('\n')];
  return ours.length === theirs.length && ours.every((row, i) => sameRow(row, theirs[i] ?? ''));
}

/** Replaces wildcard hosts by the hosts that the peers' bootstrap texts have for these servers. */
export function resolveWildcards(
  servers: readonly NamedServer[],
  texts: readonly string[],
): NamedServer[] {
  const rows = texts.flatMap((text) => text.split('\n')).flatMap((row) => parseRow(row) ?? []);
  return servers.map((server) => {
    const named = rows.find((row) => row.id === server.id && !hasWildcard(row));
    return named === undefined ? server : withHostOf(server, named);
  });
}

function sameRow(a: string, b: string): boolean {
  const [x, y] = [parseRow(a), parseRow(b)];
  if (x === null || y === null) return a === b;
  return x.id === y.id && printServerLine(withHostOf(x, y)) === printServerLine(withHostOf(y, x));
}

function withHostOf<T extends ServerLine>(line: T, other: ServerLine): T {
  const host = other.addresses[0]?.host;
  return host === undefined ? line : withHost(line, host);
}

function parseRow(row: string): (ServerLine & { readonly id: number }) | null {
  const [, id, value = ''] = /^server\.(\d+)=(.*)$/.exec(row) ?? [];
  const line = parseServerLine(value);
  return typeof line === 'string' ? null : { ...line, id: Number(id) };
}
