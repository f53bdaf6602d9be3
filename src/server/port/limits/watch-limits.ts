import { SUBSCRIPTIONS_PER_CONNECTION_MAX } from '../../../common/base/limits.ts';
import { admitsMore, admitsReturn, type SharedUse } from '../../../common/base/shared-limit.ts';
import type { LogFields } from '../../../common/io/logger.ts';
import { Err } from '../../../common/protocol/constants.ts';
import { type Subscriptions, subscriptionBytes } from '../../changes/subscriptions.ts';
import { FEW_WATCHES_BYTES, watchBytes } from '../../replica/watches/table.ts';
import type { Caller } from '../caller.ts';

const LOGGED_PATH_CHARS_MAX = 512;
/** Each connection may hold these beyond its tenant's limit, so that elections and locks work. */
const RESERVED_WATCHES = 8;
/** About 15 streams. */
const FEW_STREAMS_BYTES = 16_384;
/** A connection with a smaller share of the memory has not caused its shortage. */
const EVICTED_SHARE_MIN = 1 / 8;

/** The error for a refused watch. ThrottledOp would end the connection thread of kazoo 2.10. */
export const WATCH_REFUSED: number = Err.systemError;

/** True if `asked` new watches, whose paths have `pathBytes` bytes, must be refused. */
export function exceedsWatchLimit(caller: Caller, asked: number, pathBytes = 0): boolean {
  const bytes = watchBytes(asked, pathBytes);
  const { watches } = caller.context.replica;
  let use = useWith(caller, bytes);
  while (!admitsMore(use) && watches.reclaim()) use = useWith(caller, bytes);
  if (admitsMore(use)) return false;
  if (use.held <= use.little && makeRoom(caller, bytes)) return false;
  caller.context.refusalLog.note('watches-full', caller.remoteAddress, countRefusal(caller));
  return true;
}

/** True if `asked` new watches would exceed the limit of the caller's tenant. */
export function isAtTenantLimit({ account }: Caller, asked: number): boolean {
  return account !== null && account.watches + asked > account.tenant.watches;
}

/** The error if the tenant may not watch these paths. A path that it watches already is free. */
export function tenantWatchError(caller: Caller, paths: readonly string[]): number {
  const { account, context } = caller;
  const added = new Set(
    paths.filter((path) => context.replica.watches.modesOf(caller, path) === 0),
  );
  if (account === null || added.size === 0 || !isAtTenantLimit(caller, added.size)) return Err.ok;
  // The account may still count connections that a new policy has moved to another tenant.
  context.accounts.finishMoves();
  if (!isAtTenantLimit(caller, added.size)) return Err.ok;
  const { tenant } = account;
  const isFew = caller.watched.size + added.size <= Math.min(RESERVED_WATCHES, tenant.watches);
  if (isFew && account.watches + added.size <= 2 * tenant.watches) return Err.ok;
  const path = paths[0]?.slice(0, LOGGED_PATH_CHARS_MAX);
  context.policyMonitor.overLimit(tenant, 'watches', caller, path);
  return tenant.isDryRun ? Err.ok : tenant.limitError;
}

/**
 * Whether the watches of a setWatches request fit. If not, it ends the connection: Java, C and Go
 * ignore an error, and would stay connected without their watches.
 */
export function admitRestoredWatches(caller: Caller, asked: number, pathBytes: number): boolean {
  const bytes = watchBytes(asked, pathBytes);
  if (asked === 0 || makeRoom(caller, bytes)) return true;
  const fields = countRefusal(caller);
  caller.context.replica.watches.drop(caller);
  caller.leave('watches-not-restored', fields);
  return false;
}

/** True if a new change stream, whose path has `pathBytes` bytes, must be refused. */
export function exceedsStreamLimit(
  caller: Caller,
  streams: Subscriptions,
  pathBytes: number,
): boolean {
  const { limits, counters, refusalLog } = caller.context;
  const bytes = subscriptionBytes(pathBytes);
  const count = streams.countOf(caller);
  const use = {
    limit: limits.memory.changeStreamBytes,
    used: streams.heapBytes + bytes,
    held: streams.bytesOf(caller) + bytes,
    little: FEW_STREAMS_BYTES,
  };
  if (count < SUBSCRIPTIONS_PER_CONNECTION_MAX && admitsMore(use)) return false;
  counters.changeStreamsRefused++;
  refusalLog.note('streams-full', caller.remoteAddress, {
    subscriptions: count,
    bytes: streams.heapBytes,
  });
  return true;
}

function useWith({ context, watched }: Caller, bytes: number): SharedUse {
  return {
    limit: context.limits.memory.watchBytes,
    used: context.replica.watches.table.bytes + bytes,
    held: watched.bytes + bytes,
    little: FEW_WATCHES_BYTES,
  };
}

/** Closes connections that hold far more than the caller, until its watches fit. */
function makeRoom(caller: Caller, bytes: number): boolean {
  const { watches } = caller.context.replica;
  for (let use = useWith(caller, bytes); !admitsReturn(use); use = useWith(caller, bytes)) {
    if (watches.reclaim()) continue;
    // Every watcher is a connection.
    const largest = watches.table.largestHolder() as Caller | null;
    const bytesMin = Math.max(2 * use.held, EVICTED_SHARE_MIN * use.limit);
    if (largest === null || largest.watched.bytes < bytesMin) return false;
    const fields = countRefusal(largest);
    watches.drop(largest);
    largest.close('watches-evicted', fields);
  }
  return true;
}

/** Returns the fields for the log. */
function countRefusal({ context, watched }: Caller): LogFields {
  const { counters, replica, limits } = context;
  counters.watchesRefused++;
  const limit = Math.floor(limits.memory.watchBytes);
  return { watches: watched.size, bytes: replica.watches.table.bytes, limit };
}
