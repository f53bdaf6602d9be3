import type { SharedValue } from '../../../core/state/tree/large-blobs.ts';

/**
 * Why a connection is closed: it does not read, its replies were larger than promised, or it has
 * the most events and orphans.
 */
export type DropCause = 'stalled' | 'outgrown' | 'behind';

/** The connection behind a `ReplyAccount`. */
export interface ReplyHolder {
  /** When the client's latest input arrived. */
  readonly receivedMs: number;
  /** Runs the reads that wait for memory. */
  resumeReads(): void;
  /** While the socket is full: whether the client has taken any byte since the last call. */
  checkProgress(): boolean;
  /** Discards the output now, and closes the connection. */
  dropForMemory(cause: DropCause): void;
}

/** One connection's part in the `ReplyMemory`. */
export class ReplyAccount {
  readonly holder: ReplyHolder;
  /** Its buffers, less the allowance. */
  copiedBytes = 0;
  /** The part of them that nothing has admitted. */
  unplannedBytes = 0;
  hasOutgrown = false;
  /** Its latest large read has passed the waiting ones. */
  hasPassed = false;
  /** What its replies share, oldest first. */
  readonly values: SharedValue[] = [];
  /** At least its largest unsent reply, and at most all of them. */
  largestBytes = 0;
  /** The checks since the client last took a byte; null unless the socket is full. */
  idleChecks: number | null = null;
  /** What its next read waits for. */
  wait: 'socket' | 'memory' | null = null;

  constructor(holder: ReplyHolder) {
    this.holder = holder;
  }
}
