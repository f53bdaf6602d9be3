import { NamespaceTraffic } from '../../common/base/namespace-traffic.ts';
import { Histogram, LATENCY_RESOLUTION_MS, Summary } from '../../common/base/summary.ts';
import type { Writer } from '../../common/base/writer.ts';
import { CommandKind } from '../../core/state/command.ts';
import { ChangeKind, type ChangeList } from '../../core/state/outcome.ts';

/** Whether ZooKeeper would log such a command, and so count it in its metrics. */
export function isTransaction(kind: number): boolean {
  if (kind < CommandKind.genesis) return kind !== CommandKind.attachSession;
  return kind === CommandKind.setMembership;
}

/** The threshold for a slow append, and the callback that reports one. */
export interface SlowAppends {
  readonly thresholdMs: number;
  readonly report: (tookMs: number, bytes: number) => void;
}

/** What one replica counts; `server/admin/metrics/series.ts` has the names. */
export class ReplicaStats {
  commandsApplied = 0;
  /** As in ZooKeeper, only the leader counts these four. */
  transactionsCommitted = 0;
  sessionsExpired = 0;
  /** Requests to resume a session, from the clients of other servers. */
  revalidations = 0;
  readonly proposalBytes: Summary = new Summary();
  /** Followers and observers that began to take this leader's log. */
  logSyncs = 0;
  snapshotsSent = 0;
  /** Appends that took longer than the threshold. */
  slowAppends = 0;
  /** How often this replica was without a leader. */
  elections = 0;
  /** When this replica last began to lead, on the monotonic clock. */
  ledSinceMs = 0;
  /** The duration of each period without a leader. */
  readonly electionMs: Histogram = new Histogram();
  /** Those that ended with this replica leading. */
  readonly leaderUnavailableMs: Summary = new Summary();
  /** As in ZooKeeper, every server counts the writes that it applies. */
  readonly writeTraffic: NamespaceTraffic = new NamespaceTraffic();
  ttlZnodesCreated = 0;
  ttlZnodesDeleted = 0;
  /** Writing a batch to the log, until it was durable. */
  readonly appendMs: Histogram = new Histogram(LATENCY_RESOLUTION_MS);
  readonly batchBytes: Summary = new Summary();

  lookingSinceMs: number | null = null;
  /** Null on a standalone server, whose only leader is not worth reporting. */
  private onLeader: ((leaderId: number | null) => void) | null = null;

  /** Reports each later leader change, with null if there is no leader. */
  watchLeader(onLeader: (leaderId: number | null) => void): void {
    this.onLeader = onLeader;
  }

  /** Records a leader change. */
  noteLeader(leaderId: number | null, nowMs: number, isLeader = false): void {
    const isThere = leaderId !== null;
    this.onLeader?.(leaderId);
    if (!isThere && this.lookingSinceMs === null) {
      this.elections++;
      this.lookingSinceMs = nowMs;
    } else if (isThere && this.lookingSinceMs !== null) {
      const tookMs = nowMs - this.lookingSinceMs;
      this.electionMs.record(tookMs);
      if (isLeader) this.leaderUnavailableMs.record(tookMs);
      this.lookingSinceMs = null;
    }
  }

  noteChanges(changes: ChangeList): void {
    for (let i = 0; i < changes.count; i++) {
      const from = changes.pathFrom(i);
      const to = changes.pathTo(i);
      const bytes = to - from + changes.dataLength(i);
      // Building each of a closed session's long paths could take minutes.
      if (changes.isPathCostly(i)) this.writeTraffic.recordOther(bytes);
      else this.writeTraffic.record(changes.pathView(i), from, to, bytes);
      if (!changes.isTtl(i)) continue;
      if (changes.kind(i) === ChangeKind.created) this.ttlZnodesCreated++;
      else this.ttlZnodesDeleted++;
    }
  }

  /** A batch is a sequence of `length:i32 command`, and a command begins with its kind. */
  noteProposal({ view, at: end }: Writer): void {
    this.batchBytes.record(end);
    for (let at = 0; at < end; ) {
      const length = view.getInt32(at);
      if (isTransaction(view.getUint8(at + 4))) this.proposalBytes.record(length);
      at += 4 + length;
    }
  }

  noteAppend(tookMs: number, bytes: number, slow: SlowAppends): void {
    this.appendMs.record(tookMs);
    if (tookMs <= slow.thresholdMs) return;
    this.slowAppends++;
    slow.report(tookMs, bytes);
  }

  reset(): void {
    this.transactionsCommitted = 0;
    this.revalidations = 0;
    this.proposalBytes.reset();
    this.commandsApplied = 0;
    this.sessionsExpired = 0;
    this.logSyncs = 0;
    this.snapshotsSent = 0;
    this.slowAppends = 0;
    this.elections = 0;
    this.electionMs.reset();
    this.leaderUnavailableMs.reset();
    this.writeTraffic.reset();
    this.ttlZnodesCreated = this.ttlZnodesDeleted = 0;
    this.appendMs.reset();
    this.batchBytes.reset();
  }
}
