// A server that has lost its leader cannot tell a short election from a partition. If it
// disconnects its clients at once, every election causes a wave of reconnections. If it keeps them
// while a majority elsewhere has a leader, that leader expires their sessions. A partition can also
// be one-way: this server then hears the leader, but cannot have a session confirmed.
//
// So this file measures how long the server has been out of contact, and `liveness/leaderless.ts`
// decides from that for each client when it must fail over. The time is counted in checks, so that
// a stall of this process is not taken for a long election. The same checks enter and leave
// read-only mode, drive the disk policy, and supply the facts from which `health/` derives
// the service state.

import type { Clock } from '../../../common/io/clock.ts';
import type { Logger } from '../../../common/io/logger.ts';
import { checksIn, SCHEDULE } from '../../../common/io/schedule.ts';
import { schedulerOf, startTask } from '../../../common/io/scheduler.ts';
import type { Isolation } from '../../../core/liveness/leaderless.ts';
import { compareBallots, sameBallot } from '../../../core/paxos/ballot.ts';
import { isVoterIn } from '../../../core/paxos/configuration.ts';
import type { StartWaitState } from '../../cluster/start-wait.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { ServerMode } from '../../health/report.ts';
import {
  clientsOf,
  HEALTHY,
  type ReplicationFacts,
  type ServiceState,
} from '../../health/service-state.ts';
import type { DroppedClients } from '../../port/client-port.ts';
import type { Replica } from '../../replica/replica.ts';
import type { DiskFaultPolicy } from '../disk/policy.ts';
import { LagMonitor } from './lag-monitor.ts';
import type { Connected, Peering } from './peering.ts';

/** As in ZooKeeper, a server looks for a leader for this long before it turns read-only. */
const READ_ONLY_AFTER_MS = 2_000;
const CHECK_INTERVAL_MS = SCHEDULE.availability.periodMs;
const CHECKS_PER_SERVICE_STATE = checksIn('availability', 5_000);

/** Returns the number of clients that it has disconnected. */
type Drop = (which: DroppedClients) => number;

export interface AvailabilityOptions {
  readonly ensemble: EnsembleConfig;
  /** A dynamic observer only learns decided entries. */
  readonly isDynamic: boolean;
  readonly tickTimeMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replica: Replica;
  readonly disk: DiskFaultPolicy;
  readonly peering: Pick<
    Peering,
    'reachesLeader' | 'isLeaderOverdue' | 'startWaitState' | 'awaitsSnapshot' | 'leaderDecidedSlot'
  >;
  /** True while another ensemble may have replaced this one. */
  readonly isContested: () => boolean;
}

/** What the kind of server contributes to the service state. */
export interface Availability {
  readonly mode: ServerMode;
  readonly facts: ReplicationFacts;
  /** Null while the server hears a leader and can send to it. */
  readonly isolation: Isolation | null;
  /** Runs the health checks until the result is called. `drop` makes clients fail over. */
  start(drop: Drop, service: () => ServiceState): () => void;
}

/** Clients have no other server to fail over to, so only a rival ensemble disconnects them. */
export function standaloneAvailability(
  replica: Replica,
  lineage: Connected['lineage'],
): Availability {
  return {
    mode: 'standalone',
    isolation: null,
    get facts() {
      return { ...HEALTHY, hasLeader: replica.hasLeader };
    },
    start: (drop) => {
      if (lineage === null) return () => {};
      let wasRefusing = false;
      return startTask(replica.clock, 'rivalCheck', () => {
        // Only once, or the connection of `quoll resolve` would be closed too.
        if (lineage.refusesClients && !wasRefusing) drop('all');
        wasRefusing = lineage.refusesClients;
      });
    },
  };
}

/** Derives availability from the leader, the connection to it, and the disk policy. */
export class EnsembleAvailability implements Availability {
  private readonly options: AvailabilityOptions;
  private readonly lag: LagMonitor;
  private leaderlessChecks = 0;
  private lostLeaderAtMs: number | null;
  private readOnly = false;
  private refusing = false;
  private checks = 0;
  /** Consecutive checks in which the leader was unreachable. */
  private unreachableChecks = 0;
  /** The checks that have found no leader, or an unreachable one, since the last recovery. */
  private isolatedChecks = 0;
  /** See `Isolation`. */
  private isolatedMs = 0;
  private lastContactAtMs = 0;
  /** At the last check it was in contact, and the leader had confirmed a session report. */
  private isConfirmed = false;
  private hasLoggedDrop = false;

