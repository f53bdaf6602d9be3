import type { Anchor } from '../../common/base/anchor.ts';
import { assert } from '../../common/base/assert.ts';
import { sameBytes } from '../../common/base/bytes.ts';
import { SLOTS_RETAINED_MAX } from '../../common/base/limits.ts';
import { AdaptiveTimeouts, type AdaptiveTimeoutsOptions } from './adaptive-timeouts.ts';
import { type Ballot, compareBallots, NO_BALLOT, sameBallot } from './ballot.ts';
import {
  type Configuration,
  configurationIn,
  isVoterIn,
  peersOf,
  quorumsOf,
  segmentsOf,
} from './configuration.ts';
import { chainEntries, type Entry, type EntryChecksums, EntryKind } from './entry.ts';
import { type HardState, stateIn } from './hard-state.ts';
import { InMemoryLog } from './in-memory-log.ts';
import type { Accept, AcceptSync, Message, Promise1b } from './messages.ts';
import { emptyOutput, type PaxosOutput } from './output.ts';
import { PostRollbackBallots } from './post-rollback-ballots.ts';
import type { Quorums } from './quorum.ts';
import { unwrittenShare } from './unwritten.ts';
import { hasGoneBack, type Watermark } from './watermark.ts';

export interface PaxosOptions extends EntryChecksums {
  /** This replica's server id. */
  readonly id: number;
  /** A whole number from 0 to `below` - 1; seeds differ between replicas. */
  readonly random: (below: number) => number;
  readonly heartbeatTicks: number;
  /** A follower starts an election after 1 to 1.5 times this many ticks without a leader. */
  readonly electionTicks: number;
  /**
   * The bounds within which the timeouts adapt. Absent: the timeouts are fixed, and arriving bytes
   * count without a limit.
   */
  readonly adaptiveTimeouts?: AdaptiveTimeoutsOptions;
  /** Decided entries stay in memory for others up to this many bytes. */
  readonly retainBytes: number;
  /** Bytes of entries in one message; a larger entry goes alone. */
  readonly chunkBytes: number;
  readonly state: HardState;
  /** The last applied entry. `entries` is the log after it. */
  readonly applied: Anchor;
  readonly entries: readonly Entry[];
  /** The log lost entries that may have been acknowledged. */
  readonly isCorrupt: boolean;
  /** The log, applied or not, does not reach the stop-sign of the configuration in force. */
  readonly lacksStopSign: boolean;
  /**
   * Called when this replica has stopped leading because its links are too slow. The caller should
   * close them, or the queued messages would keep the followers from electing another leader.
   */
  readonly onStuck: () => void;
  /**
   * A non-member that sends no messages. It only learns entries; `Paxos.setLeader` sets its leader.
   */
  readonly isOutside?: boolean;
  /** It starts outside elections; see `Paxos.setBarredFromElections`. */
  readonly isBarred?: boolean;
  /** A leader's probes count from here. Default: 0. */
  readonly probeBase?: number | undefined;
  /** It waits for a tick even when the leader disconnects, so that a script decides who asks. */
  readonly asksOnlyOnTicks?: boolean;
}

/** A message that is held back until a write is durable. */
interface Reply {
  readonly afterWrite: number;
  readonly to: number;
  readonly message: Message;
}

/** A stop-sign that has come into force, and the write that persists its configuration. */
interface Switch {
  readonly slot: number;
  readonly write: number;
}

/** The end of the log as it will be once a write is durable. */
interface PendingAppend {
  readonly write: number;
  last: number;
}

/**
 * The state that the roles of one replica share: the acceptor's state including all issued writes,
 * and which of those writes are durable. A message that reports state waits for the write that
 * persists it, so memory may be ahead of the disk, but a message never is.
 */
