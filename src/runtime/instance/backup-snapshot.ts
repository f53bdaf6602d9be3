import { sleep } from '../../io/clock.ts';
import type { Snapshotter } from '../../replica/snapshotter.ts';
import type { Storage } from '../../storage/storage.ts';
import type { SnapshotHandle } from '../../storage/types.ts';
import type { Platform } from '../io.ts';

const POLL_MS = 20;

interface BackupOptions {
  readonly io: Pick<Platform, 'clock' | 'logger'>;
  readonly storage: Storage;
  readonly snapshotter: Snapshotter;
  readonly writeSnapshot: () => void;
  readonly isEnded: () => boolean;
}

/** Opens a snapshot that includes `slot`, and has one written if there is none. */
export async function openBackupSnapshot(
  options: BackupOptions,
  slot: number,
  client: string,
): Promise<SnapshotHandle> {
  const { io, storage, snapshotter } = options;
  const failures = snapshotter.failed;
  while (!options.isEnded() && snapshotter.failed === failures) {
    if (storage.snapshots.newestSlot >= slot) {
      const handle = await storage.openNewestSnapshot();
      if (handle !== null && handle.slot >= slot) {
        io.logger.info(
          { client, zxid: `0x${handle.zxid.toString(16)}`, bytes: handle.bytes },
          'sending backup',
        );
        return handle;
      }
      await handle?.close();
    }
    options.writeSnapshot();
    await sleep(io.clock, POLL_MS);
    await snapshotter.settled();
  }
  throw new Error('no snapshot could be written for the backup');
}
