import type { Command } from 'commander';
import { VERSION } from '../common/base/build.ts';
import { isUndecoded } from '../common/base/text-file.ts';
import type { CommandContext } from './command.ts';
import { registerEditing } from './commands/editing.ts';
import { listExitCodes } from './commands/exit-codes-help.ts';
import { groupCommands } from './commands/groups.ts';
import { COMMANDS } from './commands/index.ts';
import { registerLock } from './commands/lock.ts';
import { refuseOtherToolsCommand } from './commands/other-names.ts';
import { registerServe } from './commands/serve.ts';
import { registerReads, registerTraversals, registerWrites } from './commands/znodes.ts';
import { keepOwnership } from './data-files/ownership.ts';
import { addLocalServerOptions, useLocalServerOptions } from './defaults/config-option.ts';
import { InvocationError } from './exit-code.ts';
import { newProgram, runProgram } from './run-program.ts';
import { translateShellArguments } from './shell/start-options.ts';
import type { Stdio } from './stdio.ts';
import type { Terminal } from './terminal.ts';

const EXAMPLES = `
What was lost? Some znodes: undo. One disk: start its server empty, or else replace. A majority of
the disks: recover. All disks: restore. Old servers came back after a recover or restore: resolve.

Examples:
  quoll serve                        listen on 127.0.0.1:2181, with data in ./quoll-data
  quoll serve /etc/quoll/zoo.cfg     run with an existing ZooKeeper configuration
  quoll ensemble                     run three local servers to try failover
  quoll status --server zk1:2181     check an ensemble
  quoll shell                        browse and edit znodes with zkCli's commands
  quoll serve zoo.cfg --take-over    replace a stopped ZooKeeper, keeping its sessions
  quoll backup FILE --data-dir DIR   back up a running server

A duration takes a unit: 250ms, 90s, 5m, 2h, 7d. -n is --dry-run, and -y is --yes.
Connect with any ZooKeeper client, for example: zkCli.sh -server 127.0.0.1:2181
With --json, the last line on standard error after a failure is a JSON object with a code.
Exit codes: 0 success, 1 failed, 2 invalid arguments or configuration, 3 data directory error,
4 a negative answer, as from status or exists, 14 cannot bind the quorum port, 20 state diverged
from the majority. The help of each command lists its own.`;

/** The most frequent commands come first. */
const ZNODE_GROUPS = [
  registerReads,
  registerWrites,
  registerTraversals,
  registerEditing,
  registerLock,
];

/** Runs one command line; the result is the exit code. */
export function runCommandLine(
  args: readonly string[],
  target: Terminal,
  stdio: Stdio = process,
): Promise<number> {
  // Defining the other commands would take a tenth of an empty server's start.
  const commands = args[0] === 'serve' ? [registerServe] : COMMANDS;
  return runProgram(
    target,
    args,
    (terminal, setExitCode) => createProgram({ terminal, stdio, setExitCode }, commands),
    (program, terminal) => {
      refuseUndecoded(args);
      const words = translateShellArguments(program, args);
      refuseOtherToolsCommand(program, words);
      refuseFalseSuccess(program, words);
      return parseKeepingOwnership(program, words, terminal);
    },
  );
}

function parseKeepingOwnership(
  program: Command,
  words: readonly string[],
  terminal: Terminal,
): Promise<unknown> {
  let restoreOwners = (): void => {};
  // A command's own hooks run in order, so this one sees the directories from `--config`.
  for (const command of program.commands) {
    command.hook('preAction', async () => {
      restoreOwners = await keepOwnership(command, terminal);
    });
  }
  return program.parseAsync(words, { from: 'user' }).finally(() => restoreOwners());
}

/** Like `runCommandLine`, for a line that `isZnodeCommandLine` accepts. */
export function runZnodeCommandLine(
  args: readonly string[],
  target: Terminal,
  stdio: Stdio = process,
): Promise<number> {
  // Defining all of them would add a tenth to the time of `quoll get`.
  const registerUntilFound = (program: Command, context: CommandContext): void => {
    for (const register of ZNODE_GROUPS) {
      register(program, context);
      if (program.commands.some((command) => command.name() === args[0])) return;
    }
  };
  return runProgram(
    target,
    args,
    (terminal, setExitCode) =>
      defineProgram({ terminal, stdio, setExitCode }, [registerUntilFound]),
    (program) => {
      refuseUndecoded(args);
      refuseFalseSuccess(program, args);
      return program.parseAsync(args, { from: 'user' });
    },
  );
}

/** Node.js has replaced each byte that is not UTF-8, so different arguments would be the same. */
function refuseUndecoded(args: readonly string[]): void {
  const at = args.findIndex(isUndecoded);
  if (at < 0) return;
  // The message does not quote the argument, which may be a password.
  throw new InvocationError(
    `argument ${at + 1} is not UTF-8, or has the replacement character U+FFFD; set the terminal or save the script as UTF-8. To store other bytes, pass them with --file or on standard input. A password can come from --auth-file`,
  );
}

/**
 * Commander takes `--version` and `-h` anywhere, prints a text and exits with 0. A script that
 * passes `--version 3` or `-h HOST` to a write would take that for success.
 */
function refuseFalseSuccess(program: Command, words: readonly string[]): void {
  const [name = ''] = words;
  // Start scripts add their own arguments to those of `serve`.
  if (name === 'serve' || name === '--help' || words.length < 3) return;
  // The command then reports `--version` as an unknown option.
  program.enablePositionalOptions();
  const options = words.includes('--') ? words.slice(0, words.indexOf('--')) : words;
  // After a leading option, commander never reaches the command.
  if (name.startsWith('-') && options.slice(1).some((word) => /^(-V|--version)$/.test(word)))
    throw new InvocationError('put the command before its options');
  if (options.some((word, at) => options[at - 1] === '-h' && !word.startsWith('-'))) {
    throw new InvocationError('-h shows the help and takes no value; name a server with --server');
  }
}

export function createProgram(
  context: CommandContext,
  commands: typeof COMMANDS = COMMANDS,
): Command {
  const program = defineProgram(context, commands);
  useLocalServerOptions(program);
  return program;
}

/** Nothing that it calls may need the server's configuration, which the znode bundle leaves out. */
function defineProgram(context: CommandContext, commands: typeof COMMANDS): Command {
  const { terminal } = context;
  const program = newProgram(terminal)
    .description('The ZooKeeper you do not have to operate: one process, every ZooKeeper client.')
    .version(VERSION, '-V, --version', 'print the version')
    .helpCommand('help [command]', 'show help for a command')
    .addHelpText('after', EXAMPLES)
    .showHelpAfterError("(see 'quoll --help')");
  for (const register of commands) register(program, context);
  addLocalServerOptions(program);
  groupCommands(program);
  listExitCodes(program);
  return program;
}
