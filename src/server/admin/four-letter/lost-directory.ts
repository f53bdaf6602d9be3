/**
 * The line that `srvr` adds for `data-directory-lost`. A whitelist from ZooKeeper disables `hlth`,
 * and commands would then take the server for one that a restart can repair.
 */
import type { Condition } from '../../health/service-state.ts';

const code = 'data-directory-lost';

/** Empty unless the server has that reason. */
export function lostDirectoryLine(conditions: readonly Condition[]): string {
  const lost = conditions.find((one) => one.code === code);
  return lost === undefined ? '' : `Data directory lost (${lost.detail}): ${lost.advice}\n`;
}

/** The condition in an answer to `srvr`, if it has that line. */
export function lostDirectoryIn(srvr: string): Condition[] {
  const [, detail, advice = ''] = /^Data directory lost \((.*?)\): (.*)$/m.exec(srvr) ?? [];
  return detail === undefined ? [] : [{ code, detail, advice }];
}
