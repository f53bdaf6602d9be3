import type { Anchor } from '../../../common/base/anchor.ts';
import { hexOf, sameBytes } from '../../../common/base/bytes.ts';
import { OBSERVERS_MAX } from '../../../common/base/limits.ts';
import type { Clock } from '../../../common/io/clock.ts';
import { SCHEDULE } from '../../../common/io/schedule.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import type { Scope } from '../../../common/io/scope.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import type { Replica } from '../../replica/replica.ts';
import { type FrameHandler, type FrameStream, FrameType } from '../transport/frames.ts';
import { type Greeting, Purpose } from '../transport/hello.ts';
import type { PeerIo, PeerListener } from '../transport/listener.ts';
import { ObserverLink } from './observer-link.ts';
import { ObserverLogTail } from './tail.ts';

const CHECK_EVERY_MS = SCHEDULE.observerKeepalives.periodMs;
/** An observer without a leader visits the voters in turn, and waits for those that are down. */
const LATER_WRITE_KEPT_MS = 30_000;
const DISK_HUNG = 'disk is hung; the observer must use another server';
const LAGGING = 'server is catching up; the observer must use another server';
const UNREACHED = 'leader is unreachable; the observer must use another server';

/** An observer's last write, in a slot that this server had not decided when it was reported. */
export interface ObserverWrite {
  readonly serverId: number;
  readonly address: string;
  readonly write: Anchor;
  readonly reportedAtMs: number;
}

export interface ObserverMasterOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly replica: Replica;
  readonly scope: Scope;
  readonly listener: PeerListener;
  readonly identity: Uint8Array;
  /** The last applied entry at startup. */
  readonly applied: Anchor;
  /** Whether this server is fetching the log or a snapshot. */
  readonly isCatchingUp: () => boolean;
  /** Whether this server can send to the leader. A one-way link would lose observers' requests. */
  readonly reachesLeader: () => boolean;
  /** Whether the members refuse writes, because too few voters have disk space. */
  readonly isQuorumFull: () => boolean;
}

/** A member's side of the dynamic observers that are connected to it. */
export class ObserverMaster {
  private readonly options: ObserverMasterOptions;
  private readonly links = new Map<number, ObserverLink>();
  private readonly writes = new Map<number, ObserverWrite>();
  private readonly tail: ObserverLogTail;
  /** Consecutive checks at which this server could not send to the leader. */
  private unreachedChecks = 0;
  /** Why observers should use another server, because this one is not making progress. */
  private unavailableReason: string | null = null;

  constructor(options: ObserverMasterOptions) {
    this.options = options;
    this.tail = new ObserverLogTail(options.applied);
    const { listener, clock, replica, scope } = options;
    listener.serve(Purpose.observing, (hello, frames) => this.accept(replica, hello, frames));
    scope.add(() => {
      listener.serve(Purpose.observing, null);
      for (const link of [...this.links.values()]) link.close();
    });
    scope.add(
      startTask(clock, 'observerKeepalives', (stalledMs) => this.check(replica, stalledMs > 0)),
    );
  }

  get count(): number {
    return this.links.size;
  }

  /** In hexadecimal. */
  get identities(): string[] {
    return Array.from(this.links.values(), ({ identity }) => hexOf(identity));
  }

  /** Observers report them only while this server has no leader. */
  get laterWrites(): ObserverWrite[] {
    return [...this.writes.values()];
  }

  /** Called with entries that are decided and locally durable. */
  decided(entries: readonly Entry[]): void {
    if (this.links.size === 0) {
      const last = entries[entries.length - 1];
      if (last !== undefined) this.tail.skip(last);
      return;
    }
    this.tail.add(entries);
    for (const link of this.links.values()) link.push();
  }

  private accept(replica: Replica, hello: Greeting, frames: FrameStream): FrameHandler | string {
    const { identity, io } = this.options;
    const reason = this.refuse(hello);
    if (reason !== null) return reason;
    const origin = hello.serverId;
    this.links.get(origin)?.close();
    const { tail } = this;
    const link: ObserverLink = new ObserverLink({
      hello,
      frames,
      replica,
      tail,
      nowMs: io.nowMs,
      timeouts: io.timeouts,
      isQuorumFull: this.options.isQuorumFull,
      onLaterWrite: (write) => {
        const { address } = link;
        this.writes.set(origin, { serverId: origin, address, write, reportedAtMs: io.nowMs() });
      },
      onClosed: () => this.links.delete(origin),
    });
    this.links.set(origin, link);
    frames.begin(FrameType.welcome).raw(identity);
    frames.end();
    link.open();
    return link;
  }

  /**
   * Chunk markers identify an observer by its 31-bit number, so two with the same number cannot
   * connect here. A process replaces its own link, since an outage during a survey leaves one at
   * every voter. Another must wait until that times out: it could run a copy of the data directory.
   */
  private refuse(hello: Greeting): string | null {
    if (this.unavailableReason !== null) return this.unavailableReason;
    const present = this.links.get(hello.serverId);
    if (present === undefined) {
      return this.links.size < OBSERVERS_MAX ? null : 'observer limit reached on this server';
    }
    if (present.isFrom(hello)) return null;
    if (sameBytes(present.identity, hello.identity)) {
      return 'an observer with the same identity is already connected; do not start a copy of a data directory';
    }
    return `another observer already uses id ${hello.serverId}`;
  }

  private check(replica: Replica, wasStalled: boolean): void {
    const nowMs = this.options.io.nowMs();
    // After a local stall, keepalives and a completed disk write may still be waiting.
    if (!wasStalled) this.unavailableReason = this.refusalReason(replica);
    for (const { serverId, reportedAtMs } of this.writes.values())
      if (nowMs - reportedAtMs > LATER_WRITE_KEPT_MS) this.writes.delete(serverId);
    for (const link of [...this.links.values()]) {
      if (this.unavailableReason !== null) link.dismiss(this.unavailableReason);
      else link.check(nowMs, wasStalled);
    }
  }

  private refusalReason({ heldUpMs, paxos, isLagging, areWritesBlocked }: Replica): string | null {
    this.unreachedChecks = this.options.reachesLeader() ? 0 : this.unreachedChecks + 1;
    const { diskStallMs, leaderUnreachableMs } = this.options.io.timeouts.configured;
    if (heldUpMs > diskStallMs) return DISK_HUNG;
    const isUnreachable = this.unreachedChecks * CHECK_EVERY_MS >= leaderUnreachableMs;
    if (isUnreachable || paxos.status.isOverdue || areWritesBlocked) return UNREACHED;
    return isLagging || this.options.isCatchingUp() ? LAGGING : null;
  }
}
