import type { BasicIo } from '../../common/io/basic-io.ts';
import { LogRateLimiter } from '../../common/io/log-rate-limiter.ts';
import type { ObjectStore, S3Location } from '../../common/io/object-store.ts';
import { KeyFile, type KeyPurpose } from '../cluster/transport/key-file.ts';
import type { ArchiveConfig } from '../config/archive-location.ts';
import { ARCHIVE_KEY_FILE } from '../config/derive-archive.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { DirectoryStore } from './directory-store.ts';
import { type ArchiveIo, ArchiveObjects, NO_ENCRYPTION } from './objects.ts';

export interface OpenArchiveIo extends ArchiveIo, Pick<BasicIo, 'clock' | 'disk' | 'logger'> {
  /** Absent: the archive can only be a directory. */
  readonly openS3?: (location: S3Location) => ObjectStore;
  /** Set if the archive is encrypted. */
  readonly archiveKeys?: KeyFile;
}

const LONG_LISTING_NAMES = 100_000;
const PROGRESS_EVERY_MS = 30_000;

const ARCHIVE_KEYS: KeyPurpose = {
  key: ARCHIVE_KEY_FILE,
  reloaded: 'archive encryption keys reloaded',
  plain: 'archive key file contains "plain": unencrypted objects are accepted',
};

/** Adds the archive's keys, if it has any. */
export async function withArchiveKeys<Io extends OpenArchiveIo>(
  { archive }: ServerConfig,
  io: Io,
): Promise<Io> {
  if (archive?.keyFile == null) return io;
  const archiveKeys = new KeyFile({ ...io, path: archive.keyFile, purpose: ARCHIVE_KEYS });
  await archiveKeys.begin();
  return { ...io, archiveKeys };
}

/** The configured archive of a server. It sends no request yet. Close its `store` when done. */
export function openArchive(
  { location }: ArchiveConfig,
  { dataDir, dataLogDir }: ServerConfig,
  io: OpenArchiveIo,
): ArchiveObjects {
  const store =
    location.kind === 's3'
      ? io.openS3?.(location)
      : new DirectoryStore(io.disk, location.path, [dataDir, dataLogDir]);
  if (store === undefined) throw new Error('quoll.archive.url: S3 is not available in this server');
  const progress = new LogRateLimiter(io.clock, PROGRESS_EVERY_MS);
  const onListed = (names: number): void => {
    if (names >= LONG_LISTING_NAMES && progress.ask() !== null)
      io.logger.info({ url: store.name, names }, 'listing the archive');
  };
  const pause = (): Promise<void> => new Promise((resolve) => io.clock.afterTurn(resolve));
  return new ArchiveObjects(store, io.archiveKeys ?? NO_ENCRYPTION, { ...io, pause, onListed });
}
