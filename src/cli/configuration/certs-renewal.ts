import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../common/base/attempt.ts';
import { commandText } from '../../common/base/command-text.ts';
import { decodeConfiguration } from '../../common/base/text-file.ts';
import { expiryOf } from '../../server/security/tls/key-store.ts';
import { matchesHost } from '../../server/security/tls/names.ts';
import { InvocationError } from '../exit-code.ts';

type Hosts = readonly string[];

/**
 * The host names of each certificate to renew, by the number of its file. A full list of servers
 * is positional, which is how a host is renamed. A shorter list is matched by name.
 */
export function serversToRenew(dir: string, servers: readonly Hosts[]): Map<number, Hosts> {
  // A key store may have been moved to its server, which leaves its .cfg file.
  const names = existsSync(dir) ? readdirSync(dir) : [];
  const numbers = new Set(
    names.flatMap((name) => /^server-(\d+)\.(pem|cfg)$/.exec(name)?.[1] ?? []).map(Number),
  );
  const count = Math.max(0, ...numbers);
  if (servers.length >= count) return byPosition(servers);
  const existing = [...numbers].flatMap((number) => {
    const certificate = readCertificate(join(dir, `server-${number}.pem`));
    return certificate === null ? [] : { number, certificate };
  });
  const chosen = new Map<number, Hosts>();
  for (const hosts of servers) {
    const matches = existing.filter(({ certificate }) =>
      hosts.every((host) => matchesHost(certificate, host)),
    );
    const [match] = matches;
    if (match === undefined || matches.length > 1) {
      const found = match === undefined ? 'no certificate' : 'more than one certificate';
      throw new InvocationError(
        `--host: ${found} in ${dir} names ${hosts.join(' and ')}; list all ${count} servers in their original order`,
      );
    }
    // Clients may rely on the names that the command line leaves out.
    const kept = alternativeHosts(match.certificate);
    chosen.set(match.number, kept.length > 0 ? kept : hosts);
  }
  return chosen;
}

export function byPosition(servers: readonly Hosts[]): Map<number, Hosts> {
  return new Map(servers.map((hosts, i) => [i + 1, hosts]));
}

/** One sentence for each server and client in `dir` whose key store is not among `renewed`. */
export function skippedByRenewal(dir: string, renewed: ReadonlySet<string>): string[] {
  // A key store may have been moved to its user, which leaves its settings.
  const names = readdirSync(dir).flatMap(
    (file) => /^(server-\d+|client-.+)\.(pem|cfg|properties)$/.exec(file)?.[1] ?? [],
  );
  return [...new Set(names)].sort().flatMap((name) => {
    const path = join(dir, `${name}.pem`);
    if (renewed.has(path)) return [];
    const certificate = readCertificate(path);
    const hosts = certificate === null ? [] : alternativeHosts(certificate);
    const fix = name.startsWith('client-')
      ? `add ${commandText`--client ${name.slice('client-'.length)}`}`
      : 'list all servers with --host, in their original order';
    const owner = hosts.length > 0 ? ` (${hosts.join(',')})` : '';
    return `${path}${owner} was not renewed, and ${expiryText(certificate)}; to renew it, ${fix}`;
  });
}

function expiryText(certificate: X509Certificate | null): string {
  if (certificate === null) return 'its expiry is unknown because the file is missing or invalid';
  const atMs = expiryOf(certificate);
  return `${atMs < Date.now() ? 'expired' : 'expires'} on ${new Date(atMs).toISOString().slice(0, 10)}`;
}

/** Null if the file is missing or invalid, so that it matches no name. */
function readCertificate(path: string): X509Certificate | null {
  return attempt(() => new X509Certificate(decodeConfiguration(readFileSync(path))));
}

function alternativeHosts({ subjectAltName = '' }: X509Certificate): string[] {
  return subjectAltName
    .split(', ')
    .flatMap((entry) => /^(?:DNS|IP Address):(.+)$/.exec(entry)?.[1] ?? []);
}
