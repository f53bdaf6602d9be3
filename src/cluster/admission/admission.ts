import { Reader } from '../../base/reader.ts';
import type { Writer } from '../../base/writer.ts';
import type { Logger } from '../../io/logger.ts';
import { isVoter } from '../../paxos/configuration.ts';
import type { Accepted } from '../../paxos/messages.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Candidacy } from '../leadership/candidacy.ts';
import type { Gate, Welcome } from '../transport/gate.ts';
import type { Greeting, Hello } from '../transport/hello.ts';
import type { Directory } from './directory.ts';
import type { PeerMemory } from './peer-memory.ts';
import { Processes, type ProcessesOptions, processName } from './processes.ts';
import {
  decodeRecollection,
  decodeReport,
  encodeRecollection,
  encodeReport,
  type PeerReport,
} from './report.ts';
import { Rollbacks } from './rollbacks.ts';

export const CONFLICTING_HISTORY =
  'conflicting history: a peer has decided other entries than this server; a data directory was rolled back or copied';
const UNLISTED =
  'a voter connects from an unlisted address: it follows without a vote; if it has moved, update the server lines or run reconfig';
/** A restarted voter is verified within a round trip. */
const POLLS_BEFORE_UNLISTED = 6;

export interface AdmissionOptions
  extends Pick<ProcessesOptions, 'clock' | 'connections' | 'probes'> {
  readonly directory: Directory;
  readonly memory: PeerMemory;
  readonly logger: Logger;
  /** Checks the cluster id and the replica id. */
  readonly refuse: (hello: Hello) => string | null;
  /** Travels in the reports. */
  readonly candidacy: () => Candidacy;
}

/** The process that is connected, or was connected last, under one server id. */
interface Visitor {
  readonly hello: Greeting;
  /** Null until Paxos has been told. */
  isCounted: boolean | null;
  isConflicting: boolean;
  report: PeerReport | null;
  unverifiedPolls: number;
}

/**
 * The one check on the peer port. A caller is refused, follows without a vote, or counts. It counts
 * if it is the verified process (`Processes`) and its history does not conflict with this one.
 */
export class Admission implements Gate {
  private readonly options: AdmissionOptions;
  private readonly processes: Processes;
  private readonly visitors = new Map<number, Visitor>();
  private readonly checkedWelcomes = new WeakSet<Welcome>();
  private running: { readonly replica: Replica; readonly rollbacks: Rollbacks } | null = null;

  constructor(options: AdmissionOptions) {
    const { clock, connections, directory, probes } = options;
    this.options = options;
    const onVerified = (id: number): void => this.changed(id);
    this.processes = new Processes({ clock, connections, directory, probes, onVerified });
  }

  start(replica: Replica, forceSync: boolean): void {
    const { memory, logger } = this.options;
    const rollbacks = new Rollbacks({ paxos: replica.paxos, memory, logger, forceSync });
    this.running = { replica, rollbacks };
  }

  stop(): void {
    for (const id of this.visitors.keys()) this.collect(id);
    this.running = null;
    this.processes.stop();
  }

  /** True while the connected process votes and may lead this server. */
  counts(id: number): boolean {
    return this.isHere(id) && this.visitors.get(id)?.isCounted === true;
  }

  /** Null until a process that counts has reported one. */
  candidacyOf(id: number): Candidacy | null {
    return this.counts(id) ? (this.visitors.get(id)?.report?.candidacy ?? null) : null;
  }

  isExcluded(id: number): boolean {
    const configuration = this.running?.replica.paxos.configuration;
    return configuration !== undefined && isVoter(configuration, id) && !this.counts(id);
  }

  /** Voters that are connected, but have not been found at their listed addresses. */
  get unlisted(): number[] {
    return this.select(({ unverifiedPolls }) => unverifiedPolls >= POLLS_BEFORE_UNLISTED);
  }

  /** Peers that have not found this server at an address that they list. */
  get unlistedBy(): number[] {
    return this.select((one) => !one.isConflicting && one.report?.countsReceiver === false);
  }

  get duplicates(): number[] {
    return this.processes.duplicates;
  }

  get conflicts(): number[] {
    return this.select(({ isConflicting }) => isConflicting);
  }

  /**
   * A peer with a conflicting history that a quorum follows. A quorum of an earlier configuration
   * proves nothing: it may be one voter that was rolled back to before the ensemble grew.
   */
  get conflictingLeader(): number | null {
    const own = this.running?.replica.paxos.configuration.id ?? Number.POSITIVE_INFINITY;
    const leads = ({ isConflicting, report }: Visitor): boolean =>
      isConflicting && report?.isLeading === true && (report.standing?.configurationId ?? 0) >= own;
    return this.select(leads)[0] ?? null;
  }

  /** The verified process of this server has decided entries that differ from those here. */
  noteConflict(id: number): void {
    const visitor = this.visitors.get(id);
    if (visitor?.isCounted !== true) return;
    this.options.logger.error({ peer: id }, CONFLICTING_HISTORY);
    visitor.isConflicting = true;
    this.changed(id);
  }

