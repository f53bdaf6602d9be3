/**
 * Binds each credential of a command to the ensemble that it was given for. `--auth` sends its
 * password as it is, so a command that takes hosts from its operands or its input connects through
 * `Logins`, and never pairs a host with credentials by itself.
 */

import type { Command } from 'commander';
import type { Client } from '../../client/client.ts';
import { parseConnectString } from '../../client/connect-string.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { addressText } from '../../common/base/format.ts';
import type { DialerTls } from '../../common/io/node/sockets/dialer.ts';
import type { Environment } from '../../server/config/shell-variables.ts';
import { hasOption } from '../defaults/options.ts';
import { InvocationError } from '../exit-code.ts';
import { ConnectError, type ConnectOptions, connectOnce } from './connect-once.ts';
import { loadConnection } from './load.ts';
import { type ConnectionArguments, destinationConnection, variableOf } from './options.ts';

/** The first or the second operand. A command with one znode has only a source. */
export type Side = 'source' | 'destination';

/** What `loadConnection` gets for one ensemble. */
export interface Login {
  readonly args: ConnectionArguments;
  readonly env: Environment;
  /** The command has credentials, and this ensemble gets none of them. */
  readonly isWithheld?: boolean;
}

/** The hosts that an operand names: undefined for a znode without one, and null for a file. */
type Servers = string | undefined | null;

interface Arguments extends ConnectionArguments {
  /** Absent for a command in the shell, whose session has its own credentials. */
  readonly server?: string;
  /** The other addresses of the ensemble of `--config`, or the addresses that started the shell. */
  readonly home?: readonly string[];
}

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

export class Logins {
  /** The addresses of `--server`, `--config` or QUOLL_SERVER. Empty if none of them is set. */
  readonly home: readonly string[];
  private readonly command: Command;
  private readonly args: Arguments;
  private readonly env: Environment;
  private readonly operands: Readonly<Record<Side, Servers>>;
  private readonly separate: Login | null;
  /** Where typed credentials go, and where those of variables and of `--config` go. */
  private readonly targets: Readonly<Record<'typed' | 'inherited', string | undefined>>;

  /** `operands` are the source and the destination. Call it when the options are complete. */
  constructor(command: Command, operands: readonly Servers[], env: Environment = process.env) {
    const args = command.opts<Arguments>();
    const [source, destination = operands.length < 2 ? null : undefined] = operands;
    const given = hasOption(command, 'toAuth') ? destinationConnection(args, env) : null;
    const isNamed = command.getOptionValueSource('server') !== 'default';
    this.command = command;
    this.args = args;
    this.env = env;
    this.operands = { source, destination };
    this.separate = given;
    this.home = [...(isNamed && args.server ? addressesOf(args.server) : []), ...(args.home ?? [])];
    const first = (source === null ? destination : source) ?? args.server;
    const usual = destination === undefined ? args.server : first;
    const typed = given === null ? usual : first;
    const inherited = this.home.join() || usual;
    // A connect string may list only some servers of the ensemble, or more than `home` does.
    const isOne = typed !== undefined && isOneEnsemble(typed, inherited);
    this.targets = {
      typed: isOne ? [...addressesOf(typed), ...this.home].join() : typed,
      inherited,
    };
  }

  async connect(servers: string, side: Side, options: ConnectOptions): Promise<Client> {
    const { args, env, isWithheld } = this.of(servers, side);
    return connectOnce(servers, await loadConnection(args, env), options).catch(
      (error: unknown) => {
        // The server may require a client certificate or a SASL login.
        const advice = error instanceof ConnectError && isWithheld ? this.advice() : null;
        if (advice === null) throw error;
        throw new ConnectError(`${errorOf(error).message} (${advice})`, { cause: error });
      },
    );
  }

  /** Whether these servers are known not to be the ensemble that the command was started for. */
  isForeign(servers: string): boolean {
    return this.home.length > 0 && !isOneEnsemble(servers, this.home.join());
  }

  /** Whether this side logs in with the options that have the prefix `to`. */
  isSeparate(side: Side): boolean {
    return side === 'destination' && this.separate !== null;
  }

