import { equalBytes } from '../common/base/bytes.ts';
import { type Configuration, configurationIn, isVoterIn } from '../core/paxos/configuration.ts';
import { type Entry, EntryKind } from '../core/paxos/entry.ts';

/** An entry of the decided log, and the time at which the first replica learned it. */
export interface DecidedEntry extends Entry {
  readonly atUs: number;
}

interface Digest {
  readonly server: number;
  readonly high: number;
  readonly low: number;
}

/**
 * The decided log, assembled from what each replica reports. It is checked as it grows, so a run
 * stops at the first disagreement:
 * - one value per slot ("Paxos Made Simple", 2.1);
 * - no gaps: replicas report slots in order. Each hash covers all earlier entries, so equal hashes
 *   mean equal logs;
 * - equal state digests at equal slots.
 */
export class DecidedLog {
  readonly entries: DecidedEntry[] = [];
  readonly breaches: string[] = [];
  private readonly digests = new Map<number, Digest>();
  /** The configurations of all decided stop-signs. */
  private readonly configurations: Configuration[] = [];
  private configurationSlot = 0;
  /** The last slot that each server has reported since its last recovery. */
  private readonly reached = new Map<number, number>();
  private skippedSlots = 0;

  get lastSlot(): number {
    return this.entries.length + this.skippedSlots;
  }

  /**
   * The servers' disks have been aged: what was the last slot is now `slot`, with the same hash.
   */
  skipTo(slot: number): void {
    this.skippedSlots = slot - this.entries.length;
  }

  hashAt(slot: number): Uint8Array | undefined {
    const position = slot > this.skippedSlots ? slot - this.skippedSlots : slot;
    return this.entries[position - 1]?.hash;
  }

  /**
   * The current configuration, once its voters have decided an entry: a quorum of them then has
   * everything that earlier configurations decided. Null before that, and for a standalone server.
   */
  get settledConfiguration(): Configuration | null {
    return this.lastSlot > this.configurationSlot ? (this.configurations.at(-1) ?? null) : null;
  }

  /** True if the server is a voter of the latest configuration. */
  votes(server: number): boolean {
    const last = this.configurations.at(-1);
    return last === undefined || isVoterIn(last, server);
  }

  /** The last slot that the server has applied since its last recovery. */
  reachedBy(server: number): number {
    return this.reached.get(server) ?? 0;
  }

  /** The server recovers from a snapshot at `slot`, its own or a peer's. */
  recovering(server: number, slot: number): void {
    this.reached.set(server, slot);
  }

  decided(server: number, entry: Entry, atUs: number): void {
    const { slot, hash } = entry;
    const before = this.reached.get(server) ?? 0;
    if (slot !== before + 1) {
      this.breaches.push(`server ${server} calls slot ${slot} decided right after ${before}`);
    }
    this.reached.set(server, slot);
    const known = this.hashAt(slot);
    if (known === undefined) {
      if (slot !== this.lastSlot + 1) {
        this.breaches.push(`server ${server} decides slot ${slot}, the last was ${this.lastSlot}`);
        return;
      }
      this.entries.push({ atUs, ...entry, hash: hash.slice(), body: entry.body.slice() });
      if (entry.kind !== EntryKind.configuration) return;
      this.configurations.push(configurationIn(entry.body));
      this.configurationSlot = slot;
    } else if (!equalBytes(known, 0, hash, 0, hash.length)) {
      this.breaches.push(`slot ${slot} has two values, the second one on server ${server}`);
    }
  }

  applied(server: number, slot: number, high: number, low: number): void {
    const known = this.digests.get(slot);
    if (known === undefined) this.digests.set(slot, { server, high, low });
    else if (known.high !== high || known.low !== low) {
      this.breaches.push(`servers ${known.server} and ${server} differ in state at slot ${slot}`);
    }
  }
}