export class PaxosState {
  readonly options: PaxosOptions;
  readonly id: number;
  readonly log: InMemoryLog;
  readonly adaptiveTimeouts: AdaptiveTimeouts;
  /** The highest ballot that this replica has promised. */
  promised: Ballot;
  /**
   * The ballot under which the log was accepted in the configuration in force. A stop-sign resets
   * it: the log up to the stop-sign is chosen, and nothing after it has been accepted.
   *
   * Example: A, B, C (1) is replaced by A, B, D (2) in slot 30. A and D choose entry 31 in 2 under
   * ballot 1. B, unaware of the stop-sign, is elected in 1 under ballot 2. Without the reset, B's
   * ballot would beat D's and entry 31 would be lost.
   */
  accepted: Ballot;
  /**
   * Whether the log is a prefix of the log of the accepted ballot's leader. False once anything but
   * that leader has changed it.
   */
  inSync = true;
  /**
   * The log lost entries that may have been accepted in the configuration in force, so elections
   * must ignore it. Entries of earlier configurations do not matter: they are chosen and learned.
   */
  isCorrupt: boolean;
  /** The log lost entries, and with them perhaps the stop-sign of the configuration in force. */
  lacksStopSign: boolean;
  /**
   * The earliest configuration whose leader can repair a rollback (`HardState.rolledBackIn`); 0 if
   * no rollback is known.
   */
  rolledBackIn: number;
  readonly freshBallots: PostRollbackBallots = new PostRollbackBallots();
  /** It neither promises nor campaigns, but still follows a leader. */
  isBarred: boolean;
  /** Peers that follow without a vote, whatever the configuration says. */
  readonly uncounted: Set<number> = new Set();
  /** The configuration in force by what is known to be chosen here, delivered or not. */
  configuration: Configuration;
  quorums: Quorums;
  /**
   * True if there is no other member. Cached, because every request reads it. Being a write quorum
   * by itself is not enough: with a write quorum of one in three, the two followers still have
   * sessions and reads that the leader must track.
   */
  isAlone: boolean;
  /** Another replica has this one's id in the configuration in force. */
  isReplaced = false;
  /** The highest round seen in any ballot. */
  roundSeen: number;
  /** The last slot that was output as decided. */
  delivered: number;
  /** The slot up to which the log is on disk. */
  durable: number;
  /** Whether chosen entries may be delivered before they are durable here; see `Paxos.runAhead`. */
  private mayRunAhead = false;
  output: PaxosOutput = emptyOutput();
  /** Called when a configuration has come into force. */
  private readonly onConfiguration: () => void;
  /** The highest slot that is known to be chosen. */
  private chosen: number;
  /** Storage has recorded a loss of entries. */
  private isLossOnDisk: boolean;
  /** The number of the last disk write that was output. */
  private writesHandedOut = 0;
  /** The number of the last disk write that has completed. */
  private writesDurable = 0;
  /** The write that persists the promise. */
  private promisedWrite = 0;
  /** The write that persists the accepted ballot. */
  private acceptedWrite = 0;
  /** The latest write that includes the hard state. */
  private stateWrite = 0;
  /** The appends that are not durable yet, each with its last slot. */
  private readonly appends: PendingAppend[] = [];
  /** The messages that must wait for a disk write before they are sent. */
  private readonly replies: Reply[] = [];
  /** Slots of stop-signs that are not in force. */
  private stopSigns: number[] = [];
  /** Stop-signs in force whose configuration is not durable yet. */
  private switches: Switch[] = [];

  constructor(options: PaxosOptions, onConfiguration: () => void) {
    this.options = options;
    this.onConfiguration = onConfiguration;
    this.id = options.id;
    this.adaptiveTimeouts = new AdaptiveTimeouts(
      options.electionTicks,
      options.heartbeatTicks,
      options.adaptiveTimeouts,
    );
    this.promised = options.state.promised;
    this.accepted = options.state.accepted;
    this.configuration = options.state.configuration;
    this.quorums = quorumsOf(options.state.configuration);
    this.isAlone = peersOf(options.state.configuration, options.id).length === 0;
    this.isLossOnDisk = options.isCorrupt;
    this.lacksStopSign = options.lacksStopSign;
    this.rolledBackIn = options.state.rolledBackIn ?? 0;
    this.isBarred = options.isBarred === true;
    this.isCorrupt = options.isCorrupt && !sameBallot(this.accepted, NO_BALLOT);
    this.roundSeen = options.state.promised.round;
    this.log = new InMemoryLog(options.applied, options.entries);
    this.delivered = this.chosen = options.applied.slot;
    this.durable = this.log.lastSlot;
    for (const entry of options.entries) this.noteStopSign(entry);
    // A stop-sign in force was chosen, even if the restart lost the decided slot.
    this.settleStopSigns();
    this.deliver();
  }