  /** The connection options for these servers, without the credentials of other ensembles. */
  of(servers: string | undefined, side: Side = 'source'): Login {
    const { args, env, targets } = this;
    if (side === 'destination' && this.separate !== null) return this.separate;
    const getsTyped = isOneEnsemble(servers, targets.typed);
    const getsInherited = isOneEnsemble(servers, targets.inherited);
    if (getsTyped && getsInherited) return { args, env };
    const ownValue = (name: (typeof CREDENTIALS)[number]): unknown => {
      if (!this.isTyped(name)) return getsInherited ? args[name] : undefined;
      if (getsTyped) return args[name];
      // An option that was typed for the other ensemble hides the variable in `args`.
      return getsInherited && name !== 'kerberos' ? env[variableOf(name)] : undefined;
    };
    let own: ConnectionArguments = {
      ...args,
      ...Object.fromEntries(CREDENTIALS.map((name) => [name, ownValue(name)])),
    };
    if (args.tlsCert && own.tlsCert !== args.tlsCert) {
      const { QUOLL_TLS_KEY, QUOLL_TLS_PASSWORD_FILE } = own.tlsCert ? env : ({} as Environment);
      own = { ...own, tls: true, tlsKey: QUOLL_TLS_KEY, tlsPasswordFile: QUOLL_TLS_PASSWORD_FILE };
    }
    const login = getsInherited ? { args: own, env } : withoutInherited(own, env);
    const usesServersTls = args.tlsDefaults !== undefined;
    const getsAny = hasCredentials(login) || (usesServersTls && getsInherited);
    return { ...login, isWithheld: !getsAny && (hasCredentials({ args, env }) || usesServersTls) };
  }

  /** Which option logs in where, for a command that was denied access. Null if it has none. */
  advice(): string | null {
    const { server } = this.args;
    const [left, right] = [this.operands.source, this.operands.destination].map((one) =>
      one === undefined ? server : one,
    );
    const isInShell = server === undefined;
    const lacks = (servers: Servers, side: Side): boolean =>
      typeof servers === 'string' &&
      (isInShell ? !this.isSeparate(side) : this.of(servers, side).isWithheld === true);
    const hints: string[] = [];
    if (lacks(left, 'source')) {
      const needsBoth = this.operands.destination === undefined && this.separate === null;
      const option = needsBoth
        ? `--auth, and those of ${right} with --to-auth`
        : '--auth, --tls-cert or --jaas';
      hints.push(
        `${left} got no credentials; ${isInShell ? 'run the command outside the shell, and pass its own with --auth' : `pass its own with ${option}`}`,
      );
    }
    if (lacks(right, 'destination'))
      hints.push(
        `${right} got no credentials; pass its own with --to-auth, --to-tls-cert or --to-jaas`,
      );
    if (hints.length > 0) return hints.join('. ');
    if (left === null || right === null || isOneEnsemble(left, right))
      return isInShell ? null : 'log in with --auth, --tls-cert or --jaas';
    if (right === undefined) return null;
    return `log in${left === undefined ? '' : ` to ${left} with --auth, and`} to ${right} with --to-auth`;
  }

  private isTyped(option: string): boolean {
    return this.command.getOptionValueSource(option) === 'cli';
  }
}

/** Two connect strings with a server in common name one ensemble, whatever their chroots. */
function isOneEnsemble(left: string | undefined, right: string | undefined): boolean {
  if (left === undefined || right === undefined) return left === right;
  return addressesOf(left).some((address) => addressesOf(right).includes(address));
}

function addressesOf(servers: string): string[] {
  return parseConnectString(servers).hosts.map(addressText);
}

function hasCredentials({ args, env }: Login): boolean {
  return CREDENTIALS.some((name) => args[name]) || Boolean(env.QUOLL_KERBEROS);
}

/** Removes the credentials that have no option of their own. TLS and its trusted CAs stay. */
function withoutInherited(args: ConnectionArguments, env: Environment): Login {
  if (args.saslUser && !args.saslPasswordFile)
    throw new InvocationError(
      '--sasl-user needs --sasl-password-file here, because a password from a variable does not go to another ensemble',
    );
  const { QUOLL_KERBEROS, QUOLL_SASL_PASSWORD, ...otherVariables } = env;
  const { tlsDefaults } = args;
  if (tlsDefaults === undefined) return { args, env: otherVariables };
  const trustOnly = async (): Promise<DialerTls> => {
    const { cert: _cert, key: _key, ...trust } = await tlsDefaults();
    return trust;
  };
  return { args: { ...args, tlsDefaults: trustOnly }, env: otherVariables };
}
