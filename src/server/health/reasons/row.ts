/** What happens to a server's clients, from the mildest to the most severe. */
export const CLIENT_HANDLING = [
  'served',
  /** They stay connected, and handshakes wait for a leader. */
  'waiting',
  /** Connected clients can read, but no other gets a session. */
  'existing-only',
  /** Only clients that accept read-only mode get a session. */
  'read-only',
  'disconnected',
] as const;
export type ClientHandling = (typeof CLIENT_HANDLING)[number];

/**
 * All that follows from a reason's code. The tables end each row with `satisfies Row as Row`: the
 * compiler then checks the row, and can list the table's codes under `isolatedDeclarations`.
 */
export interface Row {
  /** Constant, so that it can be searched for. Values go into `Condition.detail`. */
  readonly message: string;
  readonly advice: string;
  /** A warning makes `quoll status` report "degraded", and fires an alert. A note does neither. */
  readonly severity: 'warning' | 'note';
  readonly clients: ClientHandling;
  readonly acceptsWrites: boolean;
  readonly countsForQuorum: boolean;
  /** Handshakes are accepted but do not complete, so the server is not ready. */
  readonly delaysSessions?: boolean;
  /** The code in `quoll status --json`, if it differs from the reason's. Scripts rely on it. */
  readonly finding?: string;
  /** Set if nothing else logs it. The server then logs when it begins and ends. */
  readonly isLogged?: boolean;
  /** It explains why there is no leader, and so replaces `no-leader` or `bootstrapping`. */
  readonly isLeaderless?: boolean;
  /**
   * It follows from the replicated state, so every server has it and `quoll status` shows it once.
   */
  readonly isReplicated?: boolean;
  /** The server's own disk takes no writes. */
  readonly ownDisk?: 'full' | 'stalled';
  /** It names running peers that do not share this credential. */
  readonly rejected?: 'cluster-key' | 'certificate' | 'sasl' | 'unknown';

  // How `server/health` judges an ensemble in which a server has this reason.
  /** Replaces `severity` in the finding. */
  readonly findingSeverity?: 'error';
  /** It usually follows from another reason, and is listed after the causes. */
  readonly isSymptom?: boolean;
  /** A server whose credentials are rejected has it as a result. */
  readonly followsRejection?: boolean;
  /** A lack of CPU time causes it, on the server itself or on one that it names. */
  readonly followsStarvation?: boolean;
  /** Whether it has a working leader, whatever its mode. `isLeaderless` implies false. */
  readonly hearsLeader?: boolean;
  /** The server's data cannot count for a quorum until a leader has restored it. */
  readonly isDataLost?: boolean;
  /** It explains a missing leader without any loss, or shows that the voters are running. */
  readonly rulesOutLoss?: boolean;
  /** Its advice may end with `quoll recover`. `isDataLost` implies it. */
  readonly mayNeedRecovery?: boolean;
}

type Effects = Omit<Row, 'message' | 'advice'>;

/** Needs an operator, but stops nothing. */
export const WARNING: Effects = {
  severity: 'warning',
  clients: 'served',
  acceptsWrites: true,
  countsForQuorum: true,
};
export const NOTE: Effects = { ...WARNING, severity: 'note' };
export const NEEDS_OPERATOR: Effects = { ...WARNING, finding: 'needs-operator' };
export const NOT_SERVING: Effects = {
  severity: 'warning',
  clients: 'waiting',
  acceptsWrites: false,
  countsForQuorum: false,
  finding: 'not-serving',
};
export const LEADERLESS: Effects = { ...NOT_SERVING, isLeaderless: true };
export const DISCONNECTS: Effects = { ...NOT_SERVING, clients: 'disconnected' };

export const CORRECT_LINES = 'Correct the server lines on all servers, and restart them.';
