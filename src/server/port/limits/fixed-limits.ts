import type { FixedLimit } from '../../../core/state/outcome.ts';
import type { RefusalLog } from '../../refusals/log.ts';

/** Logs a write that apply has refused. Replicas must agree, so no setting raises these limits. */
export function logFixedLimit(refusalLog: RefusalLog, from: string, limit: FixedLimit): void {
  if (limit === 'authEntries') refusalLog.note('auth-entries', from);
  else if (limit === 'acls') refusalLog.note('acl-count', from);
  else refusalLog.note('recursive-delete', from);
}
