import { type Derivation, report } from './derivation.ts';
import { deriveQuorumAuth } from './derive-quorum-security.ts';
import {
  deriveJaas,
  deriveJaasSource,
  deriveKrb5Config,
  deriveSasl,
  JAAS_FILE,
} from './derive-sasl.ts';
import type { SecurityConfig } from './server-config.ts';

const SUPER_DIGEST = 'DigestAuthenticationProvider.superDigest';
const ENFORCE = 'enforce.auth.enabled';
const SCHEMES = 'enforce.auth.schemes';
const AUDIT_FILE = 'quoll.auditLogFile';
const REQUIRE_SASL = 'sessionRequireClientSASLAuth';
const PROVIDER =
  /^org\.apache\.zookeeper\.server\.auth\.(Digest|IP|SASL|X509)AuthenticationProvider$/;
const NEEDS_JAAS = `needs a JAAS file with a Server section; set ${JAAS_FILE}`;

export function deriveSecurity(d: Derivation, hasTls: boolean): SecurityConfig {
  const settings = d.settings;
  const skipACL = settings.text('skipACL') === 'yes';
  if (skipACL) report(d, 'warning', 'skipACL', 'all ACL checks are disabled');
  const digestEnabled = settings.boolean('DigestAuthenticationProvider.enabled');
  const jaas = deriveJaas(d);
  const sasl = deriveSasl(d, jaas);
  const quorumAuth = deriveQuorumAuth(d, jaas);
  const available = { digest: digestEnabled, ip: true, sasl: sasl !== null, x509: hasTls };
  const offered = Object.entries(available).flatMap(([scheme, isOn]) => (isOn ? [scheme] : []));
  const enforceAuthSchemes = enforcedSchemes(d, offered);
  const providers = providerSchemes(d);
  const saslEnabled = providers.includes('sasl') || enforceAuthSchemes.includes('sasl');
  if (sasl !== null && !saslEnabled) {
    const message =
      'ACLs cannot name SASL users; set authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider';
    report(d, 'warning', JAAS_FILE, message);
  }
  const digestAlg = settings.word('DigestAuthenticationProvider.digestAlg');
  return {
    skipACL,
    superDigest: superDigest(d, digestEnabled, digestAlg),
    digestAlg,
    digestEnabled,
    enforceAuthSchemes,
    audit: auditOf(d),
    jaas: deriveJaasSource(d, sasl, quorumAuth),
    quorumAuth,
    krb5Config: deriveKrb5Config(d, jaas),
    sasl,
    saslEnabled,
    hasX509Provider: providers.includes('x509'),
  };
}

function auditOf(d: Derivation): SecurityConfig['audit'] {
  const file = d.settings.text(AUDIT_FILE) ?? null;
  if (d.settings.boolean('audit.enable')) return { file };
  if (file !== null) report(d, 'warning', AUDIT_FILE, 'has no effect without audit.enable=true');
  return null;
}

function providerSchemes(d: Derivation): string[] {
  return [...d.settings.all()].flatMap(({ name, text }) => {
    if (!name.startsWith('authProvider.') || text === '') return [];
    const scheme = PROVIDER.exec(text)?.[1]?.toLowerCase();
    if (scheme !== undefined) return [scheme];
    const message =
      'refused: Quoll cannot load Java classes; only the digest, ip, SASL and x509 providers are built in; remove the key';
    report(d, 'error', name, message);
    return [];
  });
}

/** In base64. Each name of a SHA-2 or SHA-3 hash ends with its bits. */
function hashLength(algorithm: string): number {
  const bits = Number(/\d{3}$/.exec(algorithm)?.[0] ?? (/md5/i.test(algorithm) ? 128 : 160));
  return 4 * Math.ceil(bits / 24);
}

function superDigest(d: Derivation, digestEnabled: boolean, algorithm: string): string | undefined {
  const digest = d.settings.text(SUPER_DIGEST);
  if (digest === undefined) return undefined;
  if (!/^[^:]+:[A-Za-z0-9+/]+={0,2}$/.test(digest)) {
    const message = 'ignored: must be super:<hash in base64>, not a plaintext password';
    report(d, 'warning', SUPER_DIGEST, message);
    return undefined;
  }
  if (!digestEnabled) {
    report(d, 'warning', SUPER_DIGEST, 'has no effect while the digest scheme is disabled');
  } else if (digest.split(':')[1]?.length !== hashLength(algorithm)) {
    const message = `matches no login: must hold a ${algorithm} hash, not a password or another algorithm's hash`;
    report(d, 'warning', SUPER_DIGEST, message);
  }
  return digest;
}

/**
 * A scheme that no connection can authenticate with would lock out every client, and an empty list
 * would admit every client.
 */
function enforcedSchemes(d: Derivation, offered: readonly string[]): readonly string[] {
  if (d.settings.boolean(REQUIRE_SASL)) {
    if (!offered.includes('sasl')) report(d, 'error', REQUIRE_SASL, `refused: SASL ${NEEDS_JAAS}`);
    return ['sasl'];
  }
  const schemes = d.settings.words(SCHEMES);
  if (!d.settings.boolean(ENFORCE)) {
    if (schemes.length > 0) report(d, 'warning', SCHEMES, `has no effect without ${ENFORCE}=true`);
    return [];
  }
  if (schemes.length === 0) {
    report(
      d,
      'error',
      ENFORCE,
      `requires ${SCHEMES}; set it to one or more of ${offered.join(', ')}`,
    );
  }
  for (const scheme of schemes) {
    if (offered.includes(scheme)) continue;
    let why = 'is not an enabled authentication scheme';
    if (scheme === 'sasl') why = NEEDS_JAAS;
    if (scheme === 'x509') why = 'needs TLS; set secureClientPort';
    report(d, 'error', SCHEMES, `${scheme} ${why}; available schemes: ${offered.join(', ')}`);
  }
  return schemes;
}
