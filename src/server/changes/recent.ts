import { Reader } from '../../common/base/reader.ts';
import { type ChangeType, changeTypeOf } from '../../common/protocol/change-pages.ts';
import { Scope } from '../../common/protocol/changes.ts';
import { decodeRecord } from '../../common/protocol/codec.ts';
import type { Stat } from '../../common/protocol/records.ts';
import { type Acl, decodeStoredAcl } from '../../core/state/acl.ts';
import type { AclReader, ChangeAclFilter } from './change-acl-filter.ts';
import type { ChangeBuffer } from './change-buffer.ts';
import { NO_EFFECT, type RecordView, STAT_AT } from './record.ts';
import { mayReplay, type ReplayingClient } from './replay-rule.ts';
import { SubscriptionScope } from './subscription-scope.ts';

export interface RecentChange {
  readonly type: ChangeType;
  readonly zxid: number;
  readonly timeMs: number;
  /** After the change; for a delete, before it. */
  readonly stat: Stat;
  /** Null for a delete. */
  readonly data: Uint8Array | null;
  /** Whether the ACL let everyone read the znode. */
  readonly isPublic: boolean;
  /** For a delete, unless `isPublic`: the change buffer does not keep such an ACL. */
  readonly lastAcl: Acl | null;
}

export interface RecentChanges {
  /** Newest first. */
  readonly changes: readonly RecentChange[];
  /** A limit was reached before the start of the history. */
  readonly isTruncated: boolean;
  /** The history has no changes up to this zxid. */
  readonly oldestZxid: number;
}

export interface RecentOptions {
  readonly limit: number;
  readonly bytesMax: number;
  /** Awaited between the parts of the history, so that the server can do other work. */
  readonly pause: () => Promise<void>;
}

/**
 * The changes at one path that the reader may see, at most `limit` of them and `bytesMax` of data.
 * It scans the history from its end, all of it for a path with few changes. Null if the reader may
 * not replay: HTTP callers share their sessions, so the age of a session proves nothing.
 */
export async function recentChanges(
  {
    changeBuffer,
    aclFilter,
  }: { readonly changeBuffer: ChangeBuffer; readonly aclFilter: ChangeAclFilter },
  path: string,
  reader: AclReader & ReplayingClient,
  { limit, bytesMax, pause }: RecentOptions,
): Promise<RecentChanges | null> {
  if (!mayReplay(reader)) return null;
  const changes: RecentChange[] = [];
  const scope = new SubscriptionScope(path, Scope.node);
  const record = changeBuffer.newView();
  let bytes = 0;
  let to = changeBuffer.end;
  for (const from of changeBuffer.partStarts.reverse()) {
    // Writes during the pause have evicted this part.
    if (from < changeBuffer.start) break;
    for (const at of addressesIn(changeBuffer, from, to, scope).reverse()) {
      if (aclFilter.of(changeBuffer.read(at, record), reader) !== 'whole') continue;
      const change = decode(record);
      bytes += change.data?.length ?? change.lastAcl?.encoded.length ?? 0;
      if (changes.length >= limit || bytes > bytesMax) {
        return { changes, isTruncated: true, oldestZxid: changeBuffer.oldest.zxid };
      }
      changes.push(change);
    }
    to = from;
    await pause();
  }
  return { changes, isTruncated: false, oldestZxid: changeBuffer.oldest.zxid };
}

function addressesIn(
  changeBuffer: ChangeBuffer,
  from: number,
  to: number,
  scope: SubscriptionScope,
): number[] {
  const record = changeBuffer.newView();
  const addresses: number[] = [];
  for (let at = from; at < to; at = record.next) {
    if (changeBuffer.read(at, record).code === NO_EFFECT) continue;
    if (scope.includes(record.bytes, record.pathFrom, record.pathTo)) addresses.push(at);
  }
  return addresses;
}

function decode(record: RecordView): RecentChange {
  const { bytes, code, zxid, timeMs, offset, dataTo, aclBytes } = record;
  const reader = new Reader(bytes);
  reader.at = offset + STAT_AT;
  const stat = decodeRecord(reader, 'Stat');
  reader.span();
  // A copy, because later writes reuse the history's memory.
  const data = reader.buffer();
  const type = changeTypeOf(code);
  const isPublic = aclBytes === 0;
  const hasAcl = type === 'deleted' && !isPublic;
  const lastAcl = hasAcl ? decodeStoredAcl(bytes.subarray(dataTo, dataTo + aclBytes)) : null;
  return { type, zxid, timeMs, stat, data: data && new Uint8Array(data), isPublic, lastAcl };
}
