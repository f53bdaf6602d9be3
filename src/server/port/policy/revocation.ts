import { each, SlicedWorkQueue, type Work } from '../../../common/io/slices.ts';
import { Perm } from '../../../common/protocol/constants.ts';
import {
  type LostPermissions,
  LostPermissionsCache,
} from '../../../core/state/policy/lost-permissions.ts';
import type { Policy } from '../../../core/state/policy/policy.ts';
import { WatchMode } from '../../replica/watches/watcher.ts';
import { type Caller, CLOSE_COST, type ServerView } from '../caller.ts';

/** In the units of `Work`. */
const CONNECTION_COST = 2;
const MOVE_COST = 4;

/** Call the result at each write of the policy, at its position in the log. */
export function policyFollower(context: ServerView): () => void {
  const { replica, state, policyMonitor } = context;
  const revocations = new SlicedWorkQueue(replica.slices);
  let before = state.policy;
  return () => {
    const { policy } = state;
    if (policy === before) return;
    replica.watches.closeSeries();
    policyMonitor.forgetEntriesExcept(policy);
    context.accounts.follow(policy);
    const callers = [...context.connections];
    // A connection that has a request to run does not wait for its slice.
    const moves = each(callers, MOVE_COST, (caller) => caller.followPolicy());
    context.accounts.beginMoves(moves);
    replica.slices.run(moves);
    const ready = callers.filter(({ phase }) => phase === 'ready');
    if (policy !== null) revocations.add(closeRevoked(ready, before, policy));
    before = policy;
  };
}

/**
 * Closes the connections that lose read access. Their watches would stay silent, and only a new
 * connection makes a client's caches read again. The policy applies to them before they are closed.
 */
function* closeRevoked(callers: readonly Caller[], before: Policy | null, policy: Policy): Work {
  const cache = new LostPermissionsCache();
  for (const caller of callers) {
    yield CONNECTION_COST;
    if (caller.phase !== 'ready') continue;
    const tenant = policy.tenantOf(caller.identities);
    const losses = cache.of(before?.tenantOf(caller.identities) ?? null, tenant);
    if (!(yield* mustReadAgain(caller, losses)) || caller.phase !== 'ready') continue;
    caller.close('access-revoked', { tenant: tenant.name }, tenant.name);
    yield CLOSE_COST;
  }
}

/** Isolating one application takes its path from all others, but need not disconnect them. */
function* mustReadAgain(caller: Caller, losses: LostPermissions): Work<boolean> {
  if (!losses.losesReads) return false;
  if (losses.all.some(({ perms, wasGranted }) => wasGranted && perms & Perm.read)) return true;
  for (const { path, modes } of caller.context.replica.watches.table.watchesOf(caller)) {
    const isOfData = modes === WatchMode.data;
    if (isOfData ? losses.at(path) & Perm.read : losses.touches(path)) return true;
    yield 1;
  }
  const streams = caller.context.subscriptions?.pathsOf(caller) ?? [];
  return streams.some((path) => losses.touches(path));
}
