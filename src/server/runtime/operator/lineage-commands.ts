import { hexOf } from '../../../common/base/bytes.ts';
import { errorOf } from '../../../common/base/error-of.ts';
import type { OperatorFields } from '../../admin/operator-actions.ts';
import type { LineageStatus } from '../../admin/status.ts';
import { ArchiveCheck } from '../../archive/archive-check.ts';
import { archiveRefusal } from '../../archive/compare.ts';
import { compareWrites, rejoiningOf, selfIn, shownBy } from '../../cluster/lineage/comparison.ts';
import { type JoinSettings, lineText, type NumberedLine } from '../../cluster/lineage/dispute.ts';
import type { LineageDriver } from '../../cluster/lineage/driver.ts';
import { leadingObservers, observerRefusal } from '../../cluster/lineage/observer-check.ts';
import {
  type PeerAnswer,
  planRecovery,
  type Survivor,
} from '../../cluster/lineage/recovery-plan.ts';
import type { EnsembleConflict } from '../../cluster/lineage/service-plan.ts';
import { KEEP_CHOICES, type SideMember, sideOf } from '../../cluster/lineage/sides.ts';
import { LINEAGE } from '../../cluster/lineage/summary.ts';
import { answering, serverIdsOf } from '../../cluster/peer-poll.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import { isRunningAt } from '../../cluster/transport/running-check.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { rescueInPlace } from '../../datadir/rescue-in-place.ts';
import type { SetAside } from '../../datadir/set-aside.ts';
import { SetAsideDataMonitor } from '../../datadir/set-aside-monitor.ts';
import type { Condition } from '../../health/service-state.ts';
import type { Platform, StartupResults, TestSettings } from '../io.ts';
import { CommandRefusedError, type OperatorTable } from './dispatcher.ts';
import type { OperatorStatus, QuorumRecoveryReport } from './messages.ts';
import { CHANGED, resolve } from './resolve.ts';

type LineageCommandsIo = Platform &
  Pick<StartupResults, 'archiveKeys'> &
  Pick<TestSettings, 'archiveTuning' | 'storageSizes'>;

const REPLY_MS = 100;
const READING = 'the server is still reading its archive; run the command again';

type Commands = Pick<OperatorTable, 'status' | 'plan-recovery' | 'recover' | 'resolve'>;

/** Serves `quoll recover` and `quoll resolve`, which must work when no session can be opened. */
export class LineageCommands implements LineageStatus {
  /** Of the current role; null unless that is a member. */
  private current: LineageDriver | null = null;
  readonly setAsideWatch: SetAsideDataMonitor;
  /** For the driver of each role. */
  readonly joinSettings: JoinSettings;
  private readonly config: ServerConfig;
  private readonly io: LineageCommandsIo;
  /** It also has the archive's keys. */
  private roleIo: LineageCommandsIo;
  private readonly isServing: () => boolean;
  private readonly archiveCheck: ArchiveCheck;
  private failure: string | null = null;
  /** What `quoll resolve` had this server need, if the previous role has set its data aside. */
  private linesToSet: readonly NumberedLine[] | null = null;

  constructor(config: ServerConfig, io: LineageCommandsIo, isServing: () => boolean) {
    this.config = config;
    this.io = io;
    this.roleIo = io;
    this.isServing = isServing;
    this.joinSettings = joinSettingsOf(config);
    this.archiveCheck = new ArchiveCheck(config);
    this.setAsideWatch = new SetAsideDataMonitor(io, config);
  }

  attach(next: LineageDriver | null, roleIo: LineageCommandsIo = this.io): void {
    this.roleIo = roleIo;
    // `recover` restarts the role, and the other survivors must still see that it has run.
    const { isRecovering = false, departure = null } = this.current ?? {};
    if (next !== null) next.isRecovering = isRecovering && departure === null;
    this.linesToSet = this.current?.hasLeft ? this.current.conflictReporter.linesToSet : null;
    this.current = next;
  }

  /** True if this is a standalone server that has just given up its data for another ensemble. */
  get cannotRejoin(): boolean {
    return this.config.ensemble === null && this.current?.hasLeft === true;
  }

  get conflict(): EnsembleConflict | null {
    return this.current?.plan.conflict ?? null;
  }

  get conditions(): Condition[] {
    const { conflict = null, misplaced = null } = this.current?.plan ?? {};
    return [conflict, misplaced, this.obstacle].filter((found) => found != null);
  }

