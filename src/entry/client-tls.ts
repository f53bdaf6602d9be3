import { checkOptions, checkValue, Option, type Rules, satisfying } from '../client/options.ts';
import type { DialerTls } from '../io/node/dialer.ts';

/** Node.js silently trusts nothing when `ca` is a file name. */
function isPem(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(isPem);
  if (typeof value !== 'string') return typeof value === 'object';
  return value === '' || value.includes('-----BEGIN');
}

const PEM = satisfying('the content of a PEM file, not its path', isPem);
const RULES: Rules = {
  ca: PEM,
  cert: PEM,
  key: PEM,
  passphrase: Option.string,
  serverName: Option.string,
  rejectUnauthorized: Option.boolean,
};

/** The `tls` option as the dialer takes it; null for plain TCP. */
export function readTlsOption(tls: DialerTls | boolean | undefined): DialerTls | null {
  if (tls === undefined || tls === null) return null;
  if (typeof tls === 'object') return checkOptions('connect tls', tls, RULES);
  return checkValue('connect', 'tls', tls, Option.boolean) === true ? {} : null;
}
