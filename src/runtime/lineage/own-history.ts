import type { Ancestor } from '../../cluster/lineage/ancestor.ts';
import { hasLaterWrites } from '../../cluster/lineage/later-writes.ts';
import type { LineageNote } from '../../cluster/lineage/note.ts';
import { type Position, positionOf } from '../../cluster/lineage/position.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import type { Clock } from '../../io/clock.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Storage } from '../../storage/storage.ts';
import type { StartOver } from '../startup/start-over.ts';

/** An election takes less, so a server that has been without a leader for longer lacks a quorum. */
const ELECTION_MS_MAX = 3_000;

/** What lineage needs of a running replica instance. */
export interface LineageInstance {
  readonly replica: Replica;
  readonly storage: Storage;
  /** The members that this server may dial. */
  readonly others: () => readonly PeerAddress[];
  /** The same, only at addresses from the files and the log. Another address may be a copy's. */
  readonly configuredOthers: () => readonly PeerAddress[];
  readonly isConnected: (serverId: number) => boolean;
  readonly hasHadClients: () => boolean;
  readonly startOver: StartOver;
}

type Description = Pick<LineageNote, 'hasLeader' | 'hasHadClients' | 'isDamaged' | 'position'>;

/** Describes this server's log and service, across the replica instances of one role. */
export class OwnHistory {
  instance: LineageInstance | null = null;
  private readonly clock: Clock;
  private leaderMs = Number.NEGATIVE_INFINITY;
  private hasHadClients = false;
  /** Cached, because a peer's question is answered at once, and reading the log takes time. */
  private position: Position | null = null;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  describe(): Description {
    const { instance, position } = this;
    const nowMs = this.clock.monotonicMs();
    if (instance?.replica.hasLeader === true) this.leaderMs = nowMs;
    if (instance !== null)
      this.hasHadClients ||= instance.hasHadClients() || instance.replica.relay.hasHadClients;
    const hasLeader = nowMs - this.leaderMs < ELECTION_MS_MAX;
    const paxos = instance?.replica.paxos;
    return {
      hasLeader,
      hasHadClients: this.hasHadClients,
      isDamaged: paxos !== undefined && (paxos.isDamaged || paxos.isRolledBack),
      position: hasLeader || instance === null ? null : position,
    };
  }

  async refreshPosition(): Promise<Position | null> {
    if (this.instance === null) return null;
    const { replica, storage } = this.instance;
    const { isDamaged, configuration, accepted } = replica.paxos;
    // A log that is corrupt or incomplete may end before the configuration that the server knows.
    this.position = await (isDamaged
      ? positionOf(storage, replica.state.membership?.number ?? 1, null)
      : positionOf(storage, configuration.id, accepted));
    return this.position;
  }

  async hasLaterWrites({ storage }: LineageInstance, ancestor: Ancestor): Promise<boolean> {
    return hasLaterWrites(storage, await this.refreshPosition(), ancestor);
  }
}
