import { hexOf } from '../../../common/base/bytes.ts';
import { sleep } from '../../../common/io/clock.ts';
import type { ProcessStatus } from '../../admin/process-status.ts';
import { STANDALONE_SERVER_ID } from '../../cluster/voters.ts';
import { isExported, markExported } from '../../datadir/export-fence.ts';
import { withTargetLock } from '../../datadir/target-lock.ts';
import { surveyInSteps } from '../../datadir/zookeeper/export-survey.ts';
import { conditionIf } from '../../health/service-state.ts';
import { pathsOf } from '../../storage/files.ts';
import type { Io, Platform } from '../io.ts';
import { checkMembers, stopMembers } from './coordinator.ts';
import { hasZooKeeperServed } from './files.ts';
import type { HandBackChoices, Readiness, Run, RunProgress } from './messages.ts';
import { abandonOnDisk, Participant } from './participant.ts';
import { type Report, reportOf } from './protocol.ts';
import { type RunRecord, readAbandonments, readRunRecord } from './record.ts';
import type { RunningReplica } from './running-replica.ts';
import { type RunKeeper, ServingMember } from './serving-member.ts';
import { withStoppedPort } from './stopped-port.ts';

/** The answer to the command must leave before this server closes its client connections. */
const REPLY_MS = 20;
const IN_PROGRESS =
  'a hand-back is in progress; run "quoll hand-back --finish" or "quoll hand-back --cancel"';
const NOT_SERVING =
  'this server is starting, or is a dynamic observer; run the command on a member that serves';

/** A process's part in `quoll hand-back`, across the restarts of its replica. */
export class HandBack implements RunKeeper {
  private readonly io: Platform;
  private readonly status: ProcessStatus;
  /** Null unless a replica runs, and on a dynamic observer. */
  private member: ServingMember | null = null;
  /** The run for which the replica is stopping. */
  private joining: RunRecord | null = null;
  /** Null unless the replica is stopped for a run. */
  private participant: Participant | null = null;
  /** The latest run that this process has begun or joined. */
  private latest: { readonly run: Run; readonly hasCommand: boolean } | null = null;
  private isCancelled = false;
  /** By the id of the run. The reason is null if an earlier process had it. */
  private readonly abandoned = new Map<string, string | null>();

  constructor(io: Platform, status: ProcessStatus) {
    this.io = io;
    this.status = status;
    status.report(() => conditionIf((this.joining ?? this.participant) !== null, 'handing-back'));
  }

  /** Call when a member or a standalone server has a replica. The result ends that. */
  attach(running: RunningReplica): () => void {
    const member = new ServingMember(running, this.io, this.status, this);
    this.member = member;
    return () => {
      member.stop();
      if (this.member === member) this.member = null;
    };
  }

  /**
   * Call before each start, while the data directory is closed. If the server takes part in a run,
   * this returns only at its end. False means that the process must exit instead of starting.
   * `prepare` opens the ports for the command and for probes, and frees the replica's memory.
   */
  async mayStart(io: Io, prepare: () => Promise<void>): Promise<boolean> {
    const { dataDir } = this.status.config;
    const { joining } = this;
    // From here on, only the participant may abandon the run.
    this.joining = null;
    const isInRun = (joining ?? (await readRunRecord(io.disk, dataDir))) !== null;
    const take = (disk: Io['disk']) => this.takePart({ ...io, disk }, joining, prepare);
    try {
      if (isInRun && !(await withTargetLock(io.disk, pathsOf(dataDir).own, take))) return false;
    } finally {
      this.participant = null;
    }
    for (const id of await readAbandonments(io.disk, dataDir))
      if (!this.abandoned.has(id)) this.abandoned.set(id, null);
    return true;
  }

  /** A string is a refusal. */
  async check(choices: HandBackChoices): Promise<Readiness | string> {
    const member = this.servingMember;
    if (typeof member === 'string') return member;
    const readiness = await checkMembers(member, choices);
    const { clock, secrets } = this.io;
    const steps = surveyInSteps(member.running.replica.state, secrets);
    // A replica that has stopped gives up the memory of its tree.
    while (this.member === member) {
      const step = steps.next();
      if (step.done) return { ...readiness, survey: step.value };
      await new Promise<void>((resolve) => clock.afterTurn(resolve));
    }
    return NOT_SERVING;
  }

