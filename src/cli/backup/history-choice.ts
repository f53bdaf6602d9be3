import { hexOf } from '../../common/base/bytes.ts';
import { printable } from '../../common/base/printable.ts';
import { DiskError } from '../../common/io/disk.ts';
import { type Archive, SeveralHistoriesError } from '../../server/archive/archive.ts';
import { type ArchivedHistory, ID_DIGITS } from '../../server/archive/history.ts';
import { indexAt, lineageOf } from '../../server/archive/lineage.ts';
import type { LogPosition } from '../../server/datadir/log/record.ts';
import { unusable } from '../../server/datadir/unusable.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import { StorageError } from '../../server/storage/errors.ts';
import { pathsOf } from '../../server/storage/files.ts';
import { readSuperblocks } from '../../server/storage/superblock/superblock.ts';
import { pointText } from '../data-files/log-position.ts';
import { offlineIo } from '../data-files/offline.ts';
import type { TypedCommand } from '../znodes/typed-command.ts';

export interface HistoryArguments {
  readonly history?: string;
  readonly until?: LogPosition;
  readonly dataDir?: string | undefined;
  /** The dataDir of the file in `--config`. */
  readonly configuredDataDir?: string;
}

/** The history that has `until`, and its descendants up to the one that the arguments choose. */
export async function chooseHistories(
  archive: Archive,
  { history: id, until, dataDir, configuredDataDir }: HistoryArguments,
  warn: (text: string) => void,
): Promise<ArchivedHistory[]> {
  const directory = dataDir ?? configuredDataDir;
  const cluster = directory === undefined ? null : await clusterIdIn(directory);
  const chosen = archive.chooseToRestore(id, cluster);
  const lineage = lineageOf(archive, chosen);
  // The directory may be an old volume, whose ensemble has been restored since.
  const others = archive.retained.filter((one) => !lineage.includes(one)).map((one) => one.id);
  if (id === undefined && others.length > 0) {
    warn(
      `reading history ${chosen.id}, to which ${directory} belongs. Other histories may have later writes: ${others.join(', ')}. Compare them with "quoll archive list", and choose one with --history`,
    );
  }
  const successor = archive.successorOf(chosen);
  if (id !== undefined && successor !== undefined) {
    warn(
      `history ${chosen.id} was replaced by ${successor.id}, and lacks the writes since then. Unless that was a test restore, choose the newest history in "quoll archive list"`,
    );
  }
  return lineage.slice(until === undefined ? -1 : indexAt(lineage, until, id !== undefined));
}

/** Null if the directory has no data that can be read, as is usual before a restore. */
async function clusterIdIn(dataDir: string): Promise<string | null> {
  const { disk, checksums } = offlineIo();
  try {
    const { newest } = await readSuperblocks(disk, checksums, pathsOf(dataDir).own);
    return newest === null ? null : hexOf(newest.clusterId);
  } catch (error) {
    if (error instanceof StorageError || error instanceof DiskError) return null;
    throw error;
  }
}

/**
 * Adds the command for each history to the refusal of an archive with several. The operator must
 * choose, because a clone or a test restore can have both the highest zxid and the latest upload.
 */
export function withHistoryCommands(error: unknown, typed: TypedCommand): unknown {
  if (!(error instanceof SeveralHistoriesError)) return error;
  const lines = error.histories
    .flatMap((history) => [descriptionOf(history, error), `  ${choiceOf(history, typed)}`])
    .map((line) => `\n  ${printable(line)}`);
  const advice = `A test restore cannot be told from a real one, so choose one with --history:${lines.join('')}`;
  return unusable(error.file, error.what, advice);
}

function descriptionOf(
  history: ArchivedHistory,
  { archive, histories }: SeveralHistoriesError,
): string {
  const { id, hosts, writtenMs, origins } = history;
  const names = [...new Set(hosts.map(({ name }) => name))].sort().join(', ') || 'unknown';
  const parents = [...new Set(origins.map(({ parent }) => parent.slice(0, ID_DIGITS)))];
  const origin = parents.length === 0 ? 'none' : `restored or recovered from ${parents.join(', ')}`;
  const successor = archive.successorOf(history);
  const age = history === histories[0] ? 'newest' : 'older';
  const state = successor === undefined ? age : `replaced by ${successor.id}`;
  return `${id} (${state}): hosts ${names}; last upload ${new Date(writtenMs).toISOString()}; origin: ${origin}`;
}

function choiceOf({ id, ranges }: ArchivedHistory, typed: TypedCommand): string {
  const last = ranges.at(-1);
  if (last === undefined) return 'it has no complete snapshot, and cannot be restored';
  const needsUntil = last.break !== null && !('until' in typed.options);
  const until = needsUntil ? { until: zxidText(last.end.zxid) } : {};
  return `up to ${pointText(last.end)}: ${typed.text({ history: id, ...until })}`;
}
