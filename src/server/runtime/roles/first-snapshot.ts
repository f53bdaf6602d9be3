import { unlessAborted } from '../../../common/io/abort.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import { Scope } from '../../../common/io/scope.ts';
import { isVoterIn } from '../../../core/paxos/configuration.ts';
import { Fetcher } from '../../cluster/catch-up/fetcher.ts';
import type { FetchTarget } from '../../cluster/catch-up/incoming-transfer.ts';
import { peerAddresses } from '../../cluster/voters.ts';
import type { Recovered } from '../../datadir/recover.ts';
import { SnapshotSpaceError } from '../../storage/snapshots/install.ts';
import type { Storage } from '../../storage/storage.ts';
import type { Platform } from '../io.ts';
import { isEmpty } from '../startup/history.ts';
import type { MemberPort } from './member-parts.ts';

/**
 * Installs a peer's snapshot on an initial voter that got no slot 1. An empty voter does not vote,
 * so an ensemble created from a snapshot would otherwise never have a leader to send it.
 */
export async function fetchFirstSnapshot(
  port: MemberPort,
  io: Pick<Platform, 'clock' | 'logger' | 'stopped'>,
  storage: Storage,
  recovered: Recovered,
): Promise<void> {
  const { serverId, identity, servers, peerIo, line } = port;
  const { configuration } = recovered.hardState;
  if (!isEmpty(recovered) || storage.isCorrupt) return;
  if (configuration.id !== 1 || !isVoterIn(configuration, serverId)) return;
  const { clock, logger } = io;
  const peers = peerAddresses(servers, null).filter((peer) => peer.serverId !== serverId);
  const hello = { clusterId: storage.identity.clusterId, serverId, identity, line };
  const scope = new Scope();
  const warn = () => logger.warn({}, 'waiting for the first snapshot from a peer');
  scope.add(startTask(clock, 'firstSnapshotWarning', warn));
  const installed = new Promise<unknown>((resolve) => {
    const target = installTarget(storage, recovered, resolve);
    const fetcher = new Fetcher({
      io: peerIo,
      clock,
      hello,
      peers: () => peers,
      target,
      pin: null,
      replica: null,
      quorum: null,
      addresses: null,
      onRefused: null,
      conflicts: null,
    });
    const start = (): void => fetcher.start(serverId);
    scope.own(fetcher);
    scope.add(startTask(clock, 'firstSnapshot', start));
    start();
  });
  await unlessAborted(installed, io.stopped).finally(() => scope.end());
}

function installTarget(
  storage: Storage,
  { applied }: Recovered,
  done: (result: unknown) => void,
): FetchTarget {
  let isInstalling = false;
  return {
    learnFrom: applied,
    get hasBacklog() {
      return isInstalling;
    },
    // This peer has the log from slot 1, so the ensemble did not start from a snapshot.
    learn: () => {
      done(null);
      return false;
    },
    beginInstall: async (announced) => {
      isInstalling = true;
      const opening = storage.beginInstall(announced);
      opening.catch((error: unknown) => {
        // The fetcher tries again when the snapshot fits.
        if (error instanceof SnapshotSpaceError) isInstalling = false;
        else done(opening);
      });
      const install = await opening;
      const abort = async (): Promise<void> => {
        await install.abort();
        isInstalling = false;
      };
      return {
        write: (bytes) => install.write(bytes),
        finish: async () => {
          try {
            await install.verify();
          } catch (error) {
            await abort();
            throw error;
          }
          done(install.finish());
        },
        abort,
      };
    },
  };
}
