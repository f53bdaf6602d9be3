import type { Snapshotter } from '../../replica/snapshotter.ts';
import type { State } from '../../state/state.ts';
import type { Storage } from '../../storage/storage.ts';

interface OptionalSnapshotOptions {
  readonly state: Pick<State, 'bytesUsed'>;
  readonly storage: Pick<Storage, 'spareBytes' | 'reclaimableBytes'>;
  readonly snapshotter: Pick<Snapshotter, 'isWriting' | 'isFailing'>;
  readonly writeSnapshot: () => void;
}

/** A snapshot that only saves time must not cost the disk's reserve or the history for undo. */
export async function requestOptionalSnapshot(options: OptionalSnapshotOptions): Promise<void> {
  const { state, storage, snapshotter, writeSnapshot } = options;
  if (snapshotter.isWriting || snapshotter.isFailing) return;
  const spareBytes = await storage.spareBytes().catch(() => 0);
  const fits = spareBytes - storage.reclaimableBytes.snapshots >= state.bytesUsed;
  if (fits && !snapshotter.isWriting) writeSnapshot();
}
