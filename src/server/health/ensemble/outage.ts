import { STOP_NOTHING } from '../lost-directory-advice.ts';
import { REASONS } from '../reasons.ts';
import {
  BLOCKED_DISK,
  type EnsemblePoll,
  hasAny,
  isActive,
  type PolledMember,
  REJECTED,
  rejectionsOfQuorum,
} from './facts.ts';
import { finding, type HealthFinding } from './findings.ts';
import { type MemberReachability, memberIdsOf } from './reachability.ts';
import { lateRollbackAdvice, withRecovery } from './recovery-advice.ts';

const SEE_BELOW = 'See the findings below.';
const START_FIRST = 'Start all voters, and go on only if they elect no leader. ';
const ASK_AGAIN =
  'If some have just started, wait 20 seconds and run "quoll status" again. Otherwise check the network between them.';
const NO_SERVICE = finding('no-service', 'no server is known to be serving requests');
const NO_WRITES = finding('no-writes', 'too few servers have a disk that accepts writes');

/** Why the ensemble accepts no writes, with the advice for the cause. Null if it does. */
export function outageOf(
  poll: EnsemblePoll,
  reachability: MemberReachability,
  recovery: string | null,
): HealthFinding | null {
  const outage = findOutage(poll, reachability, recovery);
  // The usual advice starts or restarts servers.
  const isInMemory = poll.members.some((one) => hasAny(one, ['data-directory-lost']));
  return outage && isInMemory ? { ...outage, advice: `${STOP_NOTHING} ${SEE_BELOW}` } : outage;
}

function findOutage(
  poll: EnsemblePoll,
  reachability: MemberReachability,
  recovery: string | null,
): HealthFinding | null {
  const { members, quorum } = poll;
  const up = reachability.all('up');
  if (quorum === null) {
    if (up.length > 0) return up.some(hasUsableDisk) ? null : NO_WRITES;
    // A server that turns this command away may be serving all others.
    const isExplained =
      members.some(({ obstacle }) => obstacle !== undefined) ||
      members.every(({ service }) => service?.reasons.length);
    return isExplained ? { ...NO_SERVICE, advice: SEE_BELOW } : NO_SERVICE;
  }
  if (reachability.isQuorum(up))
    return reachability.isQuorum(up.filter(stillWrites)) ? null : NO_WRITES;
  if (recovery === null && lacksDisks(reachability)) return NO_WRITES;
  if (reachability.hasWorkingLeader) return null;
  const reasons = rejectionsOfQuorum(poll);
  const [rejection] = REJECTED.flatMap((code) => reasons.filter((one) => one.code === code));
  if (reachability.isQuorum(reachability.all('up', 'unchecked')))
    return { ...NO_SERVICE, advice: rejection?.advice ?? SEE_BELOW };
  const count = quorum.voters.filter(({ id }) => memberIdsOf(up).has(id)).length;
  const message = `no quorum: ${count} of ${quorum.voters.length} voters are known to be serving`;
  const general = finding('no-quorum', message);
  if (rejection !== undefined) return { ...general, advice: rejection.advice };
  const rollback = lateRollbackAdvice(poll);
  if (rollback !== null) {
    const start = members.some(({ error }) => error !== undefined) ? START_FIRST : '';
    const explained = `${message}, because a rollback was noticed only after an election`;
    return { ...general, message: explained, advice: start + rollback };
  }
  const { advice = general.advice, cause = 'no-quorum' } =
    members.find((one) => !isActive(one) && one.health?.diagnosis)?.health?.diagnosis ?? {};
  const isRunning = (id: number): boolean => members.some((one) => one.id === id && one.service);
  // A server also calls a voter missing if that voter runs without its data.
  if (cause === 'no-quorum' && quorum.voters.every(({ id }) => isRunning(id)))
    return { ...general, advice: `All voters are running. ${recovery ?? ASK_AGAIN}` };
  return { ...general, advice: withRecovery(advice, cause, recovery) };
}

/** Enough voters are running, but not without those whose disks are full or hung. */
function lacksDisks(reachability: MemberReachability): boolean {
  const running = reachability.all('up', 'behind', 'unchecked');
  if (!reachability.isQuorum(running)) return false;
  if (running.some((one) => isActive(one) && hasAny(one, ['quorum-disks-full']))) return true;
  return !reachability.isQuorum(running.filter((one) => !hasAny(one, BLOCKED_DISK)));
}

/** Without the membership, an observer that serves shows that a quorum exists. */
function hasUsableDisk(member: PolledMember): boolean {
  return member.mode === 'observer'
    ? member.service?.acceptsSessions === true
    : stillWrites(member);
}

/** A server with an unwritable directory is not relied on, but appends to its open files. */
function stillWrites({ service }: PolledMember): boolean {
  if (service?.countsForQuorum !== false) return true;
  // The code of a later version has no row.
  const causes = service.reasons.filter(({ code }) => REASONS[code]?.countsForQuorum !== true);
  return causes.length > 0 && causes.every(({ code }) => code === 'data-directory-unwritable');
}
