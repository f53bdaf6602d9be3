import type { Command } from 'commander';
import { commandText } from '../../common/base/command-text.ts';
import { bytesText } from '../../common/base/format.ts';
import { printable } from '../../common/base/printable.ts';
import type { Archive } from '../../server/archive/archive.ts';
import { type ArchivedHistory, lastingId } from '../../server/archive/history.ts';
import { breakText, gapOf, type RestorePoint } from '../../server/archive/ranges.ts';
import { removeHistory } from '../../server/archive/remove.ts';
import { verifyHistory } from '../../server/archive/verify.ts';
import { unusable } from '../../server/datadir/unusable.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import {
  type ArchiveArguments,
  addArchiveOptions,
  addStoreOptions,
  withArchive,
} from '../backup/archive-source.ts';
import type { CommandContext } from '../command.ts';
import { AUTHORIZATION, addTargetOptions, clientOf } from '../connection/operator-options.ts';
import type { TargetArguments } from '../connection/target.ts';
import { reportingPartialEffect } from '../partial-effect.ts';
import { withProgress } from '../progress.ts';
import { columns, printFailure, printWarning, type Terminal } from '../terminal.ts';

const URL_HELP = 's3://bucket/prefix, or the directory of an archive';
const HELP = `
Credentials come from AWS's usual sources, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
"quoll restore" and "quoll log" take the same URL and options.

Examples:
  quoll archive list s3://backups/quoll
  quoll archive verify s3://backups/quoll --endpoint https://s3.example.com --key-file archive.keys

Exit codes: 0 success, 1 store unreachable, 2 invalid arguments, 3 missing or corrupt objects, or
nothing to restore.`;
const BEGIN_HELP = `
A server stops uploading when its archive is missing or is another one. If the archive is lost, run
this against one member. The others continue once they find its snapshot in their archive.
${AUTHORIZATION}`;

const UNCHECKED =
  'The contents of the objects were not checked. To check them, run "quoll archive verify".\n';

type ReportArguments = ArchiveArguments & { readonly json?: boolean };

export function registerArchive(program: Command, { terminal }: CommandContext): void {
  const archive = program
    .command('archive')
    .description('list, verify, remove or begin the histories of a continuous backup')
    .addHelpText('after', HELP);
  addStoreOptions(archive.command('list'))
    .description('show the histories, and the ranges that can be restored')
    .argument('<url>', URL_HELP)
    .option('--json', 'print JSON')
    .action((url: string, options: ReportArguments) => runList(url, options, terminal));
  addArchiveOptions(archive.command('verify'))
    .description("replay a history, and compare the state with its servers' digests")
    .argument('<url>', URL_HELP)
    .option('--json', 'print JSON')
    .action((url: string, options: ReportArguments) => runVerify(url, options, terminal));
  addStoreOptions(archive.command('remove'))
    .description('delete a history that is no longer extended')
    .argument('<url>', URL_HELP)
    .requiredOption('--history <id>', 'the history to delete')
    .action((url: string, options: ArchiveArguments) => runRemove(url, options, terminal));
  addTargetOptions(archive.command('begin'))
    .description('let a server whose archive is missing begin a new one')
    .addHelpText('after', BEGIN_HELP)
    .action(async (options: TargetArguments) => {
      const { url } = await (await clientOf(options)).send({ command: 'begin-archive' });
      terminal.out(`Beginning a new archive in ${printable(url)}. "quoll status" shows its lag.\n`);
    });
}

async function runRemove(
  url: string,
  options: ArchiveArguments,
  terminal: Terminal,
): Promise<void> {
  const warn = (text: string): void => printWarning(terminal, printable(text));
  const { id, count } = await reportingPartialEffect(terminal, (begin) =>
    withProgress((onProgress) =>
      withArchive(url, options, { onProgress, terminal }, async (archive) => {
        const history = archive.choose(options.history);
        const rerun = `run the same command again with ${commandText`--history ${lastingId(history)}`}`;
        if (!archive.isExtended(history, archive.listedMs))
          begin(`history ${history.id} may be partly removed; to finish, ${rerun}`);
        const removed = await removeHistory(archive, history, archive.listedMs, onProgress, warn);
        return { id: history.id, count: removed };
      }),
    ),
  );
  terminal.out(`Removed history ${id}: ${count} objects\n`);
}

