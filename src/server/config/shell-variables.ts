import { linesOf } from '../../common/base/text-file.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Marks the part of a value that only running the script would reveal. */
export const UNKNOWN = '\0';
/** Marks a part that a skipped statement may have changed. No variable's value has it. */
const DOUBTFUL = '\x01';

export interface ShellVariable {
  readonly value: string;
  /** The line of the last assignment. */
  readonly line: number;
}

/** A statement, or a part of one, whose effect only a shell would know. */
export interface SkippedText {
  readonly line: number;
  readonly kind: 'statement' | 'source' | 'expansion';
  /** Its words, each with the values of its variables. An assignment begins with `NAME=`. */
  readonly texts: readonly string[];
}

export interface ShellScript {
  readonly variables: ReadonlyMap<string, ShellVariable>;
  readonly skipped: readonly SkippedText[];
}

/** The variables that the scripts of one shell share. */
export interface ShellScope {
  readonly values: Map<string, string | undefined>;
  /** The names that a skipped statement assigns. */
  readonly doubtful: Set<string>;
}

interface Statement {
  readonly words: readonly string[];
  readonly line: number;
  readonly isConditional: boolean;
}

/** Repeating `A=$A$A` would otherwise exhaust memory. */
const VALUE_CHARS_MAX = 131_072;
const SUBSTITUTION = /\$\((?:[^()]|\([^()]*\))*\)|`[^`]*`|\$\{(?:[^{}]|\{[^{}]*\})*\}/.source;
const QUOTED = /'[^']*'|"(?:\\.|[^"\\])*"/.source;
const TOKEN = new RegExp(
  `\\\\\\n|#[^\\n]*|&&|\\|\\||[\\n;]|(?:${SUBSTITUTION}|${QUOTED}|\\\\.|[^\\s;&|])+`,
  'gs',
);
const IN_QUOTES = new RegExp(`${SUBSTITUTION}|\\$\\w+|\\\\[$\`"\\\\\\n]`, 'gs');
const OUTSIDE_QUOTES = new RegExp(`${SUBSTITUTION}|${QUOTED}|\\$\\w+|\\\\.|["']`, 'gs');
const ASSIGNMENT = /^([A-Za-z_]\w*)(\+?)=(.*)$/s;
const SUBSTITUTIONS = new RegExp(SUBSTITUTION, 'gs');
/** What may stand before the name of a command. */
const BEFORE_COMMAND =
  /^(if|elif|then|else|while|until|do|!|command|builtin|function|\w+=.*)$|[){]$/s;

/**
 * Evaluates the unconditional assignments of a shell script without executing anything, and adds
 * them to the scope.
 */
export function readShellVariables(text: string, scope: ShellScope): ShellScript {
  const variables = new Map<string, ShellVariable>();
  const skipped: SkippedText[] = [];
  for (const { words, line, isConditional } of statementsOf(text)) {
    const command = words[0] ?? '';
    const isDeclaration = /^(export|declare|readonly|unset)$/.test(command);
    const isPlain = (word: string): boolean =>
      ASSIGNMENT.test(word) || (isDeclaration && /^(-x|\w+)$/.test(word));
    if (isConditional || !words.every(isPlain)) {
      const kind = sourcesFile(words) ? 'source' : 'statement';
      skipped.push({ line, kind, texts: words.map((word) => withValues(word, scope)) });
      for (const [, name = ''] of words.join(' ').matchAll(/(?:^|[ ){])(\w+)[+:]?=/g))
        scope.doubtful.add(name);
      continue;
    }
    for (const word of words) {
      const [, name, append, raw = ''] =
        ASSIGNMENT.exec(command === 'unset' ? `${word}=` : word) ?? [];
      if (name === undefined) continue;
      const marked = expand(append === '+' ? `\${${name}}${raw}` : raw, OUTSIDE_QUOTES, scope);
      const texts = unevaluatedParts(raw, marked, scope);
      if (texts.length > 0)
        skipped.push({ line, kind: 'expansion', texts: [`${name}= ${texts.join(' ')}`] });
      const value = marked.replaceAll(DOUBTFUL, '');
      scope.values.set(name, value);
      if (value === marked) scope.doubtful.delete(name);
      else scope.doubtful.add(name);
      variables.set(name, { value, line });
    }
  }
  return { variables, skipped };
}

