import { sameBytes } from '../../../common/base/bytes.ts';
import { type Configuration, isVoterIn } from '../../../core/paxos/configuration.ts';
import { type QuorumSpec, Quorums } from '../../../core/paxos/quorum.ts';
import type { Timeouts } from '../../config/timeouts.ts';
import { answering, awaitedIn, type PollResult, serverIdsOf } from '../peer-poll.ts';
import type { ProbeReply } from './probe.ts';

export interface Voters {
  readonly serverId: number;
  readonly configuration: Configuration;
  /** The voters and quorum rules of the file. */
  readonly listed: QuorumSpec;
  /** Voters of the file that have been voters in the log, and so were removed if they are none. */
  readonly knownVoters: readonly number[];
}

export interface ElectionFacts extends Voters {
  readonly clusterId: Uint8Array;
  readonly waitedMs: number;
  /** See `StartWait`. */
  readonly isWaitOver: boolean;
  readonly timeouts: Timeouts;
  readonly hasLeader: boolean;
  /** The server has answered, or all its addresses refuse. */
  readonly hasTried: (id: number) => boolean;
  /** The server takes this one for a duplicate, and so has not said what it remembers. */
  readonly isRefusedBy: (id: number) => boolean;
  readonly counts: (id: number) => boolean;
  readonly isForeign: (id: number, used: ProbeReply['used']) => boolean;
}

/** The reasons for which a voter stays out of elections. It follows a leader meanwhile. */
export interface ElectionPlan {
  /** Voters that have not had the chance to say that this one was rolled back. */
  readonly unheard: readonly number[];
  /** Voters of the file whose answers are missing; null once a quorum has answered. */
  readonly awaited: readonly number[] | null;
  /** A voter of the file that has applied a later configuration than this one knows. */
  readonly serverAhead: number | null;
}

/**
 * Whether a voter may take part in elections. A check that `before` has passed stays passed. Pure.
 */
export function planElection(
  facts: ElectionFacts,
  probes: readonly PollResult<ProbeReply>[],
  before: ElectionPlan | null,
): ElectionPlan {
  const { configuration, clusterId, waitedMs, isWaitOver, timeouts } = facts;
  const isUnheard = (id: number): boolean =>
    facts.isRefusedBy(id)
      ? !isWaitOver || waitedMs < timeouts.duplicateGraceMs
      : !isWaitOver && !facts.hasTried(id);
  const voters = before?.unheard.length === 0 ? [] : configuration.quorums.voters;
  const ours = answering(probes).filter(
    ({ serverId, reply }) =>
      sameBytes(reply.clusterId ?? clusterId, clusterId) && !facts.isForeign(serverId, reply.used),
  );
  return {
    unheard: voters.map(({ id }) => id).filter(isUnheard),
    awaited: before?.awaited === null ? null : missingAnswers(facts, probes, serverIdsOf(ours)),
    serverAhead:
      ours.find(({ reply }) => reply.configurationId > configuration.id)?.serverId ?? null,
  };
}

export function isBarred({ unheard, awaited, serverAhead }: ElectionPlan): boolean {
  return unheard.length > 0 || awaited !== null || serverAhead !== null;
}

/**
 * A file that lists voters which the log lacks means one of two things: the ensemble is about to
 * grow, or it has grown and this volume is older than that. Only the listed servers can tell.
 */
export function votersToAsk(facts: Voters): number[] {
  const { serverId, configuration } = facts;
  const ids = listedVoters(facts).map(({ id }) => id);
  const isSettled =
    !isVoterIn(configuration, serverId) || ids.every((id) => isVoterIn(configuration, id));
  return isSettled ? [] : ids.filter((id) => id !== serverId);
}

function missingAnswers(
  facts: ElectionFacts,
  probes: readonly PollResult<ProbeReply>[],
  answered: readonly number[],
): number[] | null {
  const { serverId, listed, waitedMs, hasLeader, counts } = facts;
  const asked = votersToAsk(facts);
  if (asked.length === 0) return null;
  const missing = asked.filter((id) => !answered.includes(id));
  // An empty server's answer must not decide before a slower one with a later configuration.
  if (!facts.isWaitOver && awaitedIn(probes).length > 0) return missing;
  const isEarly = waitedMs < facts.timeouts.startCheckMs;
  if (isEarly && probes.some(({ state }) => state === 'unasked')) return missing;
  const voters = listedVoters(facts);
  // The file's sizes and groups mean nothing once some of its voters have been removed.
  const majority = { voters, electionSize: 0, writeSize: 0, hierarchical: false };
  const rules = new Quorums(voters.length === listed.voters.length ? listed : majority);
  const present = new Set([serverId, ...answered, ...asked.filter(counts)]);
  return hasLeader || rules.isElectionQuorum(present) ? null : missing;
}

function listedVoters({ listed, knownVoters, configuration }: Voters): QuorumSpec['voters'] {
  return listed.voters.filter(
    ({ id }) => isVoterIn(configuration, id) || !knownVoters.includes(id),
  );
}
