import { type Command, Option } from 'commander';
import type { CommandContext } from '../command.ts';
import { durationOption } from '../durations.ts';
import { InvocationError } from '../exit-code.ts';
import { findMachine } from '../migration/debian/machine.ts';
import { type MoveOptions, moveFromDebian } from '../migration/debian/move.ts';

const HELP = `
Run it as root after the take-over, on one machine at a time. It checks everything first, copies
/etc/zookeeper/conf to /etc/quoll, stops the unit quoll-take-over once that is safe, moves the data
to /var/lib/quoll, and enables quoll.service. It never overwrites data, and leaves ZooKeeper's
package installed. After an interruption, run it again.

Examples:
  quoll move-from-debian --dry-run
  quoll move-from-debian

Exit codes: 0 quoll.service serves, 1 failed, 2 invalid arguments or configuration, 3 data directory
error, 4 not safe to stop.`;

export function registerMoveFromDebian(
  program: Command,
  { terminal, setExitCode }: CommandContext,
): void {
  const timeout = 'how long to wait until the server is safe to stop, and until it serves again';
  program
    .command('move-from-debian')
    .description("move a server from Debian's ZooKeeper to Quoll's directories and unit")
    .option('-n, --dry-run', 'check everything and print the steps, but change nothing')
    .addOption(durationOption('--timeout', timeout, { initial: 300_000 }))
    .addOption(new Option('--root <dir>', 'for tests: a prefix of all directories').hideHelp())
    .addHelpText('after', HELP)
    .action(async ({ root = '', ...options }: MoveOptions & { readonly root?: string }) => {
      if (process.platform !== 'linux' || (root === '' && process.getuid?.() !== 0))
        throw new InvocationError("run this command as root, on a machine with Debian's ZooKeeper");
      setExitCode(await moveFromDebian(await findMachine(root), options, terminal));
    });
}
