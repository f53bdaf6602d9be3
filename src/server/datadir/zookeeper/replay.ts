import { longText } from '../../../common/base/format.ts';
import { Op } from '../../../common/protocol/constants.ts';
import type { StorageError } from '../../storage/errors.ts';
import { CharsetDigests } from './charset-digests.ts';
import { CountTrail } from './count-trail.ts';
import type { ZooKeeperFile } from './directory.ts';
import {
  corruption,
  type FilePosition,
  gapText,
  opensEpoch,
  ZXIDS_PER_EPOCH,
  type ZxidDigest,
  zxidText,
} from './format.ts';
import type { SnapshotSummary } from './snapshot-reader.ts';
import type { Transaction } from './transaction.ts';
import type { TreeBuilder } from './tree-builder.ts';

export type LoadedSnapshot = ZooKeeperFile & SnapshotSummary;

const MISSING_LOG_ADVICE =
  'Check dataLogDir, restore the missing files, or use the directory of another ZooKeeper server';
const MISMATCH_ADVICE =
  'Use the directory of another ZooKeeper server. If all fail alike, accept the data with --ignore-digest (quoll.ignoreDigest=true)';

/** Applies transactions after a snapshot, checking that none is missing and that digests match. */
export class TransactionReplayer {
  readonly builder: TreeBuilder;
  readonly snapshot: LoadedSnapshot | null;
  readonly trail: CountTrail;
  zxid: number;
  transactions = 0;
  /** The last zxid at which the tree had ZooKeeper's digest. */
  verifiedZxid: number | null = null;
  /** The first mismatch since the last match. */
  mismatch: StorageError | null = null;
  /** Every snapshot in the directory, readable or not: its name proves that its zxid committed. */
  snapshots: readonly ZooKeeperFile[] = [];
  onApplied: ((transaction: Transaction) => void) | null = null;
  private wasError = false;
  /** Null until a digest differs from the one in UTF-8. */
  private charsets: CharsetDigests | null = null;

  constructor(builder: TreeBuilder, snapshot: LoadedSnapshot | null) {
    this.builder = builder;
    this.snapshot = snapshot;
    this.zxid = snapshot?.zxid ?? 0;
    this.trail = new CountTrail(builder.tree);
    if (!this.isFuzzy) this.trail.record(this.zxid);
    this.compareSnapshotDigest();
  }

  /** True while the tree contains effects of transactions that are not replayed yet. */
  get isFuzzy(): boolean {
    return this.zxid < (this.snapshot?.highestZxid ?? 0);
  }

  apply(transaction: Transaction): void {
    const { zxid, digest } = transaction;
    // Logs overlap the snapshot and each other, and an error entry may share its zxid.
    if (zxid < this.zxid || (zxid === this.zxid && !this.wasError)) return;
    if (zxid > this.zxid + 1) this.checkEpochChange(transaction);
    this.builder.apply(transaction);
    this.charsets?.settle();
    if (this.snapshot === null && this.builder.misses > 0) {
      throw corruption(
        transaction,
        'there is no snapshot, and the log refers to a znode that it did not create',
        MISSING_LOG_ADVICE,
      );
    }
    this.zxid = zxid;
    this.wasError = transaction.type === Op.error;
    this.transactions++;
    if (!this.isFuzzy) this.trail.record(zxid);
    this.onApplied?.(transaction);
    this.compareSnapshotDigest();
    if (digest !== null) this.compare(digest, transaction);
  }

  /** Throws if the directory shows that transactions exist after the end of the log. */
  checkComplete(): void {
    const { snapshot } = this;
    // Its name does not say where the previous epoch ended, so only a later digest can replace it.
    const provenZxid = Math.max(snapshot?.zxid ?? 0, this.verifiedZxid ?? 0);
    const unproven = this.snapshots.find(
      ({ zxid }) => zxid % ZXIDS_PER_EPOCH === 0 && zxid > provenZxid,
    );
    if (unproven !== undefined) {
      throw corruption(
        { file: unproven.path, offset: -1 },
        'the snapshot may contain transactions that are in no log',
      );
    }
    const ahead =
      this.isFuzzy && snapshot !== null
        ? { path: snapshot.path, zxid: snapshot.highestZxid }
        : this.nextSnapshot();
    if (ahead === undefined) return;
    const what = `the snapshot reaches zxid ${zxidText(ahead.zxid)}, but the log ends at ${zxidText(this.zxid)}`;
    throw corruption({ file: ahead.path, offset: -1 }, what, MISSING_LOG_ADVICE);
  }

  /** Counter 0 marks the start of an epoch, and is in no log. */
  private nextSnapshot(): ZooKeeperFile | undefined {
    return this.snapshots.find(({ zxid }) => zxid > this.zxid && zxid % ZXIDS_PER_EPOCH !== 0);
  }

  private checkEpochChange(transaction: Transaction): void {
    const { zxid } = transaction;
    const skipsCommitted =
      (this.nextSnapshot()?.zxid ?? zxid) < zxid ||
      (this.isFuzzy && (this.snapshot?.highestZxid ?? 0) < zxid - 1);
    if (opensEpoch(this.zxid, zxid) && !skipsCommitted) return;
    throw corruption(transaction, gapText(this.zxid, zxid), MISSING_LOG_ADVICE);
  }

  private compareSnapshotDigest(): void {
    const { snapshot } = this;
    if (snapshot?.digest?.zxid !== this.zxid) return;
    this.compare(snapshot.digest, { file: snapshot.path, offset: snapshot.digest.offset });
  }

  /** A later match clears a mismatch: a snapshot does not always record how far it is fuzzy. */
  private compare(digest: ZxidDigest, position: FilePosition): void {
    if (this.isFuzzy) return;
    const { zxid, high, low } = digest;
    const { digestHigh, digestLow } = this.builder.tree;
    if ((high === digestHigh && low === digestLow) || this.matchesOtherCharset(digest)) {
      this.verifiedZxid = zxid;
      this.mismatch = null;
      return;
    }
    this.mismatch ??= corruption(
      position,
      `digest mismatch at zxid ${zxidText(zxid)}: ZooKeeper recorded ${longText(high, low)}, the data has ${longText(digestHigh, digestLow)}`,
      MISMATCH_ADVICE,
    );
  }

  private matchesOtherCharset(digest: ZxidDigest): boolean {
    this.charsets ??= new CharsetDigests(this.builder.tree);
    this.builder.watcher = this.charsets;
    return this.charsets.includes(digest);
  }
}
