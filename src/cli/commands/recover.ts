import { type Command, Option } from 'commander';
import { KEEP_CHOICES } from '../../server/cluster/lineage/sides.ts';
import type { CommandContext } from '../command.ts';
import { AUTHORIZATION, addTargetOptions, clientOf } from '../connection/operator-options.ts';
import type { TargetArguments } from '../connection/target.ts';
import { reportingUnfinished } from '../data-files/unfinished-target.ts';
import { InvocationError } from '../exit-code.ts';
import { adviseOnStopped, type RecoverArguments, recoverQuorum } from '../recovery/recover.ts';
import { type RescueArguments, runRescue } from '../recovery/rescue.ts';
import { type ResolveArguments, resolveConflict } from '../recovery/resolve.ts';
import { TypedCommand } from '../znodes/typed-command.ts';

const RECOVER_HELP = `
Use this when a majority of the voters has permanently lost its data. Run it against a surviving
server, which keeps running. It compares the reachable servers, says which writes may be lost, and
asks for confirmation. The server then sets its data aside and starts a new ensemble from it, which
the other survivors and the empty servers join.

It refuses if a quorum is alive, or if another survivor has a more complete log. If the logs
conflict, it shows each side and needs --keep this on a server of the side that you want. If the
archive has later writes, it prints how to restore them, and recovers only with --accept-loss.
It does the same if a connected dynamic observer has later writes.

With a directory, it turns a stopped server's data into that of a single server, in --into. If
several survive, use the one with the highest reported position (configuration, ballot, slot). The
source is preserved, but must be writable. Exit code 3 means that it is corrupt or empty, or that
the target is not empty. The archive is compared only with --config.

Examples:
  quoll recover --config /etc/quoll/zoo.cfg --dry-run
  kubectl exec -it quoll-0 -- quoll recover --data-dir /data
  QUOLL_AUTH=digest:super:<password> quoll recover --server zk1:2181 --yes
  quoll recover /backup/zk2 --into /var/lib/quoll
${AUTHORIZATION}`;

const RESOLVE_HELP = `
After a recovery or a restore, servers of the old ensemble may come back with writes that the new
one lacks, or may never have stopped. Two servers may also have been recovered separately. This
command shows both sides, and refuses to keep one without a reachable quorum. The servers shown for
the other side set their data aside, where "quoll log" and "quoll restore" can read it. Before it
asks, the command says which side has client writes since the split, whether those servers can join
the kept ensemble, and which server lines they need for that.

It acts once and stores no choice: if another old server returns later, run it again. Unless the
server lines of both ensembles have an address in common, run it on a server of the ensemble that
you give up. If a stale DNS record has connected the two, correct the record instead.

Examples:
  quoll resolve --keep new --data-dir /var/lib/quoll      the recovery was right
  quoll resolve --keep old --data-dir /var/lib/quoll      the recovery was a mistake
  quoll resolve --keep this --data-dir /var/lib/quoll     the ensemble of this server
  quoll resolve --keep other --data-dir /var/lib/quoll    give up the ensemble of this server
${AUTHORIZATION}`;

type Arguments = RecoverArguments & TargetArguments & Partial<RescueArguments>;

export function registerRecover(program: Command, { terminal, stdio }: CommandContext): void {
  const keep = new Option('--keep <side>', "of conflicting logs, keep this server's");
  const command = program
    .command('recover')
    .description('recover from permanent quorum loss, on a running or a stopped survivor')
    .argument('[dir]', 'the dataDir of a stopped server, or a copy of it')
    .option('--into <dir>', 'with [dir]: the dataDir of the new server; must be empty or absent')
    .option('--data-log-dir <dir>', 'with [dir]: the dataLogDir, when the log is kept elsewhere')
    .addOption(keep.choices(['this']))
    .option(
      '--accept-loss',
      'recover although the archive or a dynamic observer may have later writes, or [dir] has a corrupt log',
    )
    .option('-n, --dry-run', 'only compare the servers and say what may be lost')
    .option('--json', 'print the result as JSON');
  addTargetOptions(command.option('-y, --yes', 'do not ask for confirmation'));
  const typed = new TypedCommand(command, false);
  command
    .addHelpText('after', RECOVER_HELP)
    .action(async (dir: string | undefined, options: Arguments) => {
      const { into, dataLogDir, dryRun, keep, dataDir, server } = options;
      if ((dir ?? into ?? dataLogDir) === undefined) {
        const client = await clientOf(options).catch(adviseOnStopped);
        return recoverQuorum(options, client, terminal, (stdio ?? process).stdin);
      }
      if ((dryRun ?? keep ?? dataDir ?? server) !== undefined)
        throw new InvocationError(
          '--dry-run, --keep, --data-dir and --server apply only to a running server; for a stopped one, run "quoll recover DIR --into NEW"',
        );
      if (dir === undefined || into === undefined)
        throw new InvocationError(
          'a stopped server needs both its directory and --into; for a running one, use --data-dir',
        );
      await reportingUnfinished({ into, rerun: typed.text() }, terminal, () =>
        runRescue(dir, { ...options, into }, terminal),
      );
    });
}

export function registerResolve(program: Command, { terminal, stdio }: CommandContext): void {
  const keep = new Option('--keep <side>', 'the ensemble that goes on serving');
  const command = program
    .command('resolve')
    .description('choose between an ensemble and its recovered or restored successor')
    .addOption(keep.choices(KEEP_CHOICES).makeOptionMandatory());
  addTargetOptions(command.option('-y, --yes', 'do not ask for confirmation'))
    .addHelpText('after', RESOLVE_HELP)
    .action(async (options: ResolveArguments & TargetArguments) => {
      await resolveConflict(options, await clientOf(options), terminal, (stdio ?? process).stdin);
    });
}
