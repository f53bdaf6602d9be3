import type { Anchor } from '../../common/base/anchor.ts';
import { assert } from '../../common/base/assert.ts';
import { equalBytes } from '../../common/base/bytes.ts';
import type { Entry } from './entry.ts';

/**
 * The in-memory tail of the log: all undecided entries, and the decided ones that peers may still
 * need. It has no gaps, because entries can only be appended.
 */
export class InMemoryLog {
  /** The entry before the first in memory. */
  private base: Anchor;
  private readonly entries: Entry[] = [];
  /** Bytes of all bodies so far, up to and including each entry's. */
  private readonly ends: number[] = [];
  /** The bytes of all bodies up to and including that of `base`. */
  private baseEnd = 0;

  constructor(base: Anchor, entries: readonly Entry[] = []) {
    this.base = base;
    for (const entry of entries) this.append(entry);
  }

  /** The last slot that has left memory. */
  get baseSlot(): number {
    return this.base.slot;
  }

  get lastSlot(): number {
    return this.base.slot + this.entries.length;
  }

  get last(): Anchor {
    return this.entries[this.entries.length - 1] ?? this.base;
  }

  /** Bytes of the bodies after `slot` and up to `last`, as far as they are in memory. */
  bytesBehind(slot: number, last: number = this.lastSlot): number {
    return Math.max(0, this.endOf(last) - this.endOf(slot));
  }

  /** True if the entries after `slot` exceed `bytesMax` bytes or `countMax` entries. */
  exceeds(slot: number, bytesMax: number, countMax: number): boolean {
    return this.lastSlot - slot > countMax || this.bytesBehind(slot) > bytesMax;
  }

  has(slot: number): boolean {
    return slot > this.base.slot && slot <= this.lastSlot;
  }

  at(slot: number): Entry {
    const entry = this.entries[slot - this.base.slot - 1];
    assert(entry !== undefined && entry.slot === slot, `slot ${slot} is not in memory`);
    return entry;
  }

  /** Null if the slot is not in memory. */
  hashAt(slot: number): Uint8Array | null {
    if (slot === this.base.slot) return this.base.hash;
    return this.has(slot) ? this.at(slot).hash : null;
  }

  /** True if the entry at `anchor.slot` is known here and is the one that `anchor` names. */
  agreesWith(anchor: Anchor): boolean {
    const hash = this.hashAt(anchor.slot);
    return hash !== null && equalBytes(hash, 0, anchor.hash, 0, hash.length);
  }

  append(entry: Entry): void {
    assert(entry.slot === this.lastSlot + 1, `slot ${entry.slot} leaves a gap`);
    this.ends.push(this.endOf(entry.slot - 1) + entry.body.length);
    this.entries.push(entry);
  }

  /** Removes `fromSlot` and all later entries. */
  truncate(fromSlot: number): void {
    assert(fromSlot > this.base.slot, `slot ${fromSlot} has left memory`);
    this.entries.length = this.ends.length = fromSlot - this.base.slot - 1;
  }

  /** Releases all entries up to and including `slot`. */
  release(slot: number): void {
    const count = Math.min(slot, this.lastSlot) - this.base.slot;
    if (count <= 0) return;
    const { slot: last, hash } = this.entries[count - 1] as Entry;
    this.baseEnd = this.endOf(last);
    this.base = { slot: last, hash };
    this.entries.splice(0, count);
    this.ends.splice(0, count);
  }

  /** Restarts empty after a snapshot. */
  restart(base: Anchor): void {
    this.base = base;
    this.entries.length = this.ends.length = 0;
  }

  /** Entries from `fromSlot` on: at least one, then as many as fit in `bytesMax`. */
  slice(fromSlot: number, bytesMax: number): Entry[] {
    const found: Entry[] = [];
    let bytes = 0;
    for (let slot = fromSlot; slot <= this.lastSlot; slot++) {
      const entry = this.at(slot);
      bytes += entry.body.length;
      if (found.length > 0 && bytes > bytesMax) break;
      found.push(entry);
    }
    return found;
  }

  private endOf(slot: number): number {
    const index = Math.min(slot, this.lastSlot) - this.base.slot - 1;
    return index < 0 ? this.baseEnd : (this.ends[index] as number);
  }
}
