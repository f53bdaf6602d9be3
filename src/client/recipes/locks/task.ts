/**
 * The lifetime of a user's task under a grant, for the locks' `run`, LeaderSelector and
 * PartitionAssignment. The grant must not pass to another client while the task runs, so the
 * client's `close` waits for the task, and one that does not return is reported.
 */

import { errorOf } from '../../../common/base/error-of.ts';
import { onAbort } from '../../../common/io/abort.ts';
import type { Client } from '../../client.ts';
import { ClosedError, NotReadOnlyError, OperationTimeoutError } from '../../errors.ts';
import { isConnectionError, warnOf } from '../../warnings.ts';
import type { OnNodeError } from '../caches/followed-map.ts';
import type { Holding } from './held-node.ts';
import { LockLostError } from './session-guard.ts';

/** Bounds the search through an error's causes, which may form a circle. */
const CAUSES_MAX = 8;
const KIND_LENGTH_MAX = 200;
const WORD_WITH_DIGIT = /\S*\d\S*/g;

/** The recipe that runs a task. */
export interface TaskOwner {
  readonly zk: Client;
  /** The path of the lock or the election, for reports. */
  readonly path: string;
  readonly onError?: OnNodeError | undefined;
}

/** Runs a task whose grant is held, and passes its outcome on. */
export async function runTask<H extends Holding, T>(
  owner: TaskOwner,
  holding: H,
  task: (holding: H) => Promise<T> | T,
): Promise<T> {
  const returned = owner.zk.tasks.begin(owner.path);
  let cancelReport = (): void => {};
  const stopListening = onAbort(holding.signal, () => {
    cancelReport = reportIfIgnored(owner);
  });
  try {
    return await task(holding);
  } finally {
    stopListening();
    cancelReport();
    returned();
  }
}

/** {@link runTask} for a task that no caller awaits. Reports a failure, and returns false. */
export async function runInBackground<H extends Holding>(
  owner: TaskOwner,
  holding: H,
  task: (holding: H) => unknown,
): Promise<boolean> {
  try {
    await runTask(owner, holding, task);
    return true;
  } catch (error) {
    if (isAbortOf(holding.signal, error)) return true;
    if (owner.zk.isClosing && error instanceof ClosedError) return true;
    if (owner.onError !== undefined) tell(owner, error);
    // Each library has its own error for a cancellation, so none can be taken for a bug.
    else if (holding.signal.aborted) warnOfLateError(owner, errorOf(error));
    else if (isInterruption(error)) {
      const problem = `${owner.path}: the task was interrupted by ${error}; rejoining`;
      warnOf(owner.zk, 'QUOLL_RETRYING', problem, `task ${owner.path} ${errorOf(error).name}`);
    } else {
      queueMicrotask(() => {
        throw error;
      });
    }
    return false;
  }
}

/**
 * Only the message may tell a failed last write from a routine cancellation. Ids in it, and the
 * task's path, make no new kind of error, because a rebalance can cancel a thousand tasks.
 */
function warnOfLateError({ zk, path }: TaskOwner, error: Error): void {
  const kind = String(error).slice(0, KIND_LENGTH_MAX).replace(WORD_WITH_DIGIT, '');
  const problem = `${path}: the task failed after its signal fired: ${error}`;
  warnOf(zk, 'QUOLL_TASK_FAILED', problem, `late ${kind}`);
}

/** Calls `onError`. An error that it throws is uncaught, and leaves the recipe intact. */
export function tell({ onError, path }: TaskOwner, error: unknown): void {
  queueMicrotask(() => onError?.(errorOf(error), path));
}

/** Whether the signal caused the error. `fetch` throws its reason, most others an AbortError. */
export function isAbortOf({ aborted, reason }: AbortSignal, error: unknown): boolean {
  return aborted && (error === reason || (error instanceof Error && error.name === 'AbortError'));
}

/** Whether the connection, the session or a lost grant caused the error, not the task's code. */
function isInterruption(error: unknown): boolean {
  const kinds = [LockLostError, OperationTimeoutError, NotReadOnlyError];
  let cause = error;
  for (let depth = 0; cause instanceof Error && depth < CAUSES_MAX; depth++) {
    if (isConnectionError(cause) || kinds.some((kind) => cause instanceof kind)) return true;
    cause = cause.cause;
  }
  return false;
}

/** Reports the task after a session timeout. Returns a function that cancels the report. */
function reportIfIgnored(owner: TaskOwner): () => void {
  const { zk, path } = owner;
  // A timer would keep the process alive after the client has closed.
  if (zk.state === 'closed') return () => {};
  const waitedMs = zk.sessionTimeoutMs;
  const stopTimer = zk.clock.after(waitedMs, () => {
    const problem =
      `the task of ${path} still runs ${waitedMs} ms after its signal fired; ` +
      "make it return then (in a queue, throw), for example by awaiting the grant's `ended`";
    if (owner.onError === undefined) warnOf(zk, 'QUOLL_TASK_RUNNING', problem);
    else tell(owner, new Error(problem));
  });
  const stopStates = zk.onState(({ state }) => {
    if (state === 'closed') stopTimer();
  });
  return () => {
    stopTimer();
    stopStates();
  };
}
