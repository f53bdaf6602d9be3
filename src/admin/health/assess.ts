import { addressText } from '../../cluster/gossip/address.ts';
import { Quorums } from '../../paxos/quorum.ts';
import { FINDINGS } from '../../problems/findings.ts';
import { REASONS } from '../../server/service/reasons.ts';
import { type Reason, reasonText } from '../../server/service/state.ts';
import type { FollowerStatus } from '../status.ts';
import { type BrokenLink, brokenLinks, brokenLinksText } from '../vote-links.ts';
import type { Member, Survey } from './facts.ts';
import { featureLevelOf } from './feature-level.ts';
import { recoveryAdvice, withRecovery } from './recovery-advice.ts';
import { failureTolerance } from './tolerance.ts';

export const LAG_MAX = 10_000;

export interface Finding {
  /** A key of `FINDINGS`, or the finding of a reason that a server reports. */
  readonly code: string;
  /** The code of that reason. */
  readonly reason?: string;
  readonly severity: 'error' | 'warning' | 'note';
  readonly message: string;
  readonly advice: string;
}

export interface Assessment {
  readonly status: 'healthy' | 'degraded' | 'unavailable';
  /** Null if the membership is unknown. */
  readonly failuresTolerated: number | null;
  readonly findings: readonly Finding[];
}

function finding(code: keyof typeof FINDINGS, message: string): Finding {
  const [severity, advice] = FINDINGS[code];
  return { code, severity, message, advice };
}

export function shortVersion({ version }: Member): string | null {
  if (version === undefined) return null;
  const quoll = /-quoll-([^,]+)/.exec(version);
  return quoll ? `Quoll ${quoll[1]}` : `ZooKeeper ${version.replace(/[-,].*/, '')}`;
}

/** It follows or is a leader, whatever the state of its disk. */
function isActive({ mode }: Member): boolean {
  return mode !== undefined && mode !== 'read-only';
}

export function assess({ members, quorum }: Survey): Assessment {
  const followers = members.flatMap(({ health }) => health?.ensemble?.followers ?? []);
  const linkOf = (member: Member): FollowerStatus | undefined =>
    followers.find(({ id }) => id === member.id);
  const up = members.filter((member) => isUp(member, linkOf(member)));
  // A server that only its peers can reach is up, but has reported nothing.
  const writable = up.filter(({ service }) => service?.countsForQuorum !== false);
  const idsOf = (some: Member[]): Set<number> => new Set(some.flatMap(({ id }) => id ?? []));
  const isQuorum = (some: Member[]): boolean =>
    quorum !== null && new Quorums(quorum).isWriteQuorum(idsOf(some));

  const recovery = recoveryAdvice({ members, quorum });
  const findings = members
    .flatMap((member) => [...memberFindings(member, linkOf(member), members)])
    .map((one) => ({ ...one, advice: withRecovery(one.advice, one.reason ?? '', recovery) }));
  findings.push(...ensembleFindings({ members, quorum }));
  const broken = brokenLinksAmong({ members: up, quorum });
  if (broken.length > 0) findings.push(finding('votes-not-exchanged', brokenLinksText(broken)));
  findings.push(...observerFindings({ members: up, quorum }));
  if (quorum !== null && !isQuorum(up)) {
    const count = quorum.voters.filter(({ id }) => idsOf(up).has(id)).length;
    const message = `no quorum: ${count} of ${quorum.voters.length} voters are known to be serving`;
    const general = finding('no-quorum', message);
    const { advice = general.advice, cause = 'no-quorum' } =
      members.find((one) => !isActive(one) && one.health?.diagnosis)?.health?.diagnosis ?? {};
    findings.unshift({ ...general, advice: withRecovery(advice, cause, recovery) });
  } else if (up.length === 0) {
    const general = finding('no-service', 'no server is known to be serving requests');
    // A server that turns this command away may be serving all others.
    const isExplained =
      members.some(({ obstacle }) => obstacle !== undefined) ||
      members.every(({ service }) => service?.reasons.length);
    findings.unshift(isExplained ? { ...general, advice: 'See the findings below.' } : general);
  } else if (quorum === null ? !up.some(hasUsableDisk) : !isQuorum(up.filter(stillWrites))) {
    findings.unshift(finding('no-writes', 'too few servers have a disk that accepts writes'));
  }

  const has = (level: string): boolean => findings.some(({ severity }) => severity === level);
  const status = has('error') ? 'unavailable' : has('warning') ? 'degraded' : 'healthy';
  const isStandalone = members.some(({ mode }) => mode === 'standalone');
  const tolerance = quorum && Math.max(0, failureTolerance(quorum, idsOf(writable), broken));
  return { status, failuresTolerated: tolerance ?? (isStandalone ? 0 : null), findings };
}

function brokenLinksAmong({ members, quorum }: Survey): BrokenLink[] {
  const reports = members.flatMap(({ id, health }) =>
    id === undefined ? [] : { id, votesWith: health?.ensemble?.votesWith },
  );
  const voters = quorum?.voters.map(({ id }) => id) ?? [];
  return brokenLinks(
    voters.filter((id) => reports.some((one) => one.id === id)),
    reports,
  );
}

/** An observer with a server line receives the log from the leader, which any voter can become. */
function* observerFindings({ members, quorum }: Survey): Generator<Finding> {
  const voters = quorum?.voters.filter(({ id }) => members.some((one) => one.id === id)) ?? [];
  for (const { id, mode, health } of members) {
    const peers = mode === 'observer' ? health?.ensemble?.votesWith : undefined;
    const missing = voters.map((one) => one.id).filter((one) => peers?.includes(one) === false);
    if (missing.length === 0) continue;
    const message = `server ${id}, an observer, is not connected to voters ${missing.join(', ')}`;
    yield finding('observer-not-connected', message);
  }
}

