import { codesWhere } from '../reasons.ts';
import { ensembleFindings, observerFindings } from './ensemble-findings.ts';
import { type EnsemblePoll, mixOf, type PolledMember, REJECTED } from './facts.ts';
import { finding, type HealthFinding } from './findings.ts';
import { excessiveLag } from './lag-limits.ts';
import { type MemberFinding, memberFindings } from './member-findings.ts';
import { outageOf } from './outage.ts';
import { MemberReachability, memberIdsOf } from './reachability.ts';
import { recoveryAdvice, withRecovery } from './recovery-advice.ts';
import { judgeStop, STANDALONE, type StopVerdict, type VoterReport } from './safe-to-stop.ts';
import { failureTolerance } from './tolerance.ts';
import { brokenLinks, brokenLinksText, isVoting } from './vote-links.ts';

export interface Assessment {
  readonly status: 'healthy' | 'degraded' | 'unavailable';
  /** What the status means for the ensemble, in words. */
  readonly summary: string;
  /** Null if the membership is unknown, or if too few voters could be checked. */
  readonly failuresTolerated: number | null;
  /** An outage comes first, then causes, then their symptoms, then notes. */
  readonly findings: readonly HealthFinding[];
}

/** Reasons and findings that usually follow from another one. */
const SYMPTOMS: readonly string[] = [
  ...codesWhere((row) => row.isSymptom),
  'not-connected',
  'lagging',
  'votes-not-exchanged',
  'not-checked',
];

const FOLLOWS_FROM_MIX = 'First end the mix of ZooKeeper and Quoll, as that finding says.';

/** Judges an ensemble for `quoll status`, and for the route that reports the same. */
export function assess(poll: EnsemblePoll): Assessment {
  const { members, quorum } = poll;
  const reachability = new MemberReachability(poll);
  const up = reachability.all('up');
  const unchecked = reachability.all('unchecked');
  const mayHaveQuorum = reachability.hasWorkingLeader || reachability.isQuorum(unchecked);
  const recovery = mayHaveQuorum ? null : recoveryAdvice(poll);
  const findings = members
    .flatMap((member) => [...memberFindings(member, members, reachability)])
    .map((one) => ({ ...one, advice: withRecovery(one.advice, one.reason ?? '', recovery) }));
  findings.push(...ensembleFindings(poll));
  const voterIds = quorum?.voters.map(({ id }) => id) ?? [];
  const voters = voterIds.filter((id) => memberIdsOf(up).has(id));
  const reports = up.flatMap(reportOf);
  const broken = brokenLinks(voters, reports);
  if (broken.length > 0) findings.push(finding('votes-not-exchanged', brokenLinksText(broken)));
  findings.push(...observerFindings({ members: up, quorum }));
  findings.sort((a, b) => rank(a) - rank(b));
  const outage = outageOf(poll, reachability, recovery);
  if (outage !== null) findings.unshift(outage);

  const isMixed = mixOf(members) !== null;
  const has = (level: string): boolean => findings.some(({ severity }) => severity === level);
  const status = has('error') ? 'unavailable' : has('warning') ? 'degraded' : 'healthy';
  const isStandalone = quorum === null && members.some(({ mode }) => mode === 'standalone');
  // A server that only its peers can reach is up, but has reported nothing.
  const writable = memberIdsOf(up.filter(({ service }) => service?.countsForQuorum !== false));
  const unready = voterIds.filter((id) => !writable.has(id) && isVoting(id, reports));
  const tolerance = quorum && failureTolerance(quorum, writable, broken, unready);
  const isKnown =
    tolerance !== null && (tolerance >= 0 || outage !== null || unchecked.length === 0);
  const failuresTolerated = isKnown ? Math.max(0, tolerance) : isStandalone ? 0 : null;
  return {
    status,
    summary: summaryOf(status, failuresTolerated, isStandalone, quorum?.voters.length),
    failuresTolerated,
    findings: findings.map(({ isForeign: _, ...published }) =>
      isMixed && followsFromMix(published) ? { ...published, advice: FOLLOWS_FROM_MIX } : published,
    ),
  };
}

/** Whether the ensemble keeps its quorum without server `id`. */
export function stopVerdictOf({ members, quorum }: EnsemblePoll, id: number): StopVerdict {
  if (quorum === null) return STANDALONE;
  const reachability = new MemberReachability({ members, quorum });
  const verdict = judgeStop(quorum, id, members.flatMap(reportOf));
  // A silent quorum port is a fault of the ensemble. A client port may be closed only to this host.
  const hidden = reachability
    .all('up', 'unchecked')
    .filter((one) => one.error !== undefined && one.peer !== undefined)
    .filter((one) => verdict.notReady.some((voter) => voter.id === one.id));
  const possible = [...verdict.ready.map((voter) => ({ id: voter })), ...hidden];
  if (verdict.safe || hidden.length === 0 || !reachability.isQuorum(possible)) return verdict;
  const names = hidden.map((one) => `server ${one.id}`).join(', ');
  return { ...verdict, message: `voters that must remain cannot be checked from here: ${names}` };
}

/** Its usual advice would have the operator wait, open ports, or recover the ensemble. */
function followsFromMix({ code }: HealthFinding): boolean {
  return ['no-service', 'no-quorum', 'not-serving'].includes(code);
}

function rank({ code, reason = code, severity, isForeign }: MemberFinding): number {
  if (severity === 'error') return 0;
  if (code === 'mixed-products' || reason === 'cluster-key-mismatch') return 1;
  if (REJECTED.includes(reason)) return 2;
  // The reasons of another ensemble's server stay with the finding that introduces it.
  if (code === 'other-ensemble' || isForeign) return 3;
  if (severity === 'note') return 6;
  return SYMPTOMS.includes(reason) ? 5 : 4;
}

function summaryOf(
  status: Assessment['status'],
  count: number | null,
  isStandalone: boolean,
  voterCount: number | undefined,
): string {
  if (status === 'unavailable') return 'no server is known to accept writes';
  if (count === null) return 'the ensemble has a leader, but its failure tolerance is unknown';
  if (isStandalone) return 'the standalone server is serving requests';
  if (voterCount === 1) return 'the only voter is serving requests';
  if (count === 0) return 'one more voter failure can stop the ensemble';
  return `the ensemble survives ${count} more voter ${count === 1 ? 'failure' : 'failures'}`;
}

function reportOf({ id, lag, service, followers = null, votesWith }: PolledMember): VoterReport[] {
  if (id === undefined || service === undefined) return [];
  const isCaughtUp =
    lag !== undefined && excessiveLag({ lagMs: service.lagMs, transactions: lag }) === null;
  return [{ id, service, followers, isCaughtUp, votesWith }];
}
