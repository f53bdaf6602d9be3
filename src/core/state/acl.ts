import { assert } from '../../common/base/assert.ts';
import { equalBytes } from '../../common/base/bytes.ts';
import { ACLS_BYTES_MAX } from '../../common/base/limits.ts';
import { DecodeError, Reader } from '../../common/base/reader.ts';
import { Writer } from '../../common/base/writer.ts';
import type { AclEntry } from '../../common/protocol/acl.ts';
import { Perm } from '../../common/protocol/constants.ts';
import { hashBytes, LANE_HIGH, LANE_LOW, Sum64 } from './hash.ts';

/** Approximate heap overhead of an ACL, besides three copies of its content. */
const ACL_OVERHEAD_BYTES = 512;
/** More distinct ACLs than fit in memory, so a snapshot with a larger id is invalid. */
const ACL_IDS_MAX = 67_108_864;

/** An access control list. Immutable except for `id`, which the table sets. */
export class Acl {
  /** The id that znodes store; 0 while no znode uses this ACL. */
  id = 0;
  readonly entries: readonly AclEntry[];
  /** As a jute vector<ACL>, ready to be copied into replies. */
  readonly encoded: Uint8Array;
  /** The table's key. It is a string, so that V8's seeded hash prevents hash flooding. */
  readonly key: string;
  /** The permissions of world:anyone, which every caller has. */
  readonly anyonePerms: number;
  /** Exactly world:anyone with all permissions, which nearly every znode has. */
  readonly open: boolean;
  /** An anonymous client may not read a znode with this ACL. An empty ACL allows everything. */
  readonly isPrivate: boolean;
  readonly hashHigh: number;
  readonly hashLow: number;

  constructor(entries: readonly AclEntry[]) {
    this.entries = entries;
    this.encoded = encodeAcl(entries);
    this.key = entries.map(keyOf).join('');
    let anyonePerms = 0;
    for (const { perms, scheme, id } of entries) {
      if (scheme === 'world' && id === 'anyone') anyonePerms |= perms;
    }
    this.anyonePerms = anyonePerms;
    this.open = entries.length === 1 && anyonePerms === Perm.all;
    this.isPrivate = entries.length > 0 && (anyonePerms & Perm.read) === 0;
    this.hashHigh = hashBytes(LANE_HIGH, this.encoded);
    this.hashLow = hashBytes(LANE_LOW, this.encoded);
  }

  isEncodedAs(bytes: Uint8Array, from: number, to: number): boolean {
    const { encoded } = this;
    return to - from === encoded.length && equalBytes(bytes, from, encoded, 0, encoded.length);
  }
}

export function encodeAcl(entries: readonly AclEntry[]): Uint8Array {
  const writer = new Writer();
  writer.i32(entries.length);
  for (const { perms, scheme, id } of entries) {
    writer.i32(perms);
    writer.ustring(scheme);
    writer.ustring(id);
  }
  return writer.written().slice();
}

/** Decodes a jute vector<ACL> that a client sent; null parts stay null. */
export function decodeAcl(
  bytes: Uint8Array,
  from: number,
  to: number,
): { perms: number; scheme: string | null; id: string | null }[] {
  const reader = new Reader(bytes);
  reader.at = from;
  reader.end = to;
  const entries: { perms: number; scheme: string | null; id: string | null }[] = [];
  for (let count = reader.i32(); count > 0; count--) {
    entries.push({ perms: reader.i32(), scheme: reader.ustring(), id: reader.ustring() });
  }
  return entries;
}

/** Decodes what `encodeAcl` wrote. */
export function decodeStoredAcl(encoded: Uint8Array): Acl {
  const entries = decodeAcl(encoded, 0, encoded.length).map(({ perms, scheme, id }) => {
    if (scheme === null || id === null) throw new DecodeError('stored ACL has a null scheme or id');
    return { perms, scheme, id };
  });
  return new Acl(entries);
}

/** An ACL and its reference count at the time of `capture`, for a snapshot. */
export interface AclUse {
  readonly acl: Acl;
  readonly id: number;
  readonly uses: number;
}

/**
 * Interns the ACLs of all znodes, with reference counts. `begin`, `commit` and `rollback` accompany
 * the tree's. Within a transaction, an ACL keeps its id after it loses its last znode, because a
 * rollback may restore that znode.
 */
export class AclTable {
  /** world:anyone with all permissions. Always in the table, so that its id never changes. */
  readonly open: Acl;
  /** The sum of the ACLs' hashes over all znodes: the tree's own digest leaves ACLs out. */
  readonly digest: Sum64 = new Sum64();
  private readonly byId: (Acl | null)[] = [null];
  private readonly uses: number[] = [0];
  private readonly freeIds: number[] = [];
  /**
   * Not a Map, which keeps deleted entries in their buckets until it rehashes. In a large one, a
   * key that is deleted and added again would get slower each time.
   */
  private readonly byKey: Record<string, Acl | undefined> = Object.create(null);
  /** Inside a transaction: the ids used (positive) and released (negative) so far. */
  private readonly journal: number[] = [];
  private journaling = false;
  private privateCount = 0;

  constructor() {
    this.open = new Acl([{ perms: Perm.all, scheme: 'world', id: 'anyone' }]);
    this.register(this.open);
  }

  /** Approximate heap use of the table. */
  bytesUsed = 0;

  /** Distinct ACLs. */
  get size(): number {
    return this.byId.length - 1 - this.freeIds.length;
  }

