import type { PeerListener } from '../../cluster/transport/listener.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import { sleep } from '../../io/clock.ts';
import type { ListenOptions } from '../../io/network.ts';
import { isLoopbackHost, type ServerAddress } from '../../protocol/server-line.ts';
import type { Platform } from '../io.ts';
import { QuorumPortError } from '../system-errors.ts';

const RETRY_MS = 1_000;
const LOG_EVERY_ATTEMPTS = 30;
/** DNS may not have the name yet, or may still have the address of the previous pod. */
const NAME_ERRORS = new Set(['ENOTFOUND', 'EAI_AGAIN', 'EAI_FAIL', 'EADDRNOTAVAIL']);
const IP_LITERAL = /^[\d.]+$|:/;

export function quorumSockets(
  { quorumListenOnAllIPs }: EnsembleConfig,
  addresses: readonly ServerAddress[],
): ListenOptions[] {
  return addresses.map(({ host, quorumPort }) => ({
    host: quorumListenOnAllIPs ? undefined : host,
    port: quorumPort,
    backlog: undefined,
  }));
}

/** Whether all members listen only on loopback addresses. */
export function isOnLoopback({ quorumListenOnAllIPs, servers }: EnsembleConfig): boolean {
  const hosts = servers.flatMap(({ addresses }) => addresses.map(({ host }) => host));
  return !quorumListenOnAllIPs && hosts.every(isLoopbackHost);
}

/** Whether these failures to listen may end when DNS changes. */
export function isWaitingForName(
  addresses: readonly ServerAddress[],
  errors: readonly Error[],
): boolean {
  const hasName = addresses.some(({ host }) => !IP_LITERAL.test(host));
  return hasName && errors.some((one) => 'code' in one && NAME_ERRORS.has(String(one.code)));
}

/** Listens on the addresses of this server's line. As in ZooKeeper, one of them is enough. */
export async function openQuorumPort(
  listener: Pick<PeerListener, 'listenOn' | 'port'>,
  config: EnsembleConfig,
  io: Pick<Platform, 'clock' | 'logger' | 'stopped'>,
): Promise<void> {
  const { serverId, servers } = config;
  const addresses = servers.find(({ id }) => id === serverId)?.addresses;
  if (addresses === undefined) throw new Error(`no server line names server ${serverId}`);
  for (let attempt = 0; ; attempt++) {
    const errors = await listener.listenOn(quorumSockets(config, addresses));
    if (listener.port !== 0) return;
    const failure = new QuorumPortError(errors[0], serverId);
    if (!isWaitingForName(addresses, errors)) throw failure;
    if (attempt % LOG_EVERY_ATTEMPTS === 0) {
      const message = "waiting for this server's host name to resolve to a local address";
      io.logger.warn({ reason: failure.message }, message);
    }
    await sleep(io.clock, RETRY_MS);
    io.stopped?.throwIfAborted();
  }
}
