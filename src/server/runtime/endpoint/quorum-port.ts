import { sleep } from '../../../common/io/clock.ts';
import { isLoopbackHost, type ServerAddress } from '../../../common/protocol/server-line.ts';
import type { PeerListener } from '../../cluster/transport/listener.ts';
import { quorumSockets } from '../../cluster/voters.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { Platform } from '../io.ts';
import { QuorumPortError } from '../system-errors.ts';

const RETRY_MS = 1_000;
const LOG_EVERY_ATTEMPTS = 30;
/** DNS may not have the name yet, or may still have the address of the previous pod. */
const NAME_ERRORS = new Set(['ENOTFOUND', 'EAI_AGAIN', 'EAI_FAIL', 'EADDRNOTAVAIL']);
const IP_LITERAL = /^[\d.]+$|:/;

export type BindIo = Pick<Platform, 'clock' | 'logger' | 'stopped'>;

/** None of this server's addresses could be bound in so many attempts. */
interface BindFailure {
  readonly addresses: readonly ServerAddress[];
  readonly errors: readonly Error[];
  readonly attempts: number;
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
  io: BindIo,
): Promise<void> {
  const { serverId, servers } = config;
  const addresses = servers.find(({ id }) => id === serverId)?.addresses;
  if (addresses === undefined) throw new Error(`no server line names server ${serverId}`);
  for (let attempts = 1; ; attempts++) {
    const errors = await listener.listenOn(quorumSockets(config, addresses));
    if (listener.port !== 0) return;
    await waitToBindAgain({ addresses, errors, attempts }, config, io);
  }
}

/** Waits until the next attempt is due. Throws if waiting cannot help, or no attempt is left. */
export async function waitToBindAgain(
  { addresses, errors, attempts }: BindFailure,
  { serverId, bindAttempts }: EnsembleConfig,
  io: BindIo,
): Promise<void> {
  const failure = new QuorumPortError(errors[0], serverId);
  const awaitsName = isWaitingForName(addresses, errors);
  const lacksAddress = errors.every((one) => 'code' in one && one.code === 'EADDRNOTAVAIL');
  const hasAttempts = bindAttempts === 0 || attempts < bindAttempts;
  if (!awaitsName && !(lacksAddress && hasAttempts)) throw failure;
  if (attempts % LOG_EVERY_ATTEMPTS === 1) {
    const fields = { reason: failure.message };
    if (awaitsName)
      io.logger.warn(fields, "waiting for this server's host name to resolve to a local address");
    else io.logger.warn(fields, 'waiting for this machine to get the address in its server line');
  }
  await sleep(io.clock, RETRY_MS);
  io.stopped?.throwIfAborted();
}
