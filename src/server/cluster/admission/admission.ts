// Paxos assumes that each voter is one process with one disk that never forgets. Operators break
// that assumption when they copy a volume, restore one from a disk snapshot, or clone a whole
// ensemble. The copy has the same cluster id, server id and replica id, so no identifier tells it
// from the original, and counting its vote could lose an acknowledged write.
//
// So a caller's hello is not enough for a vote. This server also dials the voter's own address, and
// checks that the same process answers there, that its volume was last used in this ensemble, and
// that their histories agree. Until then, the caller may follow, but does not count.

import { Reader } from '../../../common/base/reader.ts';
import type { Writer } from '../../../common/base/writer.ts';
import type { Logger } from '../../../common/io/logger.ts';
import type { Peer } from '../../../common/io/network.ts';
import { isVoterIn } from '../../../core/paxos/configuration.ts';
import type { Accepted } from '../../../core/paxos/messages.ts';
import type { Watermark } from '../../../core/paxos/watermark.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Candidacy } from '../leadership/candidacy.ts';
import type { AdmissionGate, Welcome } from '../transport/gate.ts';
import type { Hello, MemberGreeting } from '../transport/hello.ts';
import { announcedBy } from './addresses.ts';
import {
  DuplicateIdDetector,
  type DuplicateIdDetectorOptions,
  isSameProcess,
} from './duplicate-ids.ts';
import type { PeerNotesStore } from './peer-notes-store.ts';
import {
  decodeReport,
  decodeWelcomeExtra,
  encodeReport,
  encodeWelcomeExtra,
  type PeerReport,
  type WelcomeExtra,
} from './report.ts';
import { RollbackDetector } from './rollbacks.ts';
import type { StartupWatermarks } from './startup-watermarks.ts';
import type { AdmissionStatus } from './status.ts';
import { areDisjoint } from './used-addresses.ts';

export const CONFLICTING_HISTORY =
  'conflicting log: a peer has decided other entries than this server; a data directory was rolled back or copied';
const UNLISTED =
  'a voter connects from an unlisted address: it follows without a vote; if it has moved, update the server lines or run reconfig';
const UNREACHED =
  'a voter does not answer at its listed address: it follows without a vote until it does';
/**
 * Polls (two a second) after which a voter without a vote is reported. A restarted voter is
 * verified within a round trip.
 */
const POLLS_BEFORE_UNLISTED = 6;
/**
 * Polls (two a second) after a complete move, until the former addresses are forgotten. The peers
 * have saved their new addresses by then.
 */
const POLLS_AFTER_MOVE = 20;

export interface PeerAdmissionOptions
  extends Pick<
    DuplicateIdDetectorOptions,
    'clock' | 'scope' | 'connections' | 'addressBook' | 'peerPoll'
  > {
  readonly replica: Replica;
  readonly forceSync: boolean;
  readonly peerNotes: PeerNotesStore;
  readonly startState: StartupWatermarks;
  readonly logger: Logger;
  /** Checks the cluster id and the replica id. */
  readonly refuse: (hello: Hello) => string | null;
  /** Travels in the reports. */
  readonly candidacy: () => Candidacy;
  /** Resolves to true if the server at this address has decided other entries. */
  readonly conflictsAt: (id: number, address: Peer) => Promise<boolean | null>;
}

/** The process that is connected, or was connected last, under one server id. */
interface Caller {
  readonly hello: MemberGreeting;
  /** Whether Paxos counts this peer's vote, or null before Paxos has been informed. */
  isCounted: boolean | null;
  isConflicting: boolean;
  /** Its volume was last used in this ensemble, not in a clone. Null until it has said so. */
  isOwn: boolean | null;
  report: PeerReport | null;
  unverifiedPolls: number;
  /** Why it has been without a vote for `POLLS_BEFORE_UNLISTED`. */
  cause: 'unlisted' | 'unreached' | null;
}

/** A verified peer's welcome. Its claim of a rollback is believed unless the histories conflict. */
interface CheckedWelcome extends WelcomeExtra {
  claim: 'none' | 'comparing' | 'conflicting';
}

/**
 * Decides whether a caller on the peer port is refused, follows without a vote, or counts. It
 * counts if it is the verified process (`DuplicateIdDetector`), its volume was last used in this
 * ensemble, and its history does not conflict with this one.
 */
export class PeerAdmission implements AdmissionGate {
  private readonly options: PeerAdmissionOptions;
  private readonly duplicateIds: DuplicateIdDetector;
  /** The latest caller under each server id, which may have disconnected since. */
  private readonly callers = new Map<number, Caller>();
  /** The result of checking each welcome that a dialled peer has sent. */
  private readonly welcomes = new WeakMap<Welcome, CheckedWelcome>();
  private comparisons = 0;
  private pollsAfterMove = 0;
  private readonly replica: Replica;
  private readonly rollbacks: RollbackDetector;

