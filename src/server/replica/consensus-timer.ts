import type { Clock } from '../../common/io/clock.ts';
import { GRID_MS, SCHEDULE } from '../../common/io/schedule.ts';
import { type PeriodicTask, type Scheduler, schedulerOf } from '../../common/io/scheduler.ts';
import type { Paxos } from '../../core/paxos/paxos.ts';

export const TICK_MS: number = SCHEDULE.consensus.periodMs;
/** A follower that is short of CPU time waits for its leader about four times as long. */
const STALLING_TICK_MS = 4 * TICK_MS;
/** It may count this many ticks in a row after a stall, which has slowed its count already. */
const STALLING_BURST_TICKS = 5;

/** `ticks` have passed since the last call, including those that the timer has slept through. */
export type TickHandler = (stalledMs: number, ticks: number) => void;

/**
 * Ticks while an election or a write is in progress, and otherwise once for each heartbeat. Paxos
 * is told of the ticks in between, so its election timeouts end at the same tick either way.
 */
export class ConsensusTimer {
  private readonly clock: Clock;
  private readonly scheduler: Scheduler;
  private readonly paxos: Paxos;
  private readonly hasWork: () => boolean;
  /** Null on a standalone server, which needs no ticks. */
  private task: PeriodicTask | null = null;
  private skippedTicks = 0;
  /** The ticks in a row that have found an election, a write or a silent peer to wait for. */
  private busyTicks = 0;
  /** The time that the ticks of a follower with frequent stalls have used up. */
  private countedUntilMs = 0;

  constructor(clock: Clock, paxos: Paxos, hasWork: () => boolean) {
    this.clock = clock;
    this.scheduler = schedulerOf(clock);
    this.paxos = paxos;
    this.hasWork = hasWork;
  }

  /** Returns the function that stops it. */
  start(onTick: TickHandler): () => void {
    const { scheduler, paxos } = this;
    const task = scheduler.start('consensus', (stalledMs) => {
      // Before the skipped ticks, which could use up the limit at every wake-up.
      const isCounted = this.limitTicks(1) === 1 || stalledMs > 0 || task.hasSlept;
      this.countSkipped(task);
      const ticks = ++this.skippedTicks;
      if (isCounted) {
        this.skippedTicks = 0;
        // That moves the heartbeats to the wake-ups of the other tasks.
        if (task.hasSlept) paxos.hastenHeartbeat();
        onTick(stalledMs, ticks);
      }
      // A server that is short of CPU time must count only the ticks for which it has run.
      const isDelayed = scheduler.nowMs - scheduler.delayedMs < 2 * GRID_MS;
      const idleTicks = this.hasWork() ? 0 : paxos.status.idleTicks;
      task.sleep(isDelayed ? 0 : idleTicks * TICK_MS);
      // A write that completes promptly is no reason to look for faults.
      this.busyTicks = idleTicks > 0 ? 0 : this.busyTicks + 1;
      if (this.busyTicks * TICK_MS >= GRID_MS) scheduler.noteChange();
    });
    this.task = task;
    return task.stop;
  }

  /** Call it before Paxos gets a message, which restarts the count of its sender's silence. */
  beforeMessage(isHeartbeat: boolean): void {
    const { task } = this;
    if (task === null || !task.isAsleep) return;
    this.countSkipped(task);
    if (isHeartbeat) this.clock.afterTurn(this.shareWakeUp);
  }

  /** Call it after anything that may have begun an election or a write. */
  review(): void {
    const { task } = this;
    if (task === null || !task.isAsleep || !this.hasWork()) return;
    task.wake();
    this.countSkipped(task);
  }

  private readonly shareWakeUp = (): void => {
    if (!this.hasWork()) this.scheduler.shareWakeUp();
  };

  private countSkipped(task: PeriodicTask): void {
    const ticks = task.takeSkipped();
    if (ticks === 0) return;
    this.skippedTicks += ticks;
    this.paxos.skip(this.limitTicks(ticks));
  }

  /** How many of these ticks Paxos may count. A leader or a candidate counts all of them. */
  private limitTicks(ticks: number): number {
    const { scheduler, paxos } = this;
    if (
      !scheduler.stallsOften ||
      paxos.status.leaderId === null ||
      paxos.status.role !== 'follower'
    )
      return ticks;
    const { nowMs } = scheduler;
    const fromMs = Math.max(this.countedUntilMs, nowMs - STALLING_BURST_TICKS * STALLING_TICK_MS);
    const counted = Math.min(ticks, Math.floor((nowMs - fromMs) / STALLING_TICK_MS));
    this.countedUntilMs = fromMs + counted * STALLING_TICK_MS;
    return counted;
  }
}
