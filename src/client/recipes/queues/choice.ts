/**
 * Which free item a consumer tries to claim, and when. Claims are exclusive whatever it chooses, so
 * these rules only keep consumers from all writing for the same item.
 */

import type { FreeItem } from './sorted-items.ts';

/** A lost race multiplies the window, and a claim shrinks it, so about one race in 15 is lost. */
const GROWTH = 4;
const DECAY = 0.9;
const WINDOW_MAX = 256;
/** After this long without a lost race, plus some round trips, a consumer takes the first. */
const CALM_MS = 2_000;
/** An item that has been first for this long, plus some round trips, is not passed over. */
const PASSED_OVER_MS = 500;
/** What a healthy consumer needs for a claim besides the round trips. */
const REACTION_MS = 25;
const STEP_MAX_MS = 1_000;
const LISTING_DELAY_MAX_MS = 2_000;

export class Choice {
  /** The time that one consumer leaves to another for a claim. */
  private stepMs = REACTION_MS;
  /** Busy consumers choose at random among this many of the first items. */
  private window = 1;
  private lostAtMs = 0;
  private first = { id: '', sinceMs: 0 };

  noteRoundTrip(tookMs: number): void {
    this.stepMs = Math.min(REACTION_MS + 2 * tookMs, STEP_MAX_MS);
  }

  noteWin(): void {
    this.window = Math.max(this.window * DECAY, 1);
  }

  noteLoss(nowMs: number): void {
    this.window = Math.min(this.window * GROWTH, WINDOW_MAX);
    this.lostAtMs = nowMs;
  }

  /** How many of the first items a consumer that has not been waiting chooses from. */
  windowAt(nowMs: number, isAlone: boolean): number {
    if (isAlone || nowMs - this.lostAtMs > CALM_MS + 4 * this.stepMs) this.window = 1;
    return Math.round(this.window);
  }

  /** The item at `index`, unless the first has waited too long. */
  pick(items: readonly FreeItem[], index: number, nowMs: number): FreeItem {
    const first = items[0] as FreeItem;
    if (first.id !== this.first.id) this.first = { id: first.id, sinceMs: nowMs };
    const isOverdue = nowMs - this.first.sinceMs > PASSED_OVER_MS + 8 * this.stepMs;
    return isOverdue ? first : (items[index] ?? first);
  }

  /**
   * How long a waiting consumer leaves the items to those ahead of it, who are `surplus` more than
   * the items. Each step doubles the number that try, so dead ones cost little time.
   */
  turnDelayMs(surplus: number): number {
    return this.stepMs * Math.log2(2 + surplus);
  }

  /** Without events every waiting consumer must list, so later ones do it once for many changes. */
  listingDelayMs(ahead: number): number {
    return Math.min(4 * this.stepMs * ahead, LISTING_DELAY_MAX_MS);
  }
}
