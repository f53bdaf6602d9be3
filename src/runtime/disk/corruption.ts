import type { Logger } from '../../io/logger.ts';
import type { DetectedCorruption } from '../../storage/types.ts';

export interface CorruptionOptions {
  readonly logger: Logger;
  /** The slot of the newest valid snapshot. This server does not need the log before it. */
  readonly snapshotSlot: () => number;
  readonly writeSnapshot: () => void;
}

/**
 * Handles corruption that a running server finds. The state in memory is intact, so a new snapshot
 * replaces the lost data, also for peers that request it. A member must not restart and repair its
 * log from peers instead: a corrupt log cannot vote, so with one of three servers down no leader
 * could be elected.
 */
export function handleCorruption(corruption: DetectedCorruption, options: CorruptionOptions): void {
  const { logger, snapshotSlot, writeSnapshot } = options;
  const { kind, file, slot, message } = corruption;
  const fields = { file, slot, reason: message };
  if (corruption.isHistory === true) {
    logger.error(fields, 'corrupt file in the history: undo may not reach it; check the disk');
    return;
  }
  if (kind === 'log' && slot >= 0 && slot <= snapshotSlot()) {
    logger.error(fields, 'corrupt transaction log, already covered by a snapshot; check the disk');
    return;
  }
  const what =
    kind === 'log'
      ? 'corrupt transaction log: writing a snapshot to replace it; check the disk and take a backup'
      : 'corrupt snapshot: writing a new one; check the disk';
  logger.error(fields, what);
  writeSnapshot();
}
