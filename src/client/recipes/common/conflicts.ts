import type { Client } from '../../client.ts';
import type { CallOptions } from '../../session-driver.ts';
import { pause } from './waiting.ts';

/**
 * Every write takes a zxid, even one that fails. More zxids than this for each new version of the
 * znode indicate a crowd. With fewer, a long pause would save few requests, and delay the caller.
 */
const CROWD_WRITES = 4;
/**
 * The longest pause after each conflict in a crowd, as a multiple of the attempt's duration. It
 * grows until about a hundred rivals fit into it. Then it shrinks, and the last entry repeats, so
 * that a call that keeps losing tries more often than those that have lost less.
 */
const CROWD_WINDOWS = [64, 256, 256, 128, 64, 32, 16, 8, 4];
/** Not 0: on a slow disk, immediate retries fall into step with a busy writer and always lose. */
const SHORT_WINDOW = 1;
/** An attempt counts as at most this long, because it may include an outage or a slow callback. */
const ATTEMPT_MAX_MS = 8;
/** A pause takes at most this share of the time that is left, so that more attempts fit. */
const DEADLINE_SHARE = 1 / 4;

/** An attempt calls it right after its read, with the version that its write will require. */
export type OnRead = (version: number) => void;

/**
 * Repeats a read and its conditional write while `attempt` returns null, which means that another
 * client wrote first. Without the random pause in between, all rivals would read the same version
 * again, and each success would cost a failed write by every other one.
 *
 * The limits only shorten the pause, and `attempt` has to apply them. `timeoutMs` must be the
 * remaining time; see `withOneDeadline`.
 */
export async function retryOnConflict<T>(
  zk: Client,
  limits: CallOptions,
  attempt: (onRead: OnRead) => Promise<T | null>,
): Promise<T> {
  let crowds = 0;
  let isCrowded = false;
  let last: { readonly zxid: number; readonly version: number } | null = null;
  const onRead: OnRead = (version) => {
    const zxid = zk.lastZxid;
    isCrowded =
      last !== null && zxid - last.zxid > CROWD_WRITES * Math.max(version - last.version, 1);
    last = { zxid, version };
  };
  for (;;) {
    const startedMs = zk.clock.monotonicMs();
    const result = await attempt(onRead);
    if (result !== null) return result;
    const attemptMs = Math.min(zk.clock.monotonicMs() - startedMs, ATTEMPT_MAX_MS);
    const window = isCrowded
      ? (CROWD_WINDOWS[Math.min(crowds++, CROWD_WINDOWS.length - 1)] as number)
      : SHORT_WINDOW;
    const windowMs = Math.min(
      attemptMs * window,
      (limits.timeoutMs ?? Number.POSITIVE_INFINITY) * DEADLINE_SHARE,
    );
    await pause(zk, limits.signal, windowMs * randomFraction(zk));
  }
}

/** An id begins with eight random hexadecimal digits. */
function randomFraction(zk: Client): number {
  return Number.parseInt(zk.newId().slice(0, 8), 16) / 2 ** 32;
}
