import type { ObjectStore } from '../../common/io/object-store.ts';
import type { LogPosition } from '../datadir/log/record.ts';
import type { OnProgress } from '../datadir/progress.ts';
import type { LogSource } from '../datadir/restore.ts';
import { unusable, WrongSourceError } from '../datadir/unusable.ts';
import { StorageError } from '../storage/errors.ts';
import { ArchivedLog } from './archived-log.ts';
import { Catalog } from './catalog.ts';
import { type Claim, listClaims } from './claim.ts';
import { type ArchivedHistory, hasId, historiesOf, replaces } from './history.ts';
import type { ArchiveListingOptions } from './listing.ts';
import { listNames, listOrigins, NEXT_ROOT, ROOT } from './names.ts';
import type { ArchiveObjects } from './objects.ts';
import type { Range } from './ranges.ts';
import { listSightings } from './sighting.ts';
import { objectCount } from './span.ts';
import { SILENCE_MS } from './tuning.ts';
import { isUnused } from './unused.ts';

const CHOOSE_ADVICE = 'Compare them with "quoll archive list", and use --history';

/** What an archive held when it was listed. */
export class Archive {
  readonly objects: ArchiveObjects;
  /** The one with the latest upload comes last. */
  readonly histories: readonly ArchivedHistory[];
  readonly claims: readonly Claim[];
  /** The reader's date when the listing began. It may lack every upload since then. */
  readonly listedMs: number;
  /** Histories that only an explicit id selects. */
  readonly isWithdrawn: (history: ArchivedHistory) => boolean;

  private constructor(
    objects: ArchiveObjects,
    histories: readonly ArchivedHistory[],
    claims: readonly Claim[],
    listedMs: number,
    isWithdrawn: (history: ArchivedHistory) => boolean = () => false,
  ) {
    this.isWithdrawn = isWithdrawn;
    this.claims = claims;
    this.listedMs = listedMs;
    this.objects = objects;
    this.histories = histories;
  }

  /** Rejects with an `ObjectStoreError` if the store is unreachable. */
  static async read(
    objects: ArchiveObjects,
    nowMs: number,
    options: ArchiveListingOptions = {},
  ): Promise<Archive> {
    const { store } = objects;
    if (clusterIdsIn(await listNames(store, NEXT_ROOT)).length > 0) {
      const what = 'the archive was written by a later version of Quoll';
      throw new StorageError('version', store.name, -1, -1, what, 'Use that version');
    }
    const clusters: string[] = [];
    let storeNowMs: number | undefined;
    for await (const page of store.list(ROOT)) {
      clusters.push(...clusterIdsIn(page.names));
      storeNowMs ??= page.nowMs;
    }
    const histories: ArchivedHistory[] = [];
    for (const cluster of clusters) {
      const catalog = await Catalog.read(objects, cluster, options);
      // Without any key, one history might be reported as several, with objects missing.
      if (catalog.keyError !== null && !objects.hasKeys) throw catalog.keyError;
      catalog.joinAcrossLosses();
      await catalog.traceChains(objects);
      const origins = await listOrigins(store, cluster);
      const parentEnds = origins.length === 0 ? [] : await listSightings(store, cluster);
      histories.push(...historiesOf(catalog, origins, nowMs, storeNowMs, parentEnds));
    }
    histories.sort((a, b) => a.writtenMs - b.writtenMs);
    for (const [i, history] of histories.slice(0, -1).entries()) {
      if (await isUnused(objects, history)) histories[i] = { ...history, isAbandoned: true };
    }
    return new Archive(objects, histories, await listClaims(store), nowMs);
  }

  /** The same archive, in which these histories are no candidates and replace no other. */
  without(isWithdrawn: (history: ArchivedHistory) => boolean): Archive {
    return new Archive(this.objects, this.histories, this.claims, this.listedMs, isWithdrawn);
  }

  /** The same listing, whose objects are read from another view of the store. */
  over(store: ObjectStore): Archive {
    return new Archive(
      this.objects.over(store),
      this.histories,
      this.claims,
      this.listedMs,
      this.isWithdrawn,
    );
  }

  get name(): string {
    return this.objects.store.name;
  }

  /** The number of index objects. Those that clones share count once for each history. */
  get objectCount(): number {
    const entries = this.histories.flatMap(({ objects }) => objects);
    return entries.reduce((sum, entry) => sum + objectCount(entry), 0);
  }

  /** Of all histories and claims; 0 if there is none. */
  get highestEpoch(): number {
    return this.highestEpochWithout('');
  }

  /** Ignores the claims of one writer. */
  highestEpochWithout(writer: string): number {
    const claimed = this.claims.filter((one) => one.writer !== writer).map(({ epoch }) => epoch);
    return Math.max(0, ...claimed, ...this.histories.map(({ highestEpoch }) => highestEpoch));
  }

