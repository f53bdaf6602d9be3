import { type Entries, type OwnEntry, UNAFFECTED } from '../problem.ts';

const RENEW = 'docs/operating/security.md#renew-certificates';
const QUORUM_TLS = 'docs/reference/tls-and-sasl.md#tls-between-servers';
const ENABLE_ENCRYPTION = 'docs/operating/security.md#enable-encryption-without-downtime';
const ROTATE = 'docs/operating/security.md#rotate-the-key';
const SASL = 'docs/operating/security.md#log-in-with-sasl-or-kerberos';
const WHO_GETS_DATA = 'docs/reference/tls-and-sasl.md#who-gets-data-without-credentials';
const WARNING = { severity: 'warning', clients: UNAFFECTED } as const;
const PEERS_APART = 'No change while the servers that can connect form a quorum.';

export const SECURITY: Entries = {
  'certificate-expired': {
    clients: 'New TLS connections fail.',
    causes: "The server's TLS certificate, or the certificate of one of its issuers, has expired.",
    alerts: ['QuollCertificateExpired'],
    logs: ['TLS certificate has expired'],
    see: [RENEW],
  },
  'certificate-expiring': {
    clients: 'No change until it has expired.',
    causes: 'The certificate was not renewed. The alert fires seven days before it expires.',
    alerts: ['QuollCertificateExpiring'],
    logs: ['TLS certificate expires soon'],
    see: [RENEW],
  },
  'peer-handshake-failed': {
    steps: [
      'For the cause, search the logs of both servers for `TLS handshake failed`, `quorum authentication failed` and `rejected connection from peer`.',
      'A correction in zoo.cfg needs a restart. `quoll safe-to-stop` cannot see such a correction and still refuses. Restart the corrected server anyway. Expect an outage unless the refusal says that the other voters keep a quorum.',
    ],
    clients: 'No change until a server restarts or a connection between servers breaks.',
    causes:
      'A certificate has expired, names another host, or comes from a CA that a peer does not trust. Or the passwords in the JAAS files do not match.',
    see: [RENEW],
  },
  'reload-failed': {
    clients: 'No change, because the server keeps the previous ones.',
    causes: 'The new file is unreadable, incomplete or invalid.',
    logs: ['cannot reload TLS certificates', 'cannot reload the JAAS file', 'invalid key file'],
    see: [RENEW, ROTATE],
  },
  'same-ca-name': {
    severity: 'warning',
    title: 'two CAs in the trust store have the same subject name',
    steps: ['Give the new CA another name.'],
    clients: 'Clients or peers whose certificates come from one of the two CAs may be rejected.',
    causes: 'A new CA was created with the name of the old one.',
    logs: ['two trusted certificates have the same name, so the holders of one may be rejected'],
    see: ['docs/operating/security.md#change-the-ca'],
  } satisfies OwnEntry,
  'tls-port-closed': {
    title: 'the TLS port for clients is closed',
    clients: 'They cannot connect to that port.',
    causes: 'The server has a TLS port for clients in its configuration, but no key store.',
    see: ['docs/reference/tls-and-sasl.md#tls-for-clients'],
  },
  'tls-handshake-failed': {
    severity: 'warning',
    title: 'a TLS handshake has failed',
    steps: [
      'Read the field `reason`.',
      'If it is `the caller gave up` or `the caller closed the connection`, read the log of the caller, which is the client or peer that opened the connection. If the caller logs no reason, check for a slow network or a shortage of CPU time.',
    ],
    clients: 'The caller cannot connect.',
    causes:
      "One side has rejected the other's certificate or TLS version, or the caller has timed out.",
    logs: ['TLS handshake failed'],
  } satisfies OwnEntry,
  'authentication-failed': {
    severity: 'warning',
    title: 'a client or peer cannot authenticate',
    steps: ["Read the field `reason` in the server's log, and correct the credentials."],
    clients: 'Their authentication fails.',
    causes:
      'The credentials are wrong, the server lacks their scheme, or it requires a login that the client has not sent. For Kerberos, the usual causes are an outdated keytab, a ticket for another host name, and clock skew.',
    logs: ['client authentication failed', 'quorum authentication failed'],
    see: [SASL, 'docs/reference/tls-and-sasl.md#sasl-between-servers'],
  } satisfies OwnEntry,
  'sasl-not-configured': {
    severity: 'warning',
    title: 'a client uses SASL, and the server does not',
    steps: ['Configure SASL, or start Java clients with `-Dzookeeper.sasl.client=false`.'],
    clients: 'Their SASL authentication fails.',
    causes: 'The client has a JAAS `Client` section, and the server has no `Server` section.',
    logs: ['client attempted SASL, which is not configured'],
    see: [SASL],
  } satisfies OwnEntry,
  'sasl-exchanges-full': {
    severity: 'warning',
    title: 'too many clients are in the middle of SASL authentication',
    steps: [
      'If this lasts, check the client that the field `from` names, and others that keep reconnecting.',
    ],
    clients: 'Connections that begin another exchange are closed.',
    causes: 'Many clients authenticate at once, or begin an exchange and do not finish it.',
    logs: ['connection closed: too many SASL exchanges in progress'],
    see: ['docs/reference/tls-and-sasl.md#limits-and-failures-of-sasl'],
  } satisfies OwnEntry,
  'operator-rejected': {
    ...WARNING,
    title: "an operator's command was not authorized",
    steps: [
      "Run the command on the server's machine with `--data-dir`, or as the super user.",
      'If the command was not yours, check the address in the field `from`.',
    ],
    causes: 'The caller has neither the local access token nor the credentials of the super user.',
    logs: ['operator request rejected'],
    see: ['docs/reference/tls-and-sasl.md#local-access-token'],
  } satisfies OwnEntry,
  'ignored-security-key': {
    clients: 'A protection that you have configured may not apply to them.',
    causes: 'An unknown configuration key looks like a security setting. It may be misspelled.',
  },
  'peers-unencrypted': {
    ...WARNING,
    title: 'any host that reaches the peer ports can pose as a server',
    steps: [
      'Enable encryption, or quorum TLS or SASL. Follow the steps in the manual, because a simple rolling restart can lose the quorum.',
      'Remove the line `plain` from the key file only when the key is the first line on every server.',
    ],
    causes:
      'The server does not require a cluster key, quorum TLS or quorum SASL from its peers, and peer traffic is not confined to loopback addresses.',
    logs: [
      'peer traffic is not encrypted or authenticated: any host that reaches the peer ports can join',
      'key file contains "plain": peers without a key are accepted',
    ],
    see: [
      ENABLE_ENCRYPTION,
      'docs/reference/tls-and-sasl.md#enable-quorum-tls-or-sasl-without-downtime',
    ],
  } satisfies OwnEntry,
  'not-listed': {
    clients: 'This server opens no session. The other servers are not affected.',
    causes:
      "Peers need no credentials, the tree has a tenant policy or a znode that anonymous clients may not read, and neither the membership nor the other servers' files have this server's id. A chart's scale-up passes through this state until it has restarted the other servers.",
    see: [WHO_GETS_DATA],
  },
  'observer-refused': {
    clients: 'This observer opens no session. The other servers are not affected.',
    causes:
      'The observer has no cluster key, certificate or SASL credentials, and the voters do not have `gossip.insecure=true`.',
    see: [WHO_GETS_DATA],
  },
  'refuses-unlisted': {
    clients: UNAFFECTED,
    causes:
      'A new or removed server is running, and reports `not-listed`. If you do not know that server, keep its host away from the quorum port.',
    see: [WHO_GETS_DATA],
  },
  'refuses-observers': {
    clients: UNAFFECTED,
    causes:
      'A dynamic observer is running, and reports `observer-refused`. If you do not know that observer, keep its host away from the quorum port.',
    see: [WHO_GETS_DATA],
  },
  'archive-accepts-plain': {
    ...WARNING,
    title: 'the server accepts unencrypted objects in an encrypted archive',
    steps: [
      "Remove the line `plain` from the archive's key file when you need no unencrypted object.",
    ],
    causes: 'The key file has the line `plain`.',
    logs: ['archive key file contains "plain": unencrypted objects are accepted'],
    see: ['docs/reference/archive.md#encryption'],
  } satisfies OwnEntry,
  'cluster-key-mismatch': {
    clients: PEERS_APART,
    causes: 'A server has no `gossip.keyFile`, or one with other shared secrets.',
    logs: [
      'rejected unencrypted connection: peer has no gossip.keyFile',
      'rejected connection: peer has a different gossip.keyFile',
      'encryption key rejected by peer',
      'peer did not answer the encryption handshake',
    ],
    see: [ROTATE],
  },
  'peer-certificate-rejected': {
    clients: PEERS_APART,
    causes:
      "A certificate has expired, comes from a CA that the other side does not trust, or does not name its server's host.",
    see: [QUORUM_TLS],
  },
  'peer-login-rejected': {
    clients: PEERS_APART,
    causes: 'The servers have different passwords, or a keytab is outdated.',
    see: ['docs/reference/tls-and-sasl.md#sasl-between-servers'],
  },
  'peer-handshake-unanswered': {
    clients: PEERS_APART,
    causes: 'Only one side uses a cluster key, TLS or SASL, or a handshake without TLS times out.',
    see: [QUORUM_TLS],
  },
  'quorum-tls-weak': {
    ...WARNING,
    title: 'quorum TLS accepts more certificates than those of the servers',
    steps: [
      'If host names are not verified, give each server a certificate that names its host.',
      'If peers dial with client certificates, sign those with a CA of their own, and set `ssl.quorum.server.trustStore.location` to that CA.',
    ],
    causes:
      "The server's certificate does not name its host, or the servers' calling certificates come from the same CA as those of clients.",
    logs: [
      "quorum TLS: host names are not verified, because this server's certificate does not name its host",
      'quorum TLS: peers dial with client certificates, so a client of the same CA may act as a peer',
    ],
    see: [QUORUM_TLS],
  } satisfies OwnEntry,
};
