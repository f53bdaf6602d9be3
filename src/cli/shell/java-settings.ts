import { errorOf } from '../../common/base/error-of.ts';
import { printable } from '../../common/base/printable.ts';
import { readFile } from '../../common/io/node/process/machine.ts';
import { pathOfUrl } from '../../server/security/jaas-logins.ts';
import { type Authentication, loadAuthentication } from '../connection/authentication.ts';
import { JavaClientProperties, javaClientTls } from '../connection/java-client.ts';
import { type ConnectionSettings, loadConnection } from '../connection/load.ts';
import type { Login } from '../connection/logins.ts';
import type { ConnectionArguments } from '../connection/options.ts';
import { printWarning, type Terminal } from '../terminal.ts';
import { readProperties } from './properties-file.ts';

const JAAS_FILE = 'java.security.auth.login.config';

export interface ShellSettings {
  readonly connection: ConnectionSettings;
  /** For another ensemble, which gets no login or certificate of the Java client either. */
  readonly foreignConnection: (login: Login) => Promise<ConnectionSettings>;
  readonly hasJavaCredentials: boolean;
  readonly juteMaxbuffer: number | undefined;
}

/** Applies zkCli.sh's JVM options and properties file. The connection options override them. */
export async function loadShellSettings(
  args: ConnectionArguments,
  file: string | undefined,
  terminal: Terminal,
): Promise<ShellSettings> {
  const lines = file === undefined ? [] : readProperties(file);
  const properties = new JavaClientProperties(process.env, lines);
  const isSecure = ['zookeeper.client.secure', 'zookeeper.ssl.client.enable']
    .map((name) => properties.readBoolean(name))
    .includes(true);
  const tls = isSecure ? javaClientTls(properties) : null;
  const given = await loadConnection({ ...tls?.args, ...args }, { ...tls?.env, ...process.env });
  const login = given.authentication.sasl === undefined ? saslOf(properties, terminal) : {};
  const juteMaxbuffer = maxbufferOf(properties, terminal);
  const unread = properties.unread();
  if (unread.length > 0) {
    printWarning(terminal, printable(`no effect in this shell: ${unread.join(', ')}`));
  }
  warnOfZkEnv(properties, terminal);
  const authentication = { ...login, ...given.authentication };
  const trust = { ...tls?.args, tlsCert: undefined, tlsPasswordFile: undefined };
  return {
    connection: { ...given, authentication },
    foreignConnection: (own) =>
      loadConnection({ ...trust, ...own.args }, { ...tls?.env, ...own.env }),
    hasJavaCredentials: login.sasl !== undefined || tls?.args.tlsCert !== undefined,
    juteMaxbuffer,
  };
}

/** The server does not apply zkEnv.sh either, so a login or TLS from that file could fail. */
function warnOfZkEnv({ values }: JavaClientProperties, terminal: Terminal): void {
  const zkEnv = new JavaClientProperties({
    QUOLL_CLIENT_JVMFLAGS: process.env.ZKENV_CLIENT_JVMFLAGS,
  });
  const login = zkEnv.values.has(JAAS_FILE) ? [JAAS_FILE] : [];
  const names = [...login, ...zkEnv.unread()].filter((name) => !values.has(name));
  if (names.length === 0) return;
  const advice = 'set the options that you need in zookeeper-env.sh';
  printWarning(terminal, printable(`no effect in zkEnv.sh: ${names.join(', ')}; ${advice}`));
}

function saslOf(properties: JavaClientProperties, terminal: Terminal): Authentication {
  const location = properties.read(JAAS_FILE);
  if (properties.readBoolean('zookeeper.sasl.client') === false || !location) return {};
  const krb5Config = properties.read('java.security.krb5.conf');
  if (krb5Config) Object.assign(process.env, { KRB5_CONFIG: krb5Config });
  const args = {
    jaas: pathOfUrl(location.replace(/^=/, '')),
    jaasSection: properties.read('zookeeper.sasl.clientconfig'),
    jaasProperties: properties.values,
    kerberosService: servicePrincipalOf(properties),
  };
  try {
    return loadAuthentication(args, {}, readFile);
  } catch (error) {
    // Java continues too. JVMFLAGS often names the server's file, which has no login for clients.
    printWarning(terminal, printable(`continuing without SASL: ${errorOf(error).message}`));
    return {};
  }
}

function servicePrincipalOf(properties: JavaClientProperties): string | undefined {
  const service = properties.read('zookeeper.sasl.client.username') ?? 'zookeeper';
  const principal = properties.read('zookeeper.server.principal') ?? `${service}/_HOST`;
  const realm = properties.read('zookeeper.server.realm');
  if (realm !== undefined && !principal.includes('@')) return `${principal}@${realm}`;
  // Only for the default does the library resolve the host's canonical name and realm.
  return principal === 'zookeeper/_HOST' ? undefined : principal;
}

function maxbufferOf(properties: JavaClientProperties, terminal: Terminal): number | undefined {
  const text = properties.read('jute.maxbuffer');
  if (text === undefined) return undefined;
  const bytes = Number(text);
  if (Number.isInteger(bytes) && bytes > 0) return Math.min(bytes, 2 ** 31 - 1);
  // JVMFLAGS is shared with the server, and ZooKeeper's server ignores such a value too.
  printWarning(
    terminal,
    printable(`jute.maxbuffer is ignored: "${text}" is not a number of bytes`),
  );
  return undefined;
}
