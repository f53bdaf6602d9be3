import type { Anchor } from '../../common/base/anchor.ts';
import type { BroadcastEntry } from './entry.ts';
import type { MemberId, Meta } from './member.ts';

/**
 * Timing and fanout, in ticks. All members must use the same values and tick length, because
 * tombstone ages are sent in ticks. The defaults assume ticks of 50 ms.
 */
export interface GossipTuning {
  /** The probe period. A shorter one detects failures sooner and costs more messages. */
  readonly probeTicks: number;
  /** The wait for an ack before indirect probes are requested; well above a round trip. */
  readonly probeTimeoutTicks: number;
  /** The number of indirect probes. Three keep false suspicions from packet loss below 0.1 %. */
  readonly indirectProbes: number;
  /** The interval of dedicated rumour packets. Rumours are also piggybacked on probes. */
  readonly rumourTicks: number;
  readonly rumourFanout: number;
  /** Each member sends a new rumour this many times log10 of the member count. */
  readonly retransmitFactor: number;
  /** The minimum suspicion timeout, in probe periods times log10 of the member count. */
  readonly suspicionFactor: number;
  /** The timeout of an unconfirmed suspicion, as a multiple of the minimum. */
  readonly suspicionMaxFactor: number;
  /** The independent confirmations that reduce the timeout to the minimum. */
  readonly suspicionConfirmations: number;
  /** The highest health score. Probe periods and timeouts are multiplied by the score plus one. */
  readonly healthMax: number;
  /** The interval of state exchanges in a small cluster. It grows with the member count. */
  readonly exchangeTicks: number;
  /** The retry interval while a member is joining. */
  readonly joinTicks: number;
  /** How long tombstones are kept. A member that stalls for longer must rejoin. */
  readonly tombstoneTicks: number;
  /** The minimum interval of load and progress updates. It grows with the member count. */
  readonly metaTicks: number;
  /** The target and the maximum number of neighbours. */
  readonly degree: number;
  readonly degreeMax: number;
  /** One link is replaced this often, so that the links cannot stay split into two networks. */
  readonly refreshTicks: number;
  /** A neighbour that is silent for this long is dropped. */
  readonly silentTicks: number;
  /** The minimum interval between announcements to one neighbour. */
  readonly haveTicks: number;
  /** The interval of announcements without new entries, which keep the link alive. */
  readonly digestTicks: number;
  /** How long an announced entry may be missing before it is requested. */
  readonly graftTicks: number;
  /** The timeout of that request. */
  readonly wantTicks: number;
  /** A neighbour is preferred to the one that feeds if it is this many hops nearer to a root. */
  readonly optimiseRounds: number;
  /** Enables Lifeguard. It is disabled only to measure its effect. */
  readonly lifeguard: boolean;
}

export const GOSSIP_TUNING: GossipTuning = {
  probeTicks: 20,
  probeTimeoutTicks: 10,
  indirectProbes: 3,
  rumourTicks: 4,
  rumourFanout: 3,
  retransmitFactor: 4,
  suspicionFactor: 4,
  suspicionMaxFactor: 6,
  suspicionConfirmations: 3,
  healthMax: 8,
  exchangeTicks: 600,
  joinTicks: 20,
  tombstoneTicks: 12_000,
  metaTicks: 100,
  degree: 5,
  degreeMax: 8,
  refreshTicks: 200,
  silentTicks: 80,
  haveTicks: 2,
  digestTicks: 20,
  graftTicks: 5,
  wantTicks: 4,
  optimiseRounds: 2,
  lifeguard: true,
};

export interface GossipOptions {
  readonly id: MemberId;
  /** Higher than any that this id has used: stored on disk, or taken from a monotonic source. */
  readonly incarnation: number;
  readonly meta: Meta;
  /** The last entry of the replica's log. */
  readonly anchor: Anchor;
  /** Recomputes an entry's hash over its predecessor's, its slot and its body. */
  readonly hasValidHash: (entry: BroadcastEntry) => boolean;
  /** Whether entries may be sent to this address. Default: to all. */
  readonly mayRead?: ((address: string) => boolean) | undefined;
  /** From 0 up to, but not including, 1. */
  readonly random: () => number;
  /** Probes count from here. Default: 0. */
  readonly probeBase?: number | undefined;
  readonly tuning?: Partial<GossipTuning>;
}
