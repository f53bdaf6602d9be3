import type { Clock } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import type { State } from '../../../core/state/state.ts';
import type { Timeouts } from '../../config/timeouts.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Storage } from '../../storage/storage.ts';
import type { PeerNotes } from '../admission/peer-notes.ts';
import type { AdmissionStatus } from '../admission/status.ts';
import { NEVER_USED } from '../admission/used-addresses.ts';
import type { ObserverWrite } from '../observers/observers.ts';
import type { StartOver } from '../start-over.ts';
import type { StartWaitState } from '../start-wait.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { positionOf, type ReplicaPosition } from './position.ts';
import type { LineageDetails, LineageSummary, LiveStatus } from './summary.ts';

/** What lineage needs of `MemberPeering`, which describes these members. */
export interface LineagePeering {
  readonly admissionStatus: AdmissionStatus;
  readonly knownAddresses: readonly string[];
  readonly hasQuorum: boolean;
  readonly startWaitState: StartWaitState | null;
  readonly observers: { readonly laterWrites: readonly ObserverWrite[] };
  isMember(serverId: number): boolean;
  others(): readonly PeerAddress[];
  configuredOthers(): readonly PeerAddress[];
  conflictsAt(serverId: number, address: Peer): Promise<boolean | null>;
}

/** What lineage needs of a running replica instance. */
export interface LineageInstance {
  readonly replica: Replica;
  readonly storage: Storage;
  /** Null on a standalone server. */
  readonly peering: LineagePeering | null;
  readonly startOver: StartOver;
  /** Voters may have been added since slot 1, which rescued data lacks. */
  readonly mayHaveGrown?: boolean;
}

export type Memory = Pick<PeerNotes, 'used' | 'openings'>;

type Description = Pick<LineageSummary, 'hasLeader' | 'isCorrupt' | 'position'> &
  Omit<LineageDetails, 'isAtHome' | 'rank'> &
  Pick<LiveStatus, 'leaderlessMs'>;

/** Describes this server's log and service, before and while its replica runs. */
export class LocalHistoryReporter {
  instance: LineageInstance | null = null;
  /** The recovered state, until the first instance runs. */
  state: State | null = null;
  memory: Memory = { used: NEVER_USED, openings: [] };
  private readonly clock: Clock;
  private readonly quorumLostMs: number;
  /** When this server last had a leader. */
  leaderMs: number = Number.NEGATIVE_INFINITY;
  private wasLed = false;
  /** Cached, because a peer's question is answered at once, and reading the log takes time. */
  private position: ReplicaPosition | null = null;

  constructor(clock: Clock, { quorumLostMs }: Timeouts) {
    this.clock = clock;
    this.quorumLostMs = quorumLostMs;
  }

  recovered(state: State, memory: Memory): void {
    this.state = state;
    this.memory = memory;
  }

  attach(instance: LineageInstance): void {
    this.instance = instance;
    this.state = null;
  }

  detach(): void {
    this.noteLeader();
    this.instance = null;
  }

  /** Call it regularly, and before the instance ends. */
  noteLeader(): void {
    const { isLed, instance } = this;
    const nowMs = this.clock.monotonicMs();
    if (isLed) this.leaderMs = nowMs;
    // The last call may be seconds old.
    else if (this.wasLed && instance !== null)
      this.leaderMs = Math.max(this.leaderMs, instance.replica.stats.lookingSinceMs ?? nowMs);
    this.wasLed = isLed;
  }

  describe(): Description {
    const { instance, position } = this;
    this.noteLeader();
    const leaderlessMs = this.isLed ? 0 : this.clock.monotonicMs() - this.leaderMs;
    const hasLeader = leaderlessMs < this.quorumLostMs;
    const paxos = instance?.replica.paxos;
    const state = instance?.replica.state ?? this.state;
    return {
      hasLeader,
      leaderlessMs,
      isCorrupt: paxos !== undefined && (paxos.status.isCorrupt || paxos.status.isRolledBack),
      position: hasLeader || instance === null ? null : position,
      used: this.memory.used,
      hasQuorum: hasLeader || this.reachesQuorum,
      zxid: state?.zxid ?? 0,
      timeMs: state?.timeMs ?? 0,
      znodes: state?.tree.count ?? 0,
    };
  }

  private get isLed(): boolean {
    if (this.instance === null) return false;
    const { replica, peering } = this.instance;
    return replica.hasLeader || peering?.startWaitState === 'hears-leader';
  }

  /** A standalone server is its own quorum, and so is rescued data that waits for its peers. */
  private get reachesQuorum(): boolean {
    if (this.instance === null) return this.state?.membership === null;
    return this.instance.peering?.hasQuorum ?? true;
  }

  async refreshPosition(): Promise<ReplicaPosition | null> {
    if (this.instance === null) return null;
    const { replica, storage } = this.instance;
    const { isCorrupt, configuration, accepted } = replica.paxos.status;
    // A log that is corrupt or incomplete may end before the configuration that the server knows.
    this.position = await (isCorrupt
      ? positionOf(storage, replica.state.membership?.number ?? 1, null)
      : positionOf(storage, configuration.id, accepted));
    return this.position;
  }
}
