import { COMMANDS_UNDER_WAY_BYTES_MAX } from '../../base/limits.ts';

/** Commands of one turn of an observer. */
export interface RelayedChunk {
  readonly origin: number;
  readonly number: number;
  readonly bytes: Uint8Array;
}

/**
 * What observers have sent, on its way from their voter to the leader. As with what the voter's own
 * clients want (`Outbox`), only so much is under way at once, of all observers together. Else a few
 * that send all they have after a change of leaders would hold up the votes of this replica behind
 * it, and so the decisions that they wait for, or the leader itself, which hears nothing else.
 */
export class RelayedChunks {
  private waiting: RelayedChunk[] = [];
  private inFlight: RelayedChunk[] = [];
  private inFlightBytes = 0;

  /** True while some wait until others have been applied. */
  get isHeldBack(): boolean {
    return this.waiting.length > 0;
  }

  add(chunk: RelayedChunk): void {
    this.waiting.push(chunk);
  }

  /** The next one to be sent, or null. */
  next(): RelayedChunk | null {
    const [chunk] = this.waiting;
    if (chunk === undefined) return null;
    const bytes = this.inFlightBytes + chunk.bytes.length;
    if (this.inFlightBytes > 0 && bytes > COMMANDS_UNDER_WAY_BYTES_MAX) return null;
    this.waiting.shift();
    this.inFlight.push(chunk);
    this.inFlightBytes = bytes;
    return chunk;
  }

  /**
   * All that the observer had sent up to this chunk has been applied here. One that has come back
   * has sent it twice, and the leader may have taken the two for one.
   */
  marked(origin: number, number: number): void {
    const last = this.inFlight.findLastIndex(
      (one) => one.origin === origin && one.number === number,
    );
    if (last < 0) return;
    this.inFlight = this.inFlight.filter((one, i) => {
      if (one.origin !== origin || i > last) return true;
      this.inFlightBytes -= one.bytes.length;
      return false;
    });
  }

  /** It has gone, and sends again what waits, to whichever voter. */
  forget(origin: number): void {
    this.waiting = this.waiting.filter((one) => one.origin !== origin);
  }

  /** There is another way to the leader: all send again. */
  clear(): void {
    this.waiting = [];
    this.inFlight = [];
    this.inFlightBytes = 0;
  }
}
