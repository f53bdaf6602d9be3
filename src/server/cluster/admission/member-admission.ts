import type { Anchor } from '../../../common/base/anchor.ts';
import type { BasicIo } from '../../../common/io/basic-io.ts';
import type { Peer } from '../../../common/io/network.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import type { Scope } from '../../../common/io/scope.ts';
import type { NamedServer } from '../../../common/protocol/ensemble-text.ts';
import { sameBallot } from '../../../core/paxos/ballot.ts';
import { type Configuration, isVoterIn } from '../../../core/paxos/configuration.ts';
import { type Entry, EntryKind } from '../../../core/paxos/entry.ts';
import type { Membership } from '../../../core/state/membership.ts';
import type { EnsembleConfig, ServerConfig } from '../../config/server-config.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Storage } from '../../storage/storage.ts';
import type { Candidacy } from '../leadership/candidacy.ts';
import type { PeerPoll } from '../peer-poll.ts';
import type { DataGuard } from '../security/data-guard.ts';
import { CONFLICTING, type SetAsideCause, type StartOver } from '../start-over.ts';
import type { StartWait, StartWaitState } from '../start-wait.ts';
import type { Connections } from '../transport/gate.ts';
import type { Hello } from '../transport/hello.ts';
import type { PeerEndpoint } from '../transport/listener.ts';
import { peerAddresses, serversInFiles } from '../voters.ts';
import { PeerAddressBook } from './address-book.ts';
import { sameAddress } from './addresses.ts';
import { PeerAdmission } from './admission.ts';
import { DUPLICATE_ID } from './duplicate-ids.ts';
import { type ElectionPlan, isBarred, planElection, votersToAsk } from './election-plan.ts';
import {
  anchorUpTo,
  contradicts,
  type HistoryOptions,
  historyAt,
  type PeerHistory,
} from './history.ts';
import type { PeerNotesStore } from './peer-notes-store.ts';
import { PROBE } from './probe.ts';
import type { StartupWatermarks } from './startup-watermarks.ts';
import type { AdmissionStatus } from './status.ts';

const PROBE_INTERVAL_MS = 100;
const PROBE_INTERVAL_AFTER_QUORUM_MS = 1_000;
const REJOINING =
  'conflicting log: setting the data aside and rejoining the ensemble; writes that only this server has are lost to clients, and "quoll log" lists them';

/** The parts of a member that exist before its replica. */
export interface AdmittedMember extends PeerEndpoint {
  readonly config: EnsembleConfig;
  readonly servers: EnsembleConfig['servers'];
  readonly initialConfiguration: Configuration;
  readonly firstMembership: Membership | null;
  readonly peerPoll: PeerPoll;
  readonly peerNotes: PeerNotesStore;
  readonly startWait: StartWait;
  readonly startState: StartupWatermarks;
  readonly lineage: {
    readonly isLooking: boolean;
    readonly barsElections: boolean;
    readonly directory: { setAside(cause: SetAsideCause): Promise<{ readonly dataDir: string }> };
  };
}

export interface MemberAdmissionOptions {
  readonly io: Pick<BasicIo, 'clock' | 'logger' | 'checksums'> & {
    readonly readServerLines?: (path: string) => Promise<readonly NamedServer[]>;
  };
  readonly role: AdmittedMember;
  readonly storage: Storage;
  readonly guard: DataGuard;
  readonly config: Pick<ServerConfig, 'forceSync'>;
  readonly replica: Replica;
  readonly scope: Scope;
  readonly startOver: StartOver;
  readonly mayRestart: () => boolean;
  readonly connections: () => Connections;
  readonly refuse: (hello: Hello) => string | null;
  readonly candidacy: () => Candidacy;
  /** The peers that count are a quorum with this server. */
  readonly canElect: () => boolean;
  /** The addresses in the log may be dialled from now on. */
  readonly onTrust: () => void;
}

/** Runs the gate and the plan for elections, for one replica instance of a member. */
export class MemberAdmission {
  readonly addressBook: PeerAddressBook;
  readonly gate: PeerAdmission;
  private readonly options: MemberAdmissionOptions;
  private readonly replica: Replica;
  private readonly startedMs: number;
  private readonly history: HistoryOptions;
  private election: ElectionPlan | null = null;
  private isBarred = true;
  /** The configuration in which the last review found nothing to ask or to wait for. */
  private settledIn: Configuration | null = null;
  /** Until each voter has had the chance to report a rollback, and those claims are checked. */
  private ignoresLeaders = true;
  private hasNotedUse = false;
  private wasLeading = false;
  private isReading = false;

