import type { ServerMode } from '../admin/status.ts';
import type { EnsembleConfig } from '../config/server-config.ts';
import type { Clock } from '../io/clock.ts';
import type { Logger } from '../io/logger.ts';
import { isVoter } from '../paxos/configuration.ts';
import { HELD_UP_MS_MAX } from '../replica/pipeline/writes.ts';
import type { Replica } from '../replica/replica.ts';

/** As in ZooKeeper: a server looks for a leader for so long before it serves reads without one. */
const READ_ONLY_AFTER_MS = 2_000;
const LOOK_EVERY_MS = 100;
/**
 * A leader whose disk hangs makes room for another one when the others have been done for a second.
 * Earlier that would only be the slowest of slow disks, and with those each change of leaders costs
 * more time than it saves. If the process itself stood still, the next look finds the answer.
 */
const LOOKS_BEFORE_HAND_OVER = 10;
/** Clients are better off elsewhere, but lose what is under way: for a disk that is gone. */
const LOOKS_BEFORE_CLIENTS_GO = 40;
/**
 * The way to the leader may break for a moment; without one no session is confirmed. Where the
 * leader has two addresses, and the first is dead, it takes two seconds to come to the other one.
 */
const LOOKS_BEFORE_UNREACHED = 30;

type Drop = (which: 'read-only' | 'opening' | 'all') => void;

export interface RoleOptions {
  readonly ensemble: EnsembleConfig;
  readonly tickTimeMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replica: Replica;
  /** False while the disk is full. */
  readonly hasRoom: () => boolean;
  /** False while the leader is heard here, and hears nothing from here. */
  readonly reachesLeader: () => boolean;
}

/** Which clients may expect what from one member of an ensemble, at this moment. */
export class Role {
  private readonly options: RoleOptions;
  private lostLeaderMs: number | null;
  private readOnly = false;
  private refusing = false;
  /** How often in a row the disk was seen to hang. */
  private heldUpLooks = 0;
  /** How often in a row the leader could not be reached. */
  private unreachedLooks = 0;
  private stopLooking: () => void = () => {};

  constructor(options: RoleOptions) {
    this.options = options;
    this.lostLeaderMs = options.clock.monotonicMs();
  }

  get mode(): ServerMode {
    const { replica, ensemble } = this.options;
    if (this.readOnly) return 'read-only';
    if (replica.paxos.role === 'leader') return 'leader';
    return isVoter(replica.paxos.configuration, ensemble.serverId) ? 'follower' : 'observer';
  }

  /** It serves reads without a leader, to clients that ask for that. */
  get isReadOnly(): boolean {
    return this.readOnly;
  }

  /** It leads and is told to leave clients to the others, or can't follow them any more. */
  get refusesClients(): boolean {
    const { ensemble, replica } = this.options;
    if (this.heldUpLooks >= LOOKS_BEFORE_CLIENTS_GO) return true;
    if (this.unreachedLooks >= LOOKS_BEFORE_UNREACHED) return true;
    return !ensemble.leaderServes && replica.paxos.role === 'leader';
  }

  get isServing(): boolean {
    if (this.readOnly) return true;
    return this.options.replica.hasLeader && !this.refusesClients;
  }

  /** As ZooKeeper calls it. */
  get peerState(): string {
    const { replica } = this.options;
    if (replica.paxos.role === 'leader') {
      return replica.isLeading ? 'leading - broadcast' : 'leading - synchronization';
    }
    if (replica.paxos.leaderId === null) return 'looking - election';
    return this.mode === 'observer' ? 'observing - broadcast' : 'following - broadcast';
  }

  /** Looks now and then; `drop` ends the clients that have to look for another server. */
  start(drop: Drop): void {
    const { clock } = this.options;
    this.stopLooking = clock.every(LOOK_EVERY_MS, () => {
      this.lookForLeader(drop);
      this.leadOnlyWithDisk();
      this.lookForWay();
      const { refusesClients } = this;
      if (refusesClients && !this.refusing) drop('all');
      this.refusing = refusesClients;
    });
  }

  stop(): void {
    this.stopLooking();
  }

  /**
   * A leader proposes as fast as its own disk takes what it proposes: while that hangs nobody's
   * writes are answered, though a majority could decide them.
   */
  private leadOnlyWithDisk(): void {
    const { logger, replica, hasRoom } = this.options;
    const { heldUpMs } = replica;
    // With a full disk, too: once its reserve is used up clients would read what is ever older, and
    // hear no event. Those that decide without it are not held up, so there is somewhere to go;
    // where nobody leads there is not, and what is on a full disk can be read.
    const isLastResort = replica.paxos.leaderId === null && !hasRoom();
    this.heldUpLooks = heldUpMs > HELD_UP_MS_MAX && !isLastResort ? this.heldUpLooks + 1 : 0;
    if (this.heldUpLooks === LOOKS_BEFORE_CLIENTS_GO) {
      const reason = hasRoom() ? 'the disk does not answer' : 'no space for the log';
      logger.warn({ heldUpMs }, `${reason}: clients are sent to the other servers`);
    }
    // Who leads without space has been asking another one to lead since before the reserve went.
    if (this.heldUpLooks < LOOKS_BEFORE_HAND_OVER || !hasRoom()) return;
    if (!replica.isLeading || !replica.handOver()) return;
    logger.warn({ heldUpMs }, 'the disk does not answer: another server is asked to lead');
  }

  /** Where connections pass one way only, this server hears everything and can answer nobody. */
  private lookForWay(): void {
    const { logger, replica, reachesLeader } = this.options;
    this.unreachedLooks = reachesLeader() ? 0 : this.unreachedLooks + 1;
    if (this.unreachedLooks !== LOOKS_BEFORE_UNREACHED) return;
    const message =
      'the leader can not be reached from here: clients are sent to the other servers';
    logger.warn({ leader: replica.paxos.leaderId }, message);
  }

  private lookForLeader(drop: Drop): void {
    const { clock, ensemble, tickTimeMs, logger, replica } = this.options;
    if (replica.paxos.leaderId !== null) {
      this.lostLeaderMs = null;
      if (!this.readOnly) return;
      this.readOnly = false;
      logger.info(
        { leader: replica.paxos.leaderId },
        'there is a leader again: serves writes, too',
      );
      drop('read-only');
      return;
    }
    const nowMs = clock.monotonicMs();
    this.lostLeaderMs ??= nowMs;
    if (!ensemble.readOnlyMode || this.readOnly) return;
    if (nowMs - this.lostLeaderMs < Math.max(READ_ONLY_AFTER_MS, tickTimeMs)) return;
    this.readOnly = true;
    logger.warn({}, 'no leader: serves reads to clients that ask for a read-only server');
    // They wait for a leader to give them a session: they may come again for reads or go elsewhere.
    drop('opening');
  }
}
