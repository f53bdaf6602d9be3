/** One kind of periodic work. */
export interface ScheduleEntry {
  /** The owner may pass another period, which it derives from the configuration. */
  readonly periodMs: number;
  /** The period while the task has nothing to do and nothing changes. See `PeriodicTask.rest`. */
  readonly idlePeriodMs?: number;
  /** Its first run comes within one period, and may come at once. */
  readonly startsEarly?: true;
}

/** Periods are multiples or divisors of this, so that tasks share the heartbeat's wake-up. */
export const GRID_MS = 100;

const TABLE = {
  // On every server.
  loopDelay: { periodMs: 10 }, // Sleeps unless the event loop is busy.
  sessionExpiry: { periodMs: 300 }, // At most an eighth of `tickTime`.
  writeProgress: { periodMs: 500 },
  clientTimeouts: { periodMs: 1_000 },
  scrub: { periodMs: 1_000 },
  corruptionRepair: { periodMs: 500 }, // Runs only after the scrubber has found corruption.
  treeShrinking: { periodMs: 2_000 },
  statusSample: { periodMs: 5_000 },
  dataFiles: { periodMs: 100 }, // Sleeps for 5 s unless it repairs files.
  containerCheck: { periodMs: 60_000 }, // `znode.container.checkIntervalMs`

  // On members and dynamic observers.
  consensus: { periodMs: 20 }, // Sleeps until the next heartbeat without an election or a write.
  sessionReports: { periodMs: 100 }, // `quoll.heartbeatIntervalMs`
  availability: { periodMs: 100, idlePeriodMs: 500 },

  // On members.
  leaderPlacement: { periodMs: 100, idlePeriodMs: 500 },
  membership: { periodMs: 200, idlePeriodMs: 1_000 },
  peerKeepalives: { periodMs: 500 },
  observerKeepalives: { periodMs: 500 },
  admission: { periodMs: 500 },
  peerNotes: { periodMs: 1_000 },
  quorumCheck: { periodMs: 1_000 },
  lineage: { periodMs: 1_000, idlePeriodMs: 5_000, startsEarly: true }, // See `ancestorCallMs`.
  loopbackCheck: { periodMs: 3_000 }, // Grows with the election timeout.

  // On dynamic observers.
  upstream: { periodMs: 100 },
  helloTimeouts: { periodMs: 500 },

  // On a standalone server that listens on its quorum port. It runs `lineage` too.
  rivalCheck: { periodMs: 100 },
  quorumPortRetry: { periodMs: 5_000 },

  // With gossip.
  gossip: { periodMs: 50 }, // Sleeps until its next probe or message is due.
  gossipMetadata: { periodMs: 1_000 },
  gossipStreams: { periodMs: 1_000 },
  gossipKeys: { periodMs: 1_000 },

  // With an archive, with secrets in files, after a take-over, and while data is set aside.
  archive: { periodMs: 100, idlePeriodMs: 500 },
  secretReload: { periodMs: 5_000 },
  lateWrites: { periodMs: 2_000 },
  setAsideData: { periodMs: 5_000 },

  // Until an empty server has joined its ensemble.
  bootstrap: { periodMs: 200 },
  ensembleSearch: { periodMs: 500 },
  firstSnapshot: { periodMs: 20 },
  firstSnapshotWarning: { periodMs: 10_000 },

  // While the operation or condition in the name lasts.
  shedding: { periodMs: 50 },
  catchUp: { periodMs: 100 },
  heldConnections: { periodMs: 100 }, // A share of the shortest session timeout.
  changeSubscriptions: { periodMs: 200 },
  backupDownload: { periodMs: 250 },
  shutdownDrain: { periodMs: 250 },
  undoHistory: { periodMs: 5_000 },
  fullDisk: { periodMs: 1_000 },
  logPin: { periodMs: 1_000 },
} as const;

export type TaskName = keyof typeof TABLE;

/** All periodic work of a server, grouped by the state in which it runs. */
export const SCHEDULE: Readonly<Record<TaskName, ScheduleEntry>> = TABLE;

/**
 * How many runs of a task take `durationMs` at its normal period. Code counts runs instead of
 * reading the clock where a stall of the process must not count as waiting time.
 */
export function checksIn(task: TaskName, durationMs: number): number {
  return Math.ceil(durationMs / SCHEDULE[task].periodMs);
}
