/** What a member reports about itself as a possible leader. */
export interface Candidacy {
  /** `quoll.leaderPriority`. */
  readonly priority: number;
  /** Its disk is neither full nor stalled, and it is connected to an election quorum. */
  readonly isHealthy: boolean;
}

/** The default of `quoll.leaderPriority`, which also stands for versions that report none. */
export const DEFAULT_PRIORITY = 1;