  /** The highest slot that is here and known to be chosen. */
  get decided(): number {
    return Math.min(this.chosen, this.log.lastSlot);
  }

  /** The last slot that is both delivered and on disk. */
  get stored(): number {
    return Math.min(this.delivered, this.durable);
  }

  /** The entries that wait for the disk, as a share of their limit. */
  get unwrittenShare(): number {
    const { log, durable, options } = this;
    return unwrittenShare(log.lastSlot - durable, log.bytesBehind(durable), options);
  }

  get runsAhead(): boolean {
    return this.mayRunAhead && this.unwrittenShare < 1;
  }

  runAhead(isAllowed: boolean): void {
    this.mayRunAhead = isAllowed;
    this.deliver();
  }

  get isVoter(): boolean {
    return !this.isReplaced && isVoterIn(this.configuration, this.id);
  }

  get configurationId(): number {
    return this.configuration.id;
  }

  get isRolledBack(): boolean {
    return this.rolledBackIn > 0;
  }

  /** It was rolled back, and the leader of `ballot` may have been deposed before that. */
  distrusts(ballot: Ballot): boolean {
    // Its own campaign began after the mark, which ends any earlier one.
    return this.isRolledBack && ballot.replica !== this.id && !this.freshBallots.has(ballot);
  }

  /** The log may lack entries of this or a later configuration in a way that no election covers. */
  get isLogVoid(): boolean {
    return this.isCorrupt || this.rolledBackIn > this.configurationId;
  }

  /** Null while a change of the hard state is not durable. */
  get watermark(): Watermark | null {
    if (this.writesDurable < this.stateWrite) return null;
    const { configurationId, accepted, promised } = this;
    return { configurationId, accepted, slot: this.stored, promised };
  }

  /**
   * Marks this acceptor as rolled back if `had` is less than a peer remembers; true if so. It may
   * have gone further than the peer knows, so reaching `remembered` again does not clear the mark:
   * only the log of a fresh ballot does, in `latestConfigurationId` or a later configuration.
   */
  recall(remembered: Watermark, latestConfigurationId: number, had: Watermark): boolean {
    if (!hasGoneBack(had, remembered)) return false;
    const { configurationId, promised } = this;
    if (!this.isRolledBack) this.freshBallots.clear();
    this.rolledBackIn = Math.max(this.rolledBackIn, configurationId, latestConfigurationId);
    if (compareBallots(remembered.promised, promised) > 0) this.promise(remembered.promised);
    else this.saveState();
    return true;
  }

  get extent(): Watermark {
    const { configurationId, accepted, promised } = this;
    // Storage has reported this loss, and withdraws it if an unmounted log returns.
    const slot = this.isLossOnDisk ? Number.POSITIVE_INFINITY : this.log.lastSlot;
    return { configurationId, accepted, slot, promised };
  }

  /** The stop-sign that is not known to be chosen: nothing may follow it yet. */
  get openStopSign(): number | null {
    return this.stopSigns[0] ?? null;
  }

  get isAcceptedDurable(): boolean {
    return this.writesDurable >= this.acceptedWrite;
  }

  get isPromiseDurable(): boolean {
    return this.writesDurable >= this.promisedWrite;
  }

  /** True while a write is in flight. */
  get isWriting(): boolean {
    return this.writesDurable < this.writesHandedOut;
  }

  send(to: number, message: Message): void {
    this.output.sends.push({ to, message });
  }

  /** Sends once all writes issued so far are durable. */
  sendAfterWrites(to: number, message: Message): void {
    if (!this.isWriting) this.send(to, message);
    else this.replies.push({ afterWrite: this.writesHandedOut, to, message });
  }

  noteRound(ballot: Ballot): void {
    this.roundSeen = Math.max(this.roundSeen, ballot.round);
  }

  /** Promises `ballot`. No message reports the promise before it is durable. */
  promise(ballot: Ballot): void {
    assert(compareBallots(ballot, this.promised) > 0, 'a promise that goes back');
    this.promised = ballot;
    this.noteRound(ballot);
    this.promisedWrite = this.saveState();
  }

  saveState(): number {
    return this.write({ kind: 'state', state: this.hardState() });
  }

