import type { Prng } from '../../common/base/prng.ts';
import type { EventSchedule } from './events.test-helper.ts';

export interface NetworkFaults {
  /** Share of packets lost; of a stream's messages, share that waits for a retransmission. */
  readonly loss: number;
  readonly duplication: number;
  readonly delayMsMin: number;
  readonly delayMsMax: number;
}

export const LAN: NetworkFaults = { loss: 0, duplication: 0, delayMsMin: 0.5, delayMsMax: 5 };

/** TCP's minimum retransmission timeout on Linux. It doubles with each further loss. */
const RETRANSMIT_MS = 200;

/** A gigabit a second leaves each member. */
const BYTES_PER_MS = 125_000;

/** Simulates delay, loss and partitions between members, which are identified by number. */
export class GossipNetwork {
  faults: NetworkFaults;
  private readonly prng: Prng;
  private readonly events: EventSchedule;
  /** Each member's side of the partition, or null if there is none. */
  private groups: readonly number[] | null = null;
  private readonly streamsUntil = new Map<number, number>();
  private readonly uplinksUntil = new Map<number, number>();

  constructor(prng: Prng, events: EventSchedule, faults: NetworkFaults) {
    this.prng = prng;
    this.events = events;
    this.faults = faults;
  }

  partition(groups: readonly number[] | null): void {
    this.groups = groups;
  }

  reaches(from: number, to: number): boolean {
    return this.groups === null || this.groups[from] === this.groups[to];
  }

  packet(from: number, to: number, deliver: () => void): void {
    const { prng, faults, events } = this;
    const copies = faults.duplication > 0 && prng.chance(faults.duplication) ? 2 : 1;
    for (let i = 0; i < copies; i++) {
      if (faults.loss > 0 && prng.chance(faults.loss)) continue;
      events.at(events.now + this.delay(), () => {
        if (this.reaches(from, to)) deliver();
      });
    }
  }

  /** Delivers in order, and delays instead of losing. A partition drops the messages in flight. */
  stream(from: number, to: number, bytes: number, deliver: () => void): void {
    const { prng, faults, events } = this;
    let late = 0;
    for (let wait = RETRANSMIT_MS; faults.loss > 0 && prng.chance(faults.loss); wait *= 2) {
      late += wait;
    }
    const left = Math.max(events.now, this.uplinksUntil.get(from) ?? 0) + bytes / BYTES_PER_MS;
    this.uplinksUntil.set(from, left);
    const link = from * 65_536 + to;
    const arrives = Math.max(left + this.delay() + late, this.streamsUntil.get(link) ?? 0);
    this.streamsUntil.set(link, arrives);
    events.at(arrives, () => {
      if (this.reaches(from, to)) deliver();
    });
  }

  private delay(): number {
    const { delayMsMin, delayMsMax } = this.faults;
    return delayMsMin + this.prng.fraction() * (delayMsMax - delayMsMin);
  }
}
