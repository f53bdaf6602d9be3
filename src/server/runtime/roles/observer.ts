import { hexOf, sameBytes } from '../../../common/base/bytes.ts';
import { unlessAborted } from '../../../common/io/abort.ts';
import type { JoinAddress } from '../../../common/protocol/join-address.ts';
import { configurationIn } from '../../../core/paxos/configuration.ts';
import { genesisEntry } from '../../cluster/bootstrap/genesis.ts';
import { originOf } from '../../cluster/transport/origin.ts';
import { configurationOf, paxosConfigurationOf } from '../../cluster/voters.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { Recovered } from '../../datadir/recover.ts';
import { unusable } from '../../datadir/unusable.ts';
import { loadOrCreateIdentity } from '../../storage/directory/identity.ts';
import { entryChecksums } from '../../storage/log/record.ts';
import type { ServerIdentity } from '../disk/data-directory.ts';
import { createEndpoint, type Endpoint, memoryOf } from '../endpoint/endpoint.ts';
import { isEmpty } from '../startup/history.ts';
import type { Lifetime, Outcome } from '../startup/lifetime.ts';
import { type BootstrapResult, persistBootstrap } from './bootstrap.ts';
import { JoinedEnsemble } from './joined-ensemble.ts';
import { ObserverPeering } from './observer-peering.ts';

const OTHER_ENSEMBLE =
  'data directory belongs to a different ensemble than the one at the join addresses';

/**
 * Runs a dynamic observer: no configuration names it, and members know only its upstream
 * connection. Its server id only labels its chunk markers. A collision is harmless, because markers
 * also carry numbers that no two replica instances share.
 */
export async function runObserver(
  life: Lifetime,
  addresses: readonly JoinAddress[],
): Promise<Outcome> {
  const { config, io, scope, carried } = life;
  const { disk, checksums, secrets } = io;
  await life.openSourceAndPorts();
  const identity = await loadOrCreateIdentity(
    disk,
    checksums,
    config.dataDir,
    secrets.randomBytes(16),
  );
  const serverId = originOf(hexOf(identity));
  const joined = new JoinedEnsemble(life, addresses, serverId);
  await joined.markIfChanged();
  const endpoint = createEndpoint(io, scope, {
    serverId,
    identity,
    timeouts: config.join.timeouts,
    servers: () => joined.servers,
    isDynamic: true,
    carried,
  });
  await life.finishSeed();
  life.warnIfUnencrypted(!config.peersOnLoopback);

  const discover = (clusterId: Uint8Array | null) =>
    unlessAborted(discoverEnsemble(life, joined, endpoint, clusterId), io.stopped);
  if (!life.found.isFormatted) life.enter('bootstrapping');
  const found = life.found.isFormatted ? null : await discover(null);
  const configuration = configurationOf(joined.config);
  const self: ServerIdentity = { kind: 'observer', serverId, replicaId: identity, configuration };
  const { plan, storage, ...data } = await life.recover(self, found?.clusterId ?? null);
  let recovered = withVoters(data.recovered, joined.config);
  if (plan.kind === 'bootstrap') {
    const result = found ?? (await discover(storage.identity.clusterId));
    recovered = withVoters(await persistBootstrap(storage, recovered, result), joined.config);
  }
  await life.prepareToServe(storage);

  const { turn } = endpoint.peerIo;
  const isIncomplete = isEmpty(recovered);
  const core = life.createReplica(joined.config, { self, storage, recovered, turn, isIncomplete });
  const { state } = recovered;
  io.peerSecurity?.follow({
    membership: () => state.membership,
    trustsLog: () => joined.trustsLog,
  });
  const peering = new ObserverPeering({
    ...life.restarts,
    core,
    endpoint,
    joined,
    logPin: life.process.logPin,
  });
  await life.serve(core, { ...peering.sharing, peering, member: null, lineage: null });
  return { carry: () => ({ ...memoryOf(endpoint), servers: joined.servers }) };
}

/** `clusterId` is set if the directory is already formatted. */
async function discoverEnsemble(
  { config, io }: Lifetime,
  joined: JoinedEnsemble,
  { peerPoll }: Endpoint,
  clusterId: Uint8Array | null,
): Promise<BootstrapResult> {
  io.logger.info({ join: joined.lines }, 'empty data directory: contacting the join addresses');
  const found = await joined.find(peerPoll);
  if (clusterId !== null && !sameBytes(clusterId, found.clusterId)) {
    throw unusable(
      config.dataDir,
      OTHER_ENSEMBLE,
      'Join the original ensemble, or move the directory quoll out of dataDir and dataLogDir. If that ensemble is lost, keep the directory: "quoll restore DIR --dry-run" shows whether it is newer than your backup',
    );
  }
  const { genesis, creatorId } = found;
  const sums = entryChecksums(io.checksums);
  return {
    clusterId: found.clusterId,
    genesis: genesis === null ? null : genesisEntry(sums, creatorId, genesis),
    configuration: genesis === null ? null : configurationIn(genesis),
  };
}

/** Without server lines, the voters come from the state, or else from the join addresses. */
function withVoters(recovered: Recovered, joined: EnsembleConfig): Recovered {
  const { hardState, state } = recovered;
  if (hardState.configuration.quorums.voters.length > 0) return recovered;
  const { membership } = state;
  const configuration =
    membership === null ? configurationOf(joined) : paxosConfigurationOf(membership);
  return { ...recovered, hardState: { ...hardState, configuration } };
}
