import type { Command } from 'commander';
import { printable } from '../../base/printable.ts';
import { EXPORT_MARKER, exportZooKeeper } from '../../datadir/zookeeper/export.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import type { CommandContext } from '../command.ts';
import { sourceDirectories } from '../data-files/data-source.ts';
import { offlineIo } from '../data-files/offline.ts';
import { reportingUnfinished } from '../data-files/unfinished-target.ts';
import { InvocationError } from '../exit-code.ts';
import { withProgress } from '../progress.ts';
import { positionFields } from '../recovery/rescue.ts';
import { printJson, printWarning, type Terminal } from '../terminal.ts';
import { TypedCommand } from '../znodes/typed-command.ts';

const HELP = `
Writes a data directory that ZooKeeper 3.8 to 3.10 start on. The source keeps its data, but must
be writable. Its myid is copied. Sessions can resume there if they came from ZooKeeper, or were
opened with quoll.zookeeperSessionPasswords=true; the others expire. Quoll refuses to start on the
source until you remove its file quoll/exported.

Stop all servers first. In an ensemble, export every voter and copy the version-2 directory with
the highest reported position (configuration, ballot, slot) to all ZooKeeper servers.

Example:
  quoll export /var/lib/quoll --into /var/lib/zookeeper-new

Exit codes: 0 success, 1 failed, 2 invalid arguments, 3 source in use, corrupt or with a tenant
policy, or target not empty.`;

interface ExportArguments {
  readonly into: string;
  readonly fence: boolean;
  readonly dropPolicy?: boolean;
  readonly json?: boolean;
  readonly dataLogDir?: string;
}

export function registerExport(program: Command, { terminal }: CommandContext): void {
  const command = program
    .command('export')
    .description("convert a stopped server's data into a ZooKeeper data directory")
    .argument('<source>', "Quoll's dataDir or zoo.cfg")
    .requiredOption('--into <dir>', "ZooKeeper's new dataDir: must be empty or absent")
    .option('--data-log-dir <dir>', "Quoll's dataLogDir, when the log is kept elsewhere")
    .option('--no-fence', 'for a rehearsal: let Quoll start on the source again')
    .option('--drop-policy', 'export although ZooKeeper will not enforce the tenant policy')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', HELP);
  const typed = new TypedCommand(command, false);
  command.action((source: string, options: ExportArguments) =>
    runExport(source, options, typed.text(), terminal),
  );
}

async function runExport(
  source: string,
  { into, dataLogDir, fence, dropPolicy = false, json }: ExportArguments,
  rerun: string,
  terminal: Terminal,
): Promise<void> {
  if (into === '') throw new InvocationError('--into needs a directory');
  const from = sourceDirectories(source, dataLogDir);
  const fenced = `Quoll will not start on the source while ${from.dataDir}/quoll/exported exists.`;
  const target = { into, marker: EXPORT_MARKER, rerun: fence ? `${rerun}. ${fenced}` : rerun };
  const result = await reportingUnfinished(target, terminal, () =>
    withProgress((onProgress) =>
      exportZooKeeper({ ...offlineIo(), from, into, fence, dropPolicy, onProgress }),
    ),
  );
  const { znodes, sessions, configurationId, ballot, slot, requiredFlags, guarded } = result;
  const { resumableSessions } = result;
  const zxid = zxidText(result.zxid);
  if (json) {
    const position = positionFields(result);
    const found = { requiredFlags, guarded, isLogCorrupt: result.isCorrupt };
    printJson(terminal, { into, zxid, position, znodes, sessions, resumableSessions, ...found });
  } else {
    terminal.out(
      `${into}: exported at zxid ${zxid} (znodes: ${znodes}, sessions: ${sessions})\n` +
        `Position: configuration ${configurationId}, ballot ${ballot.round}.${ballot.replica}, slot ${slot}. In an ensemble, give every ZooKeeper the highest export.\n` +
        `Sessions that ZooKeeper will accept: ${resumableSessions} of ${sessions}.\n` +
        "Give ZooKeeper's user ownership of the files, and start it without any old transaction log.\n",
    );
    if (fence) terminal.out(`${fenced}\n`);
  }
  if (requiredFlags.length > 0)
    printWarning(terminal, `this data needs ZooKeeper to run with ${requiredFlags.join(' ')}`);
  for (const path of guarded)
    printWarning(terminal, printable(`an interrupted undo, copy or move left ${path} incomplete`));
  if (result.isCorrupt)
    printWarning(
      terminal,
      'the source log is corrupt: acknowledged writes may be missing; prefer another server',
    );
}
