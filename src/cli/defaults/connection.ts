import { existsSync, statSync } from 'node:fs';
import { isIP } from 'node:net';
import type { Command } from 'commander';
import { commandText } from '../../common/base/command-text.ts';
import { addressText } from '../../common/base/format.ts';
import type { Peer } from '../../common/io/network.ts';
import type { LoadedConfig } from '../../server/config/load.ts';
import type { ServerConfig } from '../../server/config/server-config.ts';
import { adviceIfDeleted } from '../../server/health/lost-directory-advice.ts';
import { identityOf } from '../configuration/fingerprint.ts';
import { loadWithoutMyid } from '../configuration/load-config.ts';
import { isSameFile, refuseAmbiguousPaths } from '../configuration/relative-paths.ts';
import { askWord } from '../connection/ask-word.ts';
import { loadDialer } from '../connection/load.ts';
import type { ConnectionArguments } from '../connection/options.ts';
import { parseServer } from '../connection/server-address.ts';
import { isTlsTurnedOff, loadTls } from '../connection/tls.ts';
import { InvocationError } from '../exit-code.ts';
import { statusHost } from '../status/host.ts';
import { probe, probeAny } from '../status/probe.ts';
import { clientAddresses, ensembleAddresses, ownAddress } from './addresses.ts';
import { isLocalHost, leadsTo, mayBeLocalHost } from './local-host.ts';
import {
  askIsOtherServer,
  isOtherServer,
  localAccessOf,
  otherServerError,
  storedFingerprint,
} from './local-server.ts';
import { definesDataDir, invalidFile, type Overrides, setDefault } from './options.ts';
import { tlsDefaults } from './tls.ts';

type Arguments = ConnectionArguments & { readonly dataDir?: string };

/** Fills in the server's address, its TLS settings, and the directory with its access token. */
export async function setConnectionDefaults(
  command: Command,
  file: string,
  loaded: LoadedConfig,
): Promise<Overrides> {
  const server = namedServers(command);
  const config = loaded.config ?? (server === undefined ? null : loadWithoutMyid(file, loaded));
  if (config === null) return setListedServers(command, file, loaded);
  const usesTls = await setTlsDefaults(command, config, server);
  const { dataDir } = command.opts<Arguments>();
  if (server !== undefined) return { server, dataDir };
  if (dataDir === undefined) await setOwnServer(command, file, { ...loaded, config }, usesTls);
  else if (!isSameFile(dataDir, config.dataDir))
    return { server: localAccessOf(dataDir)?.server, dataDir };
  return {};
}

/** A deleted data directory takes `myid` with it, and `status` must then still reach the servers. */
async function setListedServers(
  command: Command,
  file: string,
  loaded: LoadedConfig,
): Promise<Overrides> {
  const error = invalidFile(file, loaded);
  const config = loadWithoutMyid(file, loaded);
  if (config === null || existsSync(`${config.dataDir}/myid`)) throw error;
  if (command.name() !== 'status') {
    if (!isKnownMissing(`${config.dataDir}/myid`)) throw error;
    const advice = adviceIfDeleted(commandText`quoll status --config ${file}`);
    throw new InvocationError(`${error.message}. ${advice}`);
  }
  const usesTls = await setTlsDefaults(command, config, undefined);
  const { port } = ownAddress(config, usesTls);
  const lines = config.ensemble?.servers ?? [];
  const peers = lines.flatMap((line) => clientAddresses(line, usesTls, port).slice(0, 1));
  const [first] = peers;
  if (first === undefined) throw error;
  // Again, so that no certificate is expected to have this machine's name.
  command.setOptionValue('tlsDefaults', undefined);
  await setTlsDefaults(command, config, addressText(first));
  setDefault(command, 'server', peers.map(addressText).join());
  return {};
}

/** False for a path in a directory that this user may not enter. */
function isKnownMissing(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) === undefined;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EACCES';
  }
}

/** A flag wins over a variable, and QUOLL_SERVER wins over QUOLL_CONFIG. */
export function namedServers(command: Command): string | undefined {
  const isTyped = (name: string): boolean => command.getOptionValueSource(name) === 'cli';
  if (isTyped('server')) return command.opts().server;
  const { QUOLL_SERVER } = process.env;
  return isTyped('config') || isTyped('dataDir') ? undefined : QUOLL_SERVER || undefined;
}

/** Returns whether the command uses TLS. */
async function setTlsDefaults(
  command: Command,
  config: ServerConfig,
  server: string | undefined,
): Promise<boolean> {
  const given = await loadTls(command.opts(), process.env);
  const { clientTls } = config;
  if (clientTls === null) return given !== null;
  const isSecurePort =
    server !== undefined && parseServer(server).port === clientTls.securePort?.port;
  const isImplied = isSecurePort || clientTls.clientPortMode === 'closed';
  if (given === null && (!isImplied || isTlsTurnedOff(process.env))) return false;
  const hosts = server === undefined ? [ownAddress(config, true).host, ...ownHosts(config)] : [];
  const defaults = await tlsDefaults(clientTls, given && (await given()), hosts);
  command.setOptionValue('tlsDefaults', defaults);
  return true;
}