  private get obstacle(): Condition | null {
    const { current, linesToSet } = this;
    const obstacle = current?.self.obstacle ?? null;
    if (linesToSet === null) return obstacle;
    const isBlocked = obstacle?.code === 'bootstrap-blocked' && linesToSet.length > 0;
    if (current !== null && !isBlocked) return obstacle;
    return { code: 'awaiting-server-lines', detail: linesToSet.map(lineText).join(' ') };
  }

  get setAside(): readonly SetAside[] {
    return this.setAsideWatch.directories;
  }

  /** `recover` and `resolve` answer with the status before the change. */
  get table(): Commands {
    const changing = (act: typeof resolve) => async (request: OperatorFields, from: string) => {
      const before = this.status();
      await act(this.member(), request, from);
      return before;
    };
    return {
      status: { audit: null, run: ({ keep }) => this.statusFor(keep) },
      'plan-recovery': { audit: null, run: (request) => this.plan(this.member(), request) },
      recover: { audit: 'recover', run: changing(this.recover.bind(this)) },
      resolve: { audit: 'resolve', run: changing(resolve) },
    };
  }

  private member(): LineageDriver {
    if (this.current !== null) return this.current;
    throw new CommandRefusedError('this server is standalone, a dynamic observer, or restarting');
  }

  private async statusFor(choice: unknown): Promise<OperatorStatus> {
    const { current } = this;
    const keep = KEEP_CHOICES.find((one) => one === choice);
    if (keep === undefined || current === null) return this.status();
    const dueSlots = await compareWrites(current);
    const { conflict } = current.plan;
    if (conflict === null || current !== this.current) return this.status();
    const { lines, ...rejoining } = rejoiningOf(current, conflict, keep);
    return {
      ...this.status(),
      ...shownBy(current, conflict, dueSlots),
      rejoining: { ...rejoining, lines: lines.map(lineText) },
    };
  }

  private status(): OperatorStatus {
    const { current, conflict } = this;
    const summary = current?.summary;
    return {
      serverId: summary?.serverId ?? this.config.ensemble?.serverId ?? 0,
      clusterId: summary?.clusterId == null ? null : hexOf(summary.clusterId),
      isServing: this.isServing(),
      conflict,
      ...(current === null || conflict === null ? { sides: [] } : shownBy(current, conflict)),
      setAside: this.setAside.map(({ dataDir }) => dataDir),
      failure: this.failure,
    };
  }

  /** Compares this server with its peers, and then with its archive and the dynamic observers. */
  private async plan(
    lineage: LineageDriver,
    request: OperatorFields,
  ): Promise<QuorumRecoveryReport> {
    const plan = await planOf(lineage, request.keep);
    if (plan.refusal !== null) return { ...plan, archive: null };
    const { instance } = lineage.localHistory;
    if (instance === null) throw new CommandRefusedError(CHANGED);
    const acceptsLoss = request.acceptLoss === true;
    const archive = await this.archiveCheck.report(this.roleIo, instance, {
      isConfirmed: request.command === 'recover',
      acceptsLoss,
    });
    const comparison = archive?.comparison;
    if (comparison === null) return { ...plan, archive, refusal: READING };
    const observers = await leadingObservers(instance);
    const ofArchive = comparison === undefined ? null : archiveRefusal(comparison);
    const refusal = observerRefusal(observers) ?? ofArchive;
    if (refusal === null) return { ...plan, archive, observers };
    const archiveEnd = comparison?.state === 'ahead' ? comparison.slot : comparison?.state;
    return {
      ...plan,
      archive,
      observers,
      refusal: acceptsLoss ? null : refusal,
      mayLoseWrites: true,
      fingerprint: `${plan.fingerprint} ${archiveEnd} ${observers[0]?.slot}`,
    };
  }

