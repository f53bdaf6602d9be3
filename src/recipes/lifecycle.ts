import type { Client } from '../client/client.ts';
import { ERR_CLOSING } from '../client/core/call.ts';
import type { CallOptions } from '../client/engine.ts';
import { errorOf } from '../client/errors.ts';
import { unlessAborted } from '../client/within.ts';
import { tooLate, withinLimits } from './deadline.ts';

/** Starts the work and resolves when it is ready. The work must be undone when `stop` fires. */
type Begin = (stop: AbortSignal) => Promise<void>;

interface Attempt {
  readonly controller: AbortController;
  readonly ready: Promise<void>;
  /** Calls of `start` that are waiting or have succeeded. */
  callers: number;
}

/**
 * The `start` and `close` rules of every long-running recipe. Overlapping starts share one attempt,
 * which is stopped when all of them have failed; the next `start` makes a new one. Close is final.
 */
export class Lifecycle {
  isClosed = false;
  private readonly zk: Client;
  private readonly path: string;
  private readonly begin: Begin;
  private attempt: Attempt | null = null;

  constructor(zk: Client, path: string, begin: Begin) {
    this.zk = zk;
    this.path = path;
    this.begin = begin;
  }

  start(options: CallOptions = {}): Promise<void> {
    const late = (): Error => tooLate(this.zk, 'start', this.path);
    return withinLimits(this.zk, options, late, async (signal) => {
      if (this.isClosed) throw closedError('start', this.path);
      this.attempt ??= this.newAttempt();
      const { attempt } = this;
      attempt.callers += 1;
      try {
        await unlessAborted(attempt.ready, signal);
      } catch (error) {
        attempt.callers -= 1;
        if (attempt.callers === 0) {
          this.attempt = null;
          attempt.controller.abort(error);
        }
        throw error;
      }
    });
  }

  close(): void {
    this.isClosed = true;
    this.attempt?.controller.abort(closedError('start', this.path));
  }

  private newAttempt(): Attempt {
    const controller = new AbortController();
    const ready = unlessAborted(this.begin(controller.signal), controller.signal);
    return { controller, ready, callers: 0 };
  }
}

export function closedError(operation: string, path: string): Error {
  const note = 'the recipe or its client is closed; create a new one';
  return errorOf({ code: ERR_CLOSING, operation, path, note });
}
