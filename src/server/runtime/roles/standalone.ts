import { sleep } from '../../../common/io/clock.ts';
import { SCHEDULE } from '../../../common/io/schedule.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import { printServerLine } from '../../../common/protocol/server-line.ts';
import { quorumAddresses } from '../../cluster/admission/addresses.ts';
import { configuredEndpoint, type GossipRole } from '../../cluster/gossip/meta.ts';
import { readAncestors } from '../../cluster/lineage/ancestors-file.ts';
import { LineageDriver } from '../../cluster/lineage/driver.ts';
import { Purpose } from '../../cluster/transport/hello.ts';
import { STANDALONE_CONFIGURATION, STANDALONE_SERVER_ID, soleVoter } from '../../cluster/voters.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { lineageDirectory } from '../../datadir/set-aside.ts';
import { NO_PEERS } from '../../replica/peer-port.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import type { ServerIdentity } from '../disk/data-directory.ts';
import { createEndpoint } from '../endpoint/endpoint.ts';
import { shareLog } from '../instance/log-sharing.ts';
import type { Io } from '../io.ts';
import { restoreStandalone, seedStandalone } from '../seed/bootstrap.ts';
import type { Lifetime, Outcome } from '../startup/lifetime.ts';
import { lostDataError } from '../startup/plan.ts';

const SHRINKING =
  'standalone configuration with the data of an ensemble: starting as a member until the voters agree to shrink to one';

/** Runs a server without peers: its own disk is the quorum. `anyIo` may listen on any address. */
export async function runStandalone(life: Lifetime, anyIo: Io): Promise<Outcome> {
  const { config, io, process, gate, source } = life;
  await life.openSourceAndPorts();
  const lost = lostDataError(config.dataDir, source, life.found);
  if (gate !== null && (source.kind === 'empty' || lost !== undefined)) {
    life.enter('bootstrapping');
    if (await restoreStandalone(config, io, gate, lost)) return { next: config };
  }
  // Like a member, it listens wherever its server line says.
  const lineage = await openSuccessorPort(
    life,
    config.peersOnLoopback ? { ...anyIo, disk: io.disk } : io,
  );
  process.lineage.attach(lineage, io);
  if (life.offer !== null) await seedStandalone(config, io, life.offer, gate);
  await life.finishSeed();
  const gossipRole = standaloneGossipRole(config);
  const gossips = gossipRole !== null && io.datagrams !== undefined;
  // A caller at a successor's port can pose as its ancestor.
  life.warnIfUnencrypted(lineage !== null || (gossips && !config.peersOnLoopback));

  const self: ServerIdentity = {
    kind: 'standalone',
    serverId: STANDALONE_SERVER_ID,
    replicaId: io.secrets.randomBytes(16),
    configuration: STANDALONE_CONFIGURATION,
  };
  const { plan, storage, recovered } = await life.recover(self, null);
  if (plan.kind === 'shrink') {
    io.logger.warn({ server: plan.ensemble.serverId }, SHRINKING);
    return { next: { ...config, ensemble: plan.ensemble, peersOnLoopback: false } };
  }
  lineage?.belongsTo(storage.identity.clusterId, recovered.state);
  while (lineage?.isLooking) await sleep(io.clock, SCHEDULE.rivalCheck.periodMs);
  await life.prepareToServe(storage);

  const turn = new EventLoopTurn(io.clock);
  const core = life.createReplica(null, { self, storage, recovered, turn, isIncomplete: false });
  const { replica } = core;
  const sharing = shareLog(core, gossipRole, {
    lists: () => false,
    onProtected: () => {},
    reader: null,
  });
  replica.start({ port: NO_PEERS });
  await life.serve(core, { ...sharing, peering: null, member: null, lineage });
  const { startOver } = life.restarts;
  lineage?.attach({ replica, storage, peering: null, startOver }, core.timers);
  return { carry: () => null };
}

/** No server line gives it an address, so it gossips only with an explicit one. */
export function standaloneGossipRole({ gossip }: ServerConfig): GossipRole | null {
  if (gossip === null || gossip.port <= 0 || gossip.address === null) return null;
  const alone = { servers: [], isDynamic: false, trustsLog: false };
  return { ...alone, serverId: STANDALONE_SERVER_ID, gossipEndpoint: configuredEndpoint };
}

/**
 * Lets old servers find a standalone successor at the quorum port of its only server line. The port
 * answers nothing but the question about lineage. Null without such a line, or without an ancestor.
 */
async function openSuccessorPort(
  { config, scope, process }: Lifetime,
  io: Io,
): Promise<LineageDriver | null> {
  const own = config.standaloneLine;
  if (own === undefined || (await readAncestors(io, config.dataDir)).length === 0) return null;
  const { id: serverId } = own;
  const servers = [own];
  const endpoint = createEndpoint(io, scope, {
    serverId,
    identity: io.secrets.randomBytes(16),
    timeouts: config.timeouts,
    servers: () => servers,
  });
  const { listener } = endpoint;
  const initialConfiguration = soleVoter(serverId);
  const self = {
    ...endpoint,
    line: printServerLine(own),
    servers,
    initialConfiguration,
    obstacle: null,
  };
  const directory = lineageDirectory(io, config);
  const lineage = new LineageDriver(self, io, directory, process.lineage.joinSettings, scope);
  await lineage.load();
  listener.serve(Purpose.messages, (hello) => {
    lineage.noteForeign(hello);
    return 'this server runs in standalone mode';
  });
  const sockets = quorumAddresses(own).map((one) => ({ ...one, backlog: undefined }));
  // A standalone server can serve without this port, so a failure must not stop it.
  const [error] = await listener.listenOn(sockets);
  if (error !== undefined) {
    const message =
      'cannot listen on the quorum port, so old servers cannot find this one; retrying';
    io.logger.warn({ reason: String(error) }, message);
  }
  scope.add(startTask(io.clock, 'quorumPortRetry', () => void listener.listenOn(sockets)));
  lineage.start();
  return lineage;
}
