import type { StopVerdict } from '../../server/health/ensemble/safe-to-stop.ts';

export interface PodState {
  readonly ordinal: number;
  /** When it was deleted, by the API server's clock, in whole seconds. */
  readonly deletedAt: number | null;
  /** Ready, and created from the StatefulSet's present template. */
  readonly isRolledOut: boolean;
}

export interface Workload {
  /** Null if the StatefulSet has been deleted. */
  readonly replicas: number | null;
  readonly isNamespaceDeleted: boolean;
  readonly pods: readonly PodState[];
}

export interface Observation {
  /** Null if the local server does not answer. */
  readonly verdict: StopVerdict | null;
  /** Whether this server or another voter serves. */
  readonly isServing: boolean;
  /** Without the Kubernetes API, only DNS shows whether the headless Service still exists. */
  readonly workload: Workload | 'unknown' | 'service-deleted';
  /** The ids of deleted pods whose own verdict lists this server as not ready. */
  readonly notCountedBy?: readonly number[];
}

export interface StopStep {
  readonly stop: boolean;
  readonly reason: string;
}

/** A pod that is deleted in the same second is visible by the second round. */
const ROUNDS_SAFE = 2;
/** Longer than an election, and than a process needs to install its SIGTERM handler. */
const ROUNDS_WITHOUT_QUORUM = 10;
const ROUNDS_WITHOUT_ANSWER = 30;

interface Judgement {
  /** The number of consecutive rounds with this reason after which the pod stops. */
  readonly rounds: number;
  readonly reason: string;
}

const stopAfter = (rounds: number, reason: string): Judgement => ({ rounds, reason });
const hold = (reason: string): Judgement => stopAfter(Number.POSITIVE_INFINITY, reason);

/**
 * Decides, once a second, whether a deleted voter pod may exit. The pods take no lock: each derives
 * the same order from the API server's deletion times, and waits for those before it.
 */
export class StopPlan {
  private readonly ordinal: number;
  private hasServed = false;
  private reason = '';
  private rounds = 0;

  constructor(ordinal: number) {
    this.ordinal = ordinal;
  }

  next(observation: Observation): StopStep {
    this.hasServed ||= observation.isServing;
    const { rounds, reason } = this.judge(observation);
    this.rounds = reason === this.reason ? this.rounds + 1 : 1;
    this.reason = reason;
    return { stop: this.rounds >= rounds, reason };
  }

  private judge({ verdict, workload, notCountedBy = [] }: Observation): Judgement {
    const own = typeof workload === 'string' ? undefined : this.podIn(workload);
    if (own?.deletedAt === null) return stopAfter(1, 'the kubelet is stopping the container');
    if (verdict === null) {
      const rounds = this.hasServed ? ROUNDS_WITHOUT_ANSWER : ROUNDS_WITHOUT_QUORUM;
      return stopAfter(rounds, 'the server does not answer');
    }
    if (isShutdown(workload)) return stopAfter(ROUNDS_SAFE, 'the whole ensemble is stopping');
    // A quorum that is lost while this pod waits can return only if the pod is still there.
    if (!this.hasServed && !verdict.safe) {
      return stopAfter(ROUNDS_WITHOUT_QUORUM, 'the ensemble has no quorum to protect');
    }
    if (typeof workload === 'string' || own === undefined) {
      // The pods cannot see each other's deletion, so each waits for a different time.
      const rounds = ROUNDS_SAFE + 3 * this.ordinal;
      return allows(verdict) ? stopAfter(rounds, verdict.message) : hold(verdict.message);
    }
    const blocker = this.blocker(workload, own, verdict, notCountedBy);
    if (blocker !== null) return hold(blocker);
    return allows(verdict) ? stopAfter(ROUNDS_SAFE, verdict.message) : hold(verdict.message);
  }

  private podIn({ pods }: Workload): PodState | undefined {
    return pods.find(({ ordinal }) => ordinal === this.ordinal);
  }

  /** Pods that return go first. A removed pod's vote is needed until they have the new lines. */
  private blocker(
    workload: Workload,
    own: PodState,
    verdict: StopVerdict,
    notCountedBy: readonly number[],
  ): string | null {
    if (verdict.code === 'not-a-voter') return null;
    const { pods, replicas } = workload;
    const isRemoved = ({ ordinal }: PodState): boolean => replicas !== null && ordinal >= replicas;
    const settled = pods.filter((pod) => pod.isRolledOut && pod.deletedAt === null);
    if (isRemoved(own) && settled.filter((pod) => !isRemoved(pod)).length !== replicas) {
      return 'the remaining voters have not all restarted';
    }
    // Such a change may need another setting, and so the spare vote for one more restart.
    const voters = 1 + verdict.ready.length + verdict.notReady.length;
    if (isRemoved(own) && 2 * (replicas ?? 0) <= voters) {
      return 'the remaining pods are no majority, and this server is still a voter; they need quoll.applyServerLines=always';
    }
    const order = (a: PodState, b: PodState): number =>
      Number(isRemoved(a)) - Number(isRemoved(b)) ||
      (a.deletedAt ?? 0) - (b.deletedAt ?? 0) ||
      a.ordinal - b.ordinal;
    // The verdict does not count on a voter that has already stopped, or whose node is down.
    // A pod that does not count on this one may be waiting for it to restart.
    const ready = verdict.ready.filter((id) => !notCountedBy.includes(id));
    const earlier = pods.find(
      (pod) => pod.deletedAt !== null && order(pod, own) < 0 && ready.includes(idOf(pod)),
    );
    return earlier === undefined ? null : `server ${idOf(earlier)} stops first`;
  }
}

const idOf = ({ ordinal }: PodState): number => ordinal + 1;

/** One or two voters can never restart without a pause, and must still be able to. */
function allows({ safe, code, notReady }: StopVerdict): boolean {
  return safe || (code === 'no-spare-voter' && notReady.length === 0);
}

function isShutdown(workload: Observation['workload']): boolean {
  if (typeof workload === 'string') return workload === 'service-deleted';
  const { replicas, isNamespaceDeleted, pods } = workload;
  if (isNamespaceDeleted || replicas === 0) return true;
  // With --cascade=orphan, the other pods stay.
  return replicas === null && pods.every(({ deletedAt }) => deletedAt !== null);
}
