import { type Command, Option } from 'commander';
import { readFile } from '../../io/node/machine.ts';
import type { AdminTarget } from '../admin-target.ts';
import type { CommandContext } from '../command.ts';
import { loadConnection } from '../connection/load.ts';
import { addConnectionOptions, type ConnectionArguments } from '../connection/options.ts';
import { OperatorClient } from '../operator.ts';
import { type RecoverArguments, recoverQuorum } from '../recover.ts';
import { type ResolveArguments, resolveConflict } from '../resolve.ts';

const AUTHORIZATION = `
Locally, read access to the server's data directory authorizes the command. Remotely, it requires
the super user, by digest or by certificate. SASL needs a session, so it cannot be used.
Exit codes: 0 done, 1 refused, cancelled or failed, 2 invalid arguments.`;

const RECOVER_HELP = `
Use this when a majority of the voters has permanently lost its data. Run it against a surviving
server, which keeps running. It compares the reachable servers, says which writes may be lost, and
asks for confirmation. The server then sets its data aside and starts a new ensemble from it, which
the other survivors and the empty servers join.

It refuses if a quorum is alive, or if another survivor has a more complete log.

Examples:
  quoll recover --data-dir /var/lib/quoll --dry-run
  kubectl exec -it quoll-0 -- quoll recover --data-dir /data
  QUOLL_AUTH=digest:super:<password> quoll recover --server zk1:2181 --yes
${AUTHORIZATION}`;

const RESOLVE_HELP = `
After a rescue, a recovery or a restore, servers of the old ensemble may come back with writes that
the new one lacks, or may never have stopped. The new ensemble then refuses clients until you
choose. Run this against a server that the new one lists. The servers that you do not
keep set their data aside, where "quoll log" and "quoll restore" can read it, and join the other.

Examples:
  quoll resolve --keep new --data-dir /var/lib/quoll      the rescue was right
  quoll resolve --keep old --data-dir /var/lib/quoll      the rescue was a mistake
${AUTHORIZATION}`;

type Target = AdminTarget & ConnectionArguments;

export function registerRecover(program: Command, { terminal, stdio }: CommandContext): void {
  const command = program
    .command('recover')
    .description('recover from permanent quorum loss on a running survivor')
    .option('--dry-run', 'only compare the servers and say what may be lost');
  addTargetOptions(command)
    .addHelpText('after', RECOVER_HELP)
    .action(async (options: RecoverArguments & Target) => {
      await recoverQuorum(options, await clientOf(options), terminal, (stdio ?? process).stdin);
    });
}

export function registerResolve(program: Command, { terminal, stdio }: CommandContext): void {
  const keep = new Option('--keep <side>', 'the ensemble that goes on serving');
  const command = program
    .command('resolve')
    .description('choose between an ensemble and its rescued or restored successor')
    .addOption(keep.choices(['old', 'new']).makeOptionMandatory());
  addTargetOptions(command)
    .addHelpText('after', RESOLVE_HELP)
    .action(async (options: ResolveArguments & Target) => {
      await resolveConflict(options, await clientOf(options), terminal, (stdio ?? process).stdin);
    });
}

function addTargetOptions(command: Command): Command {
  command
    .option('--yes', 'do not ask for confirmation')
    .option('--data-dir <dir>', 'the dataDir of a server that runs on this machine')
    .option(
      '--server <host:port>',
      'its client address (default: that of --data-dir, or the first in QUOLL_SERVER)',
    );
  return addConnectionOptions(command);
}

async function clientOf(options: Target): Promise<OperatorClient> {
  return new OperatorClient(options, { ...(await loadConnection(options)), readFile });
}
