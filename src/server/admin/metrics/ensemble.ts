import type { FollowerStatus } from '../../health/report.ts';
import type { ServerContext } from '../../port/context.ts';
import { gossipMembers } from '../gossip-status.ts';
import type { ProcessStatus } from '../process-status.ts';
import type { MetricsSink } from './sink.ts';

/** A member's metrics about its ensemble, and the leader's about its followers. */
export function emitEnsemble(
  status: ProcessStatus,
  context: ServerContext,
  sink: MetricsSink,
): void {
  const { ensemble } = status;
  if (ensemble === null) return;
  const { state, replica } = context;
  const { paxos, stats } = ensemble;
  sink.gauge('quorum_size', ensemble.voters());
  sink.counter('looking_count', stats.elections);
  sink.gauge('quoll_ballot_round', paxos.ballot.round);
  sink.gauge('quoll_leader_id', ensemble.leaderId());
  sink.gauge('quoll_decided_slot', paxos.decidedSlot);
  sink.gauge('quoll_last_slot', paxos.lastSlot);
  sink.gauge('quoll_applied_slot', state.slot);
  sink.gauge('quoll_epoch', Math.floor(state.zxid / 2 ** 32));
  const digest = replica.digests.newest;
  sink.gauge('quoll_state_digest', digest.value);
  sink.gauge('quoll_state_digest_slot', digest.slot);
  sink.counter('quoll_digests_compared', replica.digests.compared);
  sink.gauge('quoll_membership_mismatch', Number(ensemble.hasMembershipMismatch()));
  const admission = ensemble.admission();
  if (admission !== null) {
    sink.gauge('quoll_conflicting_peers', admission.conflicts.length);
    sink.gauge('quoll_rolled_back', Number(admission.isRolledBack));
    sink.gauge('quoll_removed_voter', Number(admission.isRemoved));
    // A copy that has the original's server lines announces the listed address, and is unreached.
    sink.gauge('quoll_unlisted_voters', admission.unlisted.length + admission.unreached.length);
    sink.gauge('quoll_duplicate_servers', admission.duplicates.length);
  }
  const followers = ensemble.followers();
  if (followers === null) return;
  emitFollowers(followers, sink);
  sink.gauge('pending_syncs', replica.pendingSyncs);
  sink.gauge('leader_uptime', replica.clock.monotonicMs() - stats.ledSinceMs);
  const { count, last, max, min } = replica.stats.proposalBytes;
  sink.gauge('last_proposal_size', count === 0 ? -1 : last);
  sink.gauge('max_proposal_size', count === 0 ? -1 : max);
  sink.gauge('min_proposal_size', count === 0 ? -1 : min);
}

/** As in ZooKeeper, a disconnected server does not count as a follower. */
function emitFollowers(all: readonly FollowerStatus[], sink: MetricsSink): void {
  const here = all.filter(({ isConnected }) => isConnected);
  const count = (role: FollowerStatus['role'], isSynced: boolean): number =>
    here.filter((one) => one.role === role && one.isSynced === isSynced).length;
  sink.gauge('learners', here.length);
  sink.gauge('followers', count('voter', true) + count('voter', false));
  sink.gauge('synced_followers', count('voter', true));
  sink.gauge('synced_non_voting_followers', count('learner', true));
  sink.gauge('synced_observers', count('observer', true));
  sink.gauge('quoll_unsynced_learners', here.filter(({ isSynced }) => !isSynced).length);
  for (const { id, lagSlots } of all) sink.keyedGauge('quoll_lag_slots', `${id}`, lagSlots);
}

/** The members in this server's view, and the packets that it has dropped. */
export function emitGossip({ gossip: agent }: ProcessStatus, sink: MetricsSink): void {
  if (agent === null) return;
  const members = gossipMembers(agent);
  const { driver } = agent;
  const counters = driver?.gossip.counters;
  for (const status of ['alive', 'suspect', 'dead', 'left']) {
    const count = members.filter((member) => member.status === status).length;
    sink.gauge(`gossip_members_${status}`, count);
  }
  sink.gauge('gossip_incarnation', members.find(({ isSelf }) => isSelf)?.incarnation ?? 0);
  sink.gauge('gossip_health_score', driver?.gossip.healthScore ?? 0);
  sink.gauge('gossip_streams', driver?.ports.streams.count ?? 0);
  sink.counter('gossip_packets_received', driver?.packetsReceived ?? 0);
  sink.counter('gossip_packets_sent', driver?.packetsSent ?? 0);
  for (const [reason, count] of Object.entries(driver?.ports.frames.dropped ?? {})) {
    sink.counter(`gossip_dropped_packets_${snakeCase(reason)}`, count);
  }
  sink.counter('gossip_refutations', counters?.refutations ?? 0);
  sink.counter('gossip_refused_members', counters?.refusedMembers ?? 0);
  sink.counter('gossip_refused_facts', counters?.refusedFacts ?? 0);
  sink.counter('gossip_foreign_entries', counters?.foreignEntries ?? 0);
}

function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
