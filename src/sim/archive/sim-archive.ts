import { EPOCH_MS } from '../../common/io/memory/process-clock.ts';
import type { SimWorld } from '../../common/io/memory/world.ts';
import { Archive } from '../../server/archive/archive.ts';
import type { ArchivedHistory } from '../../server/archive/history.ts';
import { type LogPoint, pointOf, samePoint } from '../../server/archive/names.ts';
import { type ArchiveIo, ArchiveObjects, NO_ENCRYPTION } from '../../server/archive/objects.ts';
import { verifyHistory } from '../../server/archive/verify.ts';
import type { DecidedLog } from '../decided.ts';
import { Bucket, type StoreFault } from './bucket.ts';
import { SMALL_TUNING } from './tuning.ts';

const FAULTS: readonly StoreFault[] = ['down', 'hung', 'full', 'slow', 'flaky'];
/** Longer than a timeout of the store, a takeover after a gap, and a snapshot's retries. */
const CATCH_UP_S = 40;

/** The archive of a main run: its bucket, the bucket's faults, and the checks at the end. */
export class SimArchive {
  private readonly world: SimWorld;
  private readonly io: ArchiveIo;
  private readonly bucket: Bucket;
  private readonly unrelated: Bucket;
  private isHealed = false;

  constructor(world: SimWorld, io: ArchiveIo) {
    this.world = world;
    this.io = { ...io, archiveTuning: SMALL_TUNING };
    this.bucket = new Bucket(world);
    this.unrelated = new Bucket(world);
  }

  /** Copies share the source's bucket. A new ensemble would not start beside its history. */
  bucketOf(machine: string): Bucket {
    return machine.startsWith('second') ? this.unrelated : this.bucket;
  }

  /** Empty servers wait for the store by design, so it fails only once they have an ensemble. */
  disturb(hasFormed: () => boolean): void {
    const { world, bucket } = this;
    const prng = world.prng.fork();
    const share = prng.fraction();
    const change = (): void => {
      if (this.isHealed) return;
      bucket.fault = hasFormed() && prng.chance(share) ? prng.pick(FAULTS) : null;
      world.trace.note(world.nowUs, 'bucket', bucket.fault ?? 'works');
      world.schedule(prng.between(200_000, 4_000_000), change);
    };
    change();
  }

  heal(): void {
    this.isHealed = true;
    this.bucket.fault = null;
  }

  /** Runs until everything decided so far can be restored. Returns a liveness failure, or null. */
  async catchUp(decided: DecidedLog, isAborted: () => boolean): Promise<string | null> {
    const { lastSlot } = decided;
    const restores = ({ head, ranges }: ArchivedHistory): boolean =>
      isDecided(decided, head) && head.slot >= lastSlot && ranges.at(-1)?.break === null;
    for (let second = 0; second < CATCH_UP_S; second++) {
      if (isAborted() || (await this.read()).histories.some(restores)) return null;
      await this.world.run(1_000_000, isAborted);
    }
    return `archive: slot ${lastSlot} cannot be restored ${CATCH_UP_S} s after the last fault`;
  }

  /** Every history replays to its digests. Only a copy may add one that was not decided. */
  async check(decided: DecidedLog, hasCopies: boolean): Promise<string[]> {
    const archive = await this.read();
    const problems: string[] = [];
    for (const history of archive.histories) {
      if (!hasCopies && !isDecided(decided, history.head))
        problems.push(`history ${history.id} ends with an entry that was not decided`);
      if (history.ranges.length > 0)
        problems.push(...(await verifyHistory(archive, history, () => {})).problems);
    }
    return problems.map((problem) => `archive: ${problem}`);
  }

  private read(): Promise<Archive> {
    const objects = new ArchiveObjects(this.bucket.direct(), NO_ENCRYPTION, this.io);
    return Archive.read(objects, EPOCH_MS + this.world.nowUs / 1_000);
  }
}

function isDecided(decided: DecidedLog, point: LogPoint): boolean {
  const hash = decided.hashAt(point.slot);
  return hash !== undefined && samePoint(pointOf({ slot: point.slot, hash }), point);
}
