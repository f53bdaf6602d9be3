import { Command, CommanderError } from 'commander';
import { withoutPasswords } from '../subtree/digest.ts';
import { ExitCode, explain } from './exit-code.ts';
import { printFailure, type Terminal } from './terminal.ts';

/** A program without commands that writes to `terminal`, and throws instead of exiting. */
export function newProgram(terminal: Terminal): Command {
  return new Command('quoll')
    .exitOverride()
    .showSuggestionAfterError()
    .configureOutput({
      writeOut: (text) => terminal.out(text),
      writeErr: (text) => terminal.err(text),
      outputError: (text, write) => write(withoutPasswords(text)),
      getOutHasColors: () => terminal.outColours,
      getErrHasColors: () => terminal.errColours,
    });
}

/** Prints the error that ends `run`, if any, and resolves to the exit code. */
export async function runProgram(
  terminal: Terminal,
  run: (setExitCode: (code: number) => void) => Promise<unknown>,
): Promise<number> {
  let code: number = ExitCode.ok;
  try {
    await run((result) => {
      code = result;
    });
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
