import { type Command, Option } from 'commander';
import type { CommandContext } from '../command.ts';
import { addDestinationOptions } from '../connection/options.ts';
import { maxRequestOption } from '../connection/servers.ts';
import { durationOption } from '../durations.ts';
import { ExitCode } from '../exit-code.ts';
import { aclOption, digestOption, showOrChangeAcl } from '../znodes/acl.ts';
import { copy, load, move } from '../znodes/copy.ts';
import { diff } from '../znodes/diff.ts';
import { dump } from '../znodes/dump.ts';
import { edit } from '../znodes/edit.ts';
import { sessionsAction, znodeAction } from '../znodes/run.ts';
import { transact } from '../znodes/transaction.ts';
import { examples } from './znodes.ts';

const TWO_ENSEMBLES = `
A znode is /path on --server, or host:port/path on another ensemble. Credentials from variables go
only to the ensemble of --server, --config or QUOLL_SERVER. Those in options go to the znode without
a host, or else to the first. To log in to two ensembles, give the first its own with --auth or the
like, and the second with the prefix --to-, such as --to-auth or --to-tls-ca.`;

const COPIED = `
A copy keeps data, ACLs, versions, sequence counters, and the kind of containers and TTL znodes.
What the destination cannot keep is listed first; a lost counter or TTL needs --plain or --force.
If a source on ZooKeeper changes while it is read, the copy is written, and the exit code is 1.

--follow copies exactly, and then keeps the destination current, deletions included. On Ctrl-C or
SIGTERM it waits until the source has no ephemeral znodes, compares both sides, and exits with 0
only if they are equal. SIGHUP never finishes it: on a terminal it fails, and under nohup it
continues.
`;

const MOVED = `
Versions, times, kinds, sequence counters and quotas move too. A source znode is deleted only if it
still equals its copy.
`;

const TRANSACTION = `
The file has one operation per line. All of them are applied, or none.

  check PATH [VERSION]
  create [-s|-c] [-b|-f] PATH [DATA] [ACL]     -s sequential, -c container
  set [-v VERSION] [-b|-f] PATH DATA           -b DATA is base64, -f DATA names a file
  delete PATH [VERSION]

Put data with spaces in single or double quotes. A line that starts with # is a comment.
`;

const DIFF = `${TWO_ENSEMBLES}
Any other argument is a dump file. Write file:/tmp/app.json for an absolute file name.

Prints "- path" for a znode that only the left has, "+ path" for the right, and "~ path" if both
differ. Paths are relative to the two roots.

Examples:
  quoll diff /app zk-staging:2181/app
  quoll diff app.json /app

Exit codes: 0 no differences, 1 differences, 2 failed or invalid arguments.`;

export function registerEditing(program: Command, context: CommandContext): void {
  registerTransfers(program, context);
  registerDumps(program, context);
  registerChanges(program, context);
}

function dryRunOption(): Option {
  return new Option('-n, --dry-run', 'show what would change, and change nothing');
}

export function releaseOption(): Option {
  const help = 'only remove the guard that an interrupted run has left';
  return new Option('--release', help).conflicts('dryRun');
}

/** Adds the options that `cp`, `mv` and `load` share. */
function addWriteOptions(command: Command): Command {
  const overwrite = 'like --merge, and replace the data and ACL of znodes that differ';
  return command
    .option('--merge', 'add to an existing destination, but fail if a znode differs')
    .addOption(new Option('--overwrite', overwrite).conflicts('skipExisting'))
    .option('--no-acl', 'give new znodes the open ACL, and keep existing ACLs')
    .addOption(releaseOption())
    .addOption(dryRunOption())
    .addOption(maxRequestOption());
}

function addCopyOptions(command: Command): Command {
  return addWriteOptions(command)
    .addOption(new Option('--plain', 'keep only data and ACLs').conflicts('exact'))
    .option('--exact', 'give new znodes the times of their source')
    .option('--force', 'accept a lost sequence counter or TTL, and the writes that raise counters')
    .option('--skip-existing', 'like --merge, and keep the znodes that differ')
    .option(
      '--persist-ephemerals',
      'copy ephemeral znodes as persistent ones; by default they are skipped',
    );
}

