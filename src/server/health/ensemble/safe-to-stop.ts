import type { QuorumSpec } from '../../../core/paxos/quorum.ts';
import { canServe } from '../../../core/paxos/quorum.ts';
import type { FollowerStatus } from '../report.ts';
import { hasReason, reasonText, type ServiceState } from '../service-state.ts';
import { FULL_DISK } from './facts.ts';
import { excessiveLag } from './lag-limits.ts';
import {
  type BrokenLink,
  brokenLinks,
  brokenLinksText,
  electorates,
  isVoting,
  type VoteLinks,
} from './vote-links.ts';

/** What a voter says about itself. */
export interface VoterReport extends VoteLinks {
  readonly service: ServiceState;
  /** Null unless it leads. */
  readonly followers: readonly FollowerStatus[] | null;
  /** Set by a caller that measures the lag itself, because the leader does not report it. */
  readonly isCaughtUp?: boolean;
}

/** The output of `quoll safe-to-stop --json` and of `GET /safe-to-stop`. */
export interface StopVerdict {
  readonly safe: boolean;
  readonly code: 'quorum-remains' | 'not-a-voter' | 'quorum-at-risk' | 'no-spare-voter' | 'unknown';
  readonly message: string;
  /** The other voters that count for a quorum and are caught up. */
  readonly ready: readonly number[];
  readonly notReady: readonly { readonly id: number; readonly reason: string }[];
}

const NO_VOTERS = { ready: [], notReady: [] };

export const NOT_A_VOTER: StopVerdict = {
  safe: true,
  code: 'not-a-voter',
  message: 'the server does not vote',
  ...NO_VOTERS,
};

export const STANDALONE: StopVerdict = {
  safe: false,
  code: 'no-spare-voter',
  message: 'a standalone server has no failover',
  ...NO_VOTERS,
};

export function unknownVerdict(message: string): StopVerdict {
  return { safe: false, code: 'unknown', message, ...NO_VOTERS };
}

/** The quorum does not depend on the server's return, so this changes only the message. */
export function withRestartWarning(verdict: StopVerdict, service?: ServiceState): StopVerdict {
  const reason = service?.reasons.find(({ code }) => code === 'reload-failed');
  if (reason === undefined) return verdict;
  const warning = `warning: the server reports that ${reasonText(reason)}; run "quoll explain reload-failed"`;
  return { ...verdict, message: `${verdict.message}; ${warning}` };
}

/** Whether the other voters can elect a leader and accept writes without `serverId`. */
export function judgeStop(
  spec: QuorumSpec,
  serverId: number,
  reports: readonly VoterReport[],
): StopVerdict {
  const own = reports.find(({ id }) => id === serverId);
  return withRestartWarning(judgeQuorum(spec, serverId, reports), own?.service);
}

function judgeQuorum(
  spec: QuorumSpec,
  serverId: number,
  reports: readonly VoterReport[],
): StopVerdict {
  const others = spec.voters.map(({ id }) => id).filter((id) => id !== serverId);
  if (others.length === spec.voters.length) return NOT_A_VOTER;
  const notReady = others.flatMap((id) => {
    const reason = whyNotReady(id, reports);
    return reason === null ? [] : [{ id, reason }];
  });
  const ready = others.filter((id) => !notReady.some((one) => one.id === id));
  const isQuorum = (ids: number[]): boolean => canServe(spec, ids);
  if (!isQuorum(others)) {
    const message = `no quorum is possible without server ${serverId}`;
    return { safe: false, code: 'no-spare-voter', message, ready, notReady };
  }
  const risk = handshakeRisk(serverId, others, ready, reports, isQuorum);
  if (risk !== null) {
    const message = `${risk}; run "quoll explain peer-handshake-failed"`;
    return { safe: false, code: 'quorum-at-risk', message, ready, notReady };
  }
  const broken = brokenLinks(ready, reports);
  const candidates = electorates(ready, broken);
  // A running voter that is not ready still votes. It can elect a leader that cannot commit.
  const unready = others.filter((id) => !ready.includes(id) && isVoting(id, reports));
  const mayStall = candidates.some((ids) => !isQuorum(ids) && isQuorum([...ids, ...unready]));
  const safe = candidates.some(isQuorum) && !mayStall;
  const count = `${ready.length} of ${spec.voters.length} voters would remain`;
  const outcome =
    isQuorum(ready) && !safe
      ? `but ${brokenLinksText(broken)}`
      : `which is ${safe ? 'a' : 'no'} quorum`;
  const reasons = notReady.map(({ id, reason }) => `; server ${id} ${reason}`).join('');
  const message = `${count}, ${outcome}${reasons}`;
  return { safe, code: safe ? 'quorum-remains' : 'quorum-at-risk', message, ready, notReady };
}

/** Why the stop is unsafe although the open connections work; null if no handshake prevents it. */
function handshakeRisk(
  serverId: number,
  others: readonly number[],
  ready: readonly number[],
  reports: readonly VoterReport[],
  isQuorum: (ids: number[]) => boolean,
): string | null {
  // A follower that falls behind opens a new connection to catch up.
  const failing = ready.flatMap((a) =>
    failingHandshakes(a, reports)
      .filter((b) => a < b && ready.includes(b))
      .map((b): BrokenLink => [a, b]),
  );
  const keepsQuorum = electorates(ready, [...brokenLinks(ready, reports), ...failing]).some(
    isQuorum,
  );
  const rejecting = failingHandshakes(serverId, reports).filter((id) => others.includes(id));
  // A restart takes nothing from a server that is already out of service, and may repair it.
  const isOut = reports.some(({ id, service }) => id === serverId && !service.countsForQuorum);
  if (rejecting.length > 0 && !isOut) {
    const rest = keepsQuorum ? '; the other voters keep a quorum' : '';
    return `server ${serverId} could not rejoin: new connections with servers ${rejecting.join(', ')} fail${rest}`;
  }
  const [link] = failing;
  if (keepsQuorum || link === undefined) return null;
  return `new connections between the remaining servers ${link.join(' and ')} fail`;
}

/** The peers whose connections with `serverId` work only as long as they stay open. */
function failingHandshakes(serverId: number, reports: readonly VoterReport[]): number[] {
  const peers = reports.flatMap(({ id, service }) => {
    const reason = service.reasons.find(({ code }) => code === 'peer-handshake-failed');
    const servers = reason?.servers ?? [];
    if (id === serverId) return servers;
    return servers.includes(serverId) ? [id] : [];
  });
  return [...new Set(peers)].sort((a, b) => a - b);
}

/** The leader's view alone is not enough: a hung follower stays connected for a while. */
function whyNotReady(id: number, reports: readonly VoterReport[]): string | null {
  const report = reports.find((one) => one.id === id);
  if (report === undefined) return 'does not answer';
  const { service } = report;
  if (!service.countsForQuorum) {
    if (service.reasons.some(({ code }) => FULL_DISK.includes(code))) return 'has a full disk';
    if (hasReason(service, 'data-directory-unwritable'))
      return 'cannot write to its data directory';
    return hasReason(service, 'disk-stalled') ? 'has a stalled disk' : 'is not serving';
  }
  if (report.followers !== null) return null;
  const link = reports.flatMap(({ followers }) => followers ?? []).find((one) => one.id === id);
  const lag = excessiveLag({ lagMs: service.lagMs, lagSlots: link?.lagSlots });
  const isInSync = link?.isConnected && link.isSynced && lag === null;
  return (isInSync ?? report.isCaughtUp) ? null : 'is not caught up';
}
