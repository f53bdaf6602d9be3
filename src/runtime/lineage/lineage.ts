import { GRACE_MS } from '../../cluster/admission/election-plan.ts';
import { loadPeerNotes } from '../../cluster/admission/peer-notes.ts';
import { addressesOfAll, areDisjoint } from '../../cluster/admission/used-addresses.ts';
import type { Obstacle } from '../../cluster/bootstrap/plan.ts';
import { findAncestor, Succession } from '../../cluster/lineage/ancestor.ts';
import { isOfEnsemble, type LineageNote, putNote } from '../../cluster/lineage/note.ts';
import { siblingRank } from '../../cluster/lineage/relatives.ts';
import {
  type Neighbor,
  planService,
  type ServicePlan,
  UNDISPUTED,
} from '../../cluster/lineage/service-plan.ts';
import { idsOf, type Survey } from '../../cluster/survey.ts';
import { FrameType } from '../../cluster/transport/frames.ts';
import { type Hello, Purpose, sameId } from '../../cluster/transport/hello.ts';
import type { PeerListener } from '../../cluster/transport/listener.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import { peerAddresses } from '../../cluster/voters.ts';
import { readAncestors } from '../../datadir/ancestors.ts';
import type { Directories } from '../../datadir/offline.ts';
import { readSeedMarker } from '../../datadir/seed.ts';
import { setAside } from '../../datadir/set-aside.ts';
import { type Configuration, isVoter } from '../../paxos/configuration.ts';
import { Quorums } from '../../paxos/quorum.ts';
import type { NamedServer } from '../../protocol/ensemble-text.ts';
import { REASONS } from '../../server/service/reasons.ts';
import type { Membership } from '../../state/membership.ts';
import type { State } from '../../state/state.ts';
import { pathsOf } from '../../storage/files.ts';
import { readSuperblocks } from '../../storage/superblock.ts';
import type { Io } from '../io.ts';
import type { StartOverRequest } from '../startup/start-over.ts';
import { Ancestry } from './ancestry.ts';
import { Neighbors } from './neighbors.ts';
import { type LineageInstance, type Memory, OwnHistory } from './own-history.ts';
import { SuccessorWatch } from './successor-watch.ts';

const ROUND_MS = 1_000;
/** Members of a successor ask each other this often, in case a report was lost. */
const FULL_ROUND_EVERY = 30;
const PURPOSES = [Purpose.lineage, Purpose.contest, Purpose.lineageNews, Purpose.reopen];
const SPLIT =
  'possible split brain: another ensemble lists this server as a member; rejecting clients. To rejoin it, run "quoll resolve --keep old"';
const LOGGED: Partial<Record<string, string>> = {
  'contested-ensemble':
    'the ensemble that this one replaced is running: rejecting clients until "quoll resolve" chooses one of them',
  'replaced-ensemble':
    'a rescued or restored copy of this ensemble runs at a listed address: choose one of them with "quoll resolve"',
};

export interface LineageSelf {
  readonly serverId: number;
  readonly line: string;
  readonly servers: readonly NamedServer[];
  readonly initialConfiguration: Configuration;
  readonly config: { readonly mayHaveGrown?: boolean } | null;
  /** The members in slot 1, if the log still has that entry. */
  readonly firstMembership?: Membership | null;
  readonly listener: PeerListener;
  readonly survey: Survey;
  /** What keeps an empty server from joining. */
  readonly obstacle?: Obstacle | null;
}

/**
 * Surveys other ensembles, and carries out `planService` and `judgeSuccessor`. A server sets its
 * data aside only because of what it has read at a listed address, never for what a caller says.
 */
export class Lineage {
  readonly self: LineageSelf;
  readonly own: OwnHistory;
  readonly directories: Directories;
  ancestry: Ancestry;
  plan: ServicePlan = UNDISPUTED;
  readonly neighbors: Neighbors;
  /** Set while `quoll recover` acts on this server. */
  isRecovering = false;
  /** The operator's choice, while this server of the old ensemble passes it on. */
  keeps: 'old' | 'new' | null = null;
  private readonly io: Io;
  private readonly successors: SuccessorWatch;
  /** Null while the server is empty, or has a seed that no ensemble has chosen yet. */
  private clusterId: Uint8Array | null = null;
  /** True until the first round has ended. */
  private isLooking = true;
  private startedMs = 0;
  private rounds = 0;
  private round: Promise<void> | null = null;
  private wantsRound = false;
  /** A caller can start one extra round between two timed ones. */
  private asksBack = true;
  private isStopped = false;
  private stopRounds = (): void => {};

