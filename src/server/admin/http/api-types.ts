// The bodies of the JSON API under /api/v1. Session ids and zxids are hex strings ("0x1f"), and
// data is base64. The console shares these types, so this file imports only types.
import type { Top } from '../activity/report.ts';

/** The body of every 4xx and 5xx response. */
export interface ApiFailure {
  /** A ZooKeeper error such as `noNode`, `noAuth` or `badVersion`, or one such as `badRequest`. */
  code: string;
  error: string;
}

/** Pass `next` as `cursor` until it is null. A page may be empty before the end. */
export interface Page<T> {
  items: T[];
  next: string | null;
}

export interface ApiMember {
  /** Unique within the response. */
  id: string;
  /** Null for a dynamic observer. */
  serverId: number | null;
  role: 'standalone' | 'leader' | 'follower' | 'observer' | 'dynamic-observer';
  health: 'alive' | 'suspect' | 'dead' | 'left' | 'unknown';
  isSelf: boolean;
  clientAddress: string | null;
  version: string | null;
  lagSlots: number | null;
}

/** GET /ensemble. Also answers without a leader. */
export interface ApiEnsemble {
  version: string;
  phase: string;
  serving: boolean;
  /** Null while it neither serves nor counts for a quorum. */
  mode: string | null;
  leaderId: number | null;
  uptimeMs: number;
  acceptsSessions: boolean;
  acceptsWrites: boolean;
  countsForQuorum: boolean;
  /** Why the server does not fully serve, or needs an operator. The most severe first. */
  reasons: { code: string; severity: 'warning' | 'note'; message: string; advice: string }[];
  /** Why there has been no leader for ten seconds, and what to do. */
  diagnosis: string | null;
  /** Voters needed both to elect a leader and to write. */
  quorum: number;
  members: ApiMember[];
}

/** GET /status. Asks the other members, which takes up to four seconds. */
export interface ApiStatus {
  status: 'healthy' | 'degraded' | 'unavailable';
  summary: string;
  failuresTolerated: number | null;
  findings: readonly {
    code: string;
    reason?: string;
    severity: 'error' | 'warning' | 'note';
    message: string;
    advice: string;
  }[];
}

/** Cumulative. The mean of an interval is the difference of `sumMs` over that of `count`. */
export interface Timing {
  count: number;
  sumMs: number;
}

/** GET /stats. Counters restart after `srst` and after a snapshot is installed. */
export interface Stats {
  timeMs: number;
  zxid: string;
  requests: number;
  reads: Timing;
  writes: Timing;
  fsyncs: Timing;
  residentBytes: number;
  treeBytes: number;
  /** Null if this server does not archive. */
  archiveLagMs: number | null;
  diskBytes: number;
  znodes: number;
  sessions: number;
  connections: number;
  watches: number;
}

/** GET /whoami. */
export interface WhoAmI {
  identities: { scheme: string; id: string }[];
  /** Under a tenant policy. */
  tenant?: string | undefined;
  /** With `verify`: whether the digest credentials grant anything. */
  grants?: boolean | undefined;
}

export interface ApiUsage {
  used: number;
  limit: number | null;
}

/** GET /tenants. Without a policy, `version` and `tenant` are null. */
export interface PolicyUsage {
  version: string | null;
  /** The caller's. */
  tenant: string | null;
  tenants: {
    name: string;
    /** Its name in warnings and metrics, which anyone may read. Null if they show `name`. */
    alias: string | null;
    sessions: ApiUsage;
    watches: ApiUsage;
    readsPerSecond: ApiUsage | null;
    writesPerSecond: ApiUsage | null;
    dryRun: boolean;
  }[];
  paths: {
    path: string;
    alias: string | null;
    /** The caller's, as letters of `cdrwa`. */
    perms: string;
    znodes: ApiUsage;
    bytes: ApiUsage;
    /** The share of the limits beyond which growth is delayed. */
    slowFrom: number | null;
    protect: boolean;
    dryRun: boolean;
  }[];
}

