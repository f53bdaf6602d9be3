import type { Peer } from '../../../common/io/network.ts';
import { gossipMembers } from '../../admin/gossip-status.ts';
import type { StartOver } from '../../cluster/start-over.ts';
import { releaseOf } from '../../cluster/transport/hello.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import { PeerQuestions } from '../../cluster/transport/questions.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Connected } from '../instance/peering.ts';
import type { ReplicaCore } from '../instance/replica-core.ts';

const FIRST_RELEASE = releaseOf('0.12.0');

/** All that a hand-back needs of a running member or standalone server. */
export interface RunningReplica {
  readonly replica: Replica;
  readonly serverId: number;
  readonly clusterId: Uint8Array;
  readonly identity: Uint8Array;
  /** Null for a standalone server. */
  readonly peers: RunningPeers | null;
  /** Stops the replica for good, and then starts the server again in this process. */
  restart(): Promise<void>;
}

export interface RunningPeers {
  readonly questions: PeerQuestions;
  others(): readonly PeerAddress[];
  /** The address at which this server is connected to a member. */
  addressOf(serverId: number): Peer | undefined;
  /** False if the member is connected, and its release has no hand-back. */
  canHandBack(serverId: number): boolean;
  /** Those that are connected to this server, by their address if gossip knows it. */
  dynamicObservers(): string[];
}

export function runningReplicaOf(
  { replica, options: { self, storage, io } }: ReplicaCore,
  { peering, member, gossip }: Connected,
  startOver: StartOver,
): RunningReplica {
  const { clusterId } = storage.identity;
  return {
    replica,
    serverId: self.serverId,
    clusterId,
    identity: self.replicaId,
    restart: () => startOver({ reason: 'hand-back', change: async () => {} }),
    peers: peering &&
      member && {
        questions: new PeerQuestions(peering.endpoint, io.clock, clusterId),
        others: () => peering.others(),
        addressOf: (id) => member.peers.welcomeOf(id)?.address,
        canHandBack: (id) => (member.peers.callerOf(id)?.release ?? Infinity) >= FIRST_RELEASE,
        dynamicObservers: () => {
          const known = new Map(gossipMembers(gossip).map(({ id, meta }) => [id, meta?.address]));
          const nameOf = (id: string): string => known.get(id) ?? `observer-${id.slice(0, 8)}`;
          return member.observers.identities.map(nameOf);
        },
      },
  };
}