  constructor(self: LineageSelf, io: Io, directories: Directories) {
    this.self = self;
    this.io = io;
    this.directories = directories;
    this.ancestry = new Ancestry(io, directories.dataDir, []);
    this.own = new OwnHistory(io.clock);
    const { survey, serverId } = self;
    const inFile = peerAddresses(self.servers, null).filter((one) => one.serverId !== serverId);
    this.neighbors = new Neighbors({
      ...{ survey, clock: io.clock, hello: () => ({ clusterId: this.clusterId, line: self.line }) },
      listed: () => [...inFile, ...(this.own.instance?.peering.configuredOthers?.() ?? [])],
    });
    this.successors = new SuccessorWatch(this.own, this.neighbors);
  }

  /** Call before the quorum port opens, so that old members find a successor while it loads. */
  async load(): Promise<void> {
    const { io } = this;
    const { dataDir } = this.directories;
    const [ancestors, { newest }, notes] = await Promise.all([
      readAncestors(io, dataDir),
      readSuperblocks(io.disk, io.checksums, pathsOf(dataDir).own),
      loadPeerNotes(io, dataDir),
    ]);
    const seed = ancestors.length === 0 ? null : await readSeedMarker(io.disk, dataDir);
    const isUnchosen = typeof seed === 'object' && seed !== null && seed.kind !== 'spent';
    this.clusterId = isUnchosen ? null : (newest?.clusterId ?? null);
    this.ancestry = new Ancestry(io, dataDir, ancestors);
    if (notes !== null && newest !== null && sameId(notes.clusterId, newest.clusterId))
      this.own.memory = notes;
    this.review();
    for (const purpose of PURPOSES) {
      this.self.listener.serve(purpose, (hello, frames) => {
        this.noteQuestion(hello);
        putNote(frames.begin(FrameType.lineage), this.note);
        frames.end();
        return null;
      });
    }
  }

  start(): void {
    this.startedMs = this.io.clock.monotonicMs();
    this.isLooking = this.clusterId !== null;
    this.stopRounds = this.io.clock.every(ROUND_MS, () => this.requestRound());
    this.requestRound();
  }

  /** The data directory has been recovered. */
  belongsTo(clusterId: Uint8Array, state: State, memory: Memory = this.own.memory): void {
    this.clusterId = clusterId;
    Object.assign(this.own, { state, memory });
  }

  attach(instance: LineageInstance): void {
    Object.assign(this.own, { instance, state: null });
    this.requestRound();
  }

  detach(): void {
    this.own.describe();
    this.own.instance = null;
  }

  /** Resolves when nothing is being written any more. */
  async stop(): Promise<void> {
    this.isStopped = true;
    this.stopRounds();
    await this.ancestry.save();
  }

  get refusesClients(): boolean {
    return this.plan.refusesClients;
  }

  /** A starting member first looks for a successor, but a silent address delays it only briefly. */
  get holdsElections(): boolean {
    if (!this.isLooking) return this.plan.holdsElections;
    this.review();
    const isEarly = this.io.clock.monotonicMs() - this.startedMs < GRACE_MS;
    const isLed = this.neighbors.answering('member').some(({ reply }) => reply.hasLeader);
    return this.plan.holdsElections || (isEarly && !isLed);
  }

  /** Set once the operator has chosen the ensemble that this one was meant to replace. */
  get abandonment(): StartOverRequest | null {
    return this.ancestry.in(Succession.keptOld).length === 0 ? null : this.abandon();
  }

  abandon(): StartOverRequest {
    return this.setAsideRequest('abandoned', 'the operator chose the old ensemble');
  }

  /** True for an ancestor or a sibling. */
  isRelative(clusterId: Uint8Array): boolean {
    const isSibling = (one: Neighbor) =>
      one.relation === 'sibling' && isOfEnsemble(one.reply, clusterId);
    return !!findAncestor(this.ancestry.ancestors, clusterId) || this.neighbors.all.some(isSibling);
  }