/** GET /restrictions: whom the policy has refused or delayed in the ensemble, the latest first. */
export interface Restrictions {
  /** The servers that did not answer. */
  missing: readonly string[];
  /** How far back the record reaches. */
  reachMs: number;
  hasDropped: boolean;
  items: {
    entry: string;
    reason: string;
    /** For the reason `access`: the latest request needed one of these letters of `cdrwa`. */
    perms: string;
    effect: 'refuses' | 'delays';
    dryRun: boolean;
    tenant: string;
    identity: string;
    address: string;
    count: number;
    agoMs: number;
  }[];
}

/** GET /rights?path: letters of `cdrwa` for the znode, and those that it has on any child. */
export interface PathRights {
  perms: string;
  childPerms: string;
  /** Whether it may create a znode anywhere. */
  mayCreate: boolean;
}

export interface NodeStat {
  czxid: string;
  mzxid: string;
  pzxid: string;
  ctime: number;
  mtime: number;
  version: number;
  cversion: number;
  aversion: number;
  ephemeralOwner: string | null;
  dataLength: number;
  numChildren: number;
}

/**
 * POST /node?path {data | text, mode?, acl?, ttlMs?}, PUT /node?path {data | text, version} and
 * PUT /acl?path {acl, version}. DELETE /node?path&version has no response body.
 */
export interface Written {
  path: string;
  stat: NodeStat;
}

/** GET /node?path. */
export interface ApiZnode extends Written {
  data: string | null;
}

export interface AclItem {
  scheme: string;
  id: string;
  /** Letters of `cdrwa`. */
  perms: string;
}

/** An entry in a request. With `password` or `hash`, the `id` of a digest entry is only the user. */
export interface NewAclItem extends AclItem {
  password?: string | undefined;
  hash?: string | undefined;
}

/** Part of the response to a write. */
export interface Warned {
  warnings?: string[] | undefined;
}

/** GET /acl?path. */
export interface ApiNodeAcl extends Written {
  acl: AclItem[];
}

/** An item of GET /search?path&q&cursor&limit, which matches names without regard to case. */
export interface ChildEntry {
  name: string;
  path: string;
  /** Null if the caller may not read the znode. */
  stat: NodeStat | null;
}

/** Where a page lies in a sorted list. */
export interface PagePosition {
  /** The cursor of the preceding page. */
  previous: string | null;
  /** The number of matches before the page. */
  offset: number;
  matches: number;
}

/** GET /children?path&q&cursor&limit&order&around. Only `order=name` gives a placement. */
export interface Children extends Page<ChildEntry>, Partial<PagePosition> {
  total: number;
}

/** A line of a POST to /subtree/* that accepts application/x-ndjson. The last has the outcome. */
export type JobEvent<T> = { progress: JobProgress } | { result: T } | { failure: ApiFailure };

export interface JobProgress {
  phase: 'read' | 'compare' | 'write' | 'delete' | 'acl';
  done: number;
  total: number | null;
}

export interface PathList {
  count: number;
  /** The first 100. */
  paths: string[];
}

/** POST /subtree/delete?path {plan | znodes | dryRun}. The counts include the root. */
export interface Deletion {
  znodes: number;
  ephemerals: number;
  bytes: number;
  /** Only from a dry run. */
  plan?: string | undefined;
}

/** Part of the response to a copy, move, import or ACL change. */
export interface Planned extends Warned {
  /** The znodes that become readable by everyone. */
  madePublic: PathList;
  /** A request that passes the `plan` of a dry run is refused if it would do something else. */
  plan: string;
}

/** POST /subtree/copy, /subtree/move and /subtree/import. */
export interface Transfer extends Planned {
  /** The destination. */
  path: string;
  created: PathList;
  updated: PathList;
  unchanged: number;
  /** Existing znodes that differ, and were kept. */
  skipped: PathList;
  skippedEphemerals: PathList;
  /** Znodes whose sequence counter stays lower than that of their source. */
  lowCounters: PathList;
  /** Containers and TTL znodes, which the server deletes by itself. */
  expiring: PathList;
  deleted: number;
  /** Source znodes that a move did not delete, because another client changed them. */
  kept: PathList;
}

/** POST /subtree/acl?path {mode, acl, dryRun}. */
export interface AclChanges extends Planned {
  changed: PathList;
  unchanged: number;
}

/** The data of the unnamed events of GET /watch?path&recursive, after one named `ready`. */
export interface ApiWatchEvent {
  type: 'created' | 'deleted' | 'dataChanged' | 'childrenChanged';
  path: string;
}

