import { systemCodesOf } from '../../../common/base/error-of.ts';
import type { Network } from '../../../common/io/network.ts';
import type { Scope } from '../../../common/io/scope.ts';
import type { NamedServer } from '../../../common/protocol/ensemble-text.ts';
import { PeerPoll, type PollMemory } from '../../cluster/peer-poll.ts';
import { type PeerEndpoint, PeerListener } from '../../cluster/transport/listener.ts';
import type { Backoffs } from '../../cluster/transport/peer-timeouts.ts';
import type { Timeouts } from '../../config/timeouts.ts';
import type { Io } from '../io.ts';
import { createPeerIo } from './peer-io.ts';

const NAME_ERRORS = ['ENOTFOUND', 'EAI_AGAIN', 'EAI_FAIL'];
/** The most failed host names that are kept. Peers may announce any number of names. */
const HOSTS_MAX = 1_024;

/** This server as its peers see it, and its means to ask them. */
export interface Endpoint extends PeerEndpoint {
  readonly peerPoll: PeerPoll;
  /** Host names of peers that do not resolve. */
  readonly unresolvedHosts: ReadonlySet<string>;
}

/** What an endpoint hands to the next one when the server installs a snapshot. */
export interface EndpointMemory {
  /** Peers have verified this id, and would take another for a duplicate's while a link lingers. */
  readonly process: Uint8Array;
  readonly polls: PollMemory;
  readonly backoffs: Backoffs;
}

export function memoryOf({ process, peerPoll, peerIo }: Endpoint): EndpointMemory {
  return { process, polls: peerPoll.memory, backoffs: peerIo.timeouts.backoffs };
}

interface EndpointOptions extends Pick<PeerEndpoint, 'serverId' | 'identity'> {
  readonly timeouts: Timeouts;
  /** The servers that it knows apart from the log. */
  readonly servers: () => readonly NamedServer[];
  readonly isDynamic?: boolean;
  readonly carried?: EndpointMemory | null;
}

/** The caller opens its listener. Everything closes with the scope. */
export function createEndpoint(io: Io, scope: Scope, options: EndpointOptions): Endpoint {
  const { serverId, identity, timeouts, servers, isDynamic = false, carried } = options;
  const process = carried?.process ?? io.secrets.randomBytes(16);
  const unresolvedHosts = new Set<string>();
  const plain = createPeerIo(io, scope, timeouts);
  if (carried) plain.timeouts.backoffs = carried.backoffs;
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

/** Keeps in `hosts` the names that did not resolve when they were last dialled. */
function notingNameFailures(network: Network, hosts: Set<string>): Network {
  return {
    listen: (...args) => network.listen(...args),
    connect: (peer, open, failed, reached) =>
      network.connect(
        peer,
        (stream) => {
          hosts.delete(peer.host);
          return open(stream);
        },
        (error) => {
          if (!systemCodesOf(error).some((code) => NAME_ERRORS.includes(code)))
            hosts.delete(peer.host);
          else if (hosts.size < HOSTS_MAX) hosts.add(peer.host);
          failed(error);
        },
        reached,
      ),
  };
}