  constructor(options: PeerAdmissionOptions) {
    this.options = options;
    this.duplicateIds = new DuplicateIdDetector({
      ...options,
      onVerified: (id) => this.changed(id),
    });
    const { replica, peerNotes, logger, startState, forceSync, scope } = options;
    this.replica = replica;
    startState.begin(replica.paxos.status.extent);
    this.rollbacks = new RollbackDetector({ paxos: replica.paxos, peerNotes, logger, forceSync });
    scope.add(() => {
      for (const id of this.callers.keys()) this.collect(id);
    });
  }

  /** True while the connected process votes and may lead this server. */
  counts(id: number): boolean {
    return this.isHere(id) && this.callers.get(id)?.isCounted === true;
  }

  /** True while a claim that this server was rolled back is being checked. */
  get isCheckingClaim(): boolean {
    return this.comparisons > 0;
  }

  /** Null until a process that counts has sent one. */
  reportOf(id: number): PeerReport | null {
    return this.counts(id) ? (this.callers.get(id)?.report ?? null) : null;
  }

  isForeign(id: number): boolean {
    return this.callers.get(id)?.isOwn === false;
  }

  isExcluded(id: number): boolean {
    return isVoterIn(this.replica.paxos.status.configuration, id) && !this.counts(id);
  }

  get status(): Omit<
    AdmissionStatus,
    'isRolledBack' | 'isRemoved' | 'awaited' | 'serverAhead' | 'trustsLog'
  > {
    return {
      unlisted: this.select(({ cause }) => cause === 'unlisted'),
      unreached: this.select(({ cause }) => cause === 'unreached'),
      unlistedBy: this.select((one) => !one.isConflicting && this.isUnlistedIn(one.report)),
      votesWith: this.select(
        ({ isCounted, report }) => isCounted === true && report?.countsReceiver !== false,
      ).filter((id) => this.options.connections().welcomeOf(id) !== null),
      duplicates: this.duplicateIds.duplicates,
      conflicts: this.select(({ isConflicting }) => isConflicting),
    };
  }

  /**
   * A peer with a conflicting history that a quorum follows. A quorum of an earlier configuration
   * proves nothing: it may be one voter that was rolled back to before the ensemble grew.
   */
  get conflictingLeader(): number | null {
    const own = this.replica.paxos.status.configuration.id;
    const leads = ({ isConflicting, report }: Caller): boolean =>
      isConflicting &&
      report?.isLeading === true &&
      (report.watermark?.configurationId ?? 0) >= own;
    return this.select(leads)[0] ?? null;
  }

  /** A peer that counts, and reports that it leads. */
  get reportedLeader(): number | null {
    const leads = ({ isCounted, report }: Caller) =>
      isCounted === true && report?.isLeading === true;
    return this.select(leads)[0] ?? null;
  }

  /** The verified process of this server has decided entries that differ from those here. */
  noteConflict(id: number): void {
    const peer = this.callers.get(id);
    if (!peer?.isOwn || peer.isConflicting || !this.duplicateIds.isVerified(id, peer.hello)) return;
    this.options.logger.error({ peer: id }, CONFLICTING_HISTORY);
    peer.isConflicting = true;
    this.changed(id);
  }

  /** Call twice a second. */
  poll(): void {
    this.finishMove();
    void this.withdrawFalseClaim();
    for (const [id, peer] of this.callers) {
      if (!this.isHere(id)) continue;
      this.collect(id);
      if (peer.isCounted !== true) this.changed(id);
      const isFit = !peer.isConflicting && peer.isOwn !== false;
      const isUnverified =
        isFit && this.isExcluded(id) && !this.duplicateIds.isVerified(id, peer.hello);
      peer.unverifiedPolls = isUnverified ? peer.unverifiedPolls + 1 : 0;
      const before = peer.cause;
      peer.cause = peer.unverifiedPolls < POLLS_BEFORE_UNLISTED ? null : this.causeOf(peer);
      if (peer.cause === null || peer.cause === before) continue;
      const listed = this.options.addressBook.configured(id);
      const message = peer.cause === 'unlisted' ? UNLISTED : UNREACHED;
      this.options.logger.warn({ server: id, announced: peer.hello.line, listed }, message);
    }
  }

