import type { Reader } from '../../../common/base/reader.ts';
import type { Peer } from '../../../common/io/network.ts';
import { LEVEL_SUPPORTED } from '../../../core/state/ensemble.ts';
import { decodeId } from '../../../core/state/membership.ts';
import type { PeerPoll, Topic } from '../peer-poll.ts';
import { FrameType } from '../transport/frames.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import type { PeerEndpoint } from '../transport/listener.ts';
import { putUsed, takeUsed, type UsedAddresses } from './used-addresses.ts';

/** `identity:16 level:i32 hasCluster:bool [clusterId:16] process:16 configurationId:f64 used` */
export interface ProbeReply {
  readonly identity: Uint8Array;
  readonly level: number;
  /** The id of the server's ensemble, or null if its data directory is empty. */
  readonly clusterId: Uint8Array | null;
  readonly process: Uint8Array;
  /** The configuration that it has applied; 0 if it has none. */
  readonly configurationId: number;
  readonly used: UsedAddresses;
}

export interface ProbeHooks {
  /** Called if the probe comes from the leader of an ensemble. */
  readonly onLeader: (hello: Hello) => void;
  readonly configurationId: () => number;
  readonly used: () => UsedAddresses;
}

export function serveProbes(
  self: PeerEndpoint,
  clusterId: Uint8Array | null,
  { onLeader, configurationId, used }: ProbeHooks,
): void {
  self.listener.serve(Purpose.probe, (hello, frames) => {
    if (hello.clusterId !== null) onLeader(hello);
    const writer = frames.begin(FrameType.probeReply);
    writer.raw(self.identity);
    writer.i32(LEVEL_SUPPORTED);
    writer.bool(clusterId !== null);
    if (clusterId !== null) writer.raw(clusterId);
    writer.raw(self.process);
    writer.f64(configurationId());
    putUsed(writer, used());
    frames.end();
    return null;
  });
}

/** Asks which replicas run under a server id at the given addresses. */
export type SendProbe = (serverId: number, addresses: readonly Peer[]) => Promise<ProbeReply[]>;

export function decodeProbeReply(reader: Reader): ProbeReply {
  return {
    identity: decodeId(reader),
    level: reader.i32(),
    clusterId: reader.bool() ? decodeId(reader) : null,
    process: decodeId(reader),
    configurationId: reader.f64(),
    used: takeUsed(reader),
  };
}

export const PROBE: Topic<ProbeReply> = { name: 'probe', decode: decodeProbeReply };

/** The replicas that run under a server id now. Only a leader passes its `clusterId`. */
export async function probeAt(
  poll: PeerPoll,
  serverId: number,
  addresses: readonly Peer[],
  clusterId: Uint8Array | null = null,
): Promise<ProbeReply[]> {
  const asked = addresses.map((address) => poll.askAt(PROBE, { serverId, address }, { clusterId }));
  return (await Promise.all(asked)).filter((reply) => reply !== null);
}
