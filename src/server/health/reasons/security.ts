import { LEADERLESS, NOTE, type Row, WARNING } from './row.ts';

const LIST_IT =
  'Add its server line to the zoo.cfg of the other servers, and it joins by itself. For reconfig, give all servers a gossip.keyFile, or set gossip.insecure=true on the voters. If it was removed, stop it.';
const ACCEPT_OBSERVERS =
  'Give all servers the same gossip.keyFile. On a trusted network, you can instead set gossip.insecure=true on the voters too, and restart them.';

/** Certificates, keys and passwords. */
export const SECURITY = {
  // If servers report several of these four, `quoll status` gives the advice of the first.
  'cluster-key-mismatch': {
    ...WARNING,
    isLogged: true,
    rejected: 'cluster-key',
    message: 'its cluster key differs from that of other running servers',
    advice:
      'Give all servers the gossip.keyFile of those that have a leader. A server reloads that file by itself, but needs a restart if you add the setting.',
  } satisfies Row as Row,
  'peer-certificate-rejected': {
    ...WARNING,
    isLogged: true,
    rejected: 'certificate',
    message: 'a certificate is rejected between it and other running servers',
    advice:
      'Search the logs of both sides for "TLS handshake failed" and "rejected", which give the reason. Correct the key store or trust store of quorum TLS, which a server reloads by itself.',
  } satisfies Row as Row,
  'peer-login-rejected': {
    ...WARNING,
    isLogged: true,
    rejected: 'sasl',
    message: 'SASL authentication fails between it and other running servers',
    advice:
      'Search the logs of both sides for "quorum authentication failed". Correct the credentials in the JAAS file. A server reloads users and passwords by itself; other changes to that file need a restart.',
  } satisfies Row as Row,
  'peer-handshake-unanswered': {
    ...WARNING,
    isLogged: true,
    rejected: 'unknown',
    message: 'other servers are running, but complete no handshake with it',
    advice:
      'Give all servers the gossip.keyFile, sslQuorum and quorum.auth settings of those that have a leader, and restart the changed ones. If the settings agree, check for a slow network, DNS server or KDC, or a starved CPU.',
  } satisfies Row as Row,
  'not-listed': {
    ...LEADERLESS,
    rulesOutLoss: true,
    message: 'other servers give it no data, because the tree is protected and they do not list it',
    advice: LIST_IT,
  } satisfies Row as Row,
  'observer-refused': {
    ...LEADERLESS,
    rulesOutLoss: true,
    message: 'the voters give no data to a dynamic observer without credentials',
    advice: ACCEPT_OBSERVERS,
  } satisfies Row as Row,
  // Notes, because any host that reaches the quorum port can cause them.
  'refuses-unlisted': {
    ...NOTE,
    message: 'it gives no data to a server that it does not list, because the tree is protected',
    advice: `Its log has that server's address. ${LIST_IT}`,
  } satisfies Row as Row,
  'refuses-observers': {
    ...NOTE,
    message: 'it gives no data to a dynamic observer without credentials',
    advice: `Its log has the observer's address. ${ACCEPT_OBSERVERS}`,
  } satisfies Row as Row,
  'certificate-expired': {
    ...WARNING,
    message: 'its certificate or an issuer has expired, so new TLS connections fail',
    advice: 'Replace the key store. The server reloads it without a restart.',
  } satisfies Row as Row,
  'certificate-expiring': {
    ...NOTE,
    message: 'its certificate or an issuer expires soon',
    advice: 'Replace the key store. The server reloads it without a restart.',
  } satisfies Row as Row,
  'peer-handshake-failed': {
    ...WARNING,
    isLogged: true,
    message: 'its open connections to peers work, but new ones fail with the current credentials',
    advice:
      'Correct the key stores, trust stores or JAAS files, or put unexpired previous ones back. The servers reload them. A server that restarts before the correction cannot rejoin.',
  } satisfies Row as Row,
  // A note, because a new store password or path in zoo.cfg causes it until the rolling restart.
  'reload-failed': {
    ...NOTE,
    message: 'it cannot load changed certificates, keys or passwords, and may fail to restart',
    advice: 'Correct the file that its log names before you restart the server.',
  } satisfies Row as Row,
  'ignored-security-key': {
    ...WARNING,
    message: 'an unknown configuration key is ignored, which may weaken security',
    advice:
      'Its log and "quoll config" name the key. Correct or remove it, and restart the server.',
  } satisfies Row as Row,
};
