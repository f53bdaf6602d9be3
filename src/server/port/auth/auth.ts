import { equalBytes } from '../../../common/base/bytes.ts';
import { utf8Decode, utf8Encode } from '../../../common/base/utf8.ts';
import type { Secrets } from '../../../common/io/secrets.ts';
import type { Identity } from '../../../common/protocol/acl.ts';
import { ANY_SASL_USER, type Identities, URI_SCHEME } from '../../../core/state/identities.ts';
import type { ServerConfig } from '../../config/server-config.ts';

const IDENTITY_CHARS_MAX = 256;

/** Appears in no ACL, because no ZooKeeper provider has this scheme. */
const LOCAL: Identity = { scheme: 'local', id: 'operator' };

/** The names in a verified certificate. */
export interface Certificate {
  readonly subject?: string | undefined;
  readonly uris?: readonly string[] | undefined;
}

export interface AuthOptions {
  readonly digestEnabled: boolean;
  /** Name of the hash that the digest scheme uses: SHA1 unless configured. */
  readonly digestAlgorithm: string;
  /** `user:base64hash` of the super user; null switches the super user off. */
  readonly superDigest: string | null;
  /** The certificate subject of the super user. */
  readonly x509SuperUser?: string | null;
  /** The token that proves local read access to the data directory. Null disables local access. */
  readonly localToken: string | null;
}

export function authOptionsOf(config: ServerConfig, localToken: string | null): AuthOptions {
  return {
    digestEnabled: config.digestEnabled,
    digestAlgorithm: config.digestAlg,
    x509SuperUser: config.clientTls?.superUser ?? null,
    superDigest: config.superDigest ?? null,
    localToken,
  };
}

/** Turns the credentials of auth packets into identities. */
export class Authenticator {
  private readonly options: AuthOptions;
  private readonly secrets: Secrets;

  constructor(options: AuthOptions, secrets: Secrets) {
    this.options = options;
    this.secrets = secrets;
  }

  /** The identities after the packet, or null if its credentials are refused. */
  authenticate(
    scheme: string | null,
    credentials: Uint8Array | null,
    identities: Identities,
    remoteAddress: string,
  ): Identities | null {
    if (scheme === 'ip') return identities.with({ scheme: 'ip', id: remoteAddress });
    // The TLS handshake has added this identity already, or the client has no certificate.
    if (scheme === 'x509')
      return identities.list.some((one) => [scheme, URI_SCHEME].includes(one.scheme))
        ? identities
        : null;
    if (scheme === 'local') return this.isLocal(credentials) ? identities.with(LOCAL) : null;
    if (scheme !== 'digest' || !this.options.digestEnabled || credentials === null) return null;
    const id = this.digestId(utf8Decode(credentials, 0, credentials.length));
    const added = identities.with({ scheme: 'digest', id });
    return this.isSuper(id) ? added.with({ scheme: 'super', id: '' }) : added;
  }

  /** Adds the identities of a verified client certificate. An empty subject identifies nobody. */
  withCertificate(identities: Identities, { subject, uris = [] }: Certificate = {}): Identities {
    const named = uris.reduce((own, id) => own.with({ scheme: URI_SCHEME, id }), identities);
    if (subject === undefined || subject === '') return named;
    const added = named.with({ scheme: 'x509', id: subject });
    return subject === this.options.x509SuperUser ? added.with({ scheme: 'super', id: '' }) : added;
  }

  /** `user:base64(hash("user:password"))`, as ACLs store it. */
  private digestId(credentials: string): string {
    const hash = this.secrets.digest(this.options.digestAlgorithm, utf8Encode(credentials));
    if (hash === null)
      throw new Error(`unsupported digest algorithm: ${this.options.digestAlgorithm}`);
    const user = credentials.split(':', 1)[0] ?? '';
    return `${user}:${btoa(String.fromCharCode(...hash))}`;
  }

  private isSuper(id: string): boolean {
    return this.isSecret(utf8Encode(id), this.options.superDigest);
  }

  private isLocal(credentials: Uint8Array | null): boolean {
    return credentials !== null && this.isSecret(credentials, this.options.localToken);
  }

  /** Compares in constant time, so that timing does not reveal how much of a guess was right. */
  private isSecret(guess: Uint8Array, secret: string | null): boolean {
    if (secret === null) return false;
    const a = this.secrets.sha256(guess);
    const b = this.secrets.sha256(utf8Encode(secret));
    return equalBytes(a, 0, b, 0, a.length);
  }
}

/**
 * The part of an identity that whoAmI shows: no hash, and nothing if the scheme has no provider.
 */
export function visibleUser(identity: Identity): string {
  if (identity.scheme === 'digest') return identity.id.split(':', 1)[0] ?? '';
  return identity.scheme === 'super' ? '' : identity.id;
}

/** Names a client in logs and reports: without its address, and without the hash of a digest. */
export function identityText({ list }: Identities): string {
  const names = list
    .filter(({ scheme }) => scheme !== 'ip' && scheme !== ANY_SASL_USER)
    .map((one) => `${one.scheme}:${visibleUser(one)}`.replace(/:$/, ''));
  return names.join(' ').slice(0, IDENTITY_CHARS_MAX) || '(anonymous)';
}
