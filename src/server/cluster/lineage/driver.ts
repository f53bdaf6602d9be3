import { assert } from '../../../common/base/assert.ts';
import { sameBytes } from '../../../common/base/bytes.ts';
import { CHECKS } from '../../../common/base/check.ts';
import { Reader } from '../../../common/base/reader.ts';
import type { BasicIo } from '../../../common/io/basic-io.ts';
import { SCHEDULE } from '../../../common/io/schedule.ts';
import { schedulerOf } from '../../../common/io/scheduler.ts';
import type { Scope } from '../../../common/io/scope.ts';
import type { NamedServer } from '../../../common/protocol/ensemble-text.ts';
import type { Configuration } from '../../../core/paxos/configuration.ts';
import type { State } from '../../../core/state/state.ts';
import type { Timeouts } from '../../config/timeouts.ts';
import { REASONS } from '../../health/reasons.ts';
import type { Condition } from '../../health/service-state.ts';
import { pathsOf } from '../../storage/files.ts';
import { readSuperblocks } from '../../storage/superblock/superblock.ts';
import { loadPeerNotes } from '../admission/peer-notes.ts';
import { addressesOfAll, areDisjoint } from '../admission/used-addresses.ts';
import { awaitedIn, type PeerPoll, type PollResult, serverIdsOf } from '../peer-poll.ts';
import type { SetAsideCause, StartOverRequest } from '../start-over.ts';
import { FrameType } from '../transport/frames.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import type { PeerIo, PeerListener } from '../transport/listener.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { peerAddresses } from '../voters.ts';
import { type Ancestor, findAncestor, mergeAncestors } from './ancestor.ts';
import { readAncestors, writeAncestors } from './ancestors-file.ts';
import { ConflictReporter } from './conflict-reporter.ts';
import type { JoinSettings } from './dispute.ts';
import { type LineageInstance, LocalHistoryReporter, type Memory } from './history-reporter.ts';
import { whyToGiveWay } from './later-writes.ts';
import { NeighborPoller } from './neighbors.ts';
import { siblingRank } from './relatives.ts';
import type { ServicePlan } from './service-plan.ts';
import { checkStep } from './step.checks.ts';
import {
  FIRST_STATE,
  type LineageAction,
  type LineageState,
  type StepFacts,
  stepLineage,
} from './step.ts';
import {
  isOfEnsemble,
  LINEAGE,
  type LineageSummary,
  type LiveStatus,
  putSummary,
} from './summary.ts';

export type LineageIo = Pick<BasicIo, 'clock' | 'disk' | 'checksums' | 'secrets' | 'logger'>;

/** The data directory of the server. */
export interface LineageDirectory {
  readonly dataDir: string;
  readonly dataLogDir: string;
  /** It has a seed that no ensemble has chosen yet. */
  hasUnchosenSeed(): Promise<boolean>;
  setAside(cause: SetAsideCause): Promise<{ readonly dataDir: string }>;
}

const ROUND_MS = SCHEDULE.lineage.periodMs;
const PURPOSES: number[] = [Purpose.lineage, Purpose.lineageNews];
const SPLIT =
  'possible split brain: another ensemble lists this server as a member; rejecting clients. To rejoin it, run "quoll resolve --keep old"';

export const NO_ORDER: Pick<LiveStatus, 'setsAside' | 'releases'> = { setsAside: [], releases: [] };

export interface LineageSelf {
  readonly serverId: number;
  readonly line: string;
  readonly servers: readonly NamedServer[];
  readonly initialConfiguration: Configuration;
  readonly peerIo: PeerIo;
  readonly listener: PeerListener;
  readonly peerPoll: PeerPoll;
  /** What keeps an empty server from joining. */
  readonly obstacle: Condition | null;
}

/** What lasts through the installation of a snapshot, which ends no hold and voids no order. */
export interface LineageMemory
  extends Pick<NeighborPoller, 'callers' | 'sinceMs'>,
    Pick<LocalHistoryReporter, 'leaderMs'>,
    Pick<ConflictReporter, 'linesToSet'> {
  readonly runId: number;
  readonly startedMs: number;
  readonly state: LineageState;
  readonly isLeaving: boolean;
}

