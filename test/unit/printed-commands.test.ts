import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseAst } from 'rolldown/parseAst';
import { expect, it } from 'vitest';
import { withSlashes } from '../../src/common/base/platform.test-helper.ts';

const SRC = fileURLToPath(new URL('../../src/', import.meta.url));
const PROGRAMS =
  'zkCli.sh zkServer.sh chgrp chmod chown cp curl docker echo helm install kill kubectl ln mkdir mv openssl rm rsync setfacl sudo systemctl tar touch';
/** Stands for a value that is put into a text. */
const VALUE = '§';
const START = [
  `(?<!/|user |directory )\\bquoll [a-z4${VALUE}]`,
  `(?:^|["\`:] *|run |  )(?:${PROGRAMS.replaceAll(' ', '|')}) `,
].join('|');
/** A command up to a value, or an option with one. Quotes and punctuation end a command. */
const UNQUOTED = new RegExp(
  `(?=${START})["\`:]?(?:(?![,.:] )[^"\`;()\\n])*?${VALUE}|(?:^|\\b(?:add|pass|use|with)) --[a-z-]+ ${VALUE}`,
);

/** Values that are numbers, and so need no quotes. */
const NUMBERS = /^(id|serverId|uid|gid|zxidText)$/;
/** These have texts that only look like printed commands. */
const NO_COMMANDS = [
  'cli/defaults/suggested-command-rewriter.ts: quoll §',
  'cli/process-title.ts: quoll §',
  'common/io/node/crypto/gssapi.ts: quoll §',
  'console/tabs.ts: quoll §',
];

function markOf(node): string {
  return NUMBERS.test((node.callee ?? node.property ?? node).name ?? '') ? '0' : VALUE;
}

/** The text of a literal, a sum of literals or an element. Null for any other expression. */
function textOf(node): string | null {
  if (node.type === 'Literal' || node.type === 'JSXText') return String(node.value);
  if (node.type === 'TemplateLiteral')
    return String.raw(
      { raw: node.quasis.map((one) => one.value.cooked) },
      ...node.expressions.map(markOf),
    );
  const isSum = node.type === 'BinaryExpression' && node.operator === '+';
  const parts = isSum ? [node.left, node.right] : node.type === 'JSXElement' ? node.children : null;
  return parts?.map((part) => textOf(part) ?? markOf(part)).join('') ?? null;
}

function unquotedIn(node, found = new Set<string>()): Set<string> {
  if (typeof node !== 'object' || node === null) return found;
  if (node.type === 'TaggedTemplateExpression' && node.tag.name === 'commandText') return found;
  const match = UNQUOTED.exec(textOf(node) ?? '');
  if (match !== null) found.add(match[0].trim());
  for (const child of Object.values(node)) unquotedIn(child, found);
  return found;
}

function unquotedCommands(source: string, lang: 'ts' | 'tsx' = 'tsx'): string[] {
  return [...unquotedIn(parseAst(source, { lang }))];
}

it.each([
  '`run "quoll rm $PATH"`',
  '`run "chown -R quoll $PATH"`',
  '`pass --from $PATH`',
  "'quoll rm ' + path",
  '<code>quoll rm {path}</code>',
])('finds the value in %s', (source) => {
  expect(unquotedCommands(source.replace('PATH', '{path}'))).toHaveLength(1);
});

it('every printed command gets its values from commandText', () => {
  const paths = readdirSync(SRC, { recursive: true, encoding: 'utf8' })
    .map(withSlashes)
    .filter((path) => /\.tsx?$/.test(path) && !/\.test|^sim\//.test(path));
  expect(paths.length).toBeGreaterThan(500);
  const found = paths.flatMap((path) =>
    unquotedCommands(readFileSync(SRC + path, 'utf8'), path.endsWith('x') ? 'tsx' : 'ts').map(
      (text) => `${path}: ${text}`,
    ),
  );
  expect(found.filter((one) => !NO_COMMANDS.includes(one))).toEqual([]);
}, 120_000);
