import type { Scope } from '../../../common/io/scope.ts';
import type { NamedServer } from '../../../common/protocol/ensemble-text.ts';
import { PeerPoll, type PollMemory } from '../../cluster/peer-poll.ts';
import { type PeerEndpoint, PeerListener } from '../../cluster/transport/listener.ts';
import type { Timeouts } from '../../config/timeouts.ts';
import type { Io } from '../io.ts';
import { notingNameFailures } from './name-failures.ts';
import { createPeerIo } from './peer-io.ts';

/** This server as its peers see it, and its means to ask them. */
export interface Endpoint extends PeerEndpoint {
  readonly peerPoll: PeerPoll;
  /** Host names of peers that do not resolve. */
  readonly unresolvedHosts: ReadonlySet<string>;
}

interface EndpointOptions extends Pick<PeerEndpoint, 'serverId' | 'identity'> {
  readonly timeouts: Timeouts;
  /** The servers that it knows apart from the log. */
  readonly servers: () => readonly NamedServer[];
  readonly isDynamic?: boolean;
  /** From the endpoint that the server had before it installed a snapshot. */
  readonly carried?: { readonly process: Uint8Array; readonly polls: PollMemory } | null;
}

/** The caller opens its listener. Everything closes with the scope. */
export function createEndpoint(io: Io, scope: Scope, options: EndpointOptions): Endpoint {
  const { serverId, identity, timeouts, servers, isDynamic = false, carried } = options;
  const process = carried?.process ?? io.secrets.randomBytes(16);
  const unresolvedHosts = new Set<string>();
  const plain = createPeerIo(io, scope, timeouts);
  const peerIo = { ...plain, network: notingNameFailures(plain.network, unresolvedHosts) };
  // The log pin uses `peerIo` beyond the scope, and must not keep the replica in memory.
  scope.add(() => peerIo.turn.before(ignore));
  const listener = new PeerListener(peerIo, serverId, io.peerSecurity ?? null);
  scope.add(() => listener.close());
  const self = { peerIo, listener, serverId, identity, process };
  const peerPoll = scope.own(new PeerPoll(self, io.clock, carried?.polls));
  io.peerSecurity?.start(
    { io: createPeerIo(io, scope, timeouts, true), listener, serverId, isDynamic },
    servers,
  );
  return { ...self, peerPoll, unresolvedHosts };
}

function ignore(): void {}
