import type { State } from '../../../core/state/state.ts';
import { DataGuard, type DataGuardOptions } from '../../cluster/security/data-guard.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Io } from '../io.ts';

export function createDataGuard(
  config: ServerConfig,
  io: Pick<Io, 'clock' | 'keyFile'>,
  state: State,
  peers: Pick<DataGuardOptions, 'lists' | 'onProtected'>,
): DataGuard {
  // With a required login, anonymous clients may read no znode at all.
  const requiresLogin = config.enforceAuthSchemes.length > 0;
  return new DataGuard({
    ...peers,
    trustsAllPeers: config.trustsAllPeers,
    clusterKeys: () => io.keyFile?.keys ?? [],
    isProtected: () =>
      requiresLogin || state.policy !== null || (!config.skipACL && state.acls.hasPrivate),
    appliedSlot: () => state.slot,
    nowMs: () => io.clock.monotonicMs(),
  });
}
