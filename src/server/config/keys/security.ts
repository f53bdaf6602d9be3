import {
  accepted,
  boolean,
  honoured,
  type KeySection,
  list,
  loud,
  secret,
  text,
  word,
  yesNo,
} from '../key.ts';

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
      'Schemes that satisfy enforce.auth.enabled: sasl, x509, digest, ip. Any client can satisfy digest or ip.',
    ),
    honoured(
      'authProvider.<n>',
      text,
      null,
      'Enables an ACL scheme by its ZooKeeper class, such as `org.apache.zookeeper.server.auth.SASLAuthenticationProvider`. Custom classes are refused.',
    ),
    accepted(
      'IPAuthenticationProvider.usexforwardedfor',
      boolean,
      'false',
      'Trusts X-Forwarded-For in AdminServer requests.',
      'any caller can forge the header, so ACLs see the address of the connection',
    ),
    accepted(
      'ensembleAuthName',
      text,
      null,
      'Names accepted by the ensemble authentication scheme.',
      'the ensemble scheme is not supported, so clients that use it are rejected',
      loud,
    ),
    honoured(
      'audit.enable',
      boolean,
      'false',
      'Records writes and failed authentications in an audit log.',
    ),
    honoured(
      'quoll.auditLogFile',
      text,
      null,
      'File for the audit log, as JSON lines. If unset, audit records go to the server log.',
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
