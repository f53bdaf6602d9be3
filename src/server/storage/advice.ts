import { commandText } from '../../common/base/command-text.ts';
import type { StoragePaths } from './files.ts';

/** Advice that gives up a copy of the data begins with this. The command writes nothing. */
export const COMPARE_COPIES =
  'First compare the copies: "quoll restore DIR --dry-run" prints the last transaction and the number of znodes of a data directory, a backup or an archive';

/** A corrupt log cannot be restored, so `COMPARE_COPIES` does not apply to it. */
export function compareWithBackup({ dataDir, dataLogDir }: StoragePaths): string {
  const flag = dataLogDir === dataDir ? [] : ['--data-log-dir', dataLogDir];
  return `compare the last transaction of "${commandText`quoll log ${dataDir} ${flag}`}" with that of your backup or archive, which "quoll restore SOURCE --dry-run" prints. If that is later, ${MOVE_AWAY}, then restore`;
}

/** Never onto another directory, and never deleted. */
export const MOVE_AWAY =
  'move the directory quoll out of dataDir and dataLogDir to a new name, and keep it';

/** An older superblock would bring back old promises, so putting one back is never the advice. */
export function lostSuperblockAdvice({ own, logParent, dataDir }: StoragePaths): string {
  const directories = [...new Set([own, logParent])].join(' and ');
  return (
    'If the disk of dataDir is not mounted, mount it. Do not put back older superblock files. ' +
    `If the data is lost, move ${directories} away, and keep the files. A member of an ensemble then fetches the data ` +
    `from its peers when it starts. For a standalone server, run "${commandText`quoll restore FILE --into ${dataDir}`}" ` +
    'with its archive, a backup file or its newest snapshot, whichever shows the highest zxid with --dry-run.'
  );
}

/** The segment may be the other cluster's only copy of its writes. */
export const FOREIGN_SEGMENT_ADVICE: string =
  'Do not delete it. Check dataDir and dataLogDir, and that the right volumes are mounted. If the ' +
  'file was copied here by mistake, move it away; the next start says what to do if that leaves a gap.';
