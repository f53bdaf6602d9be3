import { type QuorumSpec, Quorums } from '../../../core/paxos/quorum.ts';
import type { PaxosStatus } from '../../../core/paxos/status.ts';
import type { Candidacy } from './candidacy.ts';

/** What a member knows of a voter's disk space. It knows nothing of a disconnected voter's. */
export type Space = 'free' | 'full' | 'unknown';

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
