import { Writer } from '../base/writer.ts';
import { Acl } from './acl.ts';

const NO_BYTES = new Uint8Array(0);
const NO_ACL = new Acl([]);
/** Buffers that one command grew beyond these sizes are released afterwards. */
const CHANGES_KEPT = 1_024;
const PATHS_KEPT_BYTES = 65_536;

/** What a write did to one znode; watches are matched against it. */
export const ChangeKind = { created: 1, deleted: 2, dataChanged: 3 } as const;

/**
 * The changes of one command, in order. The parallel arrays are reused, so that an unwatched write
 * allocates nothing.
 */
export class Changes {
  count = 0;
  readonly kind: number[] = [];
  /** The path of change i is `bytesOf(i)[pathFrom[i], pathTo[i])`, UTF-8; the root is "/". */
  readonly bytes: Uint8Array[] = [];
  readonly pathFrom: number[] = [];
  readonly pathTo: number[] = [];
  /** The node's own ACL (for deleted: the one it had) and its parent's, for filtering delivery. */
  readonly acl: Acl[] = [];
  readonly parentAcl: Acl[] = [];
  private paths: Writer = new Writer(1024);
  private readonly deferred = new Map<number, () => Uint8Array>();

  bytesOf(i: number): Uint8Array {
    const bytes = this.bytes[i] as Uint8Array;
    return bytes === NO_BYTES ? (this.deferred.get(i)?.() ?? bytes) : bytes;
  }

  clear(): void {
    if (this.deferred.size > 0) this.deferred.clear();
    // Drop the references, which would otherwise keep log entries and ACLs alive.
    for (let i = 0; i < this.count; i++) {
      this.bytes[i] = NO_BYTES;
      this.acl[i] = NO_ACL;
      this.parentAcl[i] = NO_ACL;
    }
    if (this.count > CHANGES_KEPT) this.shrink();
    this.count = 0;
    if (this.paths.bytes.length > PATHS_KEPT_BYTES) this.paths = new Writer(1024);
    else this.paths.clear();
  }

  private shrink(): void {
    const { kind, bytes, pathFrom, pathTo, acl, parentAcl } = this;
    for (const column of [kind, bytes, pathFrom, pathTo, acl, parentAcl]) column.length = 0;
  }

  /** For a path inside the command, which stays valid until the next command. */
  add(kind: number, path: Uint8Array, from: number, to: number, acl: Acl, parent: Acl): void {
    const i = this.count++;
    this.kind[i] = kind;
    this.bytes[i] = path;
    this.pathFrom[i] = from;
    this.pathTo[i] = to;
    this.acl[i] = acl;
    this.parentAcl[i] = parent;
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
    const i = this.count - 1;
    const from = this.pathFrom[i] as number;
    this.bytes[i] = NO_BYTES;
    this.pathFrom[i] = 0;
    this.pathTo[i] = this.paths.at - from;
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
  /** The reply's body, after the ReplyHeader; empty on error. */
  readonly body: Writer = new Writer(1024);
  readonly changes: Changes = new Changes();
  readonly exceeded: ExceededQuota = new ExceededQuota();
}
