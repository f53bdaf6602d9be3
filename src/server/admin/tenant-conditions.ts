import { printable } from '../../common/base/printable.ts';
import { isDelay } from '../../common/protocol/use.ts';
import { Identities } from '../../core/state/identities.ts';
import type { Condition } from '../health/service-state.ts';
import type { ServerContext } from '../port/context.ts';
import { nearLimits } from '../port/policy/near-limits.ts';
import { aliasesFor } from './metrics/policy.ts';

const NAMED_MAX = 3;

/** Reports policy entries that are near a limit, or have lately refused or delayed tenants. */
export function tenantConditions(
  context: ServerContext | undefined,
  revealsNames: boolean,
): Condition[] {
  if (context === undefined) return [];
  const { state, policyMonitor } = context;
  const near = nearLimits(context);
  const current = policyMonitor.current.filter(({ isDryRun }) => !isDryRun);
  if (state.policy === null || current.length + near.length === 0) return [];
  // Anyone may read a condition, so it names only what `default` may see.
  const aliases = revealsNames ? null : aliasesFor(state.policy.tenantOf(Identities.none));
  const nameOf = (name: string): string => printable(aliases?.get(name) ?? name);
  const restrictions = (['tenant-refused', 'tenant-delayed'] as const).flatMap((code) => {
    const texts = current
      .filter(({ reason }) => isDelay(reason) === (code === 'tenant-delayed'))
      .map(({ tenant, entry, reason }) => `${nameOf(tenant)} by ${reason} of ${nameOf(entry)}`);
    return listing(code, texts);
  });
  const limits = near.map(({ entry, resource }) => `${resource} of ${nameOf(entry)}`);
  return [...restrictions, ...listing('tenant-near-limit', limits)];
}

function listing(code: Condition['code'], texts: readonly string[]): Condition[] {
  const more = texts.length > NAMED_MAX ? [`${texts.length - NAMED_MAX} more`] : [];
  const detail = [...texts.slice(0, NAMED_MAX), ...more].join(', ');
  return texts.length === 0 ? [] : [{ code, detail }];
}
