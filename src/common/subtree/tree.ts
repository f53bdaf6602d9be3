import { ANY_VERSION } from '../base/znode-version.ts';
import type { Op } from '../protocol/constants.ts';
import type { ExactAnnouncement } from '../protocol/exact.ts';
import type { MultiResult } from '../protocol/multi.ts';
import type { Stat } from '../protocol/records.ts';
import type { AclList } from './acl.ts';

export type Data = Uint8Array | null;

/** When the server deletes a znode by itself. Only Quoll reveals this of a live znode. */
export type Lifetime = { readonly mode: 'container' } | { readonly ttlMs: number };

/** A stat with at least the fields that an exact write sets. */
export type Stamps = Partial<Stat> & Pick<Stat, 'version' | 'aversion' | 'ctime' | 'mtime'>;

export interface Znode {
  readonly path: string;
  readonly data: Data;
  /** Null if ACLs are left out. */
  readonly acl: AclList | null;
  readonly isEphemeral: boolean;
  readonly lifetime?: Lifetime | undefined;
  /** The next sequence number for a child. A version 1 dump has neither this nor a stat. */
  readonly counter?: number | undefined;
  readonly stat?: Stamps | undefined;
}

export interface LiveZnode extends Znode {
  readonly counter: number;
  readonly stat: Stat;
  /** What this session may do with it. Only Quoll says. */
  readonly perms?: number | undefined;
}

export interface ExactFields {
  readonly counter: number;
  /** Without it, the versions and times are those of an ordinary write. */
  readonly stat?: Stamps | undefined;
}

export type PlannedChange =
  | {
      readonly kind: 'create';
      readonly path: string;
      readonly data: Data;
      readonly acl: AclList;
      readonly isEphemeral?: boolean;
      /** The znode exists, and is deleted in the same transaction. */
      readonly replaces?: boolean;
      readonly lifetime?: Lifetime | undefined;
      readonly exact?: (ExactFields & { readonly advancesParent: boolean }) | undefined;
    }
  | {
      readonly kind: 'set';
      readonly path: string;
      readonly data: Data;
      readonly version: number;
      readonly exact?: ExactFields | undefined;
    }
  | { readonly kind: 'raise'; readonly path: string; readonly exact: ExactFields }
  /** Without a version, it is unconditional. */
  | { readonly kind: 'delete'; readonly path: string; readonly version?: number | undefined }
  /**
   * A delete that needs `checkStat`, and fails with `badVersion` unless the znode has these zxids.
   * A version would also match a new znode at the same path.
   */
  | ({ readonly kind: 'prune'; readonly path: string } & Pick<Stat, 'czxid' | 'mzxid' | 'pzxid'>)
  /** Needs `checkStat` too, and fails with `badVersion` unless the stat has these fields. */
  | { readonly kind: 'check'; readonly path: string; readonly stat: Partial<Stat> }
  /** Fails unless this session holds the guard of the path. */
  | { readonly kind: 'check the guard of'; readonly path: string };

export interface PlannedAcl {
  readonly path: string;
  readonly acl: AclList;
  /** The version that it expects. */
  readonly aversion: number;
  /** Follows if the request makes the version wrap. */
  readonly raise?: ExactFields | undefined;
}

export interface PlannedRead {
  readonly type: typeof Op.getData | typeof Op.getChildren;
  readonly path: string;
}

export interface ListingOptions {
  readonly signal?: AbortSignal | undefined;
  /** False leaves ACLs out. */
  readonly acl?: boolean | undefined;
  /** Called for each znode as it arrives, whose data it must not keep. A throw ends the listing. */
  readonly onZnode: (znode: LiveZnode) => void;
}

