import type { Peer } from '../../common/io/network.ts';
import { isWildcardHost, type ServerLine } from '../../common/protocol/server-line.ts';
import type { ServerConfig } from '../../server/config/server-config.ts';

const LOOPBACK = ['localhost', '127.0.0.1'];

/** Where a client on the same machine reaches the server. */
export function ownAddress(config: ServerConfig, usesTls: boolean): Peer {
  const plain = { host: config.clientPortAddress, port: config.clientPort };
  const { host, port } = (usesTls ? config.clientTls?.securePort : null) ?? plain;
  return { host: host === undefined || isWildcardHost(host) ? 'localhost' : host, port };
}

/** A server whose line has no client port is assumed to use the same port as this one. */
export function clientAddresses(line: ServerLine, usesTls: boolean, ownPort: number): Peer[] {
  const { host, port = ownPort } = (usesTls ? line.secureClient : line.client) ?? {};
  if (host && !isWildcardHost(host)) return [{ host, port }];
  return line.addresses.flatMap((one) =>
    isWildcardHost(one.host) ? [] : { host: one.host, port },
  );
}

/** The addresses by which an operand may name the ensemble of the server at `own`. */
export function ensembleAddresses(config: ServerConfig, usesTls: boolean, own: Peer): Peer[] {
  const lines = config.ensemble?.servers ?? [];
  const isOnLoopback = LOOPBACK.includes(ownAddress(config, usesTls).host);
  return [
    ...(isOnLoopback ? LOOPBACK : []).map((host) => ({ host, port: own.port })),
    ...lines.flatMap((line) => clientAddresses(line, usesTls, own.port)),
  ];
}