  constructor(options: MemberAdmissionOptions) {
    this.options = options;
    const { role, io, storage, replica, scope, onTrust } = options;
    const { peerNotes, serverId, peerPoll, startState } = role;
    const { clock, logger, checksums } = io;
    const files = serversInFiles(role.config);
    // Until slot 1 is applied the files name the peers. If they name none, that slot has to.
    const namesPeers = files.some(({ id }) => id !== serverId);
    const known = () => replica.state.membership ?? (namesPeers ? null : role.firstMembership);
    const self = { serverId, files, peerNotes, checksums };
    const addressBook = new PeerAddressBook({ ...self, membership: known, onTrust });
    const conflictsAt = this.conflictsAt.bind(this);
    this.addressBook = addressBook;
    this.gate = new PeerAdmission({
      ...options,
      clock,
      logger,
      peerPoll,
      addressBook,
      peerNotes,
      startState,
      conflictsAt,
      forceSync: options.config.forceSync,
    });
    this.replica = replica;
    this.history = { paxos: replica.paxos, peerNotes, readLog: storage.readLog.bind(storage) };
    this.startedMs = clock.monotonicMs();
    replica.paxos.setIgnoresLeaders(this.ignoresLeaders);
    role.startWait.begin();
    scope.add(() => role.startWait.end());
    scope.add(startTask(clock, 'admission', () => this.poll()));
    scope.add(startTask(clock, 'peerNotes', () => peerNotes.saveIfDue()));
  }

  get status(): AdmissionStatus {
    const { gate, election } = this;
    const { paxos } = this.replica;
    const votes = (id: number): boolean => isVoterIn(paxos.status.configuration, id);
    const found = gate.status;
    return {
      ...found,
      unlistedBy: votes(this.options.role.serverId) ? found.unlistedBy.filter(votes) : [],
      isRolledBack: paxos.status.isRolledBack,
      isRemoved: this.isRemoved,
      awaited: election?.awaited ?? [],
      serverAhead: election?.serverAhead ?? null,
      trustsLog: this.options.role.peerNotes.trustsLog,
    };
  }

  /** A new server follows without being a member too, but has never been a voter. */
  private get isRemoved(): boolean {
    const { role } = this.options;
    const isOutside =
      this.replica.state.membership?.members.every(({ id }) => id !== role.serverId) === true;
    return (
      isOutside && this.replica.hasLeader && role.peerNotes.knownVoters.includes(role.serverId)
    );
  }

  get startWaitState(): StartWaitState | null {
    if (this.replica.paxos.status.leaderId !== null) return null;
    const { role, canElect } = this.options;
    const awaitsAnswers = this.election?.awaited != null && !role.startWait.isOver;
    if (!this.ignoresLeaders && !awaitsAnswers && !role.lineage.isLooking) return null;
    if (this.gate.reportedLeader !== null) return 'hears-leader';
    return canElect() ? 'reaches-quorum' : null;
  }

  /** Call it before each consensus tick. */
  tick(): void {
    const { replica } = this;
    const isSettled =
      replica.hasLeader &&
      replica.paxos.status.configuration === this.settledIn &&
      !this.options.role.lineage.barsElections;
    if (!isSettled) this.reviewElection();
    if (replica.isLeading && !this.wasLeading) this.addressBook.review(true);
    this.wasLeading = replica.isLeading;
    // After a fetch, the log of an idle leader has no further entry that would reach `decided`.
    if (this.hasNotedUse || !replica.hasLeader || replica.isLeading) return;
    const { ballot, watermark } = replica.paxos.status;
    if (watermark !== null && sameBallot(watermark.accepted, ballot))
      this.options.role.startState.noteAccepted(ballot);
  }

  /** Call before the new members are dialled. */
  membersChanged(): void {
    const { role } = this.options;
    this.settledIn = null;
    this.addressBook.review(this.replica.isLeading);
    const voters =
      this.replica.state.membership?.members.filter((one) => one.role === 'participant') ?? [];
    const listed = role.servers.filter(({ id }) => voters.some((voter) => voter.id === id));
    role.peerNotes.noteVoters(listed.map(({ id }) => id));
  }

  decided(entries: readonly Entry[]): void {
    const { peerNotes } = this.options.role;
    for (const entry of entries) {
      if (entry.kind === EntryKind.opening) peerNotes.noteOpening(entry);
      peerNotes.noteBallot(entry);
    }
    // The leader is at a listed address, and its log continues this one.
    const { replica } = this;
    if (this.hasNotedUse || !replica.hasLeader || this.options.scope.isEnded) return;
    const { ballot, accepted } = replica.paxos.status;
    this.hasNotedUse = sameBallot(ballot, accepted) && entries.at(-1)?.round === ballot.round;
    if (!this.hasNotedUse) return;
    this.addressBook.noteUse();
    this.options.role.startState.end();
  }

  anchorUpTo(slot: number): Anchor | null {
    return anchorUpTo(this.history, slot);
  }

  get notes(): PeerNotesStore {
    return this.options.role.peerNotes;
  }

  isForeignTo(addresses: readonly string[] | null): boolean {
    const { serverId, peerNotes } = this.options.role;
    // Empty voters, dynamic observers and comparisons name no addresses. A leader serves them even
    // after a move, when its volume was last used elsewhere.
    if (addresses === null && this.replica.paxos.status.leaderId === serverId) return false;
    return this.addressBook.isForeign(
      serverId,
      peerNotes.used,
      addresses ?? this.addressBook.present,
    );
  }

