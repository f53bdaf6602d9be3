import { Writer } from '../base/writer.ts';
import type { AclUse } from './acl.ts';
import type { ApplyContext } from './context.ts';
import { encodeMembership } from './membership.ts';
import type { SessionsSnapshot } from './sessions.ts';
import type { TreeSnapshot } from './tree/snapshot.ts';

export const STATE_MAGIC = 0x514c5354;
export const FORMAT = 2;

/**
 * A point-in-time snapshot of the state, which stays exact while further commands are applied. It
 * consists of these slices, in order:
 * ```
 * head     := magic:i32 format:i32 zxid:f64 timeMs:f64 slot:f64 containers:i32 ttls:i32
 *             acls:i32 sessions:i32 level:i32 ensemble sections:i32?
 * ensemble := founded:u8 (clusterId:16 membership)?
 * section  := id:i32 value                             one slice each; the head omits a count of 0
 * acls     := (id:i32 uses:i32 acl:buffer)*            as many as the head says, in some slices
 * sessions := (high:i32 low:i32 timeoutMs:i32 list:i32 generation:i32 sequence:f64 age:u8
 *             hash:buffer)*
 * tree     := the tree's own slices
 * ```
 */
export class StateSnapshot {
  private head: Uint8Array | null;
  private sections: Uint8Array[];
  private readonly acls: readonly AclUse[];
  private aclAt = 0;
  private sessions: SessionsSnapshot | null;
  private tree: TreeSnapshot | null;

  constructor(c: ApplyContext, slot: number) {
    this.sections = c.sections.capture();
    this.acls = c.acls.capture();
    this.sessions = c.sessions.beginSnapshot();
    this.tree = c.tree.beginSnapshot();
    this.head = encodeHead(c, slot, this.acls.length, this.sessions.count, this.sections.length);
  }

  /** The next slice, of about `maxBytes`. Returns null, and ends the snapshot, after the last. */
  next(maxBytes: number): Uint8Array | null {
    const { head } = this;
    if (head !== null) {
      this.head = null;
      return head;
    }
    // A copy, because the caller owns the slices that it gets.
    const section = this.sections.shift();
    if (section !== undefined) return section.slice();
    if (this.aclAt < this.acls.length) return this.nextAcls(maxBytes);
    const sessions = this.sessions?.next(maxBytes) ?? null;
    if (sessions !== null) return sessions;
    this.sessions = null;
    const slice = this.tree?.next(maxBytes) ?? null;
    if (slice === null) this.end();
    return slice;
  }

  /** Ends or abandons the snapshot. Until then, writes preserve old values for it. */
  end(): void {
    this.head = null;
    this.sections = [];
    this.aclAt = this.acls.length;
    this.sessions?.end();
    this.sessions = null;
    this.tree?.end();
    this.tree = null;
  }

  private nextAcls(maxBytes: number): Uint8Array {
    const writer = new Writer(4_096);
    while (this.aclAt < this.acls.length && writer.at < maxBytes) {
      const { acl, id, uses } = this.acls[this.aclAt++] as AclUse;
      writer.i32(id);
      writer.i32(uses);
      writer.buffer(acl.encoded);
    }
    return writer.written();
  }
}

function encodeHead(
  c: ApplyContext,
  slot: number,
  acls: number,
  sessions: number,
  sections: number,
): Uint8Array {
  const writer = new Writer(64);
  writer.i32(STATE_MAGIC);
  writer.i32(FORMAT);
  writer.f64(c.zxid);
  writer.f64(c.timeMs);
  writer.f64(slot);
  writer.i32(c.lists.containers);
  writer.i32(c.lists.ttls);
  writer.i32(acls);
  writer.i32(sessions);
  const { level, clusterId, membership } = c.ensemble;
  writer.i32(level);
  writer.bool(membership !== null);
  if (clusterId !== null && membership !== null) {
    writer.raw(clusterId);
    encodeMembership(writer, membership);
  }
  if (sections > 0) writer.i32(sections);
  return writer.written();
}
