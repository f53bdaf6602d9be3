import { addressText } from '../../../common/base/format.ts';
import { UNDO_BYTES_SETTING_MAX } from '../../../common/base/undo-limit.ts';
import type { UndoHistoryShortfall } from '../../storage/undo/undo-shortfall-monitor.ts';
import { codesWhere } from '../reasons.ts';
import type { Reason } from '../service-state.ts';
import { hasAny, isActive, type PolledMember, REJECTED } from './facts.ts';
import { finding, type HealthFinding, isReplicated, reasonFinding } from './findings.ts';
import { excessiveLag } from './lag-limits.ts';
import { withLikelyCause } from './likely-cause.ts';
import type { MemberReachability, Reachability } from './reachability.ts';

/** The sizes are whole GiB for the operator to set, so they must not be rounded to TiB. */
const GIB = 1_073_741_824;

export interface MemberFinding extends HealthFinding {
  /** A server of another ensemble has reported it. */
  readonly isForeign?: true;
}

const ISOLATED = codesWhere((row) => row.followsRejection);

export function* memberFindings(
  member: PolledMember,
  members: readonly PolledMember[],
  reachability: MemberReachability,
): Generator<MemberFinding> {
  const { error, service, lag = 0 } = member;
  const name = nameOf(member);
  const reached = reachability.of(member);
  if (error !== undefined) {
    yield* unansweredFindings(member, reached);
    return;
  }
  for (const reason of service?.reasons ?? []) {
    if (isReplicated(reason) || (isActive(member) && isMirrored(reason, members))) continue;
    const detail = reason.code === 'membership-mismatch' && member.health?.differingLine;
    const own = reasonFinding(
      name,
      detail ? { ...reason, detail } : withLikelyCause(reason, member, members),
    );
    if (ISOLATED.includes(reason.code) && reachability.isRejectedByVoter(member)) {
      yield { ...own, advice: 'This follows from the rejected credentials above.' };
    } else if (reason.code === 'no-quorum' && reachability.hasWorkingLeader) {
      const message = `${name} is not serving: it is not connected to the leader that the others have`;
      yield { ...finding('not-connected', message), code: own.code, reason: 'not-connected' };
    } else yield own;
  }
  if (member.health?.isSecurePortClosed)
    yield finding('tls-port-closed', `${name} has no key store, so its TLS port is closed`);
  const shortfall = member.health?.undoShortfall;
  if (shortfall) yield shortHistoryFinding(name, shortfall);
  const votes = reached === 'up' && service?.countsForQuorum === true;
  const lagSlots = votes ? reachability.linkOf(member)?.lagSlots : 0;
  const behind = excessiveLag({ lagMs: service?.lagMs, transactions: lag });
  if (isActive(member) && reached !== 'up' && !followsWithoutVote(member, members)) {
    yield finding('lagging', `${name} is not in sync with the leader`);
  } else if (behind !== null && isActive(member)) {
    yield finding('lagging', `${name} is ${behind} behind the leader`);
  } else if (excessiveLag({ lagSlots }) !== null && isActive(member)) {
    // It may have applied them ahead of a slow disk, so that its lag is 0.
    const message = `${name} has not yet reported the last ${lagSlots} log entries as written to its disk`;
    yield finding('lagging', message);
  }
}

export function nameOf({ id, peer }: PolledMember): string {
  if (id !== undefined) return `server ${id}`;
  return peer === undefined ? 'this server' : `server ${addressText(peer)}`;
}

function* unansweredFindings(
  member: PolledMember,
  reached: Reachability,
): Generator<MemberFinding> {
  const { error, obstacle, foreignReasons = [] } = member;
  const name = nameOf(member);
  // Its peers do not notice that a server turns clients away. Other errors may be ours alone.
  const refusesClients = obstacle === 'connection-limit' || obstacle === 'certificate-expired';
  if (obstacle === 'other-ensemble') {
    yield finding(obstacle, `${name}: ${error}`);
    for (const reason of foreignReasons)
      yield { ...reasonFinding('that server', reason), isForeign: true };
  } else if (!refusesClients && reached === 'up') {
    yield finding(
      'not-inspected',
      `${name} is up according to its peers, but did not answer: ${error}`,
    );
  } else if (obstacle === 'other-member') {
    yield finding(obstacle, `${name}: ${error}`);
  } else if (obstacle !== undefined && obstacle !== 'refused') {
    yield finding(obstacle, `${name} did not answer: ${error}`);
  } else if (reached === 'unchecked') {
    yield finding('not-checked', `${name} cannot be checked from here: ${error}`);
  } else {
    const scope = reached === 'down' ? ', also for its peers' : '';
    yield finding('unreachable', `${name} is unreachable${scope}: ${error}`);
  }
}

/**
 * Both ends report rejected credentials, and the one that does not serve has to change. Over TLS, a
 * peer without a cluster key looks like one that rejects the certificate.
 */
function isMirrored({ code, servers = [] }: Reason, members: readonly PolledMember[]): boolean {
  const reportsIt = (id: number): boolean =>
    members.some(
      (one) => one.id === id && !isActive(one) && hasAny(one, [code, 'cluster-key-mismatch']),
    );
  return REJECTED.includes(code) && servers.length > 0 && servers.every(reportsIt);
}

/** The leader reports such a voter as out of sync, although it has the whole log. */
function followsWithoutVote({ id }: PolledMember, members: readonly PolledMember[]): boolean {
  const { reasons = [] } = members.find(({ mode }) => mode === 'leader')?.service ?? {};
  return reasons
    .filter(({ code }) => code === 'voter-without-vote' || code === 'voter-unreachable')
    .some(({ servers = [] }) => servers.some((one) => one === id));
}

/** The note about a server whose history for `quoll undo` has been cut below a day. */
export function shortHistoryFinding(name: string, shortfall: UndoHistoryShortfall): HealthFinding {
  const { cause, undoBytes, volumeBytes, snapshotVolumeBytes } = shortfall;
  const isDefault = cause === 'default-size';
  const why = isDefault ? 'the default size is too small' : 'its disk is too full or has a quota';
  const volumes =
    snapshotVolumeBytes === undefined
      ? `a volume of ${volumeBytes / GIB} GiB`
      : `volumes of ${volumeBytes / GIB} GiB for dataLogDir and ${snapshotVolumeBytes / GIB} GiB for dataDir`;
  const isTooLarge = undoBytes > UNDO_BYTES_SETTING_MAX;
  const needs = isTooLarge
    ? `${undoBytes / GIB} GiB, which is more than quoll.undoBytes allows`
    : `quoll.undoBytes=${undoBytes / GIB}g and ${volumes}`;
  const note = finding(
    'short-history',
    `${name} keeps less than a day of history for undo, because ${why}; at the recent write rate, a day needs ${needs}`,
  );
  if (!isTooLarge) return note;
  const advice =
    'If this rate lasts, undo from an archive (quoll.archive.url). To accept a shorter history, set quoll.undoBytes to a size that fits.';
  return { ...note, advice };
}
