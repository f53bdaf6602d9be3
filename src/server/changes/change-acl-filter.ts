import { ChangeCode } from '../../common/protocol/changes.ts';
import { Perm } from '../../common/protocol/constants.ts';
import { type Acl, decodeStoredAcl } from '../../core/state/acl.ts';
import type { Tenant } from '../../core/state/policy/policy.ts';
import type { ChangeBuffer } from './change-buffer.ts';
import type { RecordView } from './record.ts';

const DECODED_ACLS_MAX = 32;

/** The identities of the client that reads the history. */
export interface AclReader {
  /** Under the current policy, which also decides about older changes. Null without one. */
  readonly tenant: Tenant | null;
  aclAllowsRead(acl: Acl): boolean;
}

/** `revoked`: only the path, of a znode that the reader could see before this setACL. */
export type Sight = 'whole' | 'revoked' | 'none';

/** Applies ACLs to records: a change needs READ both when it happened and now. */
export class ChangeAclFilter {
  private readonly changeBuffer: ChangeBuffer;
  private readonly other: RecordView;
  private readonly decoded: Acl[] = [];
  /** The delete records of znodes that had a setACL, by `keyOf`, oldest first. Built on demand. */
  private readonly deletions = new Map<string, number>();
  private indexedTo = 0;

  constructor(changeBuffer: ChangeBuffer) {
    this.changeBuffer = changeBuffer;
    this.other = changeBuffer.newView();
  }

  of(record: RecordView, reader: AclReader): Sight {
    const { bytes, pathFrom, pathTo } = record;
    if (reader.tenant?.may(Perm.read, bytes, pathFrom, pathTo) === false) return 'none';
    const isAllowed = this.allowedThen(record, reader) && this.allowedNow(record, reader);
    if (isAllowed && this.allowedAtPath(record, reader)) return 'whole';
    if (record.code !== ChangeCode.aclChanged) return 'none';
    return this.allowedBefore(record, reader) ? 'revoked' : 'none';
  }

  /** Under the ACL that a setACL has replaced. */
  allowedBefore(record: RecordView, reader: AclReader): boolean {
    return this.allows(record.bytes, record.dataTo + record.aclBytes, record.beforeBytes, reader);
  }

  private allowedThen(record: RecordView, reader: AclReader): boolean {
    const { aclBytes } = record;
    return aclBytes === 0 || this.allows(record.bytes, record.dataTo, aclBytes, reader);
  }

  /** For a deleted znode, its last ACL counts, even if a new znode at its path is readable. */
  private allowedNow(record: RecordView, reader: AclReader): boolean {
    const { changeBuffer } = this;
    if (record.next >= changeBuffer.lastAclChangeAt) return true;
    const { tree, acls } = changeBuffer.state;
    const row = tree.find(record.bytes, record.pathFrom, record.pathTo);
    if (row !== 0 && tree.czxid(row) === record.czxid) {
      return reader.aclAllowsRead(acls.get(tree.acl(row)));
    }
    this.indexDeletions();
    const at = this.deletions.size === 0 ? undefined : this.deletions.get(keyOf(record));
    return at === undefined || this.allowedThen(changeBuffer.read(at, this.other), reader);
  }

  /**
   * A new znode at the path may hold the same value, as after a restore with a stricter ACL. A
   * delete has no value, and without it a reader would keep the old znode in its copy.
   */
  private allowedAtPath(record: RecordView, reader: AclReader): boolean {
    const { lastAclChangeAt, lastProtectedCreateAt, state } = this.changeBuffer;
    if (record.next >= Math.max(lastAclChangeAt, lastProtectedCreateAt)) return true;
    if (record.code === ChangeCode.deleted) return true;
    const row = state.tree.find(record.bytes, record.pathFrom, record.pathTo);
    return row === 0 || reader.aclAllowsRead(state.acls.get(state.tree.acl(row)));
  }

  private indexDeletions(): void {
    const { changeBuffer, deletions, other } = this;
    if (this.indexedTo === changeBuffer.end) return;
    for (const [key, at] of deletions) {
      if (at >= changeBuffer.start) break;
      deletions.delete(key);
    }
    for (
      let at = Math.max(this.indexedTo, changeBuffer.start);
      at < changeBuffer.end;
      at = other.next
    ) {
      changeBuffer.read(at, other);
      if (other.code === ChangeCode.deleted && other.aversion !== 0)
        deletions.set(keyOf(other), at);
    }
    this.indexedTo = changeBuffer.end;
  }

  private allows(bytes: Uint8Array, from: number, length: number, reader: AclReader): boolean {
    if (length === 0) return true;
    const { decoded } = this;
    for (const acl of decoded) {
      if (acl.isEncodedAs(bytes, from, from + length)) return reader.aclAllowsRead(acl);
    }
    const acl = decodeStoredAcl(bytes.subarray(from, from + length));
    if (decoded.unshift(acl) > DECODED_ACLS_MAX) decoded.pop();
    return reader.aclAllowsRead(acl);
  }
}

function keyOf(record: RecordView): string {
  return record.czxid + record.path;
}
