import { type Command, Option } from 'commander';
import type { DialerTlsSource } from '../../common/io/node/sockets/dialer.ts';
import type { Environment } from '../../server/config/shell-variables.ts';

export interface TlsArguments {
  /** From the server's file, for whatever the other options leave out. */
  readonly tlsDefaults?: DialerTlsSource | undefined;
  readonly tls?: boolean | undefined;
  readonly tlsCa?: string | undefined;
  readonly tlsCaPasswordFile?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  readonly tlsPasswordFile?: string | undefined;
  readonly tlsServerName?: string | undefined;
  /** From a Java client's properties. The certificate must still be trusted. */
  readonly acceptsAnyServerName?: boolean | undefined;
}

export interface AuthArguments {
  readonly auth?: string | undefined;
  readonly authFile?: string | undefined;
  readonly saslUser?: string | undefined;
  readonly saslPasswordFile?: string | undefined;
  readonly jaas?: string | undefined;
  /** From a Java client's properties: the section to use, and values for the file's references. */
  readonly jaasSection?: string | undefined;
  readonly jaasProperties?: ReadonlyMap<string, string>;
  readonly kerberos?: boolean | undefined;
  readonly kerberosKeytab?: string | undefined;
  readonly kerberosPrincipal?: string | undefined;
  readonly kerberosService?: string | undefined;
}

export type ConnectionArguments = TlsArguments & AuthArguments;

const OPTIONS = {
  '--tls-ca <file>': 'trusted CAs, as PEM, PKCS#12 or JKS',
  '--tls-ca-password-file <file>': 'password of --tls-ca; or set QUOLL_TLS_CA_PASSWORD',
  '--tls-cert <file>': 'client certificate and key, as PEM, PKCS#12 or JKS',
  '--tls-key <file>': 'PEM key, if --tls-cert has only the certificate',
  '--tls-password-file <file>': 'password of the key; or set QUOLL_TLS_PASSWORD',
  '--tls-server-name <name>': "name in the server's certificate, if not its host",
  '--auth <scheme:credentials>': 'such as digest:user:password; briefly visible in ps',
  '--auth-file <file>': 'one scheme:credentials per line',
  '--sasl-user <name>': 'authenticate by SASL DIGEST-MD5',
  '--sasl-password-file <file>': 'password of --sasl-user; or set QUOLL_SASL_PASSWORD',
  '--jaas <file>': 'JAAS file with a password or Kerberos login in section Client',
  '--kerberos-keytab <file>': 'get tickets with this keytab',
  '--kerberos-principal <name>': 'own principal, if the keytab has several',
  '--kerberos-service <name>': "the servers' principal, if not zookeeper/_HOST",
};
const GROUP = 'Connection options:';

/** Adds the options that every connecting command has. `loadConnection` reads their values. */
export function addConnectionOptions(command: Command): Command {
  const tls = new Option('--tls', 'use TLS; implied by any --tls-* option or QUOLL_TLS=true');
  command.addOption(tls.helpGroup(GROUP));
  for (const [flags, help] of Object.entries(OPTIONS)) {
    command.addOption(withVariable(new Option(flags, help).helpGroup(GROUP)));
  }
  const help =
    'use the ticket from kinit; implied by any --kerberos-* option or QUOLL_KERBEROS=true';
  return command.addOption(new Option('--kerberos', help).helpGroup(GROUP));
}

function withVariable(option: Option): Option {
  return option.env(variableOf(option.attributeName()));
}

/** Such as QUOLL_AUTH_FILE for `authFile`. */
export function variableOf(attribute: string): string {
  return `QUOLL_${attribute.replace(/[A-Z]/g, '_$&').toUpperCase()}`;
}

/** Adds `--to-auth` and the like, which `destinationConnection` reads. */
export function addDestinationOptions(command: Command): Command {
  for (const flag of ['--to-tls', '--to-kerberos']) command.addOption(new Option(flag).hideHelp());
  for (const flags of Object.keys(OPTIONS)) {
    command.addOption(withVariable(new Option(flags.replace('--', '--to-')).hideHelp()));
  }
  return command.option('--to-plain', 'reach the second ensemble without TLS and credentials');
}

/** The options and variables with the prefix `to`, or null if the second ensemble has none. */
export function destinationConnection(
  args: object,
  env: Environment,
): { readonly args: ConnectionArguments; readonly env: Environment } | null {
  const variables = Object.entries(env).flatMap(([name, value]) =>
    name.startsWith('QUOLL_TO_') ? [[name.replace('_TO_', '_'), value] as const] : [],
  );
  const given = Object.entries(args).flatMap(([name, value]) =>
    /^to[A-Z]/.test(name) ? [[name.charAt(2).toLowerCase() + name.slice(3), value] as const] : [],
  );
  if (given.length + variables.length === 0) return null;
  return { args: Object.fromEntries(given), env: Object.fromEntries(variables) };
}
