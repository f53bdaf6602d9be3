import type { Client } from '../../client/client.ts';
import { warnOfRetry } from '../../client/warnings.ts';
import { BackgroundLoop } from '../common/background.ts';
import { cleanUp } from '../common/cleanup.ts';
import { awaitTurn, type Contest } from '../locks/contender.ts';
import { HeldNode } from '../locks/held-node.ts';

/**
 * Joins an election, runs `lead` when elected, and joins again, until closed. `lead` steps down by
 * returning, and must return when the leadership's signal fires. The start resolves when the
 * candidate's znode exists. With `onFailure` the start does not fail: every error is reported and
 * retried.
 */
export function candidacy(
  zk: Client,
  contest: Contest,
  lead: (leadership: HeldNode) => Promise<void>,
  onFailure?: (error: unknown) => void,
): BackgroundLoop {
  let last: HeldNode | null = null;
  const term = async (): Promise<void> => {
    const { closing } = background;
    // If the last release failed, as on NoAuth, we would queue after our own znode.
    await last?.release();
    const leadership = new HeldNode(zk, await awaitTurn(zk, placed, closing));
    last = leadership;
    const revoke = (): void => leadership.revoke('the leader has stepped down');
    closing.addEventListener('abort', revoke);
    try {
      // A leadership can be lost on arrival. A listener on its signal would then never be called.
      if (!closing.aborted && leadership.isHeld) await lead(leadership);
    } finally {
      closing.removeEventListener('abort', revoke);
      // The signal must fire before the release lets the next candidate lead.
      revoke();
      await leadership.release().catch((error: unknown) => {
        // There may be no next term to retry it.
        void cleanUp(zk, leadership.path, () => leadership.release());
        if (closing.aborted) warnOfRetry(zk, contest.directory, error);
        throw error;
      });
    }
  };
  const step = (): Promise<void> => {
    if (onFailure !== undefined) background.up();
    return term();
  };
  const background: BackgroundLoop = new BackgroundLoop(zk, contest.directory, step, {
    report: onFailure,
  });
  const placed = { ...contest, onPlace: () => background.up() };
  return background;
}

/** Whether the signal caused the error. `fetch` throws its reason, most others an AbortError. */
export function isAbortOf({ aborted, reason }: AbortSignal, error: unknown): boolean {
  return aborted && (error === reason || (error instanceof Error && error.name === 'AbortError'));
}
