import type { PeerAddress, PeerConnections } from '../../cluster/transport/peers.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Snapshotter } from '../../replica/snapshotter.ts';
import type { Storage } from '../../storage/storage.ts';
import { type OpenArchiveIo, openArchive } from '../open.ts';
import { ARCHIVE_TUNING } from '../tuning.ts';
import { Archiver } from './archiver.ts';
import type { Checkpoint } from './source.ts';

interface ArchiverInputs {
  readonly config: ServerConfig;
  readonly io: OpenArchiveIo & { readonly hostName?: string };
  readonly storage: Storage;
  readonly self: { readonly serverId: number; readonly kind: string };
}

interface ArchiverPeers {
  readonly peers: Pick<PeerConnections, 'sendArchived'>;
  configuredOthers(): readonly PeerAddress[];
  isConnected(serverId: number): boolean;
}

interface ArchiverParts {
  readonly replica: Replica;
  /** Null on a standalone server. */
  readonly member: ArchiverPeers | null;
  /** Of the last slot that was applied. */
  readonly appliedHash: () => Uint8Array;
  readonly snapshotter: Snapshotter;
}

/** Null without `quoll.archive.url`, and on a dynamic observer. */
export function createArchiver(
  { config, io, storage, self }: ArchiverInputs,
  { replica, member, appliedHash, snapshotter }: ArchiverParts,
): Archiver | null {
  const { archive } = config;
  if (archive == null || self.kind === 'observer') return null;
  const { serverId } = self;
  const checkpoint = (): Checkpoint => {
    const { slot, zxid, timeMs, digestHigh, digestLow } = replica.state;
    return { slot, hash: appliedHash().slice(), zxid, timeMs, digestHigh, digestLow };
  };
  // By id, with the leader last.
  const preferred = (): number[] | null => {
    const others = member?.configuredOthers() ?? [];
    if (others.length === 0) return null;
    const { leaderId } = replica.paxos.status;
    return others
      .map((other) => other.serverId)
      .filter((id) => id !== leaderId && (leaderId === serverId || id < serverId))
      .filter((id) => member?.isConnected(id));
  };
  const isLeader = (): boolean => replica.isLeading;
  const hasLeader = (): boolean => replica.hasLeader;
  const isApplying = (): boolean => replica.isApplying;
  const requestEntry = (): void => {
    if (replica.hasLeader && !replica.hasOwnCommands) replica.commands.noOp();
  };
  const announce = (name: string): void => member?.peers.sendArchived(name);
  const facts = { isLeader, hasLeader, isApplying };
  const requests = { snapshotter, requestEntry, announce };
  return new Archiver({
    source: { storage, serverId, checkpoint, preferred, ...facts, ...requests },
    objects: openArchive(archive, config, io),
    clock: io.clock,
    disk: io.disk,
    logger: io.logger,
    dataDir: config.dataDir,
    intervalMs: archive.intervalMs,
    retentionMs: archive.retentionMs,
    restoresAtBootstrap: archive.restoresAtBootstrap,
    hostName: io.hostName ?? '',
    tuning: io.archiveTuning ?? ARCHIVE_TUNING,
  });
}
