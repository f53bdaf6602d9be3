import type { Clock } from './clock.ts';
import { GRID_MS, SCHEDULE, type ScheduleEntry, type TaskName } from './schedule.ts';

export type SchedulerClock = Pick<Clock, 'after' | 'monotonicMs'>;

/**
 * `stalledMs` is how long this process did not run (SIGSTOP, a suspended machine, a blocked event
 * loop), or 0. Timers fire before sockets are read, so after a stall the peers' messages have not
 * been seen yet.
 */
export type TaskBody = (stalledMs: number) => void;

/** Shorter delays are normal on a busy machine, or under a CPU quota with its period of 100 ms. */
const STALL_MS_MIN = 150;
/**
 * This many stalls within `STALL_WINDOW_MS` are frequent, if the process has run for less than
 * half of the time since the first. `stallsOften` then holds for another such period.
 */
const FREQUENT_STALLS = 5;
const STALL_WINDOW_MS = 5_000;
/** No task rests for this long after the ensemble has changed, because more changes may follow. */
const SETTLE_MS = 5_000;
const SECOND_MS = 1_000;
const NEVER = Number.POSITIVE_INFINITY;

/** The `stalledMs` of a run that is late. */
export function stalledMsOf(lateMs: number, periodMs: number): number {
  return lateMs > Math.max(periodMs, STALL_MS_MIN) ? lateMs : 0;
}

/** A running entry of the schedule. Its times count from the start of the scheduler. */
export class PeriodicTask {
  dueMs: number;
  /** By how much the current or last run was late. */
  lateMs = 0;
  /** It skips the runs before `dueMs`. */
  isAsleep = false;
  /** The current or last run has ended a sleep. */
  hasSlept = false;
  private readonly scheduler: Scheduler;
  readonly entry: ScheduleEntry;
  private readonly periodMs: number;
  private readonly body: TaskBody;
  /** Runs fall on multiples of this. */
  private readonly stepMs: number;
  /** When the last run was due. The next one may come early, but not before this time. */
  lastDueAtMs: number;
  /** The periods up to this time have had a run, were missed, or are counted as skipped. */
  private countedUntilMs: number;
  private skipped = 0;

  constructor(scheduler: Scheduler, entry: ScheduleEntry, periodMs: number, body: TaskBody) {
    this.scheduler = scheduler;
    this.entry = entry;
    this.periodMs = periodMs;
    this.body = body;
    const longStepMs = periodMs % SECOND_MS === 0 ? SECOND_MS : GRID_MS;
    this.stepMs = periodMs <= SECOND_MS ? periodMs : longStepMs;
    this.dueMs = this.runAfter(scheduler.nowMs - (entry.startsEarly ? this.stepMs / 2 : 0));
    this.lastDueAtMs = this.countedUntilMs = this.dueMs - periodMs;
  }

  readonly stop = (): void => {
    this.dueMs = NEVER;
    this.isAsleep = false;
    this.scheduler.remove(this);
  };

  /**
   * Skips the runs before the last shared wake-up within `limitMs`, or wakes the task if there is
   * none. The limit counts from the last run or call of `takeSkipped`.
   */
  sleep(limitMs: number): void {
    const fromMs = Math.max(this.lastDueAtMs, this.countedUntilMs);
    const untilMs = Math.floor((fromMs + limitMs) / GRID_MS) * GRID_MS;
    if (untilMs <= fromMs || (!this.isAsleep && untilMs < this.dueMs)) {
      this.wake();
      return;
    }
    this.isAsleep = true;
    this.moveTo(untilMs);
  }

  /** Call it in a run that found nothing to do. The next run follows after the idle period. */
  rest(): void {
    const { idlePeriodMs = this.periodMs } = this.entry;
    if (this.scheduler.isSettled) this.sleep(idlePeriodMs - (this.lastDueAtMs % idlePeriodMs));
  }

  /** Returns to the normal period. */
  wake(): void {
    if (!this.isAsleep) return;
    this.countSkipped(this.scheduler.nowMs);
    this.isAsleep = false;
    this.moveTo(Math.min(this.dueMs, this.countedUntilMs + this.periodMs));
  }

  /** The periods that it has slept through since the last call. A stall adds none. */
  takeSkipped(): number {
    if (this.isAsleep) this.countSkipped(this.scheduler.nowMs);
    const { skipped } = this;
    this.skipped = 0;
    return skipped;
  }

  /** Missed runs are not repeated. */
  run(nowMs: number): void {
    const { periodMs, dueMs } = this;
    if (this.isAsleep) this.countSkipped(nowMs);
    this.hasSlept = this.isAsleep;
    this.isAsleep = false;
    this.lateMs = Math.max(0, nowMs - dueMs);
    this.lastDueAtMs = this.runAfter(Math.max(nowMs, dueMs)) - periodMs;
    this.countedUntilMs =
      nowMs < dueMs ? Math.min(this.countedUntilMs + periodMs, dueMs) : this.lastDueAtMs;
    this.dueMs = (this.hasSlept ? this.countedUntilMs : this.lastDueAtMs) + periodMs;
    this.body(stalledMsOf(this.lateMs, periodMs));
  }

  private runAfter(fromMs: number): number {
    return Math.round((fromMs + this.periodMs) / this.stepMs) * this.stepMs;
  }

  private countSkipped(nowMs: number): void {
    const { periodMs } = this;
    const sleptMs = Math.min(nowMs, this.dueMs - periodMs) - this.countedUntilMs;
    const periods = Math.max(0, Math.floor(sleptMs / periodMs));
    this.skipped += periods;
    this.countedUntilMs += periods * periodMs;
  }

