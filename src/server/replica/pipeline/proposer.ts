import { BATCH_BYTES_MAX } from '../../../common/base/limits.ts';
import { Writer } from '../../../common/base/writer.ts';
import type { Clock } from '../../../common/io/clock.ts';
import { EntryKind } from '../../../core/paxos/entry.ts';
import type { Paxos } from '../../../core/paxos/paxos.ts';
import { COMMAND_HEADER_BYTES, CommandHeader, CommandKind } from '../../../core/state/command.ts';
import { LEVEL_WRITTEN_MIN } from '../../../core/state/ensemble.ts';
import { OpenEpoch } from '../../../core/state/ensemble-commands.ts';
import { Identities } from '../../../core/state/identities.ts';
import type { State } from '../../../core/state/state.ts';
import { awaitsFollowers, type IdentityOf, proposalFor } from '../reconfiguration.ts';
import type { ReplicaStats } from '../stats.ts';
import { FULL_BATCH_BYTES } from './batch-builder.ts';
import type { GroupCommit } from './group-commit.ts';
import type { ProposalQueue } from './proposal-queue.ts';

/**
 * The number of undecided slots at which a batch waits until it is full. Larger batches are cheaper
 * than more batches, since each costs every replica a synced write and several messages.
 */
const SLOTS_UNDECIDED_MAX = 2;
/**
 * Up to this many, one more batch is proposed at each tick. On a slow link, a write would otherwise
 * wait for the round trip of earlier ones before its own begins.
 */
const SLOTS_UNDECIDED_AT_TICK_MAX = 64;
/** Full batches are proposed ahead of a busy disk up to this size, and share its next write. */
const UNWRITTEN_BYTES_MAX = 4_194_304;
/** With one batch per turn, readers that make the turns long would starve large writes. */
const BACKLOG_BYTES_PER_MS = 16_384;
/** With SHA instructions, hashing a shorter batch takes less time than setting up its GMAC. */
export const TAGGED_BYTES_MIN = 8_192;
/** Beside an append of this duration, hashing a whole batch takes no noticeable time. */
const SLOW_APPEND_MS = 100;

/** A batch whose buffer Paxos may still refer to. */
interface Proposed {
  readonly slot: number;
  readonly batch: Writer;
}

export interface ProposerOptions {
  readonly serverId: number;
  readonly state: State;
  readonly paxos: Paxos;
  readonly clock: Clock;
  readonly proposals: ProposalQueue;
  readonly stats: ReplicaStats;
  readonly identityOf: IdentityOf;
  /** How long a new leader lets a reconfig wait for followers. */
  readonly reconfigSyncMs: number;
  readonly taggedBytesMin?: number | undefined;
  readonly groupCommit?: GroupCommit;
}

/** Decides what the leader proposes, and when. */
export class Proposer {
  private readonly options: ProposerOptions;
  /** The proposed batches whose buffers are still in use, oldest first. */
  private proposed: Proposed[] = [];
  /** When the last call of `propose` left full batches for the next turn. */
  private backlogSinceMs: number | null = null;
  /** Commands have been waiting at a tick since the last batch. */
  private isOverdue = false;

  constructor(options: ProposerOptions) {
    this.options = options;
  }

  /**
   * True if something was proposed. While the disk is busy with `unwrittenBytes`, the next batch
   * collects commands until it is full. While the replica runs ahead of a stalled disk, the
   * followers set the pace instead: a batch follows as soon as they have decided the last one.
   */
  propose(diskIsIdle: boolean, unwrittenBytes = 0): boolean {
    const { paxos, clock, groupCommit } = this.options;
    const waitedMs = this.backlogSinceMs === null ? 0 : clock.monotonicMs() - this.backlogSinceMs;
    this.backlogSinceMs = null;
    if (paxos.status.wantsOpening) {
      paxos.propose(EntryKind.opening, openingBody(clock.wallMs(), !paxos.status.isAlone));
      return true;
    }
    const undecided = paxos.status.lastSlot - paxos.status.decidedSlot;
    const skipsDisk = !diskIsIdle && undecided === 0 && paxos.status.runsAhead;
    const room = UNWRITTEN_BYTES_MAX - (skipsDisk ? 0 : unwrittenBytes);
    if (!paxos.status.isOpen || room <= 0) return false;
    const undecidedMax = this.isOverdue ? SLOTS_UNDECIDED_AT_TICK_MAX : SLOTS_UNDECIDED_MAX;
    const isAhead = !(diskIsIdle || skipsDisk) || undecided >= undecidedMax;
    if (isAhead && !this.hasFullBatch) return false;
    if (groupCommit?.shouldWait() === true) return false;
    let bytes = this.proposeBatch();
    // The next configuration starts with a write to this disk, so a reconfig cannot skip it.
    if (bytes === 0) return !skipsDisk && this.proposeReconfig();
    groupCommit?.noteProposal();
    let budget = Math.min(waitedMs * BACKLOG_BYTES_PER_MS, BATCH_BYTES_MAX, room) - bytes;
    while (bytes > 0 && budget > 0 && this.hasFullBatch) {
      bytes = this.proposeBatch();
      budget -= bytes;
    }
    if (this.hasFullBatch) this.backlogSinceMs = clock.monotonicMs();
    return true;
  }

