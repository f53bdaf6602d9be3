/** The `run` method of every lock and of the semaphore. */

import { unlessAborted } from '../../../common/io/abort.ts';
import type { Client } from '../../client.ts';
import { type CallOptions, checkLimits } from '../../options.ts';
import { within, withOneDeadline } from '../../within.ts';
import { cleanUp } from '../common/cleanup.ts';
import { discardIfLost, type Grant, HeldNode } from './held-node.ts';
import { LockLostError } from './session-guard.ts';
import { runTask } from './task.ts';

/**
 * `run` waits this long for a release even if its signal has fired or its timeout is shorter, so
 * that on a healthy network it returns with the lock released.
 */
const RELEASE_WAIT_MIN_MS = 2_000;

/**
 * Acquires `lock`, runs `task`, and releases the grant, also if the task throws. Throws
 * LockLostError if the grant was lost before the task returned.
 */
export async function runWith<G extends Grant, T>(
  zk: Client,
  lock: { readonly path: string; acquire(options?: CallOptions): Promise<G> },
  task: (grant: G) => Promise<T> | T,
  options: CallOptions | undefined,
): Promise<T> {
  const { signal, timeoutMs } = checkLimits(options);
  const limits = { signal, timeoutMs };
  const deadline = withOneDeadline(zk, limits);
  let grant = await lock.acquire(deadline);
  // Other code has run since `acquire` checked the grant, and may have blocked the event loop.
  while (discardIfLost(zk, grant)) grant = await lock.acquire(deadline);
  let loss: string | null = null;
  const judged = async (): Promise<T> => {
    try {
      return await task(grant);
    } finally {
      // Once `runTask` has seen the task return, a closing client ends the session.
      if (grant instanceof HeldNode) loss = grant.loss;
    }
  };
  const [outcome] = await Promise.allSettled([runTask({ zk, path: lock.path }, grant, judged)]);
  const released = releaseWithin(zk, grant, limits);
  if (loss !== null) {
    // The loss matters more to the caller than a refused release.
    await released.catch(() => void cleanUp(zk, grant.path, () => grant.release()));
    const cause = outcome.status === 'rejected' ? { cause: outcome.reason } : {};
    throw new LockLostError(grant.path, loss, cause);
  }
  await released;
  if (outcome.status === 'rejected') throw outcome.reason;
  return outcome.value;
}

/** Reaching a limit is no error here, because it would hide the outcome of the task. */
async function releaseWithin(zk: Client, grant: Grant, limits: CallOptions): Promise<void> {
  const { signal, timeoutMs = Number.POSITIVE_INFINITY } = limits;
  const released = grant.release();
  if (signal === undefined && timeoutMs === Number.POSITIVE_INFINITY) return released;
  const rest = { ...limits, timeoutMs: Math.max(timeoutMs - RELEASE_WAIT_MIN_MS, 0) };
  if (await settlesWithin(zk, released, { timeoutMs: RELEASE_WAIT_MIN_MS })) return released;
  if (await settlesWithin(zk, released, rest)) return released;
  released.catch(() => cleanUp(zk, grant.path, () => grant.release()));
}

function settlesWithin(zk: Client, work: Promise<void>, limits: CallOptions): Promise<boolean> {
  const settled = work.catch(() => {});
  const late = (): Error => new Error('not settled');
  return within(zk, limits, late, (signal) => unlessAborted(settled, signal)).then(
    () => true,
    () => false,
  );
}
