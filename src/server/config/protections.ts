import type { ConfigValue } from './value.ts';

/** The value at which each key protects the data. */
const PROTECTIVE_VALUES: ReadonlyMap<string, ConfigValue> = new Map<string, ConfigValue>([
  ['skipACL', 'no'],
  ['forceSync', 'yes'],
  ['enforce.auth.enabled', true],
  ['sessionRequireClientSASLAuth', true],
  ['allowSaslFailedClients', false],
  ['quoll.sasl.passwordsWithKerberos', false],
  ['DigestAuthenticationProvider.enabled', false],
  ['client.portUnification', false],
  ['quoll.http.api', false],
  ['admin.forceHttps', true],
  ['admin.needClientAuth', true],
  ['metricsProvider.ssl.need.client.auth', true],
  ['admin.snapshot.enabled', false],
  ['fips-mode', false],
  ['audit.enable', true],
  ['gossip.insecure', false],
  ...['ssl', 'ssl.quorum'].flatMap((side): [string, ConfigValue][] => [
    [`${side}.clientAuth`, 'need'],
    [`${side}.hostnameVerification`, true],
    [`${side}.clientHostnameVerification`, true],
  ]),
]);

export function protectsWhenTrue(name: string): boolean {
  return PROTECTIVE_VALUES.get(name) === true;
}

/** Whether replacing the file's value of a key by a different one would weaken a protection. */
export function weakensProtection(name: string, inFile: ConfigValue, other: ConfigValue): boolean {
  // Any listed scheme admits a client, and every connection has an `ip` identity.
  if (name === 'enforce.auth.schemes' && Array.isArray(inFile) && Array.isArray(other)) {
    return inFile.length > 0 && other.some((scheme) => !inFile.includes(scheme));
  }
  if (name === 'gossip.keyFile') return other === '';
  return PROTECTIVE_VALUES.get(name) === inFile;
}
