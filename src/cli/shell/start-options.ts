import type { Command } from 'commander';

const ZKCLI_OPTIONS = new Map([
  ['-server', '--server'],
  ['-timeout', '--timeout'],
  ['-client-configuration', '--client-configuration'],
  ['-waitforconnection', '--wait'],
]);

/**
 * Rewrites a `quoll shell` command line for commander, which has no long options with one dash,
 * and would parse the options of a trailing shell command as its own.
 */
export function translateShellArguments(program: Command, args: readonly string[]): string[] {
  const result = [...args];
  if (args[0] !== 'shell') return result;
  const options = program.commands.find((command) => command.name() === 'shell')?.options ?? [];
  for (let i = 1; i < result.length && result[i] !== '--'; i++) {
    const word = result[i] ?? '';
    if (!word.startsWith('-')) return result.toSpliced(i, 0, '--');
    const flag = ZKCLI_OPTIONS.get(word) ?? word;
    result[i] = flag;
    if (options.some(({ long, required }) => long === flag && required)) i++;
  }
  return result;
}
