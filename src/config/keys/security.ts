import {
  accepted,
  boolean,
  type ConfigKey,
  honoured,
  type KeySection,
  list,
  loud,
  refused,
  secret,
  text,
  word,
  yesNo,
} from '../key.ts';

const NO_SASL =
  'SASL is not supported yet, so no client could authenticate; remove the key and use the digest scheme';
const NO_TLS_IDENTITY = 'this identity requires TLS or SASL, which are not supported yet';
const NO_SASL_NAMES = 'Kerberos requires SASL, which is not supported yet';
/** Java's names of the hashes that Node.js has too. */
const DIGEST_ALGORITHMS = [
  'SHA1',
  'SHA-1',
  'SHA-224',
  'SHA-256',
  'SHA-384',
  'SHA-512',
  'SHA-512/224',
  'SHA-512/256',
  'SHA3-224',
  'SHA3-256',
  'SHA3-384',
  'SHA3-512',
  'MD5',
];
const BUILT_IN = [
  'org.apache.zookeeper.server.auth.DigestAuthenticationProvider',
  'org.apache.zookeeper.server.auth.IPAuthenticationProvider',
];

export const security: KeySection = {
  title: 'Authentication, ACLs and audit',
  keys: [
    honoured(
      'skipACL',
      yesNo,
      'no',
      '`yes` disables all ACL checks, giving every client full access.',
    ),
    accepted(
      'enableEagerACLCheck',
      boolean,
      'false',
      'Also checks the ACL of a write when it arrives.',
      'the same check runs when the write is applied',
    ),
    honoured(
      'DigestAuthenticationProvider.enabled',
      boolean,
      'true',
      'Enables the digest authentication scheme.',
    ),
    honoured(
      'DigestAuthenticationProvider.superDigest',
      secret,
      null,
      '`super:<hash>`, the credentials of the super user, who bypasses ACL checks. Generate the hash with `printf super:PASSWORD | openssl dgst -sha1 -binary | base64`.',
    ),
    honoured(
      'DigestAuthenticationProvider.digestAlg',
      word(...DIGEST_ALGORITHMS),
      'SHA1',
      'Hash algorithm of the digest scheme. Clients, ACLs and superDigest must use the same one.',
    ),
    honoured(
      'enforce.auth.enabled',
      boolean,
      'false',
      'Closes connections that have not authenticated with one of enforce.auth.schemes.',
    ),
    honoured(
      'enforce.auth.schemes',
      list(null),
      '',
      'Schemes that satisfy enforce.auth.enabled: digest, ip.',
    ),
    refused(
      'sessionRequireClientSASLAuth',
      boolean,
      'false',
      'Requires SASL authentication from clients.',
      NO_SASL,
    ),
    accepted(
      'allowSaslFailedClients',
      boolean,
      'false',
      'Lets clients continue after failed SASL authentication.',
      'SASL is not supported yet; clients that attempt it continue unauthenticated',
    ),
    refused(
      'authProvider.<n>',
      text,
      null,
      'Java class of an additional authentication scheme.',
      'Quoll cannot load Java classes; digest, ip, world and auth are built in, and SASL and x509 are not supported yet; remove the key',
      { harmless: BUILT_IN },
    ),
    accepted(
      'IPAuthenticationProvider.usexforwardedfor',
      boolean,
      'false',
      'Trusts X-Forwarded-For in AdminServer requests.',
      'the AdminServer is not supported yet',
    ),
    accepted(
      'X509AuthenticationProvider.superUser',
      text,
      null,
      'Certificate subject that bypasses ACL checks.',
      NO_TLS_IDENTITY,
      loud,
    ),
    accepted(
      'superUser',
      text,
      null,
      'SASL principal that bypasses ACL checks.',
      NO_TLS_IDENTITY,
      loud,
    ),
    accepted(
      'superUser.<x>',
      text,
      null,
      'Additional SASL principal that bypasses ACL checks.',
      NO_TLS_IDENTITY,
      loud,
    ),
    accepted(
      'letAnySaslUserDoX',
      text,
      null,
      'SASL ACL id that matches every SASL user.',
      NO_TLS_IDENTITY,
      loud,
    ),
    accepted(
      'sasl.serverconfig',
      text,
      'Server',
      'JAAS section for SASL authentication of clients.',
      NO_TLS_IDENTITY,
      loud,
    ),
    accepted(
      'SASLAuthenticationProvider.superPassword',
      text,
      null,
      'Password of the SASL user `super`.',
      NO_TLS_IDENTITY,
      loud,
    ),
    accepted(
      'ensembleAuthName',
      text,
      null,
      'Names accepted by the ensemble authentication scheme.',
      'the ensemble scheme is not supported, so clients that use it are rejected',
      loud,
    ),
    ...kerberos(),
    refused(
      'audit.enable',
      boolean,
      'false',
      'Records each write in an audit log.',
      'audit logging is not supported yet; remove the key or set it to false',
    ),
    accepted(
      'audit.impl.class',
      text,
      null,
      'Java class that writes the audit log.',
      'Quoll cannot load Java classes',
    ),
  ],
};

function kerberos(): ConfigKey[] {
  return ['removeHostFromPrincipal', 'removeRealmFromPrincipal'].map((name) =>
    accepted(
      `kerberos.${name}`,
      boolean,
      'false',
      'Controls how Kerberos principals map to SASL names.',
      NO_SASL_NAMES,
    ),
  );
}