  /** True if the server at `address` has decided other entries. Null if that cannot be told. */
  async conflictsAt(serverId: number, address: Peer): Promise<boolean | null> {
    if (this.options.scope.isEnded) return null;
    const { role, storage } = this.options;
    const { history } = this;
    const { storedSlot } = history.paxos.status;
    const theirs = await historyAt(
      role.peerPoll,
      { serverId, address },
      storage.identity.clusterId,
      storedSlot,
    );
    // Storage may close meanwhile.
    return theirs && contradicts(history, theirs).catch(() => null);
  }

  /** True if what the server at `address` has decided contradicts the history here. */
  async conflicts(id: number, address: Peer, theirs: PeerHistory): Promise<boolean> {
    if (this.options.scope.isEnded || !(await contradicts(this.history, theirs))) return false;
    // Any other address may be a copy's, which says nothing about the server itself.
    const reached = this.options.connections().welcomeOf(id)?.address;
    const isReached = reached !== undefined && sameAddress(reached, address);
    if (isReached || this.addressBook.lists(id, address)) this.gate.noteConflict(id);
    return true;
  }

  private reviewElection(): void {
    const { replica, startedMs } = this;
    const { role, io, storage, connections } = this.options;
    const { serverId, peerPoll, peerNotes } = role;
    const facts = {
      serverId,
      configuration: replica.paxos.status.configuration,
      listed: role.initialConfiguration.quorums,
      knownVoters: peerNotes.knownVoters,
      clusterId: storage.identity.clusterId,
      waitedMs: io.clock.monotonicMs() - startedMs,
      isWaitOver: role.startWait.isOver,
      timeouts: role.peerIo.timeouts.configured,
      hasLeader: replica.hasLeader,
      hasTried: (id: number) => connections().hasTried(id),
      isRefusedBy: (id: number) => connections().refusalOf(id) === DUPLICATE_ID,
      counts: (id: number) => this.gate.counts(id),
      isForeign: this.addressBook.isForeign.bind(this.addressBook),
    };
    const asked = votersToAsk(facts);
    const peers = peerAddresses(
      role.servers.filter(({ id }) => asked.includes(id)),
      null,
    );
    const hasQuorum = this.election?.awaited === null;
    const intervalMs = hasQuorum ? PROBE_INTERVAL_AFTER_QUORUM_MS : PROBE_INTERVAL_MS;
    peerPoll.poll(PROBE, peers, intervalMs, () => this.options.scope.isEnded || this.tick());
    this.election = planElection(facts, peerPoll.read(PROBE, peers), this.election);
    if (this.ignoresLeaders && this.election.unheard.length === 0 && !this.gate.isCheckingClaim) {
      this.ignoresLeaders = false;
      replica.paxos.setIgnoresLeaders(false);
      replica.turn.wake();
    }
    const wasBarred = this.isBarred;
    this.isBarred =
      isBarred(this.election) ||
      role.lineage.barsElections ||
      (this.gate.isCheckingClaim && !replica.hasLeader);
    const isWaiting = this.isBarred || this.ignoresLeaders || asked.length > 0;
    this.settledIn = isWaiting ? null : facts.configuration;
    if (this.isBarred === wasBarred) return;
    replica.paxos.setBarredFromElections(this.isBarred);
    replica.turn.wake();
  }

  /** By now the file may have the new address of a missing voter, or the line of a newcomer. */
  private async rereadFiles(): Promise<void> {
    const { io, role, guard } = this.options;
    const { file } = role.config;
    if (file === undefined || io.readServerLines === undefined || this.isReading) return;
    const { voters } = this.replica.paxos.status.configuration.quorums;
    const areAllHere = voters.every(({ id }) => id === role.serverId || this.gate.counts(id));
    if (areAllHere && guard.refused.servers('unlisted').length === 0) return;
    this.isReading = true;
    // An unreadable or half-written file is no reason to forget the addresses.
    this.addressBook.edited = await io.readServerLines(file).catch(() => this.addressBook.edited);
    this.isReading = false;
  }

  /**
   * The history that a quorum follows wins. Two ensembles that both serve are left alone, and so
   * are two histories of which neither has a quorum.
   */
  private poll(): void {
    const { replica } = this;
    const { io, role, startOver, mayRestart, canElect } = this.options;
    this.gate.poll();
    if (this.hasNotedUse) this.addressBook.noteUse();
    void this.rereadFiles();
    const leader = this.gate.conflictingLeader;
    if (leader === null || replica.hasLeader || canElect() || !mayRestart()) return;
    if (this.startWaitState !== null) return;
    const { decidedSlot } = replica.paxos.status;
    const cause = {
      reason: CONFLICTING,
      detail: `decided up to slot ${decidedSlot}; server ${leader} leads with a conflicting log`,
    };
    const change = async (): Promise<void> => {
      const { dataDir } = await role.lineage.directory.setAside(cause);
      io.logger.error({ leader, decidedSlot, directory: dataDir }, REJOINING);
    };
    startOver({ reason: cause.reason, change }).catch((error: unknown) => {
      io.logger.error({ error }, 'conflicting log: cannot set the data aside');
    });
  }
}
