import { hexOf } from '../../../common/base/bytes.ts';
import type { State } from '../../../core/state/state.ts';
import { writeMarker } from '../../storage/directory/marker.ts';
import { refuseUnfinished } from '../../storage/directory/unfinished.ts';
import { createAtomically, writeAll } from '../../storage/files.ts';
import { markExported } from '../export-fence.ts';
import { copyMyid, type Directories, type OfflineIo, requireData } from '../offline.ts';
import type { OnProgress } from '../progress.ts';
import { loadStopped, missingWritesError } from '../rescue.ts';
import { withTargetLock } from '../target-lock.ts';
import { VERSION_DIRECTORY } from './directory.ts';
import { type ExportRecord, snapshotNameOf, writeEpochs, writeRecord } from './export-record.ts';
import { type ExportSurvey, refusePolicy, rootQuotaRows, survey } from './export-survey.ts';
import { findReplaceable, UNFINISHED } from './export-target.ts';
import { snapshotBlocks } from './snapshot-writer.ts';

const UNFINISHED_TEXT = '"quoll export" did not finish writing this directory. Run it again.\n';

export interface ExportOptions extends OfflineIo {
  readonly from: Directories;
  readonly into: string;
  /** False lets Quoll start on the source again. */
  readonly fence?: boolean;
  /** Allows the export of data that has a tenant policy, without it. */
  readonly dropPolicy?: boolean;
  /** Allows a source that may lack acknowledged writes. */
  readonly acceptLoss?: boolean;
  /** Gets the state after the whole log, and may throw to refuse it. */
  readonly check?: (state: State) => void;
  readonly onProgress?: OnProgress;
}

export interface Exported extends ExportSurvey, ExportRecord {
  /** The source may lack entries that it had acknowledged. */
  readonly isCorrupt: boolean;
}

/** Writes the data of a stopped server as a ZooKeeper data directory. */
export async function exportZooKeeper(options: ExportOptions): Promise<Exported> {
  const { from, into } = options;
  const directory = `${into}/${VERSION_DIRECTORY}`;
  await requireData(options, from);
  await refuseUnfinished(options.disk, from.dataDir);
  // Also before the lock, which creates the directory and a file.
  await findReplaceable(options, into);
  return withTargetLock(options.disk, directory, async (disk) => {
    const earlier = await findReplaceable({ ...options, disk }, into);
    // The marker stays after any error, so that no earlier export is mistaken for this one, and
    // ZooKeeper does not start empty.
    await writeMarker(disk, directory, UNFINISHED, UNFINISHED_TEXT);
    for (const name of earlier) await disk.remove(`${directory}/${name}`);
    const exported = await write({ ...options, disk }, directory);
    await disk.remove(`${directory}/${UNFINISHED}`);
    await disk.syncDirectory(directory);
    return exported;
  });
}

async function write(options: ExportOptions, directory: string): Promise<Exported> {
  const { disk, checksums, from, into, fence = true, onProgress } = options;
  onProgress?.({ step: `reading ${from.dataDir}`, done: 0, total: 0 });
  const loaded = await loadStopped(options, from, async (state, _, isCorrupt) => {
    if (isCorrupt && !options.acceptLoss) throw missingWritesError(from.dataDir);
    if (!options.dropPolicy) refusePolicy(state, from.dataDir);
    options.check?.(state);
    if (fence) await markExported(disk, from.dataDir);
  });
  const { state, zxid, configurationId, ballot, slot, isCorrupt } = loaded;
  const found = survey(state, options.secrets);
  if (state.membership !== null) state.disband();
  // The zxid stays exact: ZooKeeper servers with equal zxids assume that their trees are equal.
  state.zxid = zxid;
  let crc32 = 0;
  await createAtomically(disk, directory, snapshotNameOf(zxid), async (file) => {
    let offset = 0;
    // No digest: with digest.enabled=false, ZooKeeper 3.9 and later misread it as the last zxid.
    for (const { bytes, znodes } of snapshotBlocks(state, rootQuotaRows(state.tree), false)) {
      crc32 = checksums.crc32(bytes, 0, bytes.length, crc32) >>> 0;
      await writeAll(file, [bytes], offset);
      offset += bytes.length;
      onProgress?.({ step: `writing ${directory}`, done: znodes, total: found.znodes });
    }
  });
  const ensemble = hexOf(loaded.parent.clusterId);
  const exported = { ...found, ensemble, configurationId, ballot, slot, crc32, isCorrupt };
  await writeEpochs(disk, directory, zxid);
  await writeRecord(disk, directory, exported);
  await copyMyid(disk, from.dataDir, into);
  return exported;
}
