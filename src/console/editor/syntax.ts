// Validation and formatting. A formatter changes only layout: numbers, order and comments stay.
import { parseXml, XmlElement, XmlError, type XmlNode } from '@rgrove/parse-xml';
import { printParseErrorCode, visit } from 'jsonc-parser';
import { parseAllDocuments } from 'yaml';
import { indentJson } from '../data.ts';
import type { Language } from './language.ts';

export interface Problem {
  /** An index into the text. */
  at: number;
  message: string;
}

interface Syntax {
  /** The first problem. */
  check(text: string): Problem | null;
  /** Only called for valid text. */
  format(text: string): string;
}

const json: Syntax = {
  check: (text) => {
    let problem: Problem | null = null;
    const onError = (code: number, at: number): void => {
      const words = printParseErrorCode(code).replace(/\B[A-Z]/g, (c) => ` ${c.toLowerCase()}`);
      problem ??= { at, message: words };
    };
    // JSON.parse decides, but does not always report a position.
    if (indentJson(text) !== null) return null;
    visit(text, { onError }, { disallowComments: true });
    return problem ?? { at: 0, message: 'Invalid JSON' };
  },
  format: (text) =>
    indentJson(text)!
      .map((token) => token.text)
      .join(''),
};

/** The failsafe schema keeps scalars as written; the core schema would turn 010 into 10. */
const parseYaml = (text: string): ReturnType<typeof parseAllDocuments> =>
  parseAllDocuments(text, { schema: 'failsafe', customTags: ['null'], prettyErrors: false });

const yaml: Syntax = {
  check: (text) => {
    const [error] = parseYaml(text).flatMap(({ errors }) => errors);
    return error === undefined ? null : { at: error.pos[0], message: error.message };
  },
  format: (text) => {
    const options = { lineWidth: 0, flowCollectionPadding: false };
    // A text of comments alone has no document.
    const documents = parseYaml(text).map((one) => one.toString(options));
    return documents.join('') || text;
  },
};

function parseXmlText(text: string): XmlNode[] {
  return parseXml(text, {
    includeOffsets: true,
    preserveCdata: true,
    preserveComments: true,
    preserveDocumentType: true,
    preserveXmlDeclaration: true,
    // The parser does not read entity declarations.
    ignoreUndefinedEntities: text.includes('<!DOCTYPE'),
  }).children;
}

/** Elements that contain text are copied unchanged, because their white space may matter. */
function xmlLines(text: string, node: XmlNode, indent: string): string[] {
  const source = ({ start, end }: XmlNode): string => text.slice(start, end);
  const all = node instanceof XmlElement && !node.preserveWhitespace ? node.children : [];
  const children = all.filter((child) => /[^ \t\n]/.test(source(child)));
  if (children.length === 0 || children.some(({ type }) => type === 'text' || type === 'cdata'))
    return [indent + source(node)];
  return [
    indent + text.slice(node.start, all[0]!.start),
    ...children.flatMap((child) => xmlLines(text, child, `${indent}  `)),
    indent + text.slice(all.at(-1)!.end, node.end),
  ];
}

const xml: Syntax = {
  check: (text) => {
    try {
      parseXmlText(text);
      return null;
    } catch (error) {
      if (!(error instanceof XmlError)) throw error;
      // The parser counts code points.
      const at = [...text].slice(0, error.pos).join('').length;
      return { at, message: error.message.replace(/ \(line \d+, column \d+\).*/s, '') };
    }
  },
  format: (text) =>
    parseXmlText(text)
      .flatMap((node) => xmlLines(text, node, ''))
      .join('\n'),
};

/** A logical line of `java.util.Properties`: indent, then a comment or key, separator and value. */
const PROPERTY = new RegExp(
  String.raw`(?<![^\n])[ \t\f]*(?:([#!][^\n]*)|((?:[^\\=: \t\f\n]|\\\n[ \t\f]*|\\.)*)` +
    String.raw`([ \t\f]*[=:]?[ \t\f]*)((?:[^\\\n]|\\.?)*))`,
  'gs',
);

const properties: Syntax = {
  check: (text) => {
    for (const { 0: line, 1: comment, index } of text.matchAll(PROPERTY)) {
      if (comment !== undefined) continue;
      const bad = [...line.matchAll(/\\(?:u[\da-fA-F]{4}|.)/gs)].find((one) => one[0] === '\\u');
      if (bad)
        return {
          at: index + bad.index,
          message: '\\u needs four hex digits; write \\\\ for a backslash',
        };
    }
    return null;
  },
  format: (text) =>
    text.replace(PROPERTY, (line, comment, key, separator, value) => {
      // A separator may follow on the next line.
      if (value?.startsWith('\\\n')) return line;
      return comment ?? (separator === '' ? key + value : `${key}=${value}`);
    }),
};

const SYNTAXES: Partial<Record<Language, Syntax>> = {
  JSON: json,
  YAML: yaml,
  XML: xml,
  Properties: properties,
};

/** Empty data is valid in every language. */
export function findProblem(language: Language, text: string): Problem | null {
  try {
    return text.trim() === '' ? null : (SYNTAXES[language]?.check(text) ?? null);
  } catch (error) {
    // The parsers are recursive.
    if (error instanceof RangeError) return { at: 0, message: 'The text is nested too deeply' };
    throw error;
  }
}

/** The text must be valid. A final line break is kept. */
export function formatText(language: Language, text: string): string {
  const formatted = text.trim() === '' ? text : (SYNTAXES[language]?.format(text) ?? text);
  return text.endsWith('\n') && !formatted.endsWith('\n') ? `${formatted}\n` : formatted;
}
