import type { Reader } from '../../base/reader.ts';
import type { Clock } from '../../io/clock.ts';
import type { Peer } from '../../io/network.ts';
import { LEVEL_SUPPORTED } from '../../state/ensemble.ts';
import { dial } from '../transport/dial.ts';
import { FrameType } from '../transport/frames.ts';
import { type Hello, Purpose, takeId } from '../transport/hello.ts';
import type { PeerIo, PeerListener } from '../transport/listener.ts';

const PROBE_TIMEOUT_MS = 2_000;

export interface Prober {
  readonly peerIo: PeerIo;
  readonly listener: PeerListener;
  readonly serverId: number;
  readonly identity: Uint8Array;
}

/** `identity:16 level:i32 hasCluster:bool [clusterId:16]` */
export interface ProbeReply {
  readonly identity: Uint8Array;
  readonly level: number;
  /** Null if the data directory is empty. */
  readonly clusterId: Uint8Array | null;
}

/** `onLeader` is called if the probe comes from the leader of an ensemble. */
export function serveProbes(
  self: Prober,
  clusterId: Uint8Array | null,
  onLeader?: (hello: Hello) => void,
): void {
  self.listener.serve(Purpose.probe, (hello, frames) => {
    if (hello.clusterId !== null) onLeader?.(hello);
    const writer = frames.begin(FrameType.probeReply);
    writer.raw(self.identity);
    writer.i32(self.peerIo.level ?? LEVEL_SUPPORTED);
    writer.bool(clusterId !== null);
    if (clusterId !== null) writer.raw(clusterId);
    frames.end();
    return null;
  });
}

/** Asks which replicas run under a server id at the given addresses. */
export class Probes {
  private readonly self: Prober;
  private readonly clock: Clock;
  private readonly clusterId: Uint8Array | null;
  private readonly inFlight = new Set<() => void>();

  /** Only a leader passes its `clusterId`. */
  constructor(self: Prober, clock: Clock, clusterId: Uint8Array | null = null) {
    this.clusterId = clusterId;
    this.self = self;
    this.clock = clock;
  }

  async ask(serverId: number, addresses: readonly Peer[]): Promise<ProbeReply[]> {
    const replies = await Promise.all(addresses.map((address) => this.askAt(serverId, address)));
    return replies.filter((reply) => reply !== null);
  }

  stop(): void {
    for (const finish of this.inFlight) finish();
  }

  private askAt(toServerId: number, address: Peer): Promise<ProbeReply | null> {
    const { peerIo, serverId, identity } = this.self;
    const hello = {
      purpose: Purpose.probe,
      clusterId: this.clusterId,
      serverId,
      identity,
      toServerId,
      line: '',
    };
    return new Promise((resolve) => {
      const finish = (): void => {
        if (!this.inFlight.delete(finish)) return;
        cancelTimeout();
        close();
        resolve(null);
      };
      const onFrame = (type: number, payload: Reader): void => {
        if (type === FrameType.probeReply) resolve(decodeReply(payload));
      };
      const cancelTimeout = this.clock.after(PROBE_TIMEOUT_MS, finish);
      const close = dial(
        peerIo,
        this.clock,
        address,
        hello,
        () => ({ onFrame, onClose: finish }),
        finish,
        false,
      );
      this.inFlight.add(finish);
    });
  }
}

function decodeReply(reader: Reader): ProbeReply {
  return {
    identity: takeId(reader),
    level: reader.i32(),
    clusterId: reader.bool() ? takeId(reader) : null,
  };
}