async function setOwnServer(
  command: Command,
  file: string,
  { config, settings }: LoadedConfig & { readonly config: ServerConfig },
  usesTls: boolean,
): Promise<void> {
  const { dataDir, clientTls } = config;
  const args = command.opts<Arguments>();
  if (!usesTls && clientTls?.clientPortMode === 'closed')
    throw new InvocationError(`${file} has only a TLS port; unset QUOLL_TLS, or pass --server`);
  // A directory that does not exist supplies no wrong myid, port or token.
  if (existsSync(dataDir)) refuseAmbiguousPaths(settings, ['dataDir']);
  const access = localAccessOf(dataDir);
  const bound = access && parseServer(access.server);
  const { host, port } = ownAddress(config, usesTls);
  const own = { host: await hostToDial(host, args), port: port || (bound?.port ?? 0) };
  if (own.port === 0) throw new InvocationError(`${file} has no fixed client port; pass --server`);
  // `wait` runs before a starting server has replaced the token of its previous start.
  const stored = command.name() === 'wait' ? [] : storedFingerprint(dataDir);
  const isOtherDirectory = isOtherServer(stored, file, settings);
  const isOther = async (): Promise<boolean> =>
    (await askIsOtherServer(own, identityOf(file, settings), args)) ?? isOtherDirectory;
  if ((await mayBeLocalHost(host)) && (await isOther()))
    throw otherServerError(`at ${addressText(own)}`, file, 'name a server with --server');
  const isStatus = command.name() === 'status';
  // Only a server that serves is sure to know the other members.
  const asksAll = isStatus && !(await isServing(own, args));
  const servers = asksAll
    ? [own, ...(await otherAddresses(config, usesTls, own.port, args))]
    : [own];
  setDefault(command, 'server', [...new Set(servers.map(addressText))].join());
  command.setOptionValue('home', ensembleAddresses(config, usesTls, own).map(addressText));
  // The token goes only to the server that wrote it. A TLS port may have an address of its own.
  // A container's address is not one of this machine's, so the fingerprint has to vouch for it.
  const boundHost = bound?.host ?? 'localhost';
  const isBoundHost = boundHost !== 'localhost' && (await leadsTo(host, boundHost));
  const isIssuer = (await isLocalHost(host))
    ? usesTls || isBoundHost || [host, boundHost].includes('localhost')
    : isBoundHost && stored.length > 0;
  if (!isIssuer || isOtherDirectory) return;
  command.setOptionValue('tokenDir', dataDir);
  // A command that needs the token reports why it cannot read it.
  const needsToken = !(isStatus || hasCredentials(args));
  if (definesDataDir(command) && (access !== null || needsToken))
    setDefault(command, 'dataDir', dataDir);
}

/**
 * Prefers the address in the server's certificate, if this machine has it. The command presents
 * that certificate too, and the server may compare it with the source address.
 */
async function hostToDial(host: string, { tlsDefaults }: Arguments): Promise<string> {
  const { serverName = '' } = (await tlsDefaults?.()) ?? {};
  const isCandidate = host === 'localhost' && isIP(serverName) !== 0;
  return isCandidate && (await isLocalHost(serverName)) ? serverName : host;
}

function hasCredentials({ auth, authFile, tlsCert, saslUser, jaas, kerberos }: Arguments): boolean {
  return [auth, authFile, tlsCert, saslUser, jaas, kerberos].some(Boolean);
}

function ownHosts({ ensemble, standaloneLine }: ServerConfig): string[] {
  const line = ensemble?.servers.find(({ id }) => id === ensemble.serverId) ?? standaloneLine;
  return line?.addresses.map(({ host }) => host) ?? [];
}

/** One address for each other server: of several, one that answers. */
async function otherAddresses(
  { ensemble }: ServerConfig,
  usesTls: boolean,
  ownPort: number,
  args: Arguments,
): Promise<Peer[]> {
  const host = statusHost({ network: await loadDialer(args), authentication: {} });
  const others = ensemble?.servers.filter(({ id }) => id !== ensemble.serverId) ?? [];
  const chosen = others.map(async (line) => {
    const peers = clientAddresses(line, usesTls, ownPort);
    if (peers.length < 2) return peers;
    return (await probeAny(peers, (peer) => probe(host, peer))).peer ?? [];
  });
  return (await Promise.all(chosen)).flat();
}

async function isServing(server: Peer, args: Arguments): Promise<boolean> {
  const network = await loadDialer(args);
  return /^Mode:/m.test(await askWord(network, server, 'srvr').catch(() => ''));
}
