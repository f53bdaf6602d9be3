import type { Network } from '../../../common/io/network.ts';
import type { Scope } from '../../../common/io/scope.ts';
import type { KeyRing } from '../../cluster/security/key-ring.ts';
import { PeerSecurity } from '../../cluster/security/peer-security.ts';
import { AuthFailureTracker } from '../../cluster/transport/auth-failure-tracker.ts';
import { EncryptedNetwork } from '../../cluster/transport/encrypted-network.ts';
import type { PeerIo } from '../../cluster/transport/listener.ts';
import { PeerTimeouts } from '../../cluster/transport/peer-timeouts.ts';
import { RecentRefusals } from '../../cluster/transport/refusals.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Timeouts } from '../../config/timeouts.ts';
import { RefusalLog } from '../../refusals/log.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import type { Io, Platform, StartupResults } from '../io.ts';

type PeerNetworkIo = Pick<
  Platform,
  'clock' | 'network' | 'ciphers' | 'secrets' | 'checksums' | 'logger'
> &
  Pick<StartupResults, 'keyFile' | 'peerSecurity' | 'guardListeners'>;

/** Adds TLS and SASL between servers, if they are configured. */
export function withPeerSecurity(config: ServerConfig, io: Io, scope: Scope, ring?: KeyRing): Io {
  if (config.quorumTls === null && config.quorumAuth === null) return io;
  const { security, ciphers } = io;
  if (security === undefined || ciphers === undefined) {
    throw new Error('quorum TLS and SASL are not available in this process');
  }
  return {
    ...io,
    peerSecurity: new PeerSecurity(config, { ...io, security, ciphers }, scope, ring),
  };
}

/** The I/O for peer connections, which are encrypted if the servers share a key. */
export function createPeerIo(
  io: PeerNetworkIo,
  scope: Scope,
  configured: Timeouts,
  alwaysSecure = false,
): PeerIo {
  const { checksums, logger, clock } = io;
  const nowMs = (): number => clock.monotonicMs();
  const refusalLog = new RefusalLog(clock, logger);
  const secured = io.peerSecurity?.network(io.network, alwaysSecure) ?? io.network;
  const network = peerNetwork(
    { ...io, network: io.guardListeners?.(secured) ?? secured },
    scope,
    refusalLog,
  );
  const timeouts = new PeerTimeouts(configured, nowMs);
  return {
    network,
    plainNetwork: io.network,
    dialsTls: io.peerSecurity?.dialsTls ?? false,
    checksums,
    turn: new EventLoopTurn(clock),
    logger,
    refusalLog,
    nowMs,
    timeouts,
    authFailures: new AuthFailureTracker(nowMs),
    refusedBy: new RecentRefusals(nowMs),
  };
}

function peerNetwork(io: PeerNetworkIo, scope: Scope, refusalLog: RefusalLog): Network {
  const { keyFile, ciphers, network, checksums, secrets } = io;
  if (keyFile === undefined) return network;
  if (ciphers === undefined)
    throw new Error('gossip.keyFile: encryption is not available in this process');
  const { keys } = keyFile;
  const options = { network, ciphers, checksums, secrets, refusalLog, keys };
  const wrapped = new EncryptedNetwork(options);
  scope.add(keyFile.onKeys((changed) => wrapped.setKeys(changed)));
  return wrapped;
}
