import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { printable } from '../../common/base/printable.ts';
import type { Directories } from '../../server/datadir/offline.ts';
import { unusable } from '../../server/datadir/unusable.ts';
import { zooKeeperDirectories } from '../../server/datadir/zookeeper/directory.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import { installExport } from '../../server/runtime/seed/install-export.ts';
import { pathsOf } from '../../server/storage/files.ts';
import type { CommandContext } from '../command.ts';
import { isDirectory, sourceDirectories } from '../data-files/data-source.ts';
import { offlineIo } from '../data-files/offline.ts';
import { InvocationError } from '../exit-code.ts';
import { refuseMovedData, returnLogDirectory } from '../migration/debian/way-back.ts';
import { flagsWarning } from '../migration/export-warnings.ts';
import { findZooKeepers } from '../migration/java-process.ts';
import { reportingPartialEffect } from '../partial-effect.ts';
import { positionFields } from '../recovery/rescue.ts';
import { printJson, printWarning, type Terminal } from '../terminal.ts';

const HELP = `
Stop all Quoll servers, run "quoll export" on one, copy the export to every machine, and run this
command on each. Start ZooKeeper when it has succeeded on all. It replaces ZooKeeper's files, keeps
the old ones in version-2/replaced-N, and lifts the fence. Quoll no longer starts on its data.

It refuses an export of another ensemble, and one that is behind this machine's data. Export on
that machine then, and install that export everywhere. It is safe to repeat.

Examples:
  quoll install-export /etc/zookeeper/conf/zoo.cfg --from /var/lib/zookeeper/export
  quoll install-export /etc/quoll/zoo.cfg --from export --zookeeper-config /conf/zoo.cfg

Exit codes: 0 ZooKeeper can start, 1 failed, 2 invalid arguments, 3 refused.`;

const UNFINISHED = 'the export may be partly installed; to finish, run the same command again';

interface InstallArguments {
  readonly from: string;
  readonly zookeeperConfig?: string;
  readonly dataLogDir?: string;
  readonly force?: boolean;
  readonly json?: boolean;
}

export function registerInstallExport(program: Command, { terminal }: CommandContext): void {
  program
    .command('install-export')
    .description("replace ZooKeeper's files on this machine with an export, and lift the fence")
    .argument('<server>', "this machine's zoo.cfg or dataDir, as Quoll uses it")
    .requiredOption('--from <dir>', 'the directory that "quoll export" has written, or a copy')
    .option('--zookeeper-config <file>', "ZooKeeper's zoo.cfg, if it has other directories")
    .option('--data-log-dir <dir>', "Quoll's dataLogDir, when the log is kept elsewhere")
    .option('--force', 'for a corrupt or late machine: do not compare the export with its data')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', HELP)
    .action((server: string, options: InstallArguments) => runInstall(server, options, terminal));
}

async function runInstall(
  server: string,
  { from, zookeeperConfig, dataLogDir, force = false, json }: InstallArguments,
  terminal: Terminal,
): Promise<void> {
  if (!isDirectory(from)) throw new InvocationError(`${from}: not a directory`);
  const quoll = sourceDirectories(server, dataLogDir);
  const zooKeeper =
    zookeeperConfig === undefined ? shared(quoll) : sourceDirectories(zookeeperConfig, undefined);
  if (!force) refuseMovedData(quoll);
  const [running] = findZooKeepers(zooKeeper.dataDir, '/proc');
  if (running !== undefined) {
    const what = `ZooKeeper is running on this directory, as process ${running.jvm.pid}`;
    throw unusable(zooKeeper.dataDir, what, 'Stop it before you replace its files');
  }
  const { record, kept } = await reportingPartialEffect(terminal, (begin) => {
    const beforeWrite = (): void => {
      begin(UNFINISHED);
      returnLogDirectory(quoll, zooKeeper);
    };
    const places = { from, quoll, zooKeeper: absolute(zooKeeper) };
    return installExport({ ...offlineIo(), ...places, force, beforeWrite });
  });
  const { ensemble, requiredFlags } = record;
  const into = zooKeeper.dataDir;
  const zxid = zxidText(record.zxid);
  if (json) {
    const position = positionFields(record);
    printJson(terminal, { into, ensemble, position, zxid, requiredFlags, kept });
  } else {
    terminal.out(`${printable(into)}: installed the export of zxid ${zxid}\n`);
    if (kept.length > 0)
      terminal.out(`ZooKeeper's old files are in ${printable(kept.join(' and '))}.\n`);
    terminal.out('Install the same export on every machine, and only then start ZooKeeper.\n');
  }
  if (requiredFlags.length > 0) printWarning(terminal, flagsWarning(requiredFlags));
}

/** The server reads these paths later, in another working directory. */
function absolute({ dataDir, dataLogDir = dataDir }: Directories): Directories {
  return { dataDir: resolve(dataDir), dataLogDir: resolve(dataLogDir) };
}

/** After a take-over, both systems use the same directories. */
function shared(quoll: Directories): Directories {
  // A fence in dataLogDir is not enough: ZooKeeper would start on outdated snapshots elsewhere.
  const { snapshots } = zooKeeperDirectories(quoll.dataDir);
  if (existsSync(snapshots) || !existsSync(pathsOf(quoll.dataDir).own)) return quoll;
  throw new InvocationError(
    `ZooKeeper has never used ${quoll.dataDir}; name ZooKeeper's zoo.cfg with --zookeeper-config, even if it is the same file`,
  );
}
