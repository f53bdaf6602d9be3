import type { Prng } from '../../base/prng.ts';
import type { AcceptStream, Peer } from '../network.ts';
import type { NetworkLinks } from './links.ts';
import type { SimProcess } from './process.ts';
import type { SimWorld } from './world.ts';

/** A machine on the network. */
export interface SimHost {
  readonly name: string;
  readonly address: string;
  readonly network: HostNetwork;
  /** False: its power is off, nothing comes back from it. */
  isUp: boolean;
  readonly ports: Map<number, { readonly process: SimProcess; readonly accept: AcceptStream }>;
  /** Those for packets, whose ports are others than those for streams. */
  readonly sockets: Map<number, BoundSocket>;
  readonly endpoints: Set<TcpSocket>;
  nextPort: number;
}

/** A socket that packets are delivered to. */
export interface BoundSocket {
  readonly process: SimProcess;
  deliver(bytes: Uint8Array, from: Peer): void;
}

/** The network as its hosts see it. */
export interface HostNetwork {
  /** A handler with `onEnd` is told of the end of its input, and may still write. */
  readonly hasHalfClose: boolean;
  readonly world: SimWorld;
  readonly prng: Prng;
  packetPrng(): Prng;
  readonly links: NetworkLinks;
  readonly giveUpUs: number;
  readonly retryUsMax: number;
  readonly fragmentation: number;
  readonly readBytesMax: number;
  readonly duplication: number;
  find(nameOrAddress: string): SimHost | null;
  closeAllOf(process: SimProcess, host: SimHost): void;
  powerOff(host: SimHost): void;
}

/** One end of a TCP connection, as the kernel sees it. */
export interface TcpSocket {
  readonly host: SimHost;
  readonly process: SimProcess;
  readonly isClosed: boolean;
  arrived(content: Uint8Array | 'end'): void;
  drained(): void;
  reset(): void;
  destroy(): void;
  vanish(): void;
}
