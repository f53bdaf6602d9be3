import { LogRateLimiter } from '../../../common/io/log-rate-limiter.ts';
import type { Logger } from '../../../common/io/logger.ts';
import { type Entry, EntryKind } from '../../../core/paxos/entry.ts';
import { Paxos } from '../../../core/paxos/paxos.ts';
import { LEVEL_WRITTEN_MIN } from '../../../core/state/ensemble.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { RESET_INTERVAL_MS } from '../../config/timeouts.ts';
import type { Recovered } from '../../datadir/recover.ts';
import { TICK_MS } from '../../replica/consensus-timer.ts';
import { NO_PEERS } from '../../replica/peer-port.ts';
import { Replica } from '../../replica/replica.ts';
import { SessionIdGenerator } from '../../replica/sessions/session-ids.ts';
import { entryChecksums } from '../../storage/log/record.ts';
import type { Storage } from '../../storage/storage.ts';
import { firstNumberOf, randomFraction } from './context.ts';
import type { ReplicaStore } from '../disk/store.ts';
import type { Io, MessageSizes } from '../io.ts';
import type { MemberPeering } from '../roles/member-peering.ts';
import type { Peering } from './peering.ts';
import type { ServerRole } from '../roles/role.ts';
import { flagsOf } from './command-flags.ts';
import { QuotaWarnings } from './quota-warnings.ts';

/**
 * The least time between warnings of corrupt entries, which a leader resends after every heartbeat.
 */
const CORRUPTION_LOG_INTERVAL_MS = 10_000;

const MESSAGE_SIZES: MessageSizes = { retainBytes: 16_777_216, chunkBytes: 1_048_576 };

export interface ReplicaInputs {
  readonly config: ServerConfig;
  readonly io: Io;
  readonly role: ServerRole;
  readonly storage: Storage;
  readonly recovered: Recovered;
}

export interface ReplicaEvents {
  readonly onApplied: (entry: Entry) => void;
  readonly onFatal: (error: Error) => void;
}

/** Builds the replica loop and its Paxos core on recovered storage. */
export function createReplica(
  inputs: ReplicaInputs,
  store: ReplicaStore,
  peering: Peering | null,
  member: MemberPeering | null,
  events: ReplicaEvents,
): Replica {
  const { config, io, storage, recovered, role } = inputs;
  const { clock, logger, hooks } = io;
  const { state } = recovered;
  const sizes = io.messageSizes ?? MESSAGE_SIZES;
  const quotaWarnings = new QuotaWarnings(clock, logger);
  const corruptionWarnings = new LogRateLimiter(clock, CORRUPTION_LOG_INTERVAL_MS);
  const { serverId } = role;
  const { timeouts } = config;
  if (config.featureLevelMax !== null && config.featureLevelMax < LEVEL_WRITTEN_MIN) {
    logger.warn(
      { featureLevel: LEVEL_WRITTEN_MIN, maxFeatureLevel: config.featureLevelMax },
      'the feature level is already above quoll.maxFeatureLevel; a rollback needs an export or a backup',
    );
  }
  const replica: Replica = new Replica({
    serverId,
    isDynamic: role.isDynamic,
    state,
    paxos: createPaxos(inputs, sizes, member),
    taggedBytesMin: sizes.taggedBytesMin,
    watchTuning: io.watchTuning,
    store,
    hasDiskSpace: () => storage.log.hasDiskSpace,
    peers: peering?.peers ?? NO_PEERS,
    identityOf: (id) => member?.identityOf(id),
    conversionCommand: role.conversionCommand(storage.identity.clusterId),
    ...firstNumbers(io),
    clock,
    turn: role.turn(),
    // A dynamic observer's id does not fit in the top byte.
    sessionIds: new SessionIdGenerator(role.isDynamic ? 0 : serverId, clock.wallMs()),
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
    onDecided: (entries) => member?.decided(entries),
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

function createPaxos(
  inputs: ReplicaInputs,
  sizes: MessageSizes,
  member: MemberPeering | null,
): Paxos {
  const { config, io, storage, recovered, role } = inputs;
  const { checksums, secrets } = io;
  const { timeouts } = config;
  const isIncomplete = role.needsCatchUp(recovered);
  return new Paxos({
    id: role.serverId,
    ...entryChecksums(checksums),
    random: (below) => Math.floor(randomFraction(secrets) * below),
    heartbeatTicks: Math.ceil(timeouts.heartbeatMs / TICK_MS),
    electionTicks: Math.ceil(timeouts.election.normalMs / TICK_MS),
    adaptiveTimeouts: {
      syncTicks: Math.ceil(timeouts.syncLimitMs / TICK_MS),
      resetTicks: RESET_INTERVAL_MS / TICK_MS,
    },
    chunkBytes: sizes.chunkBytes,
    retainBytes: role.isReplicated ? sizes.retainBytes : 0,
    state: recovered.hardState,
    applied: recovered.applied,
    entries: recovered.undecided,
    isCorrupt: storage.isCorrupt || isIncomplete,
    lacksStopSign: isIncomplete,
    isOutside: role.isDynamic,
    isBarred: member !== null,
    onStuck: () => member?.leaveSlowLinks(timeouts),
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
  const firstNumber = firstNumberOf(io.secrets);
  const messageNumberBase = io.messageNumberBase ?? Math.floor(firstNumber / 2 ** 23);
  return { firstNumber, messageNumberBase };
}
