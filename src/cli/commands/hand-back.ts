import { type Command, InvalidArgumentError, Option } from 'commander';
import type { CommandContext } from '../command.ts';
import { addTargetOptions, clientOf } from '../connection/operator-options.ts';
import type { TargetArguments } from '../connection/target.ts';
import { type HandBackArguments, handBack } from '../migration/hand-back.ts';

const HELP = `
Run this against any member while the ensemble serves. It checks every member, and asks for
confirmation. Each member then stops, and exports its own data. When all have the same, each
installs its export, lifts ZooKeeper's fence and exits with 0. Disable Quoll then, and start
ZooKeeper. If the exports differ, or a member fails before all have agreed, Quoll serves again.

The members go on if you interrupt the command. To see the result, run it with --finish.

Examples:
  quoll hand-back --config /etc/zookeeper/conf/zoo.cfg --dry-run
  quoll hand-back --config /etc/zookeeper/conf/zoo.cfg --down 3

Locally, read access to the server's data directory authorizes the command. Remotely, it requires
the super user, by digest or by certificate.
Exit codes: 0 ready, handed back or cancelled as asked, 1 refused, abandoned or failed, 2 invalid
arguments, 4 not ready, or a server still needs "quoll install-export" before ZooKeeper starts.`;

export function registerHandBack(program: Command, context: CommandContext): void {
  const { terminal, stdio, setExitCode } = context;
  const ofNewRun = ['dryRun', 'down', 'dropPolicy'];
  const finish = new Option('--finish', 'after an interruption: wait for the result, and print it');
  const cancel = new Option(
    '--cancel',
    'after an interruption: serve again, unless it is too late',
  );
  const command = program
    .command('hand-back')
    .description("stop the ensemble, and give each member's data back to ZooKeeper")
    .option('-n, --dry-run', 'only ask every member whether it could hand back now')
    .option('--down <ids>', 'members that are down and take no part, such as 3 or 4,5', parseIds)
    .option('--drop-policy', 'hand back although ZooKeeper will not enforce the tenant policy')
    .addOption(finish.conflicts(ofNewRun))
    .addOption(cancel.conflicts([...ofNewRun, 'finish']))
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--json', 'print the result as JSON');
  addTargetOptions(command)
    .addHelpText('after', HELP)
    .action(async (options: HandBackArguments & TargetArguments) => {
      const client = await clientOf(options);
      setExitCode(await handBack(options, client, terminal, (stdio ?? process).stdin));
    });
}

function parseIds(text: string, earlier: readonly number[] = []): number[] {
  if (/^\d{1,10}(,\d{1,10})*$/.test(text)) return [...earlier, ...text.split(',').map(Number)];
  throw new InvalidArgumentError('Expected server ids, such as 3 or 4,5.');
}
