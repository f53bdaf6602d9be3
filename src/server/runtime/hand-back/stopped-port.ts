import { Scope } from '../../../common/io/scope.ts';
import { NOT_READY } from '../../cluster/transport/listener.ts';
import { PeerQuestions } from '../../cluster/transport/questions.ts';
import { RecentRefusals } from '../../cluster/transport/refusals.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { createEndpoint } from '../endpoint/endpoint.ts';
import { withPeerSecurity } from '../endpoint/peer-io.ts';
import { openQuorumPort } from '../endpoint/quorum-port.ts';
import type { Io } from '../io.ts';
import type { RunRecord } from './record.ts';

/**
 * Opens the quorum port of a server without a replica, with its usual TLS, SASL and keys. It
 * answers only what `use` adds, so to Paxos the server is down.
 */
export async function withStoppedPort(
  config: ServerConfig,
  plainIo: Io,
  record: RunRecord,
  use: (questions: PeerQuestions | null) => Promise<void>,
): Promise<void> {
  const { ensemble } = config;
  if (ensemble === null || record.peers.length === 0) return use(null);
  const scope = new Scope();
  try {
    const io = withPeerSecurity(config, plainIo, scope);
    const { serverId, servers, timeouts } = ensemble;
    const identity = bytesOf(record.identity);
    const self = createEndpoint(io, scope, {
      serverId,
      identity,
      timeouts,
      servers: () => servers,
    });
    const clusterId = bytesOf(record.ensemble);
    self.listener.callerChecks = {
      clusterId,
      guard: { refused: new RecentRefusals(self.peerIo.nowMs), refusalOf: () => 'unlisted' },
      refuse: () => NOT_READY,
      refuseNonMember: () => NOT_READY,
    };
    await openQuorumPort(self.listener, ensemble, io);
    await use(new PeerQuestions(self, io.clock, clusterId));
  } finally {
    await scope.end();
  }
}

function bytesOf(hex: string): Uint8Array {
  return Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}
