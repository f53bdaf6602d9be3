import type { Command } from 'commander';
import { printable } from '../../common/base/printable.ts';
import { freeMemoryBytes } from '../../common/io/node/process/free-memory.ts';
import { positionText } from '../../server/cluster/lineage/position.ts';
import { exportZooKeeper } from '../../server/datadir/zookeeper/export.ts';
import { previewExport } from '../../server/datadir/zookeeper/export-preview.ts';
import type { ExportSurvey } from '../../server/datadir/zookeeper/export-survey.ts';
import { EXPORT_MARKER } from '../../server/datadir/zookeeper/export-target.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import type { CommandContext } from '../command.ts';
import { sourceDirectories } from '../data-files/data-source.ts';
import { offlineIo } from '../data-files/offline.ts';
import { reportingUnfinished } from '../data-files/unfinished-target.ts';
import { InvocationError } from '../exit-code.ts';
import { exportWarnings } from '../migration/export-warnings.ts';
import { withProgress } from '../progress.ts';
import { positionFields } from '../recovery/rescue.ts';
import { printJson, printWarning, type Terminal } from '../terminal.ts';
import { TypedCommand } from '../znodes/typed-command.ts';

const HELP = `
Writes a data directory that ZooKeeper 3.8 to 3.10 start on, in place of any earlier export. The
source keeps its data, but must be writable. Its myid is copied. Sessions can resume there if they
came from ZooKeeper, or were opened with quoll.zookeeperSessionPasswords=true; the others expire.
Quoll refuses to start on the source until you remove its file quoll/exported.

Run it with --dry-run while the servers still run. Then stop all servers, export one, and give the
export to "quoll install-export" on every machine.

Examples:
  quoll export /etc/zookeeper/conf/zoo.cfg --dry-run
  quoll export /etc/zookeeper/conf/zoo.cfg --into /var/lib/zookeeper/export

Exit codes: 0 success, 1 failed, 2 invalid arguments, 3 source in use, corrupt or with a tenant
policy, target with other data, or too little memory for a dry run.`;

interface ExportArguments {
  readonly into?: string;
  readonly dryRun?: boolean;
  readonly fence: boolean;
  readonly dropPolicy?: boolean;
  readonly acceptLoss?: boolean;
  readonly json?: boolean;
  readonly dataLogDir?: string;
}

export function registerExport(program: Command, { terminal }: CommandContext): void {
  const command = program
    .command('export')
    .description("convert a stopped server's data into a ZooKeeper data directory")
    .argument('<source>', "Quoll's dataDir or zoo.cfg")
    .option('--into <dir>', 'the directory for the export: empty, absent or an earlier export')
    .option('-n, --dry-run', 'only print the refusals and warnings; the server may be running')
    .option('--data-log-dir <dir>', "Quoll's dataLogDir, when the log is kept elsewhere")
    .option('--no-fence', 'for a trial copy: let Quoll start on the source again')
    .option('--drop-policy', 'export although ZooKeeper will not enforce the tenant policy')
    .option('--accept-loss', 'export although the log is corrupt, and may lack acknowledged writes')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', HELP);
  const typed = new TypedCommand(command, false);
  command.action((source: string, options: ExportArguments) =>
    options.dryRun
      ? runPreview(source, options, terminal)
      : runExport(source, options, typed.text(), terminal),
  );
}

async function runExport(
  source: string,
  { into, dataLogDir, fence, dropPolicy = false, acceptLoss = false, json }: ExportArguments,
  rerun: string,
  terminal: Terminal,
): Promise<void> {
  if (!into) throw new InvocationError('specify --into DIR, or --dry-run');
  const from = sourceDirectories(source, dataLogDir);
  const fenced = `Quoll will not start on the source while ${from.dataDir}/quoll/exported exists.`;
  const target = { into, marker: EXPORT_MARKER, rerun: fence ? `${rerun}. ${fenced}` : rerun };
  const result = await reportingUnfinished(target, terminal, () =>
    withProgress((onProgress) =>
      exportZooKeeper({ ...offlineIo(), from, into, fence, dropPolicy, acceptLoss, onProgress }),
    ),
  );
  if (json) {
    const { ensemble } = result;
    printJson(terminal, { into, ensemble, position: positionFields(result), ...fieldsOf(result) });
  } else {
    terminal.out(
      `${into}: exported ${summaryOf(result)}` +
        `Position: ${positionText(result)}, in ensemble ${result.ensemble}.\n` +
        'Copy the export to every machine, and run "quoll install-export" on each.\n',
    );
    if (fence) terminal.out(`${fenced}\n`);
  }
  for (const warning of exportWarnings(result)) printWarning(terminal, printable(warning));
}

async function runPreview(
  source: string,
  { into, dataLogDir, dropPolicy = false, acceptLoss = false, json }: ExportArguments,
  terminal: Terminal,
): Promise<void> {
  if (into === '') throw new InvocationError('--into needs a directory');
  const from = sourceDirectories(source, dataLogDir);
  const options = {
    ...offlineIo(),
    from,
    into: into ?? null,
    dropPolicy,
    acceptLoss,
    freeMemoryBytes,
  };
  const result = await withProgress((onProgress) => previewExport({ ...options, onProgress }));
  if (json) printJson(terminal, { into: null, ...fieldsOf(result) });
  else terminal.out(`${from.dataDir}: can be exported ${summaryOf(result)}`);
  for (const warning of [...exportWarnings(result), ...result.warnings])
    printWarning(terminal, printable(warning));
}

function summaryOf({ zxid, znodes, sessions, resumableSessions }: ExportSurvey): string {
  return (
    `at zxid ${zxidText(zxid)} (znodes: ${znodes}, sessions: ${sessions})\n` +
    `Sessions that ZooKeeper will accept: ${resumableSessions} of ${sessions}.\n`
  );
}

function fieldsOf(found: ExportSurvey & { readonly isCorrupt: boolean }): object {
  const { znodes, sessions, resumableSessions, requiredFlags, guarded, omitted, deepPath } = found;
  const counts = { zxid: zxidText(found.zxid), znodes, sessions, resumableSessions };
  return { ...counts, requiredFlags, guarded, omitted, deepPath, isLogCorrupt: found.isCorrupt };
}