  /**
   * Another address in a caller's hello does not show a move: it may be another spelling, a port
   * mapping or a wildcard. The caller must also have answered at an unlisted address.
   */
  private causeOf({ hello, cause }: Caller): Caller['cause'] {
    const { connections, addressBook } = this.options;
    const id = hello.serverId;
    if (announcedBy(hello)?.addresses.some((one) => addressBook.lists(id, one))) return 'unreached';
    const welcome = connections().welcomeOf(id);
    const hasAnswered = welcome !== null && isSameProcess(welcome, hello);
    return hasAnswered || cause === 'unlisted' ? 'unlisted' : 'unreached';
  }

  /** A peer that lists this server's address, and has not verified it there, may only be slow. */
  private isUnlistedIn(report: PeerReport | null): boolean {
    if (report?.countsReceiver !== false) return false;
    return !this.options.addressBook.own.some((one) => report.used.current.includes(one));
  }

  /**
   * The peer accepts this server's connection, but has not called back, or has found this server
   * only at an address that gossip gave it.
   */
  isUnreachedBy(id: number): boolean {
    if (this.options.connections().welcomeOf(id) === null) return false;
    return !this.isHere(id) || this.callers.get(id)?.report?.countsReceiver === false;
  }

  /** Call when the listed addresses have changed. */
  review(): void {
    for (const id of this.callers.keys()) if (this.isHere(id)) this.changed(id);
  }

  checkCaller(hello: MemberGreeting): string | null {
    return this.options.refuse(hello) ?? this.duplicateIds.checkCaller(hello);
  }

  checkWelcome(id: number, welcome: Welcome): string | null {
    return this.duplicateIds.checkWelcome(id, welcome);
  }

  beforeSending(id: number, welcome: Welcome): Promise<void> | null {
    const { startState } = this.options;
    const had = startState.stateFor(id);
    const { remembered } = decodeWelcomeExtra(new Reader(welcome.extra));
    const isClaim = had && remembered && this.rollbacks.isClaim(remembered, had);
    return isClaim ? null : startState.confirm(id);
  }

  changed(id: number): void {
    if (this.options.scope.isEnded) return;
    const { replica } = this;
    const connections = this.options.connections();
    this.collect(id);
    this.duplicateIds.reconcile(id);
    // Before anything is sent to this peer or accepted from it.
    const welcome = connections.welcomeOf(id);
    const isNew = welcome !== null && !this.welcomes.has(welcome);
    if (isNew && this.duplicateIds.isVerified(id, welcome)) {
      const had = this.options.startState.stateFor(id) ?? replica.paxos.status.extent;
      this.checkClaim(id, welcome, had);
    }
    const caller = connections.callerOf(id);
    if (caller === null) this.options.peerNotes.saveSoon();
    const hasChanged = caller !== null && this.judge(caller);
    if (hasChanged || isNew) connections.sendKeepalive(id);
    replica.turn.wake();
  }

  welcome(writer: Writer, { serverId, identity }: MemberGreeting): void {
    const remembered = this.rollbacks.rememberedOf(serverId, identity);
    encodeWelcomeExtra(writer, { remembered, used: this.options.peerNotes.used });
  }

  report(writer: Writer, id: number): void {
    const { paxos, isLeading } = this.replica;
    const welcome = this.options.connections().welcomeOf(id);
    const peer = this.callers.get(id);
    const isSame = welcome !== null && peer !== undefined && isSameProcess(peer.hello, welcome);
    encodeReport(writer, {
      countsReceiver: this.duplicateIds.isVerified(id, welcome),
      conflictsWithReceiver: isSame && peer.isConflicting,
      isLeading,
      // Otherwise the peer would take this server for repaired, and forget its claim.
      isRolledBack: paxos.status.isRolledBack || this.isCheckingClaim,
      trustedMembership: this.options.addressBook.trustedMembership,
      watermark: paxos.status.watermark,
      candidacy: this.options.candidacy(),
      used: this.options.peerNotes.used,
      lastSlot: paxos.status.lastSlot,
    });
  }

  onReport(id: number, reader: Reader): void {
    const peer = this.callers.get(id);
    if (peer === undefined) return;
    const report = decodeReport(reader);
    peer.report = report;
    if (peer.isOwn !== true) this.changed(id);
    if (report.conflictsWithReceiver) this.noteConflict(id);
    if (peer.isConflicting || peer.isOwn !== true) return;
    if (peer.isCounted === true) this.rollbacks.onReport(id, peer.hello.identity, report);
    this.options.addressBook.vouchedBy(report.trustedMembership);
  }

  onAccepted(id: number, message: Accepted): void {
    this.rollbacks.onAccepted(id, message);
  }