  /** `chosen` is stored in the log records, so that a restart recovers the decided slot. */
  append(entries: readonly Entry[], chosen: number = this.chosen): void {
    if (entries.length === 0) return;
    this.push(entries);
    const write = this.write({ kind: 'append', entries, decided: this.decidedSlotToStore(chosen) });
    this.appends.push({ write, last: this.log.lastSlot });
    this.settleStopSigns();
  }

  /**
   * Accepts `ballot` and replaces the log from `fromSlot` on with `entries`, in one atomic write.
   * Otherwise, with slots 1 to 10 chosen under ballot 1 on A and B, B could take slot 5 of ballot 2
   * and drop 6 to 10, which are lost if the leader of ballot 2 then dies.
   */
  adopt(ballot: Ballot, fromSlot: number, entries: readonly Entry[], chosen: number): void {
    assert(compareBallots(ballot, this.promised) >= 0, 'a ballot below the promise was adopted');
    this.promised = this.accepted = ballot;
    this.noteRound(ballot);
    this.inSync = true;
    const clearsCorruption = this.isLossOnDisk;
    this.isLossOnDisk = this.lacksStopSign = this.isCorrupt = false;
    if (this.isRepairedBy(ballot, fromSlot, entries)) this.rolledBackIn = 0;
    this.acceptedWrite = this.replaceTail(fromSlot, entries, chosen, clearsCorruption);
    this.noteChosen(chosen);
  }

  /**
   * True if adopting this log ends a rollback. A log that ends its configuration does not: the
   * lost votes may belong to the next one, whose entries its leader need not have.
   */
  private isRepairedBy(ballot: Ballot, fromSlot: number, entries: readonly Entry[]): boolean {
    if (this.rolledBackIn !== this.configurationId || this.distrusts(ballot)) return false;
    const endsConfiguration = ({ kind, body }: Entry): boolean =>
      kind === EntryKind.configuration && configurationIn(body).id > this.configurationId;
    return (this.openStopSign ?? fromSlot) >= fromSlot && !entries.some(endsConfiguration);
  }

  /**
   * Accepts `ballot` with its leader's log: keeps the common prefix and replaces the rest
   * atomically. The part after a newly chosen stop-sign gets its own write, because acceptances
   * restart in each configuration. Returns false if the log contradicts chosen entries or continues
   * after a stop-sign that may not be chosen; its sender is then a stale leader.
   *
   * The write is not split at a stop-sign that is already in force. A new replica, or one that lost
   * its log, knows the configuration but lacks the log before it. After a crash, the part up to the
   * stop-sign, written under this ballot, would beat another replica's longer log, and the entries
   * chosen after the stop-sign would be lost.
   */
  enter(
    { ballot, configurationId }: { readonly ballot: Ballot; readonly configurationId: number },
    after: Anchor,
    entries: readonly Entry[],
    chosen: number,
  ): boolean {
    const same = this.sameUpTo(after, entries);
    const rest = entries.slice(same - after.slot);
    if (same < this.decided || !this.mayEnter(same, rest, chosen)) return false;
    this.noteChosen(Math.min(same, chosen));
    const segments = segmentsOf(rest, this.configurationId);
    for (let i = 0; i === 0 || i < segments.length || !sameBallot(this.accepted, ballot); i++) {
      // A leader elected in one configuration does not lead in the next.
      if (configurationId < this.configurationId) break;
      const segment = segments[i] ?? [];
      this.adopt(ballot, segment[0]?.slot ?? same + rest.length + 1, segment, chosen);
    }
    return true;
  }

  private mayEnter(same: number, rest: readonly Entry[], chosen: number): boolean {
    const last = same + rest.length;
    const ends = rest
      .filter(({ kind }) => kind === EntryKind.configuration)
      .map(({ slot }) => slot);
    if (this.openStopSign !== null && this.openStopSign <= same) ends.push(this.openStopSign);
    return ends.every((slot) => slot <= chosen || slot >= last);
  }

  /**
   * Stores chosen entries that follow `after`, without changing the accepted ballot. A conflicting
   * local entry can never be chosen, so it is dropped with all entries after it.
   */
  takeChosen(after: Anchor, entries: readonly Entry[]): void {
    const same = this.sameUpTo(after, entries);
    const last = after.slot + entries.length;
    this.noteChosen(same);
    for (const segment of segmentsOf(entries.slice(same - after.slot))) {
      const first = segment[0] as Entry;
      const end = segment[segment.length - 1] as Entry;
      if (first.slot > this.log.lastSlot) {
        this.append(segment, last);
      } else {
        this.inSync = false;
        this.replaceTail(first.slot, segment, last, false);
      }
      this.noteChosen(end.slot);
    }
  }

