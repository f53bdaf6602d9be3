import type { Ballot } from '../../../core/paxos/ballot.ts';
import type { PaxosStatus } from '../../../core/paxos/status.ts';
import type { PeerPort } from '../peer-port.ts';
import {
  DIGEST_EVERY_SLOTS,
  DIGESTS_MAX,
  DigestVotes,
  type StateDigest,
  sameDigest,
} from './digest-votes.ts';

const FAULTY = 'the cause is faulty memory, disk corruption or a bug in Quoll';
const ROLLED_BACK =
  'its peers were restored from an old backup, or their disks lost data after fsync';

/** This replica's state differs from the majority's, so it must stop serving. */
export class DivergedError extends Error {
  override readonly name = 'DivergedError';
  readonly slot: number;

  /** `serverId` is null for a dynamic observer. */
  constructor(serverId: number | null, slot: number, reason: string = FAULTY) {
    const isMember = serverId !== null;
    const replace = isMember
      ? `. With quoll.autoReplace=false, it then exits: run "quoll replace ${serverId}", and start it again`
      : '';
    super(
      `the state of ${isMember ? `server ${serverId}` : 'this observer'} after slot ${slot} has ` +
        `diverged from the majority: ${reason}. It must ` +
        'not serve clients. Keep a copy of its data directory for diagnosis, check the ' +
        `machine, move the directory quoll out of dataDir and dataLogDir, ` +
        `and restart this server${replace}`,
    );
    this.slot = slot;
  }
}

export interface DigestCheckOptions {
  readonly serverId: number;
  readonly isDynamic: boolean;
  readonly state: { readonly digestHigh: number; readonly digestLow: number };
  readonly paxos: Pick<PaxosStatus, 'isAlone' | 'configuration'>;
  readonly peers: () => Pick<PeerPort, 'sendDigests' | 'sendDigestMismatch'>;
  readonly onFatal: (error: Error) => void;
  /** Digests differ at `slot` and none has a majority. Called with null when that is resolved. */
  readonly onDispute: (slot: number | null) => void;
}

/**
 * Sends this replica's state digests to the leader. On the leader, compares those of all replicas.
 */
export class DigestCheck {
  private readonly options: DigestCheckOptions;
  /** This replica's digests, oldest first. */
  readonly own: StateDigest[] = [];
  /** Receive each new digest, in addition to the leader. */
  readonly listeners: Set<(digest: StateDigest) => void> = new Set();
  /** Mismatches and disputes. The leader counts them, because a replica that differs stops. */
  mismatchCount = 0;
  private readonly votes = new DigestVotes();
  private leaderId: number | null = null;
  private ballot: Ballot | null = null;
  private disputedSlot: number | null = null;

  constructor(options: DigestCheckOptions) {
    this.options = options;
  }

  /** No digest has a majority, so further writes would be applied to different states. */
  get isDisputed(): boolean {
    return this.disputedSlot !== null;
  }

  get compared(): number {
    return this.votes.compared;
  }

  /** For monitoring: 48 bits of the newest digest, which a float holds exactly. Zeros if none. */
  get newest(): { readonly slot: number; readonly value: number } {
    const { slot = 0, high = 0, low = 0 } = this.own.at(-1) ?? {};
    return { slot, value: (high & 0xffff) * 2 ** 32 + (low >>> 0) };
  }

  /** Called after a slot is applied. Digests are expensive, so only some slots get one. */
  applied(slot: number): void {
    const { state, paxos } = this.options;
    if (slot % DIGEST_EVERY_SLOTS !== 0) return;
    if (paxos.isAlone && this.listeners.size === 0) return;
    // Signed, to equal the values decoded from peers' frames.
    const digest = { slot, high: state.digestHigh | 0, low: state.digestLow | 0 };
    this.own.push(digest);
    if (this.own.length > DIGESTS_MAX) this.own.shift();
    this.sendToLeader([digest]);
    for (const listener of this.listeners) listener(digest);
  }

  /** Called for a new leader or a new connection to it. Resends all retained digests. */
  leaderIs(leaderId: number | null, ballot: Ballot): void {
    this.leaderId = leaderId;
    this.ballot = ballot;
    this.votes.clear();
    this.disputedSlot = null;
    this.sendToLeader(this.own);
  }

  /** Only called on the leader. */
  onDigests(from: number, digests: readonly StateDigest[]): void {
    for (const digest of digests) this.votes.note(from, digest);
    this.judge();
  }

  /** The leader reports the majority's digest. Stops the server if its own digest differs. */
  onDigestMismatch(digest: StateDigest): void {
    const own = this.own.find(({ slot }) => slot === digest.slot);
    if (own === undefined || sameDigest(own, digest)) return;
    this.fail(digest.slot, FAULTY);
  }

  /** The local log ends with an entry that the majority lacks, so it cannot be continued. */
  onOtherLog(slot: number): void {
    this.fail(slot, ROLLED_BACK);
  }

  private fail(slot: number, reason: string): void {
    const { serverId, isDynamic, onFatal } = this.options;
    onFatal(new DivergedError(isDynamic ? null : serverId, slot, reason));
  }

  private sendToLeader(digests: readonly StateDigest[]): void {
    const { serverId, peers } = this.options;
    const { leaderId, ballot } = this;
    if (leaderId === null || ballot === null || digests.length === 0) return;
    if (leaderId === serverId) this.onDigests(serverId, digests);
    else peers().sendDigests(leaderId, ballot, digests);
  }

  private judge(): void {
    const { serverId, peers, paxos } = this.options;
    const { ballot } = this;
    if (ballot === null) return;
    const voters = paxos.configuration.quorums.voters.map(({ id }) => id);
    const { mismatches, disputedSlot } = this.votes.judge(voters);
    this.mismatchCount += mismatches.length;
    for (const { id, digest } of mismatches) {
      if (id === serverId) this.onDigestMismatch(digest);
      else peers().sendDigestMismatch(id, ballot, digest);
    }
    this.setDisputed(disputedSlot);
  }

  private setDisputed(slot: number | null): void {
    if (slot === this.disputedSlot) return;
    this.disputedSlot = slot;
    if (slot !== null) this.mismatchCount++;
    this.options.onDispute(slot);
  }
}
