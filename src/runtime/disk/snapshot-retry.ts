import { Backoff } from '../../base/backoff.ts';
import type { Clock } from '../../io/clock.ts';
import { checksIn } from '../../io/schedule.ts';
import { startTask } from '../../io/scheduler.ts';
import type { Snapshotter } from '../../replica/snapshotter.ts';
import type { State } from '../../state/state.ts';
import type { Storage } from '../../storage/storage.ts';

/** With a used-up quota the volume seems to have space, and each attempt fills the quota again. */
const CHECKS_BETWEEN_MAX = checksIn('snapshotRetry', 3_600_000);
const CHECKS_BETWEEN_MIN = checksIn('snapshotRetry', 60_000);

export interface SnapshotRetryOptions {
  readonly clock: Clock;
  readonly state: Pick<State, 'bytesUsed'>;
  readonly storage: Pick<Storage, 'spareBytes'>;
  readonly snapshotter: Pick<Snapshotter, 'isFailing' | 'isWriting' | 'failed'>;
  readonly writeSnapshot: () => void;
}

/**
 * Repeats a snapshot that found no disk space, once the volume has space for it. Otherwise an idle
 * server would report the failure until enough writes made the next one due. The result stops it.
 */
export function startSnapshotRetry(options: SnapshotRetryOptions): () => void {
  const { clock, state, storage, snapshotter, writeSnapshot } = options;
  const backoff = new Backoff(CHECKS_BETWEEN_MIN, CHECKS_BETWEEN_MAX);
  let checksLeft = 0;
  /** `snapshotter.failed` at the last request; null if none is open. */
  let failures: number | null = null;
  return startTask(clock, 'snapshotRetry', () => {
    if (!snapshotter.isFailing) {
      backoff.reset();
      checksLeft = 0;
      failures = null;
      return;
    }
    if (failures !== null && snapshotter.failed > failures) {
      checksLeft = backoff.next();
      failures = null;
    }
    if (checksLeft-- > 0 || snapshotter.isWriting) return;
    const retry = (spareBytes: number): void => {
      if (spareBytes < state.bytesUsed || !snapshotter.isFailing || snapshotter.isWriting) return;
      failures = snapshotter.failed;
      writeSnapshot();
    };
    // The next check measures again.
    storage.spareBytes().then(retry, () => {});
  });
}