/** Polls other ensembles, gives the facts to `stepLineage`, and performs its actions. */
export class LineageDriver {
  readonly self: LineageSelf;
  readonly localHistory: LocalHistoryReporter;
  readonly conflictReporter: ConflictReporter;
  readonly directory: LineageDirectory;
  readonly neighbors: NeighborPoller;
  /** See `LineageSummary.isRecovering`. */
  isRecovering = false;
  /** What `quoll resolve` asks of other servers, while it runs on this one. */
  order: typeof NO_ORDER = NO_ORDER;
  /** Set once an operator has given up this server's data. */
  departure: StartOverRequest | null = null;
  /** Its data has been moved aside, by an operator's choice or for a successor. */
  hasLeft = false;
  readonly io: LineageIo;
  private runId: number;
  private ancestors: readonly Ancestor[] = [];
  private stored = this.ancestors;
  private saving: Promise<unknown> = Promise.resolve();
  /** Null while the server is empty, or has a seed that no ensemble has chosen yet. */
  private clusterId: Uint8Array | null = null;
  private startedMs: number | null = null;
  private state: LineageState = FIRST_STATE;
  private isComparing = false;
  private readonly scope: Scope;
  /** Storage may close under a task, or the disk may be full. A later round tries again. */
  private readonly retry = (error: unknown) => this.io.logger.debug({ error }, 'lineage: retrying');

  constructor(
    self: LineageSelf,
    io: LineageIo,
    directory: LineageDirectory,
    settings: JoinSettings,
    scope: Scope,
  ) {
    this.scope = scope;
    scope.add(() => this.save());
    this.self = self;
    this.io = io;
    this.directory = directory;
    this.runId = new Reader(io.secrets.randomBytes(4)).i32();
    this.localHistory = new LocalHistoryReporter(io.clock, this.timeouts);
    this.conflictReporter = new ConflictReporter(this.localHistory, self.servers, settings);
    const { peerPoll, serverId } = self;
    const inFile = peerAddresses(self.servers, null).filter((one) => one.serverId !== serverId);
    this.neighbors = new NeighborPoller({
      peerPoll,
      clock: io.clock,
      hello: () => ({ clusterId: this.clusterId, line: self.line }),
      summaryAgeMs: this.timeouts.summaryAgeMs,
      listed: () => [...inFile, ...(this.localHistory.instance?.peering?.configuredOthers() ?? [])],
    });
  }

  get memory(): LineageMemory {
    const { runId, state, departure } = this;
    const { callers, sinceMs } = this.neighbors;
    const { leaderMs } = this.localHistory;
    const { linesToSet } = this.conflictReporter;
    const own = { runId, state, startedMs: this.startedMs ?? 0, isLeaving: departure !== null };
    return { ...own, callers, sinceMs, leaderMs, linesToSet };
  }

  /** Call before `load`. */
  resume(memory: LineageMemory): void {
    ({ runId: this.runId, state: this.state, startedMs: this.startedMs } = memory);
    ({ callers: this.neighbors.callers, sinceMs: this.neighbors.sinceMs } = memory);
    this.localHistory.leaderMs = memory.leaderMs;
    this.conflictReporter.linesToSet = memory.linesToSet;
    if (memory.isLeaving) this.leave();
  }

  /** Call before the quorum port opens, so that old members find a successor while it loads. */
  async load(): Promise<void> {
    const { io } = this;
    const { dataDir } = this.directory;
    const [ancestors, { newest }, summaries] = await Promise.all([
      readAncestors(io, dataDir),
      readSuperblocks(io.disk, io.checksums, pathsOf(dataDir).own),
      loadPeerNotes(io, dataDir),
    ]);
    const isUnchosen = ancestors.length > 0 && (await this.directory.hasUnchosenSeed());
    this.clusterId = isUnchosen ? null : (newest?.clusterId ?? null);
    this.ancestors = this.stored = ancestors;
    if (summaries !== null && newest !== null && sameBytes(summaries.clusterId, newest.clusterId))
      this.localHistory.memory = summaries;
    this.review();
    for (const purpose of PURPOSES) {
      this.self.listener.serve(purpose, (hello, frames) => {
        this.noteForeign(hello);
        this.localHistory.noteLeader();
        putSummary(frames.begin(FrameType.lineage), this.summary);
        frames.end();
        this.searchWrites();
        return null;
      });
    }
  }

