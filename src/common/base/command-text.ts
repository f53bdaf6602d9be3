/**
 * People paste the commands that Quoll prints, and strangers choose the names of znodes. So every
 * printed command with a variable part is built here.
 */

import { printable } from './printable.ts';
import { shellWord } from './shell-word.ts';

/** A list stands for several arguments, or for none. */
type Argument = string | number | readonly string[];

/**
 * Messages show a command between double quotes. These characters get a backslash instead of
 * single quotes, so that they neither end that text nor run if the quotes are pasted too. The
 * backslash itself is special between fish's single quotes.
 */
const ESCAPED = /["$`'!]|\\(?![\w ])/;
const PARTS = new RegExp(`(${ESCAPED.source})|((?:(?!${ESCAPED.source})[^])+)`, 'g');

/**
 * A template tag that makes a line for a POSIX shell, in which each value is one argument:
 * commandText`quoll rm ${path}`. The result has only printable characters.
 */
export function commandText(literals: TemplateStringsArray, ...values: Argument[]): string {
  return values.reduce<string>((line, value, at) => {
    const words = typeof value === 'object' ? value : [String(value)];
    const before = words.length === 0 ? line.trimEnd() : line;
    return before + words.map(quoted).join(' ') + literals[at + 1];
  }, literals[0] ?? '');
}

function quoted(word: string): string {
  if (word === '') return "''";
  return word.replace(PARTS, (part, escaped) =>
    escaped === undefined ? withVisibleControls(shellWord(part)) : `\\${part}`,
  );
}

/** A word with such a character is in single quotes, which this leaves for `$'\xNN'`. */
function withVisibleControls(word: string): string {
  const bytesOf = (char: string): string => encodeURIComponent(char).replaceAll('%', '\\x');
  return word.replace(/[^ -~]/g, (char) =>
    printable(char) === char ? char : `'$'${bytesOf(char)}''`,
  );
}
