import { decodeTextFile } from '../../base/text-file.ts';
import type { CommandTls, DialerTls } from '../../io/node/dialer.ts';
import {
  decodeKeyStore,
  decodeTrustStore,
  pemOf,
  readStoreFile,
  type StoreFile,
} from '../../security/tls/key-store.ts';
import { InvocationError } from '../exit-code.ts';
import type { Environment, TlsArguments } from './options.ts';

/** Null selects plaintext. An empty variable counts as unset. */
export async function loadTls(args: TlsArguments, env: Environment): Promise<DialerTls | null> {
  const { tlsCa, tlsCaPasswordFile, tlsCert, tlsKey, tlsPasswordFile, tlsServerName } = args;
  const { QUOLL_TLS = '', QUOLL_TLS_CA_PASSWORD, QUOLL_TLS_PASSWORD } = env;
  if (!tlsCert && (tlsKey || tlsPasswordFile)) {
    throw new InvocationError('--tls-key and --tls-password-file need --tls-cert');
  }
  if (!tlsCa && tlsCaPasswordFile)
    throw new InvocationError('--tls-ca-password-file needs --tls-ca');
  const isRequested = args.tls || !/^(|false|no|0)$/i.test(QUOLL_TLS);
  if (!(isRequested || tlsCa || tlsCert || tlsServerName)) return null;
  let tls: CommandTls = tlsServerName ? { serverName: tlsServerName } : {};
  if (args.acceptsAnyServerName && !tlsServerName) tls = { acceptsAnyName: true };
  if (tlsCa) {
    const store = await read('--tls-ca', tlsCa, tlsCaPasswordFile, QUOLL_TLS_CA_PASSWORD);
    tls = { ...tls, ca: (await decodeTrustStore(store)).map(String) };
  }
  if (!tlsCert) return tls;
  const store = await read('--tls-cert', tlsCert, tlsPasswordFile, QUOLL_TLS_PASSWORD);
  const bytes = tlsKey ? joinPem(store, await read('--tls-key', tlsKey)) : store.bytes;
  return { ...tls, ...pemOf(await decodeKeyStore({ ...store, bytes })) };
}

function read(origin: string, path: string, passwordFile = '', password = ''): Promise<StoreFile> {
  return readStoreFile({ origin, path, password, passwordPath: passwordFile || null });
}

function joinPem(...files: StoreFile[]): Buffer {
  return Buffer.from(files.map(({ bytes }) => decodeTextFile(bytes)).join('\n'));
}