  start(): void {
    // An empty server has no data that another ensemble could replace.
    const isEmpty = this.clusterId === null && this.ancestors.length === 0;
    this.startedMs ??= isEmpty ? Number.NEGATIVE_INFINITY : this.io.clock.monotonicMs();
    const task = schedulerOf(this.io.clock).start('lineage', () => {
      if (this.round() === 'idle') task.rest();
    });
    this.scope.own(task);
    this.round();
  }

  /** The data directory has been recovered. */
  belongsTo(clusterId: Uint8Array, state: State, memory: Memory = this.localHistory.memory): void {
    this.clusterId = clusterId;
    this.localHistory.recovered(state, memory);
    if (this.ancestors.length > 0) this.review();
  }

  attach(instance: LineageInstance, until: Scope): void {
    this.localHistory.attach(instance);
    until.add(() => this.localHistory.detach());
    this.round();
  }

  private get timeouts(): Timeouts {
    return this.self.peerIo.timeouts.configured;
  }

  get plan(): ServicePlan {
    return this.state.plan;
  }

  get refusesClients(): boolean {
    return this.plan.holds.some(({ by }) => by !== 'successor');
  }

  /** A restart stops the poll, so it waits until `quoll resolve` has told the other servers. */
  get mayDepart(): boolean {
    return this.order === NO_ORDER;
  }

  get barsElections(): boolean {
    return this.isLooking || this.plan.barsElections || this.departure !== null;
  }

  /** A starting server first looks for relatives, while it loads and its other checks run. */
  get isLooking(): boolean {
    if (this.state.look !== 'waiting') return false;
    const { ancestorCallMs, startCheckMs, startGraceMs } = this.timeouts;
    const lookedMs = this.io.clock.monotonicMs() - (this.startedMs ?? 0);
    if (lookedMs < (this.ancestors.length > 0 ? ancestorCallMs : startCheckMs)) return true;
    return lookedMs < startGraceMs && awaitedIn(this.listedPolls).length > 0;
  }

  private get listedPolls(): PollResult<LineageSummary>[] {
    return this.self.peerPoll.read(LINEAGE, this.neighbors.peers());
  }

  /** True for an ancestor or a sibling. */
  isRelative(clusterId: Uint8Array): boolean {
    const siblings = this.neighbors.all.filter(({ relation }) => relation === 'sibling');
    const all = [...this.ancestors, ...siblings.map(({ reply }) => reply)];
    return all.some((one) => isOfEnsemble(one, clusterId));
  }

  get summary(): LineageSummary {
    const { isRecovering, runId } = this;
    const { serverId, servers } = this.self;
    const clusterId = this.departure === null ? this.clusterId : null;
    const ancestors = clusterId === null ? [] : this.ancestors;
    const own = this.localHistory.describe();
    const inFile = addressesOfAll(servers);
    const addresses = [...new Set([...inFile, ...this.neighbors.addresses])];
    const logged =
      this.localHistory.instance?.replica.paxos.status.configuration.quorums.voters.length ?? 0;
    // A recovered server adds its peers one by one, so those that are waiting count too.
    const voters = Math.max(logged, 1 + serverIdsOf(this.neighbors.inContact('member')).length);
    const isAtHome = own.hasLeader || !areDisjoint(own.used.current, inFile);
    const heldBy = this.plan.holds.filter(({ by }) => by !== 'successor');
    return {
      ...own,
      serverId,
      clusterId,
      ancestors,
      isRecovering,
      listed: servers.map(({ id }) => id),
      details: { ...own, isAtHome, rank: siblingRank(voters, ancestors, inFile) },
      live: { ...own, ...this.order, runId, heldBy, addresses },
      dispute:
        clusterId === null && this.order === NO_ORDER
          ? undefined
          : this.conflictReporter.describe(),
    };
  }

