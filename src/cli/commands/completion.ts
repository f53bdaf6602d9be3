import { Argument, type Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { candidatesFor } from '../completion/candidates.ts';
import { formatCandidates, SCRIPTS, type ShellName } from '../completion/shells.ts';

const HELP = `
Completes commands, options and znode paths. Add one line to your shell's startup file:

  ~/.bashrc                     source <(quoll completion bash)
  ~/.zshrc, after compinit      source <(quoll completion zsh)
  ~/.config/fish/config.fish    quoll completion fish | source`;

export function registerCompletion(program: Command, { terminal }: CommandContext): void {
  program
    .command('completion')
    .description('print a completion script for bash, zsh or fish')
    .addArgument(new Argument('<shell>').choices(Object.keys(SCRIPTS)))
    .argument('[line]', 'for the script: print the candidates for the end of this command line')
    .argument('[word]', 'for the script: the text that bash replaces')
    .addHelpText('after', HELP)
    .action(async (shell: ShellName, line?: string, word = '') => {
      if (line === undefined) return terminal.out(SCRIPTS[shell]);
      terminal.out(formatCandidates(shell, await candidatesFor(program, line), word));
    });
}
