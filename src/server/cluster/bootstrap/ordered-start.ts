import type { QuorumSpec } from '../../../core/paxos/quorum.ts';
import { canServe } from '../../../core/paxos/quorum.ts';
import { answering, latest, type PollResult, serverIdsOf } from '../peer-poll.ts';
import type { ArchiveView } from './archive-view.ts';
import type { CreationPolicy } from './creation.ts';
import type { Seed } from './seeds.ts';
import type { BootstrapSummary } from './summary.ts';

const START_TOGETHER =
  'The reachable servers are a quorum, but a new ensemble needs all its voters, so start the others. ' +
  'If Kubernetes starts them only when this pod is ready, create the StatefulSet again with podManagementPolicy: Parallel, ' +
  'and set publishNotReadyAddresses: true on its headless service.';
const BY_MAJORITY =
  'Or, only for a first installation, set quoll.bootstrap=majority and restart the running servers. ' +
  'That key creates a second, empty ensemble if an absent voter has data, so remove it once the ensemble has formed.';

/** The part of `JoinFacts` that the advice depends on. */
interface WaitingServer extends CreationPolicy {
  readonly serverId: number;
  readonly voterSpec: QuorumSpec;
  readonly askedBy: ReadonlySet<number>;
  readonly contactAgeMs: number;
  readonly seed?: Seed | undefined;
  readonly hasSetAside?: boolean;
}

/**
 * ZooKeeper serves as soon as a quorum runs, so a manifest may start the other voters only then.
 * Returns the advice for that deadlock, if the wait may be one. `ready` are the peers that answer
 * with the same server lines. `ownArchive` is called last, because it may start a listing.
 */
export function orderedStartAdvice(
  facts: WaitingServer,
  summaries: readonly PollResult<BootstrapSummary>[],
  ready: readonly number[],
  ownArchive: () => ArchiveView,
): string | undefined {
  const { serverId, voterSpec, askedBy } = facts;
  const present = new Set([serverId, ...ready]);
  const missing = voterSpec.voters.map(({ id }) => id).filter((id) => !present.has(id));
  // A voter that runs is missing for another reason, such as its lines or a firewall.
  const refusing = summaries.filter(({ state }) => state === 'refused');
  const running = [...serverIdsOf([...answering(summaries), ...refusing]), ...askedBy];
  if (missing.length === 0 || missing.some((id) => running.includes(id))) return undefined;
  if (!canServe(voterSpec, present)) return undefined;
  if (facts.quorums !== undefined || mayHaveData(facts, summaries)) return START_TOGETHER;
  const archive = ownArchive();
  const isEmpty = archive !== 'unread' && archive.length === 0;
  return isEmpty ? `${START_TOGETHER} ${BY_MAJORITY}` : START_TOGETHER;
}

/** Any sign that this is no first installation. A take-over always has a seed. */
function mayHaveData(
  facts: WaitingServer,
  summaries: readonly PollResult<BootstrapSummary>[],
): boolean {
  const reportsData = ({
    ensemble,
    seed,
    ranStandalone,
    archive = [],
  }: BootstrapSummary): boolean =>
    ensemble !== null ||
    seed !== undefined ||
    ranStandalone === true ||
    (archive !== 'unread' && archive.length > 0);
  return (
    facts.seed !== undefined ||
    facts.hasSetAside === true ||
    facts.contactAgeMs < Number.POSITIVE_INFINITY ||
    latest(summaries).some(({ reply }) => reportsData(reply))
  );
}