  get note(): LineageNote {
    const { clusterId, isRecovering, keeps } = this;
    const { serverId, servers, initialConfiguration } = this.self;
    const members = [serverId, ...idsOf(this.neighbors.answering('member'))];
    // The file may lack the voters that reconfig has added.
    const logged = this.own.instance?.replica.paxos.configuration ?? initialConfiguration;
    const held = members.filter((id) => isVoter(initialConfiguration, id) || isVoter(logged, id));
    const isQuorum = new Quorums(initialConfiguration.quorums).isElectionQuorum(new Set(held));
    const [own, listed] = [this.own.describe(), addressesOfAll(servers)];
    const rank = siblingRank({ voters: held.length, isQuorum }, this.ancestry.ancestors, listed);
    const isAtHome = own.hasLeader || !areDisjoint(own.used.current, listed);
    return {
      ...{ ...own, serverId, clusterId, isRecovering },
      keepsOld: keeps === 'old',
      keepsNew: keeps === 'new',
      listed: servers.map(({ id }) => id),
      ancestors: clusterId === null ? [] : this.ancestry.ancestors,
      details: { ...own, isAtHome, rank, rivalRank: this.plan.rivalRank },
    };
  }

  /** A member of another ensemble has dialled this server by its id. */
  noteForeign(hello: Hello): void {
    if (hello.purpose === Purpose.messages) this.neighbors.noteCaller(hello);
  }

  /** Asks now, and decides again. */
  async ask(peers: readonly PeerAddress[] = this.neighbors.peers()): Promise<void> {
    await this.neighbors.ask(peers);
    this.review();
  }

  /** Leaves time for the reply to the operator, because starting over closes all connections. */
  startOverSoon(request: StartOverRequest, onFailure: (error: unknown) => void = () => {}): void {
    this.io.clock.after(ROUND_MS / 10, () => {
      const stopping = (): Promise<void> => Promise.reject(new Error('the server is restarting'));
      (this.own.instance?.startOver ?? stopping)(request).catch((error: unknown) => {
        this.io.logger.error({ error, reason: request.reason }, 'cannot change the data directory');
        onFailure(error);
      });
    });
  }

  private setAsideRequest(reason: string, detail: string): StartOverRequest {
    const change = async (): Promise<void> => {
      await setAside(this.io, this.directories, { reason, detail });
    };
    return { reason: detail, change };
  }

  /** Plans again from what the survey has, and logs each new finding. */
  review(): void {
    if (this.clusterId === null) return;
    const peering = this.own.instance?.peering;
    const listed = addressesOfAll(this.self.servers);
    const { current, former } = this.own.memory.used;
    const known = peering?.knownAddresses ?? [...listed, ...current, ...former];
    this.neighbors.update({ note: this.note, listed, known });
    const membership = this.own.instance?.replica.state.membership;
    const isAlone = membership?.number === 1 && membership.members.length === 1;
    const [before, { verdict }] = [this.plan, this.successors];
    const facts = {
      note: this.note,
      verdict,
      isContested: this.ancestry.refusesClients,
      // Rescued data has no first membership.
      isSoleCreator: isAlone && !!this.self.config?.mayHaveGrown && !!this.self.firstMembership,
      conflicts: peering?.admissionStatus?.conflicts ?? [],
    };
    this.plan = planService(facts, this.neighbors.all, before);
    for (const key of ['conflict', 'misplaced'] as const) {
      const found = this.plan[key];
      if (found === null || found.code === before[key]?.code) continue;
      const why = verdict !== null &&
        'why' in verdict &&
        key === 'conflict' && { reason: verdict.why };
      const message = this.plan.isClaimed
        ? SPLIT
        : (LOGGED[found.code] ?? REASONS[found.code].message);
      this.io.logger.error({ servers: found.servers, addresses: found.detail, ...why }, message);
    }
  }

