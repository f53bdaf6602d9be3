import { StorageError } from '../../storage/errors.ts';
import { Archive, clusterIdsIn } from '../archive.ts';
import type { Catalog } from '../catalog.ts';
import { descendsFrom } from '../history.ts';
import { ListingTooLargeError } from '../listing.ts';
import { listNames, ROOT } from '../names.ts';
import { restAfterListingMs } from '../tuning.ts';
import type { UploadOptions } from './source.ts';

/** While no history appears, the whole archive is listed only once in so many runs. */
const RUNS_PER_LISTING = 12;

/**
 * Finds out, while the ensemble runs, whether the archive has the histories of others too, and what
 * would keep `restoreAtBootstrap` from restoring it.
 */
export class RestoreCheck {
  /** Names no path, because `hlth` shows it. */
  obstacle: string | null = null;
  /** The ids of the histories that no other has replaced, if there are several. */
  unreplaced: readonly string[] = [];
  private readonly options: UploadOptions;
  private checked = '';
  private runs = 0;
  /** Monotonic time. Another ensemble's history may be much longer than this one's. */
  private restsUntilMs = 0;

  constructor(options: UploadOptions) {
    this.options = options;
  }

  /** `isRestorable` is false while this ensemble's own history waits for a snapshot. */
  async run({ cluster, heads }: Catalog, isRestorable: boolean): Promise<void> {
    const { objects, clock, restoresAtBootstrap, tuning } = this.options;
    if (clock.monotonicMs() < this.restsUntilMs) return;
    const checksRestore = restoresAtBootstrap && isRestorable;
    const names = await listNames(objects.store, ROOT);
    if (!checksRestore && heads.length <= 1 && clusterIdsIn(names).length <= 1) {
      this.unreplaced = [];
      return;
    }
    const histories = [heads.length, ...names].join();
    if (histories === this.checked && ++this.runs < RUNS_PER_LISTING) return;
    let obstacle: string | null;
    let nameCount = 0;
    try {
      const archive = await Archive.read(objects, clock.wallMs(), {
        entriesMax: tuning.entriesMax,
      });
      obstacle = obstacleIn(archive, cluster);
      this.unreplaced = unreplacedIn(archive, cluster);
      nameCount = archive.objectCount;
    } catch (error) {
      if (!(error instanceof StorageError || error instanceof ListingTooLargeError)) throw error;
      obstacle = error instanceof StorageError ? error.what : error.message;
      if (error instanceof ListingTooLargeError) nameCount = error.nameCount;
    }
    // A rest would delay the check that follows the snapshot.
    if (isRestorable)
      this.restsUntilMs = clock.monotonicMs() + restAfterListingMs(nameCount, tuning);
    if (checksRestore) this.setObstacle(obstacle);
    const isSettled = isRestorable && this.obstacle === null && this.unreplaced.length === 0;
    this.checked = isSettled ? histories : '';
    this.runs = 0;
  }

  private setObstacle(obstacle: string | null): void {
    const { objects, logger } = this.options;
    const url = objects.store.name;
    if (obstacle !== null && obstacle !== this.obstacle)
      logger.warn({ url, reason: obstacle }, 'an automatic restore from the archive is blocked');
    if (obstacle === null && this.obstacle !== null)
      logger.info({ url }, 'an automatic restore from the archive is possible again');
    this.obstacle = obstacle;
  }
}

/** A restored ensemble replaces its parent only when its first snapshot is complete. */
function unreplacedIn({ candidates }: Archive, cluster: string): string[] {
  const incomplete = candidates.find((one) => one.cluster === cluster && one.ranges.length === 0);
  const others = candidates.filter((one) => !(incomplete && descendsFrom(incomplete, one)));
  return others.length > 1 ? others.map(({ id }) => id) : [];
}

function obstacleIn({ retained }: Archive, cluster: string): string | null {
  const ids = retained.map(({ id }) => id).join(', ');
  if (retained.length > 1) return `the archive has several histories: ${ids}`;
  if (retained.some((history) => history.cluster !== cluster))
    return `history ${ids} would be restored instead of this ensemble's`;
  return null;
}
