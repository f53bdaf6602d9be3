import { PATH_LIMITS, TENANT_LIMITS } from '../../../common/protocol/policy.ts';
import { ALERT_THRESHOLDS } from '../../health/alert-thresholds.ts';
import type { ServerContext } from '../context.ts';
import { currentUsage, pathUsage } from './usage.ts';

export interface NearLimit {
  /** A path, or a tenant's name. */
  readonly entry: string;
  readonly resource: string;
}

/** The enforced limits of the tenant policy that are nearly used up, or used beyond `slowFrom`. */
export function nearLimits(context: ServerContext): NearLimit[] {
  return [...nearPathLimits(context), ...nearTenantLimits(context)];
}

function* nearPathLimits({ state, accounts }: ServerContext): Generator<NearLimit> {
  for (const [entry, limits] of Object.entries(state.policy?.document.paths ?? {})) {
    for (const resource of PATH_LIMITS) {
      if (limits.dryRun || limits[resource] === undefined) continue;
      const used = pathUsage(state.tree, entry)[resource];
      const throttle = accounts.throttles.of(entry).find((one) => one.resource === resource);
      const isSlowed = throttle !== undefined && used > throttle.threshold;
      if (isSlowed || isNear(used, limits[resource])) yield { entry, resource };
    }
  }
}

function* nearTenantLimits(context: ServerContext): Generator<NearLimit> {
  const { policy } = context.state;
  if (policy === null) return;
  const limited = policy.tenants.filter(
    (one) => !one.isDryRun && TENANT_LIMITS.some((resource) => Number.isFinite(one[resource])),
  );
  if (limited.length === 0) return;
  const usages = currentUsage(policy, context);
  for (const tenant of limited) {
    for (const resource of TENANT_LIMITS)
      if (isNear(usages[tenant.index]?.[resource], tenant[resource]))
        yield { entry: tenant.name, resource };
  }
}

function isNear(used = 0, limit = 0): boolean {
  return limit > 0 && used / limit >= ALERT_THRESHOLDS.tenantShare;
}
