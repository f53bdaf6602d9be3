export interface Typed {
  /** Without quotes and escapes. The last one is at the cursor, and may be empty. */
  readonly words: readonly string[];
  /** The quote that is open at the cursor, if any. */
  readonly quote: string;
}

/** Splits the start of a command line as a POSIX shell does, and expands nothing. */
export function splitTyped(line: string): Typed {
  const words: string[] = [];
  let word: string | null = null;
  let quote = '';
  for (let at = 0; at < line.length; at++) {
    const char = line.charAt(at);
    if (quote === '' && /\s/.test(char)) {
      if (word !== null) words.push(word);
      word = null;
      continue;
    }
    word ??= '';
    if (char === '\\' && quote !== "'") word += line.charAt(++at);
    else if (char === quote) quote = '';
    else if (quote === '' && (char === '"' || char === "'")) quote = char;
    else word += char;
  }
  return { words: [...words, word ?? ''], quote };
}
