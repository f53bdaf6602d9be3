/** The two safety rules of `quoll hand-back`. Each function returns what is wrong, or null. */
import { utf8Encode } from '../../common/base/utf8.ts';
import type { SimDisk } from '../../common/io/memory/disk.ts';
import type { Secrets } from '../../common/io/secrets.ts';
import { zooKeeperDirectories } from '../../server/datadir/zookeeper/directory.ts';
import { ZooKeeperReader } from '../../server/datadir/zookeeper/reader.ts';
import { fencePath } from '../../server/storage/directory/zookeeper-fence.ts';
import type { SimServer } from '../server.ts';

const DATA_DIR = '/data';

export function isFenced({ disk }: SimServer): boolean {
  return disk.paths().includes(fencePath(DATA_DIR));
}

/**
 * No fence is lifted while Quoll could still acknowledge a write. The members that were named as
 * down may run, so a single participant could complete a quorum: now, or after a power failure.
 */
export function checkFences(participants: readonly SimServer[]): string | null {
  const lifted = participants.find((server) => !isFenced(server));
  if (lifted === undefined) return null;
  const isMarked = (disk: SimDisk): boolean => disk.paths().includes(`${DATA_DIR}/quoll/exported`);
  const voting = participants.find(
    ({ process, status, disk }) =>
      (process !== null && status?.instance != null) ||
      !isMarked(disk) ||
      !isMarked(disk.reboot(() => 0)),
  );
  if (voting === undefined) return null;
  return `lifted fence: ${lifted.name} has none, but ${voting.name} can still acknowledge writes`;
}

/** No installed copy lacks an acknowledged write. Each write has created a znode. */
export async function checkCopy(
  server: SimServer,
  acknowledged: readonly string[],
  secrets: Secrets,
): Promise<string | null> {
  if (isFenced(server)) return null;
  const disk = server.disk.reboot(() => 0);
  disk.schedule = queueMicrotask;
  const { state } = await new ZooKeeperReader({
    disk,
    secrets,
    gunzip: null,
    directories: zooKeeperDirectories(DATA_DIR),
    maxTreeBytes: Number.MAX_SAFE_INTEGER,
  }).finish();
  const lost = acknowledged.find((path) => state.find(utf8Encode(path), 0, path.length) === 0);
  return lost === undefined ? null : `installed copy: that of ${server.name} lacks ${lost}`;
}
