import { StorageError } from '../../storage/errors.ts';
import { Archive } from '../archive.ts';
import type { Catalog } from '../catalog.ts';
import { ListingTooLargeError } from '../listing.ts';
import { listNames, ROOT } from '../names.ts';
import { restAfterListingMs } from '../tuning.ts';
import type { UploadOptions } from './source.ts';

/** While no history appears, the whole archive is listed only once in so many runs. */
const RUNS_PER_LISTING = 12;

/** Finds out, while the ensemble runs, what would keep `restoreAtBootstrap` from restoring it. */
export class RestoreCheck {
  /** Names no path, because `hlth` shows it. */
  obstacle: string | null = null;
  private readonly options: UploadOptions;
  private checked = '';
  private runs = 0;
  /** Monotonic time. Another ensemble's history may be much longer than this one's. */
  private restsUntilMs = 0;

  constructor(options: UploadOptions) {
    this.options = options;
  }

  /** Call it only while this ensemble's own history can be restored. */
  async run({ cluster, heads }: Catalog): Promise<void> {
    const { objects, clock, logger, restoresAtBootstrap, tuning } = this.options;
    if (!restoresAtBootstrap || clock.monotonicMs() < this.restsUntilMs) return;
    const histories = [heads.length, ...(await listNames(objects.store, ROOT))].join();
    if (histories === this.checked && ++this.runs < RUNS_PER_LISTING) return;
    let obstacle: string | null;
    let nameCount = 0;
    try {
      const archive = await Archive.read(objects, clock.wallMs(), {
        entriesMax: tuning.entriesMax,
      });
      obstacle = obstacleIn(archive, cluster);
      nameCount = archive.objectCount;
    } catch (error) {
      if (!(error instanceof StorageError || error instanceof ListingTooLargeError)) throw error;
      obstacle = error instanceof StorageError ? error.what : error.message;
      if (error instanceof ListingTooLargeError) nameCount = error.nameCount;
    }
    this.restsUntilMs = clock.monotonicMs() + restAfterListingMs(nameCount, tuning);
    const url = objects.store.name;
    if (obstacle !== null && obstacle !== this.obstacle)
      logger.warn({ url, reason: obstacle }, 'an automatic restore from the archive is blocked');
    if (obstacle === null && this.obstacle !== null)
      logger.info({ url }, 'an automatic restore from the archive is possible again');
    this.obstacle = obstacle;
    this.checked = obstacle === null ? histories : '';
    this.runs = 0;
  }
}

function obstacleIn({ candidates }: Archive, cluster: string): string | null {
  const ids = candidates.map(({ id }) => id).join(', ');
  if (candidates.length > 1) return `the archive has several histories: ${ids}`;
  if (candidates.some((history) => history.cluster !== cluster))
    return `history ${ids} would be restored instead of this ensemble's`;
  return null;
}
