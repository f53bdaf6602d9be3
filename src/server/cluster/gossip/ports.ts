import { hasSystemCode } from '../../../common/base/error-of.ts';
import type { Ciphers } from '../../../common/io/ciphers.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { DatagramSocket, Datagrams } from '../../../common/io/datagrams.ts';
import type { Peer } from '../../../common/io/network.ts';
import type { Secrets } from '../../../common/io/secrets.ts';
import type { Frame } from '../../../core/gossip/codec.ts';
import type { MemberId } from '../../../core/gossip/member.ts';
import type { PeerIo } from '../transport/listener.ts';
import { GossipEncryption } from './encryption.ts';
import { GossipFrameCodec } from './frames.ts';
import { GossipStreams } from './streams.ts';

/** How many ephemeral ports to try. */
const PORT_ATTEMPTS = 8;

export interface PortsOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly datagrams: Datagrams;
  readonly secrets: Secrets;
  /** Null where there is no encryption. */
  readonly ciphers: Ciphers | null;
  readonly id: MemberId;
  readonly clusterId: Uint8Array;
  /** The address to listen on for packets and streams; undefined for all addresses. */
  readonly host: string | undefined;
  /** The port to listen on; 0 picks a free one. */
  readonly port: number;
  readonly keys: () => readonly Uint8Array[];
}

interface Receiver {
  onPacket(bytes: Uint8Array, from: Peer): void;
  onFrame(frame: Frame): void;
  onReceiving(): void;
  keptAddresses(): readonly string[];
}

export interface GossipPorts {
  readonly incarnation: number;
  readonly encryption: GossipEncryption;
  readonly frames: GossipFrameCodec;
  readonly streams: GossipStreams;
  readonly socket: DatagramSocket;
  /** What arrives before this call is dropped. */
  bind(receiver: Receiver): void;
  close(): Promise<unknown>;
}

/** Opens one port for both packets and streams. Leaves nothing open if it fails. */
export async function openPorts(options: PortsOptions, incarnation: number): Promise<GossipPorts> {
  const { io, clock, datagrams, secrets, ciphers, id, clusterId, host, port } = options;
  const { checksums } = io;
  let receiver: Receiver | undefined;
  const encryption = new GossipEncryption({ ciphers, checksums, secrets, incarnation });
  encryption.setKeys(options.keys());
  const frames = new GossipFrameCodec({ id, clusterId, checksums, encryption });
  const streams = new GossipStreams({
    io,
    clock,
    secrets,
    frames,
    receive: (frame) => receiver?.onFrame(frame),
    keptAddresses: () => receiver?.keptAddresses() ?? [],
    onReceiving: () => receiver?.onReceiving(),
  });
  const bind = (bound: Receiver): void => {
    receiver = bound;
  };
  for (let attempt = 1; ; attempt++) {
    const socket = await datagrams.open({ host, port }, (...args) => receiver?.onPacket(...args));
    try {
      await streams.open(host, socket.port);
      const close = () => Promise.all([socket.close(), streams.close()]);
      return { incarnation, encryption, frames, streams, socket, bind, close };
    } catch (error) {
      await socket.close();
      // A free UDP port may be in use for TCP.
      const isTaken = port === 0 && hasSystemCode(error, 'EADDRINUSE');
      if (!isTaken || attempt === PORT_ATTEMPTS) throw error;
    }
  }
}
