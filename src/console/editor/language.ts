export const LANGUAGES = ['Plain text', 'JSON', 'YAML', 'XML', 'Properties'] as const;
export type Language = (typeof LANGUAGES)[number];

const SAMPLE_CHARS = 4_096;

const BY_NAME: [RegExp, Language][] = [
  [/\.json$/i, 'JSON'],
  [/\.ya?ml$/i, 'YAML'],
  [/\.xml$/i, 'XML'],
  [/\.(properties|cfg)$/i, 'Properties'],
];
/** For the first line that is not blank or a `#` comment. */
const BY_CONTENT: [RegExp, Language][] = [
  [/^\s*(\{\s*($|["}])|\[\s*($|["{[\]]|-?[\d.]+\s*(,|$|\]\s*$)))/, 'JSON'],
  [/^\s*<[?!a-z]/i, 'XML'],
  [/^(---|- |[\w.-]+:(\s|$))/, 'YAML'],
  [/^\s*[\w.-]+\s*=(?!=*$)/, 'Properties'],
];

export function languageOfName(path: string): Language | undefined {
  return BY_NAME.find(([pattern]) => pattern.test(path))?.[1];
}

export function guessLanguage(path: string, text: string): Language {
  const lines = text.slice(0, SAMPLE_CHARS).split('\n');
  const first = lines.find((line) => /^\s*[^\s#]/.test(line)) ?? '';
  return (
    languageOfName(path) ?? BY_CONTENT.find(([pattern]) => pattern.test(first))?.[1] ?? 'Plain text'
  );
}