  /**
   * Another server has dialled this one, or asked for its summary. A hello is not trusted. It only
   * makes this server poll the caller, and the reply decides.
   */
  noteForeign(hello: Hello): void {
    const { purpose, clusterId } = hello;
    const isForeign = clusterId !== null && !isOfEnsemble(hello, this.clusterId);
    const listsThis = purpose === Purpose.messages || PURPOSES.includes(purpose);
    const isNew = isForeign && listsThis && this.neighbors.noteCaller(hello);
    if (this.clusterId === null || !(isNew || purpose === Purpose.lineageNews)) return;
    this.review();
    this.neighbors.poll(this.neighbors.peers(), () => this.review());
  }

  /** Asks now, and decides again. */
  async ask(peers: readonly PeerAddress[] = this.neighbors.peers()): Promise<void> {
    await this.neighbors.ask(peers);
    this.review();
  }

  /** Brings the summary's evidence of client writes up to date, in the background. */
  searchWrites(): void {
    this.conflictReporter.refresh().catch(this.retry);
  }

  /** Ends the holds that have resulted from contacts until now. */
  release(): void {
    this.state = { ...this.state, releasedMs: this.io.clock.monotonicMs() };
    this.review();
  }

  /** Gives up this server's data. Its summary says so at once, and the next round moves it. */
  leave(): void {
    const reason = this.plan.conflict?.side === 'new' ? 'abandoned' : 'replaced';
    this.departure ??= this.setAsideRequest(reason, 'the operator chose the other ensemble');
    schedulerOf(this.io.clock).noteChange();
    this.scope.after(this.io.clock, ROUND_MS / 4, () => this.round());
  }

  private setAsideRequest(reason: string, detail: string, isDue = () => true): StartOverRequest {
    const change = async (): Promise<void> => {
      // A role that still runs would write into the moved files, or create new ones beside them.
      assert(this.scope.isEnded, 'the data is set aside before its role has closed');
      if (!isDue()) return;
      await this.directory.setAside({ reason, detail }).catch((error: unknown) => {
        this.io.logger.error({ error, reason: detail }, 'cannot change the data directory');
        throw error;
      });
      this.hasLeft = true;
    };
    return { reason: detail, change };
  }

  /** Runs at each round, answer and command. Nothing else acts on what other servers say. */
  private review(): void {
    const { clusterId, neighbors } = this;
    if (clusterId === null || this.departure || this.scope.isEnded) return;
    this.learn();
    const facts = this.gatherFacts();
    const { state, actions } = stepLineage(this.state, facts);
    if (CHECKS) checkStep(this.state, facts, { state, actions });
    this.state = state;
    const { conflict, misplaced, holds } = state.plan;
    if (neighbors.callers.size > 0 || (conflict ?? misplaced ?? holds[0]))
      schedulerOf(this.io.clock).noteChange();
    for (const action of actions) this.perform(action);
    if (this.departure === null)
      this.conflictReporter.update(clusterId, neighbors.all, state.plan.conflict !== null);
  }

  /** Brings the facts up to date: this server's own, the neighbors, and their ancestors. */
  private learn(): void {
    const { neighbors, localHistory } = this;
    localHistory.noteLeader();
    // Rescued or restored data ends at slot 1, so a later slot has had a leader.
    const hasFormed = ((localHistory.instance?.replica.state ?? localHistory.state)?.slot ?? 0) > 1;
    if (hasFormed && this.ancestors.some((one) => !one.hasFormed)) {
      this.ancestors = this.ancestors.map((one) => ({ ...one, hasFormed }));
      this.isRecovering = false;
    }
    const listed = addressesOfAll(this.self.servers);
    const { current, former } = localHistory.memory.used;
    const known = localHistory.instance?.peering?.knownAddresses ?? [
      ...listed,
      ...current,
      ...former,
    ];
    neighbors.update({ summary: this.summary, listed, known }, this.plan.holds);
    for (const { reply } of neighbors.inContact('member'))
      this.ancestors = mergeAncestors(this.ancestors, reply.ancestors);
  }

