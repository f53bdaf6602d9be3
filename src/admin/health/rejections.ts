import type { Reason } from '../../server/service/state.ts';
import { type Member, REJECTED, type Survey } from './facts.ts';

/** The reasons with which a member names running voters that it cannot connect to. */
export function rejectionsByVoters({ service }: Member, survey: Survey): Reason[] {
  return (service?.reasons ?? []).filter(
    ({ code, servers }) =>
      REJECTED.includes(code) && (servers?.some((id) => mayVote(id, survey)) ?? true),
  );
}

/**
 * The rejections that may explain why no quorum is seen. Those of an observer do so only if they
 * name a voter that has not answered for itself.
 */
export function rejectionsOfQuorum(survey: Survey): Reason[] {
  const { members } = survey;
  const isUnseenVoter = (id: number): boolean =>
    mayVote(id, survey) && !members.some((one) => one.id === id && one.error === undefined);
  return members.flatMap((member) =>
    rejectionsByVoters(member, survey).filter(
      ({ servers }) => mayVote(member.id, survey) || servers?.some(isUnseenVoter),
    ),
  );
}

function mayVote(id: number | undefined, { quorum }: Survey): boolean {
  return quorum?.voters.some((voter) => voter.id === id) ?? true;
}
