/**
 * The client without a transport: what `quoll` exports outside Node.js. The caller supplies one.
 */

export type { AsyncSaslExchange, AsyncSaslMechanism } from '../client/async-login.ts';
export type { ByteStream, Sendable } from '../client/byte-stream.ts';
export { ChangeStream } from '../client/changes/stream.ts';
export type { ChangeBatch, ChangesOptions, ZnodeChange } from '../client/changes/types.ts';
export type { ServerChoice } from '../client/choice.ts';
export { Client } from '../client/client.ts';
export { parseConnectString } from '../client/connect-string.ts';
export { ConnectionError, type ConnectionErrorKind } from '../client/connection-error.ts';
export type { SaslExchange, SaslMechanism } from '../client/core/credentials.ts';
export type { SessionState } from '../client/core/deliveries.ts';
export type { WatchEvent, WatchEventType } from '../client/core/watch-table.ts';
export {
  type As,
  type Codec,
  type Decoded,
  type Encodable,
  type Frozen,
  json,
} from '../client/data.ts';
export { type DigestAclOptions, digestAcl } from '../client/digest-acl.ts';
export { type DigestMd5Options, digestMd5 } from '../client/digest-md5.ts';
export {
  AuthFailedError,
  BadArgumentsError,
  BadVersionError,
  ClosedError,
  ConnectionLossError,
  type FailedPart,
  InvalidACLError,
  MarshallingError,
  NewConfigNoQuorumError,
  NoAuthError,
  NoChildrenForEphemeralsError,
  NodeExistsError,
  NoNodeError,
  NotEmptyError,
  NotReadOnlyError,
  NoWatcherError,
  OperationTimeoutError,
  PositionError,
  QuotaExceededError,
  ReconfigDisabledError,
  ReconfigInProgressError,
  RuntimeInconsistencyError,
  SessionExpiredError,
  SessionMovedError,
  ThrottledError,
  UnimplementedError,
  ZooKeeperError,
} from '../client/errors.ts';
export type { ListenOptions } from '../client/listeners.ts';
export type { ChildrenWithData } from '../client/listing.ts';
export type { Logger } from '../client/log.ts';
export type { MemberServer } from '../client/member-list.ts';
export type { Multi, MultiCreated, MultiVersion } from '../client/multi.ts';
export type { MultiRead, ReadResult } from '../client/multi-read.ts';
export type { NodeOptions } from '../client/node-options.ts';
export {
  type ClientOptions,
  type Credential,
  connectClient,
  openClient,
  type World,
} from '../client/open.ts';
export type {
  CreateOptions,
  GetDataOptions,
  ReadOptions,
  ReconfigOptions,
  SetDataOptions,
  VersionOptions,
  WatchOptions,
  WatchSelection,
} from '../client/operations.ts';
export type { PutOptions } from '../client/put.ts';
export type { Quota, QuotaLimits } from '../client/quota.ts';
export { Barrier } from '../client/recipes/barriers/barrier.ts';
export { DoubleBarrier } from '../client/recipes/barriers/double-barrier.ts';
export { Cache, type CacheOptions } from '../client/recipes/caches/cache.ts';
export type { Change } from '../client/recipes/caches/change-queue.ts';
export type { FollowedMap, OnNodeError } from '../client/recipes/caches/followed-map.ts';
export type { LiveMap } from '../client/recipes/caches/live-map.ts';
export type { Reach } from '../client/recipes/caches/mirror.ts';
export type { EphemeralOptions } from '../client/recipes/common/ephemeral.ts';
export type { RecipeState } from '../client/recipes/common/lifecycle.ts';
export type { AclOptions } from '../client/recipes/common/options.ts';
export {
  type ConfigVersion,
  InvalidConfigError,
  LiveConfig,
  type LiveConfigOptions,
} from '../client/recipes/configuration/live-config.ts';
export type {
  SchemaIssue,
  SchemaResult,
  StandardSchema,
} from '../client/recipes/configuration/standard-schema.ts';
export {
  Balancer,
  type BalancerOptions,
  NoInstanceError,
  type PickOptions,
  type RunOptions,
} from '../client/recipes/discovery/balancer.ts';
export type { Registration } from '../client/recipes/discovery/registration.ts';
export {
  type HealthOptions,
  Service,
  type ServiceOptions,
} from '../client/recipes/discovery/service.ts';
export {
  type ServiceFetch,
  type ServiceFetchOptions,
  type ServiceRequest,
  serviceFetch,
} from '../client/recipes/discovery/service-fetch.ts';
export type {
  InstanceOptions,
  ServiceInstance,
} from '../client/recipes/discovery/service-instance.ts';
export {
  atRandom,
  type Choice,
  leastLoaded,
  roundRobin,
  type Strategy,
  sticky,
  weighted,
} from '../client/recipes/discovery/strategies.ts';
export { LeaderLatch } from '../client/recipes/elections/leader-latch.ts';
export {
  LeaderSelector,
  type LeaderSelectorOptions,
} from '../client/recipes/elections/leader-selector.ts';
export type { Grant, Holding } from '../client/recipes/locks/held-node.ts';
export type { WriteGrant } from '../client/recipes/locks/held-write-node.ts';
export type { Lock } from '../client/recipes/locks/lock.ts';
export { type LockOptions, Mutex } from '../client/recipes/locks/mutex.ts';
export type { Participant } from '../client/recipes/locks/participants.ts';
export { ReadWriteLock } from '../client/recipes/locks/read-write-lock.ts';
export { type LeaseCount, Semaphore } from '../client/recipes/locks/semaphore.ts';
export { LockLostError } from '../client/recipes/locks/session-guard.ts';
export {
  Cluster,
  type ClusterMember,
  type JoinOptions,
} from '../client/recipes/membership/cluster.ts';
export { Group, type GroupOptions, type Member } from '../client/recipes/membership/group.ts';
export {
  PersistentNode,
  type PersistentNodeOptions,
} from '../client/recipes/membership/persistent-node.ts';
export type { Ownership, PartitionTask } from '../client/recipes/partitions/owned-partitions.ts';
export type { PartitionOwner } from '../client/recipes/partitions/owner-map.ts';
export {
  PartitionAssignment,
  type PartitionAssignmentOptions,
} from '../client/recipes/partitions/partition-assignment.ts';
export type { Partitions } from '../client/recipes/partitions/partition-plan.ts';
export type { PartitionMember } from '../client/recipes/partitions/plan-follower.ts';
export { DelayQueue } from '../client/recipes/queues/delay-queue.ts';
export type { Job } from '../client/recipes/queues/job.ts';
export { PriorityQueue } from '../client/recipes/queues/priority-queue.ts';
export { Queue } from '../client/recipes/queues/queue.ts';
export type { QueueOptions, WorkQueue } from '../client/recipes/queues/work-queue.ts';
export type { QueueRunOptions } from '../client/recipes/queues/worker.ts';
export {
  AtomicValue,
  type ValueOptions,
  type Versioned,
} from '../client/recipes/values/atomic-value.ts';
export {
  Counter,
  type CounterFormat,
  type CounterOptions,
} from '../client/recipes/values/counter.ts';
export { SharedMap, type SharedMapOptions } from '../client/recipes/values/shared-map.ts';
export {
  SharedCount,
  SharedValue,
  type SharedValueOptions,
} from '../client/recipes/values/shared-value.ts';
export type { CreatedNode, NodeAcl, NodeChildren, NodeData } from '../client/reply.ts';
export type { FollowOptions } from '../client/server-list-updater.ts';
export type { CallOptions } from '../client/session-driver.ts';
export type { StateChange } from '../client/state-change.ts';
export type { CreateRecursiveOptions } from '../client/tree.ts';
export { Watch, type Watcher, WatchQueue } from '../client/watch.ts';
export type { Clock } from '../common/io/clock.ts';
export type {
  CallRecord,
  Diagnostics,
  StateRecord,
  TraceRecord,
  Tracer,
} from '../common/io/diagnostics.ts';
export type { Network, Peer, Stream, StreamHandler } from '../common/io/network.ts';
export type { AclEntry, Identity } from '../common/protocol/acl.ts';
export { OPEN_ACL } from '../common/protocol/acl.ts';
export { Perm } from '../common/protocol/constants.ts';
export type { Stat } from '../common/protocol/records.ts';
