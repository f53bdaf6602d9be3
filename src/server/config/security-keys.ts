import { distance as editDistance } from 'fastest-levenshtein';
import type { ConfigKey } from './key.ts';
import type { ConfigProblem } from './problem.ts';

/** The families of keys that protect something, in any case and with or without their prefix. */
const SECURITY_KEY = new RegExp(
  `^(zookeeper\\.)?(${[
    'ssl',
    'tls',
    'secure',
    'security\\.',
    'sasl',
    'kerberos',
    'auth',
    'audit',
    'enforce\\.',
    'fips',
    'super',
    'skipACL',
    'sessionRequire',
    'quorum\\.auth',
    '\\w+AuthenticationProvider',
    'admin\\.',
    'quoll\\.(http|sasl)\\.',
    'metricsProvider\\.(ssl|https)',
  ].join('|')})`,
  'i',
);

/** The keys that control access, besides the families of `isSecurityKey`. */
const ACCESS = /^java\.security\.|Sasl|portUnification$|^(clientPortAddress|ensembleAuthName)$/;
const ADMIN_TUNING = /^admin\.(serverPort|idleTimeout|commandURL|rateLimiterIntervalInMS)$/;
/** Protections that Quoll lacks. With such a line in zoo.cfg, it reports that itself. */
const UNSUPPORTED_PROTECTION =
  /^ssl\..*(crl|ocsp|supplier\.class|authProvider)$|^ensembleAuthName$/;

/** From ZooKeeper 3.10 on, this property of the JVM is the default of `ssl.crl`. */
export const CHECK_REVOCATION = 'com.sun.net.ssl.checkRevocation';

export function isSecurityKey(name: string): boolean {
  return SECURITY_KEY.test(name);
}

/** The key file setting that an unknown key misspells, with any prefix or none. */
export function intendedKeyFile(name: string): string | undefined {
  return ['gossip.keyFile', 'quoll.archive.keyFile'].find((key) => {
    const end = key.replace('quoll.', '').toLowerCase();
    return editDistance(name.slice(-end.length).toLowerCase(), end) <= 2;
  });
}

export function controlsAccess(name: string): boolean {
  return !ADMIN_TUNING.test(name) && (isSecurityKey(name) || ACCESS.test(name));
}

/** Whether a server would obey the key, or report that it lacks the protection. */
export function hasEffect({ name, status }: ConfigKey): boolean {
  return status === 'honoured' || UNSUPPORTED_PROTECTION.test(name);
}

export function ignoredSecurityKeys(problems: readonly ConfigProblem[]): string[] {
  return problems.flatMap(({ mayWeakenSecurity, key }) => (mayWeakenSecurity ? (key ?? []) : []));
}