  private async recover(
    lineage: LineageDriver,
    request: OperatorFields,
    from: string,
  ): Promise<void> {
    if (lineage.isRecovering)
      throw new CommandRefusedError('this server is being recovered already');
    // Before the peers are asked, so that of two concurrent commands at least one sees the other.
    lineage.isRecovering = true;
    try {
      const { refusal, fingerprint } = await this.plan(lineage, request);
      if (refusal !== null) throw new CommandRefusedError(refusal);
      if (fingerprint !== request.confirmed) throw new CommandRefusedError(CHANGED);
    } catch (error) {
      lineage.isRecovering = false;
      throw error;
    }
    const { serverId } = lineage.summary;
    this.io.logger.warn({ from }, 'recovering from quorum loss with the data of this server');
    this.failure = null;
    const change = (): Promise<void> => rescueInPlace(this.io, this.config, serverId);
    const restart = async (): Promise<void> => {
      if (lineage.localHistory.instance === null) throw new Error('the server is restarting');
      await lineage.localHistory.instance.startOver({ reason: 'quoll recover', change });
    };
    const fail = (error: unknown): void => {
      this.io.logger.error({ error, reason: 'quoll recover' }, 'cannot change the data directory');
      for (const one of [lineage, this.current ?? lineage]) one.isRecovering = false;
      this.failure = errorOf(error).message;
    };
    // Starting over closes all connections, so the reply to the operator goes first.
    this.io.clock.after(REPLY_MS, () => void restart().catch(fail));
  }
}

function joinSettingsOf({ ensemble, join }: ServerConfig): JoinSettings {
  const { autoReplace, applyServerLines } = ensemble ?? join;
  const appliesLines = applyServerLines !== 'never';
  return { isStandalone: ensemble === null, autoReplace, appliesLines };
}

/** Why a peer has sent no summary. */
async function withoutSummary(
  { self, io }: LineageDriver,
  { serverId, addresses }: PeerAddress,
  isRefused: boolean,
): Promise<PeerAnswer['answer']> {
  const rejected = addresses.map((one) => self.peerIo.authFailures?.at(one) ?? 'unknown');
  if (rejected.some((credential) => credential !== 'unknown')) return 'rejecting';
  if (isRefused) return 'refused';
  const ids = { serverId: self.serverId, toServerId: serverId };
  const checks = addresses.map((one) => isRunningAt(self.peerIo, io.clock, one, ids));
  return (await Promise.all(checks)).includes(true) ? 'handshake-failed' : 'silent';
}

async function planOf(
  lineage: LineageDriver,
  keep: unknown,
): Promise<Omit<QuorumRecoveryReport, 'archive'>> {
  const { localHistory, self } = lineage;
  const peers = lineage.neighbors.peers(localHistory.instance?.peering?.others());
  await Promise.all([lineage.ask(peers), localHistory.refreshPosition()]);
  const { summary } = lineage;
  if (localHistory.instance === null) {
    throw new CommandRefusedError(
      summary.clusterId === null
        ? 'this server has no data; run the command on a server that has'
        : 'this server is loading its data, or has been recovered and waits for empty servers',
    );
  }
  const { replica, peering } = localHistory.instance;
  const heard: SideMember[] = [selfIn(lineage)];
  const compare = async (peer: (typeof peers)[number]): Promise<PeerAnswer> => {
    const { serverId } = peer;
    const pollResults = self.peerPoll.read(LINEAGE, [peer]);
    const [first] = answering(pollResults);
    const isRefused = pollResults.some(({ state }) => state === 'refused');
    if (first === undefined)
      return { serverId, answer: await withoutSummary(lineage, peer, isRefused) };
    heard.push(first);
    const relation = lineage.neighbors.all.find((one) => one.serverId === serverId)?.relation;
    const conflicts =
      relation === 'resident' || (await peering?.conflictsAt(serverId, first.address));
    const isClone = relation === 'clone';
    return { serverId, answer: first.reply, conflicts: conflicts ?? null, isClone };
  };
  const answers = await Promise.all(peers.map(compare));
  const plan = planRecovery(
    summary,
    answers,
    replica.paxos.status.configuration.quorums,
    keep === 'this',
  );
  const { zxid, timeMs } = replica.state;
  const having = (test: (one: Survivor) => boolean): SideMember[] =>
    heard.filter(({ serverId }) => serverIdsOf(plan.servers.filter(test)).includes(serverId));
  const ours = having(({ position }) => position !== null);
  const conflicting = having(({ state }) => state === 'conflicting');
  // Those that conflict with this server may conflict with each other too.
  const others = conflicting.map((one) => sideOf('other', [one]));
  const sides = others.length === 0 ? [] : [sideOf('this', ours), ...others];
  // Whether a server without data is empty or unreachable changes nothing that may be lost.
  const compared = plan.servers.filter(
    (one) => one.position !== null || one.state === 'conflicting',
  );
  const fingerprint = JSON.stringify([hexOf(summary.clusterId ?? new Uint8Array()), compared]);
  return { ...plan, fingerprint, zxid, timeMs, sides };
}