/** Without the membership, an observer that serves shows that a quorum exists. */
function hasUsableDisk(member: Member): boolean {
  return member.mode === 'observer'
    ? member.service?.acceptsSessions === true
    : stillWrites(member);
}

/** A server with an unwritable directory is not relied on, but appends to its open files. */
function stillWrites({ service }: Member): boolean {
  if (service?.countsForQuorum !== false) return true;
  // The code of a later version has no row.
  const causes = service.reasons.filter(({ code }) => REASONS[code]?.countsForQuorum !== true);
  return causes.length > 0 && causes.every(({ code }) => code === 'data-directory-unwritable');
}

/** The leader's view counts too, because a client port may be unreachable only from here. */
function isUp(member: Member, link?: FollowerStatus): boolean {
  const isInSync = link?.isConnected && link.isSynced;
  if (member.error !== undefined) return isInSync ?? member.isDynamic ?? false;
  return isActive(member) && isInSync !== false;
}

/** The leader reports such a voter as out of sync, although it has the whole log. */
function followsWithoutVote({ id }: Member, members: readonly Member[]): boolean {
  const { reasons = [] } = members.find(({ mode }) => mode === 'leader')?.service ?? {};
  return reasons
    .filter(({ code }) => code === 'voter-without-vote' || code === 'voter-unreachable')
    .some(({ servers = [] }) => servers.some((one) => one === id));
}

function* memberFindings(
  member: Member,
  link: FollowerStatus | undefined,
  members: readonly Member[],
): Generator<Finding> {
  const { id, peer, error, obstacle, service, lag = 0 } = member;
  const name = `server ${id ?? (peer && addressText(peer))}`;
  if (error !== undefined) {
    // Its peers do not notice that a server turns clients away. Other errors may be ours alone.
    const refusesClients = obstacle === 'connection-limit' || obstacle === 'certificate-expired';
    if (obstacle === 'other-ensemble') yield* otherEnsembleFindings(name, member);
    else if (!refusesClients && isUp(member, link))
      yield finding(
        'not-inspected',
        `${name} is up according to its peers, but did not answer: ${error}`,
      );
    else if (obstacle === 'other-member') yield finding(obstacle, `${name}: ${error}`);
    else if (obstacle !== undefined) yield finding(obstacle, `${name} did not answer: ${error}`);
    else yield finding('unreachable', `${name} is unreachable: ${error}`);
    return;
  }
  for (const reason of service?.reasons ?? [])
    if (!isReplicated(reason)) yield reasonFinding(name, reason);
  if (member.health?.isSecurePortClosed)
    yield finding('tls-port-closed', `${name} has no key store, so its TLS port is closed`);
  if (isActive(member) && !isUp(member, link) && !followsWithoutVote(member, members)) {
    yield finding('lagging', `${name} is not in sync with the leader`);
  } else if (lag > LAG_MAX) {
    yield finding('lagging', `${name} is ${lag} transactions behind the leader`);
  }
}

/** A later version may report a reason that this one does not know. */
function isReplicated({ code }: Reason): boolean {
  return Object.hasOwn(REASONS, code) && REASONS[code].isReplicated === true;
}

function reasonFinding(name: string | null, reason: Reason): Finding {
  const { finding: code, advice } = reason;
  // An ensemble can run near a limit for months, and restart scripts wait for exit code 0.
  const severity = code.endsWith('-nearly-full') ? 'note' : reason.severity;
  const subject = code === 'not-serving' ? `${name} is not serving` : name;
  return {
    code,
    reason: reason.code,
    severity,
    message: subject === null ? reasonText(reason) : `${subject}: ${reasonText(reason)}`,
    advice,
  };
}

function* otherEnsembleFindings(
  name: string,
  { error, foreignReasons = [] }: Member,
): Generator<Finding> {
  yield finding('other-ensemble', `${name}: ${error}`);
  for (const reason of foreignReasons) yield reasonFinding('that server', reason);
}

function* ensembleFindings({ members, quorum }: Survey): Generator<Finding> {
  // A leader without an id can be a second address of a listed member.
  const leaders = members.filter(
    ({ mode, id }) => mode === 'standalone' || (mode === 'leader' && id !== undefined),
  );
  if (leaders.length > 1)
    yield finding('several-leaders', `${leaders.length} servers are leaders or standalone`);
  if (quorum === null && members.some((one) => isActive(one) && one.mode !== 'standalone')) {
    yield finding(
      'membership-unknown',
      'cannot read the membership, so only the given servers were checked',
    );
  }
  if (members.some(({ version, health }) => version?.includes('quoll') && !health)) {
    yield finding(
      'limited-checks',
      'hlth is unavailable, so disk and membership problems can be missed, and majority quorums are assumed',
    );
  }
  const replicated = members.flatMap(({ service }) => service?.reasons.filter(isReplicated) ?? []);
  for (const reason of new Map(replicated.map((one) => [one.code, one])).values())
    yield reasonFinding(null, reason);
  if (new Set(members.flatMap(({ health }) => health?.archive?.restoresAtBootstrap ?? [])).size > 1)
    yield finding('archive-settings-differ', 'only some servers have restoreAtBootstrap');
  const { level, heldBy = [] } = featureLevelOf(members) ?? {};
  if (heldBy.length > 0) {
    const names = heldBy.map(
      ({ id, cause }) => `${id === null ? 'a server' : `server ${id}`} (${cause})`,
    );
    yield finding(
      'feature-level-held',
      `the feature level is held at ${level} by ${names.join(', ')}`,
    );
  }
  const versions = new Set(members.flatMap((member) => shortVersion(member) ?? []));
  if (versions.size > 1)
    yield finding('mixed-versions', `versions differ: ${[...versions].join(', ')}`);
}