  /** The histories that may have data that someone wants, whether they are replaced or not. */
  get retained(): ArchivedHistory[] {
    return this.histories.filter((one) => !one.isAbandoned && !this.isWithdrawn(one));
  }

  /** The histories that no other has replaced. */
  get candidates(): ArchivedHistory[] {
    return this.retained.filter((one) => this.successorOf(one) === undefined);
  }

  successorOf(history: ArchivedHistory): ArchivedHistory | undefined {
    // An origin names only a cluster id, so it does not say which of two clones was restored.
    if (this.histories.some((other) => other !== history && other.cluster === history.cluster))
      return undefined;
    const successors = this.histories.filter(
      (other) => !this.isWithdrawn(other) && replaces(other, history, this.listedMs),
    );
    // A rescued ensemble names all its ancestors, and a wrong date can sort it before its parent.
    const isDirect = (one: ArchivedHistory): boolean =>
      !successors.some((other) => replaces(one, other, this.listedMs));
    return successors.find(isDirect) ?? successors[0];
  }

  /** Whether its ensemble seems to be running. This compares the clocks of two machines. */
  isExtended(history: ArchivedHistory, nowMs: number): boolean {
    return nowMs - history.writtenMs < SILENCE_MS;
  }

  /** The history with this id, or the only candidate. Throws if that is not exactly one. */
  choose(id?: string): ArchivedHistory {
    const found = id === undefined ? this.candidates : this.histories.filter((h) => hasId(h, id));
    if (found.length === 1) return found[0] as ArchivedHistory;
    if (this.histories.length === 0)
      throw new WrongSourceError(
        this.name,
        'the archive is empty',
        'Check the URL and the endpoint',
      );
    if (found.length > 0) throw new SeveralHistoriesError(this, found);
    const ids = idsOf(this.histories);
    const what =
      id === undefined
        ? `the archive has only removed histories: ${ids}`
        : `the archive has no history ${id}, only ${ids}`;
    throw new WrongSourceError(this.name, what, CHOOSE_ADVICE);
  }

  /**
   * The history from which a command may write: the one with this id, the only one, or the only one
   * of `cluster`. That a history has replaced another does not count, because a test restore that
   * begins after a failure looks exactly like the real restore.
   */
  chooseToRestore(id: string | undefined, cluster: string | null): ArchivedHistory {
    const { retained } = this;
    if (id !== undefined || retained.length <= 1) return this.choose(id);
    const [own, ...clones] = retained.filter((one) => one.cluster === cluster);
    if (own === undefined || clones.length > 0) throw new SeveralHistoriesError(this, retained);
    return own;
  }

  /** The `from` of `restore`, for the state at `until` or at the end of the history. */
  source(
    history: ArchivedHistory,
    until?: LogPosition,
    onProgress: OnProgress = () => {},
  ): LogSource {
    const ranges = this.requireRanges(history);
    const [first] = ranges[0]?.bases ?? [];
    // `restore` learns a snapshot's time by loading it. The names save those downloads.
    const limitMs = until !== undefined && 'timeMs' in until ? until.timeMs : Infinity;
    const usable = ranges.map((range) => ({
      ...range,
      bases: range.bases.filter((base) => base === first || base.timeMs <= limitMs),
    }));
    const log = new ArchivedLog(this.objects, history, usable, onProgress);
    log.warnings.push(...history.losses);
    return { log, name: this.name, until };
  }

  requireRanges({ id, ranges, losses }: ArchivedHistory): readonly Range[] {
    if (ranges.length > 0) return ranges;
    const what = [`history ${id} has no complete snapshot`, ...losses].join('; ');
    throw unusable(this.name, what, 'If its ensemble is running, wait for the upload');
  }
}

/** Unlike with a `WrongSourceError`, there is data that an empty server must not replace. */
export class SeveralHistoriesError extends StorageError {
  readonly archive: Archive;
  /** The latest upload first, but replaced ones last, because their dates may be wrong. */
  readonly histories: readonly ArchivedHistory[];

  constructor(archive: Archive, oldestFirst: readonly ArchivedHistory[]) {
    const rank = (one: ArchivedHistory): number => Number(archive.successorOf(one) !== undefined);
    const histories = oldestFirst.toReversed().sort((a, b) => rank(a) - rank(b));
    const what = `the archive has several histories: ${idsOf(histories)}`;
    super('foreign', archive.name, -1, -1, what, CHOOSE_ADVICE);
    this.archive = archive;
    this.histories = histories;
  }
}

function idsOf(histories: readonly ArchivedHistory[]): string {
  return histories.map(({ id }) => id).join(', ');
}

export function clusterIdsIn(names: readonly string[]): string[] {
  return names.flatMap((name) => /^([0-9a-f]{32})\/?$/.exec(name)?.[1] ?? []);
}
