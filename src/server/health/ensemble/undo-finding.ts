import { UNDO_BYTES_SETTING_MAX } from '../../../common/base/undo-limit.ts';
import type { UndoHistoryShortfall } from '../../storage/undo/undo-shortfall-monitor.ts';
import { finding, type HealthFinding } from './finding.ts';

/** The sizes are whole GiB for the operator to set, so they must not be rounded to TiB. */
const GIB = 1_073_741_824;

/** The note about a server whose history for `quoll undo` has been cut below a day. */
export function shortHistoryFinding(name: string, shortfall: UndoHistoryShortfall): HealthFinding {
  const { cause, undoBytes, volumeBytes, snapshotVolumeBytes } = shortfall;
  const isDefault = cause === 'default-size';
  const why = isDefault ? 'the default size is too small' : 'its disk is too full or has a quota';
  const volumes =
    snapshotVolumeBytes === undefined
      ? `a volume of ${volumeBytes / GIB} GiB`
      : `volumes of ${volumeBytes / GIB} GiB for dataLogDir and ${snapshotVolumeBytes / GIB} GiB for dataDir`;
  const isTooLarge = undoBytes > UNDO_BYTES_SETTING_MAX;
  const needs = isTooLarge
    ? `${undoBytes / GIB} GiB, which is more than quoll.undoBytes allows`
    : `quoll.undoBytes=${undoBytes / GIB}g and ${volumes}`;
  const note = finding(
    'short-history',
    `${name} keeps less than a day of history for undo, because ${why}; at the recent write rate, a day needs ${needs}`,
  );
  if (!isTooLarge) return note;
  const advice =
    'If this rate lasts, undo from an archive (quoll.archive.url). To accept a shorter history, set quoll.undoBytes to a size that fits.';
  return { ...note, advice };
}
