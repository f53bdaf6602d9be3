import type { Clock } from '../../../common/io/clock.ts';
import { NO_SERVER } from '../../../common/protocol/server-id.ts';
import { sameBallot } from '../../../core/paxos/ballot.ts';
import type { Snapshotter } from '../../replica/snapshotter.ts';
import type { AdmittedMember, MemberAdmission } from '../admission/member-admission.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { peerAddresses } from '../voters.ts';
import { Fetcher } from './fetcher.ts';
import type { LogPinClient } from './log-pin-client.ts';
import { CatchUpReceiver, type ReceiverOptions } from './receiver.ts';

const ANY_PEER = NO_SERVER;
/** Voters that have not decided a write within this time are taken to need one more. */
const UNDECIDED_MS_MAX = 3_000;

interface MemberCatchUpOptions extends ReceiverOptions {
  readonly io: { readonly clock: Clock };
  readonly role: AdmittedMember & { readonly line: string; readonly logPin: LogPinClient };
  readonly prefersSnapshot: () => boolean;
  readonly snapshotter: Pick<Snapshotter, 'precedence'>;
}

/** What a member knows of its peers. `KnownPeers` describes these members. */
interface Sources {
  readonly admission: MemberAdmission;
  readonly learners: ReadonlyMap<number, PeerAddress>;
  readonly hasCurrentMembership: boolean;
  members(): readonly PeerAddress[];
  others(): PeerAddress[];
  configuredOthers(): PeerAddress[];
  isConnected(serverId: number): boolean;
  canElect(withSelf?: boolean): boolean;
}

/** Decides when a member fetches, and from which peers. */
export class MemberCatchUp {
  readonly target: CatchUpReceiver;
  readonly fetcher: Fetcher;
  private readonly options: MemberCatchUpOptions;
  private readonly known: Sources;
  private checksWithoutSync = 0;
  /** Where a peer's log ended at that time. */
  private seen = { slot: 0, atMs: 0 };

  constructor(options: MemberCatchUpOptions, known: Sources) {
    this.options = options;
    this.known = known;
    const { admission } = known;
    const { role, io, storage } = options;
    const { peerIo, identity, process, line } = role;
    const { serverId } = role.config;
    const { clusterId } = storage.identity;
    this.target = new CatchUpReceiver(options, role.peerNotes);
    this.fetcher = new Fetcher({
      io: peerIo,
      clock: io.clock,
      hello: { clusterId, serverId, identity, line, process },
      replica: {
        prefersSnapshot: options.prefersSnapshot,
        keepsUndoHistory: () => this.target.keepsUndoHistory,
        ownSnapshots: options.snapshotter.precedence,
      },
      quorum: {
        isUrgent: () => this.isNeededForQuorum(),
        isNeededForWrites: () => this.isNeededForQuorum() || this.isWriteOverdue(),
        isConnectedTo: (id) => known.isConnected(id),
      },
      pin: role.logPin,
      peers: () => this.allowedSources(),
      addresses: () => admission.addressBook.known,
      conflicts: (from, address, theirs) => admission.conflicts(from, address, theirs),
      onRefused: null,
      target: this.target,
    });
  }

  /**
   * Fetches from the peers in turn while no election brings this server up to date. It may lack the
   * log that names the current members, or have a conflicting history, which a fetch reveals.
   */
  fetchIfStuck(): void {
    const { paxos, hasLeader } = this.options.replica;
    const isFollowing = hasLeader && sameBallot(paxos.status.accepted, paxos.status.ballot);
    this.checksWithoutSync = isFollowing ? 0 : this.checksWithoutSync + 1;
    const isStranded = !hasLeader && this.lacksQuorum();
    if (isStranded || this.checksWithoutSync > 1)
      this.fetcher.start(paxos.status.leaderId ?? ANY_PEER);
  }

  /** None while fetched entries would hide a rollback. */
  private allowedSources(): PeerAddress[] {
    if (this.known.admission.gate.isCheckingClaim) return [];
    const sources = this.fetchSources();
    const ids = sources.map(({ serverId }) => serverId);
    return this.options.role.startState.saveFor(ids) ? sources : [];
  }

  /**
   * An unlisted address may be a copy's, with another history. It is used only if the listed voters
   * cannot elect a leader, as when all of them moved or were replaced while this server was away.
   */
  private fetchSources(): PeerAddress[] {
    const { admission } = this.known;
    const ahead = admission.status.serverAhead;
    const files = peerAddresses(this.options.role.servers, null);
    const named = files.filter(({ serverId }) => serverId === ahead);
    const isStranded = this.lacksQuorum();
    const learners = [...this.known.learners.values()];
    if (isStranded) return [...named, ...this.known.others(), ...learners];
    const counted = learners.filter(({ serverId }) => admission.gate.counts(serverId));
    return [...named, ...this.known.configuredOthers(), ...counted];
  }

  private isNeededForQuorum(): boolean {
    return this.known.canElect() && !this.known.canElect(false);
  }

  /**
   * A peer has a write that stays undecided. Connected voters may be unable to vote, because
   * their disks hang or they lag too. An idle ensemble has no such write.
   */
  private isWriteOverdue(): boolean {
    const { known } = this;
    const nowMs = this.options.io.clock.monotonicMs();
    const decidedSlot = this.options.replica.paxos.status.leaderDecidedSlot;
    const slots = known
      .members()
      .filter(({ serverId }) => known.isConnected(serverId))
      .map(({ serverId }) => known.admission.gate.reportOf(serverId)?.lastSlot ?? 0);
    const slot = Math.max(0, ...slots);
    if (Math.min(slot, this.seen.slot) <= decidedSlot) this.seen = { slot, atMs: nowMs };
    return nowMs - this.seen.atMs > UNDECIDED_MS_MAX;
  }

  private lacksQuorum(): boolean {
    return !this.known.hasCurrentMembership || !this.known.canElect();
  }
}
