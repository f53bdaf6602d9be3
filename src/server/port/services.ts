import type { MultiReadLimits } from '../../common/base/limits.ts';
import type { MemoryBudget } from '../../common/base/memory-budget.ts';
import type { Reader } from '../../common/base/reader.ts';
import type { Secrets } from '../../common/io/secrets.ts';
import type { SlicedWorkQueue } from '../../common/io/slices.ts';
import type { PolicyPoll } from '../../common/protocol/policy.ts';
import type { EnsembleUse, UseDetail } from '../../common/protocol/use.ts';
import type { Isolation } from '../../core/liveness/leaderless.ts';
import type { Policy } from '../../core/state/policy/policy.ts';
import type { State } from '../../core/state/state.ts';
import type { Subscriptions } from '../changes/subscriptions.ts';
import type { ServiceState } from '../health/service-state.ts';
import type { RefusalLog } from '../refusals/log.ts';
import type { Replica } from '../replica/replica.ts';
import type { SaslService } from '../security/sasl/service.ts';
import type { AheadClients } from './accept/ahead-clients.ts';
import type { ConnectionThrottle } from './accept/connection-throttle.ts';
import type { OperatorHandler } from './accept/operator-request.ts';
import type { AuditLog } from './audit/audit-log.ts';
import type { Authenticator } from './auth/auth.ts';
import type { InFlightRequests } from './dispatch/pending.ts';
import type { ExpiryLog } from './expiry/expiry-log.ts';
import type { LargeReadScheduler } from './keeper/large-reads.ts';
import type { LargeMessageMonitor } from './monitoring/large-messages.ts';
import type { ServerCounters, TrafficStats } from './monitoring/stats.ts';
import type { ChildListCache } from './output/child-lists.ts';
import type { DisconnectedReaders } from './output/disconnected-readers.ts';
import type { OutputPool } from './output/output-pool.ts';
import type { ReplyMemory } from './output/reply-memory.ts';
import type { SendQueue } from './output/send-queue.ts';
import type { TenantAccounts } from './policy/accounts.ts';
import type { PolicyMonitor } from './policy/monitor.ts';

/** What a server is configured to allow. */
export interface ServerLimits {
  readonly memory: MemoryBudget;
  /** Longest frame accepted from a client: `jute.maxbuffer`. */
  readonly frameBytesMax: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  /** Connections from one address; 0: no limit. */
  readonly connectionsPerAddressMax: number;
  /** Connections in all; 0: no limit. */
  readonly connectionsMax: number;
  /** A connection that has not completed its handshake by then is closed. */
  readonly handshakeTimeoutMs: number;
  /** Of one connection, including its address. */
  readonly identitiesMax: number;
  /** With one of these schemes a connection must have authenticated; null: not enforced. */
  readonly enforceAuthSchemes: readonly string[] | null;
  /** Above this many requests in flight, connections with outstanding requests are not read. */
  readonly outstandingMax: number;
  /** Longer requests are large; Infinity: none is. */
  readonly largeRequestBytes: number;
  /** Bytes of large requests in flight; the connection that would go beyond is closed. */
  readonly largeRequestsBytesMax: number;
  /** Reads wait for a barrier, as `sync` does. */
  readonly linearizableReads: boolean;
  /** ClickHouse Keeper's opcodes, handshakes and feature flags are served. */
  readonly keeperExtensions: boolean;
  /** New sessions get the passwords that ZooKeeper derives from their ids. */
  readonly zooKeeperSessionPasswords: boolean;
  /** The data of `/keeper/availability_zone`. */
  readonly availabilityZone: string | null;
  readonly multiRead: MultiReadLimits;
}

/** A snapshot file that is kept until it is closed. */
export interface BackupFile {
  readonly zxid: number;
  readonly bytes: number;
  read(target: Uint8Array, offset: number): Promise<number>;
  close(): Promise<void>;
}

/** What every connection of one server shares. */
export interface Services {
  readonly replica: Replica;
  readonly state: State;
  readonly limits: ServerLimits;
  readonly authenticator: Authenticator;
  /** Null if SASL is not configured. */
  readonly sasl: SaslService | null;
  readonly audit: AuditLog | null;
  /** Null if the server keeps no change history. */
  readonly subscriptions: Subscriptions | null;
  readonly secrets: Secrets;
  readonly pool: OutputPool;
  readonly replyMemory: ReplyMemory;
  readonly sendQueue: SendQueue;
  readonly childLists: ChildListCache;
  readonly largeReads: LargeReadScheduler;
  /** The large setWatches requests that wait for a slice. */
  readonly restores: SlicedWorkQueue;
  /** The ConnectRequests that wait for a slice. */
  readonly handshakes: SlicedWorkQueue;
  readonly traffic: TrafficStats;
  readonly counters: ServerCounters;
  readonly inFlight: InFlightRequests;
  readonly throttle: ConnectionThrottle;
  readonly refusalLog: RefusalLog;
  readonly aheadClients: AheadClients;
  readonly largeMessages: LargeMessageMonitor;
  readonly policyMonitor: PolicyMonitor;
  readonly expiryLog: ExpiryLog;
  readonly accounts: TenantAccounts;
  /** Null unless both read-only mode and local sessions are enabled. */
  readonly disconnectedReaders: DisconnectedReaders | null;
  /** Set while requests are sampled. It must not move the reader, which is at the body. */
  onRequest: ((opcode: number, reader: Reader, caller: object) => void) | null;
  /** Set with `onRequest`. */
  readSampler: ReadSampler | null;
  /** What a policy would do to the clients of all servers. */
  pollPolicy(policy: Policy): Promise<PolicyPoll>;
  /** The record of use of all servers. */
  pollUse(detail: UseDetail): Promise<EnsembleUse>;
  /** False while writes can't be made durable (disk full): they are refused, reads go on. */
  writable(): boolean;
  /** False once even the disk reserve is exhausted, so new connections get no session. */
  attachable(): boolean;
  /**
   * Decides which clients get a session, and may omit the reasons that only inform. Too costly to
   * call for each request.
   */
  readonly service: () => ServiceState;
  /** Null while the server hears a leader and can send to it. */
  isolation(): Isolation | null;
  /** True while the znodes exceed their memory limit. Only writes that free memory are accepted. */
  memoryFull(): boolean;
  /** A snapshot of everything applied so far, for the client at this address. */
  openBackup(client: string): Promise<BackupFile>;
  readonly answerOperator: OperatorHandler;
}

/** `Services`, plus the parts that refer to the connections of a port, which have type `C`. */
export interface PortServices<C> extends Services {
  readonly connections: Set<C>;
  /**
   * The reply to a four-letter word. Null if the four bytes are not a word; undefined if the mask
   * that follows `stmk` is incomplete.
   */
  fourLetterWord(
    word: string,
    connection: C,
    traceMask?: bigint,
  ): string | Generator<string, void, void> | null | undefined;
}

/** Takes samples of reads after their replies, whose sizes are known only then. */
export interface ReadSampler {
  /** How many reads this one stands for; 0 if it is skipped. */
  weigh(replyBytes: number): number;
  add(caller: object, path: Uint8Array | null, weight: number, bodyBytes: number): void;
}
