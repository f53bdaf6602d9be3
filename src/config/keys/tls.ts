import {
  accepted,
  boolean,
  type ConfigKey,
  fileKey,
  int,
  type KeySection,
  list,
  refused,
  secret,
  text,
  type ValueType,
  word,
} from '../key.ts';

interface TlsKey {
  readonly name: string;
  readonly type: ValueType;
  readonly default: string | null;
  readonly help: string;
}

const STORE_TYPES = word('', 'JKS', 'PEM', 'PKCS12', 'BCFKS');

const TLS_KEYS: readonly TlsKey[] = [
  { name: 'keyStore.location', type: text, default: null, help: 'Key store file.' },
  { name: 'keyStore.password', type: secret, default: null, help: 'Password of the key store.' },
  {
    name: 'keyStore.passwordPath',
    type: text,
    default: null,
    help: 'File with the password of the key store.',
  },
  { name: 'keyStore.type', type: STORE_TYPES, default: '', help: 'Format of the key store.' },
  { name: 'trustStore.location', type: text, default: null, help: 'Trust store file.' },
  {
    name: 'trustStore.password',
    type: secret,
    default: null,
    help: 'Password of the trust store.',
  },
  {
    name: 'trustStore.passwordPath',
    type: text,
    default: null,
    help: 'File with the password of the trust store.',
  },
  { name: 'trustStore.type', type: STORE_TYPES, default: '', help: 'Format of the trust store.' },
  { name: 'protocol', type: text, default: null, help: 'Preferred TLS version.' },
  { name: 'enabledProtocols', type: list(null), default: null, help: 'TLS versions allowed.' },
  { name: 'ciphersuites', type: list(null), default: null, help: 'Cipher suites allowed.' },
  {
    name: 'context.supplier.class',
    type: text,
    default: null,
    help: 'Java class that supplies TLS contexts.',
  },
  {
    name: 'hostnameVerification',
    type: boolean,
    default: 'true',
    help: 'Verifies the host name in certificates.',
  },
  {
    name: 'clientHostnameVerification',
    type: boolean,
    default: null,
    help: 'Verifies the host name in client certificates.',
  },
  {
    name: 'allowReverseDnsLookup',
    type: boolean,
    default: null,
    help: 'Allows reverse DNS lookups for host name verification.',
  },
  { name: 'crl', type: boolean, default: 'false', help: 'Checks revocation lists.' },
  {
    name: 'ocsp',
    type: boolean,
    default: 'false',
    help: 'Checks certificate revocation with OCSP.',
  },
  {
    name: 'clientAuth',
    type: word('none', 'want', 'need'),
    default: 'need',
    help: 'Whether a client certificate is required.',
  },
  {
    name: 'handshakeDetectionTimeoutMillis',
    type: int(1, 'ms'),
    default: '5000',
    help: 'Timeout for detecting whether a connection is TLS or plaintext.',
  },
  {
    name: 'closeHandshakeTimeoutMillis',
    type: int(0, 'ms'),
    default: null,
    help: 'Timeout of the TLS close handshake.',
  },
];

const NO_CLIENT_TLS = 'TLS is not supported yet, and secureClientPort is refused';
const NO_QUORUM =
  'quorum TLS is not supported, and sslQuorum is refused; gossip.keyFile encrypts traffic between servers';
const NO_QUORUM_TLS =
  'quorum TLS is not supported, and ignoring this key would send plaintext; remove it and set gossip.keyFile, which encrypts all traffic between servers';

function tlsKeys(prefix: string, side: string, reason: string): ConfigKey[] {
  return TLS_KEYS.map((key) =>
    accepted(`${prefix}.${key.name}`, key.type, key.default, `${side}: ${key.help}`, reason),
  );
}

export const tls: KeySection = {
  title: 'TLS',
  keys: [
    ...tlsKeys('ssl', 'Client port', NO_CLIENT_TLS),
    accepted(
      'ssl.authProvider',
      text,
      'x509',
      'Authentication scheme for client certificates.',
      NO_CLIENT_TLS,
    ),
    accepted(
      'client.certReload',
      boolean,
      'false',
      "Reloads the client port's key stores when they change.",
      NO_CLIENT_TLS,
    ),
    accepted('fips-mode', boolean, 'true', 'Java FIPS mode.', NO_CLIENT_TLS),
    accepted(
      'netty.server.outstandingHandshake.limit',
      int(-1),
      '-1',
      'Maximum concurrent TLS handshakes.',
      NO_CLIENT_TLS,
    ),
    ...tlsKeys('ssl.quorum', 'Between servers', NO_QUORUM),
    refused('sslQuorum', boolean, 'false', 'TLS between servers.', NO_QUORUM_TLS, fileKey),
    accepted(
      'portUnification',
      boolean,
      'false',
      'Accepts TLS and plaintext on the quorum port.',
      NO_QUORUM,
      fileKey,
    ),
    accepted(
      'sslQuorumReloadCertFiles',
      boolean,
      'false',
      'Reloads the quorum key stores when they change.',
      NO_QUORUM,
      fileKey,
    ),
  ],
};
