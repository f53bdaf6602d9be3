/** What a server prints on standard output: scripts wait for it, people copy from it. */

import { resolve } from 'node:path';
import { VERSION } from '../../common/base/build.ts';
import { commandText } from '../../common/base/command-text.ts';
import { bracketed } from '../../common/base/format.ts';
import { isLoopbackHost, isWildcardHost } from '../../common/protocol/server-line.ts';
import type { RunningServer } from '../../entry/server.ts';
import type { ServerConfig } from '../../server/config/server-config.ts';
import type { Settings } from '../../server/config/settings.ts';
import { paint } from '../terminal.ts';

/** The keys from which `--config` learns how to reach a server. */
const CONNECTION_KEYS = /^(ssl\.(?!quorum\.)|secureClientPort|clientPort|server\.|dataDir$)/;

export function servingLines(
  config: ServerConfig,
  settings: Settings,
  server: Pick<RunningServer, 'address' | 'port' | 'securePort' | 'httpUrl'>,
  colours: boolean,
): string {
  const { address, port, securePort, httpUrl } = server;
  const isEverywhere = isWildcardHost(address);
  const target = `${isEverywhere ? 'localhost' : bracketed(address)}:${port}`;
  const where = isEverywhere ? `${target} and all other addresses` : target;
  const tls = securePort == null ? '' : `TLS port: ${securePort}. `;
  const command =
    port === securePort
      ? tlsCommand(config, settings, isEverywhere ? `${publicHost(config)}:${port}` : target)
      : commandText`zkCli.sh -server ${target}`;
  return (
    `Quoll ${VERSION} serves ${paint(colours, 'green', where)}, data in ${config.dataDir}. ` +
    `${tls}Connect: ${command}\n${consoleLine(config, httpUrl)}`
  );
}

function tlsCommand({ clientTls }: ServerConfig, settings: Settings, target: string): string {
  const source = settings.sourceOf('dataDir');
  const needed = [...settings.all()].filter(({ name }) => CONNECTION_KEYS.test(name));
  if (source.kind === 'file' && needed.every((one) => one.source.kind === 'file'))
    return commandText`quoll shell --config ${resolve(source.path)}`;
  return clientTls?.clientAuth === 'need'
    ? commandText`quoll shell --server ${target} --tls-ca CA.pem --tls-cert CLIENT.pem`
    : commandText`quoll shell --server ${target} --tls-ca CA.pem`;
}

function consoleLine(config: ServerConfig, url: string | null | undefined): string {
  if (!url || !config.http.admin?.hasApi) return '';
  return `Console: ${url.replace('https://localhost:', `https://${publicHost(config)}:`)}\n`;
}

/** The host of the server's own line. Its certificate has that name, and seldom `localhost`. */
function publicHost({ ensemble, standaloneLine }: ServerConfig): string {
  const line = ensemble?.servers.find(({ id }) => id === ensemble.serverId) ?? standaloneLine;
  const own = line?.addresses.find(({ host }) => !isWildcardHost(host) && !isLoopbackHost(host));
  return bracketed(own?.host ?? 'localhost');
}
