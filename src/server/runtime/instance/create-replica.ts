import { LogRateLimiter } from '../../../common/io/log-rate-limiter.ts';
import type { Logger } from '../../../common/io/logger.ts';
import { randomFraction } from '../../../common/io/secrets.ts';
import { type Entry, EntryKind } from '../../../core/paxos/entry.ts';
import { Paxos } from '../../../core/paxos/paxos.ts';
import { CommandFlag } from '../../../core/state/command.ts';
import { LEVEL_WRITTEN_MIN } from '../../../core/state/ensemble.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { RESET_INTERVAL_MS } from '../../config/timeouts.ts';
import { TICK_MS } from '../../replica/consensus-timer.ts';
import { Replica } from '../../replica/replica.ts';
import { SessionIdGenerator } from '../../replica/sessions/session-ids.ts';
import type { EventLoopTurn } from '../../replica/turn.ts';
import { entryChecksums } from '../../storage/log/record.ts';
import type { RecoveredData, ServerIdentity } from '../disk/data-directory.ts';
import type { ReplicaStore } from '../disk/store.ts';
import type { Io, MessageSizes } from '../io.ts';
import { QuotaWarnings } from './quota-warnings.ts';

/**
 * The least time between warnings of corrupt entries, which a leader resends after every heartbeat.
 */
const CORRUPTION_LOG_INTERVAL_MS = 10_000;

const MESSAGE_SIZES: MessageSizes = { retainBytes: 16_777_216, chunkBytes: 1_048_576 };

export interface ReplicaInputs extends RecoveredData {
  readonly config: ServerConfig;
  readonly io: Io;
  readonly self: ServerIdentity;
  /** Shared with the peer connections, if there are any. */
  readonly turn: EventLoopTurn;
  /** True if the replica must receive the log from a leader before it may vote. */
  readonly isIncomplete: boolean;
  /** The command that turns a standalone log into an ensemble of one. Only a member has it. */
  readonly conversionCommand?: Uint8Array | null;
}

export interface ReplicaEvents {
  readonly onApplied: (entry: Entry) => void;
  readonly onFatal: (error: Error) => void;
}

/** Builds the replica loop and its Paxos core on recovered storage. */
export function createReplica(
  inputs: ReplicaInputs,
  store: ReplicaStore,
  events: ReplicaEvents,
): Replica {
  const { config, io, storage, recovered, self } = inputs;
  const { clock, logger, hooks } = io;
  const { state } = recovered;
  const sizes = io.messageSizes ?? MESSAGE_SIZES;
  const quotaWarnings = new QuotaWarnings(clock, logger);
  const corruptionWarnings = new LogRateLimiter(clock, CORRUPTION_LOG_INTERVAL_MS);
  const { serverId } = self;
  const isDynamic = self.kind === 'observer';
  const { timeouts } = config;
  if (config.featureLevelMax !== null && config.featureLevelMax < LEVEL_WRITTEN_MIN) {
    logger.warn(
      { featureLevel: LEVEL_WRITTEN_MIN, maxFeatureLevel: config.featureLevelMax },
      'the feature level is already above quoll.maxFeatureLevel; a rollback needs an export or a backup',
    );
  }
  const replica: Replica = new Replica({
    serverId,
    isDynamic,
    state,
    paxos: createPaxos(inputs, sizes, () => replica.peers.onStuck?.()),
    taggedBytesMin: sizes.taggedBytesMin,
    watchTuning: io.watchTuning,
    store,
    hasDiskSpace: () => storage.log.hasDiskSpace,
    hasPeers: self.kind !== 'standalone',
    conversionCommand: inputs.conversionCommand ?? null,
    ...firstNumbers(io),
    clock,
    turn: inputs.turn,
    // A dynamic observer's id does not fit in the top byte.
    sessionIds: new SessionIdGenerator(isDynamic ? 0 : serverId, clock.wallMs()),
    tickTimeMs: config.tickTimeMs,
    heartbeatMs: timeouts.heartbeatMs,
    reconfigSyncMs: timeouts.reconfigSyncMs,
    syncLimitMs: timeouts.syncLimitMs,
    flags: flagsOf(config),
    slowAppends: {
      thresholdMs: config.fsyncWarningThresholdMs,
      report: (tookMs, bytes) => {
        const fields = { ms: Math.round(tookMs), bytes };
        logger.warn(fields, 'slow fsync of the transaction log');
      },
    },
    audit: io.audit,
    onFatal: events.onFatal,
    onDispute: (slot) => logDigestMismatch(logger, slot),
    onCorruptEntries: (peer) => {
      if (corruptionWarnings.ask() !== null)
        logger.warn({ peer }, 'a peer sent corrupt log entries');
    },
    // Only the leader logs it, as in ZooKeeper.
    onSoftQuota: (quota) => {
      if (replica.isLeading) quotaWarnings.exceeded(quota);
    },
    onApplied: (entry) => {
      if (entry.kind === EntryKind.opening) hooks?.onServing?.(storage.identity.clusterId);
      hooks?.onDecided(entry);
      hooks?.onApplied(entry.slot, state.digestHigh, state.digestLow);
      events.onApplied(entry);
    },
  });
  io.onPaxos?.(replica.paxos);
  return replica;
}