  /** Call twice a second. */
  poll(): void {
    for (const [id, visitor] of this.visitors) {
      if (!this.isHere(id)) continue;
      this.collect(id);
      if (visitor.isCounted !== true) this.changed(id);
      const isUnverified = this.isExcluded(id) && !visitor.isConflicting;
      visitor.unverifiedPolls = isUnverified ? visitor.unverifiedPolls + 1 : 0;
      if (visitor.unverifiedPolls !== POLLS_BEFORE_UNLISTED) continue;
      const announced = this.options.connections().callerOf(id)?.line;
      const listed = this.options.directory.configured(id);
      this.options.logger.warn({ server: id, announced, listed }, UNLISTED);
    }
  }

  /** Call when the listed addresses have changed. */
  review(): void {
    for (const id of this.visitors.keys()) if (this.isHere(id)) this.changed(id);
  }

  checkCaller(hello: Greeting): string | null {
    return this.options.refuse(hello) ?? this.processes.checkCaller(hello);
  }

  checkWelcome(id: number, welcome: Welcome): string | null {
    return this.processes.checkWelcome(id, welcome);
  }

  changed(id: number): void {
    if (this.running === null) return;
    const { replica, rollbacks } = this.running;
    const connections = this.options.connections();
    this.collect(id);
    this.processes.reconcile(id);
    // Before anything is sent to this peer or accepted from it.
    const welcome = connections.welcomeOf(id);
    const isNew = welcome !== null && !this.checkedWelcomes.has(welcome);
    if (isNew && this.processes.isVerified(id, welcome)) {
      this.checkedWelcomes.add(welcome);
      const recollection = decodeRecollection(new Reader(welcome.extra));
      if (recollection !== null) rollbacks.check(id, recollection);
    }
    const caller = connections.callerOf(id);
    if (caller === null) this.options.memory.saveSoon();
    const hasChanged = caller !== null && this.judge(caller, replica);
    if (hasChanged || isNew) connections.sendKeepalive(id);
    replica.turn.wake();
  }

  welcome(writer: Writer, { serverId, identity }: Greeting): void {
    encodeRecollection(writer, this.running?.rollbacks.recollectionOf(serverId, identity) ?? null);
  }

  report(writer: Writer, id: number): void {
    if (this.running === null) return;
    const { paxos, isLeading } = this.running.replica;
    const welcome = this.options.connections().welcomeOf(id);
    const visitor = this.visitors.get(id);
    const isSame =
      welcome !== null &&
      visitor !== undefined &&
      processName(visitor.hello) === processName(welcome);
    encodeReport(writer, {
      countsReceiver: this.processes.isVerified(id, welcome),
      conflictsWithReceiver: isSame && visitor.isConflicting,
      isLeading,
      isRolledBack: paxos.isRolledBack,
      trustedMembership: this.options.directory.trustedMembership,
      standing: paxos.standing,
      candidacy: this.options.candidacy(),
    });
  }

  onReport(id: number, reader: Reader): void {
    const visitor = this.visitors.get(id);
    if (visitor === undefined || this.running === null) return;
    const report = decodeReport(reader);
    visitor.report = report;
    if (report.conflictsWithReceiver) this.noteConflict(id);
    if (visitor.isConflicting) return;
    if (visitor.isCounted === true)
      this.running.rollbacks.onReport(id, visitor.hello.identity, report);
    this.options.directory.vouchedBy(report.trustedMembership);
  }

  onAccepted(id: number, message: Accepted): void {
    this.running?.rollbacks.onAccepted(id, message);
  }

  /** Tells Paxos if the caller or its verdict has changed; true if so. */
  private judge(caller: Greeting, replica: Replica): boolean {
    const id = caller.serverId;
    const visitor = this.visitorFor(caller);
    if (caller.process === undefined) this.options.directory.vouchedBy(null);
    const isCounted = !visitor.isConflicting && this.processes.isVerified(id, caller);
    if (isCounted === visitor.isCounted) return false;
    visitor.isCounted = isCounted;
    replica.paxos.count(id, isCounted);
    // Messages that arrived before the verdict were ignored.
    if (isCounted && this.options.connections().welcomeOf(id) !== null)
      replica.inbox.onConnected(id);
    return true;
  }

  /** A released version does not say whether it has restarted, so each connection is a new one. */
  private visitorFor(hello: Greeting): Visitor {
    const known = this.visitors.get(hello.serverId);
    const isNamed = known !== undefined && hello.process !== undefined;
    if (known?.hello === hello || (isNamed && processName(known.hello) === processName(hello)))
      return known;
    const blank = { isCounted: null, isConflicting: false, report: null, unverifiedPolls: 0 };
    const visitor = { hello, ...blank };
    this.visitors.set(hello.serverId, visitor);
    return visitor;
  }

  private collect(id: number): void {
    const visitor = this.visitors.get(id);
    this.running?.rollbacks.collect(
      id,
      visitor?.isCounted === true ? visitor.hello.identity : null,
    );
  }

  private isHere(id: number): boolean {
    return this.options.connections().callerOf(id) !== null;
  }

  private select(test: (visitor: Visitor) => boolean): number[] {
    return [...this.visitors].filter(([id, one]) => this.isHere(id) && test(one)).map(([id]) => id);
  }
}
