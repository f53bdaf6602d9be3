import { hexOf, sameBytes } from '../../../common/base/bytes.ts';
import { errorOf } from '../../../common/base/error-of.ts';
import type { Member } from '../../../core/state/membership.ts';
import type { ProcessStatus } from '../../admin/process-status.ts';
import { asJson, takeJson } from '../../cluster/transport/questions.ts';
import { REASONS } from '../../health/reasons.ts';
import type { Platform } from '../io.ts';
import { checkFiles } from './files.ts';
import {
  type Consent,
  isExchange,
  isRequest,
  type MachineCheck,
  type Request,
  type Run,
  validated,
} from './messages.ts';
import { type Report, reportOf } from './protocol.ts';
import { quorumObstacle } from './readiness.ts';
import type { RunRecord } from './record.ts';
import type { RunningReplica } from './running-replica.ts';

const HOLD_MS_MAX = 20_000;
const LACKS_WRITES = 'its log may lack acknowledged writes';
/** Some steps of an export block the event loop, for a time that grows with the tree. */
const TREE_BYTES_PER_MS = 50_000;

/** What outlasts the replica. */
export interface RunKeeper {
  /** This server's report, if it has abandoned that run. */
  abandonment(runId: string): Report | null;
  /** The next start takes part in the run. */
  join(record: RunRecord): void;
  /** Abandons the run, unless that start has begun. */
  withdraw(record: RunRecord): void;
}

/** A member's part in a hand-back while its replica runs: it checks, holds and stops. */
export class ServingMember {
  readonly running: RunningReplica;
  private readonly io: Pick<Platform, 'clock' | 'disk' | 'logger' | 'absolutePath'>;
  private readonly status: ProcessStatus;
  private readonly keeper: RunKeeper;
  /** A member holds for one run at a time, so that two runs cannot share out the members. */
  private hold: { readonly runId: string; readonly cancelTimer: () => void } | null = null;
  private isStopped = false;

  constructor(
    running: RunningReplica,
    io: ServingMember['io'],
    status: ProcessStatus,
    keeper: RunKeeper,
  ) {
    this.running = running;
    this.io = io;
    this.status = status;
    this.keeper = keeper;
    const questions = running.peers?.questions;
    questions?.answer('handBack', (request, _, closed) =>
      this.answer(validated(takeJson(request), isRequest), closed).then(asJson),
    );
    questions?.answer('handBackReports', (request) => {
      const { runId } = validated(takeJson(request), isExchange);
      const report = keeper.abandonment(runId);
      return asJson({ runId, reports: report === null ? [] : [report], isCancelled: false });
    });
  }

  stop(): void {
    this.isStopped = true;
    this.hold?.cancelTimer();
    this.running.peers?.questions.stop();
  }

  /** The replica stops only after `answered`, because that closes all its connections. */
  async answer(
    request: Request,
    answered: Promise<void> = Promise.resolve(),
  ): Promise<MachineCheck | Consent> {
    if (request.ask === 'check') return this.check();
    const { run } = request;
    if (request.ask === 'hold' && request.holdMs <= 0) {
      if (this.hold?.runId === run.id) this.release();
      return { refusal: null, logEnd: '' };
    }
    const refusal = this.refusalOf(request);
    if (refusal === null && request.ask === 'hold') this.holdFor(run, request.holdMs);
    if (refusal === null && request.ask === 'stop') this.stopFor(run, answered);
    const { configuration, lastSlot, leaderId } = this.running.replica.paxos.status;
    return { refusal, logEnd: `${configuration.id} ${leaderId} ${lastSlot}` };
  }

