import { DecodeError, Reader } from '../../common/base/reader.ts';
import { AclTable, decodeStoredAcl } from './acl.ts';
import { ApplyContext } from './context.ts';
import { EnsembleState, Level } from './ensemble.ts';
import { decodeId, decodeMembership } from './membership.ts';
import { SnapshotSections } from './sections.ts';
import { SessionTable } from './sessions.ts';
import { FORMAT, STATE_MAGIC } from './snapshot.ts';
import { State, type StateOptions } from './state.ts';
import { TreeLoader } from './tree/loader.ts';

interface Head {
  readonly zxid: number;
  readonly timeMs: number;
  readonly slot: number;
  readonly containers: number;
  readonly ttls: number;
}

/** Builds a state from a snapshot's slices, which must arrive in order. */
export class StateLoader {
  private readonly options: StateOptions;
  private readonly tree: TreeLoader;
  private readonly acls = new AclTable();
  private readonly sessions = new SessionTable();
  private readonly sections = new SnapshotSections();
  private readonly ensemble: EnsembleState;
  private head: Head | null = null;
  private sectionsLeft = 0;
  private aclsLeft = 0;
  private sessionsLeft = 0;
  private aclUses = 0;

  constructor(options: StateOptions) {
    this.options = options;
    this.ensemble = new EnsembleState();
    this.tree = new TreeLoader(options);
  }

  /**
   * Throws DecodeError if the slice is invalid or out of order, and FeatureLevelError if the
   * state needs a newer version.
   */
  accept(slice: Uint8Array): void {
    if (this.head !== null && this.aclsLeft === 0 && this.sessionsLeft === 0) {
      this.tree.accept(slice);
      return;
    }
    const reader = new Reader(slice);
    if (this.head === null) this.acceptHead(reader);
    else if (this.sectionsLeft > 0) this.acceptSection(reader);
    else if (this.aclsLeft > 0) this.acceptAcls(reader);
    else this.acceptSessions(reader);
    if (reader.remaining > 0) throw new DecodeError('snapshot slice has trailing bytes');
  }

  /** See `TreeLoader.keepsSlices`. */
  get keepsSlices(): boolean {
    return this.tree.keepsSlices;
  }

  /** See `TreeLoader.verifyMore`. */
  verifyMore(): boolean {
    return this.tree.verifyMore();
  }

  private acceptHead(reader: Reader): void {
    if (reader.i32() !== STATE_MAGIC)
      throw new DecodeError('state snapshot has a bad magic number');
    const format = reader.i32();
    if (format !== FORMAT) throw new DecodeError(`unsupported state snapshot format ${format}`);
    this.head = {
      zxid: reader.f64(),
      timeMs: reader.f64(),
      slot: reader.f64(),
      containers: reader.i32(),
      ttls: reader.i32(),
    };
    this.aclsLeft = reader.i32();
    this.sessionsLeft = reader.i32();
    this.ensemble.raiseLevel(reader.i32());
    if (reader.bool()) {
      const clusterId = decodeId(reader);
      this.ensemble.found(clusterId, decodeMembership(reader));
    }
    // Stored by 0.2.0: below level 4, the head has no count of sections.
    if (this.ensemble.level >= Level.sections && reader.remaining > 0) {
      this.sectionsLeft = reader.i32();
    }
    const { zxid, timeMs, slot } = this.head;
    const whole = [zxid, timeMs, slot].every((value) => Number.isSafeInteger(value) && value >= 0);
    if (!whole || this.aclsLeft < 1 || this.sessionsLeft < 0 || this.sectionsLeft < 0) {
      throw new DecodeError('state snapshot has an invalid header');
    }
  }

  private acceptSection(reader: Reader): void {
    this.sections.restore(reader);
    this.sectionsLeft--;
  }

  private acceptAcls(reader: Reader): void {
    while (reader.remaining > 0 && this.aclsLeft > 0) {
      const id = reader.i32();
      const uses = reader.i32();
      const encoded = reader.buffer();
      if (encoded === null) throw new DecodeError('null ACL');
      this.acls.restore({ acl: decodeStoredAcl(encoded), id, uses });
      this.aclUses += uses;
      this.aclsLeft--;
    }
  }

  private acceptSessions(reader: Reader): void {
    while (reader.remaining > 0 && this.sessionsLeft > 0) {
      this.sessions.restore(reader);
      this.sessionsLeft--;
    }
  }

  /** Throws DecodeError if the snapshot is incomplete or inconsistent. */
  finish(): State {
    const { head } = this;
    if (head === null || this.aclsLeft > 0 || this.sessionsLeft > 0) {
      throw new DecodeError('state snapshot is truncated');
    }
    const tree = this.tree.finish();
    if (this.aclUses !== tree.count)
      throw new DecodeError('ACL reference counts do not match the znodes');
    this.acls.finishRestore();
    const lists = { containers: head.containers, ttls: head.ttls };
    const { acls, sessions, ensemble, sections } = this;
    const context = new ApplyContext(tree, lists, acls, sessions, ensemble, sections);
    context.zxid = head.zxid;
    context.timeMs = head.timeMs;
    const state = new State(this.options, context);
    state.slot = head.slot;
    return state;
  }
}