function registerTransfers(program: Command, context: CommandContext): void {
  const cpCommand = addCopyOptions(program.command('cp <source> <destination>'))
    .description('copy a subtree, also between ensembles')
    .addOption(
      new Option('--follow', 'keep the copy current until a signal').conflicts([
        'merge',
        'plain',
        'skipExisting',
        'persistEphemerals',
      ]),
    )
    .option('--leave-ephemerals', 'with --follow, finish although the source has ephemeral znodes')
    .addOption(
      durationOption(
        '--finish-timeout',
        "with --follow, how long a finish waits for the source's ephemeral znodes to go (default: 1m)",
      ),
    )
    .option('-y, --yes', 'with --follow --overwrite, do not ask before deleting')
    .addOption(new Option('-r, --recursive').hideHelp())
    .addHelpText(
      'after',
      `${TWO_ENSEMBLES}\n${COPIED}${examples('quoll cp /app /app-backup', 'quoll cp old:2181/app new:2181/app --follow')}`,
    );
  sessionsAction(addDestinationOptions(cpCommand), context, copy);

  const mvCommand = addWriteOptions(program.command('mv <source> <destination>'))
    .description('move a subtree, also between ensembles')
    .option('--leave-ephemerals', 'leave ephemeral znodes and their ancestors, instead of failing')
    .option(
      '--force',
      'accept a lost sequence counter, TTL, quota or policy entry, and the writes that raise counters',
    )
    .addHelpText(
      'after',
      `${TWO_ENSEMBLES}\n${MOVED}${examples('quoll mv /app/old-name /app/new-name')}`,
    );
  sessionsAction(addDestinationOptions(mvCommand), context, move);
}

function registerDumps(program: Command, context: CommandContext): void {
  const withSelection = (name: string): Command =>
    program
      .command(name)
      .option('--no-acl', 'leave out ACLs')
      .option('--no-ephemerals', 'leave out ephemeral znodes');

  const dumpCommand = withSelection('dump <path> [file]')
    .description('write a subtree with its ACLs to a JSON file or standard output')
    .option('--plain', 'leave out counters, versions, times and kinds; for version control')
    .addOption(new Option('--exact', 'include them, which is the default').conflicts('plain'))
    .addHelpText(
      'after',
      `\nIf a source on ZooKeeper changes while it is read, the dump is written, and the exit code is 1.\n${examples('quoll dump /app app.json', 'quoll dump / | gzip > all.json.gz')}`,
    );
  sessionsAction(dumpCommand, context, dump);

  const loadCommand = addCopyOptions(program.command('load <file> [path]'))
    .description('create the znodes of a dump, at its original path or another')
    .addHelpText(
      'after',
      `\nThe file - is standard input. --merge is the default, so a load can be repeated.\nIt keeps what "quoll cp" keeps, unless the dump was made with --plain.\n${examples('quoll load app.json', 'quoll load app.json /app-test --overwrite')}`,
    );
  sessionsAction(loadCommand, context, load);

  const diffCommand = withSelection('diff <left> <right>')
    .description('compare subtrees of ensembles or dump files')
    .option('-q, --brief', 'print only the paths')
    .addHelpText('after', DIFF);
  sessionsAction(addDestinationOptions(diffCommand), context, diff, ExitCode.invocation);
}

function registerChanges(program: Command, context: CommandContext): void {
  const editCommand = program
    .command('edit <path>')
    .description('edit the data of a znode in $VISUAL or $EDITOR')
    .option('-c, --create', 'create the znode and its parents if they are missing')
    .addOption(dryRunOption())
    .addOption(maxRequestOption())
    .addHelpText(
      'after',
      `\nIf another client changes the znode meanwhile, nothing is saved and your text is kept in a file.\n${examples('quoll edit /app/config')}`,
    );
  znodeAction(editCommand, context, edit);

  const txnCommand = program
    .command('txn <file>')
    .description('apply the operations in a file, or - for standard input, as one transaction')
    .addOption(dryRunOption())
    .addOption(digestOption())
    .addOption(maxRequestOption())
    .addHelpText('after', TRANSACTION + examples('quoll txn release.txn --dry-run'));
  sessionsAction(txnCommand, context, transact);

  const aclCommand = program
    .command('acl <path>')
    .description('show or change the ACL of a znode or a subtree')
    .addOption(aclOption('--set', 'replace the ACL').conflicts(['add', 'remove']))
    .addOption(aclOption('--add', 'grant these permissions').conflicts('remove'))
    .addOption(aclOption('--remove', 'revoke these permissions'))
    .option('-r, --recursive', 'include its descendants')
    .option('-y, --yes', 'do not ask if no one would keep the admin permission')
    .addOption(dryRunOption())
    .addOption(digestOption())
    .addHelpText(
      'after',
      examples(
        'quoll acl -r /app --set digest:app:PASSWORD:cdrwa,world:anyone:r',
        'quoll acl -r /app --remove world:anyone:r --auth digest:app:PASSWORD',
      ),
    );
  znodeAction(aclCommand, context, showOrChangeAcl);
}