/** One session with an ensemble. A method rejects with a `SubtreeError` for a ZooKeeper error. */
export interface TreeClient {
  /** Empty if the session sees the whole tree. */
  readonly chroot: string;
  /** The servers' `jute.maxbuffer`. */
  readonly requestBytesMax: number;
  /** Infinity if a request may wait forever. */
  readonly requestTimeoutMs: number;
  sync(): Promise<void>;
  /** The server's zxid at its latest reply. Null if the session does not record it. */
  lastZxid(): number | null;
  /** Null if the znode does not exist. */
  stat(path: string): Promise<Stat | null>;
  getData(path: string): Promise<{ readonly data: Data; readonly stat: Stat }>;
  getChildren(path: string): Promise<{ readonly children: readonly string[]; readonly stat: Stat }>;
  getAcl(path: string): Promise<{ readonly acl: AclList; readonly stat: Stat }>;
  /** Needs Quoll. The result of a failed read is null. Absent if single reads cost as little. */
  readonly multiRead?:
    | ((reads: readonly PlannedRead[]) => Promise<MultiResult['result'][]>)
    | undefined;
  setAcl(path: string, acl: AclList, aversion: number): Promise<void>;
  /** Applies all of the changes in one multi, or none. */
  commit(changes: readonly PlannedChange[]): Promise<void>;
  /**
   * Deletes a subtree in one transaction, or fails with `notEmpty` if it has more than `znodesMax`
   * znodes. Absent if the ensemble cannot.
   */
  deleteAtomically?(path: string, znodesMax: number): Promise<void>;
  /** The address of this client, as the `ip` scheme sees it. ZooKeeper reports it since 3.7. */
  ownAddress(): Promise<string | undefined>;
  /** The same session without its chroot. */
  unrooted(): TreeClient;
  /** Null if the server lacks the exact extension, which the methods below need. */
  announcement(): Promise<ExactAnnouncement | null>;
  getExact(path: string): Promise<LiveZnode>;
  getExactChildren(path: string): Promise<readonly string[]>;
  /** The readable znodes of a subtree at one zxid, by path. Null without change streams. */
  list(root: string, options: ListingOptions): Promise<Map<string, LiveZnode> | null>;
  guard(path: string, action: number, label: string): Promise<void>;
}

/** A path in the tree of a session. */
export interface SubtreeLocation {
  readonly tree: TreeClient;
  readonly path: string;
}

/** Headers, lengths, flags and the version. */
const OVERHEAD_BYTES = 64;
/** What an exact create needs besides. */
const EXACT_BYTES = 24;

/** Such a change needs two operations, because a request takes -1 for any version. */
export function expectsMinusOne(change: PlannedChange): boolean {
  return (change.kind === 'set' || change.kind === 'delete') && change.version === ANY_VERSION;
}

export function isRecreation(change: PlannedChange): boolean {
  return change.kind === 'create' && change.replaces === true;
}

/** An upper bound for the size of the changes in a request. */
export function requestBytes({ chroot }: TreeClient, changes: readonly PlannedChange[]): number {
  let bytes = 0;
  for (const change of changes) {
    const hasStat = change.kind === 'prune' || change.kind === 'check';
    const weight = hasStat || expectsMinusOne(change) || isRecreation(change) ? 2 : 1;
    bytes += weight * (OVERHEAD_BYTES + Buffer.byteLength(chroot + change.path));
    if (change.kind === 'set' || change.kind === 'create') bytes += change.data?.length ?? 0;
    if (change.kind !== 'create') continue;
    if (change.exact !== undefined) bytes += EXACT_BYTES;
    for (const { scheme, id } of change.acl) bytes += 12 + Buffer.byteLength(scheme + id);
  }
  return bytes;
}

/** The same for a read in a multiRead. */
export function readBytes({ chroot }: TreeClient, { path }: PlannedRead): number {
  return OVERHEAD_BYTES + Buffer.byteLength(chroot + path);
}

/** `cversion` counts creations and deletions, in 32 bits that wrap. */
export function counterOf({ cversion, numChildren }: Stat): number {
  const twice = (cversion + numChildren) | 0;
  // ZooKeeper reports -1 for a root that has only ever had /zookeeper.
  return twice === -1 ? 0 : Math.ceil((twice >>> 0) / 2);
}