export interface ChangeEvent {
  type: 'created' | 'dataChanged' | 'aclChanged' | 'deleted' | 'revoked';
  path: string;
  zxid: string;
  time: number;
  /** The last change of its transaction. */
  isLast: boolean;
  stat: NodeStat | null;
  /** Base64. Present if values were requested. */
  data?: string | null | undefined;
}

export interface PastChange {
  type: 'created' | 'dataChanged' | 'aclChanged' | 'deleted';
  zxid: string;
  time: number;
  /** After the change; for a delete, before it. */
  stat: NodeStat;
  /** Null for a delete. */
  data: string | null;
  /** Whether the ACL let everyone read the znode. */
  isPublic: boolean;
  /** The last ACL of a deleted znode. Null for other changes, and if `isPublic`. */
  acl: AclItem[] | null;
}

/** GET /history?path&limit. */
export interface NodeHistory {
  /** Newest first. */
  items: PastChange[];
  /** A limit has left out older changes. */
  truncated: boolean;
  /** The server's history starts after this zxid. */
  oldestZxid: string;
}

export interface SessionConnection {
  address: string;
  establishedMs: number;
  requests: number;
  watches: number;
}

/** The connection of a session, on whichever member has it. */
export interface SessionLocation extends SessionConnection {
  /** The `id` of the member. */
  member: string;
  /** Null for a dynamic observer. */
  serverId: number | null;
}

export interface ApiClient {
  tenant: string | null;
  /** May be `(hidden)`. */
  identity: string;
  address: string;
}

/** An item of GET /sessions?cursor&limit&locate&identify&match. */
export interface SessionSummary {
  id: string;
  timeoutMs: number;
  ephemeralCount: number;
  /** Null unless the session is connected to this server. */
  connection: SessionConnection | null;
  /** Only with `locate=true`. Null if the client is disconnected, or its server did not answer. */
  location?: SessionLocation | null;
  /** Only with `identify=true`, and null in the same cases. */
  client?: ApiClient | null;
}

export interface Sessions extends Page<SessionSummary> {
  /** The caller's tenant, if the policy hides the sessions of the others. */
  onlyTenant: string | null;
  /** The servers that did not answer when they were asked for their clients. */
  missing: readonly string[];
}

/** Part of a list from which ACLs or the tenant policy may have removed items. */
export interface Filtered {
  filtered: boolean;
}

/** GET /session?id&locate&identify. Paths that the caller may not list are omitted. */
export interface SessionDetail extends SessionSummary {
  ephemerals: string[];
  watches: { path: string; modes: string[] }[];
  truncated: boolean;
}

/** Only `name` is filled in if the caller may not read the znode. */
export interface Contender {
  name: string;
  session: string;
  sinceMs: number;
  /** The start of the data, where lock recipes identify the owner. */
  label: string;
  /** Only with `identify=true`. Null if it is disconnected, or hidden from the caller. */
  client?: ApiClient | null | undefined;
}

/** A parent of ephemeral sequential znodes: a lock or an election. */
export interface ApiLock {
  path: string;
  /** The first 100. */
  holders: Contender[];
  holderCount: number;
  /** The first 100, in order. */
  waiters: Contender[];
  waiterCount: number;
}

/** GET /locks?identify: those with the most waiters first. */
export interface Locks extends Filtered {
  items: ApiLock[];
  truncated: boolean;
}

/** GET /top */
export interface ApiTop extends Omit<Top, 'restrictions'>, Filtered {}

/** GET /busiest: this server's requests, sampled for the second that the call takes. */
export interface Busiest extends Filtered {
  items: { path: string; readsPerSecond: number; writesPerSecond: number }[];
}

export interface PathSize {
  path: string;
  dataBytes: number;
  children: number;
  /** Of all descendants. */
  descendants: number;
}

/** GET /largest?path. */
export interface Largest {
  byData: PathSize[];
  byChildren: PathSize[];
  /** Subtrees and the ephemerals of sessions. In a large tree, estimated from a sample. */
  byMemory: { path: string; memoryBytes: number }[];
  bySession: { id: string; memoryBytes: number }[];
  /** The znodes that the caller can find but not read, with the first few paths. */
  unreadable: { count: number; paths: string[] };
  /** True if the scan stopped early. */
  truncated: boolean;
}
