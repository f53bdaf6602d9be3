import { SeveralHistoriesError } from '../../archive/archive.ts';
import type { ArchivedHistory } from '../../archive/history.ts';
import { printable } from '../../base/printable.ts';
import { unusable } from '../../datadir/unusable.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import { pointText } from '../data-files/log-position.ts';
import type { TypedCommand } from '../znodes/typed-command.ts';

/**
 * Adds the command for each history to the refusal of an archive with several. The operator must
 * choose, because a clone or a rehearsal can have both the highest zxid and the latest upload.
 */
export function withHistoryCommands(error: unknown, typed: TypedCommand): unknown {
  if (!(error instanceof SeveralHistoriesError)) return error;
  const lines = error.histories.map((history) => `\n  ${printable(choiceOf(history, typed))}`);
  const advice = `Compare them with "quoll archive list", and choose one:${lines.join('')}`;
  return unusable(error.file, error.what, advice);
}

function choiceOf({ id, ranges }: ArchivedHistory, typed: TypedCommand): string {
  const last = ranges.at(-1);
  if (last === undefined) return `${id} has no complete snapshot, and cannot be restored`;
  const needsUntil = last.break !== null && !('until' in typed.options);
  const until = needsUntil ? { until: zxidText(last.end.zxid) } : {};
  return `up to ${pointText(last.end)}: ${typed.text({ history: id, ...until })}`;
}
