import { utf8Decode } from '../base/utf8.ts';
import { Writer } from '../base/writer.ts';
import { Acl } from './acl.ts';
import type { Refusal } from './policy/refusal.ts';

const NO_BYTES = new Uint8Array(0);
const NO_ACL = new Acl([]);
/** Buffers that one command grew beyond these sizes are released afterwards. */
const CHANGES_KEPT = 1_024;
const PATHS_KEPT_BYTES = 65_536;
/** A dry run can refuse every operation of a multi. */
const REFUSALS_MAX = 16;

/** What a write did to one znode; watches are matched against it. */
export const ChangeKind = { created: 1, deleted: 2, dataChanged: 3 } as const;

/**
 * The changes of one command, in order. The parallel arrays are reused, so that an unwatched write
 * allocates nothing.
 */
export class Changes {
  private length = 0;
  private readonly kinds: number[] = [];
  /** The buffer that holds each path, or `NO_BYTES` if the path is deferred. */
  private readonly buffers: Uint8Array[] = [];
  private readonly starts: number[] = [];
  private readonly ends: number[] = [];
  private readonly acls: Acl[] = [];
  private readonly parentAcls: Acl[] = [];
  private readonly dataLengths: number[] = [];
  private readonly ttls: boolean[] = [];
  private paths: Writer = new Writer(1024);
  private readonly deferred = new Map<number, () => Uint8Array>();
  /** By index in the multi, for operations that changed no znode or several. */
  private readonly counts = new Map<number, number>();

  get count(): number {
    return this.length;
  }

  /** A `ChangeKind`. */
  kind(i: number): number {
    return this.kinds[i] as number;
  }

  path(i: number): string {
    return utf8Decode(this.pathBuffer(i), this.pathFrom(i), this.pathTo(i));
  }

  /**
   * The buffer that has the path in UTF-8 from `pathFrom` to `pathTo`, valid until the next
   * command. A deferred path is built on every call.
   */
  pathBuffer(i: number): Uint8Array {
    const bytes = this.buffers[i] as Uint8Array;
    return bytes === NO_BYTES ? (this.deferred.get(i)?.() ?? bytes) : bytes;
  }

  pathFrom(i: number): number {
    return this.starts[i] as number;
  }

  pathTo(i: number): number {
    return this.ends[i] as number;
  }

  /** The znode's ACL. For a deleted znode, the one that it had. */
  acl(i: number): Acl {
    return this.acls[i] as Acl;
  }

  /** Only for a create or a delete: no other change notifies the parent's watchers. */
  parentAcl(i: number): Acl {
    return this.parentAcls[i] as Acl;
  }

  /** The length of the data that the change wrote. */
  dataLength(i: number): number {
    return this.dataLengths[i] as number;
  }

  /** True if the change created or deleted a TTL znode. */
  isTtl(i: number): boolean {
    return this.ttls[i] as boolean;
  }

  isDeferred(i: number): boolean {
    return this.buffers[i] === NO_BYTES;
  }

  /** Adds what only metrics need to the last change. */
  describeLast(dataLength: number, isTtl: boolean): void {
    this.dataLengths[this.length - 1] = Math.max(dataLength, 0);
    this.ttls[this.length - 1] = isTtl;
  }

  /**
   * How many changes belong to operation `index` of the command; 0 is the only one outside a multi.
   * Operations that never change data, such as check and setACL, must not be asked for.
   */
  countOf(index: number): number {
    return this.counts.get(index) ?? 1;
  }

  /** `multiIndex` is -1 outside a multi. */
  setCountOf(multiIndex: number, count: number): void {
    this.counts.set(Math.max(multiIndex, 0), count);
  }

  clear(): void {
    if (this.counts.size > 0) this.counts.clear();
    if (this.deferred.size > 0) this.deferred.clear();
    // Drop the references, which would otherwise keep log entries and ACLs alive.
    for (let i = 0; i < this.length; i++) {
      this.buffers[i] = NO_BYTES;
      this.acls[i] = NO_ACL;
      this.parentAcls[i] = NO_ACL;
    }
    if (this.length > CHANGES_KEPT) this.shrink();
    this.length = 0;
    if (this.paths.bytes.length > PATHS_KEPT_BYTES) this.paths = new Writer(1024);
    else this.paths.clear();
  }

  private shrink(): void {
    const { kinds, buffers, starts, ends, acls, parentAcls } = this;
    for (const column of [kinds, buffers, starts, ends, acls, parentAcls]) column.length = 0;
    this.dataLengths.length = this.ttls.length = 0;
  }

  /** For a path inside the command, which stays valid until the next command. */
  add(kind: number, path: Uint8Array, from: number, to: number, acl: Acl, parent: Acl): void {
    const i = this.length++;
    this.kinds[i] = kind;
    this.buffers[i] = path;
    this.starts[i] = from;
    this.ends[i] = to;
    this.acls[i] = acl;
    this.parentAcls[i] = parent;
    this.describeLast(0, false);
  }

  /** For a path in a scratch buffer. */
  addCopy(kind: number, path: Uint8Array, from: number, to: number, acl: Acl, parent: Acl): void {
    const { paths } = this;
    const at = paths.at;
    paths.raw(path, from, to);
    this.add(kind, paths.bytes, at, paths.at, acl, parent);
  }

  /** Drops the copy that `addCopy` has just made; `build` returns the same path on demand. */
  deferLast(build: () => Uint8Array): void {
    const i = this.length - 1;
    const from = this.starts[i] as number;
    this.buffers[i] = NO_BYTES;
    this.starts[i] = 0;
    this.ends[i] = this.paths.at - from;
    this.paths.at = from;
    this.deferred.set(i, build);
  }
}

/** Whether a command was applied. A write's sequence number makes it apply at most once. */
export const Verdict = {
  /** Applied for the first time. `error` says whether it succeeded. */
  applied: 1,
  /** A write of this generation that was applied before: no effect, no reply. */
  repeat: 2,
  /** An older generation, a gap, or a session that is gone: no effect, no zxid. */
  refused: 3,
} as const;

/** A soft quota that a write exceeded. The write succeeds, and the server logs a warning. */
export class ExceededQuota {
  /** The exceeded limit, or empty if there is none. */
  what: '' | 'count' | 'bytes' = '';
  limit = 0;
  /** The usage including the write. */
  use = 0;
  /** The path of the znode that has the quota, in UTF-8. */
  readonly path: Writer = new Writer(64);
}

/** The result of one apply. The state owns one and reuses it: read it before the next apply. */
export class Outcome {
  verdict = 0;
  kind = 0;
  opcode = 0;
  /** ReplyHeader.err. */
  error = 0;
  /** ReplyHeader.zxid: the command's own if it took one, else the last one processed. */
  zxid = 0;
  sessionHigh = 0;
  sessionLow = 0;
  generation = 0;
  sequence = 0;
  /** The session timeout, after openSession and attachSession. */
  timeoutMs = 0;
  /** True if this command ended its session (closed by the client, or expired). */
  closedSession = false;
  /** The znodes that recursive deletes visited, even if the command then failed. */
  visitedZnodes = 0;
  /** The reply's body, after the ReplyHeader; empty on error. */
  readonly body: Writer = new Writer(1024);
  readonly changes: Changes = new Changes();
  readonly exceeded: ExceededQuota = new ExceededQuota();
  /** What the tenant policy refused, or would have. */
  readonly refusals: Refusal[] = [];

  refused(refusal: Refusal): void {
    if (this.refusals.length < REFUSALS_MAX) this.refusals.push(refusal);
  }
}
