import { ok, strictEqual } from 'node:assert';
import type { ProcessStatus } from '../../admin/process-status.ts';
import type { SimServer } from '../server.ts';
import { ARCHIVE_URL, ArchiveTestbed, Ensemble } from './archive-testbed.test-helper.ts';

const SHORT_LOG = ['snapSizeLimitInKb=16', 'quoll.undoBytes=0'];

export interface LaggingArchive {
  readonly site: ArchiveTestbed;
  readonly ensemble: Ensemble;
  /** The only voter whose log no longer reaches back to the end of the archive. */
  readonly trimmed: SimServer;
}

/** Three voters whose store takes `logSeconds` for each log object, after a burst of writes. */
export async function lagging(
  seed: number,
  logSeconds: number,
  commitsLate = false,
  requestUs: number | null = null,
): Promise<LaggingArchive> {
  const site = new ArchiveTestbed(seed);
  site.bucket.requestUs = requestUs;
  const lines = (id: number): string[] => [ARCHIVE_URL, ...(id === 3 ? SHORT_LOG : [])];
  const ensemble = await new Ensemble(site, 's', 3, lines).start();
  ensemble.write();
  await site.wait(5);
  site.bucket.logSeconds = logSeconds;
  site.bucket.commitsLate = commitsLate;
  ensemble.write(10, 2_000);
  await site.wait(3 + site.world.prng.between(0, 1_000) / 1_000);
  ensemble.stopWriting();
  const trimmed = ensemble.servers[2] as SimServer;
  const firstSlot = (trimmed.status as ProcessStatus).clients?.storage.log.firstSlot ?? 0;
  ok(firstSlot > (await site.read()).choose().head.slot + 1, 'the archive does not lag');
  return { site, ensemble, trimmed };
}

/** Stops all voters within half a second, and throws unless they leave one history. */
export async function runStopAll(seed: number, requestUs: number | null = null): Promise<void> {
  const logSeconds = [0.3, 1.3, 2.5, 4][seed % 4] as number;
  const { site, ensemble } = await lagging(seed, logSeconds, false, requestUs);
  // A voter that stops early then lacks the slot at which a later gap ends.
  if (seed % 3 === 0) ensemble.write(10, 2_000);
  for (const server of ensemble.servers)
    site.world.schedule(site.world.prng.between(0, 500_000), () => server.shutDown());
  await requireOneHistory(site);
}

/** The uploader's last object appears in the store only after all voters have stopped. */
export async function runLateUpload(seed: number): Promise<void> {
  const { site, ensemble, trimmed } = await lagging(seed, 10, true);
  await site.wait(0.2);
  trimmed.shutDown();
  await site.until(() => trimmed.process === null);
  for (const server of ensemble.servers) if (server !== trimmed) server.shutDown();
  await requireOneHistory(site);
}

async function requireOneHistory(site: ArchiveTestbed): Promise<void> {
  await site.wait(15);
  const { histories } = await site.read();
  strictEqual(histories.length, 1, 'the archive has split');
  strictEqual(histories[0]?.losses.length, 0, 'the archive reports a lost object');
  strictEqual(histories[0]?.ranges.at(-1)?.break, null, 'the end cannot be restored');
}
