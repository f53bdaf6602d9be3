import type { Logger } from '../../io/logger.ts';
import type { ScrubbedDamage } from '../../storage/types.ts';

export interface CorruptionOptions {
  readonly logger: Logger;
  /** Slot of the newest good snapshot: what is before is needed by nobody here. */
  readonly snapshotSlot: () => number;
  readonly writeSnapshot: () => void;
}

/**
 * What becomes of damage that was found while everything still runs. Memory is whole, so that a
 * snapshot makes up for what the disk has lost, and others who ask for it get the snapshot, too. A
 * member must not recover instead, and have its log repaired by the others: with one of three away
 * nobody could lead any more, because a damaged log has no vote.
 */
export function handleCorruption(damage: ScrubbedDamage, options: CorruptionOptions): void {
  const { logger, snapshotSlot, writeSnapshot } = options;
  const { kind, file, slot, message } = damage;
  const fields = { file, slot, reason: message };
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
