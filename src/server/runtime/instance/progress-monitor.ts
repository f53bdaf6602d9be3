import { SCHEDULE } from '../../../common/io/schedule.ts';
import type { Timeouts } from '../../config/timeouts.ts';
import type { Condition } from '../../health/service-state.ts';
import type { Replica } from '../../replica/replica.ts';

export const PROGRESS_CHECK_MS: number = SCHEDULE.writeProgress.periodMs;

type Watched = Pick<
  Replica,
  'hasLeader' | 'hasOwnCommands' | 'ownProgress' | 'areWritesBlocked'
> & {
  readonly paxos: { readonly status: { readonly lastSlot: number } };
  readonly writes: { readonly waitedMs: number };
  readonly state: { readonly slot: number };
};

/**
 * Measures whether writes complete, whatever may keep them from it. A new session is a write, so a
 * server is not ready just because it has a leader. Time is counted in checks, so that a pause of
 * this process is not taken for a delay.
 */
export class WriteProgressMonitor {
  private readonly replica: Watched;
  private readonly timeouts: Timeouts;
  private awaited = '';
  private waitedMs = 0;

  constructor(replica: Watched, timeouts: Timeouts) {
    this.replica = replica;
    this.timeouts = timeouts;
  }

  /** Call every `PROGRESS_CHECK_MS`. */
  check(): void {
    const awaited = this.awaitedNow();
    const isSame = awaited !== '' && awaited === this.awaited;
    this.waitedMs = isSame ? this.waitedMs + PROGRESS_CHECK_MS : 0;
    this.awaited = awaited;
  }

  get conditions(): Condition[] {
    const { replica, waitedMs, timeouts } = this;
    // The longer limit allows for slow links, which do not explain a wait for the local disk.
    const isDiskHung = replica.writes.waitedMs >= timeouts.diskWriteDelayMs;
    const limitMs = isDiskHung ? timeouts.diskWriteDelayMs : timeouts.writeDelayMs;
    const isLate = waitedMs >= limitMs || (replica.areWritesBlocked && waitedMs > 0);
    const isDelayed = isLate && this.awaitedNow() === this.awaited;
    // Without a leader, the server reports that instead.
    if (!isDelayed || !replica.hasLeader) return [];
    return [{ code: 'writes-delayed', detail: `for ${Math.floor(waitedMs / 1_000)} s` }];
  }

  /**
   * Names the write that must complete next; empty if there is none. Its clients' writes come
   * first, because leaders that keep changing complete their own first entries and nothing else.
   */
  private awaitedNow(): string {
    const { hasOwnCommands, ownProgress, paxos, state } = this.replica;
    if (hasOwnCommands) return `chunk ${ownProgress}`;
    return paxos.status.lastSlot > state.slot ? `slot ${state.slot}` : '';
  }
}