  private async check(): Promise<MachineCheck> {
    const { disk, absolutePath = (path) => path } = this.io;
    const { config } = this.status;
    const { replica, peers } = this.running;
    const { installs, obstacles } = await checkFiles(
      disk,
      config,
      replica.state.tree.bytesUsed,
    ).catch((error: unknown) => ({ installs: false, obstacles: [errorOf(error).message] }));
    const others = peers?.others().map(({ serverId }) => serverId) ?? [];
    return {
      obstacles: [...this.obstacles, ...obstacles],
      installs,
      dataDir: absolutePath(config.dataDir),
      configurationId: replica.paxos.status.configuration.id,
      connected: others.filter((serverId) => peers?.addressOf(serverId) !== undefined),
      dynamicObservers: peers?.dynamicObservers() ?? [],
    };
  }

  /** A log that has lost entries says nothing about which writes were acknowledged. */
  private get obstacles(): string[] {
    const { replica, serverId, identity, peers } = this.running;
    const { isCorrupt, isRolledBack, configuration } = replica.paxos.status;
    const { membership } = replica.state;
    // An observer is not tied to a replica id.
    const isSelf = (one: Member): boolean =>
      one.id === serverId && (one.role === 'observer' || sameBytes(one.identity, identity));
    const isAdmitted =
      peers === null ||
      (membership?.number === configuration.id && membership.members.some(isSelf));
    const { reasons } = this.status.immediateService();
    const obstacles = reasons
      .filter(({ code }) => !REASONS[code].countsForQuorum || code === 'digest-mismatch')
      .map(({ message }) => message);
    if (isCorrupt || isRolledBack) obstacles.push(LACKS_WRITES);
    if (!isAdmitted) obstacles.push('is not a member of the current configuration yet');
    if (peers !== null && this.status.config.ensemble === null)
      obstacles.push('is configured as standalone, but is still a member');
    return obstacles;
  }

  private refusalOf({ ask, run }: Request & { readonly run: Run }): string | null {
    const { replica, serverId, peers } = this.running;
    const { configuration } = replica.paxos.status;
    const members = [serverId, ...(peers?.others().map((one) => one.serverId) ?? [])];
    if (this.isStopped) return 'is stopping or restarting';
    if (this.keeper.abandonment(run.id) !== null) return 'has abandoned this run';
    if (this.hold !== null && this.hold.runId !== run.id) return 'takes part in another hand-back';
    if (this.hold === null && ask === 'stop') return 'has waited too long for the other members';
    if (configuration.id !== run.configurationId) return 'has another membership';
    if (
      !run.participants.includes(serverId) ||
      run.participants.some((id) => !members.includes(id))
    )
      return 'has other members';
    // The last participants to stop have lost their leader by then.
    const obstacle = this.obstacles.find((one) => ask === 'hold' || one === LACKS_WRITES);
    return obstacle ?? quorumObstacle(configuration.quorums, run.participants);
  }

  /** Every participant holds, because any of them may become the leader meanwhile. */
  private holdFor({ id }: Run, holdMs: number): void {
    if (this.hold === null) this.io.logger.info({}, 'hand-back: holding writes');
    this.hold?.cancelTimer();
    const cancelTimer = this.io.clock.after(Math.min(holdMs, HOLD_MS_MAX), () => this.release());
    this.hold = { runId: id, cancelTimer };
    this.running.replica.holdProposals(true);
  }

  private release(): void {
    this.hold?.cancelTimer();
    this.hold = null;
    this.running.replica.holdProposals(false);
  }

  private stopFor(run: Run, answered: Promise<void>): void {
    const { replica, serverId, clusterId, identity, peers } = this.running;
    const { syncLimitMs } = this.status.config.timeouts;
    const record = {
      run,
      ensemble: hexOf(clusterId),
      identity: hexOf(identity),
      peers: (peers?.others() ?? [])
        .filter((one) => run.participants.includes(one.serverId))
        .map(({ serverId, addresses }) => ({ serverId, addresses })),
      patienceMs: syncLimitMs + Math.round(replica.state.tree.bytesUsed / TREE_BYTES_PER_MS),
      own: reportOf(serverId, 'exporting'),
    };
    this.isStopped = true;
    this.keeper.join(record);
    this.io.logger.info({}, 'hand-back: stopping the replica');
    answered.then(() => this.running.restart()).catch(() => this.keeper.withdraw(record));
  }
}
