import { startTask } from '../../../common/io/scheduler.ts';
import { printServerLine } from '../../../common/protocol/server-line.ts';
import { quorumAddresses } from '../../cluster/admission/addresses.ts';
import { readAncestors } from '../../cluster/lineage/ancestors-file.ts';
import type { JoinSettings } from '../../cluster/lineage/dispute.ts';
import { LineageDriver } from '../../cluster/lineage/driver.ts';
import { PeerPoll } from '../../cluster/peer-poll.ts';
import { Purpose } from '../../cluster/transport/hello.ts';
import { PeerListener } from '../../cluster/transport/listener.ts';
import { soleVoter } from '../../cluster/voters.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { lineageDirectory } from '../../datadir/set-aside.ts';
import type { Platform, StartupResults, TestSettings } from '../io.ts';
import { createPeerIo } from '../endpoint/peer-io.ts';

type StandalonePortIo = Platform &
  Pick<StartupResults, 'keyFile' | 'archiveKeys' | 'peerSecurity' | 'guardListeners'> &
  Pick<TestSettings, 'archiveTuning' | 'storageSizes'>;

export interface StandalonePort {
  readonly lineage: LineageDriver;
  close(): Promise<void>;
}

/**
 * Lets old servers find a standalone successor at the quorum port of its only server line. The port
 * answers nothing but the question about lineage. Null without such a line, or without an ancestor.
 */
export async function openStandalonePort(
  config: ServerConfig,
  io: StandalonePortIo,
  settings: JoinSettings,
): Promise<StandalonePort | null> {
  const own = config.standaloneLine;
  if (own === undefined || (await readAncestors(io, config.dataDir)).length === 0) return null;
  const { id: serverId } = own;
  const peerIo = createPeerIo(io, config.timeouts);
  const listener = new PeerListener(peerIo, serverId, io.peerSecurity ?? null);
  const peerPoll = new PeerPoll(
    { peerIo, serverId, identity: io.secrets.randomBytes(16) },
    io.clock,
  );
  const initialConfiguration = soleVoter(serverId);
  const self = { serverId, line: printServerLine(own), servers: [own], config: null };
  const withoutEnsemble = { firstMembership: null, obstacle: null };
  const lineage = new LineageDriver(
    {
      ...self,
      initialConfiguration,
      peerIo,
      listener,
      peerPoll,
      ...withoutEnsemble,
    },
    io,
    lineageDirectory(io, config),
    settings,
  );
  io.peerSecurity?.start(
    { io: createPeerIo(io, config.timeouts, true), listener, serverId, isDynamic: false },
    { servers: [own], trustsLog: true },
  );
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
  const stopRetrying = startTask(
    io.clock,
    'quorumPortRetry',
    () => void listener.listenOn(sockets),
  );
  lineage.start();
  const close = async (): Promise<void> => {
    stopRetrying();
    peerPoll.stop();
    await lineage.stop();
    await listener.close();
  };
  return { lineage, close };
}
