import { ACLS_BYTES_MAX, GUARD_CLIENT_SHARE, GUARDS_MAX } from '../../common/base/limits.ts';
import type { Clock } from '../../common/io/clock.ts';
import type { TlsStatus } from '../../common/io/transport-security.ts';
import { LIMITS, type LimitName } from '../health/limits.ts';
import type { Condition } from '../health/service-state.ts';
import type { ServerContext } from '../port/context.ts';

/** A limit counts as reached for this long after a refusal, so that a poll does not miss it. */
const FULL_FOR_MS = 60_000;

/** How much of a shared limit is in use, in its own unit. */
export interface LimitUsage {
  readonly name: LimitName;
  readonly used: number;
  /** 0 or Infinity: there is no limit, or it has no such measure. */
  readonly max: number;
  /** Requests and connections that it has refused so far. */
  readonly refused: number;
  /** The setting that determines `max`, if several can. */
  readonly setting?: string;
}

export function clientPortUsage(context: ServerContext, maxCnxns: number): LimitUsage[] {
  const { state, replica, limits, counters, inFlight, replyMemory } = context;
  const { memory } = limits;
  const perAddress = new Map<string, number>();
  let busiest = 0;
  if (limits.connectionsPerAddressMax > 0) {
    for (const { remoteAddress, stream } of context.connections) {
      if (stream.inProcess === 'events') continue;
      const count = (perAddress.get(remoteAddress) ?? 0) + 1;
      perAddress.set(remoteAddress, count);
      busiest = Math.max(busiest, count);
    }
  }
  const streamBytes = context.subscriptions?.heapBytes ?? 0;
  return [
    usage('tree', state.bytesUsed, state.tree.maxBytes, counters.treeWritesRefused),
    usage(
      'acls',
      state.acls.bytesUsed,
      Math.min(memory.aclBytes, ACLS_BYTES_MAX),
      counters.aclsRefused,
    ),
    usage(
      'guards',
      state.mostGuardsOfOneClient,
      GUARD_CLIENT_SHARE * GUARDS_MAX,
      counters.guardsRefused,
    ),
    usage('watches', replica.watches.table.bytes, memory.watchBytes, counters.watchesRefused),
    usage('change-streams', streamBytes, memory.changeStreamBytes, counters.changeStreamsRefused),
    // The history is always full; what matters is whether a stream has lost its place.
    usage('change-history', 0, 0, context.subscriptions?.overrun ?? 0),
    {
      ...usage(
        'connections',
        context.connections.size,
        limits.connectionsMax,
        counters.overTotalLimit,
      ),
      setting: limits.connectionsMax === maxCnxns ? 'maxCnxns' : 'ulimit -n',
    },
    usage(
      'address-connections',
      busiest,
      limits.connectionsPerAddressMax,
      counters.overAddressLimit,
    ),
    usage('session-rate', 0, 0, counters.sessionsThrottled),
    usage('pending-requests', inFlight.requests, limits.outstandingMax, 0),
    usage('pending-writes', replica.pendingBytes, memory.pendingWriteBytes, 0),
    usage(
      'large-requests',
      inFlight.largeBytes,
      limits.largeRequestsBytesMax,
      counters.largeRequestsRejected,
    ),
    usage(
      'large-reads',
      context.largeReads.heldBytes,
      memory.keeperRequestBytes + memory.keeperReplyBytes,
      0,
    ),
    usage('unread-output', replyMemory.bytes, replyMemory.bytesMax, counters.slowConsumersDropped),
  ];
}

export function tlsUsage(tls: TlsStatus | null): LimitUsage[] {
  if (tls === null) return [];
  const refused = tls.handshakesExceeded + tls.handshakesAbandoned;
  return [usage('tls-handshakes', tls.handshakesOutstanding, tls.handshakesMax, refused)];
}

function usage(name: LimitName, used: number, max: number, refused: number): LimitUsage {
  return { name, used, max, refused };
}

/** Turns the usage of the limits into conditions of the service state. */
export class LimitUsageMonitor {
  private readonly refusals = new Map<LimitName, { count: number; lastMs: number }>();
  private readonly clock: Clock;
  private readonly measure: () => readonly LimitUsage[];

  constructor(clock: Clock, measure: () => readonly LimitUsage[]) {
    this.clock = clock;
    this.measure = measure;
  }

  current(): readonly Condition[] {
    const nowMs = this.clock.monotonicMs();
    return this.measure().flatMap((one): Condition[] => {
      const { name, used, max, setting } = one;
      const share = max > 0 ? used / max : 0;
      const origin = setting === undefined ? '' : `; ${setting} allows ${max}`;
      const detail =
        share > 0 || origin !== ''
          ? { detail: `${Math.floor(100 * share)} % in use${origin}` }
          : {};
      // Whether the tree is full is a fact of the service state, which no sample may delay.
      const isFull = name !== 'tree' && (this.hasRefusedLately(one, nowMs) || share >= 1);
      const { nearShare, subject } = LIMITS[name];
      if (isFull && max > 0 && share < nearShare) {
        const message = `reached the limit of ${subject} in the last minute, and is below it now`;
        return [{ code: `${name}-full`, message, ...detail }];
      }
      if (isFull) return [{ code: `${name}-full`, ...detail }];
      const isNear = share >= nearShare && share < 1;
      return isNear ? [{ code: `${name}-nearly-full`, ...detail }] : [];
    });
  }

  /** `srst` and a new replica instance reset the counts. */
  private hasRefusedLately({ name, refused }: LimitUsage, nowMs: number): boolean {
    const known = this.refusals.get(name) ?? { count: 0, lastMs: Number.NEGATIVE_INFINITY };
    const lastMs = refused !== known.count && refused > 0 ? nowMs : known.lastMs;
    this.refusals.set(name, { count: refused, lastMs });
    return nowMs - lastMs < FULL_FOR_MS;
  }
}