  /** Whether any znode has an ACL that `isPrivate`. */
  get hasPrivate(): boolean {
    return this.privateCount > 0;
  }

  /** An ACL's memory, divided among its znodes. */
  bytesPerUse(id: number): number {
    return heapBytesOf(this.get(id)) / Math.max(this.uses[id] ?? 0, 1);
  }

  get(id: number): Acl {
    const acl = this.byId[id];
    assert(acl !== undefined && acl !== null, 'a znode has an ACL that is not in the table');
    return acl;
  }

  /** Whether a znode may get this ACL. A new ACL must fit within the table's memory limit. */
  hasCapacityFor(acl: Acl): boolean {
    return this.bytesUsed < ACLS_BYTES_MAX || this.byKey[acl.key] !== undefined;
  }

  /** The table's ACL with these entries, or else a new one that `use` adds. */
  intern(entries: readonly AclEntry[]): Acl {
    const acl = new Acl(entries);
    return this.byKey[acl.key] ?? acl;
  }

  /** Adds a reference to `acl`, and returns the id for the znode to store. */
  use(acl: Acl): number {
    const stored = acl.id !== 0 ? acl : (this.byKey[acl.key] ?? this.register(acl));
    this.uses[stored.id] = (this.uses[stored.id] as number) + 1;
    this.digest.add(stored.hashHigh, stored.hashLow);
    if (this.journaling) this.journal.push(stored.id);
    return stored.id;
  }

  /** Drops a reference to the ACL with this id. */
  release(id: number): void {
    const acl = this.get(id);
    const uses = (this.uses[id] as number) - 1;
    assert(uses >= 0, 'an ACL was released more often than used');
    this.uses[id] = uses;
    this.digest.subtract(acl.hashHigh, acl.hashLow);
    if (this.journaling) this.journal.push(-id);
    else if (uses === 0) this.forget(id);
  }

  begin(): void {
    assert(!this.journaling, 'transactions of the ACL table do not nest');
    this.journaling = true;
  }

  commit(): void {
    this.journaling = false;
    this.settle();
  }

  rollback(): void {
    for (let i = this.journal.length - 1; i >= 0; i--) {
      const entry = this.journal[i] as number;
      const id = Math.abs(entry);
      const acl = this.get(id);
      this.uses[id] = (this.uses[id] as number) - Math.sign(entry);
      if (entry > 0) this.digest.subtract(acl.hashHigh, acl.hashLow);
      else this.digest.add(acl.hashHigh, acl.hashLow);
    }
    this.commit();
  }

  /** Removes the journal's ACLs that have no references left. */
  private settle(): void {
    if (this.journal.length === 0) return;
    for (const entry of this.journal) {
      const id = Math.abs(entry);
      if (this.uses[id] === 0 && this.byId[id] !== null) this.forget(id);
    }
    this.journal.length = 0;
  }

  *values(): IterableIterator<Acl> {
    for (const acl of this.byId) if (acl !== null) yield acl;
  }

  capture(): AclUse[] {
    const captured: AclUse[] = [];
    for (const acl of this.byId) {
      if (acl !== null) captured.push({ acl, id: acl.id, uses: this.uses[acl.id] as number });
    }
    return captured;
  }

  /** Restores a snapshot's ACL under its id. The open ACL is already in the table. */
  restore({ acl, id, uses }: AclUse): void {
    if (id <= 0 || id > ACL_IDS_MAX || uses < 0 || (uses === 0 && !acl.open))
      throw new DecodeError('stored ACL is unused');
    let stored = acl;
    if (acl.open) {
      if (id !== this.open.id) throw new DecodeError('the open ACL has an unexpected id');
      stored = this.open;
    } else {
      if (this.byKey[acl.key] !== undefined || this.byId[id]) throw new DecodeError('an ACL twice');
      while (this.byId.length <= id) this.byId.push(null);
      this.enter(acl, id);
    }
    this.uses[id] = uses;
    this.digest.addTimes(stored.hashHigh, stored.hashLow, uses);
  }

  /** Call after the last `restore`. Marks the unused ids as free. */
  finishRestore(): void {
    for (let id = this.byId.length - 1; id > 0; id--) {
      if (this.byId[id] !== null) continue;
      this.uses[id] = 0;
      this.freeIds.push(id);
    }
  }

  private register(acl: Acl): Acl {
    const id = this.freeIds.pop() ?? this.byId.length;
    this.enter(acl, id);
    return acl;
  }

  private enter(acl: Acl, id: number): void {
    this.byId[id] = acl;
    this.uses[id] = 0;
    this.byKey[acl.key] = acl;
    this.bytesUsed += heapBytesOf(acl);
    if (acl.isPrivate) this.privateCount++;
    acl.id = id;
  }

  private forget(id: number): void {
    const acl = this.get(id);
    if (acl === this.open) return;
    delete this.byKey[acl.key];
    this.byId[id] = null;
    this.freeIds.push(id);
    this.bytesUsed -= heapBytesOf(acl);
    if (acl.isPrivate) this.privateCount--;
    acl.id = 0;
  }
}

export function heapBytesOf(acl: Acl): number {
  return ACL_OVERHEAD_BYTES + 3 * acl.encoded.length;
}

/**
 * The lengths make the key unambiguous. All strings were decoded from UTF-8, so equal keys mean
 * equal bytes. Building the key from the encoded bytes would take 40 bytes of heap for each.
 */
function keyOf({ perms, scheme, id }: AclEntry): string {
  return `${perms},${scheme.length},${id.length},${scheme}${id}`;
}