async function runList(url: string, options: ReportArguments, terminal: Terminal): Promise<void> {
  const archive = await withProgress((onProgress) =>
    withArchive(url, options, { onProgress, terminal }, (read) => Promise.resolve(read)),
  );
  const { histories, name } = archive;
  if (options.json) terminal.out(`${JSON.stringify(histories.map((h) => describe(archive, h)))}\n`);
  else if (histories.length === 0) terminal.out(`${printable(name)} is empty\n`);
  else terminal.out([...histories.map((one) => historyText(archive, one)), UNCHECKED].join('\n'));
  const losses = histories.flatMap((history) => history.losses);
  for (const loss of losses) printFailure(terminal, loss);
  if (losses.length > 0)
    throw unusable(name, 'objects are missing', 'Only the listed ranges can be restored');
  if (histories.every(({ ranges }) => ranges.length === 0)) {
    const advice = 'Check the URL, and "quoll status" if its ensemble is running';
    throw unusable(name, 'nothing can be restored', advice);
  }
}

function describe(archive: Archive, history: ArchivedHistory) {
  const point = ({ zxid, timeMs }: RestorePoint) => ({
    zxid: zxidText(zxid),
    time: timeMs === 0 ? null : new Date(timeMs).toISOString(),
  });
  return {
    id: history.id,
    clusterId: history.cluster,
    active: archive.isExtended(history, archive.listedMs),
    replacedBy: archive.successorOf(history)?.id ?? null,
    removed: archive.isWithdrawn(history),
    hosts: [...new Set(history.hosts.map(({ name }) => name))].sort(),
    lastUpload: new Date(history.writtenMs).toISOString(),
    bytes: history.objects.reduce((sum, { bytes }) => sum + bytes, 0),
    keys: [...new Set(history.objects.map(({ keyId }) => (/^0+$/.test(keyId) ? 'plain' : keyId)))],
    ranges: history.ranges.map((range) => ({
      from: point(range.start),
      to: point(range.end),
      snapshots: range.bases.filter(({ snapshot }) => snapshot !== null).length,
      gap: range.break === null ? null : breakText(range.break),
    })),
  };
}

function historyText(archive: Archive, history: ArchivedHistory): string {
  const facts = describe(archive, history);
  const { id, active, replacedBy, hosts, lastUpload, bytes, keys, ranges } = facts;
  const running = active ? 'active' : 'inactive';
  const kept = replacedBy === null ? running : `replaced by ${replacedBy}`;
  const state = facts.removed ? 'removed' : kept;
  const text = ({ zxid, time }: { zxid: string; time: string | null }): string =>
    time === null ? `zxid ${zxid}` : `zxid ${zxid} (${time})`;
  return columns([
    ['History', `${id}, ${state}`],
    ['Hosts', hosts.join(', ') || 'unknown'],
    ['Last upload', lastUpload],
    ['Size', bytesText(bytes)],
    ['Keys', keys.join(', ')],
    ...(ranges.length === 0 ? [['Restorable', 'nothing: no snapshot is complete']] : []),
    ...ranges.flatMap(({ from, to, gap }) => [
      ['Restorable', `${text(from)} to ${text(to)}`],
      ...(gap === null ? [] : [['Gap', gap]]),
    ]),
  ]);
}

async function runVerify(url: string, options: ReportArguments, terminal: Terminal): Promise<void> {
  const { name, history, replayed, comparisons, problems } = await withProgress((onProgress) =>
    withArchive(url, options, { onProgress, terminal }, async (archive) => {
      const chosen = archive.choose(options.history);
      const result = await verifyHistory(archive, chosen, onProgress);
      return { name: archive.name, history: chosen, ...result };
    }),
  );
  const report = {
    id: history.id,
    verified: problems.size === 0,
    replayed: replayed.map(({ fromZxid, toZxid, timeMs, znodes }) => ({
      fromZxid: zxidText(fromZxid),
      toZxid: zxidText(toZxid),
      time: new Date(timeMs).toISOString(),
      znodes,
    })),
    digests: comparisons,
    gaps: history.ranges.flatMap((range) => gapOf(range) ?? []).map(breakText),
    problems: [...problems],
  };
  const rows = [
    ['History', report.id],
    ...report.replayed.map(({ fromZxid, toZxid, time, znodes }) => [
      'Replayed',
      `zxid ${fromZxid} to ${toZxid} (${time}), ${znodes} znodes`,
    ]),
    ['Digests', `${comparisons} compared`],
  ];
  terminal.out(options.json ? `${JSON.stringify(report)}\n` : columns(rows));
  for (const gap of report.gaps) printWarning(terminal, gap);
  for (const problem of problems) printFailure(terminal, problem);
  if (problems.size > 0)
    throw unusable(name, 'verification failed', 'Only the replayed ranges can be restored');
  if (!options.json) terminal.out('Verified.\n');
}
