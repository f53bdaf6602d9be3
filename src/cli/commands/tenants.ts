import { type Command, InvalidArgumentError } from 'commander';
import { digestId } from '../../common/subtree/digest.ts';
import { hasCode } from '../../common/subtree/errors.ts';
import type { CommandContext } from '../command.ts';
import { addTargetOptions } from '../connection/operator-options.ts';
import { InvocationError } from '../exit-code.ts';
import {
  apply,
  check,
  off,
  rollback,
  type Streams,
  show,
  suggest,
  type TenantsArguments,
} from '../tenants/actions.ts';
import { readPassword } from '../tenants/password.ts';
import { digestOption } from '../znodes/acl.ts';
import { TypedCommand } from '../znodes/typed-command.ts';

const HELP = `
A policy assigns clients to tenants by identity or address, and gives each path inherited access,
protection from deletion, and limits. The file is JSON or YAML:

  tenants:
    - { name: kafka, members: ["sasl:kafka", "ip:10.1.0.0/16"] }
  paths:
    /kafka: { access: { kafka: cdrwa }, bytes: 256MiB }

Locally, read access to the server's data directory authorizes the command. Remotely, it requires
the super user.
Exit codes: 0 done, 1 failed, or check found something, 2 invalid arguments or file.`;

const FILE = 'the policy as JSON or YAML, or - for standard input';
const IF_VERSION = [
  '--if-version <version>',
  'fail if the policy has another version; 0 for none',
] as const;
const YES = ['-y, --yes', 'do not ask before cutting off clients or opening paths'] as const;

export function registerTenants(program: Command, context: CommandContext): void {
  const { terminal, setExitCode } = context;
  const streams = (): Streams => ({ terminal, stdin: (context.stdio ?? process).stdin });
  const tenants = program
    .command('tenants')
    .description('isolate and limit the applications that share an ensemble')
    .addHelpText('after', HELP);
  const add = (name: string, description: string): Command =>
    addTargetOptions(tenants.command(name).description(description));
  add('show', 'print the policy, its usage, and the clients that it refuses or delays')
    .option('--json', 'print it as a file for apply')
    .option('--previous', 'print the policy that rollback would restore, as a file for apply')
    .action((args: TenantsArguments) => show(args, streams()));
  add(
    'suggest',
    'print a draft policy from recent use; it is secret, because it has password hashes',
  ).action((args: TenantsArguments) => suggest(args, streams()));
  add('check', 'list what a policy changes, the clients that it would cut off, and exceeded limits')
    .argument('<file>', FILE)
    .option('--offline', 'only validate the file')
    .option('--json', 'print the result as JSON')
    .action(async (file: string, args: TenantsArguments) =>
      setExitCode(await check(file, args, streams())),
    );
  const applying = add(
    'apply',
    'check a policy, replace the current one, and create missing ancestors',
  )
    .argument('<file>', FILE)
    .option(...YES)
    .option(...IF_VERSION, parseVersion);
  const typed = new TypedCommand(applying, false);
  applying.action((file: string, args: TenantsArguments) => apply(file, args, streams(), typed));
  add('rollback', 'go back to the previous policy, with the checks of apply')
    .option(...YES)
    .option(...IF_VERSION, parseVersion)
    .action((args: TenantsArguments) => rollback(args, streams()));
  add('off', 'remove the policy')
    .option(...IF_VERSION, parseVersion)
    .action((args: TenantsArguments) => off(args, streams()));
  tenants
    .command('digest')
    .description('print the member for a digest user, whose password is typed or on standard input')
    .argument('<user>')
    .addOption(digestOption())
    .action(async (user: string, { digestAlg = 'SHA1' }: { digestAlg?: string }) => {
      if (!/^[^:\p{Cc}]+$/u.test(user)) throw new InvocationError('pass only the user name');
      const password = await readPassword(terminal, streams().stdin);
      terminal.out(`${digestMember(user, password, digestAlg)}\n`);
    });
}

function parseVersion(text: string): number {
  if (/^(0x[\da-f]+|\d+)$/i.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidArgumentError('Expected the version that "quoll tenants show" prints.');
}

function digestMember(user: string, password: string, algorithm: string): string {
  if (password === '') throw new InvocationError('no password on standard input');
  try {
    return `digest:${digestId(user, password, algorithm)}`;
  } catch (error) {
    throw hasCode(error, 'invalidACL') ? new InvocationError(error.message) : error;
  }
}