function sourcesFile(words: readonly string[]): boolean {
  const isSource = (word: string): boolean => /(^|\))\\?(source|\.)$/.test(word);
  const rest = words[0] === 'case' ? words.slice(3) : words;
  return isSource(rest.find((word) => !BEFORE_COMMAND.test(word)) ?? '');
}

function withValues(text: string, { values }: ShellScope): string {
  const names = new Set([...text.matchAll(/\$\{?(\w+)/g)].map(([, name = '']) => name));
  return [text, ...[...names].map((name) => values.get(name) ?? '')].join(' ');
}

/** The substitutions of an assignment that need a shell, and the words that depend on one. */
function unevaluatedParts(raw: string, value: string, scope: ShellScope): string[] {
  const substitutions = (raw.match(SUBSTITUTIONS) ?? [])
    .filter((part) => value.includes(UNKNOWN) && expandPart(part, scope).includes(UNKNOWN))
    .map((part) => withValues(part, scope));
  const words = value.split(/\s+/).filter((one) => one.includes(UNKNOWN) || one.includes(DOUBTFUL));
  return [...substitutions, ...words];
}

function* statementsOf(text: string): Iterable<Statement> {
  let words: string[] = [];
  let line = 1;
  let firstLine = 1;
  let depth = 0;
  let isChained = false;
  for (const [token] of `${linesOf(text).join('\n')}\n\n`.matchAll(TOKEN)) {
    if (/^(&&|\|\||[\n;])$/.test(token)) {
      if (words.length > 0) {
        depth += depthChange(words);
        yield { words, line: firstLine, isConditional: depth > 0 || isChained };
        isChained = token.length === 2;
      }
      words = [];
    } else if (!token.startsWith('#') && token !== '\\\n') {
      if (words.length === 0) firstLine = line;
      words.push(token);
    }
    line += token.split('\n').length - 1;
  }
}

function depthChange(words: readonly string[]): number {
  const keyword = words.find((word) => !/^(then|else|do)$/.test(word)) ?? '';
  if (/^(fi|done|esac|\})$/.test(keyword)) return -1;
  const opensGroup = words.some((word) => /(^|\))\{$/.test(word));
  return /^(if|for|while|until|case)$/.test(keyword) || opensGroup ? 1 : 0;
}

function expand(text: string, pattern: RegExp, scope: ShellScope): string {
  let length = 0;
  return text.replace(pattern, (part) => {
    const value = expandPart(part, scope);
    length += value.length;
    return length > VALUE_CHARS_MAX ? UNKNOWN : value;
  });
}

function expandPart(part: string, scope: ShellScope): string {
  // An unterminated quote.
  if (part.length === 1) return UNKNOWN;
  if (part.startsWith("'")) return part.slice(1, -1);
  if (part.startsWith('"')) return expand(part.slice(1, -1), IN_QUOTES, scope);
  if (part.startsWith('\\')) return part === '\\\n' ? '' : part.slice(1);
  const [, name, operator, fallback = ''] = /^\$\{?(\w+)(?:(:?[-=])(.*)\}|\}?)$/s.exec(part) ?? [];
  if (name === undefined) return UNKNOWN;
  const value = scope.values.get(name);
  const isMissing = value === undefined || (value === '' && operator?.startsWith(':') === true);
  const result = isMissing ? expand(fallback, OUTSIDE_QUOTES, scope) : value;
  // A list of options may gain some, and the skipped statement shows which.
  return scope.doubtful.has(name) && !result.includes('-D') ? result + DOUBTFUL : result;
}
