import { errorOf } from '../../../common/base/error-of.ts';
import type { Finding } from '../../../common/base/finding.ts';
import type { Network } from '../../../common/io/network.ts';
import type { TransportSecurity } from '../../../common/io/transport-security.ts';
import { isWildcardHost } from '../../../common/protocol/server-line.ts';
import { quorumSockets } from '../../cluster/voters.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { type BindIo, isWaitingForName, waitToBindAgain } from '../endpoint/quorum-port.ts';
import { QuorumPortError } from '../system-errors.ts';

/**
 * Tries the handshakes that a start makes only after the fence. While ZooKeeper runs, its servers
 * show the certificates that Quoll's will have.
 */
export function rehearseHandshakes(
  { ensemble }: ServerConfig,
  security: TransportSecurity,
  isZooKeeperRunning: boolean,
): Promise<Finding[]> {
  const all = (ensemble?.servers ?? []).flatMap(({ id, addresses }) =>
    addresses
      .filter(({ host }) => !isWildcardHost(host))
      .map(({ host, electionPort }) => ({ serverId: id, host, port: electionPort })),
  );
  return security.rehearse({
    ownHosts: all.filter(({ serverId }) => serverId === ensemble?.serverId).map(({ host }) => host),
    peers: all.filter(({ serverId }) => serverId !== ensemble?.serverId),
    dialsPeers: isZooKeeperRunning,
  });
}

/**
 * Throws if this server could not listen for peers. Beside ZooKeeper it tries only the address.
 * Otherwise, given `io`, it waits for a missing IP address as a start does.
 */
export async function rehearseQuorumPort(
  { ensemble }: ServerConfig,
  network: Network,
  isZooKeeperRunning: boolean,
  io?: BindIo,
): Promise<void> {
  const own = ensemble?.servers.find(({ id }) => id === ensemble.serverId);
  if (ensemble === null || own === undefined) return;
  const { addresses } = own;
  for (let attempts = 1; ; attempts++) {
    const errors: Error[] = [];
    for (const socket of quorumSockets(ensemble, addresses)) {
      const options = isZooKeeperRunning ? { ...socket, port: 0 } : socket;
      const listener = await network.listen(options, () => null).catch(errorOf);
      if (!(listener instanceof Error)) return listener.close();
      errors.push(listener);
    }
    // The name of a new container may appear in DNS later. ZooKeeper's must be there already.
    if (!isZooKeeperRunning && isWaitingForName(addresses, errors)) return;
    if (isZooKeeperRunning || io === undefined) throw new QuorumPortError(errors[0], own.id);
    await waitToBindAgain({ addresses, errors, attempts }, ensemble, io);
  }
}
