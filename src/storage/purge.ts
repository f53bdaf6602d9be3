import type { Disk } from '../io/disk.ts';
import { removeIfThere } from './files.ts';
import type { LogWriter } from './log.ts';
import type { Snapshots } from './snapshots.ts';

/** Two, so that there is a fallback if the newest is corrupt. */
export const SNAPSHOTS_KEPT_MIN = 2;

/**
 * Removes all but the newest `keep` snapshots, and the log before the oldest remaining one. Every
 * remaining snapshot can thus be replayed to the present. With fewer than two snapshots the log is
 * not trimmed, because it is the only fallback.
 */
export async function purge(
  disk: Disk,
  directory: string,
  snapshots: Snapshots,
  log: LogWriter,
  keep: number,
): Promise<void> {
  const kept = Math.max(keep, SNAPSHOTS_KEPT_MIN);
  const known = snapshots.list();
  for (const old of known.slice(0, Math.max(0, known.length - kept))) {
    // Its reader also needs the log that follows it. A later purge removes both.
    if (snapshots.isPinned(old)) continue;
    // An operator may have deleted it to free space.
    await removeIfThere(disk, old.file);
    // Sync each removal. If they reached the disk out of order, a crash could bring back a snapshot
    // whose log has been trimmed.
    await disk.syncDirectory(directory);
    snapshots.forget(old);
  }
  const oldest = snapshots.list()[0];
  if (oldest !== undefined && snapshots.list().length >= SNAPSHOTS_KEPT_MIN) {
    await log.trim(oldest.slot);
  }
}
