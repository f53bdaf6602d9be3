import { sleep } from '../../../common/io/clock.ts';
import { hasOtherVoters } from '../../../core/paxos/configuration.ts';
import { encodeHardState } from '../../../core/paxos/hard-state.ts';
import { PROBE } from '../../cluster/admission/probe.ts';
import { type ConversionNeeds, planConversion } from '../../cluster/bootstrap/plan-conversion.ts';
import { BOOTSTRAP } from '../../cluster/bootstrap/summary.ts';
import { answering, awaitedIn, serverIdsOf } from '../../cluster/peer-poll.ts';
import type { StartOverRequest } from '../../cluster/start-over.ts';
import { peerAddresses, soleVoter } from '../../cluster/voters.ts';
import type { Recovered } from '../../datadir/recover.ts';
import { unusable } from '../../datadir/unusable.ts';
import { REASONS } from '../../health/reasons.ts';
import { COMPARE_COPIES, MOVE_AWAY } from '../../storage/advice.ts';
import type { Storage } from '../../storage/storage.ts';
import type { RecoveredData } from '../disk/data-directory.ts';
import type { Lifetime } from '../startup/lifetime.ts';
import { completed } from './bootstrap.ts';
import type { MemberPort } from './member-parts.ts';

const RETRY_MS = 200;
const AWAITING_EMPTY_PEERS =
  'standalone or rescued data: waiting for peers with empty data directories';
const PEERS_HAVE_DATA =
  'data directory belongs to a standalone server, but its peers have the data of another ensemble';

/**
 * Makes a member that starts on standalone or rescued data the sole voter, whatever its myid. The
 * other servers in its files follow as learners until they are added.
 */
export async function convertStandaloneData(
  life: Lifetime,
  role: MemberPort,
  { storage, recovered }: RecoveredData,
  needs: ConversionNeeds,
): Promise<Recovered | StartOverRequest> {
  // The wait for peers may last until `quoll resolve`, which needs the token.
  await life.process.listener.writeLocalAccess();
  await life.process.listener.syncLocalAccess();
  await role.startWait.during(() => awaitEmptyQuorum(life, role, storage, needs));
  if (role.lineage.departure !== null) return role.lineage.departure;
  if (!hasOtherVoters(recovered.hardState.configuration, role.serverId)) return recovered;
  const hardState = { ...recovered.hardState, configuration: soleVoter(role.serverId) };
  await completed((done) => storage.saveState(encodeHardState(hardState), done));
  return { ...recovered, hardState };
}

/** The other servers may already be an ensemble, so a quorum must show that they are not. */
async function awaitEmptyQuorum(
  { config: { dataDir }, io, process, scope }: Lifetime,
  role: MemberPort,
  storage: Storage,
  planned: ConversionNeeds,
): Promise<void> {
  const { serverId, peerPoll, lineage } = role;
  const peers = peerAddresses(role.servers, null).filter((peer) => peer.serverId !== serverId);
  // An operator has chosen recovered data, also with `--into`, which names no server.
  const isRecovered = lineage.summary.ancestors.length > 0;
  const needs = isRecovered && planned !== 'all-voters' ? 'quorum' : planned;
  const facts = {
    serverId,
    clusterId: storage.identity.clusterId,
    listed: role.initialConfiguration.quorums,
    needs,
    isRelative: (clusterId: Uint8Array) => lineage.isRelative(clusterId),
  };
  let servers: readonly number[] = [];
  const stopReporting = scope.add(
    process.status.report(() =>
      lineage.refusesClients ? [] : [{ code: 'awaiting-empty-voters', servers }],
    ),
  );
  let logged = '';
  let awaitsSilentPeer = false;
  for (;;) {
    // Waiting for one more timeout would outlast the start's wait.
    if (awaitsSilentPeer) peerPoll.poll(PROBE, peers, 0, () => {});
    else await peerPoll.ask(PROBE, peers);
    const probes = peerPoll.read(PROBE, peers);
    const empty = serverIdsOf(answering(probes).filter(({ reply }) => reply.clusterId === null));
    if (needs === 'quorum-of-new-voters' && planConversion(facts, probes, []).kind === 'wait')
      await peerPoll.ask(
        BOOTSTRAP,
        peers.filter((peer) => empty.includes(peer.serverId)),
      );
    const summaries = peerPoll.read(BOOTSTRAP, peers);
    // Only their summaries tell a sibling from an unrelated ensemble.
    if (planConversion(facts, probes, summaries).kind !== 'wait')
      await lineage.ask(
        peers.filter(({ serverId: id }) => serverIdsOf(answering(probes)).includes(id)),
      );
    const plan = planConversion(facts, probes, summaries);
    if (plan.kind === 'refuse') {
      const advice =
        `${COMPARE_COPIES}. To keep their data, on this server ${MOVE_AWAY}. ` +
        'To keep this data, stop all the other servers, and do so on each of them';
      throw unusable(dataDir, PEERS_HAVE_DATA, advice);
    }
    awaitsSilentPeer = !role.startWait.isOver && awaitedIn(probes).length > 0;
    const isFree = !awaitsSilentPeer && !lineage.isLooking && !lineage.refusesClients;
    if (lineage.departure ? lineage.mayDepart : plan.kind === 'convert' && isFree)
      return stopReporting();
    io.stopped?.throwIfAborted();
    servers = plan.missing;
    if (plan.missing.length > 0 && plan.missing.join() !== logged) {
      const { advice } = REASONS['awaiting-empty-voters'];
      io.logger.warn({ servers: plan.missing, advice }, AWAITING_EMPTY_PEERS);
      logged = plan.missing.join();
    }
    await sleep(io.clock, RETRY_MS);
  }
}
