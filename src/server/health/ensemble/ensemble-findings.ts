import {
  type EnsemblePoll,
  hasAny,
  isActive,
  lacksReport,
  mixOf,
  type PolledMember,
  REJECTED,
  shortVersion,
} from './facts.ts';
import { finding, type HealthFinding, isReplicated, reasonFinding } from './findings.ts';
import { nameOf } from './member-findings.ts';

/** What only a comparison of the servers shows, and the reasons that all of them share. */
export function* ensembleFindings({ members, quorum }: EnsemblePoll): Generator<HealthFinding> {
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
  if (members.some(lacksReport)) {
    yield finding(
      'limited-checks',
      'hlth is unavailable, so disk and membership problems can be missed, and majority quorums are assumed',
    );
  }
  yield* oneWayFindings({ members, quorum });
  const replicated = members.flatMap(({ service }) => service?.reasons.filter(isReplicated) ?? []);
  for (const reason of new Map(replicated.map((one) => [one.code, one])).values())
    yield reasonFinding(null, reason);
  if (new Set(members.flatMap(({ health }) => health?.archive?.restoresAtBootstrap ?? [])).size > 1)
    yield finding('archive-settings-differ', 'only some servers have restoreAtBootstrap');
  const versions = new Set(members.flatMap((member) => shortVersion(member) ?? []));
  const mix = mixOf(members);
  if (mix !== null) {
    const [zooKeeper, quoll] = [mix.zooKeeper, mix.quoll].map((some) =>
      some.map(nameOf).join(', '),
    );
    const message = `ZooKeeper and Quoll cannot form one ensemble: ZooKeeper runs on ${zooKeeper}, and Quoll on ${quoll}`;
    yield finding('mixed-products', message);
  } else if (versions.size > 1)
    yield finding('mixed-versions', `versions differ: ${[...versions].join(', ')}`);
}

/** Each server dials the other, so a connection in only one direction points to a closed port. */
function* oneWayFindings({ members, quorum }: EnsemblePoll): Generator<HealthFinding> {
  const isVoter = ({ id }: PolledMember): boolean =>
    quorum?.voters.some((one) => one.id === id) === true;
  const reaches = (from: PolledMember, to: PolledMember): boolean | undefined =>
    from.health?.connectedTo?.some((id) => id === to.id);
  // A server without CPU time may answer too late for a connection.
  const explained = [...REJECTED, 'starved-cpu'];
  const listed = members.filter((one) => one.id !== undefined && !hasAny(one, explained));
  for (const to of listed) {
    const callers = listed
      .filter((from) => isVoter(from) || isVoter(to))
      .filter((from) => reaches(from, to) === false && reaches(to, from));
    if (callers.length === 0) continue;
    const names = callers.map(({ id }) => `server ${id}`).join(', ');
    const message = `no connection from ${names} to the quorum port of server ${to.id}, although the other direction works`;
    yield finding('one-way-connection', message);
  }
}

/** An observer with a server line receives the log from the leader, which any voter can become. */
export function* observerFindings({ members, quorum }: EnsemblePoll): Generator<HealthFinding> {
  const voters = quorum?.voters.filter(({ id }) => members.some((one) => one.id === id)) ?? [];
  for (const { id, mode, votesWith } of members) {
    const peers = mode === 'observer' ? votesWith : undefined;
    const missing = voters.map((one) => one.id).filter((one) => peers?.includes(one) === false);
    if (missing.length === 0) continue;
    const message = `server ${id}, an observer, is not connected to voters ${missing.join(', ')}`;
    yield finding('observer-not-connected', message);
  }
}
