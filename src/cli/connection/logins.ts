/**
 * Decides which operand of `cp`, `mv` or `diff` gets which connection options. `--auth` sends its
 * password as it is, so credentials that are meant for one ensemble must not reach the other.
 */

import { parseConnectString } from '../../client/connect-string.ts';
import { addressText } from '../../common/base/format.ts';
import type { DialerTls } from '../../common/io/node/sockets/dialer.ts';
import type { Environment } from '../../server/config/shell-variables.ts';
import { InvocationError } from '../exit-code.ts';
import { type ConnectionArguments, destinationConnection } from './options.ts';

/** What `loadConnection` gets for one operand. */
export interface OperandOptions {
  readonly args: ConnectionArguments;
  readonly env: Environment;
  /** The command has credentials that this operand does not get. */
  readonly isWithheld?: boolean;
}

export interface OperandPair {
  readonly source: OperandOptions;
  /** The same object as `source` if both operands log in alike. */
  readonly destination: OperandOptions;
  /** Which option logs in where. Null with one ensemble. */
  readonly loginAdvice: string | null;
}

/** The hosts that an operand names: undefined for a znode without one, and null for a file. */
type Servers = string | undefined | null;

const CREDENTIALS = [
  'auth',
  'authFile',
  'saslUser',
  'saslPasswordFile',
  'jaas',
  'kerberos',
  'kerberosKeytab',
  'kerberosPrincipal',
  'kerberosService',
  'tlsCert',
] as const;

/** `args.server` is absent in the shell, whose session has its own credentials. */
export function pairOperands(
  [first, second]: readonly Servers[],
  args: ConnectionArguments & { readonly server?: string },
  env: Environment,
  isTyped: (option: string) => boolean,
): OperandPair {
  const common = { args, env };
  const own = destinationConnection(args, env);
  const usual = { source: common, destination: own ?? common };
  const left = first ?? args.server;
  const right = second ?? args.server;
  if (first === null || second === null || isOneEnsemble(left, right))
    return { ...usual, loginAdvice: null };
  if (first !== undefined && second === undefined) {
    const source = withholding(common, own === null ? () => false : isTyped);
    const advice = source.isWithheld
      ? `${left} did not get the credentials that are meant for ${right}; pass its own with --auth, and those of ${right} with --to-auth`
      : loginAdvice(left, right);
    return { ...usual, source, loginAdvice: right === undefined ? null : advice };
  }
  const destination: OperandOptions = own ?? withholding(common, () => false);
  const advice =
    own === null && (left === undefined || destination.isWithheld)
      ? `${right} got no credentials; pass its own with --to-auth, --to-tls-cert or --to-jaas`
      : loginAdvice(left, right);
  return { ...usual, destination, loginAdvice: advice };
}

function loginAdvice(left: string | undefined, right: string | undefined): string {
  const first = left === undefined ? '' : ` to ${left} with --auth, and`;
  return `log in${first} to ${right} with --to-auth`;
}

/** Two connect strings with a server in common name one ensemble, whatever their chroots. */
function isOneEnsemble(left: string | undefined, right: string | undefined): boolean {
  if (left === undefined || right === undefined) return left === right;
  const addressesOf = (text: string): string[] => parseConnectString(text).hosts.map(addressText);
  return addressesOf(left).some((address) => addressesOf(right).includes(address));
}

/** Removes the credentials, except those that it `keeps`. TLS and its trusted CAs stay. */
function withholding(
  { args, env }: OperandOptions,
  keeps: (option: string) => boolean,
): OperandOptions {
  const removed = CREDENTIALS.filter((name) => args[name] && !keeps(name));
  const { QUOLL_KERBEROS, QUOLL_SASL_PASSWORD, ...otherVariables } = env;
  let rest: ConnectionArguments = {
    ...args,
    ...Object.fromEntries(removed.map((name) => [name, undefined])),
  };
  if (removed.includes('tlsCert'))
    rest = { ...rest, tls: true, tlsKey: undefined, tlsPasswordFile: undefined };
  const { tlsDefaults } = args;
  const hasServersCertificate = tlsDefaults !== undefined && !keeps('config');
  if (hasServersCertificate) {
    const trustOnly = async (): Promise<DialerTls> => {
      const { cert: _cert, key: _key, ...trust } = await tlsDefaults();
      return trust;
    };
    rest = { ...rest, tlsDefaults: trustOnly };
  }
  if (rest.saslUser && !rest.saslPasswordFile)
    throw new InvocationError(
      '--sasl-user needs --sasl-password-file here, because a password from a variable does not go to another ensemble',
    );
  const isWithheld = removed.length > 0 || hasServersCertificate || Boolean(QUOLL_KERBEROS);
  return { args: rest, env: otherVariables, isWithheld };
}
