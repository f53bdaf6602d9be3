import { join } from 'node:path';
import { commandText } from '../../common/base/command-text.ts';
import { printable } from '../../common/base/printable.ts';
import type { ArchiveReport } from '../../server/archive/archive-check.ts';
import {
  type ArchiveComparison,
  type ArchiveLead,
  leadText,
} from '../../server/archive/compare.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import type { NamedArchive } from '../backup/archive-source.ts';
import { pointText } from '../data-files/log-position.ts';

export function namedArchive({ location, keyFile: file }: ArchiveReport): NamedArchive {
  const keyFile = file ?? undefined;
  if (location.kind === 'directory') return { url: location.path, keyFile };
  return {
    url: `s3://${location.bucket}/${location.prefix}`,
    endpoint: location.endpoint ?? undefined,
    region: location.region ?? undefined,
    pathStyle: location.endpoint === null ? undefined : location.pathStyle,
    keyFile,
  };
}

/** One line about the archive, for the report of `quoll recover`. */
export function archiveText(comparison: ArchiveComparison, archive: NamedArchive): string {
  return `${printable(describe(comparison, `"${commandText`quoll archive list ${argumentsOf(archive)}`}"`))}\n`;
}

function describe(comparison: ArchiveComparison, list: string): string {
  switch (comparison.state) {
    case 'ahead':
      return `The archive has ${leadText(comparison)}, up to ${pointText(comparison)}.${comparison.isOtherHistory ? ` It may be a trial restore; compare the histories with ${list}.` : ''}`;
    case 'covered':
      return 'The archive has no later write.';
    case 'conflicting':
      return `The archive conflicts with the log of this server, so one of them is a copy that has run separately. Compare them with ${list}.`;
    case 'empty':
      return `The archive has no data of this ensemble. If it should, check its location with ${list}.`;
    case 'unreachable':
      return `The archive ${comparison.hasAnswered ? 'was not read completely' : 'cannot be reached'}, and may have later writes: ${comparison.reason}. Check it with ${list}.`;
  }
}

export function archiveFields(comparison: ArchiveComparison): object {
  if (comparison.state !== 'ahead') return comparison;
  const { state, history, writes, zxid, timeMs } = comparison;
  return { state, history, writes, zxid: zxidText(zxid), time: new Date(timeMs).toISOString() };
}

export function restoreCommand(
  lead: ArchiveLead,
  archive: NamedArchive,
  options: readonly string[],
): string {
  const until = lead.endsEarly ? ['--until', zxidText(lead.zxid)] : [];
  return commandText`quoll restore ${argumentsOf(archive)} --history ${lead.history} ${until} ${options}`;
}

/** The survivor's data is renamed, and only after the archive has proved to be readable. */
export function restoreSteps(lead: ArchiveLead, report: ArchiveReport): string {
  const restore = (...options: string[]): string =>
    restoreCommand(lead, namedArchive(report), options);
  const moves = [...new Set([report.dataDir, report.dataLogDir])].map((directory) => {
    const own = join(directory, 'quoll');
    return `"${commandText`mv ${own} ${`${own}-${lead.history}`}`}"`;
  });
  const lines = [
    'To restore the archive instead, which ends all client sessions:',
    `  1. On this server, verify it: "${restore('--dry-run')}"`,
    '  2. Stop all servers.',
    `  3. On each server that has data, keep that data under another name: ${moves.join(' and ')}`,
    `  4. On this server: "${restore('--into', report.dataDir)}"`,
    '  5. Start all voters.',
  ];
  return lines.map((line) => `${printable(line)}\n`).join('');
}

function argumentsOf({ url, endpoint, region, pathStyle, keyFile }: NamedArchive): string[] {
  const options = { '--endpoint': endpoint, '--region': region, '--key-file': keyFile };
  const words = Object.entries(options).flatMap(([flag, value]) => (value ? [flag, value] : []));
  if (pathStyle === false) words.push('--no-path-style');
  return [url, ...words];
}
