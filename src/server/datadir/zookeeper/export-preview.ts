/** The dry run of an export. It locks and changes nothing, so the server may be running. */

import { bytesText } from '../../../common/base/format.ts';
import type { State } from '../../../core/state/state.ts';
import { replay } from '../../replica/replay.ts';
import { refuseUnfinished } from '../../storage/directory/unfinished.ts';
import { pathsOf, withFile } from '../../storage/files.ts';
import { readSuperblocks } from '../../storage/superblock/superblock.ts';
import { requireData } from '../offline.ts';
import { missingWritesError } from '../rescue.ts';
import { StoredLogReader } from '../stored-log.ts';
import { unusable } from '../unusable.ts';
import type { ExportOptions } from './export.ts';
import { type ExportSurvey, refusePolicy, survey } from './export-survey.ts';
import { findReplaceable } from './export-target.ts';

/** Stays free for the server beside this process. */
const SPARE_BYTES = 67_108_864;
/** A loaded tree needs its index and some unused space besides what its snapshot holds. */
const MEMORY_PER_SNAPSHOT_BYTE = 1.25;

export interface PreviewOptions extends Omit<ExportOptions, 'into' | 'fence'> {
  /** Null checks no target. */
  readonly into: string | null;
  /** The memory that this process can take now without harm to another. */
  readonly freeMemoryBytes: () => Promise<number>;
}

export interface ExportPreview extends ExportSurvey {
  readonly isCorrupt: boolean;
  /** What was skipped in the source. */
  readonly warnings: readonly string[];
}

/** Throws the refusals of `exportZooKeeper`, except that the server runs. */
export async function previewExport(options: PreviewOptions): Promise<ExportPreview> {
  const { disk, checksums, from, into } = options;
  const { own } = pathsOf(from.dataDir);
  await requireData(options, from);
  await refuseUnfinished(disk, from.dataDir);
  if (into !== null) await findReplaceable(options, into);
  for (const directory of into === null ? [own] : [own, into]) {
    if (!(await disk.isWritable(directory)))
      throw unusable(directory, 'the directory is not writable', 'Run the export as its owner');
  }
  const log = await StoredLogReader.open(options, from.dataDir, from.dataLogDir);
  const state = await loadWithinMemory(options, log);
  if (!options.dropPolicy) refusePolicy(state, from.dataDir);
  const { newest } = await readSuperblocks(disk, checksums, own);
  const isCorrupt = newest?.isCorrupt === true;
  if (isCorrupt && !options.acceptLoss) throw missingWritesError(from.dataDir);
  return { ...survey(state, options.secrets), isCorrupt, warnings: log.warnings };
}

/** If memory ran out, the kernel could kill the server instead of this process. */
async function loadWithinMemory(
  { disk, from, freeMemoryBytes, onProgress }: PreviewOptions,
  log: StoredLogReader,
): Promise<State> {
  const requireMemory = async (bytes: number): Promise<void> => {
    const free = await freeMemoryBytes();
    if (free >= bytes + SPARE_BYTES) return;
    throw unusable(
      from.dataDir,
      `a second copy of the tree needs at least ${bytesText(bytes + SPARE_BYTES)} more, but only ${bytesText(free)} of memory are free`,
      'Run the dry run on a machine with more free memory, or while this server is stopped',
    );
  };
  const path = log.bases.at(-1)?.file ?? null;
  const snapshotBytes = path === null ? 0 : await withFile(disk, path, (file) => file.size());
  await requireMemory(snapshotBytes * MEMORY_PER_SNAPSHOT_BYTE);
  onProgress?.({ step: `reading ${from.dataDir}`, done: 0, total: 0 });
  const { base, state } = await log.load(log.bases.toReversed());
  for await (const entries of log.entries(base)) {
    // The size of the log says little about how much it adds to the tree.
    await requireMemory(0);
    replay(state, entries);
  }
  return state;
}
