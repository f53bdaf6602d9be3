import { isUtf8 } from 'node:buffer';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import type { Stream } from '../../../common/io/network.ts';
import { isLoopbackHost, isWildcardHost } from '../../../common/protocol/server-line.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { HttpError } from './errors.ts';
import type { HttpHost } from './host.ts';
import type { Principal } from './session.ts';

const PROXY_ADVICE =
  'a proxy must forward the Host header unchanged (nginx: proxy_set_header Host $http_host)';

/** Prevents DNS rebinding: a foreign site can point its own name at this server. */
export function checkHost(request: Request, { http, ensemble }: ServerConfig): void {
  const name = new URL(request.url).hostname.replace(/^\[|\]$|\.$/g, '');
  if (name === 'localhost' || isIP(name) !== 0) return;
  const members = ensemble?.servers.flatMap(({ addresses }) => addresses) ?? [];
  const own = [hostname(), http.admin?.host, ...members.map(({ host }) => host)];
  if (own.some((host) => host?.toLowerCase() === name)) return;
  const matches = (pattern: string): boolean =>
    pattern.startsWith('*.') ? name.endsWith(pattern.slice(1)) : name === pattern;
  if (http.admin?.allowedHosts.some(matches)) return;
  throw new HttpError(
    403,
    'badHost',
    `unknown host ${name}; add it to quoll.http.allowedHosts; ${PROXY_ADVICE}`,
  );
}

/** Rejects requests that a page of another origin makes. */
export function checkOrigin({ headers }: Request): void {
  const origin = headers.get('origin');
  const site = headers.get('sec-fetch-site') ?? 'none';
  // The scheme is ignored because a proxy may terminate TLS.
  const isOwn = origin === null || origin.replace(/^https?:\/\//, '') === headers.get('host');
  if (isOwn && (site === 'none' || site === 'same-origin')) return;
  const cause = isOwn ? '' : `: Origin differs from Host; ${PROXY_ADVICE}`;
  throw new HttpError(403, 'badOrigin', `cross-origin requests are not allowed${cause}`);
}

/** Throws if the client port would not have accepted this caller's transport. */
export function principalOf(request: Request, stream: Stream, host: HttpHost): Principal {
  const { config, status } = host;
  const { credentials, remoteAddress: address } = stream;
  const { clientTls, http } = config;
  const isTrusted = clientTls !== null && http.admin?.tls?.identifiesClients === true;
  const subject = isTrusted ? credentials?.subject : undefined;
  if (status.isPlaintextClosed() || !reachesPlaintextPort(address, config)) {
    if (config.isSecurePortClosed) {
      throw new HttpError(
        403,
        'tlsRequired',
        'the client port requires TLS from this address, and the server has no ssl.keyStore.location',
      );
    }
    if (credentials === undefined) {
      throw new HttpError(
        403,
        'tlsRequired',
        'the client port requires TLS; use HTTPS (admin.forceHttps)',
      );
    }
    if (clientTls?.clientAuth === 'need' && subject === undefined) {
      throw new HttpError(
        403,
        'certificateRequired',
        'the client port requires a certificate that its trust store verifies',
      );
    }
  }
  const uris = (isTrusted && credentials?.uris) || [];
  return { address, subject, uris, auth: parseAuthorization(request.headers.get('authorization')) };
}

/** Secured servers often keep a plaintext port on loopback or on an internal interface. */
function reachesPlaintextPort(address: string, config: ServerConfig): boolean {
  const { clientTls, clientPortAddress: host } = config;
  if (clientTls === null && !config.isSecurePortClosed) return true;
  if (clientTls?.clientPortMode === 'closed') return false;
  if (host === undefined || isWildcardHost(host)) return true;
  return isLoopbackHost(address) || host === config.http.admin?.host;
}

/** Basic authentication, or the AdminServer's `SCHEME DATA`. */
function parseAuthorization(header: string | null): Principal['auth'] {
  if (header === null) return null;
  const [, name = '', data = ''] = /^(\S+) *(.*)$/.exec(header) ?? [];
  const scheme = name.toLowerCase();
  if (['digest', 'ip', 'x509'].includes(scheme))
    return { scheme, readings: readingsOf(Buffer.from(data, 'latin1'), 'latin1') };
  const decoded = Buffer.from(data, 'base64');
  if (scheme === 'basic' && decoded.includes(':'))
    return { scheme: 'digest', readings: readingsOf(decoded, 'utf8') };
  throw new HttpError(401, 'authFailed', 'Authorization must be Basic, or "digest USER:PASSWORD"');
}

/**
 * The header names no encoding: curl sends UTF-8, and Python's `requests` sends Latin-1. Stored ACLs
 * may have the hash of the bytes as read in the header's `usual` encoding, so that logs in too.
 */
function readingsOf(bytes: Buffer, usual: 'utf8' | 'latin1'): string[] {
  return [...new Set([bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1'), bytes.toString(usual)])];
}