  private gatherFacts(): StepFacts {
    const { neighbors } = this;
    const { instance } = this.localHistory;
    const membership = instance?.replica.state.membership;
    const isAlone = membership?.number === 1 && membership.members.length === 1;
    return {
      summary: this.summary,
      runId: this.runId,
      neighbors: neighbors.all,
      listed: this.listedPolls.map(({ state, hasReacted }) => (hasReacted ? state : 'unasked')),
      isRunning: instance !== null,
      nowMs: this.io.clock.monotonicMs(),
      timeouts: this.timeouts,
      isSoleCreator: isAlone && instance?.mayHaveGrown === true,
      conflicts: instance?.peering?.admissionStatus.conflicts ?? [],
    };
  }

  private perform(action: LineageAction): void {
    if (action.kind === 'leave') {
      this.conflictReporter.linesToSet = action.linesToSet;
      this.leave();
    } else if (action.kind === 'report') {
      const { code, servers, detail } = action.finding;
      const message = action.isClaimed ? SPLIT : REASONS[code].message;
      this.io.logger.error({ servers, addresses: detail }, message);
    } else if (!this.isComparing) {
      this.isComparing = true;
      const compared = this.giveWay(action.successor).catch(this.retry);
      void compared.then(() => (this.isComparing = false));
    }
  }

  private round(): 'idle' | 'busy' {
    const { localHistory, neighbors, departure } = this;
    const { instance } = localHistory;
    if (this.scope.isEnded || this.clusterId === null) return 'busy';
    if (departure && this.mayDepart) instance?.startOver(departure).catch(this.retry);
    if (departure) return 'busy';
    this.review();
    void this.save();
    this.searchWrites();
    if (instance?.replica.hasLeader === false) localHistory.refreshPosition().catch(this.retry);
    // Members that do not reach the other ensemble themselves learn of it from this server.
    const hasNews = this.summary.live.heldBy.some(({ isFirstHand }) => isFirstHand);
    const purpose = hasNews ? Purpose.lineageNews : Purpose.lineage;
    const unsettled = this.unsettled();
    neighbors.poll(unsettled, () => this.review(), purpose);
    const isDone = unsettled.length === 0 && this.ancestors === this.stored;
    return isDone && instance?.replica.hasLeader === true ? 'idle' : 'busy';
  }

  private save(): Promise<unknown> {
    const { ancestors, stored, io, directory } = this;
    const write = () => writeAncestors(io, directory.dataDir, ancestors);
    if (ancestors !== stored)
      this.saving = this.saving.then(write).then(() => (this.stored = ancestors), this.retry);
    return this.saving;
  }

  private async giveWay({ ancestors }: LineageSummary): Promise<void> {
    const { localHistory } = this;
    const { instance } = localHistory;
    const record = findAncestor(ancestors, this.clusterId);
    if (instance === null || record === undefined) return;
    const { storage, replica } = instance;
    const { hash } = storage.log.tail;
    const { openings } = localHistory.memory;
    const position = await localHistory.refreshPosition();
    const log = { storage, position, openings, decidedSlot: replica.paxos.status.storedSlot };
    const why = await whyToGiveWay(log, record);
    // Until it has stopped, the server may acknowledge a write that the comparison has not seen.
    const isUnchanged = (): boolean => sameBytes(storage.log.tail.hash, hash);
    if (why === null || instance !== localHistory.instance || !isUnchanged()) return;
    await instance.startOver(this.setAsideRequest('replaced', why, isUnchanged));
  }

  /** A connected member that has a leader is not asked again, unless there is a dispute. */
  private unsettled(): PeerAddress[] {
    const { neighbors, plan, localHistory } = this;
    // A summary from before a move would look like a clone's once the former addresses are
    // forgotten.
    const isMoving = localHistory.memory.used.former.length > 0;
    if (isMoving || (plan.conflict ?? plan.misplaced ?? plan.holds[0])) return neighbors.peers();
    const isLed = ({ state, reply }: PollResult<LineageSummary>): boolean =>
      state === 'reply' && !!reply?.hasLeader && isOfEnsemble(reply, this.clusterId);
    // A server can restart on a clone's volume between two rounds.
    const isSettled = (peer: PeerAddress): boolean =>
      !!localHistory.instance?.peering?.isMember(peer.serverId) &&
      this.self.peerPoll.read(LINEAGE, [peer]).some(isLed);
    return neighbors.peers().filter((peer) => !isSettled(peer));
  }
}