  private moveTo(dueMs: number): void {
    if (dueMs === this.dueMs) return;
    this.dueMs = dueMs;
    this.scheduler.setTimer();
  }
}

interface Stall {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Runs all periodic work of a server from one timer. */
export class Scheduler {
  /** When the timer last fired more than a consensus tick late. */
  delayedMs: number = Number.NEGATIVE_INFINITY;
  private readonly clock: SchedulerClock;
  private readonly startedAtMs: number;
  private tasks: readonly PeriodicTask[] = [];
  private timerDueMs = NEVER;
  private cancelTimer: () => void = () => {};
  private isRunning = false;
  private changedMs = 0;
  /** The latest stalls, oldest first. */
  private readonly stalls: Stall[] = [];
  private stallsOftenUntilMs = 0;

  constructor(clock: SchedulerClock) {
    this.clock = clock;
    this.startedAtMs = clock.monotonicMs();
  }

  get nowMs(): number {
    return this.clock.monotonicMs() - this.startedAtMs;
  }

  get isSettled(): boolean {
    return this.nowMs - this.changedMs >= SETTLE_MS;
  }

  /**
   * The process has been short of CPU time in the last seconds. Its peers usually have the same
   * quota, under which a garbage collection stops them for seconds. A server that only waits for
   * such a peer stays within its quota, so it notices no stall during that wait. The note
   * `starved-cpu` has another test, in `SlownessMonitor`.
   */
  get stallsOften(): boolean {
    return this.stallsOftenUntilMs > 0 && this.nowMs < this.stallsOftenUntilMs;
  }

  start(name: TaskName, body: TaskBody, periodMs: number = SCHEDULE[name].periodMs): PeriodicTask {
    const task = new PeriodicTask(this, SCHEDULE[name], Math.max(1, periodMs), body);
    this.tasks = [...this.tasks, task];
    this.setTimer();
    return task;
  }

  remove(task: PeriodicTask): void {
    this.tasks = this.tasks.filter((other) => other !== task);
    this.setTimer();
  }

  /** An input of the resting tasks has changed, such as the leader or a connection. Wakes them. */
  noteChange(): void {
    this.changedMs = this.nowMs;
    for (const task of this.tasks) if (task.entry.idlePeriodMs !== undefined) task.wake();
  }

  /** The process is awake for a heartbeat, so it does the work of the next wake-up now. */
  readonly shareWakeUp = (): void => this.runDue(this.nowMs, GRID_MS);

  setTimer(): void {
    if (this.isRunning) return;
    let dueMs = NEVER;
    for (const task of this.tasks) if (task.dueMs < dueMs) dueMs = task.dueMs;
    if (dueMs === this.timerDueMs) return;
    if (this.timerDueMs !== NEVER) this.cancelTimer();
    this.timerDueMs = dueMs;
    if (dueMs === NEVER) return;
    this.cancelTimer = this.clock.after(Math.max(0, Math.round(dueMs - this.nowMs)), this.onTimer);
  }

  private readonly onTimer = (): void => {
    // Node.js rounds its timers to milliseconds, so they can fire slightly early.
    const nowMs = Math.max(this.nowMs, this.timerDueMs);
    if (nowMs - this.timerDueMs > SCHEDULE.consensus.periodMs) this.delayedMs = nowMs;
    if (nowMs - this.timerDueMs > STALL_MS_MIN) this.noteStall(this.timerDueMs, nowMs);
    this.timerDueMs = NEVER;
    this.runDue(nowMs, 0);
  };

  private noteStall(fromMs: number, untilMs: number): void {
    if (this.stalls.push({ fromMs, untilMs }) < FREQUENT_STALLS) return;
    const stalledMs = this.stalls.reduce((sum, stall) => sum + stall.untilMs - stall.fromMs, 0);
    const spanMs = untilMs - (this.stalls.shift() as Stall).fromMs;
    if (spanMs <= STALL_WINDOW_MS && 2 * stalledMs > spanMs)
      this.stallsOftenUntilMs = untilMs + STALL_WINDOW_MS;
  }

  private runDue(wokenMs: number, earlyMs: number): void {
    let nowMs = wokenMs;
    this.isRunning = true;
    try {
      for (const task of this.tasks) {
        const leftMs = task.dueMs - wokenMs;
        if (leftMs > 0 && !(leftMs < earlyMs && task.lastDueAtMs <= wokenMs)) continue;
        task.run(nowMs);
        // The process may have stalled in that task, which the remaining ones must be told.
        nowMs = Math.max(nowMs, this.clock.monotonicMs() - this.startedAtMs);
      }
    } finally {
      this.isRunning = false;
      this.setTimer();
    }
  }
}

const schedulersByClock = new WeakMap<SchedulerClock, Scheduler>();

/** Each server has a clock of its own, and so one scheduler. */
export function schedulerOf(clock: SchedulerClock): Scheduler {
  let scheduler = schedulersByClock.get(clock);
  if (scheduler === undefined) {
    scheduler = new Scheduler(clock);
    schedulersByClock.set(clock, scheduler);
  }
  return scheduler;
}

/** Starts a task that never sleeps. Returns the function that stops it. */
export function startTask(
  clock: SchedulerClock,
  name: TaskName,
  body: TaskBody,
  periodMs?: number,
): () => void {
  return schedulerOf(clock).start(name, body, periodMs).stop;
}
