import type { Stat } from '../protocol/records.ts';
import type { Acl } from './acl.ts';

export type Data = Uint8Array | null;

/** When the server deletes a znode by itself. No client can read this from a live znode. */
export type Lifetime = { readonly mode: 'container' } | { readonly ttlMs: number };

export type Change =
  | {
      readonly kind: 'create';
      readonly path: string;
      readonly data: Data;
      readonly acl: Acl;
      readonly isEphemeral?: boolean;
      readonly lifetime?: Lifetime | undefined;
    }
  | { readonly kind: 'set'; readonly path: string; readonly data: Data; readonly version: number }
  | { readonly kind: 'delete'; readonly path: string; readonly version: number };

/** One session with an ensemble. A method rejects with a `SubtreeError` for a ZooKeeper error. */
export interface Tree {
  /** Empty if the session sees the whole tree. */
  readonly chroot: string;
  /** The servers' `jute.maxbuffer`. */
  readonly requestBytesMax: number;
  sync(): Promise<void>;
  getData(path: string): Promise<{ readonly data: Data; readonly stat: Stat }>;
  getChildren(path: string): Promise<{ readonly children: readonly string[]; readonly stat: Stat }>;
  getAcl(path: string): Promise<{ readonly acl: Acl; readonly stat: Stat }>;
  setAcl(path: string, acl: Acl, aversion: number): Promise<void>;
  /** Applies all of the changes in one multi, or none. */
  commit(changes: readonly Change[]): Promise<void>;
  /**
   * Deletes a subtree in one transaction, or fails with `notEmpty` if it has more than `znodesMax`
   * znodes. Absent if the ensemble cannot.
   */
  deleteAtomically?(path: string, znodesMax: number): Promise<void>;
  /** The address of this client, as the `ip` scheme sees it. */
  ownAddress(): Promise<string | undefined>;
}

/** Headers, lengths, flags and the version. */
const OVERHEAD_BYTES = 64;

/** An upper bound for the size of the changes in a request. */
export function requestBytes({ chroot }: Tree, changes: readonly Change[]): number {
  let bytes = 0;
  for (const change of changes) {
    bytes += OVERHEAD_BYTES + Buffer.byteLength(chroot + change.path);
    if (change.kind !== 'delete') bytes += change.data?.length ?? 0;
    if (change.kind !== 'create') continue;
    for (const { scheme, id } of change.acl) bytes += 12 + Buffer.byteLength(scheme + id);
  }
  return bytes;
}
