import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { integerParser } from '../connection/servers.ts';
import { runLocked } from '../znodes/lock.ts';
import { znodeAction } from '../znodes/run.ts';

const HELP = `
The command gets QUOLL_FENCING_TOKEN and QUOLL_LOCK_PATH. If the lock is lost, its process group
gets SIGTERM, then SIGKILL. The lock is the Mutex recipe, which is Curator's InterProcessMutex.

Examples:
  quoll lock /locks/migrate -- ./migrate.sh --all
  quoll lock /locks/cron --timeout 0 -- sh -c 'report --token "$QUOLL_FENCING_TOKEN"'

Exit codes: that of the command, or 75 lock not acquired in time, 76 lock lost, 126 or 127 cannot
run the command, 1 another failure, 2 invalid arguments.`;

export function registerLock(program: Command, context: CommandContext): void {
  const command = program
    .command('lock <path> <command...>')
    .usage('[options] <path> -- <command...>')
    .description('run a command while holding a lock')
    .option(
      '--timeout <ms>',
      'wait at most this long for the lock; 0 does not wait',
      integerParser(0),
    )
    .option(
      '--kill-after <ms>',
      'time between SIGTERM and SIGKILL (default: 5% of the session timeout)',
      integerParser(0),
    )
    .addHelpText('after', HELP);
  if (context.session === undefined) {
    const help = 'how long the lock of a crashed holder lasts';
    command.option('--session-timeout <ms>', help, integerParser(1), 30_000);
  }
  znodeAction(command, context, runLocked);
}
