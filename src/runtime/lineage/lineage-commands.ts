import type { EnsembleConflict, LineageStatus } from '../../admin/status.ts';
import { hexOf } from '../../base/bytes.ts';
import { errorOf } from '../../base/error-of.ts';
import { planRecovery } from '../../cluster/lineage/recovery-plan.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { rescueInPlace } from '../../datadir/rescue-in-place.ts';
import type { SetAside } from '../../datadir/set-aside.ts';
import type { Io } from '../io.ts';
import { type OperatorTable, Refusal } from '../operator/desk.ts';
import type { OperatorStatus, RecoveryReport } from '../operator/messages.ts';
import type { Lineage } from './lineage.ts';
import { SetAsideWatch } from './set-aside-watch.ts';

type Commands = Pick<OperatorTable, 'status' | 'plan-recovery' | 'recover' | 'resolve'>;

/** Serves `quoll recover` and `quoll resolve`, which must work when no session can be opened. */
export class LineageCommands implements LineageStatus {
  /** Of the current role; null unless that is a member. */
  current: Lineage | null = null;
  readonly setAsideWatch: SetAsideWatch;
  private readonly config: ServerConfig;
  private readonly io: Io;
  private readonly isServing: () => boolean;
  private failure: string | null = null;

  constructor(config: ServerConfig, io: Io, isServing: () => boolean) {
    this.config = config;
    this.io = io;
    this.isServing = isServing;
    this.setAsideWatch = new SetAsideWatch(io, config);
  }

  get conflict(): EnsembleConflict | null {
    return this.current?.conflict ?? null;
  }

  get setAside(): readonly SetAside[] {
    return this.setAsideWatch.directories;
  }

  /** `recover` and `resolve` answer with the status before the change. */
  get table(): Commands {
    const changing = async (change: () => Promise<void>): Promise<OperatorStatus> => {
      const before = this.status();
      await change();
      return before;
    };
    return {
      status: { audit: null, run: () => Promise.resolve(this.status()) },
      'plan-recovery': { audit: null, run: () => planOf(this.member()) },
      recover: {
        audit: 'recover',
        run: ({ confirmed }, from) => changing(() => this.recover(this.member(), confirmed, from)),
      },
      resolve: {
        audit: 'resolve',
        run: ({ keep }, from) => changing(() => this.resolve(this.member(), keep, from)),
      },
    };
  }

  private member(): Lineage {
    if (this.current !== null) return this.current;
    throw new Refusal('this server is standalone, a dynamic observer, or restarting');
  }

  private status(): OperatorStatus {
    const note = this.current?.note;
    return {
      serverId: note?.serverId ?? this.config.ensemble?.serverId ?? 0,
      clusterId: note?.clusterId == null ? null : hexOf(note.clusterId),
      isServing: this.isServing(),
      conflict: this.conflict,
      setAside: this.setAside.map(({ dataDir }) => dataDir),
      failure: this.failure,
    };
  }

  private async recover(lineage: Lineage, confirmed: unknown, from: string): Promise<void> {
    if (lineage.isRecovering) throw new Refusal('this server is being recovered already');
    // Before the peers are asked, so that of two concurrent commands at least one sees the other.
    lineage.isRecovering = true;
    try {
      const { refusal, fingerprint } = await planOf(lineage);
      if (refusal !== null) throw new Refusal(refusal);
      if (fingerprint !== confirmed)
        throw new Refusal('the servers have changed since the comparison; run the command again');
    } catch (error) {
      lineage.isRecovering = false;
      throw error;
    }
    const { serverId } = lineage.note;
    this.io.logger.warn({ from }, 'recovering from quorum loss with the data of this server');
    this.failure = null;
    const change = (): Promise<void> => rescueInPlace(this.io, lineage.directories, serverId);
    lineage.startOverSoon({ reason: 'quoll recover', change }, (error) => {
      lineage.isRecovering = false;
      this.failure = errorOf(error).message;
    });
  }

  private async resolve(lineage: Lineage, keep: unknown, from: string): Promise<void> {
    if (keep !== 'old' && keep !== 'new') throw new Refusal('keep must be "old" or "new"');
    if (lineage.conflict === null) throw new Refusal('this server knows of no second ensemble');
    const problem = await lineage.resolve(keep);
    if (problem !== null) throw new Refusal(problem);
    this.io.logger.warn({ keep, from }, 'the operator has chosen between two ensembles');
  }
}

async function planOf(lineage: Lineage): Promise<RecoveryReport> {
  const [peers] = await Promise.all([lineage.askAll(), lineage.own.refreshPosition()]);
  const { note } = lineage;
  const replica = lineage.own.instance?.replica;
  if (replica === undefined) {
    throw new Refusal(
      note.clusterId === null
        ? 'this server has no data; run the command on a server that has'
        : 'this server is loading its data, or has been recovered and waits for empty servers',
    );
  }
  const plan = planRecovery(note, peers, replica.paxos.configuration.quorums);
  const { zxid, timeMs } = replica.state;
  // Whether a server without data is empty or unreachable changes nothing that may be lost.
  const compared = plan.servers.filter(({ position }) => position !== null);
  const fingerprint = JSON.stringify([hexOf(note.clusterId ?? new Uint8Array()), compared]);
  return { ...plan, fingerprint, zxid, timeMs };
}