  private noteQuestion(hello: Hello): void {
    const { clusterId, ancestry } = this;
    const { purpose } = hello;
    if (clusterId === null) return;
    if (purpose === Purpose.lineageNews) this.neighbors.poll(() => this.takeNews());
    if (hello.clusterId === null || sameId(hello.clusterId, clusterId)) return;
    this.neighbors.noteCaller(hello);
    const ancestor = findAncestor(ancestry.ancestors, hello.clusterId);
    const before = ancestry.ancestors;
    const contests = purpose === Purpose.contest || purpose === Purpose.reopen;
    // Version 0.2.0 sends no line, and contests without a quorum too. It has to be seen serving.
    if (ancestor && contests && hello.line !== '')
      ancestry.contest(ancestor, purpose === Purpose.reopen);
    // The caller may be a relative that has just started.
    if (ancestry.ancestors === before && (ancestor !== undefined || !this.asksBack)) return;
    this.asksBack = false;
    this.review();
    this.requestRound(false);
  }

  private takeNews(): void {
    if (this.isStopped) return;
    this.review();
    this.ancestry.takeNews(this.neighbors);
    this.review();
    void this.ancestry.save();
  }

  private requestRound(isTimed = true): void {
    if (isTimed) this.asksBack = true;
    if (this.isStopped || this.clusterId === null) return;
    this.wantsRound = this.round !== null;
    this.round ??= this.runRound()
      // Storage may close under a round. The next instance starts another.
      .catch((error: unknown) => this.io.logger.debug({ error }, 'lineage check interrupted'))
      .finally(() => {
        this.round = null;
        if (this.wantsRound) this.requestRound(false);
      });
  }

  private async runRound(): Promise<void> {
    const { ancestry, own, neighbors } = this;
    const { instance } = own;
    const { hasLeader } = own.describe();
    if (instance !== null && !instance.replica.hasLeader) await own.refreshPosition();
    if (hasLeader || instance?.replica.state.membership != null)
      ancestry.advance(ancestry.ancestors, Succession.served);
    // Read first: a choice that arrives meanwhile has not been announced yet.
    const { abandonment } = this;
    await Promise.all([ancestry.save(), ancestry.announce(neighbors, this.clusterId)]);
    if (abandonment !== null) return instance?.startOver(abandonment);
    await this.askUnsettled();
    this.takeNews();
    ancestry.watch(neighbors);
    const verdict = await this.successors.judge(this.note);
    this.review();
    this.isLooking = false;
    if (this.plan.conflict?.code === 'split-ensemble' && this.plan.rivalRank >= 0)
      await neighbors.sendTo('member', Purpose.lineageNews);
    if (verdict === null || instance === null || this.isStopped) return;
    if (verdict.kind === 'yield')
      return instance.startOver(this.setAsideRequest('replaced', verdict.why));
    if (verdict.kind !== 'contest' && verdict.kind !== 'reopen') return;
    // An observer can neither form a second ensemble nor have made a write durable.
    if (!isVoter(instance.replica.paxos.configuration, this.self.serverId)) return;
    await neighbors.sendTo('successor', Purpose[verdict.kind]);
  }

  /** A connected member that has a leader is not asked again, unless there is a dispute. */
  private async askUnsettled(): Promise<void> {
    const { neighbors, plan, own } = this;
    const isDue = this.ancestry.ancestors.length > 0 && ++this.rounds % FULL_ROUND_EVERY === 0;
    // A note from before a move would look like a clone's once the former addresses are forgotten.
    const isMoving = own.memory.used.former.length > 0;
    if (isDue || isMoving || plan.conflict !== null || plan.misplaced !== null) return this.ask();
    const peering = own.instance?.peering;
    const isSettled = (peer: PeerAddress): boolean =>
      // A server can restart on a clone's volume between two rounds.
      peering?.isMember?.(peer.serverId) === true &&
      this.self.survey
        .read('lineage', [peer])
        .some(
          ({ state, reply }) =>
            state === 'refused' ||
            (state === 'reply' && reply?.hasLeader && isOfEnsemble(reply, this.clusterId)),
        );
    const unsettled = neighbors.peers().filter((peer) => !isSettled(peer));
    await this.ask(unsettled);
    // The verdict needs to know whether any member serves.
    const hasSkipped = unsettled.length < neighbors.peers().length;
    if (hasSkipped && neighbors.answering('successor').length > 0) await this.ask();
  }
}
