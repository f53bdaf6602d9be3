import type { EnsembleConflict, LineageStatus } from '../../admin/status.ts';
import { hexOf } from '../../base/bytes.ts';
import { errorOf } from '../../base/error-of.ts';
import {
  type PeerAnswer,
  planRecovery,
  type Survivor,
} from '../../cluster/lineage/recovery-plan.ts';
import { type Member, sideOf } from '../../cluster/lineage/sides.ts';
import { answering, idsOf } from '../../cluster/survey.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { rescueInPlace } from '../../datadir/rescue-in-place.ts';
import type { SetAside } from '../../datadir/set-aside.ts';
import type { Condition } from '../../server/service/state.ts';
import type { Io } from '../io.ts';
import { type OperatorTable, Refusal } from '../operator/dispatcher.ts';
import type { OperatorStatus, RecoveryReport } from '../operator/messages.ts';
import type { Lineage } from './lineage.ts';
import { resolve, selfIn, sidesOf } from './resolve.ts';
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
    return this.current?.plan.conflict ?? null;
  }

  get conditions(): Condition[] {
    const { conflict = null, misplaced = null } = this.current?.plan ?? {};
    return [conflict, misplaced, this.current?.self.obstacle].filter((found) => found != null);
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
      'plan-recovery': { audit: null, run: ({ keep }) => planOf(this.member(), keep) },
      recover: {
        audit: 'recover',
        run: (request, from) => changing(() => this.recover(this.member(), request, from)),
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
    const { current, conflict } = this;
    const note = current?.note;
    return {
      serverId: note?.serverId ?? this.config.ensemble?.serverId ?? 0,
      clusterId: note?.clusterId == null ? null : hexOf(note.clusterId),
      isServing: this.isServing(),
      conflict,
      sides: current === null || conflict === null ? [] : sidesOf(current, conflict.side),
      setAside: this.setAside.map(({ dataDir }) => dataDir),
      failure: this.failure,
    };
  }

  private async recover(
    lineage: Lineage,
    { confirmed, keep }: Readonly<Record<string, unknown>>,
    from: string,
  ): Promise<void> {
    if (lineage.isRecovering) throw new Refusal('this server is being recovered already');
    // Before the peers are asked, so that of two concurrent commands at least one sees the other.
    lineage.isRecovering = true;
    try {
      const { refusal, fingerprint } = await planOf(lineage, keep);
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
    if (keep !== 'old' && keep !== 'new' && keep !== 'this')
      throw new Refusal('keep must be "old", "new" or "this"');
    await lineage.ask();
    const { conflict } = lineage.plan;
    if (conflict === null) throw new Refusal('this server knows of no second ensemble');
    const problem = await resolve(lineage, conflict.side, keep);
    if (problem !== null) throw new Refusal(problem);
    this.io.logger.warn({ keep, from }, 'the operator has chosen between two ensembles');
  }
}

async function planOf(lineage: Lineage, keep: unknown): Promise<RecoveryReport> {
  const { own, self } = lineage;
  const peers = lineage.neighbors.peers(own.instance?.peering.others?.());
  await Promise.all([lineage.ask(peers), own.refreshPosition()]);
  const { note } = lineage;
  if (own.instance === null) {
    throw new Refusal(
      note.clusterId === null
        ? 'this server has no data; run the command on a server that has'
        : 'this server is loading its data, or has been recovered and waits for empty servers',
    );
  }
  const { replica, peering } = own.instance;
  const heard: Member[] = [selfIn(lineage)];
  const compare = async (peer: (typeof peers)[number]): Promise<PeerAnswer> => {
    const { serverId } = peer;
    const sightings = self.survey.read('lineage', [peer]);
    const [first] = answering(sightings);
    if (first === undefined)
      return {
        serverId,
        answer: sightings.some(({ state }) => state === 'refused') ? 'refused' : 'silent',
      };
    heard.push(first);
    const relation = lineage.neighbors.all.find((one) => one.serverId === serverId)?.relation;
    const conflicts =
      relation === 'resident' || (await peering.conflictsAt?.(serverId, first.address));
    return {
      serverId,
      answer: first.reply,
      conflicts: conflicts ?? null,
      isClone: relation === 'clone',
    };
  };
  const answers = await Promise.all(peers.map(compare));
  const plan = planRecovery(note, answers, replica.paxos.configuration.quorums, keep === 'this');
  const { zxid, timeMs } = replica.state;
  const having = (test: (one: Survivor) => boolean): Member[] =>
    heard.filter(({ serverId }) => idsOf(plan.servers.filter(test)).includes(serverId));
  const ours = having(({ position }) => position !== null);
  const conflicting = having(({ state }) => state === 'conflicting');
  // Those that conflict with this server may conflict with each other too.
  const others = conflicting.map((one) => sideOf('other', [one]));
  const sides = others.length === 0 ? [] : [sideOf('this', ours), ...others];
  // Whether a server without data is empty or unreachable changes nothing that may be lost.
  const compared = plan.servers.filter(
    (one) => one.position !== null || one.state === 'conflicting',
  );
  const fingerprint = JSON.stringify([hexOf(note.clusterId ?? new Uint8Array()), compared]);
  return { ...plan, fingerprint, zxid, timeMs, sides };
}
