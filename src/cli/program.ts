import { Command, CommanderError } from 'commander';
import type { CommandContext } from './command.ts';
import { COMMANDS } from './commands/index.ts';
import { ExitCode, explain } from './exit-code.ts';
import { translateShellArguments } from './shell/start-options.ts';
import type { Stdio } from './stdio.ts';
import { printFailure, type Terminal } from './terminal.ts';
import { VERSION } from './version.ts';

const EXAMPLES = `
Examples:
  quoll serve                        listen on 127.0.0.1:2181, with data in ./quoll-data
  quoll serve /etc/quoll/zoo.cfg     run with an existing ZooKeeper configuration
  quoll ensemble                     run three local servers to try failover
  quoll config /etc/quoll/zoo.cfg    show effective values and their sources
  quoll shell                        browse and edit znodes with zkCli's commands
  quoll members                      list members and their status
  quoll check /var/lib/quoll         check a stopped server's data for corruption
  quoll serve zoo.cfg --take-over    replace a stopped ZooKeeper, keeping its sessions
  quoll backup FILE --data-dir DIR   back up a running server
  quoll rescue DIR --into NEW        recover from permanent quorum loss

Connect with any ZooKeeper client, for example: zkCli.sh -server 127.0.0.1:2181
Exit codes: 0 success, 1 unexpected error, 2 invalid arguments or configuration, 3 data directory
error, 14 cannot bind the quorum port, 20 state diverged from the majority.`;

/** Runs one command line; the result is the exit code. */
export async function runCommandLine(
  args: readonly string[],
  terminal: Terminal,
  stdio: Stdio = process,
): Promise<number> {
  let code: number = ExitCode.ok;
  const program = createProgram({
    terminal,
    stdio,
    setExitCode: (result) => {
      code = result;
    },
  });
  try {
    await program.parseAsync(translateShellArguments(program, args), { from: 'user' });
    return code;
  } catch (error) {
    // Commander has printed its own errors, and throws for --help and --version too.
    if (error instanceof CommanderError) {
      return error.exitCode === 0 ? ExitCode.ok : ExitCode.invocation;
    }
    const failure = explain(error);
    printFailure(terminal, failure.message);
    return failure.code;
  }
}

export function createProgram(context: CommandContext): Command {
  const { terminal } = context;
  const program = new Command('quoll')
    .description('The ZooKeeper you do not have to operate: one process, every ZooKeeper client.')
    .version(VERSION, '-V, --version', 'print the version')
    .helpCommand('help [command]', 'show help for a command')
    .addHelpText('after', EXAMPLES)
    .exitOverride()
    .showSuggestionAfterError()
    .showHelpAfterError("(see 'quoll --help')")
    .configureOutput({
      writeOut: (text) => terminal.out(text),
      writeErr: (text) => terminal.err(text),
      getOutHasColors: () => terminal.outColours,
      getErrHasColors: () => terminal.errColours,
    });
  for (const register of COMMANDS) register(program, context);
  return program;
}
