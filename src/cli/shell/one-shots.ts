import { Readable } from 'node:stream';
import type { Client } from '../../client/client.ts';
import type { CommandContext } from '../command.ts';
import { registerBench } from '../commands/bench.ts';
import { registerEditing } from '../commands/editing.ts';
import { registerLock } from '../commands/lock.ts';
import { registerZnodes } from '../commands/znodes.ts';
import { newProgram, runProgram } from '../run-program.ts';
import type { Stdio } from '../stdio.ts';
import type { Terminal } from '../terminal.ts';

/** The one-shot commands that zkCli has no command of the same name for. */
export const ONE_SHOT_NAMES: readonly string[] =
  'acl bench cp diff du dump edit find load lock mv rm tree txn'.split(' ');

export function oneShotHelp(): string {
  return `Quoll adds set -c, which creates a missing znode, and these commands (see NAME --help):\n\t${ONE_SHOT_NAMES.join(' ')}`;
}

interface OneShotHost {
  readonly terminal: Terminal;
  readonly stdout: Stdio['stdout'];
  readonly session: Client;
}

/** Runs a one-shot command in the shell's session, and resolves to its exit code. */
export function runOneShot(
  words: readonly string[],
  { terminal: target, stdout, session }: OneShotHost,
  inherited: { readonly maxRequestBytes: number; readonly home: readonly string[] },
): Promise<number> {
  const stdin = new Readable({
    read() {
      this.destroy(new Error('the shell reads its commands from it; name a file'));
    },
  });
  return runProgram(target, words, (terminal, setExitCode) => {
    const context: CommandContext = { terminal, stdio: { stdin, stdout }, session, setExitCode };
    const program = newProgram(terminal);
    for (const register of [registerZnodes, registerEditing, registerLock, registerBench]) {
      register(program, context);
    }
    for (const command of program.commands) {
      for (const [name, value] of Object.entries(inherited))
        command.setOptionValueWithSource(name, value, 'default');
    }
    return program;
  });
}