  /** True if `propose` should be called, because a batch has waited long enough for decisions. */
  tick(): boolean {
    if (this.isOverdue || this.options.proposals.pendingBytes === 0) return false;
    this.isOverdue = true;
    return true;
  }

  /** Returns the size of the batch, or 0 if there is none. */
  private proposeBatch(): number {
    const { paxos, proposals, stats, taggedBytesMin = this.taggedBytesMin } = this.options;
    const batch = proposals.take();
    if (batch === null) return 0;
    this.isOverdue = false;
    stats.noteProposal(batch);
    const isTagged = batch.at >= taggedBytesMin;
    const slot = paxos.propose(isTagged ? EntryKind.taggedBatch : EntryKind.batch, batch.written());
    this.proposed.push({ slot, batch });
    return batch.at;
  }

  /**
   * A server's first tagged batch costs it a second fsync, for the segment's format. Small writes
   * that have collected behind a slow fsync must not cause that just when it takes longest.
   */
  private get taggedBytesMin(): number {
    const isSlow = (this.options.groupCommit?.lastAppendMs ?? 0) >= SLOW_APPEND_MS;
    return isSlow ? FULL_BATCH_BYTES : TAGGED_BYTES_MIN;
  }

  get hasFullBatch(): boolean {
    return this.options.proposals.pendingBytes >= FULL_BATCH_BYTES;
  }

  /** Reuses the buffers of batches that are applied and that Paxos no longer refers to. */
  release(appliedSlot: number): void {
    const { paxos, proposals } = this.options;
    const upTo = Math.min(appliedSlot, paxos.status.releasedSlot);
    while (this.proposed.length > 0 && (this.proposed[0] as Proposed).slot <= upTo) {
      proposals.release((this.proposed.shift() as Proposed).batch);
    }
  }

  /**
   * Gives up the buffers without reusing them, because Paxos may still refer to undecided entries.
   */
  forget(): void {
    this.proposed = [];
  }

  /**
   * Proposes a reconfig in its own slot, once all earlier slots are applied. The leader must know
   * its outcome in advance, because the new voters decide the following slot.
   */
  private proposeReconfig(): boolean {
    const { paxos, proposals, state, serverId, identityOf, clock, stats } = this.options;
    const { pendingReconfig } = proposals;
    if (pendingReconfig === null || state.slot < paxos.status.lastSlot) return false;
    const isNewLeader = clock.monotonicMs() - stats.ledSinceMs < this.options.reconfigSyncMs;
    if (isNewLeader && awaitsFollowers(pendingReconfig.bytes, state, paxos.status, serverId))
      return false;
    const proposal = proposalFor(pendingReconfig.bytes, state, paxos.status, serverId, identityOf);
    paxos.propose(proposal.kind, proposal.body);
    stats.proposalBytes.record(proposal.body.length);
    proposals.resume();
    return true;
  }
}

/** What a new leader proposes before anything else: a batch of one command. */
export function openingBody(wallMs: number, opensEpoch: boolean): Uint8Array {
  const header = new CommandHeader();
  header.kind = CommandKind.openEpoch;
  header.timeMs = wallMs;
  const writer = new Writer(COMMAND_HEADER_BYTES + 16);
  writer.i32(0);
  header.encode(writer, Identities.none.encoded);
  writer.i32(opensEpoch ? OpenEpoch.opensEpoch : 0);
  writer.i32(LEVEL_WRITTEN_MIN);
  writer.patchI32(0, writer.at - 4);
  return writer.written();
}