  private checkClaim(id: number, welcome: Welcome, had: Watermark): void {
    const { rollbacks } = this;
    const { addressBook, conflictsAt, logger } = this.options;
    const checked: CheckedWelcome = {
      ...decodeWelcomeExtra(new Reader(welcome.extra)),
      claim: 'none',
    };
    this.welcomes.set(welcome, checked);
    const { remembered, used } = checked;
    addressBook.learnFrom(used);
    if (
      remembered === null ||
      addressBook.isForeign(id, used) ||
      !rollbacks.isClaim(remembered, had)
    )
      return;
    checked.claim = 'comparing';
    this.comparisons++;
    void conflictsAt(id, welcome.address).then((conflicts) => {
      this.comparisons--;
      if (this.options.scope.isEnded) return;
      checked.claim = conflicts ? 'conflicting' : 'none';
      if (conflicts) logger.error({ peer: id }, CONFLICTING_HISTORY);
      else rollbacks.believe(id, remembered, had);
      this.changed(id);
    });
  }

  /**
   * Stored by 0.2.0: a clone's claim, which makes it wait for a configuration that only the clone
   * has. If all voters answer and none knows it, an election among all of them loses nothing.
   */
  private async withdrawFalseClaim(): Promise<void> {
    if (!this.replica.paxos.status.awaitsLaterConfiguration) return;
    const { replica, rollbacks } = this;
    const { id: own } = replica.paxos.status.configuration;
    const { connections, conflictsAt, addressBook } = this.options;
    const agrees = async (id: number): Promise<boolean> => {
      const address = connections().welcomeOf(id)?.address;
      const isSame = this.callers.get(id)?.report?.watermark?.configurationId === own;
      return (
        isSame && this.counts(id) && address !== undefined && !(await conflictsAt(id, address))
      );
    };
    const others = addressBook.otherVoters;
    if (rollbacks.believedConfigurationId > own || others.length === 0) return;
    if ((await Promise.all(others.map(agrees))).includes(false) || this.options.scope.isEnded)
      return;
    replica.paxos.stopAwaitingConfiguration();
    replica.turn.wake();
  }

  /**
   * Once all voters have moved, a volume from the former addresses is a clone's or the source's.
   */
  private finishMove(): void {
    const { peerNotes, addressBook } = this.options;
    const { current, former } = peerNotes.used;
    const hasMoved = (id: number): boolean =>
      this.counts(id) &&
      !areDisjoint(this.callers.get(id)?.report?.used.current ?? former, current);
    const isDone =
      former.length > 0 && current.length > 0 && addressBook.otherVoters.every(hasMoved);
    this.pollsAfterMove = isDone ? this.pollsAfterMove + 1 : 0;
    if (this.pollsAfterMove === POLLS_AFTER_MOVE) peerNotes.used = { current, former: [] };
  }

  /** Tells Paxos if the caller or its verdict has changed; true if so. */
  private judge(caller: MemberGreeting): boolean {
    const { replica } = this;
    const id = caller.serverId;
    const peer = this.callerFor(caller);
    const { addressBook, connections } = this.options;
    const welcome = connections().welcomeOf(id);
    const isSame = welcome !== null && isSameProcess(welcome, caller);
    const checked = isSame ? this.welcomes.get(welcome) : undefined;
    const used = peer.report?.used ?? checked?.used;
    if (used !== undefined) peer.isOwn ||= !addressBook.isForeign(id, used);
    peer.isConflicting ||= checked?.claim === 'conflicting';
    const isFit = peer.isOwn === true && !peer.isConflicting && checked?.claim !== 'comparing';
    const isCounted = isFit && this.duplicateIds.isVerified(id, caller);
    if (isCounted === peer.isCounted) return false;
    peer.isCounted = isCounted;
    replica.paxos.setCounted(id, isCounted);
    // Messages that arrived before the verdict were ignored.
    if (isCounted && this.options.connections().welcomeOf(id) !== null)
      replica.inbox.onConnected(id);
    return true;
  }

  private callerFor(hello: MemberGreeting): Caller {
    const known = this.callers.get(hello.serverId);
    if (known !== undefined && isSameProcess(known.hello, hello)) return known;
    const blank = { isCounted: null, isConflicting: false, report: null, unverifiedPolls: 0 };
    const peer = { hello, ...blank, cause: null, isOwn: null };
    this.callers.set(hello.serverId, peer);
    return peer;
  }

  private collect(id: number): void {
    const peer = this.callers.get(id);
    this.rollbacks.collect(id, peer?.isCounted === true ? peer.hello.identity : null);
  }

  private isHere(id: number): boolean {
    return this.options.connections().callerOf(id) !== null;
  }

  private select(test: (peer: Caller) => boolean): number[] {
    return [...this.callers].filter(([id, one]) => this.isHere(id) && test(one)).map(([id]) => id);
  }
}
