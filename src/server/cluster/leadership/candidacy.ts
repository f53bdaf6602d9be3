import type { QuorumSpec } from '../../../core/paxos/quorum.ts';
import { Quorums } from '../../../core/paxos/quorum.ts';
import type { PaxosStatus } from '../../../core/paxos/status.ts';

/** What a member knows of a voter's disk space. It knows nothing of a disconnected voter's. */
export type Space = 'free' | 'full' | 'unknown';

/** What a member reports about itself as a possible leader. */
export interface Candidacy {
  /** `quoll.leaderPriority`. */
  readonly priority: number;
  /** Its disk is neither full nor stalled, and it is connected to an election quorum. */
  readonly isHealthy: boolean;
}

/**
 * The default of `quoll.leaderPriority`, which also stands for versions that report none. ZooKeeper
 * never elects a voter of weight 0, so its users give that weight to the servers of a standby site.
 */
export function defaultPriority({ voters, hierarchical }: QuorumSpec, serverId: number): number {
  return hierarchical && voters.some(({ id, weight }) => id === serverId && weight === 0) ? 0 : 1;
}

/**
 * True if the voters cannot decide a write without a full disk. Further writes would use up that
 * disk's reserve, which sessions need, and reads would end with it.
 */
export function isQuorumFull(quorums: QuorumSpec, spaceOf: (serverId: number) => Space): boolean {
  if (!quorums.voters.some(({ id }) => spaceOf(id) === 'full')) return false;
  const withSpace = quorums.voters.flatMap(({ id }) => (spaceOf(id) === 'free' ? [id] : []));
  return !new Quorums(quorums).isWriteQuorum(new Set(withSpace));
}

/**
 * The voter that should take over from a leader with a full disk, or null if none is better.
 * Replicas fill their disks together, and each leader change takes space from every reserve.
 */
export function successorWithSpace(
  paxos: Pick<PaxosStatus, 'successors' | 'canElectSuccessor'>,
  candidacyOf: (serverId: number) => Candidacy,
  canPromise: boolean,
): number | null {
  const best = paxos.successors.find(({ id, keepsUp }) => keepsUp && candidacyOf(id).isHealthy);
  return best !== undefined && paxos.canElectSuccessor(canPromise) ? best.id : null;
}

/** What a server knows of the voters' disks. */
export interface VoterDisks {
  /** No write can be decided without a voter whose disk is full. */
  readonly isQuorumFull: boolean;
  /** The other voters with a working disk can decide writes. False if that is unknown. */
  readonly hasHealthyQuorum: boolean;
  /** On the leader: a voter that has disk space and can be elected, or null. */
  readonly successorWithSpace: number | null;
}
