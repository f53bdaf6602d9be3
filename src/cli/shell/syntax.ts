import { isDeepStrictEqual } from 'node:util';
import { printable } from '../../common/base/printable.ts';
import { shellWord } from '../../common/base/shell-word.ts';
import { CommandError } from '../exit-code.ts';

/** zkCli's quoting: a quote counts only at the start of a word, and there are no escapes. */
export function splitWords(line: string): string[] {
  return [...line.matchAll(/"([^"]*)"|'([^']*)'|[^ \t"'][^ \t]*/g)].map(
    ([word, double, single]) => double ?? single ?? word,
  );
}

/** The line that `splitWords` reads as these words. A placeholder stands for one that has none. */
export function joinWords(words: readonly string[]): string {
  const spell = (word: string): string | undefined =>
    [shellWord(word), `"${word}"`, word].find(
      (text) => printable(text) === text && isDeepStrictEqual(splitWords(text), [word]),
    );
  return words.map((word) => spell(word) ?? 'PATH').join(' ');
}

export interface ParsedWords {
  readonly operands: readonly string[];
  /** An option without a value maps to the empty string. */
  readonly options: ReadonlyMap<string, string>;
}

/** `spec` names the options, with a colon after each that takes a value: `s v:`. */
export function parseWords(words: readonly string[], spec: string): ParsedWords {
  const known = spec.split(' ');
  const operands: string[] = [];
  const options = new Map<string, string>();
  let at = 0;
  for (let word = words[at++]; word !== undefined && word !== '--'; word = words[at++]) {
    if (!/^-\D/.test(word)) {
      operands.push(word);
      continue;
    }
    for (let text = word.slice(1); text !== ''; ) {
      const option = known.find((one) => one !== '' && text.startsWith(one.replace(':', '')));
      if (option === undefined) throw new CommandError(`Unrecognized option: ${word}`);
      const name = option.replace(':', '');
      text = text.slice(name.length);
      if (name === option) {
        options.set(name, '');
        continue;
      }
      const value = text === '' ? words[at++] : text.replace(/^=/, '');
      if (value === undefined) throw new CommandError(`Missing argument for option: ${name}`);
      options.set(name, options.has(name) ? `${options.get(name)},${value}` : value);
      break;
    }
  }
  return { operands: [...operands, ...words.slice(at)], options };
}

export function parseInteger(text: string, problem: string): number {
  if (/^[+-]?\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new CommandError(problem);
}
