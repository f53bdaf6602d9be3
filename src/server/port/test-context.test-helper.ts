import type { ConnectionThrottleLimits } from '../../common/base/limits.ts';
import { memoryBudget } from '../../common/base/memory-budget.ts';
import { type Logger, silentLogger } from '../../common/io/logger.ts';
import type { Secrets } from '../../common/io/secrets.ts';
import { SlicedWorkQueue } from '../../common/io/slices.ts';
import { ChangeBuffer } from '../changes/change-buffer.ts';
import { Subscriptions } from '../changes/subscriptions.ts';
import { HEALTHY, serviceState } from '../health/service-state.ts';
import { RefusalLog } from '../refusals/log.ts';
import type { Replica } from '../replica/replica.ts';
import { AheadClients } from './accept/ahead-clients.ts';
import { ConnectionThrottle } from './accept/connection-throttle.ts';
import { Authenticator } from './auth/auth.ts';
import type { ServerContext, ServerLimits } from './context.ts';
import { InFlightRequests } from './dispatch/pending.ts';
import { ExpiryLog } from './expiry/expiry-log.ts';
import { LargeReadScheduler } from './keeper/large-reads.ts';
import { LargeMessageMonitor } from './monitoring/large-messages.ts';
import { ServerCounters, TrafficStats } from './monitoring/stats.ts';
import { ChildListCache } from './output/child-lists.ts';
import { DisconnectedReaders } from './output/disconnected-readers.ts';
import { OutputPool } from './output/output-pool.ts';
import { ReplyMemory } from './output/reply-memory.ts';
import { SendQueue } from './output/send-queue.ts';
import { TenantAccounts } from './policy/accounts.ts';
import { PolicyMonitor } from './policy/monitor.ts';

export const THROTTLE_OFF: ConnectionThrottleLimits = {
  tokens: 0,
  fillTimeMs: 1,
  fillCount: 1,
  freezeTimeMs: -1,
  dropIncrease: 0.02,
  dropDecrease: 0.002,
  decreaseRatio: 0,
  weightEnabled: false,
  globalSessionWeight: 3,
  renewSessionWeight: 2,
};

function observed({ state, clock, turn }: Replica): Subscriptions {
  const changeBuffer = new ChangeBuffer(state, 65_536);
  state.observe(changeBuffer);
  return new Subscriptions(changeBuffer, clock, turn);
}

/** A context with small limits, everything on, and no four-letter word but `ruok`. */
export function createServerContext(
  replica: Replica,
  secrets: Secrets,
  limits: Partial<ServerLimits> = {},
  logger: Logger = silentLogger,
): ServerContext {
  const { frameBytesMax = 10_000 } = limits;
  const superDigest = 'super:xQJmxLMiHGwaqBvst5y6rkB6HQs=';
  const localToken = 'a token';
  const auth = { digestEnabled: true, digestAlgorithm: 'SHA1', superDigest, localToken };
  const refusalLog = new RefusalLog(replica.clock, logger);
  return {
    replica,
    state: replica.state,
    onRequest: null,
    readSampler: null,
    limits: {
      frameBytesMax,
      minSessionTimeoutMs: 2_000,
      maxSessionTimeoutMs: 20_000,
      connectionsPerAddressMax: 0,
      connectionsMax: 0,
      handshakeTimeoutMs: 5_000,
      identitiesMax: 64,
      enforceAuthSchemes: null,
      memory: memoryBudget(),
      outstandingMax: Number.POSITIVE_INFINITY,
      largeRequestBytes: Number.POSITIVE_INFINITY,
      largeRequestsBytesMax: 0,
      linearizableReads: false,
      keeperExtensions: true,
      zooKeeperSessionPasswords: false,
      availabilityZone: null,
      multiRead: { opsMax: 0, resultBytesMax: null },
      ...limits,
    },
    authenticator: new Authenticator(auth, secrets),
    secrets,
    sasl: null,
    openBackup: () => Promise.reject(new Error('no storage')),
    pollPolicy: () => Promise.reject(new Error('no ensemble to poll')),
    pollUse: () => Promise.reject(new Error('no ensemble to poll')),
    answerOperator: async () => JSON.stringify({ error: 'no operator commands' }),
    audit: null,
    subscriptions: observed(replica),
    sendQueue: new SendQueue(replica.turn),
    childLists: new ChildListCache(replica.state),
    restores: new SlicedWorkQueue(replica.slices),
    handshakes: new SlicedWorkQueue(replica.slices),
    largeReads: new LargeReadScheduler(replica, limits.memory ?? memoryBudget()),
    pool: new OutputPool(),
    replyMemory: new ReplyMemory(replica, 256 * 2 ** 20),
    traffic: new TrafficStats(),
    counters: new ServerCounters(),
    connections: new Set(),
    inFlight: new InFlightRequests(),
    throttle: new ConnectionThrottle(THROTTLE_OFF, 0, () => 1),
    refusalLog,
    aheadClients: new AheadClients(replica, refusalLog),
    largeMessages: new LargeMessageMonitor(replica.clock, logger, frameBytesMax),
    policyMonitor: new PolicyMonitor(refusalLog, replica.clock),
    expiryLog: new ExpiryLog(replica.state, replica.clock, logger),
    accounts: new TenantAccounts(replica, 2_000),
    disconnectedReaders: new DisconnectedReaders(replica.state),
    writable: () => true,
    attachable: () => true,
    service: () => serviceState(HEALTHY),
    isolation: () => null,
    memoryFull: () => false,
    fourLetterWord: (word) => (word === 'ruok' ? 'imok' : null),
  };
}
