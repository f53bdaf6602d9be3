/**
 * Runs a script. Each block has commands, a line `----`, and their output, which is replaced with
 * the current one. Blocks without that line are commentary.
 */
export function runBlocks(text: string, run: (commands: readonly string[]) => string[]): string {
  const blocks = text.trimEnd().split(/\n\n+/);
  return `${blocks.map((block) => runBlock(block, run)).join('\n\n')}\n`;
}

function runBlock(block: string, run: (commands: readonly string[]) => string[]): string {
  const lines = block.split('\n');
  const end = lines.indexOf('----');
  if (end < 0) return block;
  const commands = lines.slice(0, end);
  const told = run(commands);
  return [...commands, '----', ...(told.length === 0 ? ['ok'] : told)].join('\n');
}
