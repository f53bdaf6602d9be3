import type { SaslMechanism } from '../../client/core/credentials.ts';
import { digestMd5 } from '../../client/digest-md5.ts';
import type { ClientOptions, Credential } from '../../client/open.ts';
import { errorOf } from '../../common/base/error-of.ts';
import {
  hasInvisibleMark,
  INVISIBLE_MARK,
  isUndecoded,
  linesOf,
  NotUtf8Error,
} from '../../common/base/text-file.ts';
import { environmentEntries } from '../../common/io/node/process/process-facts.ts';
import { type KerberosOptions, kerberos } from '../../entry/kerberos.ts';
import type { Environment } from '../../server/config/shell-variables.ts';
import { JaasError, parseJaas } from '../../server/security/jaas.ts';
import { type DigestLogin, digestLogin, kerberosLogin } from '../../server/security/jaas-logins.ts';
import { InvocationError } from '../exit-code.ts';
import type { AuthArguments } from './options.ts';

export interface Authentication extends Pick<ClientOptions, 'auth' | 'sasl'> {
  /** The likely cause, should the server reject the SASL credentials. */
  readonly hint?: string;
  /** Reads `--auth-file` again, and returns what `auth` would be now. */
  readonly currentAuth?: () => readonly Credential[];
}

type ReadFile = (path: string) => string;
type Login = DigestLogin | KerberosOptions;

const KERBEROS_HINT =
  'the server rejected the Kerberos ticket; check its log, and --kerberos-service';

/** Errors name the option or line, and never quote it. */
export function loadAuthentication(
  args: AuthArguments,
  env: Environment,
  readFile: ReadFile,
): Authentication {
  const read: ReadFile = (path) => {
    try {
      return readFile(path);
    } catch (error) {
      throw new InvocationError(`cannot read ${path}: ${errorOf(error).message}`);
    }
  };
  // An argument with that character has been refused, so these come from variables.
  const texts = {
    QUOLL_AUTH: args.auth,
    QUOLL_SASL_USER: args.saslUser,
    QUOLL_SASL_PASSWORD: args.saslUser && !args.saslPasswordFile ? env.QUOLL_SASL_PASSWORD : '',
  };
  for (const [name, text = ''] of Object.entries(texts)) {
    if (isUndecoded(text)) {
      const advice = 'set it in UTF-8, or use --auth-file or --sasl-password-file';
      throw new InvocationError(new NotUtf8Error(`a variable such as ${name}`, advice).message);
    }
  }
  const currentAuth = rereading(() => [
    ...(args.auth ? [parseCredential(args.auth, '--auth')] : []),
    ...(args.authFile ? parseAuthFile(args.authFile, readSecret(args.authFile, read)) : []),
  ]);
  return { auth: currentAuth(), currentAuth, ...loadSasl(args, env, read) };
}

function loadSasl(args: AuthArguments, env: Environment, read: ReadFile): Authentication {
  const login = saslLogin(args, env, read);
  if (login === null) return {};
  if (!('password' in login)) return { sasl: kerberos(login), hint: KERBEROS_HINT };
  const currentLogin = rereading(() => {
    const renewed = saslLogin(args, env, read);
    if (renewed !== null && 'password' in renewed && renewed.password !== '') return renewed;
    throw new InvocationError('the file has no password');
  }, login);
  const sasl: SaslMechanism = () => {
    const { username, password } = currentLogin();
    return digestMd5({ user: username, password })();
  };
  if (!args.saslPasswordFile || login.password === login.password.trim()) return { sasl };
  return { sasl, hint: `the password in ${args.saslPasswordFile} has leading or trailing blanks` };
}

/** Returns a function that calls `read` again, or gives the last valid result if that fails. */
function rereading<T>(read: () => T, initial: T = read()): () => T {
  let latest = initial;
  return () => {
    try {
      latest = read();
    } catch (error) {
      // A file may be half written, or removed after the start.
      if (!(error instanceof InvocationError)) throw error;
    }
    return latest;
  };
}

function readSecret(path: string, read: ReadFile): string {
  const text = read(path);
  if (isUndecoded(text)) throw new InvocationError(new NotUtf8Error(path).message);
  return text;
}

function parseAuthFile(path: string, text: string): Credential[] {
  const credentials = linesOf(text)
    .map((line) => line.trim())
    .flatMap((line, i) => (/^(#|$)/.test(line) ? [] : parseCredential(line, `${path}:${i + 1}`)));
  if (credentials.some(({ auth }) => hasInvisibleMark(String(auth))))
    throw new InvocationError(`${path} ${INVISIBLE_MARK}`);
  if (credentials.length > 0) return credentials;
  throw new InvocationError(`${path} has no credentials; add a line scheme:credentials`);
}

function parseCredential(text: string, source: string): Credential {
  const colon = text.indexOf(':');
  if (colon > 0) return { scheme: text.slice(0, colon), auth: text.slice(colon + 1) };
  throw new InvocationError(
    `${source} must be scheme:credentials, such as digest:super:<password>`,
  );
}

function saslLogin(args: AuthArguments, env: Environment, read: ReadFile): Login | null {
  const { saslUser, saslPasswordFile, jaas, kerberosKeytab, kerberosPrincipal } = args;
  const { QUOLL_KERBEROS = '' } = env;
  const servicePrincipal = args.kerberosService;
  if (saslUser && jaas) throw new InvocationError('pass either --sasl-user or --jaas');
  if (saslUser && (args.kerberos || kerberosKeytab || kerberosPrincipal)) {
    throw new InvocationError('pass either --sasl-user or the --kerberos options');
  }
  if (jaas && (kerberosKeytab || kerberosPrincipal)) {
    throw new InvocationError('pass either --jaas, or --kerberos-keytab and --kerberos-principal');
  }
  if (!saslUser) {
    if (saslPasswordFile) throw new InvocationError('--sasl-password-file needs --sasl-user');
    if (jaas) return jaasLogin(jaas, read(jaas), args);
    const login = { keytab: kerberosKeytab, principal: kerberosPrincipal, servicePrincipal };
    const isRequested = args.kerberos || !/^(|false|no|0)$/i.test(QUOLL_KERBEROS);
    return isRequested || Object.values(login).some(Boolean) ? login : null;
  }
  const { QUOLL_SASL_PASSWORD } = env;
  const password = saslPasswordFile
    ? readSecret(saslPasswordFile, read).replace(/[\r\n]+$/, '')
    : QUOLL_SASL_PASSWORD;
  if (password !== undefined) return { username: saslUser, password };
  throw new InvocationError('--sasl-user needs --sasl-password-file or QUOLL_SASL_PASSWORD');
}

function jaasLogin(path: string, text: string, args: AuthArguments): Login {
  const { jaasSection: section = 'Client', kerberosService: servicePrincipal } = args;
  const properties = new Map([...environmentEntries(), ...(args.jaasProperties ?? [])]);
  try {
    const entries = parseJaas(text, properties, [section]).get(section) ?? [];
    const digest = digestLogin(entries);
    if (digest !== null) return digest;
    const login = kerberosLogin(entries);
    if (login !== null) {
      const { keyTab, ticketCache, principal } = login;
      const source =
        keyTab === null ? { ticketCache: ticketCache ?? undefined } : { keytab: keyTab };
      return { ...source, principal: principal ?? undefined, servicePrincipal };
    }
  } catch (error) {
    if (!(error instanceof JaasError)) throw error;
    throw new InvocationError(`${path}:${error.line}: ${error.message}`);
  }
  throw new InvocationError(
    `${path} has no ${section} section with username and password, or with Krb5LoginModule`,
  );
}
