import { TIMER_MAX_MS } from '../../common/io/clock.ts';

/** The settings from which all timeouts follow. */
export interface TimingSettings {
  readonly tickTimeMs: number;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** 0: not set. */
  readonly syncLimitTicks: number;
  /** 0: not set. */
  readonly initLimitTicks: number;
  readonly cnxTimeoutMs: number;
}

/** A limit that grows from `normalMs` to `maxMs` while it keeps expiring. */
export interface AdaptiveLimit {
  readonly normalMs: number;
  readonly maxMs: number;
}

/** The limits on connections between servers. `cluster/transport/peer-timeouts.ts` adapts them. */
export interface ConnectionLimits {
  /** Resolving a peer's name and opening a TCP connection. */
  readonly connect: AdaptiveLimit;
  /** The TLS and SASL handshakes, for the server that dials. */
  readonly handshake: AdaptiveLimit;
  /** From accepting a connection to its hello. */
  readonly hello: AdaptiveLimit;
  /** From a member's hello to the answer. */
  readonly welcome: AdaptiveLimit;
  /** Silence on a connection between members, or from a dynamic observer. */
  readonly linkSilence: AdaptiveLimit;
  /** Each step of a question with a connection of its own: connect, handshakes and reply. */
  readonly question: AdaptiveLimit;
  /** The same for the bootstrap summary, which includes the first log entry. */
  readonly longQuestion: AdaptiveLimit;
  /** Each step from a dynamic observer's dial to its welcome. A stopped process never answers. */
  readonly upstreamWelcome: AdaptiveLimit;
  /** Silence from an observer's voter. It is short, because switching voters is cheap. */
  readonly upstreamSilence: AdaptiveLimit;
  /** Silence from the source of a catch-up, after which the next peer is tried. */
  readonly fetchSilence: AdaptiveLimit;
  /** Silence from a source of gossip keys, including the time to connect. */
  readonly keySilence: AdaptiveLimit;
}

/** Every timeout after which a server gives up on a peer or on its own disk. */
export interface Timeouts extends ConnectionLimits {
  readonly heartbeatMs: number;
  /** Silence from the leader, or for the leader from its quorum. The maximum is `syncLimit`. */
  readonly election: AdaptiveLimit;
  /** How long arriving bytes keep a leader that makes no progress, and a client waits at most. */
  readonly syncLimitMs: number;
  /** A process that has sent something within this time is not displaced by one with its id. */
  readonly callerAliveMs: number;
  /** After a power failure, peers take this long to drop the previous process's connections. */
  readonly duplicateGraceMs: number;
  /** Members of an existing ensemble dial a missing voter at least once in this time. */
  readonly contactMs: number;
  /**
   * How long a member accepts clients and keeps observers while it cannot send to the leader. If
   * the first of the leader's two addresses is dead, reaching the second takes one `connect`
   * timeout.
   */
  readonly leaderUnreachableMs: number;
  /**
   * A peer that requests or reads nothing for this long is disconnected, because a snapshot
   * transfer keeps the log from being trimmed. A link of 40 kB per second is fast enough.
   */
  readonly fetchIdleMs: number;
  /** A replaced voter that takes longer than these no longer delays the next replacement. */
  readonly replacedConnectMs: number;
  readonly replacedCatchUpMs: number;
  /** A disk write that takes this long, while the peers make progress, may never complete. */
  readonly diskStallMs: number;
  /** A disk on which three writes in a row take this long is reported as slow. */
  readonly diskSlowMs: number;
  /** A server whose disk has been stalled for this long disconnects its clients without delay. */
  readonly diskLongStallMs: number;
  /**
   * A server on which no waiting write completes for this long is not ready. A write may need
   * `syncLimit` to reach the leader, and as long again to be decided.
   */
  readonly writeDelayMs: number;
  /** The same if the server's own disk has hung for this long, or its log is missing. */
  readonly diskWriteDelayMs: number;
  /** How long a starting server waits for peers that neither answer nor refuse the connection. */
  readonly startGraceMs: number;
  /**
   * Each check of a start waits this long for a silent address, even if earlier checks have used up
   * `startGraceMs`, or the peer has answered at another address.
   */
  readonly startCheckMs: number;
  /** How long another replica must answer at a voter's address before it takes over the vote. */
  readonly replaceAfterMs: number;
  /**
   * Each reconfiguration is followed by an election. For this long after it, a reconfig waits for
   * followers to sync instead of failing. Writes queued after the reconfig wait too.
   */
  readonly reconfigSyncMs: number;
  /** How long an observer may lack a decided slot before the broadcast tree counts as too slow. */
  readonly treeLagMs: number;
  /** An unused gossip stream is closed, because it takes a descriptor on both sides. */
  readonly gossipIdleMs: number;
  /** A gossip stream whose peer neither reads nor sends for this long is closed. */
  readonly gossipSilenceMs: number;
  /**
   * A silent server's last answer counts for this long: it keeps an empty server from joining
   * another ensemble, or keeps up a hold between ensembles that do not name each other.
   */
  readonly summaryAgeMs: number;
  /** A running ancestor has called its starting successor by then. */
  readonly ancestorCallMs: number;
  /** An old server without later writes has given way by then, and needs no alert. */
  readonly givesWayMs: number;
  /** An election takes less, so a server without a leader for longer lacks a quorum. */
  readonly quorumLostMs: number;
  /** An ensemble without a leader for this long yields to its successor. Restarts take less. */
  readonly abandonedMs: number;
}

