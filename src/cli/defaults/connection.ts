import type { Command } from 'commander';
import { formatAddress } from '../../client/connect-string.ts';
import type { LoadedConfig } from '../../config/load.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Peer } from '../../io/network.ts';
import { readFile } from '../../io/node/machine.ts';
import { isWildcardHost } from '../../protocol/server-line.ts';
import { type LocalAccess, localAccessPath, parseLocalAccess } from '../../runtime/local-access.ts';
import { askWord } from '../connection/ask-word.ts';
import { loadConnection } from '../connection/load.ts';
import type { ConnectionArguments } from '../connection/options.ts';
import { environmentServer, parseServer } from '../connection/server-address.ts';
import { loadTls } from '../connection/tls.ts';
import { InvocationError } from '../exit-code.ts';
import { hasOption, invalidFile, setDefault } from './options.ts';
import { tlsDefaults } from './tls.ts';

type Arguments = ConnectionArguments & { readonly dataDir?: string };

/** Fills in the server's address, its TLS settings, and the directory with its access token. */
export async function setConnectionDefaults(
  command: Command,
  file: string,
  loaded: LoadedConfig,
): Promise<void> {
  const { config } = loaded;
  if (config === null) throw invalidFile(file, loaded);
  const args = command.opts<Arguments>();
  const named = namedServer(command);
  const givenTls = await loadTls(args, process.env);
  const { clientTls } = config;
  const isSecurePort = named !== null && named.port === clientTls?.securePort?.port;
  const usesTls = givenTls !== null || isSecurePort || clientTls?.clientPortMode === 'closed';
  let { host, port } = ownAddress(config, usesTls);
  if (usesTls && clientTls !== null) {
    const defaults = await tlsDefaults(
      clientTls,
      givenTls && (await givenTls()),
      named ? [] : [host, ...ownHosts(config)],
    );
    command.setOptionValue('tlsDefaults', defaults.tls);
    host = defaults.host ?? host;
  }
  // The token must not go to another server than the file's.
  if (named !== null || args.dataDir !== undefined) return;
  const access = localAccessOf(config);
  if (port === 0 && access !== null) port = parseServer(access.server).port;
  if (port === 0) throw new InvocationError(`${file} has no fixed client port; pass --server`);
  const isStatus = command.name() === 'status';
  const own = { host, port };
  // Only a server that serves is sure to know the other members.
  const asksAll = isStatus && !(await isServing(own, command.opts()));
  const servers = asksAll ? [own, ...otherAddresses(config, usesTls, port)] : [own];
  setDefault(command, 'server', [...new Set(servers.map(formatAddress))].join());
  // A command that needs the token reports why it cannot read it.
  const needsToken = !(isStatus || hasCredentials(args));
  if (hasOption(command, 'dataDir') && (access !== null || needsToken))
    setDefault(command, 'dataDir', config.dataDir);
}

/** A flag wins over a variable, and QUOLL_SERVER wins over QUOLL_CONFIG. */
function namedServer(command: Command): Peer | null {
  if (command.getOptionValueSource('server') === 'cli') return parseServer(command.opts().server);
  const isIgnored = ['config', 'dataDir'].some(
    (one) => command.getOptionValueSource(one) === 'cli',
  );
  const server = isIgnored ? undefined : environmentServer();
  return server === undefined ? null : parseServer(server);
}

function hasCredentials({ auth, authFile, tlsCert, saslUser, jaas, kerberos }: Arguments): boolean {
  return [auth, authFile, tlsCert, saslUser, jaas, kerberos].some(Boolean);
}

function ownAddress(config: ServerConfig, usesTls: boolean): Peer {
  const plain = { host: config.clientPortAddress, port: config.clientPort };
  const { host, port } = (usesTls ? config.clientTls?.securePort : null) ?? plain;
  return { host: host === undefined || isWildcardHost(host) ? 'localhost' : host, port };
}

function ownHosts({ ensemble, standaloneLine }: ServerConfig): string[] {
  const line = ensemble?.servers.find(({ id }) => id === ensemble.serverId) ?? standaloneLine;
  return line?.addresses.map(({ host }) => host) ?? [];
}

/** A server whose line has no client port is assumed to use the same port as this one. */
function otherAddresses({ ensemble }: ServerConfig, usesTls: boolean, ownPort: number): Peer[] {
  const others = ensemble?.servers.filter(({ id }) => id !== ensemble.serverId) ?? [];
  return others.flatMap(({ addresses, client, secureClient }) => {
    const listed = usesTls ? secureClient : client;
    const host = [listed?.host, addresses[0]?.host].find((one) => one && !isWildcardHost(one));
    return host === undefined ? [] : { host, port: listed?.port ?? ownPort };
  });
}

async function isServing(server: Peer, args: Arguments): Promise<boolean> {
  const { network } = await loadConnection(args);
  return /^Mode:/m.test(await askWord(network, server, 'srvr').catch(() => ''));
}

/** Null if the server is stopped, or belongs to another user. */
function localAccessOf({ dataDir }: ServerConfig): LocalAccess | null {
  try {
    return parseLocalAccess(readFile(localAccessPath(dataDir)));
  } catch {
    return null;
  }
}
