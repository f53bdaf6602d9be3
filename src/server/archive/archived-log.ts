import type { Anchor } from '../../common/base/anchor.ts';
import { equalBytes } from '../../common/base/bytes.ts';
import { DecodeError } from '../../common/base/reader.ts';
import { State } from '../../core/state/state.ts';
import type { OnProgress } from '../datadir/progress.ts';
import { randomSeedOf } from '../datadir/recover.ts';
import { SnapshotLoader } from '../datadir/snapshot-loader.ts';
import type { ReplayBase, ReplayLog } from '../datadir/stored-log.ts';
import { zxidText } from '../datadir/zookeeper/format.ts';
import { StorageError } from '../storage/errors.ts';
import { GENESIS_HASH } from '../storage/log/record.ts';
import { readSnapshotInfo } from '../storage/snapshots/snapshot-file.ts';
import { readSlices } from '../storage/snapshots/snapshot-reader.ts';
import type { LogEntry } from '../storage/types.ts';
import { ArchivedSnapshot } from './archived-snapshot.ts';
import type { ArchivedHistory } from './history.ts';
import type { ArchivedDigest, LogObjectContent } from './log-object.ts';
import { selectLogs } from './log-selection.ts';
import { streamLogs } from './log-stream.ts';
import { type IndexObject, pointOf, samePoint } from './names.ts';
import type { ArchiveObjects } from './objects.ts';
import { type Base, breakText, type Range, type RestorePoint } from './ranges.ts';

/** The archived entries after a slot follow another hash than the reader has at that slot. */
export class BrokenChainError extends StorageError {
  readonly afterSlot: number;

  constructor(file: string, afterSlot: number, advice: string) {
    super('damage', file, -1, -1, `the entries do not continue slot ${afterSlot}`, advice);
    this.afterSlot = afterSlot;
  }
}

/** A history, or some of its ranges, as a log that can be replayed like a data directory's. */
export class ArchivedLog implements ReplayLog {
  readonly clusterId: Uint8Array;
  /** Their hashes are known only once they are loaded. */
  readonly bases: (ReplayBase & Base)[];
  readonly warnings: string[] = [];
  /** The log ends with the first object for which this is true. */
  isLast: (object: IndexObject) => boolean = () => false;
  /** Recomputes the digest of each znode in a snapshot. Otherwise the stored ones are trusted. */
  verifiesContent = false;
  private readonly objects: ArchiveObjects;
  private readonly history: ArchivedHistory;
  private readonly ranges: readonly Range[];
  private readonly onProgress: OnProgress;

  constructor(
    objects: ArchiveObjects,
    history: ArchivedHistory,
    ranges: readonly Range[],
    onProgress: OnProgress,
  ) {
    this.objects = objects;
    this.history = history;
    this.ranges = ranges;
    this.onProgress = onProgress;
    const pairs = history.cluster.match(/../g) ?? [];
    this.clusterId = Uint8Array.from(pairs, (pair) => Number.parseInt(pair, 16));
    this.bases = ranges
      .flatMap(({ bases }) => bases)
      .map((base) => ({ ...base, hash: GENESIS_HASH, file: base.snapshot?.key ?? null }));
  }

  async load(candidates: readonly ReplayBase[]): Promise<{ base: ReplayBase; state: State }> {
    const { secrets } = this.objects.io;
    const verifyContent = this.verifiesContent;
    for (const candidate of candidates) {
      const snapshot = this.bases.find(({ file }) => file === candidate.file)?.snapshot ?? null;
      const seed = randomSeedOf(secrets);
      const options = { seed, verifyContent, keepsSlices: true };
      if (snapshot === null) return { base: candidate, state: new State(options) };
      try {
        return await this.loadSnapshot(snapshot, new SnapshotLoader(options, secrets));
      } catch (error) {
        if (!(error instanceof StorageError) || error.kind !== 'damage') throw error;
        this.warnings.push(`skipped snapshot: ${error.finding}`);
      }
    }
    const what = ['no intact snapshot precedes the log', ...this.warnings].join('; ');
    const advice = 'Choose another point or history with "quoll archive list"';
    throw new StorageError('stale', this.objects.store.name, -1, -1, what, advice);
  }

