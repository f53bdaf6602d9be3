import type { Anchor } from '../../../common/base/anchor.ts';
import { equalBytes } from '../../../common/base/bytes.ts';
import type { BroadcastEntry } from '../../../core/gossip/entry.ts';
import type { Gossip } from '../../../core/gossip/gossip.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import { toCarried } from './entries.ts';

/**
 * Passes decided entries to the broadcast tree, one batch per turn. If no member receives the log
 * by gossip, as in most ensembles, it only tracks the position and copies nothing.
 */
export class LogPublisher {
  private isRoot: boolean;
  private hasReaders = false;
  private slot: number;
  private hash: Uint8Array;
  /** The log has advanced without the tree, which must be reset to the current position. */
  private isBehind = false;
  /** The tree retains entries for other members. */
  private isHolding = false;
  private isWrong = false;
  private batch: BroadcastEntry[] = [];
  private isWaiting = false;

  constructor({ slot, hash }: Anchor, isRoot: boolean) {
    this.slot = slot;
    this.hash = hash;
    this.isRoot = isRoot;
  }

  /** Returns true if the caller must schedule `publish` for the end of this turn. */
  announce(entry: Entry): boolean {
    const { slot, hash } = entry;
    if (!this.isHeard) {
      this.slot = slot;
      this.hash = hash;
      this.isBehind = true;
      return this.isHolding && this.wake();
    }
    if (slot <= this.slot) return this.compare(entry);
    // Copies the body, because its buffer is reused once the slot is applied.
    const carried = toCarried(entry, this.hash);
    this.batch.push(carried);
    this.slot = slot;
    this.hash = carried.hash;
    return this.wake();
  }

  /** Records entries that the tree delivered, and that are about to be logged. */
  delivered({ slot, hash }: Anchor): void {
    if (slot <= this.slot) return;
    this.slot = slot;
    this.hash = hash;
    this.isHolding = true;
  }

  setRoot(isRoot: boolean): void {
    this.isRoot = isRoot;
  }

  /** Sets whether any member receives the log by gossip. Returns the same as `announce`. */
  setReaders(hasReaders: boolean): boolean {
    if (hasReaders === this.hasReaders) return false;
    this.hasReaders = hasReaders;
    return hasReaders && this.isBehind && this.wake();
  }

  publish(gossip: Gossip): void {
    this.isWaiting = false;
    if (this.isWrong) throw new Error('log delivered by gossip differs from the decided log');
    const { batch } = this;
    if (this.isBehind) {
      const [first] = batch;
      const slot = first === undefined ? this.slot : first.slot - 1;
      gossip.reset({ slot, hash: first?.previous ?? new Uint8Array(this.hash) });
      this.isBehind = false;
      this.isHolding = false;
    }
    this.batch = [];
    if (batch.length === 0) return;
    this.isHolding = true;
    gossip.announce(batch);
  }

  /** A member that receives the log by gossip always retains its tail for others. */
  private get isHeard(): boolean {
    return this.hasReaders || !this.isRoot;
  }

  /** Checks a delivered entry against the decided one, since a key holder could have forged it. */
  private compare({ slot, hash }: Entry): boolean {
    if (slot < this.slot || equalBytes(hash, 0, this.hash, 0, hash.length)) return false;
    this.isWrong = true;
    return this.wake();
  }

  private wake(): boolean {
    if (this.isWaiting) return false;
    this.isWaiting = true;
    return true;
  }
}
