import { startTask } from '../../../common/io/scheduler.ts';
import type { Obstacles, OperatorFields } from '../../admin/operator-actions.ts';
import type { ProcessStatus } from '../../admin/process-status.ts';
import type { Connection } from '../../port/connection.ts';
import type { Platform } from '../io.ts';
import type { OperatorTable } from './dispatcher.ts';
import { SHED_SECONDS_MAX, type ShedProgress } from './messages.ts';

/** The Java client may sleep for two seconds before it reconnects. */
const RECONNECT_MS = 3_000;
/** How long after the planned end the server still waits for connections that it can close. */
const OVERTIME_MS = 10_000;

interface Run {
  readonly startedMs: number;
  readonly overMs: number;
  readonly planned: number;
  /** Fixed at the start, so that a client that comes back is not closed again. */
  readonly candidates: Set<Connection>;
  /** No longer read, and closed once their requests are answered. */
  readonly draining: Set<Connection>;
  closed: number;
  cancelTimer: (() => void) | null;
}

/** Serves `quoll shed`: closes a share of the client connections, at an even rate. */
export class ConnectionShedder {
  private readonly io: Pick<Platform, 'clock' | 'logger'>;
  private readonly status: ProcessStatus;
  private run: Run | null = null;

  constructor(io: Pick<Platform, 'clock' | 'logger'>, status: ProcessStatus) {
    this.io = io;
    this.status = status;
  }

  get table(): Pick<OperatorTable, 'shed' | 'shed-progress'> {
    return {
      shed: {
        audit: 'shed',
        obstacles: (fields) => this.obstacles(fields),
        run: async ({ percent, overSeconds }, from) =>
          this.begin(Number(percent), Number(overSeconds), from),
      },
      'shed-progress': { audit: null, run: async () => this.progress() },
    };
  }

  private obstacles({ percent, overSeconds }: OperatorFields): Obstacles {
    return {
      badPercent: !isWithin(percent, 100) && 'percent must be from 0 to 100',
      badDuration:
        !isWithin(overSeconds, SHED_SECONDS_MAX) &&
        `the duration must be from 0 to ${SHED_SECONDS_MAX} seconds`,
      notServing: !this.isServing() && 'the server is not serving, or is read-only',
      standalone:
        this.status.mode() === 'standalone' &&
        'the clients of a standalone server have no other server to move to',
    };
  }

  /** Replaces the run in progress. */
  private begin(percent: number, overSeconds: number, from: string): ShedProgress {
    this.finish();
    const all = [...(this.status.clients?.context.connections ?? [])].filter(isClient);
    const candidates = all.filter(({ attachment }) => (attachment?.timeoutMs ?? 0) > RECONNECT_MS);
    const planned = Math.min(Math.round((all.length * percent) / 100), candidates.length);
    this.io.logger.info({ planned, connections: all.length, from }, 'shedding client connections');
    const run: Run = {
      startedMs: this.io.clock.monotonicMs(),
      overMs: overSeconds * 1_000,
      planned,
      candidates: new Set(interleaved(candidates, planned)),
      draining: new Set(),
      closed: 0,
      cancelTimer: startTask(this.io.clock, 'shedding', () => this.step(run)),
    };
    this.run = run;
    return this.progress();
  }

  private progress(): ShedProgress {
    const { planned = 0, closed = 0, cancelTimer = null } = this.run ?? {};
    return { planned, closed, isRunning: cancelTimer !== null };
  }

  private step(run: Run): void {
    const { candidates, draining, planned, overMs } = run;
    const nowMs = this.io.clock.monotonicMs();
    const elapsedMs = nowMs - run.startedMs;
    // Without a leader, a client could not attach its session elsewhere.
    if (!this.isServing() || elapsedMs > overMs + OVERTIME_MS) {
      this.finish();
      return;
    }
    const due = elapsedMs >= overMs ? planned : Math.ceil((planned * elapsedMs) / overMs);
    for (const connection of candidates) {
      if (run.closed + draining.size >= due) break;
      if (!isClient(connection)) candidates.delete(connection);
      else if (spareMs(connection, nowMs) >= 0) {
        candidates.delete(connection);
        connection.stopReading();
        draining.add(connection);
      }
    }
    for (const connection of draining) {
      const isAnswered = connection.outstanding === 0;
      if (isAnswered || spareMs(connection, nowMs) < 0) close(run, connection);
    }
    if (run.closed >= planned || candidates.size + draining.size === 0) this.finish();
  }

  private finish(): void {
    const { run } = this;
    if (run?.cancelTimer == null) return;
    run.cancelTimer();
    run.cancelTimer = null;
    run.candidates.clear();
    for (const connection of run.draining) close(run, connection);
    const { planned, closed } = run;
    this.io.logger.info({ planned, closed }, 'finished shedding client connections');
  }

  private isServing(): boolean {
    return this.status.serving() && this.status.mode() !== 'read-only';
  }
}

function isWithin(value: unknown, max: number): boolean {
  return typeof value === 'number' && value >= 0 && value <= max;
}

/** The sessions of the HTTP API have no port, and cannot move. */
function isClient({ phase, attachment, stream }: Connection): boolean {
  return phase === 'ready' && attachment !== null && stream.remotePort !== 0;
}

/** How much of its timeout the session has left, beyond the time that it needs to reconnect. */
function spareMs({ attachment, nowMs: heardMs }: Connection, nowMs: number): number {
  return (attachment?.timeoutMs ?? 0) - (nowMs - heardMs) - RECONNECT_MS;
}

function close(run: Run, connection: Connection): void {
  run.draining.delete(connection);
  run.closed++;
  connection.leave('shed');
  // A paused socket would not notice that the client has closed its side.
  connection.stream.resume();
}

/** Puts `count` evenly spaced items first, because one application's connections are adjacent. */
function interleaved<T>(items: readonly T[], count: number): T[] {
  const isFirst = (i: number): boolean => (i * count) % items.length < count;
  return [...items.filter((_, i) => isFirst(i)), ...items.filter((_, i) => !isFirst(i))];
}