  async *entries(base: Anchor): AsyncGenerator<LogEntry[]> {
    for await (const { entries } of this.contents(base)) yield entries;
  }

  /** The log after `base`. Throws where a range ends before its history does. */
  async *contents(
    base: Anchor,
  ): AsyncGenerator<{ entries: LogEntry[]; digest: ArchivedDigest; path: string }> {
    const range = this.ranges.find(({ end }) => end.slot >= base.slot) as Range;
    const logs = range.logs.filter(({ to }) => to.slot > base.slot);
    const total = logs.reduce((sum, { bytes }) => sum + bytes, 0);
    const warn = (warning: string): void => void this.warnings.push(warning);
    let good: RestorePoint = range.bases.findLast(({ slot }) => slot <= base.slot) ?? range.start;
    let last = base;
    let done = 0;
    try {
      const { cluster } = this.history;
      const selected = selectLogs(this.objects, cluster, logs, base.slot);
      const stream = streamLogs(this.objects, cluster, selected, warn);
      for await (const { object, content } of stream) {
        const path = `${this.objects.store.name}/${object.key}`;
        const entries = entriesAfter(last, content);
        if (entries === null) throw new BrokenChainError(path, last.slot, lastGoodText(good));
        done += object.bytes;
        this.onProgress({ step: `replaying the log of ${this.objects.store.name}`, done, total });
        yield { entries, digest: content.digest, path };
        if (this.isLast(object)) return;
        last = entries.at(-1) as LogEntry;
        if (object.zxid > good.zxid) good = { ...object, slot: last.slot };
      }
      if (range.break !== null) throw this.objects.damage(range.break.key, breakText(range.break));
    } catch (error) {
      if (!(error instanceof StorageError) || error.kind !== 'damage') throw error;
      if (error instanceof BrokenChainError) throw error;
      throw new StorageError('damage', error.file, -1, -1, error.what, lastGoodText(good));
    }
  }

  private async loadSnapshot(
    snapshot: IndexObject,
    loader: SnapshotLoader,
  ): Promise<{ base: ReplayBase; state: State }> {
    const { objects } = this;
    const { checksums } = objects.io;
    const file = new ArchivedSnapshot(objects, this.history.cluster, snapshot);
    const step = `loading the snapshot of zxid ${zxidText(snapshot.zxid)}`;
    this.onProgress({ step, done: 0, total: snapshot.bytes });
    const { footer, ...base } = await readSnapshotInfo(file, checksums, this.clusterId);
    if (!samePoint(pointOf(base), snapshot.from))
      throw objects.damage(snapshot.key, 'the snapshot does not match its name');
    let done = 0;
    try {
      for await (const slice of readSlices(file, checksums, base.bytes, footer, true)) {
        loader.accept(slice);
        done += slice.length;
        this.onProgress({ step, done, total: base.bytes });
      }
      const state = await loader.finishInSteps(objects.io.pause);
      state.applied(base.slot);
      return { base, state };
    } catch (error) {
      throw error instanceof DecodeError ? objects.damage(snapshot.key, error.message) : error;
    }
  }
}

/** Null if the object does not continue `last`. */
function entriesAfter(last: Anchor, content: LogObjectContent): LogEntry[] | null {
  const skipped = last.slot - content.previous.slot;
  const { hash } = content.entries[skipped - 1] ?? content.previous;
  return equalBytes(hash, 0, last.hash, 0, hash.length) ? content.entries.slice(skipped) : null;
}

function lastGoodText({ zxid, timeMs }: RestorePoint): string {
  if (zxid === 0) return 'Nothing before it can be restored';
  const point = `zxid ${zxidText(zxid)} (${new Date(timeMs).toISOString()})`;
  return `The last point before it that can be restored is ${point}: use --until ${zxidText(zxid)}`;
}
