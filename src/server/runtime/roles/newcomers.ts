import { printEnsemble } from '../../../common/protocol/ensemble-text.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import { type Membership, membershipText } from '../../../core/state/membership.ts';
import { pointsAtLog } from '../../cluster/admission/addresses.ts';
import { serveProbes } from '../../cluster/admission/probe.ts';
import { serveJoining } from '../../cluster/bootstrap/joining.ts';
import { serveBootstrap } from '../../cluster/bootstrap/summary.ts';
import { bootstrapText, paxosConfigurationOf } from '../../cluster/voters.ts';
import type { RecoveredMember } from './member-parts.ts';

interface History {
  readonly clusterId: Uint8Array;
  /** Slot 1; null if it was trimmed. */
  readonly genesis: Entry | null;
  readonly membership: () => Membership | null;
  readonly handoff: () => Uint8Array | null;
}

/** Answers the servers that bootstrap, probe this one or join as dynamic observers. */
export function answerNewcomers(member: RecoveredMember, history: History): void {
  const { identity, listener, config, peerNotes } = member;
  const { clusterId, genesis, membership } = history;
  const text = bootstrapText(config);
  const slotOne = { creatorId: genesis?.replica ?? 0, genesis: genesis?.body ?? null };
  const known = () => membership() ?? member.firstMembership;
  const summary = () => {
    const present = known();
    // A standalone server's log has no members until its conversion is decided.
    if (present === null) return null;
    const configuration = paxosConfigurationOf(present);
    const members = present.members.map(({ id, identity, role }) => {
      return { serverId: id, identity, isVoter: role === 'participant' };
    });
    const ensemble = { clusterId, members, configuration, handoff: history.handoff(), ...slotOne };
    return { identity, text, ensemble };
  };
  serveBootstrap(listener, summary, (hello) => member.nonMembers.note(hello));
  serveProbes(member, clusterId, {
    // Only an empty server looks for an ensemble.
    onLeader: () => {},
    configurationId: () => membership()?.number ?? 0,
    used: () => peerNotes.used,
  });
  serveJoining(listener, () => {
    const present = known();
    // An observer of a copied ensemble must not be sent to the original.
    const isOurs =
      present !== null &&
      (peerNotes.trustsLog || pointsAtLog(member.servers, present.members, member.serverId));
    const text = isOurs ? membershipText(present) : printEnsemble(config, 0);
    return { clusterId, membershipText: text, ...slotOne };
  });
}