  hasEntries(after: Anchor, entries: readonly Entry[]): boolean {
    return this.sameUpTo(after, entries) === after.slot + entries.length;
  }

  /** The last of `entries`, which follow `after`, up to which the log here holds the same. */
  private sameUpTo(after: Anchor, entries: readonly Entry[]): number {
    let same = after.slot;
    for (const entry of entries) {
      // Of the released entries only the last can be compared, but its hash covers the rest.
      if (entry.slot >= this.log.baseSlot && !this.log.agreesWith(entry)) break;
      same = entry.slot;
    }
    return same;
  }

  /** Restarts the log after a durable snapshot. No write may be in flight. */
  restart(anchor: Anchor, configuration: Configuration): void {
    assert(this.writesDurable === this.writesHandedOut, 'a snapshot came between two writes');
    assert(anchor.slot > this.delivered, 'a snapshot that leads back');
    assert(!this.log.agreesWith(anchor), 'a snapshot of what the log holds');
    this.log.restart(anchor);
    this.stopSigns = [];
    this.switches = [];
    this.inSync = false;
    this.delivered = this.durable = anchor.slot;
    this.chosen = Math.max(this.chosen, anchor.slot);
    if (configuration.id >= this.configurationId) this.lacksStopSign = false;
    if (configuration.id <= this.configurationId) return;
    const state = stateIn(configuration, this.hardState());
    this.accepted = state.accepted;
    this.isCorrupt = false;
    this.setConfiguration(configuration);
    this.saveState();
  }

  /** Records that the log of the accepted ballot's leader is chosen up to `slot`. */
  noteChosen(slot: number): void {
    if (slot <= this.chosen) return;
    this.chosen = slot;
    this.settleStopSigns();
    this.deliver();
  }

  written(write: number): void {
    assert(
      write > this.writesDurable && write <= this.writesHandedOut,
      `write ${write} is unknown`,
    );
    this.writesDurable = write;
    let count = 0;
    for (const append of this.appends) {
      if (append.write > write) break;
      this.durable = Math.max(this.durable, append.last);
      count++;
    }
    this.appends.splice(0, count);
    while (this.switches.length > 0 && (this.switches[0] as Switch).write <= write) {
      this.switches.shift();
    }
    while (this.replies.length > 0 && (this.replies[0] as Reply).afterWrite <= write) {
      const { to, message } = this.replies.shift() as Reply;
      this.send(to, message);
    }
    this.deliver();
  }

  /**
   * Releases stored entries below `neededFrom`, and the oldest ones if over the memory limit. It
   * then releases down to half the limit, so that the rest is not moved for every new entry.
   */
  retain(neededFrom: number): void {
    // A pending write still reads the bodies of entries that were delivered ahead of it.
    const { log, stored } = this;
    const { retainBytes } = this.options;
    log.release(Math.min(stored, neededFrom - 1));
    let last = log.baseSlot;
    if (!log.exceeds(last, retainBytes, SLOTS_RETAINED_MAX)) return;
    while (last < stored && log.exceeds(last, retainBytes / 2, SLOTS_RETAINED_MAX / 2)) last++;
    log.release(last);
  }

  /**
   * Null if the entries do not match their hash. A peer would keep resending entries that are
   * corrupt in its memory, so the decided ones are fetched, which reads them from a disk.
   */
  verified(from: number, after: Anchor, message: Accept | AcceptSync | Promise1b): Entry[] | null {
    const chained = chainEntries(this.options, after, message.entries, message.hash);
    if (chained !== null) return chained;
    // Intact entries of another history do not match either.
    if (sameBytes(after.hash, message.after.hash)) this.output.corruptFrom = from;
    if (message.decided > this.decided) this.output.fetchFrom = from;
    return null;
  }

  hardState(): HardState {
    const { promised, accepted, configuration, rolledBackIn } = this;
    return { promised, accepted, configuration, ...(rolledBackIn > 0 ? { rolledBackIn } : {}) };
  }