  constructor(options: AvailabilityOptions) {
    this.options = options;
    const { writeDelayMs, syncLimitMs } = options.ensemble.timeouts;
    this.lag = new LagMonitor({
      lastSlot: () => options.replica.paxos.status.lastSlot,
      leaderDecidedSlot: () => options.peering.leaderDecidedSlot,
      awaitsSnapshot: () => options.peering.awaitsSnapshot,
      lagMs: () => options.replica.liveness.lag.lagMs,
      // Beyond `syncLimit` a member holds its clients' requests. A dynamic observer does not.
      limitMs: options.isDynamic ? writeDelayMs : syncLimitMs,
    });
    this.lostLeaderAtMs = options.clock.monotonicMs();
  }

  get mode(): ServerMode {
    const { replica, ensemble } = this.options;
    if (this.readOnly) return 'read-only';
    if (replica.paxos.status.role === 'leader') return 'leader';
    return isVoterIn(replica.paxos.status.configuration, ensemble.serverId)
      ? 'follower'
      : 'observer';
  }

  get facts(): ReplicationFacts {
    const { ensemble, replica, disk } = this.options;
    const { paxos } = replica;
    const willFollow = this.startWaitState === 'hears-leader';
    return {
      isVoter: isVoterIn(paxos.status.configuration, ensemble.serverId),
      hasLeader: willFollow || (replica.hasLeader && !this.isStuckInElection),
      hasLeadersLog: !willFollow && this.hasLeadersLog,
      lagMs: Math.round(replica.liveness.lag.lagMs),
      reachesLeader: !this.isLeaderUnreachable,
      isReadOnly: this.readOnly,
      leavesClientsToFollowers: !ensemble.leaderServes && paxos.status.role === 'leader',
      canApply: !disk.refusesClients,
    };
  }

  get isolation(): Isolation | null {
    if (this.isolatedChecks === 0 || this.isInContact) return null;
    return {
      leaderlessMs: this.hearsLeader ? 0 : this.leaderlessChecks * CHECK_INTERVAL_MS,
      isLeaderUnreachable: this.isolatedChecks >= this.checksBeforeUnreachable,
      isolatedMs: this.isolatedMs,
      lastContactAtMs: this.lastContactAtMs,
      isReadOnly: this.readOnly,
      syncLimitMs: this.options.ensemble.timeouts.syncLimitMs,
    };
  }

  private get startWaitState(): StartWaitState | null {
    return this.options.peering.startWaitState;
  }

  private get isInContact(): boolean {
    return this.hearsLeader && this.options.peering.reachesLeader;
  }

  /** The time without a leader counts too, as it does when a handshake is rejected. */
  private get isLeaderUnreachable(): boolean {
    const limit = this.checksBeforeUnreachable;
    if (this.unreachableChecks >= limit) return true;
    return this.isolatedChecks >= limit && !this.options.peering.reachesLeader;
  }

  /** A raised election timeout must not keep clients on the silent side of a partition. */
  private get hearsLeader(): boolean {
    const { replica, peering } = this.options;
    return replica.hasLeader && !peering.isLeaderOverdue;
  }

  /** No session is confirmed without a connection to the leader, but it may break briefly. */
  private get checksBeforeUnreachable(): number {
    return Math.ceil(this.options.ensemble.timeouts.leaderUnreachableMs / CHECK_INTERVAL_MS);
  }

  /**
   * It has promised a later ballot than its leader's. The election timer, which would make it
   * forget that leader, pauses until the promise is on disk.
   */
  private get isStuckInElection(): boolean {
    const { replica, disk, isDynamic } = this.options;
    const { promised, ballot } = replica.paxos.status;
    return !isDynamic && disk.isBlocked && compareBallots(promised, ballot) > 0;
  }

  /** A new session is an entry of the leader, which a member accepts only on top of its log. */
  private get hasLeadersLog(): boolean {
    const { paxos } = this.options.replica;
    if (this.lag.isBehind) return false;
    return this.options.isDynamic || sameBallot(paxos.status.accepted, paxos.status.ballot);
  }

  start(drop: Drop, service: () => ServiceState): () => void {
    const task = schedulerOf(this.options.clock).start('availability', () => {
      const skipped = task.takeSkipped();
      this.countRest(skipped * CHECK_INTERVAL_MS);
      this.checkLeader(drop);
      this.options.disk.check();
      this.checkLeaderReachable();
      this.checkIsolation(drop);
      if (this.options.replica.areWritesBlocked) this.dropWriters(drop);
      this.checkLag();
      this.checks += 1 + skipped;
      if (this.mayRefuseClients || this.checks >= CHECKS_PER_SERVICE_STATE) {
        this.checks = 0;
        const refusesClients = disconnectsAtOnce(service());
        if (refusesClients && !this.refusing) drop('all');
        this.refusing = refusesClients;
      }
      if (this.isCalm) task.rest();
    });
    return task.stop;
  }

  /** No check is timing a fault. A dynamic observer's loss of contact would not end a rest. */
  private get isCalm(): boolean {
    const { isDynamic, disk, replica } = this.options;
    if (isDynamic || !this.isInContact || this.mayRefuseClients || !disk.isCalm) return false;
    // An overdue confirmation may be the start of a loss of contact.
    if (this.isConfirmed && this.isolatedMs > CHECK_INTERVAL_MS) return false;
    return replica.liveness.lag.lagMs === 0 && !this.lag.isBehind;
  }

