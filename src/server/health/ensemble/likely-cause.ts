// A server reports what it measures, which several causes can produce. The other figures of a poll
// often show which one it is.
import { RESET_INTERVAL_MS } from '../../config/timeouts.ts';
import { ALERT_THRESHOLDS } from '../alert-thresholds.ts';
import { codesWhere, type ReasonCode } from '../reasons.ts';
import type { Reason } from '../service-state.ts';
import { BLOCKED_DISK, FULL_DISK, hasAny, type PolledMember } from './facts.ts';

const MIB = 2 ** 20;
/** Far more than the log's reserve and its next segment need. */
const AMPLE_BYTES = 256 * MIB;
/** The servers of a new ensemble start about this close together, which is no restart. */
const START_SPREAD_MS = 2_000;

/** The reasons that repeated restarts cause, each with the time over which it counts. */
const AFTER_RESTARTS: Partial<Record<ReasonCode, number>> = {
  'unsteady-follower': RESET_INTERVAL_MS,
  'frequent-elections': ALERT_THRESHOLDS.electionsWindowMinutes * 60_000,
};
const WITHOUT_CPU = codesWhere((row) => row.followsStarvation);

/** The reason of `reporter`, whose advice begins with the likeliest cause that the poll shows. */
export function withLikelyCause(
  reason: Reason,
  reporter: PolledMember,
  members: readonly PolledMember[],
): Reason {
  const { code, servers } = reason;
  if (FULL_DISK.includes(code)) return withFreeSpace(reason, reporter);
  if (code === 'writes-delayed' && hasAny(reporter, [...BLOCKED_DISK, 'data-directory-lost']))
    return { ...reason, advice: 'This follows from the finding about its disk.' };
  const named = members.filter(({ id }) => id !== undefined && servers?.includes(id));
  const cause =
    restartsText(code, reporter, servers === undefined ? members : named) ??
    starvationText(code, servers === undefined ? [reporter] : named);
  return cause === null ? reason : { ...reason, advice: `${cause} ${reason.advice}` };
}

/** The free space is a few seconds old, so the volume may also have filled just now. */
function withFreeSpace(reason: Reason, { health }: PolledMember): Reason {
  if ((health?.volume?.freeBytes ?? 0) < AMPLE_BYTES) return reason;
  return {
    ...reason,
    detail: 'the volume has free bytes, so its inodes or a disk quota may be used up',
    advice:
      'Check "df -i" and its disk quota. Free space in its dataDir and dataLogDir by deleting files of other programs, or raise the quota.',
  };
}

function restartsText(
  code: ReasonCode,
  reporter: PolledMember,
  suspects: readonly PolledMember[],
): string | null {
  const limitMs = Math.min(AFTER_RESTARTS[code] ?? 0, (reporter.uptimeMs ?? 0) - START_SPREAD_MS);
  const restarts = suspects.flatMap(({ id, uptimeMs = Number.POSITIVE_INFINITY }) =>
    id !== undefined && uptimeMs < limitMs
      ? `Server ${id} restarted ${Math.floor(uptimeMs / 1_000)} s ago.`
      : [],
  );
  if (restarts.length === 0) return null;
  return `${restarts.join(' ')} If that was not planned, read the end of the log of the previous run. If it has no error, the server was killed: check its memory limit and its liveness probe.`;
}

function starvationText(code: ReasonCode, suspects: readonly PolledMember[]): string | null {
  const starved = suspects.find((one) => one.id !== undefined && hasAny(one, ['starved-cpu']));
  if (starved === undefined || !WITHOUT_CPU.includes(code)) return null;
  return `Server ${starved.id} gets too little CPU time, which is the likely cause.`;
}
