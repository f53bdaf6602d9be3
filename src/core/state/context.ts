import type { Reader } from '../../common/base/reader.ts';
import { Writer } from '../../common/base/writer.ts';
import type { Acl, AclTable } from './acl.ts';
import { AclRequestValidator } from './acl-requests.ts';
import { grantedPerms, permitsAnyone } from './acl-rules.ts';
import { CommandHeader } from './command.ts';
import type { Effects } from './effects.ts';
import type { EnsembleState } from './ensemble.ts';
import type { Identities } from './identities.ts';
import { type CachedIdentities, IdentitiesCache } from './identities-cache.ts';
import { ApplyOutcome } from './outcome.ts';
import type { Policy, Tenant } from './policy/policy.ts';
import type { PolicyTrieNode } from './policy/trie-node.ts';
import { QuotaEnforcer } from './quota.ts';
import { SnapshotSections } from './sections.ts';
import type { SessionTable } from './sessions.ts';
import type { Row } from './tree/layout.ts';
import type { Tree } from './tree/tree.ts';
import { WriteRequest } from './write-request.ts';

const COUNTER_MAX = 0xffff_ffff;
const TWO_32 = 4_294_967_296;
/** A number holds a zxid exactly as long as its epoch stays below this. */
export const EPOCHS_MAX = 2_097_152;

/** The tree's lists of containers and TTL znodes, which the leader removes when they expire. */
export interface ReapLists {
  readonly containers: number;
  readonly ttls: number;
}

/**
 * Everything that an operation needs to apply a command: the parts of the state, the command's
 * header, and the reused outcome.
 */
export class ApplyContext {
  readonly tree: Tree;
  readonly acls: AclTable;
  readonly sessions: SessionTable;
  readonly quota: QuotaEnforcer;
  readonly lists: ReapLists;
  readonly ensemble: EnsembleState;
  readonly sections: SnapshotSections;
  readonly outcome: ApplyOutcome = new ApplyOutcome();
  readonly header: CommandHeader = new CommandHeader();
  readonly request: WriteRequest = new WriteRequest();
  /** Scratch space for paths that are not literally in the command, such as sequential ones. */
  readonly path: Writer = new Writer(256);
  effects: Effects | null = null;
  /** See `State.observeLongWork`. */
  onLongWork: (() => void) | null = null;
  /** The snapshot in progress. */
  snapshot: { readonly treeBytesAtStart: number; limitMemory(): void; abandon(): void } | null =
    null;
  /** The last zxid applied. */
  zxid = 0;
  timeMs = 0;
  /** See `State.operations`. */
  operations = 0;
  /** The command being applied. */
  bytes: Uint8Array = new Uint8Array(0);
  view: DataView = new DataView(new ArrayBuffer(0));
  /** The operation's number inside a multi; -1 outside. */
  multiIndex = -1;
  /** Under a tenant policy: the place of the operation's path among the enforced entries. */
  trieNode: PolicyTrieNode | null = null;
  /** The operation of a multi that failed. */
  failedIndex = -1;
  /** The total length of the paths that this command's recursive deletes visited. */
  deletedPathBytes = 0;
  readonly identitiesCache: IdentitiesCache = new IdentitiesCache();
  private readonly aclRequests = new AclRequestValidator();
  /** The caller's identities, decoded on first use. */
  private asker: CachedIdentities | null = null;
  /** Caches the caller's permissions by ACL, for the current command. */
  private readonly grants = new Map<Acl, number>();

  constructor(
    tree: Tree,
    lists: ReapLists,
    acls: AclTable,
    sessions: SessionTable,
    ensemble: EnsembleState,
    sections: SnapshotSections = new SnapshotSections(),
  ) {
    this.tree = tree;
    this.lists = lists;
    this.acls = acls;
    this.sessions = sessions;
    this.ensemble = ensemble;
    this.sections = sections;
    this.quota = new QuotaEnforcer(tree, this.outcome.exceeded);
  }

  /** Decodes the header and leaves `command` at the body. */
  begin(command: Reader): void {
    const { header, outcome } = this;
    header.decode(command);
    if (this.bytes !== command.bytes) this.bytes = command.bytes;
    if (this.view !== command.view) this.view = command.view;
    // Time may go backwards. Otherwise one clock that is far ahead would freeze the tree's time.
    if (Number.isSafeInteger(header.timeMs) && header.timeMs >= 0) this.timeMs = header.timeMs;
    this.aclRequests.begin();
    this.asker = null;
    if (this.grants.size > 0) this.grants.clear();
    outcome.verdict = 0;
    outcome.kind = header.kind;
    outcome.opcode = header.opcode;
    outcome.error = 0;
    outcome.zxid = this.zxid;
    outcome.sessionHigh = header.sessionHigh;
    outcome.sessionLow = header.sessionLow;
    outcome.generation = header.generation;
    outcome.sequence = header.sequence;
    outcome.timeoutMs = 0;
    outcome.closedSession = false;
    outcome.visitedZnodes = this.deletedPathBytes = 0;
    outcome.fixedLimit = null;
    outcome.body.clear();
    outcome.changes.clear();
    outcome.exceeded.what = '';
    if (outcome.refusals.length > 0) outcome.refusals.length = 0;
  }

  takeZxid(): void {
    const counter = this.zxid >>> 0;
    // An exhausted counter starts the next epoch without an election. Counter 0 is skipped, as it
    // is for a new leader.
    this.zxid += counter === COUNTER_MAX ? 2 : 1;
    this.outcome.zxid = this.zxid;
  }

  /** Starts the next epoch, whose first zxid has counter 1. Does nothing if no epochs are left. */
  openEpoch(): void {
    // The next epoch's zxids would exceed 2^53. That takes about 2 million elections.
    if (this.zxid >= (EPOCHS_MAX - 1) * TWO_32) return;
    this.zxid = (Math.floor(this.zxid / TWO_32) + 1) * TWO_32;
    this.outcome.zxid = this.zxid;
  }

  /** The row of a path in the command, or 0. */
  find(from: number, to: number): Row {
    return this.tree.find(this.bytes, from, to);
  }

  hasFlag(flag: number): boolean {
    return (this.header.flags & flag) !== 0;
  }

  identities(): Identities {
    return this.caller().identities;
  }

  private caller(): CachedIdentities {
    const { identitiesAt, identitiesLength } = this.header;
    this.asker ??= this.identitiesCache.callerOf(this.view, identitiesAt, identitiesLength);
    return this.asker;
  }

  tenant(policy: Policy): Tenant {
    return this.caller().tenantUnder(policy);
  }

  /** Whether a znode's ACL gives the caller a permission. Decodes the identities only if needed. */
  allows(row: Row, perm: number): boolean {
    const acl = this.acls.get(this.tree.acl(row));
    if (permitsAnyone(acl, perm, this.header.flags)) return true;
    return this.identities().isSuper || (this.granted(acl) & perm) !== 0;
  }

  /** Cached, because an ACL can be long and one multi can check it 50,000 times. */
  private granted(acl: Acl): number {
    const known = this.grants.get(acl);
    if (known !== undefined) return known;
    const perms = grantedPerms(acl, this.identities(), this.header.flags);
    this.grants.set(acl, perms);
    return perms;
  }

  aclOf(row: Row): Acl {
    return this.acls.get(this.tree.acl(row));
  }

  /** The requested ACL, validated and expanded. Null means InvalidACL. */
  requestedAcl(): Acl | null {
    return this.aclRequests.read(this);
  }
}
