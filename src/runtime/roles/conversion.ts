import { Probes } from '../../cluster/reconciler/probe.ts';
import { sameId } from '../../cluster/transport/hello.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import { LONE_CONFIGURATION, peerAddresses } from '../../cluster/voters.ts';
import type { Recovered } from '../../datadir/recover.ts';
import { unusable } from '../../datadir/unusable.ts';
import { sleep } from '../../io/clock.ts';
import { hasOtherVoters } from '../../paxos/configuration.ts';
import { encodeHardState } from '../../paxos/hard-state.ts';
import { Quorums } from '../../paxos/quorum.ts';
import type { Storage } from '../../storage/storage.ts';
import type { Io } from '../io.ts';
import type { Lineage } from '../lineage/lineage.ts';
import type { StartOverRequest } from '../startup/start-over.ts';
import { completed } from './bootstrap.ts';
import type { ReplicatedRole } from './replicated.ts';

const RETRY_MS = 200;
const PEERS_HAVE_DATA =
  'data directory belongs to a standalone server, but its peers have the data of another ensemble';

interface ConversionOptions {
  readonly role: ReplicatedRole & { readonly lineage: Lineage };
  readonly io: Io;
  readonly storage: Storage;
  readonly dataDir: string;
}

/**
 * Makes a member that starts on standalone or rescued data the sole voter, whatever its myid. The
 * other servers in its files follow as learners until they are added.
 */
export async function convertStandaloneData(
  options: ConversionOptions,
  recovered: Recovered,
): Promise<Recovered | StartOverRequest> {
  const { role, storage } = options;
  await awaitEmptyQuorum(options);
  if (role.lineage.abandonment !== null) return role.lineage.abandonment;
  if (!hasOtherVoters(recovered.hardState.configuration, role.serverId)) return recovered;
  const voters = [{ id: role.serverId, weight: 1, group: 0 }];
  const configuration = {
    ...LONE_CONFIGURATION,
    quorums: { ...LONE_CONFIGURATION.quorums, voters },
  };
  const hardState = { ...recovered.hardState, configuration };
  await completed((done) => storage.saveState(encodeHardState(hardState), done));
  return { ...recovered, hardState };
}

/** The other servers may already be an ensemble, so a quorum must show that they are not. */
async function awaitEmptyQuorum({ role, io, storage, dataDir }: ConversionOptions): Promise<void> {
  const own = storage.identity.clusterId;
  const probes = new Probes(role, io.clock);
  const quorums = new Quorums(role.initialConfiguration.quorums);
  const peers = peerAddresses(role.servers, null).filter((peer) => peer.serverId !== role.serverId);
  const empty = new Set([role.serverId]);
  const ask = async ({ serverId, addresses }: PeerAddress): Promise<void> => {
    for (const { clusterId } of await probes.ask(serverId, addresses)) {
      // It will give way, or contest.
      if (role.lineage.isAncestor(clusterId)) continue;
      if (!sameId(clusterId ?? own, own)) {
        const advice =
          'To keep their data, empty this directory except for myid. To keep this data, empty theirs';
        throw unusable(dataDir, PEERS_HAVE_DATA, advice);
      }
      empty.add(serverId);
    }
  };
  for (let round = 0; ; round++) {
    await Promise.all(peers.map(ask));
    if (role.lineage.abandonment !== null) return;
    const isQuorum = quorums.isElectionQuorum(empty) && quorums.isWriteQuorum(empty);
    if (isQuorum && !role.lineage.refusesClients) return;
    io.stopped?.throwIfAborted();
    if (round === 0) {
      const servers = peers.map(({ serverId }) => serverId).filter((id) => !empty.has(id));
      io.logger.warn(
        { servers },
        'standalone or rescued data: waiting for peers with empty data directories',
      );
    }
    await sleep(io.clock, RETRY_MS);
  }
}
