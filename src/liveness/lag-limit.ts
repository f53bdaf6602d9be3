import type { Confirmation } from './messages.ts';

interface Arrival extends Confirmation {
  readonly arrivedMs: number;
}

/**
 * Limits how far confirmations can overtake the log. One takes effect only when this replica has
 * applied its `endedSlot`, and the `decidedSlot` of a confirmation that arrived at most `limitMs`
 * before it. They keep their order, because a confirmation discards the earlier reports.
 */
export class ConfirmationLagLimit {
  private readonly limitMs: number;
  private readonly onConfirmed: (confirmation: Confirmation) => void;
  private readonly held: Arrival[] = [];
  /** The confirmations whose `decidedSlot` is not applied yet, whether held or not. */
  private readonly ahead: Arrival[] = [];
  /** When the latest confirmation arrived whose `decidedSlot` is applied. */
  private reachedMs = Number.NEGATIVE_INFINITY;

  constructor(limitMs: number, onConfirmed: (confirmation: Confirmation) => void) {
    this.limitMs = limitMs;
    this.onConfirmed = onConfirmed;
  }

  /** A slot is missing although confirmations have kept arriving for longer than the limit. */
  get isExceeded(): boolean {
    const [oldest] = this.ahead;
    const latest = this.ahead.at(-1);
    if (oldest === undefined || latest === undefined) return false;
    return latest.arrivedMs - oldest.arrivedMs > this.limitMs;
  }

  add(confirmation: Confirmation, appliedSlot: number, nowMs: number): void {
    const arrival = { ...confirmation, arrivedMs: nowMs };
    this.held.push(arrival);
    this.ahead.push(arrival);
    this.applied(appliedSlot);
  }

  /** The reports are sent again, perhaps to a leader whose log never reaches the awaited slots. */
  forget(): void {
    this.held.length = 0;
    this.ahead.length = 0;
  }

  applied(slot: number): void {
    const { ahead, held, limitMs } = this;
    for (let first = ahead[0]; first !== undefined; first = ahead[0]) {
      if (first.decidedSlot > slot) break;
      ahead.shift();
      this.reachedMs = first.arrivedMs;
    }
    for (let first = held[0]; first !== undefined; first = held[0]) {
      if (first.endedSlot > slot || first.arrivedMs - this.reachedMs > limitMs) break;
      held.shift();
      this.onConfirmed(first);
    }
  }
}
