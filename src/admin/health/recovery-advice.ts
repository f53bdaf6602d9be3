import { Quorums } from '../../paxos/quorum.ts';
import { type EnsemblePoll, hasAny, isActive, type PolledMember } from './facts.ts';
import { rejectionsOfQuorum } from './rejections.ts';

const COMMANDS =
  'run "quoll recover" on a running survivor, or "quoll recover DIR --into NEW" on a stopped one';

/** The server's data cannot count for a quorum until a leader has restored it. */
const LOST: readonly string[] = ['corrupt-log', 'rolled-back', 'awaiting-admission'];
/** These explain a missing leader without any loss, or show that the voters are running. */
const PASSING: readonly string[] = [
  'slow-link',
  'disk-full',
  'disk-exhausted',
  'awaiting-disk-space',
  'no-election',
];
const ADVISED: readonly string[] = [...LOST, 'no-quorum', 'no-election'];

/**
 * The sentence that suggests `quoll recover`, or null. That command can lose writes, so it is
 * suggested only if no server serves, and the voters with intact data may be too few.
 */
export function recoveryAdvice(poll: EnsemblePoll): string | null {
  const { members, quorum } = poll;
  if (members.some(isActive)) return null;
  const isQuorum = (isCounted: (member?: PolledMember) => boolean): boolean => {
    if (quorum === null) return false;
    const ids = quorum.voters.map(({ id }) => id);
    const counted = new Set(ids.filter((id) => isCounted(members.find((one) => one.id === id))));
    const rules = new Quorums(quorum);
    return rules.isElectionQuorum(counted) && rules.isWriteQuorum(counted);
  };
  if (quorum !== null && !isQuorum((member) => member === undefined || !hasAny(member, LOST)))
    return `Too many voters report lost or corrupt data. Unless their volumes can be brought back, ${COMMANDS}.`;
  if (members.some((member) => hasAny(member, PASSING))) return null;
  if (rejectionsOfQuorum(poll).length > 0) return null;
  if (isQuorum((member) => member?.service !== undefined && !hasAny(member, LOST))) return null;
  return `Only if a majority of the voters has permanently lost its data, ${COMMANDS}.`;
}

/** Ends the advice for a missing quorum with `recovery`. Versions up to 0.3.0 always suggest it. */
export function withRecovery(advice: string, reason: string, recovery: string | null): string {
  if (!ADVISED.includes(reason)) return advice;
  const own = advice.replace(/ If [^.]*"quoll (recover|rescue|status)\b[^.]*\.$/, '');
  return recovery === null ? own : `${own} ${recovery}`;
}