export const DEFAULT_TIMING: TimingSettings = {
  tickTimeMs: 3_000,
  electionTimeoutMs: 800,
  heartbeatIntervalMs: 100,
  syncLimitTicks: 0,
  initLimitTicks: 0,
  cnxTimeoutMs: 5_000,
};

/** A raised limit is normal again after this long without a timeout or a slow success. */
export const RESET_INTERVAL_MS = 30_000;
/** As in ZooKeeper's sample configuration. */
const SYNC_LIMIT_TICKS = 5;
const INIT_LIMIT_MS_MIN = 20_000;

/**
 * The figures below apply up to the default election timeout. A longer one is added to them, so
 * that no other timeout ends what the operator has chosen to wait for. A shorter one leaves them as
 * they are, because keepalives and handshakes get no faster.
 */
export function deriveTimeouts(settings: TimingSettings): Timeouts {
  const { tickTimeMs, electionTimeoutMs, syncLimitTicks, initLimitTicks } = settings;
  const extraMs = Math.max(0, electionTimeoutMs - DEFAULT_TIMING.electionTimeoutMs);
  const stretched = (ms: number): number => Math.min(ms + extraMs, TIMER_MAX_MS);
  const limit = (normalMs: number, maxMs: number): AdaptiveLimit => ({
    normalMs,
    maxMs: Math.min(Math.max(normalMs, maxMs), TIMER_MAX_MS),
  });
  const syncLimitMs = Math.max(
    (syncLimitTicks || SYNC_LIMIT_TICKS) * tickTimeMs,
    electionTimeoutMs,
  );
  const initLimitMs = Math.max(initLimitTicks * tickTimeMs, INIT_LIMIT_MS_MIN);
  // The kernel of a paused peer still accepts connections, so this one is not stretched.
  const connect = limit(2_000, Math.max(settings.cnxTimeoutMs, electionTimeoutMs));
  return {
    heartbeatMs: settings.heartbeatIntervalMs,
    election: limit(electionTimeoutMs, syncLimitMs),
    syncLimitMs,
    connect,
    handshake: limit(stretched(2_000), initLimitMs),
    hello: limit(stretched(5_000), initLimitMs),
    welcome: limit(stretched(2_500), initLimitMs),
    linkSilence: limit(stretched(2_500), syncLimitMs),
    question: limit(stretched(2_000), initLimitMs),
    longQuestion: limit(stretched(5_000), initLimitMs),
    upstreamWelcome: limit(stretched(1_000), initLimitMs),
    upstreamSilence: limit(stretched(1_500), syncLimitMs),
    fetchSilence: limit(stretched(5_000), initLimitMs),
    keySilence: limit(stretched(10_000), 2 * initLimitMs),
    callerAliveMs: stretched(1_000),
    duplicateGraceMs: stretched(4_000),
    // The kernel repeats a connection request at doubling intervals.
    contactMs: Math.max(stretched(3_000), connect.maxMs / 2 + 500),
    leaderUnreachableMs: stretched(3_000),
    fetchIdleMs: Math.min(Math.max(stretched(120_000), initLimitMs), TIMER_MAX_MS),
    replacedConnectMs: stretched(5_000),
    replacedCatchUpMs: Math.max(stretched(60_000), initLimitMs),
    diskStallMs: stretched(1_000),
    diskSlowMs: stretched(400),
    diskLongStallMs: stretched(10_000),
    writeDelayMs: Math.max(stretched(5_000), 2 * syncLimitMs),
    diskWriteDelayMs: stretched(5_000),
    startGraceMs: Math.max(5_000, electionTimeoutMs),
    startCheckMs: extraMs > 0 ? electionTimeoutMs : 500,
    replaceAfterMs: stretched(2_000),
    reconfigSyncMs: stretched(1_500),
    treeLagMs: stretched(1_000),
    gossipIdleMs: Math.max(stretched(15_000), syncLimitMs),
    gossipSilenceMs: Math.max(stretched(60_000), 4 * syncLimitMs),
    summaryAgeMs: stretched(10_000),
    ancestorCallMs: stretched(1_200),
    givesWayMs: stretched(3_000),
    quorumLostMs: stretched(3_000),
    abandonedMs: Math.max(stretched(30_000), 2 * syncLimitMs),
  };
}

export const DEFAULT_TIMEOUTS: Timeouts = deriveTimeouts(DEFAULT_TIMING);