function createPaxos(inputs: ReplicaInputs, sizes: MessageSizes, onStuck: () => void): Paxos {
  const { config, io, storage, recovered, self, isIncomplete } = inputs;
  const { checksums, secrets } = io;
  const { timeouts } = config;
  return new Paxos({
    id: self.serverId,
    ...entryChecksums(checksums),
    random: (below) => Math.floor(randomFraction(secrets) * below),
    heartbeatTicks: Math.ceil(timeouts.heartbeatMs / TICK_MS),
    electionTicks: Math.ceil(timeouts.election.normalMs / TICK_MS),
    adaptiveTimeouts: {
      syncTicks: Math.ceil(timeouts.syncLimitMs / TICK_MS),
      resetTicks: RESET_INTERVAL_MS / TICK_MS,
    },
    chunkBytes: sizes.chunkBytes,
    retainBytes: self.kind === 'standalone' ? 0 : sizes.retainBytes,
    state: recovered.hardState,
    applied: recovered.applied,
    entries: recovered.undecided,
    isCorrupt: storage.isCorrupt || isIncomplete,
    lacksStopSign: isIncomplete,
    isOutside: self.kind === 'observer',
    isBarred: self.kind === 'member',
    onStuck,
    probeBase: io.messageNumberBase,
  });
}

function logDigestMismatch(logger: Logger, slot: number | null): void {
  if (slot === null) {
    logger.warn({}, 'a majority agrees on the state digest again; resuming writes');
    return;
  }
  logger.error(
    { slot },
    'state digest mismatch with no majority: writes are blocked; ' +
      'start the missing servers, or run "quoll explain digest-mismatch"',
  );
}

/**
 * A leader's late answer to an earlier instance must match no report or read index request of this
 * one. Their numbers start below 2^29, so that V8 stores them in each session without allocation.
 */
function firstNumbers(io: Pick<Io, 'secrets' | 'messageNumberBase'>): {
  firstNumber: number;
  messageNumberBase: number;
} {
  // Random, so that commands of an earlier instance are not mistaken for those of this one.
  const firstNumber = Math.floor(randomFraction(io.secrets) * 2 ** 32) * 2 ** 20;
  const messageNumberBase = io.messageNumberBase ?? Math.floor(firstNumber / 2 ** 23);
  return { firstNumber, messageNumberBase };
}

/** The settings that a leader puts into every command that it proposes. */
export function flagsOf(config: ServerConfig): number {
  // As in ZooKeeper, a TLS port makes x509 ACLs valid even without a key store.
  const hasX509 = config.clientTls !== null || config.isSecurePortClosed || config.hasX509Provider;
  return (
    (hasX509 ? CommandFlag.x509Enabled : 0) |
    (config.enforceQuota ? CommandFlag.enforceQuota : 0) |
    (config.extendedTypesEnabled ? CommandFlag.extendedTypes : 0) |
    (config.saslEnabled ? CommandFlag.saslEnabled : 0) |
    (config.skipACL ? CommandFlag.skipACL : 0) |
    (config.digestEnabled ? 0 : CommandFlag.digestDisabled) |
    (config.reconfigEnabled ? CommandFlag.reconfigEnabled : 0) |
    (config.ensemble?.standaloneEnabled === true ? CommandFlag.standaloneEnabled : 0)
  );
}