  private replaceTail(
    fromSlot: number,
    entries: readonly Entry[],
    chosen: number,
    clearsCorruption: boolean,
  ): number {
    assert(fromSlot > this.decided, 'a decided entry was about to change');
    const { log } = this;
    const unchanged = fromSlot === log.lastSlot + 1 && entries.length === 0;
    if (unchanged && !clearsCorruption) return this.saveState();
    if (fromSlot <= log.lastSlot) this.truncate(fromSlot);
    this.push(entries);
    const decided = this.decidedSlotToStore(chosen);
    const state = this.hardState();
    const write = this.write({
      kind: 'adopt',
      fromSlot,
      entries,
      state,
      decided,
      clearsCorruption,
    });
    this.appends.push({ write, last: log.lastSlot });
    this.settleStopSigns();
    return write;
  }

  /**
   * The decided slot to store in a record. It excludes a stop-sign that is not in force yet: after
   * a crash before the hard state is written, a restart would apply the stop-sign while still in
   * the previous configuration.
   */
  private decidedSlotToStore(chosen: number): number {
    const [stopSign] = this.stopSigns;
    return Math.min(chosen, this.log.lastSlot, (stopSign ?? Number.POSITIVE_INFINITY) - 1);
  }

  private push(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.log.append(entry);
      this.noteStopSign(entry);
    }
  }

  /** Truncates the log, and lowers the durable slot with it. */
  private truncate(fromSlot: number): void {
    // Peers may have replaced this leader because they refused one of these entries.
    for (const { slot, body, crc } of this.log.slice(fromSlot, Number.POSITIVE_INFINITY)) {
      if (this.options.crc(body) !== crc) this.output.corruptSlot ??= slot;
    }
    this.log.truncate(fromSlot);
    this.durable = Math.min(this.durable, fromSlot - 1);
    for (const append of this.appends) append.last = Math.min(append.last, fromSlot - 1);
    this.stopSigns = this.stopSigns.filter((slot) => slot < fromSlot);
  }

  private write(write: PaxosOutput['writes'][number]): number {
    this.output.writes.push(write);
    if (write.kind !== 'append') this.stateWrite = this.writesHandedOut + 1;
    return ++this.writesHandedOut;
  }

  private noteStopSign(entry: Entry): void {
    if (entry.kind === EntryKind.configuration) this.stopSigns.push(entry.slot);
  }

  /**
   * Outputs chosen entries once they are durable here, or at once while running ahead. A stop-sign
   * always waits for the resulting hard state, so that no snapshot is ahead of that state.
   */
  private deliver(): void {
    const barrier = this.switches[0]?.slot ?? Number.POSITIVE_INFINITY;
    const available = this.runsAhead ? this.log.lastSlot : this.durable;
    const upTo = Math.min(this.chosen, available, barrier - 1);
    while (this.delivered < upTo) {
      this.delivered++;
      this.output.decided.push(this.log.at(this.delivered));
    }
  }

  private settleStopSigns(): void {
    for (;;) {
      const [slot] = this.stopSigns;
      if (slot === undefined || slot > this.log.lastSlot) return;
      const stopSign = this.log.at(slot);
      const next = configurationIn(stopSign.body);
      const isInForce = next.id <= this.configurationId;
      if (slot > this.chosen && !isInForce) return;
      this.stopSigns.shift();
      if (next.id >= this.configurationId) this.lacksStopSign = false;
      this.chosen = Math.max(this.chosen, slot);
      if (!isInForce) this.switchConfiguration(stopSign, next);
    }
  }

  /** Switches to the next configuration, which has no leader and no accepted ballot yet. */
  private switchConfiguration(stopSign: Entry, next: Configuration): void {
    this.accepted = NO_BALLOT;
    this.isCorrupt = false;
    this.setConfiguration(next);
    this.switches.push({ slot: stopSign.slot, write: this.saveState() });
    this.onConfiguration();
  }

  private setConfiguration(configuration: Configuration): void {
    this.configuration = configuration;
    if (this.isRolledBack) this.rolledBackIn = Math.max(this.rolledBackIn, configuration.id);
    this.quorums = quorumsOf(configuration);
    this.isAlone = peersOf(configuration, this.id).length === 0;
  }
}
