import { DESCRIPTORS_RESERVED } from '../../../common/base/limits.ts';
import { memoryBudget } from '../../../common/base/memory-budget.ts';
import { randomFraction, type Secrets } from '../../../common/io/secrets.ts';
import { SlicedWorkQueue } from '../../../common/io/slices.ts';
import type { ChangeBuffer } from '../../changes/change-buffer.ts';
import { Subscriptions } from '../../changes/subscriptions.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { AheadClients } from '../../port/accept/ahead-clients.ts';
import { ConnectionThrottle } from '../../port/accept/connection-throttle.ts';
import { Authenticator, authOptionsOf } from '../../port/auth/auth.ts';
import type { ServerContext } from '../../port/context.ts';
import { InFlightRequests } from '../../port/dispatch/pending.ts';
import { ExpiryLog } from '../../port/expiry/expiry-log.ts';
import { LargeReadScheduler } from '../../port/keeper/large-reads.ts';
import { LargeMessageMonitor } from '../../port/monitoring/large-messages.ts';
import { ServerCounters, TrafficStats } from '../../port/monitoring/stats.ts';
import { oncePerTurn } from '../../port/once-per-turn.ts';
import { ChildListCache } from '../../port/output/child-lists.ts';
import { DisconnectedReaders } from '../../port/output/disconnected-readers.ts';
import { OutputPool } from '../../port/output/output-pool.ts';
import { ReplyMemory } from '../../port/output/reply-memory.ts';
import { SendQueue } from '../../port/output/send-queue.ts';
import { TenantAccounts } from '../../port/policy/accounts.ts';
import { PolicyMonitor } from '../../port/policy/monitor.ts';
import { RefusalLog } from '../../refusals/log.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Io } from '../io.ts';
import type { Availability } from './availability.ts';

interface ContextOptions {
  config: ServerConfig;
  replica: Replica;
  changeBuffer: ChangeBuffer | null;
  io: Pick<
    Io,
    'secrets' | 'logger' | 'audit' | 'sasl' | 'localToken' | 'memory' | 'cachedChildrenMin'
  >;
  /** The limit of open files; -1 if it is unknown. */
  descriptorsMax: number;
  /** False while the disk of the leader or of this server has no space for a write. */
  hasDiskSpace: () => boolean;
  /** True while the log's reserve is used up too. */
  isExhausted: () => boolean;
  openBackup: ServerContext['openBackup'];
  pollPolicy: ServerContext['pollPolicy'];
  pollUse: ServerContext['pollUse'];
  fourLetterWord: ServerContext['fourLetterWord'];
  answerOperator: ServerContext['answerOperator'];
  availability: Pick<Availability, 'isolation'>;
  service: ServerContext['service'];
}

/** What the connections of one server share, from its configuration. */
export function createContext(options: ContextOptions): ServerContext {
  const { config, replica, io, changeBuffer, hasDiskSpace, isExhausted } = options;
  const { secrets, localToken = null } = io;
  const { state, clock, turn } = replica;
  const { thresholdBytes } = config.largeRequest;
  const memory = memoryBudget(io.memory);
  refuseMissingHash(config.digestAlg, secrets);
  const refusalLog = new RefusalLog(replica.clock, io.logger);
  return {
    replica,
    state,
    limits: {
      memory,
      frameBytesMax: config.juteMaxbuffer,
      minSessionTimeoutMs: config.minSessionTimeoutMs,
      maxSessionTimeoutMs: config.maxSessionTimeoutMs,
      connectionsPerAddressMax: config.maxClientCnxns,
      connectionsMax: connectionsMaxOf(config.maxCnxns, options.descriptorsMax),
      handshakeTimeoutMs: config.sessionlessTimeoutMs,
      enforceAuthSchemes: config.enforceAuthSchemes.length > 0 ? config.enforceAuthSchemes : null,
      identitiesMax: config.maxIdentities,
      outstandingMax: config.globalOutstandingLimit,
      largeRequestBytes: thresholdBytes > 0 ? thresholdBytes : Number.POSITIVE_INFINITY,
      largeRequestsBytesMax: config.largeRequest.maxBytes,
      linearizableReads: config.ensemble?.linearizableReads ?? false,
      keeperExtensions: config.keeperExtensions,
      zooKeeperSessionPasswords: config.zooKeeperSessionPasswords,
      availabilityZone: config.availabilityZone,
      multiRead: config.multiRead,
    },
    authenticator: new Authenticator(authOptionsOf(config, localToken), secrets),
    secrets,
    sasl: io.sasl ?? null,
    sendQueue: new SendQueue(replica.turn),
    childLists: new ChildListCache(state, memory.childListBytes, io.cachedChildrenMin),
    restores: new SlicedWorkQueue(replica.slices),
    handshakes: new SlicedWorkQueue(replica.slices),
    largeReads: new LargeReadScheduler(replica, memory),
    pool: new OutputPool(memory.unreadBytes),
    replyMemory: new ReplyMemory(replica, config.maxUnreadBytes ?? memory.unreadBytes),
    audit: io.audit ?? null,
    subscriptions: changeBuffer ? new Subscriptions(changeBuffer, clock, turn) : null,
    onRequest: null,
    readSampler: null,
    pollPolicy: options.pollPolicy,
    pollUse: options.pollUse,
    traffic: new TrafficStats(),
    counters: new ServerCounters(),
    connections: new Set(),
    inFlight: new InFlightRequests(),
    throttle: new ConnectionThrottle(config.connectionThrottle, replica.clock.monotonicMs(), () =>
      randomFraction(secrets),
    ),
    refusalLog,
    aheadClients: new AheadClients(replica, refusalLog),
    largeMessages: new LargeMessageMonitor(replica.clock, io.logger, config.juteMaxbuffer),
    policyMonitor: new PolicyMonitor(refusalLog, replica.clock),
    expiryLog: new ExpiryLog(state, replica.clock, io.logger),
    accounts: new TenantAccounts(replica, config.minSessionTimeoutMs),
    disconnectedReaders: disconnectedReadersOf(options),
    openBackup: options.openBackup,
    answerOperator: options.answerOperator,
    writable: hasDiskSpace,
    attachable: () => !isExhausted(),
    service: oncePerTurn(replica.clock, options.service),
    isolation: () => options.availability.isolation,
    memoryFull: () => state.isFull || state.acls.bytesUsed >= memory.aclBytes,
    fourLetterWord: options.fourLetterWord,
  };
}

function disconnectedReadersOf({ config, replica }: ContextOptions): DisconnectedReaders | null {
  const settings = config.ensemble ?? config.join;
  const isEnabled = settings?.readOnlyMode === true && settings.localSessions;
  return isEnabled ? new DisconnectedReaders(replica.state) : null;
}

/** 0: no limit. */
function connectionsMaxOf(configured: number, descriptorsMax: number): number {
  if (descriptorsMax < 0) return configured;
  const left = Math.max(descriptorsMax - DESCRIPTORS_RESERVED, Math.floor(descriptorsMax / 2));
  return configured > 0 ? Math.min(configured, left) : left;
}

/** Detects at startup, not at the first authentication, that Node.js lacks the hash. */
function refuseMissingHash(algorithm: string, secrets: Secrets): void {
  if (secrets.digest(algorithm, new Uint8Array(0)) !== null) return;
  throw new Error(
    `DigestAuthenticationProvider.digestAlg: this Node.js build does not support ${algorithm}`,
  );
}
