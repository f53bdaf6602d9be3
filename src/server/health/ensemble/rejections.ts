import type { Reason } from '../service-state.ts';
import { type EnsemblePoll, type PolledMember, REJECTED } from './facts.ts';

/** The reasons with which a member names running voters that it cannot connect to. */
export function rejectionsByVoters({ service }: PolledMember, poll: EnsemblePoll): Reason[] {
  return (service?.reasons ?? []).filter(
    ({ code, servers }) =>
      REJECTED.includes(code) && (servers?.some((id) => mayVote(id, poll)) ?? true),
  );
}

/**
 * The rejections that may explain why no quorum is seen. Those of an observer do so only if they
 * name a voter that has not answered for itself.
 */
export function rejectionsOfQuorum(poll: EnsemblePoll): Reason[] {
  const { members } = poll;
  const isUnseenVoter = (id: number): boolean =>
    mayVote(id, poll) && !members.some((one) => one.id === id && one.error === undefined);
  return members.flatMap((member) =>
    rejectionsByVoters(member, poll).filter(
      ({ servers }) => mayVote(member.id, poll) || servers?.some(isUnseenVoter),
    ),
  );
}

function mayVote(id: number | undefined, { quorum }: EnsemblePoll): boolean {
  return quorum?.voters.some((voter) => voter.id === id) ?? true;
}
