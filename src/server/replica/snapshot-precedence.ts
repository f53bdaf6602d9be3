// A snapshot in progress keeps the old value of each changed znode, and a peer's log can change the
// whole tree faster than the snapshot is written. A nearly full tree has no memory for that, so
// either the snapshot or the transfer must stop.
//
// The snapshot is abandoned, because a server that waits for it serves no clients and does not
// vote. But a server that keeps lagging would then never trim its log, or answer a backup. So the
// transfer does wait for the next attempt, unless the ensemble's writes would wait too.
//
// A transfer can also take the disk space of the snapshots that trim the log. A server whose volume
// is full could not vote either, and would need an operator, so then the transfer always waits.
import type { Clock } from '../../common/io/clock.ts';
import type { State } from '../../core/state/state.ts';

/** A catch-up that keeps the history ends within this time; see `LogPace`. */
const DEFERRED_MS = 120_000;

/** Why a snapshot is due. A filling volume counts as a request. */
export type SnapshotCause = 'interval' | 'request';

interface PrecedenceOptions {
  readonly state: State;
  readonly clock: Clock;
  readonly storage: { isLogAtLimit(snapshotBytes: number): boolean };
  readonly unwrittenBytes: () => number;
}

/** Decides between a snapshot and a transfer of the log, when there is room for only one. */
export class SnapshotPrecedence {
  private readonly options: PrecedenceOptions;
  private readonly snapshotter: { readonly isWriting: boolean };
  private readonly resume: () => void;
  /** Null once a later snapshot is durable. */
  private abandonedAtMs: number | null = null;
  private isTransferring = false;
  private isNeededForWrites = false;

  /** `resume` starts the snapshot that is due, if there is one. */
  constructor(options: PrecedenceOptions, snapshotter: { isWriting: boolean }, resume: () => void) {
    this.options = options;
    this.snapshotter = snapshotter;
    this.resume = resume;
  }

  /** Call it often while the server lags. Returns false if the transfer has to wait. */
  makeRoom(isNeededForWrites: boolean): boolean {
    const { state, clock, unwrittenBytes } = this.options;
    this.isNeededForWrites = isNeededForWrites;
    if (this.snapshotter.isWriting && this.isLogAtLimit) return false;
    // Fetched entries enlarge the tree once they are written, which a pause does not prevent.
    if (this.abandonedAtMs !== null && !isNeededForWrites)
      return state.headroomBytes >= (this.snapshotter.isWriting ? unwrittenBytes() : 0);
    if (state.headroomBytes >= 0) return true;
    state.abandonSnapshot();
    this.abandonedAtMs = clock.monotonicMs();
    return true;
  }

  setTransferring(isTransferring: boolean): void {
    this.isTransferring = isTransferring;
    if (!isTransferring && this.abandonedAtMs !== null) this.resume();
  }

  /** No snapshot begins that would be abandoned again: each attempt leaves holes in the tree. */
  defers(cause: SnapshotCause): boolean {
    if (this.abandonedAtMs === null || !this.isTransferring || this.isLogAtLimit) return false;
    if (this.isNeededForWrites) return true;
    const deferredMs = this.options.clock.monotonicMs() - this.abandonedAtMs;
    return cause === 'interval' && deferredMs < DEFERRED_MS;
  }

  onWritten(): void {
    this.abandonedAtMs = null;
  }

  private get isLogAtLimit(): boolean {
    const { storage, state } = this.options;
    return storage.isLogAtLimit(state.bytesUsed);
  }
}
