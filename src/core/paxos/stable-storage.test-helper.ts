import type { Anchor } from '../../common/base/anchor.ts';
import type { Prng } from '../../common/base/prng.ts';
import { NO_BALLOT } from './ballot.ts';
import { NO_HASH } from './chain.test-helper.ts';
import type { Configuration } from './configuration.ts';
import type { Entry } from './entry.ts';
import type { HardState } from './hard-state.ts';
import type { DiskWrite } from './output.ts';

/** Of an append any prefix may have reached the disk; other writes are atomic. */
export function tearAppend(write: DiskWrite, prng: Prng): DiskWrite | null {
  if (write.kind !== 'append') return null;
  const entries = write.entries.slice(0, prng.below(write.entries.length));
  return entries.length === 0 ? null : { ...write, entries };
}

/**
 * One replica's disk. Writes wait in a queue and become durable in order. A crash keeps a random
 * prefix of the queue.
 */
export class StableStorage {
  state: HardState;
  /** The snapshot's position. The log starts after it. */
  base: Anchor = { slot: 0, hash: NO_HASH };
  baseConfiguration: Configuration;
  entries: Entry[] = [];
  /** What the records say to be decided. */
  decidedHint = 0;
  isCorrupt = false;
  readonly queue: DiskWrite[] = [];

  constructor(genesis: Configuration) {
    this.state = { promised: NO_BALLOT, accepted: NO_BALLOT, configuration: genesis };
    this.baseConfiguration = genesis;
  }

  get last(): Anchor {
    return this.entries[this.entries.length - 1] ?? this.base;
  }

  /** What is durable now. */
  copy(): StableStorage {
    const copy = new StableStorage(this.baseConfiguration);
    return Object.assign(copy, this, { entries: [...this.entries], queue: [] });
  }

  at(slot: number): Anchor | null {
    if (slot === this.base.slot) return this.base;
    return this.entries[slot - this.base.slot - 1] ?? null;
  }

  /** The entries after `slot`, which the log must reach back to. */
  behind(slot: number, countMax: number = Number.POSITIVE_INFINITY): Entry[] {
    const from = slot - this.base.slot;
    return this.entries.slice(from, from + countMax);
  }

  /** Makes the oldest write durable and returns it. */
  complete(): DiskWrite {
    const write = this.queue.shift() as DiskWrite;
    this.apply(write);
    return write;
  }

  /** Persists a random prefix of the queued writes, and what `tear` leaves of the next. */
  crash(
    prng: Prng,
    tear: (write: DiskWrite, prng: Prng, storage: StableStorage) => DiskWrite | null,
  ): DiskWrite[] {
    const survivors: DiskWrite[] = [];
    while (this.queue.length > 0 && prng.chance(0.5)) survivors.push(this.complete());
    const [next] = this.queue;
    const torn = next === undefined ? null : tear(next, prng, this);
    if (torn !== null) {
      this.apply(torn);
      survivors.push(torn);
    }
    this.queue.length = 0;
    return survivors;
  }

  /** Loses the log after `slot`, even if acknowledged, and marks the replica as corrupt. */
  damage(slot: number): void {
    this.entries.length = Math.max(0, slot - this.base.slot);
    this.decidedHint = Math.min(this.decidedHint, this.last.slot);
    this.isCorrupt = true;
  }

  /** A snapshot at `slot` takes the place of the log before it. */
  trim(slot: number, configuration: Configuration): void {
    const entries = this.behind(slot);
    this.base = this.at(slot) as Anchor;
    this.entries = entries;
    this.baseConfiguration = configuration;
    this.decidedHint = Math.max(this.decidedHint, slot);
  }

  /** Installs a peer's snapshot, and restarts the log after it. */
  install(anchor: Anchor, configuration: Configuration): void {
    this.base = anchor;
    this.entries = [];
    this.baseConfiguration = configuration;
    this.decidedHint = anchor.slot;
  }

  apply(write: DiskWrite): void {
    if (write.kind !== 'append') this.state = write.state;
    if (write.kind === 'state') return;
    if (write.kind === 'adopt') {
      this.entries.length = write.fromSlot - this.base.slot - 1;
      if (write.clearsCorruption) this.isCorrupt = false;
    }
    this.entries.push(...write.entries);
    this.decidedHint = Math.max(this.decidedHint, Math.min(write.decided, this.last.slot));
  }
}
