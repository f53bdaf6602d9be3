import { LineageDriver } from '../../cluster/lineage/driver.ts';
import { peerSockets } from '../../cluster/reconfig/local-config-updater.ts';
import { StartWait } from '../../cluster/start-wait.ts';
import { configurationOf, lineOf } from '../../cluster/voters.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import { lineageDirectory } from '../../datadir/set-aside.ts';
import { loadOrCreateIdentity } from '../../storage/directory/identity.ts';
import { createEndpoint } from '../endpoint/endpoint.ts';
import { LoopbackBindDetector } from '../endpoint/loopback-detector.ts';
import { openQuorumPort } from '../endpoint/quorum-port.ts';
import { rejectedCredentials } from '../endpoint/rejected-credentials.ts';
import type { Lifetime } from '../startup/lifetime.ts';
import { MemberBootstrap } from './member-bootstrap.ts';
import type { MemberPort } from './member-parts.ts';

/** Loads or creates the replica id, and opens the quorum port. */
export async function openMemberPort(
  life: Lifetime,
  config: EnsembleConfig,
): Promise<{ port: MemberPort; bootstrap: MemberBootstrap }> {
  const { io, scope, process, carried } = life;
  const { disk, checksums, secrets } = io;
  const { serverId, servers, timeouts } = config;
  const fresh = secrets.randomBytes(16);
  const identity = await loadOrCreateIdentity(disk, checksums, life.config.dataDir, fresh);
  const endpoint = createEndpoint(io, scope, {
    serverId,
    identity,
    timeouts,
    servers: () => servers,
    carried,
  });
  const { listener, peerIo } = endpoint;
  const before = carried?.member;
  const self = {
    ...endpoint,
    config,
    servers,
    line: lineOf(servers, serverId),
    initialConfiguration: configurationOf(config),
    startWait: new StartWait(timeouts, peerIo.nowMs, before?.waitedMs),
  };
  const seen = {
    ...self,
    get obstacle() {
      return bootstrap.obstacle;
    },
  };
  const directory = lineageDirectory(io, life.config);
  const lineage = new LineageDriver(seen, io, directory, process.lineage.joinSettings, scope);
  const port = { ...self, lineage };
  const bootstrap: MemberBootstrap = new MemberBootstrap(life, port);
  if (before !== undefined) lineage.resume(before.lineage);
  await lineage.load();
  if (before === undefined) await openQuorumPort(listener, config, io);
  // A running server does not exit if it cannot bind. `LocalConfigUpdater` tries again.
  else
    await listener.listenOn(peerSockets(config, before.placement.bound, before.placement.logged));
  lineage.start();
  process.lineage.attach(lineage, io);

  const { status } = process;
  const detector = scope.own(new LoopbackBindDetector(config, listener, io));
  scope.add(
    status.sampler.add(() => [...detector.conditions, ...rejectedCredentials(peerIo, servers)]),
  );
  scope.add(status.report(() => bootstrap.conditions));
  return { port, bootstrap };
}
