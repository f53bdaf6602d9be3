import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from './builds.mjs';

/** The code blocks in one language under a second-level heading of the manual. */
export function blocksOf(page, heading, language = 'sh') {
  const text = readFileSync(join(projectRoot, page), 'utf8');
  const section = text.split(/^## /m).find((part) => part.startsWith(`${heading}\n`));
  const blocks = [...section.matchAll(/^ *```(\w+)\n([\s\S]*?)^ *```$/gm)];
  return blocks.filter(([, name]) => name === language).map(([, , block]) => block);
}

/** The first inline code, or line of a shell block, on a page that matches `pattern`. */
export function commandOf(page, pattern) {
  const text = readFileSync(join(projectRoot, page), 'utf8');
  const command = [...text.matchAll(/```sh\n([\s\S]*?)```|`([^`\n]+)`/g)]
    .flatMap(([, block, inline]) => (block ?? inline).split('\n').map((line) => line.trim()))
    .find((line) => pattern.test(line));
  if (command === undefined) throw new Error(`${page} has no command that matches ${pattern}`);
  return command;
}
