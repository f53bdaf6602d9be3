import type { Command } from 'commander';

export const USUAL_EXIT_CODES = 'Exit codes: 0 success, 1 failed, 2 invalid arguments.';

/** The help of a command that lists no exit codes gets those of its parent, or the usual ones. */
export function listExitCodes(program: Command): void {
  program.addHelpText('afterAll', ({ command }) => {
    if (exitCodesOf(command) !== undefined) return '';
    const { parent } = command;
    const inherited = parent === null || parent === program ? undefined : exitCodesOf(parent);
    return `\n${inherited ?? USUAL_EXIT_CODES}`;
  });
}

/** Commander keeps the text of `addHelpText` only as a listener. */
function exitCodesOf(command: Command): string | undefined {
  let text = '';
  const write = (more: string): void => {
    text += more;
  };
  (command as Command & NodeJS.EventEmitter).emit('afterHelp', { command, error: false, write });
  return /^(?:Exit codes:|The exit code).*(?:\n.+)*/m.exec(text)?.[0];
}