  /** The skipped checks would have found the same as the one before them. */
  private countRest(restedMs: number): void {
    if (this.isConfirmed) this.lastContactAtMs += restedMs;
    else this.isolatedMs += restedMs;
  }

  /** The inputs by which the service state disconnects clients, which are much cheaper than it. */
  private get mayRefuseClients(): boolean {
    const { ensemble, replica, disk, isContested } = this.options;
    if (this.refusing || disk.refusesClients || disk.isDetachedAlone) return true;
    if (isContested()) return true;
    return !ensemble.leaderServes && replica.paxos.status.role === 'leader';
  }

  private checkLag(): void {
    const { replica, clock, peering, isDynamic } = this.options;
    const nowMs = clock.monotonicMs();
    replica.liveness.lag.noteDecided(peering.leaderDecidedSlot, replica.state.slot, nowMs);
    replica.liveness.sampleLag(nowMs, isDynamic);
    this.lag.check();
  }

  private dropWriters(drop: Drop): void {
    const clients = drop('writers');
    const message = 'writes do not reach the leader: disconnecting writers so that they fail over';
    if (clients > 0) this.options.logger.info({ clients }, message);
  }

  /** The majority may have a leader, which expires the sessions that wait here. */
  private checkIsolation(drop: Drop): void {
    this.leaderlessChecks = this.hearsLeader ? 0 : this.leaderlessChecks + 1;
    this.countIsolation();
    const { isolation } = this;
    if (isolation === null) this.hasLoggedDrop = false;
    // At every check, because each client has its own limit.
    if (isolation === null || drop('leaderless') === 0 || this.hasLoggedDrop) return;
    this.hasLoggedDrop = true;
    // A client must not spend its session timeout here while other servers may serve it.
    const message =
      this.startWaitState === 'hears-leader'
        ? 'waiting for silent peers: disconnecting clients so that they fail over'
        : 'no leader: disconnecting clients so that they fail over';
    this.options.logger.info({ leaderlessMs: isolation.isolatedMs }, message);
  }

  /**
   * A loss of contact is noticed seconds after it has begun, so it counts from the first session
   * report that the leader has not confirmed. Only a confirmation ends it, because a leader's
   * messages can arrive while none of this server's do.
   */
  private countIsolation(): void {
    const { replica, clock } = this.options;
    const { isInContact } = this;
    const nowMs = clock.monotonicMs();
    const unansweredMs = replica.leases.reports.unansweredMs(nowMs);
    this.isConfirmed = isInContact && unansweredMs !== null;
    if (isInContact && unansweredMs !== null) {
      this.isolatedChecks = 0;
      this.isolatedMs = unansweredMs;
      this.lastContactAtMs = nowMs - unansweredMs;
      return;
    }
    if (!isInContact) this.isolatedChecks++;
    this.isolatedMs += CHECK_INTERVAL_MS;
  }

  /** Under a one-way partition, this server receives everything but cannot answer its clients. */
  private checkLeaderReachable(): void {
    const { logger, replica, peering } = this.options;
    this.unreachableChecks = peering.reachesLeader ? 0 : this.unreachableChecks + 1;
    if (this.unreachableChecks !== this.checksBeforeUnreachable) return;
    const message = 'leader unreachable: rejecting new clients';
    logger.warn({ leader: replica.paxos.status.leaderId }, message);
  }

  private checkLeader(drop: Drop): void {
    const { clock, ensemble, tickTimeMs, logger, replica } = this.options;
    const { startWaitState } = this;
    if (replica.paxos.status.leaderId !== null || startWaitState === 'hears-leader') {
      this.lostLeaderAtMs = null;
      if (!this.readOnly) return;
      this.readOnly = false;
      logger.info(
        { leader: replica.paxos.status.leaderId },
        'leader available: leaving read-only mode',
      );
      drop('read-only');
      return;
    }
    const nowMs = clock.monotonicMs();
    if (this.lostLeaderAtMs === null || startWaitState === 'reaches-quorum')
      this.lostLeaderAtMs = nowMs;
    if (!ensemble.readOnlyMode || this.readOnly) return;
    if (nowMs - this.lostLeaderAtMs < Math.max(READ_ONLY_AFTER_MS, tickTimeMs)) return;
    this.readOnly = true;
    logger.warn({}, 'no leader: entering read-only mode');
  }
}

/** With an unreachable leader, `shouldFailOver` decides for each connected client. */
function disconnectsAtOnce({ reasons }: ServiceState): boolean {
  return reasons.some(
    (reason) => reason.code !== 'leader-unreachable' && clientsOf(reason) === 'disconnected',
  );
}