  /** `confirmed` is the configuration that the operator has seen. A string is a refusal. */
  async begin(choices: HandBackChoices, confirmed: unknown): Promise<RunProgress | string | null> {
    const { clock, secrets, logger } = this.io;
    const member = this.servingMember;
    if (typeof member === 'string') return member;
    const askedAtMs = clock.monotonicMs();
    const { isReady, configurationId, machines } = await checkMembers(member, choices);
    const roundMs = clock.monotonicMs() - askedAtMs;
    if (!isReady || configurationId !== confirmed)
      return 'the ensemble has changed since the check; run the command again';
    if (this.latest !== null && !this.abandoned.has(this.latest.run.id)) return IN_PROGRESS;
    const participants = machines.filter(({ isDown }) => !isDown).map(({ serverId }) => serverId);
    const run = { id: hexOf(secrets.randomBytes(16)), configurationId, participants, ...choices };
    this.latest = { run, hasCommand: true };
    this.isCancelled = false;
    void sleep(clock, REPLY_MS).then(async () => {
      const reason = await stopMembers(member, run, clock, roundMs);
      if (reason === null) return;
      // No participant can commit without this server, so the abandonment need not be durable.
      this.abandoned.set(run.id, reason);
      logger.warn({ reason }, 'hand-back: abandoned; serving again');
    });
    return this.takeProgress();
  }

  /** Null if this process knows of no run. */
  takeProgress(): RunProgress | null {
    if (this.participant !== null) return this.participant.takeProgress();
    if (this.latest === null) return null;
    const { id, participants, down } = this.latest.run;
    const own = this.abandonment(id);
    const reports = own === null ? [] : [own];
    return { serverId: this.serverId, participants, down, reports, unreachable: [] };
  }

  cancel(): RunProgress | null {
    this.isCancelled = true;
    this.participant?.cancel();
    return this.takeProgress();
  }

  abandonment(runId: string): Report | null {
    const reason = this.abandoned.get(runId);
    return reason === undefined ? null : reportOf(this.serverId, 'abandoned', reason);
  }

  join(record: RunRecord): void {
    this.joining = record;
    if (this.latest?.run.id === record.run.id) return;
    this.latest = { run: record.run, hasCommand: false };
    this.isCancelled = false;
  }

  withdraw(record: RunRecord): void {
    if (this.joining !== record) return;
    this.joining = null;
    this.abandoned.set(record.run.id, `server ${this.serverId} was restarting`);
  }

  private get servingMember(): ServingMember | string {
    if ((this.joining ?? this.participant) !== null) return IN_PROGRESS;
    return this.member ?? NOT_SERVING;
  }

  private get serverId(): number {
    return this.status.config.ensemble?.serverId ?? STANDALONE_SERVER_ID;
  }

  /** Runs under the lock of the directory, so no command exports or installs meanwhile. */
  private async takePart(
    io: Io,
    joining: RunRecord | null,
    prepare: () => Promise<void>,
  ): Promise<boolean> {
    const { config } = this.status;
    const { disk, stopped } = io;
    const { dataDir } = config;
    // An earlier process may have written its step, and failed before this fsync.
    await disk.syncDirectory(pathsOf(dataDir).own);
    const isMarked = await isExported(disk, dataDir);
    const record = isMarked ? await readRunRecord(disk, dataDir) : joining;
    // Without a record, the start finds the plain marker and refuses.
    if (record === null) return true;
    const { run, own } = record;
    if (isMarked) this.latest = { run, hasCommand: false };
    if (isMarked && own.step === 'exporting') {
      const reason = `server ${own.serverId} has restarted`;
      await abandonOnDisk({ ...io, stopped }, config, record, reason);
      this.abandoned.set(run.id, reason);
      return true;
    }
    if (isMarked && (await hasZooKeeperServed(disk, config))) {
      await markExported(disk, dataDir);
      return true;
    }
    const hasCommand = this.latest?.hasCommand === true;
    const participant = new Participant({ ...io, stopped }, config, record, hasCommand);
    this.participant = participant;
    if (this.isCancelled) participant.cancel();
    await prepare();
    await withStoppedPort(config, io, record, (questions) => participant.run(questions));
    if (participant.own.step !== 'abandoned') return false;
    this.abandoned.set(run.id, participant.own.failure);
    // The memory may not suffice for the exported tree beside the next one.
    await io.releaseMemory?.();
    return stopped?.aborted !== true;
  }
}
