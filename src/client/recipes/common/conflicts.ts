import type { Client } from '../../client.ts';
import type { CallOptions } from '../../session-driver.ts';
import { pause } from './waiting.ts';

/**
 * The longest pause after each conflict, as a multiple of an attempt's duration. A call that has
 * lost often has many rivals, so the pause grows until about a hundred of them fit into it. Then it
 * shrinks, and the last entry repeats, so that a call that keeps losing tries more often than those
 * that have lost less. The first entry is not 0: on a slow disk, immediate retries fall into step
 * with a busy writer and always lose.
 */
const WINDOWS = [1, 8, 96, 256, 128, 64, 32, 16, 8, 4];
/**
 * Every write takes a zxid, even one that fails. At most this many for each new version of the
 * znode rule out a crowd, so the pause does not begin to grow. More prove nothing, since they may
 * be unrelated. The znode's version alone cannot tell one busy writer from a crowd.
 */
const FEW_WRITES = 4;
/** For the first window, an attempt counts as at most this long, since it may include an outage. */
const FIRST_ATTEMPT_MAX_MS = 8;
/** On a slow link, a longer pause would leave the znode idle. */
const PAUSE_MAX_MS = 2_000;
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
  let step = 0;
  let shortestMs = Number.POSITIVE_INFINITY;
  let last: { readonly zxid: number; readonly version: number } | null = null;
  const onRead: OnRead = (version) => {
    const zxid = zk.lastZxid;
    const hasFewRivals =
      last === null || zxid - last.zxid <= FEW_WRITES * Math.max(version - last.version, 1);
    if (step > 0 || !hasFewRivals) step = Math.min(step + 1, WINDOWS.length - 1);
    last = { zxid, version };
  };
  for (;;) {
    const startedMs = zk.clock.monotonicMs();
    const result = await attempt(onRead);
    if (result !== null) return result;
    shortestMs = Math.min(shortestMs, zk.clock.monotonicMs() - startedMs);
    const attemptMs = step === 0 ? Math.min(shortestMs, FIRST_ATTEMPT_MAX_MS) : shortestMs;
    const windowMs = Math.min(
      attemptMs * (WINDOWS[step] as number),
      PAUSE_MAX_MS,
      (limits.timeoutMs ?? Number.POSITIVE_INFINITY) * DEADLINE_SHARE,
    );
    await pause(zk, limits.signal, windowMs * randomFraction(zk));
  }
}

/** An id begins with eight random hexadecimal digits. */
function randomFraction(zk: Client): number {
  return Number.parseInt(zk.newId().slice(0, 8), 16) / 2 ** 32;
}
