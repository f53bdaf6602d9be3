/** The `run` method of every lock and of the semaphore. */
import type { Client } from '../../client/client.ts';
import { type CallOptions, limitsOf } from '../../client/options.ts';
import { unlessAborted, within, withOneDeadline } from '../../client/within.ts';
import { cleanUp } from '../common/cleanup.ts';
import { discardIfLost, type Grant } from './held-node.ts';

/**
 * `run` waits this long for a release even if its signal has fired or its timeout is shorter, so
 * that on a healthy network it returns with the lock released.
 */
const RELEASE_WAIT_MIN_MS = 2_000;

/** Acquires `lock`, runs `task`, and releases the grant, also if the task throws. */
export async function runWith<G extends Grant, T>(
  zk: Client,
  lock: { acquire(options?: CallOptions): Promise<G> },
  task: (grant: G) => Promise<T> | T,
  options: CallOptions | undefined,
): Promise<T> {
  const limits = limitsOf(options);
  const deadline = withOneDeadline(zk, options);
  let grant = await lock.acquire(deadline);
  // Other code has run since `acquire` checked the grant, and may have blocked the event loop.
  while (discardIfLost(zk, grant)) grant = await lock.acquire(deadline);
  try {
    return await task(grant);
  } finally {
    await releaseWithin(zk, grant, limits);
  }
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
