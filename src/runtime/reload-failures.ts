import type { Condition } from '../server/service/state.ts';
import type { Platform, StartupResults } from './io.ts';

/** Reports the secret files whose current content the server has refused. */
export function reloadFailures(
  io: Pick<Platform, 'http'> & Pick<StartupResults, 'keyFile' | 'archiveKeys' | 'security'>,
): Condition[] {
  const owners = [io.keyFile, io.archiveKeys, io.security, io.http];
  // Anyone may ask for the status, so only the log has paths and reasons.
  return owners.some((owner) => owner?.hasFailedReload) ? [{ code: 'reload-failed' }] : [];
}
