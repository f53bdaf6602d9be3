import type { Reader } from '../../common/base/reader.ts';
import { Op } from '../../common/protocol/constants.ts';
import type { ACL } from '../../common/protocol/records.ts';
import type { WatchTarget } from './watch-table.ts';

/** The outcome of a call that failed without a reply. */
export type Failure =
  /** It was sent, so the server may have applied it or may still do so. */
  | 'unknown'
  /** It was never sent, or the server reported that it did not apply it. */
  | 'notSent';

/** Decodes the body of a reply, in place, into the call's result. */
export type Decode = (reader: Reader, call: Call) => unknown;

/** ZooKeeper's C client has this code for calls on a closed handle. */
export const ERR_CLOSING = -116;

const REPEATABLE: ReadonlySet<number> = new Set([
  Op.exists,
  Op.getData,
  Op.getACL,
  Op.getChildren,
  Op.getChildren2,
  Op.sync,
  Op.checkWatches,
  Op.getEphemerals,
  Op.getAllChildrenNumber,
  Op.addWatch,
  Op.whoAmI,
  Op.multiRead,
  Op.listWithData,
  Op.getExact,
]);

/**
 * One request and its outcome. The session handles its encoding and order. It carries `decode`,
 * `resolve` and `reject` for the driver, and never calls them.
 */
export class Call {
  readonly kind = 'call';
  readonly op: number;
  /** The path as the caller gave it, without the chroot. */
  readonly path: string;
  readonly decode: Decode;

  /** A version, a create mode, an addWatch mode, a watcher type, or 1 for a read with a watch. */
  argument = 0;
  data: Uint8Array | string | null = null;
  acl: readonly ACL[] | null = null;
  ttlMs = 0;
  /** A body that the caller has already encoded, including the chroot. */
  body: Uint8Array | null = null;
  /** The path is not relative to the chroot. */
  isAbsolute = false;
  /** Only the current server is known to accept it, so it never moves to another connection. */
  isExtension = false;
  /** Its reply may exceed the size limit. */
  isUnlimited = false;
  watcher: WatchTarget | null = null;
  /** Extra input for `decode`. */
  context: unknown = null;

  xid = 0;
  sentMs = 0;
  deadlineMs: number = Number.POSITIVE_INFINITY;
  /** The encoded frame of a write, while it waits for a connection. */
  frame: Uint8Array | null = null;
  /** How many connections were lost while it was in flight. */
  losses = 0;
  isSettled = false;
  /** The reply's error code, or the reason for a failure. */
  err = 0;
  zxid = 0;
  failure: Failure | null = null;
  /** The request's size if it exceeds the limit; otherwise 0. */
  excessiveBytes = 0;
  /** The reply exceeded the size limit, and was skipped. */
  isCut = false;

  startedMs = 0;
  resolve: (value: never) => void = () => {};
  reject: (error: unknown) => void = () => {};
  detach: (() => void) | null = null;

  list: CallList | null = null;
  previous: Call | null = null;
  next: Call | null = null;

  constructor(op: number, path: string, decode: Decode) {
    this.op = op;
    this.path = path;
    this.decode = decode;
  }

  /** Whether it is safe to resend: the effect is the same, and the result is correct. */
  get isRepeatable(): boolean {
    return REPEATABLE.has(this.op);
  }

  /** Whether it asks the server for a watch. */
  get setsWatch(): boolean {
    if (this.op === Op.addWatch) return true;
    const isWatchable = this.op === Op.exists || this.op === Op.getData || this.listsChildren;
    return isWatchable && this.argument !== 0;
  }

  /** Whether its watch is on the children of its path. */
  get listsChildren(): boolean {
    return this.op === Op.getChildren || this.op === Op.getChildren2 || this.op === Op.listWithData;
  }
}

/**
 * An intrusive list. A call is in at most one, so removing it from the middle takes constant time.
 */
export class CallList {
  head: Call | null = null;
  tail: Call | null = null;
  length = 0;

  push(call: Call): void {
    call.list = this;
    call.previous = this.tail;
    call.next = null;
    if (this.tail === null) this.head = call;
    else this.tail.next = call;
    this.tail = call;
    this.length += 1;
  }

  remove(call: Call): void {
    if (call.list !== this) return;
    if (call.previous === null) this.head = call.next;
    else call.previous.next = call.next;
    if (call.next === null) this.tail = call.previous;
    else call.next.previous = call.previous;
    call.list = null;
    call.previous = null;
    call.next = null;
    this.length -= 1;
  }

  shift(): Call | null {
    const { head } = this;
    if (head !== null) this.remove(head);
    return head;
  }

  /** Removes and returns all calls. */
  takeAll(): Call[] {
    const calls: Call[] = [];
    for (let call = this.shift(); call !== null; call = this.shift()) calls.push(call);
    return calls;
  }
}
