import type { ListenOptions } from '../../common/io/network.ts';
import { isVoter, type NamedServer, printEnsemble } from '../../common/protocol/ensemble-text.ts';
import type { ServerAddress } from '../../common/protocol/server-line.ts';
import { printServerLine } from '../../common/protocol/server-line.ts';
import type { Configuration } from '../../core/paxos/configuration.ts';
import { type Membership, membershipToQuorumSpec } from '../../core/state/membership.ts';
import type { EnsembleConfig } from '../config/server-config.ts';
import type { PeerAddress } from './transport/peers.ts';

/** The id of a server that no configuration names. */
export const STANDALONE_SERVER_ID = 1;

export const STANDALONE_CONFIGURATION: Configuration = soleVoter(STANDALONE_SERVER_ID);

/** The first configuration of a server that is alone. */
export function soleVoter(id: number): Configuration {
  const voters = [{ id, weight: 1, group: 0 }];
  const quorums = { voters, electionSize: 0, writeSize: 0, hierarchical: false };
  return { id: 1, quorums, observers: [] };
}

/** The first configuration of an ensemble, from the files of one of its servers. */
export function configurationOf(ensemble: EnsembleConfig): Configuration {
  const { servers, hierarchical, electionQuorumSize, writeQuorumSize } = ensemble;
  const voters = servers.filter(isVoter).map(({ id, weight, group }) => ({ id, weight, group }));
  return {
    id: 1,
    quorums: {
      voters,
      electionSize: electionQuorumSize,
      writeSize: writeQuorumSize,
      hierarchical,
    },
    observers: servers.filter((server) => !isVoter(server)).map(({ id }) => id),
  };
}

/** The configuration that the log has made. */
export function paxosConfigurationOf(membership: Membership): Configuration {
  return {
    id: membership.number,
    quorums: membershipToQuorumSpec(membership),
    observers: membership.members.filter((member) => !isVoter(member)).map(({ id }) => id),
  };
}

/** What the founders of an ensemble have to agree on, as one text. */
export function bootstrapText(ensemble: EnsembleConfig): string {
  const { servers, hierarchical, electionQuorumSize, writeQuorumSize } = ensemble;
  const sizes = `${electionQuorumSize}/${writeQuorumSize}`;
  return `${printEnsemble({ servers, hierarchical }, 0)}\nsizes=${sizes}`;
}

/** The addresses of the peers: from the log if it has them, and otherwise from the files. */
export function peerAddresses(
  servers: readonly NamedServer[],
  membership: Membership | null,
): PeerAddress[] {
  return (membership?.members ?? servers).map((server) => ({
    serverId: server.id,
    addresses: server.addresses.map(({ host, quorumPort: port }) => ({ host, port })),
    identity: membership === null || !isVoter(server) ? null : identityIn(membership, server.id),
  }));
}

function identityIn(membership: Membership, id: number): Uint8Array | null {
  return membership.members.find((member) => member.id === id)?.identity ?? null;
}

/** Every server line in the files, also one that names another server of a shrinking ensemble. */
export function serversInFiles({ servers, remainingServer }: EnsembleConfig): NamedServer[] {
  return remainingServer === undefined ? [...servers] : [...servers, remainingServer];
}

/**
 * The server line of one server, as `Hello` carries it; empty if the files do not name it. It omits
 * the TLS port, which peers do not need.
 */
export function lineOf(servers: readonly NamedServer[], id: number): string {
  const server = servers.find((other) => other.id === id);
  return server === undefined ? '' : printServerLine({ ...server, secureClient: undefined });
}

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
