import { type AgentOptions, GossipAgent } from '../../cluster/gossip/agent.ts';
import type { GossipRole } from '../../cluster/gossip/meta.ts';
import { DataGuard, type DataGuardOptions } from '../../cluster/security/data-guard.ts';
import type { ServerContext } from '../../port/context.ts';
import type { ReplicaCore } from './replica-core.ts';

/** What passes the log on to servers that need not be members. */
export interface LogSharing {
  readonly guard: DataGuard;
  /** Null if the server does not gossip. */
  readonly gossip: GossipAgent | null;
}

/** Guards the data against peers that may not read it, and announces each entry by gossip. */
export function shareLog(
  core: ReplicaCore,
  role: GossipRole | null,
  peers: Pick<DataGuardOptions, 'lists' | 'onProtected'> & Pick<AgentOptions, 'reader'>,
): LogSharing {
  const { config, io, storage, status, listener } = core.options;
  const { replica } = core;
  const { state } = replica;
  // With a required login, anonymous clients may read no znode at all.
  const requiresLogin = config.enforceAuthSchemes.length > 0;
  const guard = new DataGuard({
    ...peers,
    trustsAllPeers: config.trustsAllPeers,
    clusterKeys: () => io.keyFile?.keys ?? [],
    isProtected: () =>
      requiresLogin || state.policy !== null || (!config.skipACL && state.acls.hasPrivate),
    appliedSlot: () => state.slot,
    nowMs: () => io.clock.monotonicMs(),
  });
  // Before gossip, which must not announce the entry that protects the tree to everyone.
  core.onApplied(() => guard.noteApplied());
  const gossip =
    role &&
    GossipAgent.for({
      config,
      io,
      storage,
      role,
      guard,
      replica,
      reader: peers.reader,
      load: () => (status.clients === null ? 0 : loadOf(status.clients.context)),
      membership: () => state.membership,
      applied: () => core.applied,
      clientPort: () => listener.port,
    });
  if (gossip !== null) {
    core.onApplied((entry) => gossip.announce(entry));
    core.onMembership(() => gossip.membersChanged());
  }
  return { guard, gossip };
}

/** The use of the limits on requests in flight and on connections, in thousandths. */
function loadOf({ inFlight, connections, limits }: ServerContext): number {
  const { outstandingMax, connectionsMax } = limits;
  const requests = inFlight.requests / Math.max(1, outstandingMax);
  const share = connectionsMax > 0 ? connections.size / connectionsMax : 0;
  return Math.min(1_000, Math.round(1_000 * Math.max(requests, share)));
}
